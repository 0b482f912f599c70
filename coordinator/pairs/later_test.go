package pairs

import (
	"slices"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestEachPartKeepsItsWorseVerdict(t *testing.T) {
	parts := map[string]*Culprit{
		"port": {Kind: Port, Nodes: []string{"a"}, Rails: []int{4}}, "node": {Kind: Node, Nodes: []string{"a"}},
		"path": {Kind: Path, Nodes: []string{"a", "b"}}, "one of two": {Kind: Undecided, Nodes: []string{"a", "b"}},
		"rail": {Kind: Leaf, Rails: []int{4}}, "uplink": {Kind: Uplink, Leaf: "A"}, "all": {Kind: All}, "fabric": nil,
	}
	reportOf := func(part *Culprit, v record.Verdict) *Report {
		r := &Report{Cleared: []string{"c"}}
		if part == nil {
			r.Fabric = []record.Finding{{ID: findingid.Oversubscription, Verdict: v}}
		} else if v != record.Pass {
			r.Culprits = []Culprit{*part}
			r.Culprits[0].Verdict, r.Culprits[0].GBps = v, 20
		}
		return r
	}
	rising := []record.Verdict{record.Pass, record.Warn, record.Fail}
	for name, part := range parts {
		for i, first := range rising {
			for j, later := range rising {
				before := reportOf(part, first)
				r := before.WithFindingsOf(reportOf(part, later))
				if r.Verdict() != rising[max(i, j)] || len(r.Findings()) > 1 || r.HasUnsteady() != (j > i) || before.Verdict() != first {
					t.Errorf("%s, %s then %s: %s with %d findings, unsteady %t",
						name, first, later, r.Verdict(), len(r.Findings()), r.HasUnsteady())
				}
			}
		}
	}
}

func TestLaterDipsReplaceNoWorseFinding(t *testing.T) {
	for _, c := range []struct {
		earlier, later record.Verdict
		earlierGBps    float64
		want           record.Verdict
		culprits       int
	}{
		{record.Fail, record.Warn, 20, record.Fail, 2},
		{record.Warn, record.Warn, 20, record.Warn, 1},
		{record.Warn, record.Fail, 20, record.Fail, 1},
		{record.Fail, record.Fail, FailedGBps, record.Fail, 2}, // dips do not explain a transfer that failed
	} {
		slow := Culprit{Kind: Port, Nodes: []string{"a"}, Verdict: c.earlier, GBps: c.earlierGBps}
		unsteady := Culprit{Kind: Port, Nodes: []string{"a"}, Verdict: c.later, GBps: 24, Unsteady: &Dips{Slow: 9, Tests: 40}}
		earlier := &Report{Culprits: []Culprit{slow}}
		r := earlier.WithFindingsOf(&Report{Culprits: []Culprit{unsteady}})
		if r.Verdict() != c.want || len(r.Culprits) != c.culprits {
			t.Errorf("%+v: %s with %d culprits", c, r.Verdict(), len(r.Culprits))
		}
	}
}

func TestPartThatBecomesSlowerHasItsLaterRate(t *testing.T) {
	at := func(gbps float64) *Report {
		return &Report{Culprits: []Culprit{{Kind: Port, Nodes: []string{"a"}, Verdict: record.Fail, GBps: gbps}}}
	}
	for later, want := range map[float64]float64{23: 23, 45: 46, 47: 46} {
		r := at(46).WithFindingsOf(at(later))
		if c := r.Culprits[0]; len(r.Culprits) != 1 || c.GBps != want || c.WasFaster() != (want < 46) {
			t.Errorf("46, then %g GB/s: %+v", later, r.Culprits)
		}
	}
}

func TestLaterCulpritBringsALevelThatIsMissing(t *testing.T) {
	path := Culprit{Kind: Path, Nodes: []string{"a", "b"}, Direction: Both, Verdict: record.Fail, GBps: 30}
	first := &Report{Levels: []Level{{Direction: OneWay, Typical: 48}}}
	r := first.WithFindingsOf(&Report{Culprits: []Culprit{path}, Levels: []Level{{Direction: OneWay}, {Direction: Both, Typical: 47}}})
	if len(r.Levels) != 2 || r.Levels[0].Typical != 48 || r.Levels[1].Typical != 47 {
		t.Errorf("%+v", r.Levels)
	}
}

func TestLaterSuspectsAreAddedToEarlierOnes(t *testing.T) {
	suspects := func(gbps float64, nodes ...string) []Culprit {
		return []Culprit{{Kind: Undecided, Nodes: nodes, Verdict: record.Warn, GBps: gbps, SharedLoss: true}}
	}
	for _, gbps := range []float64{24, 12} {
		earlier := &Report{Culprits: suspects(24, "a", "b"), Cleared: []string{"c", "d", "e"}}
		if r := earlier.WithFindingsOf(&Report{Culprits: suspects(gbps, "c", "d")}); len(r.Culprits) != 2 || len(r.Good()) != 1 {
			t.Errorf("%g GB/s: %v pass beside %+v", gbps, r.Good(), r.Culprits)
		}
	}
}

func TestOnlyANewFaultBecameSlow(t *testing.T) {
	node, itsPort := Culprit{Kind: Node, Nodes: []string{"a"}}, Culprit{Kind: Port, Nodes: []string{"a"}, Rails: []int{4}}
	for _, c := range []struct {
		name           string
		earlier, later Culprit
		isNew          bool
	}{
		{"a port of a slow node", node, itsPort, false},
		{"the node of a slow port", itsPort, node, false},
		{"another node", node, Culprit{Kind: Node, Nodes: []string{"b"}}, true},
	} {
		c.earlier.Verdict, c.earlier.GBps, c.later.Verdict, c.later.GBps = record.Warn, 24, record.Fail, 24
		earlier := &Report{Culprits: []Culprit{c.earlier}, Notes: []string{"first", "both"}}
		r := earlier.WithFindingsOf(&Report{Culprits: []Culprit{c.later}, Notes: []string{"both", "later"}})
		if i := slices.IndexFunc(r.Culprits, c.later.isSamePart); i < 0 || r.Culprits[i].WasFaster() != c.isNew || len(r.Notes) != 3 {
			t.Errorf("%s: %+v, with notes %q", c.name, r.Culprits, r.Notes)
		}
	}
}

func TestOnlyALaterFailureClearsTheOtherEnd(t *testing.T) {
	for verdict, isCleared := range map[record.Verdict]bool{record.Warn: false, record.Fail: true} {
		earlier := &Report{Culprits: []Culprit{{Kind: Undecided, Nodes: []string{"a", "b"}, Verdict: record.Warn, GBps: 24}}}
		later := &Report{Culprits: []Culprit{{Kind: Port, Nodes: []string{"a"}, Verdict: verdict, GBps: 24}}, Cleared: []string{"b"}}
		if r := earlier.WithFindingsOf(later); slices.Contains(r.Good(), "b") != isCleared {
			t.Errorf("%s of a: %v pass", verdict, r.Good())
		}
	}
}
