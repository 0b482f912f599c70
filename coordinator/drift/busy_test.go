package drift

import (
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
)

func TestOnlyABusyNodeWithoutResultsWasNeverTested(t *testing.T) {
	l, at := NewLog(), time.Unix(1, 0)
	l.Begin(at)
	l.Add("", record.Result{Time: at, Verb: record.WatchVerb, Scope: record.PairScope, Nodes: 2, Link: record.LinkVerbs,
		Hosts: []string{"a", "b"}, Pairs: []record.Pair{{B: 1}}, Root: new(0), Bytes: 1 << 20, RankP50: []float64{1e-3, 1e-3}})
	busy := record.NewIncident(record.NodesBusy, at, "in use")
	busy.Incident.Nodes = []string{"b", "c"}
	l.Add("", busy)
	if gaps := strings.Join(l.Judge().Unjudged, "; "); gaps != "c (never tested)" {
		t.Errorf("not judged: %q", gaps)
	}
}
