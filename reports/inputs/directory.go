package inputs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/store"
	"busbw/reports/textfmt"
)

const (
	maxReportFiles = 512 // more results files than a sweep of settings writes
	maxLogFiles    = 20_000
)

// Expand replaces each directory among names by its results files, or else by its logs. It does not descend.
// leftOut has a line for each directory of which something is not read.
func Expand(names []string) (files, leftOut []string, err error) {
	for _, name := range names {
		if name == "-" || !isDir(name) {
			files = append(files, name)
			continue
		}
		found, omitted, err := expandDirectory(name)
		if err != nil {
			return nil, leftOut, err
		}
		files = append(files, found...)
		if len(omitted) > 0 {
			leftOut = append(leftOut, textfmt.Printable(name)+": left out "+strings.Join(omitted, ", "))
		}
		if len(found) == 0 {
			return nil, leftOut, fmt.Errorf("%s: %w: expected results files, logs of a benchmark or dumps of NCCL Inspector "+
				"(busbw check --from reads captures of nodes)", name, errNoResults)
		}
	}
	return files, leftOut, nil
}

// omissions describes what is left out of a directory, by reason.
type omissions []string

func (o *omissions) add(noun, reason string, paths []string) {
	if len(paths) > 0 {
		names := sliceutil.Map(paths, func(path string) string { return textfmt.SanitizeCell(filepath.Base(path)) })
		*o = append(*o, fmt.Sprintf("%s %s (%s)", textfmt.Count(len(paths), noun), reason, textfmt.List(names, 2)))
	}
}

func expandDirectory(name string) (files []string, omitted omissions, err error) {
	dir, err := store.ReadDirectory(name)
	if err != nil {
		return nil, nil, err
	}
	switch {
	case len(dir.Results) > maxReportFiles:
		return nil, nil, fmt.Errorf("%s: %d files; name those that the report should show (busbw results --dir %s lists them)",
			name, len(dir.Results), textfmt.ShellQuote(name))
	case len(dir.Results) > 0:
		files = dir.Results
		if dir.Report != "" {
			files = append(files, dir.Report)
		}
		// The results may have been imported from these logs, which would then count twice.
		others := dir.Others[:min(len(dir.Others), maxLogFiles)]
		omitted.add("log", "beside results files", sliceutil.Filter(others, func(path string) bool { return survey(path, nil).isLog }))
		return files, omitted, nil
	case imports.HasDumps(name):
		return []string{name}, nil, nil
	case len(dir.Others) > maxLogFiles:
		return nil, nil, fmt.Errorf("%s: %d files, expected at most %d; name those to read", name, len(dir.Others), maxLogFiles)
	}
	if files, omitted, err = selectLogs(dir.Others); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	entries, err := os.ReadDir(name)
	if n := sliceutil.Count(entries, func(e fs.DirEntry) bool { return e.IsDir() && !strings.HasPrefix(e.Name(), ".") }); n > 0 {
		omitted = append(omitted, "its subdirectories")
	}
	return files, omitted, err
}

// contents is what decides whether a file of a directory is read.
type contents struct {
	path       string
	isLog      bool // it shows a test, or what went wrong before one
	isRequired bool // it is a report of busbw, or it cannot be opened, which its reader will say
	records    int
	hasNodes   bool
	isBad      bool
	overBudget error
}

// survey reads a file without keeping its records. budget may be nil.
func survey(path string, budget *store.MemoryBudget) contents {
	c := contents{path: path}
	text, err := imports.File(path, func(r record.Result) error {
		c.records++
		c.hasNodes = c.hasNodes || r.Nodes > 0
		c.isBad = c.isBad || r.HasWrongData()
		if budget != nil {
			c.overBudget = budget.Add(&r)
		}
		return c.overBudget
	})
	_, c.isRequired = errors.AsType[*fs.PathError](err)
	if text != nil {
		c.isBad = c.isBad || text.Bad()
		c.isLog = c.records > 0 || len(text.Runs) > 0 || c.isBad || record.Worst(text.Findings) == record.Warn
		c.isRequired = c.isRequired || !text.Attachments.Empty()
	}
	return c
}

func (c contents) stem() string { return strings.TrimSuffix(c.path, filepath.Ext(c.path)) }

// selectLogs leaves out the files without results. If some logs list their nodes, it also leaves out those that do not, which are
// mostly extracts. One that shows a fault stays, unless the log of the same name shows one too.
func selectLogs(paths []string) (logs []string, omitted omissions, err error) {
	var budget store.MemoryBudget
	var all []contents
	anyHasNodes, isReported := false, map[string]bool{}
	for _, path := range slices.SortedFunc(slices.Values(paths), textfmt.CompareNatural) {
		c := survey(path, &budget)
		if c.overBudget != nil {
			return nil, nil, fmt.Errorf("its logs have the limits of one results file: %w", c.overBudget)
		}
		all = append(all, c)
		anyHasNodes = anyHasNodes || c.hasNodes
		if c.hasNodes && c.isBad {
			isReported[c.stem()] = true
		}
	}
	var stray, extracts []string
	for _, c := range all {
		isExtract := c.records > 0 && !c.hasNodes && anyHasNodes
		switch {
		case !c.isLog && !c.isRequired:
			stray = append(stray, c.path)
		case isExtract && (!c.isBad || isReported[c.stem()]):
			extracts = append(extracts, c.path)
		default:
			logs = append(logs, c.path)
		}
	}
	omitted.add("file", "without nodes", extracts)
	omitted.add("file", "without results", stray)
	return logs, omitted, nil
}
