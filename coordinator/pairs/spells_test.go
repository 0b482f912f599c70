package pairs

import (
	"math/rand/v2"
	"testing"
)

func TestLossThatEndsPassesOnlyIfItWasShort(t *testing.T) {
	for name, has := range map[string]func(Sample) bool{"rail": onFirstRail, "every pair": anyPair} {
		for seed := range seedsOf(60) {
			rng := rand.New(rand.NewPCG(seed, 7))
			nodes, rails, from := 6+int(seed%9), 1+rng.IntN(3), 4+35*rng.Float64()
			for seconds, wantGood := range map[float64]int{10 + 45*rng.Float64(): nodes, 62 + 40*rng.Float64(): 0} {
				r, _ := judgeOverTime(t, nodes, rails, slowWhen(0.5, has, between(from, from+seconds)))
				if len(r.Good) != wantGood || failedAlone(r) != nil {
					t.Errorf("%s of %d × %d, %.0f s from %.0f s: %v pass, and %v fail", name, nodes, rails, seconds, from, r.Good, failedAlone(r))
				}
			}
		}
	}
}

// Setting up a test can take longer than the test, so a whole loss may lie within the series.
func TestLossIsTimedByTheClock(t *testing.T) {
	for name, has := range map[string]func(Sample) bool{"rail": onFirstRail, "every pair": anyPair} {
		for seed := range seedsOf(100) {
			rng := rand.New(rand.NewPCG(seed, 8))
			nodes, rails, longTest := 6+int(seed%9), 1+rng.IntN(3), 1+3*rng.Float64()
			from, share := 4+35*longTest*rng.Float64(), 0.1+0.7*rng.Float64()
			for seconds, wantGood := range map[float64]int{60 - longTest - 30*rng.Float64(): nodes, 61 + longTest + 40*rng.Float64(): 0} {
				f := newTimedFabric(nodes, rails, slowWhen(share, has, between(from, from+seconds)))
				f.longTest = longTest
				if r, _ := f.judge(t, 0, limitOf40()); len(r.Good) != wantGood || failedAlone(r) != nil {
					t.Errorf("%s, seed %d, %.0f s from %.0f s: %v pass, and %v fail", name, seed, seconds, from, r.Good, failedAlone(r))
				}
			}
		}
	}
}

func TestLossOfAnUplinkIsTimedByTheClock(t *testing.T) {
	const longTest, lastSeriesEnds = 3, 110 // s
	for nodes := 8; nodes <= 16; nodes += 2 {
		crosses := func(s Sample) bool { return (s.A < nodes/2) != (s.B < nodes/2) }
		for seconds, wantAll := range map[float64]bool{45: true, 80: false} {
			f := newTimedFabric(nodes, 1, slowWhen(0.5, crosses, between(lastSeriesEnds, lastSeriesEnds+seconds)))
			f.longTest = longTest
			if r, _ := f.judge(t, 0, limitOf40()); (len(r.Good) == nodes) != wantAll || failedAlone(r) != nil {
				t.Errorf("%d nodes, %g s: %v pass, and %v fail", nodes, seconds, r.Good, failedAlone(r))
			}
		}
	}
}

// The second and the third series cross the uplink, from about 38 s to 110 s.
func TestLossOfAnUplinkWithinTheSeries(t *testing.T) {
	for nodes := 8; nodes <= 16; nodes += 4 {
		crosses := func(s Sample) bool { return (s.A < nodes/2) != (s.B < nodes/2) }
		for from, wantAll := range map[float64]bool{55: true, 40: false} {
			f := newTimedFabric(nodes, 1, slowWhen(0.5, crosses, between(from, 108)))
			f.longTest = 3
			if r, _ := f.judge(t, 0, limitOf40()); (len(r.Good) == nodes) != wantAll || failedAlone(r) != nil {
				t.Errorf("%d nodes, from %g s: %v pass, and %v fail", nodes, from, r.Good, failedAlone(r))
			}
		}
	}
}

// At 2:1, half the rate is normal across the leaves, but not within one. So the survey must have found them.
func TestKnownLeavesHideNoLossOfAllPairs(t *testing.T) {
	withLeaves := 0
	for seed := range seedsOf(40) {
		for seconds, wantAll := range map[float64]bool{50: true, 90: false} {
			f, from := newTwoLeaves(2*seed), float64(5+seed%10)
			f.longTest = 3
			r := f.judgeWith(t, 0, product(f.shareOfUplink, slowWhen(0.5, anyPair, between(from, from+seconds))))
			if r.Sharing.ReliableGroups(f.Nodes) == nil {
				continue
			}
			withLeaves++
			if (len(r.Good) == len(f.Nodes)) != wantAll || failedAlone(r) != nil {
				t.Errorf("seed %d, %g s: %v pass, and %v fail", seed, seconds, r.Good, failedAlone(r))
			}
		}
	}
	if withLeaves == 0 {
		t.Error("no survey has found the leaves")
	}
}

// Some rounds have only one pair across the uplink.
func TestLossOfASmallUplinkIsTimedInTheCheck(t *testing.T) {
	crosses := func(s Sample) bool { return (s.A < 3) != (s.B < 3) }
	for seconds, wantAll := range map[float64]bool{55: true, 70: false} {
		f := newTimedFabric(6, 1, slowWhen(0.5, crosses, between(110, 110+seconds)))
		f.longTest = 3
		if r, _ := f.judge(t, 0, limitOf40()); (len(r.Good) == 6) != wantAll || failedAlone(r) != nil {
			t.Errorf("%g s: %v pass, and %v fail", seconds, r.Good, failedAlone(r))
		}
	}
}
