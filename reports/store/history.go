package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/atomicfile"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// indexFile caches the history of a directory. It can be rebuilt from the results files.
const indexFile = ".busbw-index.json"

// History lists the results files in dir, newest first. It reads only the files that changed since they were
// indexed, and updates the index if dir is writable.
func History(dir string) ([]record.HistoryEntry, error) {
	names, err := resultFiles(dir)
	if err != nil {
		return nil, err
	}
	known := map[string]record.HistoryEntry{}
	for _, e := range readIndex(dir) {
		known[e.File] = e
	}
	var all []record.HistoryEntry
	stale := len(names) != len(known)
	for _, n := range names {
		info, err := os.Stat(filepath.Join(dir, n))
		if err != nil {
			continue // deleted in the meantime
		}
		e := known[n]
		if e.Ended.IsZero() || e.Size != info.Size() || !e.Changed.Equal(info.ModTime()) {
			e, stale = describeFile(dir, n, info), true
		}
		all = append(all, e)
	}
	slices.SortStableFunc(all, func(a, b record.HistoryEntry) int {
		return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.File, b.File))
	})
	if stale {
		writeIndex(dir, all)
	}
	for i := range all {
		all[i].Running = atomicfile.IsLocked(filepath.Join(dir, all[i].File))
	}
	return all, nil
}

func resultFiles(dir string) (names []string, err error) {
	list, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("no directory %s: busbw run creates it, or use --dir", dir)
	}
	if err != nil {
		return nil, fmt.Errorf("results directory: %w", err)
	}
	for _, e := range list {
		if e.Type().IsRegular() && (strings.HasSuffix(e.Name(), ".jsonl") || strings.HasSuffix(e.Name(), ".jsonl.zst")) {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

func describeFile(dir, file string, info fs.FileInfo) record.HistoryEntry {
	e := record.HistoryEntry{File: file, Size: info.Size(), Changed: info.ModTime()}
	var parsed parser
	err := parsed.parseFile(filepath.Join(dir, file))
	results := parsed.results
	e.Cut, e.Records = parsed.truncated, parsed.dropped
	if err != nil {
		e.Problem = err.Error()
	} else if kind := resultsKind(); atomicfile.Check(filepath.Join(dir, file), kind) != nil {
		e.Problem = "not " + kind.Name
	}
	first, last := record.Period(results)
	e.Time, e.Ended = cmp.Or(first, e.Changed), cmp.Or(last, e.Changed)
	launches, sized := map[string]bool{}, false
	for _, r := range results {
		e.Runs = textfmt.AppendUnique(e.Runs, r.Run)
		e.Commands = textfmt.AppendUnique(e.Commands, commandOf(&r))
		isWarning := r.IsIncident() && r.Incident.Kind == record.PacketLoss
		if r.Error != "" && !isWarning {
			e.Failed++
		}
		if r.IsIncident() {
			continue
		}
		e.Ops = textfmt.AppendUnique(e.Ops, r.Op)
		launches[fmt.Sprintf("%s %d", r.Run, r.Launch)] = true
		e.Records++
		e.Source, e.Planned = r.Source, r.Planned
		e.Ranks, e.Nodes = max(e.Ranks, r.TotalRanks()), max(e.Nodes, r.Nodes)
		if r.HasSize() && (!sized || r.RequestedBytes() < e.Least) {
			e.Least, sized = r.RequestedBytes(), true
		}
		e.Most = max(e.Most, r.RequestedBytes())
		if r.HasWrongData() {
			e.Wrong++
		}
	}
	e.Launches = len(launches)
	for _, m := range record.Measurements(results) {
		if bus, ok := m.Busbw(); ok && (e.Best == nil || bus > *e.Best) {
			e.Best, e.BestIs = &bus, strings.Join([]string{m.Op, textfmt.Size(m.RequestedBytes()), m.Scope, m.Algorithm}, " ")
		}
	}
	return e
}

// commandOf returns the busbw command that wrote r.
func commandOf(r *record.Result) string {
	switch {
	case r.Verb != "":
		return r.Verb
	case r.Stated != nil:
		return "import"
	case r.Engine == record.ModelEngine:
		return "plan"
	}
	return record.RunVerb
}

func readIndex(dir string) (all []record.HistoryEntry) {
	info, err := os.Stat(filepath.Join(dir, indexFile))
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxLine {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(dir, indexFile))
	if err != nil || json.Unmarshal(text, &all) != nil {
		return nil // the index is only a cache
	}
	return all
}

func writeIndex(dir string, all []record.HistoryEntry) {
	text, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		return
	}
	path, kind := filepath.Join(dir, indexFile), atomicfile.KindByHead("an index of busbw", `^(null$|\[\s*\{\s*"file":)`)
	if !atomicfile.IsStream(path) {
		_ = atomicfile.Replace(path, kind, atomicfile.Text(text)) // the directory may not be writable
	}
}

// Find returns the path of the results file in dir whose name or run id begins with prefix.
func Find(dir, prefix string) (string, error) {
	all, err := History(dir)
	if err != nil {
		return "", err
	}
	var found []string
	for _, e := range all {
		if e.File == prefix || slices.Contains(e.Runs, prefix) {
			return filepath.Join(dir, e.File), nil
		}
		if strings.HasPrefix(e.File, prefix) || slices.ContainsFunc(e.Runs, func(r string) bool { return strings.HasPrefix(r, prefix) }) {
			found = append(found, e.File)
		}
	}
	switch len(found) {
	case 1:
		return filepath.Join(dir, found[0]), nil
	case 0:
		return "", noRunError(dir, prefix)
	}
	return "", ambiguousError(prefix, found)
}

// ErrNoRun is the error for a run or file that a directory does not have.
var ErrNoRun = errors.New("no run or file")
