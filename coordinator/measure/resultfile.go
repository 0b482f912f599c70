package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/migrate"
	"busbw/reports/stats"
	"busbw/reports/store"
)

// StoredFile describes a results file that was written.
type StoredFile struct {
	Path    string
	Records int // without incidents
}

func (k StoredFile) String() string { return textfmt.Count(k.Records, "result") + " kept in " + k.Path }

// resultFile receives the results of a run as they are measured.
type resultFile struct {
	StoredFile
	w         *store.Writer
	stored    []record.Result // with --resume: the results that the file already held
	seen      map[string]bool
	incidents []record.Result // all that the file holds
	wrong     int             // results with wrong data
	failed    bool            // a write has failed
	hardware  profile.Found   // for the measurements that are written; zero if it is unknown

	unstored     *record.RunProfile // for the next record
	unstoredDead *record.Result     // an incident that follows the next result
}

// openResults opens the file to resume, or creates output. If both are empty, it creates a file in ./results.
func openResults(id, output, resume string) (r *resultFile, err error) {
	if resume == "" {
		path := cmp.Or(output, filepath.Join("results", time.Now().Format("20060102-150405")+"-"+id+".jsonl.zst"))
		r = &resultFile{StoredFile: StoredFile{Path: path}}
		r.w, err = store.Create(path)
		return r, err
	}
	if output != "" && output != resume {
		return nil, UsageError{fmt.Errorf("--resume appends to the file that it reads: omit --output")}
	}
	w, stored, err := store.Continue(resume, func(stored []record.Result) error { return checkResumable(resume, stored) })
	if err != nil {
		return nil, err
	}
	r = &resultFile{StoredFile: StoredFile{Path: resume}, w: w, seen: map[string]bool{}}
	r.count(stored)
	// These are none of the planned results. The other incidents are those of a soak, whose verdict needs them.
	r.stored = slices.DeleteFunc(stored, func(k record.Result) bool { return isOfWholeRun(&k) })
	for _, k := range r.stored {
		r.seen[launch.ResultKey(k)] = k.Error == ""
	}
	return r, nil
}

// checkResumable returns an error unless the records of the file at path are those of one run that this release can continue.
func checkResumable(path string, stored []record.Result) error {
	err := bench.CheckResumable(stored)
	if len(stored) == 0 {
		err = errors.New("it holds no results of busbw run")
	}
	if err != nil {
		return UsageError{fmt.Errorf("cannot resume %s: %w; omit --resume to start a new run", path, err)}
	}
	for i := range stored {
		if err := migrate.CheckMethodOf(&stored[i]); err != nil {
			return methodError(path, "omit --resume to start a new run", err)
		}
	}
	return nil
}

// methodError refuses to continue the run or sweep at path, whose release measured differently. restart says how to begin again.
func methodError(path, restart string, why error) error {
	return UsageError{fmt.Errorf("cannot resume %s: %w; finish it with that release, or %s; to see its results: busbw report %s",
		path, why, restart, textfmt.ShellQuote(path))}
}

func (r *resultFile) has(key string) bool { return r.seen[key] }

// write stores all of the records or none.
func (r *resultFile) write(records ...record.Result) error {
	if r.unstored != nil && len(records) > 0 {
		records = slices.Clone(records)
		records[0].Profile, r.unstored = r.unstored, nil
	}
	if r.unstoredDead != nil && len(record.WithoutIncidents(records)) > 0 {
		records, r.unstoredDead = append(slices.Clip(records), *r.unstoredDead), nil
	}
	if err := r.w.WriteAll(r.withNetwork(records)); err != nil {
		r.failed = true
		return err
	}
	r.count(records)
	return nil
}

// withNetwork returns the records with the network of the nodes, by which a profile judges them later.
func (r *resultFile) withNetwork(records []record.Result) []record.Result {
	if r.hardware.Network.Ports == 0 {
		return records
	}
	records = slices.Clone(records)
	for i := range records {
		records[i].Network, records[i].NICSlots = r.hardware.Network, r.hardware.Slots
	}
	return records
}

