package drift

import (
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
)

// addRoundOver adds a round in which nodes a and b test a link.
func addRoundOver(l *Log, link string, at time.Time) {
	l.Begin(at)
	l.Add("", record.Result{Time: at, Verb: record.WatchVerb, Scope: record.PairScope, Nodes: 2, Link: link,
		Hosts: []string{"a", "b"}, Pairs: []record.Pair{{B: 1}}, Root: new(0), Bytes: 1 << 20, RankP50: []float64{1e-3, 1e-3}})
}

func TestAFallbackLastsUntilRDMAReturns(t *testing.T) {
	l := NewLog()
	for round, link := range []string{record.LinkVerbs, record.LinkTCP, record.LinkTCP, record.LinkVerbs} {
		addRoundOver(l, link, time.Unix(int64(round), 0))
		if got := l.Fallback(); (got != "") != (link == record.LinkTCP) {
			t.Errorf("round %d over %s: fallback %q", round, link, got)
		}
	}
}

func TestOnlyABusyNodeWithoutResultsWasNeverTested(t *testing.T) {
	l, at := NewLog(), time.Unix(1, 0)
	addRoundOver(l, record.LinkVerbs, at)
	busy := record.NewIncident(record.NodesBusy, at, "in use")
	busy.Incident.Nodes = []string{"b", "c"}
	l.Add("", busy)
	if gaps := strings.Join(l.Judge().Unjudged, "; "); gaps != "c (never tested)" {
		t.Errorf("not judged: %q", gaps)
	}
}

func TestStoredFailureOfARoundCounts(t *testing.T) {
	l, at := NewLog(), time.Unix(1, 0)
	addRoundOver(l, record.LinkVerbs, at)
	addRoundOver(l, record.LinkVerbs, at.Add(time.Second))
	failure := record.NewIncident(record.RoundFailed, at.Add(time.Second), "an error")
	failure.ErrorCause.Remedy = "its remedy"
	l.Add("", failure)
	if got := l.Judge().Failed; len(got) != 1 || got[0].round != 1 || got[0].Remedy != failure.ErrorCause.Remedy {
		t.Errorf("failures: %+v", got)
	}
}
