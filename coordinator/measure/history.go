package measure

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/reports"
	"busbw/reports/store"
)

// openHistory reads a history file and opens it for appending, creating it if necessary.
func openHistory(name string) (*reports.Writer, []reports.Result, error) {
	w, kept, err := store.Continue(name, func(kept []reports.Result) error {
		if i := slices.IndexFunc(kept, func(r reports.Result) bool { return r.Verb != reports.WatchVerb }); i >= 0 {
			return UsageError{fmt.Errorf("%s holds results of busbw %s: choose another --history", name, kept[i].Verb)}
		}
		return nil
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		w, err = reports.Create(name)
	case errors.Is(err, store.ErrLocked):
		err = fmt.Errorf("history %s: %w; stop that watch, or choose another --history", name, store.ErrLocked)
	}
	return w, kept, err
}

// halveHistory drops the older half of a history, and returns the rest.
func halveHistory(w *reports.Writer) ([]reports.Result, error) {
	all, _, err := reports.ReadFile(w.Name())
	if err != nil {
		return nil, err
	}
	kept := all[len(all)/2:]
	return kept, w.Rewrite(kept)
}

// caseKey identifies a case across rounds and launches.
func caseKey(r reports.Result) string {
	r.Launch = 0
	return launch.ResultKey(r) + " " + r.Engine
}

// DriftLog rebuilds a drift log from stored results. A new round begins when a case repeats.
func DriftLog(kept []reports.Result) *drift.Log {
	l, seen := drift.NewLog(), map[string]bool{}
	for i, r := range kept {
		key := caseKey(r)
		test := key
		if len(r.Pairs) > 0 { // ranks with several ports test each port in the same round
			test += fmt.Sprint(" from rail ", r.Pairs[0].Rail)
		}
		begins := i == 0 || seen[test]
		if i > 0 && r.Verb == reports.WatchVerb && r.Run != "" { // each test is a launch, whatever its kind
			begins = r.Run != kept[i-1].Run || r.Launch != kept[i-1].Launch
		}
		if begins {
			l.Begin(r.Time)
			clear(seen)
		}
		seen[test] = true
		l.Add(key, r)
	}
	return l
}
