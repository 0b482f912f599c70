package pairs

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
)

func anyPair(Sample) bool       { return true }
func onFirstRail(s Sample) bool { return s.Rail == 0 }
func onNode1(s Sample) bool     { return s.A == 1 || s.B == 1 }

// failedAlone returns the nodes that fail for a fault of their own.
func failedAlone(r *Report) (nodes []string) {
	for _, c := range r.Culprits {
		if c.isInOneNode() && c.Verdict == record.Fail {
			nodes = append(nodes, c.Nodes[0])
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func TestLossThatBeginsInTheLongRounds(t *testing.T) {
	for _, part := range []struct {
		name     string
		has      func(Sample) bool
		isOfNode bool
	}{
		{"port", port{1, 0}.isEndOf, true},
		{"sending side", func(s Sample) bool { return s.Rail == 0 && (s.A == 1 || s.B == 1 && s.Direction == Both) }, true},
		{"node", onNode1, true}, {"rail", onFirstRail, false}, {"every pair", anyPair, false},
	} {
		for seed := range uint64(30) {
			rng := rand.New(rand.NewPCG(seed, 2))
			nodes, rails, share, from := 2+int(seed%10), 1+rng.IntN(3), 0.01+0.8*rng.Float64(), 4+25*rng.Float64()
			r, _ := judgeOverTime(t, nodes, rails, slowWhen(share, part.has, func(now float64) bool { return now > from }))
			var want []string
			if part.isOfNode && nodes > 2 {
				want = []string{"n1"}
			}
			hasRate := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return math.Abs(c.GBps-48*share) < 1e-6 })
			if !r.Found() || !hasRate || !r.HasUnsteady() || !slices.Equal(failedAlone(r), want) {
				t.Errorf("%s of %d × %d at %.2f from %.0f s: %v fail; %+v", part.name, nodes, rails, share, from, failedAlone(r), r.Culprits)
			}
		}
	}
}

func TestSmallLossOfAPort(t *testing.T) {
	for _, c := range []struct {
		name        string
		from, until float64
		longGain    float64 // of all pairs
		want        record.Verdict
	}{
		{"begins in the long rounds", 10, 1e9, 1, record.Fail},
		{"ends soon", 0, 10, 1, record.Warn},
		{"ends late", 0, 38, 1, record.Warn},
		{"stays, while long tests are faster", 0, 1e9, 1.1, record.Fail},
	} {
		loss := slowWhen(0.88, onNode1, func(now float64) bool { return now > c.from && now < c.until })
		gain := slowWhen(c.longGain, anyPair, func(now float64) bool { return now > 3 })
		r, _ := judgeOverTime(t, 8, 1, func(s Sample, now float64) float64 { return loss(s, now) * gain(s, now) })
		if r.Verdict() != c.want || len(r.Good) != 7 {
			t.Errorf("%s: %s, and %v pass; want %s of n1", c.name, r.Verdict(), r.Good, c.want)
		}
	}
}

func TestMinuteOfLoadInTheLongRoundsOnlyWarns(t *testing.T) {
	for name, has := range map[string]func(Sample) bool{"node": onNode1, "rail": onFirstRail, "every pair": anyPair} {
		for seed := range uint64(30) {
			rng := rand.New(rand.NewPCG(seed, 3))
			nodes, rails, from := 2+int(seed%10), 1+rng.IntN(3), 4+25*rng.Float64()
			r, _ := judgeOverTime(t, nodes, rails, slowWhen(0.5, has, func(now float64) bool { return now > from && now < from+60 }))
			if r.Verdict() != record.Warn {
				t.Errorf("%s of %d × %d from %.0f s: %s", name, nodes, rails, from, r.Verdict())
			}
		}
	}
}

func TestUplinkThatBecomesSlowFailsNoNode(t *testing.T) {
	for seed := range uint64(120) {
		rng := rand.New(rand.NewPCG(seed, 4))
		place := rng.Perm(8 + rng.IntN(17))
		size := 3 + rng.IntN(len(place)/2-2)
		crosses := func(s Sample) bool { return (place[s.A] < size) != (place[s.B] < size) }
		lasts := seed%2 == 0
		isSlow := func(now float64) bool { return now > 12 && (lasts || math.Mod(now, 20) > 12) }
		r, _ := judgeOverTime(t, len(place), 1, slowWhen(0.5, crosses, isSlow))
		mustShow := lasts || 3*size >= len(place) // the spells of a small leaf slow as few tests as collisions do
		if mustShow && r.Verdict() == record.Pass || failedAlone(r) != nil {
			t.Errorf("seed %d, %d of %d nodes: %s, and %v fail", seed, size, len(place), r.Verdict(), failedAlone(r))
		}
	}
}

func TestLossOfAllPairsDuringTheUsualRoundsFailsNoNode(t *testing.T) {
	for nodes := 3; nodes <= 6; nodes++ {
		for from := 0.15; from < 1.5; from += 0.1 {
			r, _ := judgeOverTime(t, nodes, 1, slowWhen(0.5, anyPair, func(now float64) bool { return now > from }))
			if !r.Found() || failedAlone(r) != nil {
				t.Errorf("%d nodes from %.2f s: %s, and %v fail", nodes, from, r.Verdict(), failedAlone(r))
			}
		}
	}
}

func TestLongTestsThatAreSlowerForAllFailNoNode(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 5))
		lowNode := slowWhen(0.97, onNode1, func(float64) bool { return true })
		longTests := slowWhen(0.93+0.03*rng.Float64(), anyPair, func(now float64) bool { return now > 2.2 })
		r, _ := judgeOverTime(t, 5+rng.IntN(4), 2, func(s Sample, now float64) float64 {
			return lowNode(s, now) * longTests(s, now) * (1 + 0.005*rng.NormFloat64())
		})
		if r.Verdict() != record.Pass {
			t.Errorf("seed %d: %s, and %v fail", seed, r.Verdict(), failedAlone(r))
		}
	}
}

func TestLossesThatAreHardToSee(t *testing.T) {
	for _, c := range []struct {
		name        string
		usual, loss float64 // shares
		has         func(Sample) bool
		from        float64
		want        record.Verdict
	}{
		{"just across the limit", 0.84, 0.97, onNode1, 4, record.Warn},
		{"just short of the limit", 0.87, 0.97, onNode1, 4, record.Pass},
		{"a path, by a tenth", 0.87, 0.9, func(s Sample) bool { return pairOf(s.A, s.B) == pairOf(0, 7) }, 4, record.Warn},
		{"a collapse in the last round", 1, 0.02, anyPair, 48, record.Fail},
	} {
		loss := slowWhen(c.loss, c.has, func(now float64) bool { return now > c.from })
		if r, _ := judgeOverTime(t, 8, 1, func(s Sample, now float64) float64 { return c.usual * loss(s, now) }); r.Verdict() != c.want {
			t.Errorf("%s: %s, want %s", c.name, r.Verdict(), c.want)
		}
	}
}

func TestLongTestsAtTheLimitFailNoNode(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 6))
		longTests := slowWhen(0.82+0.02*rng.Float64(), anyPair, func(now float64) bool { return now > 2.2 })
		r, _ := judgeOverTime(t, 3+rng.IntN(6), 2, func(s Sample, now float64) float64 {
			return longTests(s, now) * (1 + 0.005*rng.NormFloat64())
		})
		if failedAlone(r) != nil {
			t.Errorf("seed %d: %v fail", seed, failedAlone(r))
		}
	}
}
