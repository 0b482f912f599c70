package pairs

import (
	"slices"
	"testing"

	"busbw/reports/record"
)

func before(end float64) func(float64) bool { return func(now float64) bool { return now < end } }

func TestPathThatRecoversOnlyWarns(t *testing.T) {
	onPath := func(s Sample) bool { return pathOf(s) == railPath{pairOf(0, 7), 0} }
	for until, want := range map[float64]record.Verdict{4: record.Warn, 1e9: record.Fail} {
		f := newTimedFabric(8, 1, slowWhen(0.5, onPath, before(until)))
		for _, round := range Rounds(8, 0) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
		f.repeatSlowTests(confirmations)
		r, _ := f.judgeLongRounds(t, 0, Limits{GBps: 40, BothGBps: 40})
		if len(r.Culprits) != 1 || r.Culprits[0].Kind != Path || r.Verdict() != want {
			t.Errorf("slow for %g s: %+v", until, r.Findings())
		}
	}
}

func TestSharedPartThatRecoversWasFaster(t *testing.T) {
	for kind, has := range map[Kind]func(Sample) bool{All: anyPair, Leaf: onFirstRail} {
		for until, want := range map[float64]bool{3: true, 1e9: false} {
			r, _ := judgeOverTime(t, 6, 3, slowWhen(0.6, has, before(until)))
			if c := r.Culprits[0]; c.Kind != kind || c.Verdict != record.Fail || c.WasFaster() != want || r.HasUnsteady() != want {
				t.Errorf("%s, slow for %g s: %+v", kind, until, c)
			}
		}
	}
}

func TestConfirmedPortClearsOnlyHealthyPartners(t *testing.T) {
	for share, good := range map[float64][]string{1: {"n0", "n2", "n3", "n4"}, 0.5: nil} {
		f := newTimedFabric(5, 1, slowest(slowWhen(0.5, onNode1, always), slowWhen(share, port{2, 0}.isEndOf, always)))
		for _, round := range Rounds(5, 0) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
		r := &Report{Culprits: []Culprit{
			{Kind: Port, Nodes: []string{"n1"}, Verdict: record.Fail, GBps: 24, Unsteady: &Dips{Slow: 30, Tests: 100}},
			{Kind: Undecided, Nodes: f.Nodes, Verdict: record.Warn, GBps: 24},
		}}
		f.timeline().clearPartners(r, Limits{GBps: 40, BothGBps: 40})
		if !slices.Equal(r.Good, good) || (len(r.Culprits) == 1) != (good != nil) {
			t.Errorf("n2 has %g of its rate: %v pass beside %+v", share, r.Good, r.Findings())
		}
	}
}
