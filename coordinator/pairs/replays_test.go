package pairs

import (
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

func TestLossThatEndsPassesOnlyIfItWasShort(t *testing.T) {
	for name, has := range map[string]func(Sample) bool{"rail": onFirstRail, "every pair": anyPair} {
		for seed := range seedsOf(60) {
			rng := rand.New(rand.NewPCG(seed, 7))
			nodes, rails, from := 6+int(seed%9), 1+rng.IntN(3), 4+35*rng.Float64()
			for seconds, wantGood := range map[float64]int{10 + 45*rng.Float64(): nodes, 62 + 40*rng.Float64(): 0} {
				r, _ := judgeOverTime(t, nodes, rails, slowWhen(0.5, has, between(from, from+seconds)))
				if len(r.Good()) != wantGood || failedAlone(r) != nil {
					t.Errorf("%s of %d × %d, %.0f s from %.0f s: %v pass, and %v fail", name, nodes, rails, seconds, from, r.Good(), failedAlone(r))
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
				if r, _ := f.judge(t, 0, limitOf40()); len(r.Good()) != wantGood || failedAlone(r) != nil {
					t.Errorf("%s, seed %d, %.0f s from %.0f s: %v pass, and %v fail", name, seed, seconds, from, r.Good(), failedAlone(r))
				}
			}
		}
	}
}

// A sharedLoss slows the first rail of a fabric to 20 to 50 %, from some time in the long rounds.
type sharedLoss struct {
	name  string
	slows func(f *timedLeaves, s Sample, share float64) float64
}

func sharedLosses() []sharedLoss {
	return []sharedLoss{
		{"every pair", func(f *timedLeaves, s Sample, share float64) float64 { return share * f.shareOfUplink(s, 0) }},
		{"each pair across an uplink", func(f *timedLeaves, s Sample, share float64) float64 {
			return f.shareOfUplink(s, 0) * slowWhen(share, f.crosses, always)(s, 0)
		}},
		{"the capacity of an uplink", func(f *timedLeaves, s Sample, share float64) float64 {
			return min(f.shareOfUplink(s, 0), share*f.shareOfLeaf(0, s))
		}},
	}
}

// passes reports whether all nodes pass. They are on two or four leaves, in the order of their names or at random.
func (loss sharedLoss) passes(t *testing.T, fabric timedLeaves, seed uint64, minSeconds, maxSeconds float64) bool {
	rng := rand.New(rand.NewPCG(seed, 15))
	f, size := &fabric, 4+2*rng.IntN(4/fabric.leaves)
	f.timedFabric, f.place, f.seed = newTimedFabric(f.leaves*size, 1+rng.IntN(2), nil), rng.Perm(f.leaves*size), seed
	if rng.IntN(2) == 0 {
		for node := range f.place {
			f.place[node] = node / size
		}
	}
	f.longTest = 1 + rng.Float64()
	from, share := 3*MinLongRounds*f.longTest*0.8*rng.Float64(), 0.2+0.3*rng.Float64()
	isOn := between(from, from+minSeconds+(maxSeconds-minSeconds)*rng.Float64())
	r := f.judgeWith(t, MinLongRounds, func(s Sample, now float64) float64 {
		if s.Rail == 0 && isOn(now) {
			return loss.slows(f, s, share)
		}
		return f.shareOfUplink(s, now)
	})
	if failed := failedAlone(r); failed != nil {
		t.Errorf("%s, seed %d: %v fail", loss.name, seed, failed)
	}
	return len(r.Good()) == len(f.Nodes)
}

// A series can avoid an uplink, and collisions hide when a loss began. So a shorter loss can hold nodes back. A long one can pass if no
// replay fills its uplink, or if it does not stand out from the collisions.
func TestSharedLossOfOverAMinuteDoesNotPass(t *testing.T) {
	const forever = 1e6
	type row struct {
		fabric                 timedLeaves
		losses                 []sharedLoss
		minSeconds, maxSeconds float64
		minShare, maxShare     float64 // of the fabrics that pass
	}
	var rows []row
	all := sharedLosses()
	for _, leaves := range []int{2, 4} {
		for _, ratio := range []float64{1, 2} {
			f := timedLeaves{leaves: leaves, ratio: ratio}
			rows = append(rows, row{f, all[:2], 63, 150, 0, 0}, row{f, all[2:], 63, 150, 0, 0.1}, row{f, all, 5, 25, 0.9, 1})
		}
		f, hidden := timedLeaves{leaves: leaves, collide: true}, 0.1*float64(leaves-2) // by the collisions of the other leaves
		rows = append(rows, row{f, all[:1], 63, 150, 0, 0.1}, row{f, all[:1], forever, forever, 0, 0}, row{f, all[:1], 0, 0, 0.95, 1},
			row{f, all[1:2], 90, 150, 0, hidden}, row{f, all[1:2], forever, forever, 0, hidden}, row{f, all[:2], 5, 25, 0.8, 1})
	}
	for _, c := range rows {
		seeds := uint64(20)
		if testing.Short() {
			seeds = uint64(stats.Bit(c.maxShare == 0))
		}
		for _, loss := range c.losses {
			passed := 0.0
			for seed := range seeds {
				passed += float64(stats.Bit(loss.passes(t, c.fabric, seed, c.minSeconds, c.maxSeconds)))
			}
			if passed < c.minShare*float64(seeds) || passed > c.maxShare*float64(seeds) {
				t.Errorf("%s of %+v, %g to %g s: %g of %d pass", loss.name, c.fabric, c.minSeconds, c.maxSeconds, passed, seeds)
			}
		}
	}
}

// The last replay runs from 54 s to 63 s.
func TestDeepLossInTheLastReplayExtendsTheRounds(t *testing.T) {
	for seed := range seedsOf(20) {
		f := newTwoLeaves(2*seed + 1)
		r := f.judgeWith(t, MinLongRounds, slowest(f.shareOfUplink, slowWhen(0.1, f.crosses, after(55+float64(seed%5)))))
		if len(r.Culprits) != 1 || !r.Culprits[0].SharedLoss || len(r.Good()) == len(f.Nodes) {
			t.Errorf("seed %d: %+v", seed, r.Findings())
		}
	}
}

// At 2:1, half the rate is normal across the leaves, but not within one. So only a series within known leaves shows when a loss began.
func TestSharedUplinkHidesNoLossOfAllPairs(t *testing.T) {
	for seed := range seedsOf(40) {
		for seconds, wantAll := range map[float64]bool{50: true, 90: false} {
			f, from := newTwoLeaves(2*seed), float64(5+seed%10)
			f.longTest = 3
			r := f.judgeWith(t, 0, product(f.shareOfUplink, slowWhen(0.5, anyPair, between(from, from+seconds))))
			isTimed := !wantAll || r.Sharing.ReliableGroups(f.Nodes) != nil
			if isTimed && (len(r.Good()) == len(f.Nodes)) != wantAll || failedAlone(r) != nil {
				t.Errorf("seed %d, %g s: %v pass, and %v fail", seed, seconds, r.Good(), failedAlone(r))
			}
		}
	}
}

// The last replay begins after 162 s. Some of its rounds have only one pair across the uplink of six nodes.
func TestLossOfAnUplinkIsTimedByTheClock(t *testing.T) {
	const longTest, from = 3, 170 // s
	for nodes := 6; nodes <= 16; nodes += 2 {
		crosses := func(s Sample) bool { return (s.A < nodes/2) != (s.B < nodes/2) }
		for seconds, wantAll := range map[float64]bool{45: true, 70: false} {
			f := newTimedFabric(nodes, 1, slowWhen(0.5, crosses, between(from, from+seconds)))
			f.longTest = longTest
			if r, _ := f.judge(t, 0, limitOf40()); (len(r.Good()) == nodes) != wantAll || failedAlone(r) != nil {
				t.Errorf("%d nodes, %g s: %v pass, and %v fail", nodes, seconds, r.Good(), failedAlone(r))
			}
		}
	}
}

func TestShortTestsEndALossAfterSixty(t *testing.T) {
	f := newTimedFabric(4, 1, slowWhen(0.5, anyPair, after(1)))
	f.longTest = 0.02
	if r, _ := f.judge(t, 0, limitOf40()); r.Verdict() != record.Fail || len(r.Good()) > 0 || len(testsOf(f.Long)) > 3*MinLongRounds+63 {
		t.Errorf("%s after %d tests, and %v pass", r.Verdict(), len(testsOf(f.Long)), r.Good())
	}
}

func TestReplaysOfAnOpenLossEnd(t *testing.T) {
	var s Search
	for replays := range 100 {
		if s.Next(&newTimedFabric(4, 1, nil).Table, &Report{HasOpenLoss: true}) == nil {
			if replays != 16 {
				t.Errorf("%d replays", replays)
			}
			return
		}
	}
	t.Error("the replays go on")
}

// It would be slow as the partner or the control of another suspect.
func TestPortThatIsStillSlowIsTriedFirst(t *testing.T) {
	const seeds = 12
	bothFail := 0
	for seed := range uint64(seeds) {
		rng := rand.New(rand.NewPCG(seed, 16))
		late, unsteady := slowWhen(0.5, onNode1, after(5+40*rng.Float64())), slowWhen(0.5, port{4, 0}.isEndOf, spellsFrom(19*rng.Float64()))
		r, _ := judgeOverTime(t, 8+rng.IntN(4), 1, slowest(late, unsteady))
		if standingOf(r, "n1") != nodeFails || standingOf(r, "n4") == nodePasses {
			t.Errorf("seed %d: %v fail, and %v pass", seed, failedAlone(r), r.Good())
		}
		bothFail += stats.Bit(slices.Equal(failedAlone(r), []string{"n1", "n4"}))
	}
	if 4*bothFail < 3*seeds {
		t.Errorf("both ports fail in %d of %d fabrics", bothFail, seeds)
	}
}

// TCP shares a full link unevenly, so a transfer across it may lose more than others.
func TestLossOfAFullUplinkOverTCP(t *testing.T) {
	for share, wantAll := range map[float64]bool{0.7: true, 0.55: false} {
		f := newTwoLeaves(0)
		f.streamed = false
		isFull := func(s Sample) bool { return f.shareOfLeaf(0, s) < 1 }
		r := f.judgeWith(t, MinLongRounds, product(f.shareOfUplink, slowWhen(share, isFull, after(1))))
		if (len(r.Good()) == len(f.Nodes)) != wantAll {
			t.Errorf("%g remains: %v pass; %+v", share, r.Good(), r.Findings())
		}
	}
}

func TestJitterHidesNoSmallLossOfANode(t *testing.T) {
	for seed := range seedsOf(20) {
		rng := rand.New(rand.NewPCG(seed, 18))
		jitter := func(Sample, float64) float64 { return 1 + 0.003*rng.NormFloat64() }
		f := newTimedFabric(8, 1, product(jitter, slowWhen(0.88, onNode1, after(10))))
		f.streamed = seed%2 == 0
		if r, _ := f.judge(t, 0, limitOf40()); standingOf(r, "n1") != nodeIsHeld || len(r.Good()) != 7 {
			t.Errorf("seed %d: %v pass", seed, r.Good())
		}
	}
}

// Known leaves explain their slow pairs, so the wider limits for colliding routes do not apply.
func TestSharedUplinkHidesNoSmallLossOfANode(t *testing.T) {
	withLeaves := 0
	for seed := range uint64(6) {
		f := newTwoLeaves(2 * seed)
		r := f.judgeWith(t, MinLongRounds, slowest(f.shareOfUplink, slowWhen(0.88, onNode1, after(10))))
		if r.Sharing.ReliableGroups(f.Nodes) == nil {
			continue
		}
		if withLeaves++; standingOf(r, "n1") != nodeIsHeld {
			t.Errorf("seed %d: %v pass", seed, r.Good())
		}
	}
	if withLeaves == 0 {
		t.Error("no survey has found the leaves")
	}
}

// The ends of a slow path still reach each other through other nodes, as those of a collision do.
func TestCollisionsHideNoDeepLossOfAPath(t *testing.T) {
	for seed := range seedsOf(20) {
		f := newTwoLeaves(2*seed + 1)
		ends := roundsToRepeat(len(f.Nodes), 0)[0][0]
		onPath := func(s Sample) bool { return nodesOf(s) == pairOf(ends[0], ends[1]) && (s.A == ends[0] || seed%2 == 0) }
		r := f.judgeWith(t, MinLongRounds, slowest(f.shareOfUplink, slowWhen(0.05, onPath, after(10))))
		if slices.Contains(r.Good(), f.Nodes[ends[0]]) && slices.Contains(r.Good(), f.Nodes[ends[1]]) || failedAlone(r) != nil {
			t.Errorf("seed %d: %v pass; %+v", seed, r.Good(), r.Findings())
		}
	}
}

func TestNoiseOfOtherRailsHidesNoLoss(t *testing.T) {
	for seed := range seedsOf(10) {
		rng := rand.New(rand.NewPCG(seed, 17))
		dips := slowWhen(0.5, func(s Sample) bool { return s.Rail > 0 && rng.Float64() < 0.02 }, after(4))
		r, _ := judgeOverTime(t, 8, 8, slowest(dips, slowWhen(0.88, port{1, 0}.isEndOf, after(10))))
		if slices.Contains(r.Good(), "n1") {
			t.Errorf("seed %d: %+v", seed, r.Findings())
		}
	}
}
