package conclusion

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestWhomABusyCPULeavesUnverified(t *testing.T) {
	timed := record.Result{Pairs: []record.Pair{{A: 1, B: 2}}, Root: new(0)}
	busy := record.Result{Pairs: []record.Pair{{A: 1, B: 0}}, Root: new(0), BusyNodes: []int{0}, ErrorKind: record.ErrorBusyCPU}
	reverse, long, control := busy, busy, busy
	reverse.Root, long.LongRound, control.Suspect = new(1), true, &record.Pair{A: 3, B: 2}
	for name, c := range map[string]struct {
		tests []record.Result
		want  string
	}{
		"the partner has half its tests": {[]record.Result{timed, busy}, "a"},
		"it has fewer":                   {[]record.Result{timed, busy, busy}, "a b"},
		"it lacks a direction":           {[]record.Result{timed, reverse}, "a b"},
		"it lacks its long rounds":       {[]record.Result{timed, long}, "a b"},
		"a trial lacks its control":      {[]record.Result{timed, control}, "a d"},
	} {
		got := BusyCPUsInPairs(c.tests, []string{"a", "b", "c", "d"})
		if !slices.Equal(got.Nodes, []string{"a"}) || !slices.Equal(got.Unverified, strings.Fields(c.want)) {
			t.Errorf("%s: %q are busy and %q unverified, want a and %s", name, got.Nodes, got.Unverified, c.want)
		}
	}
}
