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

func TestRecoveredPortPassesOnlyAfterAllLongRounds(t *testing.T) {
	for long, isPast := range map[int]bool{MaxLongRounds - 1: false, MaxLongRounds: true} {
		sends := func(s Sample) bool { return s.A == 1 && s.Direction == OneWay }
		f := newTimedFabric(6, 1, slowWhen(0.5, sends, before(1.55)))
		for _, round := range Rounds(6, 0) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
		for i := range long {
			f.Long = append(f.Long, f.round(RoundsToRepeat(6, 0)[i%LongPartners], 1)...)
		}
		r := &Report{Culprits: []Culprit{{Kind: Port, Nodes: []string{"n1"}, Side: Sending, Verdict: record.Fail, GBps: 24, Want: 45}}}
		f.timeline().withdrawRecovered(r)
		if c := r.Culprits[0]; c.Unsteady == nil || *c.Unsteady != (Dips{5, 5 + long, isPast}) || r.IsUnsteady("n1") == isPast {
			t.Errorf("%d long rounds: %+v", long, c.Unsteady)
		}
	}
}

func TestConfirmedPortClearsOnlyHealthyPartners(t *testing.T) {
	for _, c := range []struct {
		name        string
		share, gbps float64 // of n2, and of the doubt
		good        []string
	}{
		{"n2 is healthy", 1, 24, []string{"n0", "n2", "n4"}},
		{"n2 is slow", 0.5, 24, []string{"n4"}},
		{"a transfer has failed", 1, FailedGBps, []string{"n4"}},
	} {
		f := newTimedFabric(5, 1, slowest(slowWhen(0.5, onNode1, always), slowWhen(c.share, port{2, 0}.isEndOf, always)))
		for _, round := range Rounds(5, 0) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
		r := &Report{Good: []string{"n4"}, Culprits: []Culprit{ // n3 has not passed for another reason
			{Kind: Port, Nodes: []string{"n1"}, Verdict: record.Fail, GBps: 24, Unsteady: &Dips{Slow: 30, Tests: 100}},
			{Kind: Undecided, Nodes: f.Nodes[:3], Verdict: record.Warn, GBps: c.gbps},
		}}
		f.timeline().clearPartners(r, Limits{GBps: 40, BothGBps: 40})
		if !slices.Equal(r.Good, c.good) || (len(r.Culprits) == 1) != (len(c.good) > 1) {
			t.Errorf("%s: %v pass beside %+v", c.name, r.Good, r.Findings())
		}
	}
}
