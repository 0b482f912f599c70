package measure

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
	"busbw/reports/store"
)

// openHistory reads a history file and opens it for appending, creating it if necessary.
func openHistory(name string) (*resultFile, error) {
	w, kept, err := store.Continue(name, func(kept []record.Result) error {
		if i := slices.IndexFunc(kept, func(r record.Result) bool { return r.Verb != record.WatchVerb }); i >= 0 {
			return UsageError{fmt.Errorf("%s holds results of busbw %s: choose another --output", name, kept[i].Verb)}
		}
		return nil
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		w, err = store.Create(name)
	case errors.Is(err, atomicfile.ErrLocked):
		err = fmt.Errorf("history %s: %w; stop that watch, or choose another --output", name, atomicfile.ErrLocked)
	}
	return &resultFile{StoredFile: StoredFile{Path: name}, w: w, stored: kept}, err
}

// historyShare is the fraction of a reader's budget that a history may fill. The rest is for its analysis.
const historyShare = 0.5

// adoptHistory makes the watch continue the records that its file holds.
func (w *watcher) adoptHistory(stored []record.Result) {
	w.log, w.size = newRoundLog(stored, w.named(hostNames(w.members))...), store.BudgetOf(stored)
	w.file.Records, w.file.stored, w.file.incidents = len(stored), nil, nil
	w.maxShare = cmp.Or(w.opts.historyShare, historyShare)
}

// limitHistory shortens a history that is full.
func (w *watcher) limitHistory() error {
	if w.size.Used() <= w.maxShare {
		return nil
	}
	kept, _, err := store.ReadFile(w.file.Path)
	if err != nil {
		return err
	}
	kept = store.Halve(kept)
	if err := w.file.w.Rewrite(kept); err != nil {
		return err
	}
	own := w.log.Rounds() - w.log.Earlier
	w.log = nil // the two logs would not fit beside the records
	w.adoptHistory(kept)
	w.log.Earlier, w.nextAnalysis, w.nextWhole = max(0, w.log.Rounds()-own), 0, 0
	w.logf(fmt.Sprintf("the history is full; it keeps %d rounds, the first and the newest", w.log.Rounds()))
	return nil
}

func absenceRecord(a drift.Absence) record.Result {
	kind := record.NodesGone
	if a.Earlier {
		kind = record.NodesMissing
	}
	return record.NewIncident(kind, a.Since, a.Node+": "+silentWorker, a.Node)
}

const silentWorker = "the worker does not answer"

// caseKey identifies a case across rounds and launches.
func caseKey(r record.Result) string {
	r.Launch = 0
	return launch.ResultKey(r) + " " + r.Engine
}

// roundLog is a drift log that finds the rounds among its records. A running command and a reader of its file both
// use it, so they reach the same verdict.
type roundLog struct {
	*drift.Log
	seen   map[string]bool // the tests of the current round
	run    string          // of the current round
	launch int
}

// newRoundLog returns the log of stored records. A node has its name among those that are present, or else its latest.
func newRoundLog(stored []record.Result, present ...nodename.Node) *roundLog {
	runs := append(record.NodesByRun(stored), present)
	slices.Reverse(runs)
	names := nodename.Unify(append(runs, nodesOfIncidents(stored)...)...)
	l := &roundLog{Log: drift.NewLog(), seen: map[string]bool{}}
	for _, r := range stored {
		l.add(record.Renamed(r, names))
	}
	return l
}

// nodesOfIncidents returns the nodes of each incident. A node may have gone before its first test.
func nodesOfIncidents(stored []record.Result) (nodes [][]nodename.Node) {
	for i := range stored {
		if r := &stored[i]; r.IsIncident() {
			nodes = append(nodes, nodename.Named(r.Incident.Nodes, r.HostNames))
		}
	}
	return nodes
}

func (l *roundLog) add(r record.Result) {
	key := caseKey(r)
	test := fmt.Sprint(key, " for ", r.Asked)
	if len(r.Pairs) > 0 { // ranks with several ports test each port in the same round
		test += fmt.Sprint(" from rail ", r.Pairs[0].Rail)
	}
	if l.beginsRound(r, test) {
		l.Begin(r.Time)
		clear(l.seen)
		l.run, l.launch = r.Run, r.Launch
	}
	l.seen[test] = true
	l.Add(key, r)
}

func (l *roundLog) beginsRound(r record.Result, test string) bool {
	switch {
	case r.IsIncident() && r.Incident.Kind != record.RoundFailed:
		return false
	case l.Rounds() == 0:
		return true
	case r.Verb == record.WatchVerb && r.Run != "": // each test is a launch, whatever its kind
		return r.Run != l.run || r.Launch != l.launch
	case r.IsIncident(), r.Alone, r.Verb == record.RunVerb && len(r.Pairs) > 0: // these end a round
		return false
	}
	return l.seen[test]
}

// DriftLog rebuilds a drift log from stored records.
func DriftLog(stored []record.Result) *drift.Log { return newRoundLog(stored).Log }

// Repetitions returns a drift log for each repeated run among stored records, and one for all records of watches.
func Repetitions(stored []record.Result) (logs []*drift.Log) {
	byRun := map[string][]record.Result{}
	var runs []string
	for _, r := range stored {
		run := r.Run
		switch {
		case r.Verb == record.WatchVerb:
			run = ""
		case r.Verb != record.RunVerb || r.Planned > 0 || isOfWholeRun(&r):
			continue
		}
		if byRun[run] == nil {
			runs = append(runs, run)
		}
		byRun[run] = append(byRun[run], r)
	}
	for _, run := range runs {
		if isRepeated(byRun[run]) {
			logs = append(logs, DriftLog(byRun[run]))
		}
	}
	return logs
}

// isRepeated tells a repeated run from a single one whose Planned was deleted, as the manual advises for filtered files.
func isRepeated(run []record.Result) bool {
	seen := map[string]bool{}
	for _, r := range run {
		key := fmt.Sprint(launch.ResultKey(r), r.Engine, r.Asked)
		if r.Verb == record.WatchVerb || r.IsIncident() || seen[key] {
			return true
		}
		seen[key] = true
	}
	return false
}