func countWrong(results []record.Result) (n int) {
	for i := range results {
		n += stats.Bit(results[i].HasWrongData())
	}
	return n
}

func (r *resultFile) count(records []record.Result) {
	r.wrong += countWrong(records)
	for _, res := range records {
		if res.IsIncident() {
			r.incidents = append(r.incidents, res)
		} else {
			r.Records++
		}
	}
}

// stamp completes the record of an incident in the latest launch.
func (l *launcher) stamp(r record.Result, verb string) record.Result {
	r.Run, r.Launch, r.Verb, r.Source = l.runID, max(0, l.nextLaunch-1), verb, l.Source
	return r
}

// recordEnd stores the nodes that a command has dropped and the error that ends it, unless it has stored no result. It
// returns that error.
func (l *launcher) recordEnd(file *resultFile, verb string, end error, dropped ...record.Finding) error {
	var records []record.Result
	for _, f := range dropped {
		why := f.Got
		if len(f.Evidence) > 0 {
			why = f.Evidence[0].Value
		}
		r := record.NewIncident(record.NodesDropped, time.Now(), why, f.Node)
		r.Incident.Verdict, r.Incident.Remedy = f.Verdict, f.Remedy
		records = append(records, l.stamp(r, verb))
	}
	if end != nil {
		records = append(records, l.stamp(record.NewIncident(record.EndedEarly, time.Now(), EndText(end)), verb))
	}
	if len(records) == 0 || file.Records == 0 || file.failed {
		return end
	}
	return errors.Join(end, file.write(records...))
}

// EndText says why a command ended early.
func EndText(end error) string {
	if errors.Is(end, context.Canceled) {
		return "interrupted"
	}
	return end.Error()
}

// Close closes the file, and removes it if it is empty.
func (r *resultFile) Close() error { return r.w.CloseOrRemove() }

// directoryLock is the file that a command locks in its output directory. NFS cannot lock the directory itself.
const directoryLock = ".busbw-lock"

// IsRunning reports whether a sweep or an acceptance is writing to dir.
func IsRunning(dir string) bool { return atomicfile.IsLocked(filepath.Join(dir, directoryLock)) }

// makeOutputDir creates and locks a command's output directory. flag is the option that selects another one, for the error
// message. The returned function unlocks the directory, and removes it if it is new and still empty.
func makeOutputDir(dir, flag string) (release func(), err error) {
	whole, _ := filepath.Abs(dir)
	whole = cmp.Or(whole, dir)
	isNew := atomicfile.Check(dir, atomicfile.Kind{}) == nil
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("cannot create the results directory: %w; choose another with %s",
			&fs.PathError{Op: "mkdir", Path: whole, Err: store.WithoutPath(err)}, flag)
	}
	name := filepath.Join(dir, directoryLock)
	onlyEmpty := atomicfile.Kind{Name: "a lock of busbw", Matches: func(string) bool { return false }}
	if err := atomicfile.Check(name, onlyEmpty); err != nil {
		return nil, fmt.Errorf("%w; choose another directory with %s", err, flag)
	}
	lock, err := atomicfile.Lock(name, os.O_CREATE)
	if errors.Is(err, atomicfile.ErrLocked) {
		return nil, fmt.Errorf("directory %s: %w; stop that command, or let it finish", dir, atomicfile.ErrLocked)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot write results to %s: %w; choose another directory with %s", whole, store.WithoutPath(err), flag)
	}
	return func() {
		_ = os.Remove(name)
		_ = atomicfile.Unlock(lock)
		if isNew {
			_ = os.Remove(dir) // fails unless it is empty
		}
	}, nil
}

// checkUnused returns an error if dir has one of the names that a command is going to write there.
func checkUnused(dir, flag string, names []string) error {
	for _, name := range names {
		err := atomicfile.Check(filepath.Join(dir, name), atomicfile.Kind{})
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s: %w; choose another directory with %s", filepath.Join(dir, name), fs.ErrExist, flag)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
