package pairs

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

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
		for seed := range seedsOf(30) {
			rng := rand.New(rand.NewPCG(seed, 2))
			nodes, rails, share, from := 2+int(seed%10), 1+rng.IntN(3), 0.01+0.8*rng.Float64(), 4+25*rng.Float64()
			r, _ := judgeOverTime(t, nodes, rails, slowWhen(share, part.has, func(now float64) bool { return now > from }))
			var want []string
			if part.isOfNode && nodes > 3 { // a trial needs a control on the rail
				want = []string{"n1"}
			}
			hasRate := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return math.Abs(c.GBps-48*share) < 1e-6 })
			if isHeld := r.Found() && !slices.Contains(r.Good(), "n1"); !isHeld || !hasRate || !r.HasUnsteady() || !slices.Equal(failedAlone(r), want) {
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
		{"begins in the long rounds", 10, 1e9, 1, record.Warn},
		{"ends soon", 0, 10, 1, record.Warn},
		{"ends late", 0, 38, 1, record.Warn},
		{"stays, while long tests are faster", 0, 1e9, 1.1, record.Fail},
	} {
		loss := slowWhen(0.88, onNode1, func(now float64) bool { return now > c.from && now < c.until })
		gain := slowWhen(c.longGain, anyPair, func(now float64) bool { return now > 3 })
		r, _ := judgeOverTime(t, 8, 1, func(s Sample, now float64) float64 { return loss(s, now) * gain(s, now) })
		if r.Verdict() != c.want || len(r.Good()) != 7 {
			t.Errorf("%s: %s, and %v pass; want %s of n1", c.name, r.Verdict(), r.Good(), c.want)
		}
	}
}

func TestMinuteOfLoadInTheLongRoundsOnlyWarns(t *testing.T) {
	for name, has := range map[string]func(Sample) bool{"node": onNode1, "rail": onFirstRail, "every pair": anyPair} {
		for seed := range seedsOf(30) {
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
	for seed := range seedsOf(120) {
		rng := rand.New(rand.NewPCG(seed, 4))
		place := rng.Perm(8 + rng.IntN(17))
		size := 3 + rng.IntN(len(place)/2-2)
		lasts := seed%2 == 0
		isSlow := func(now float64) bool { return now > 12 && (lasts || math.Mod(now, 20) > 12) }
		r, _ := judgeOverTime(t, len(place), 1, slowWhen(0.5, crossing(place, size), isSlow))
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
	for seed := range seedsOf(100) {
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
		{"a collapse in the last round", 1, 0.02, anyPair, 46, record.Fail},
	} {
		loss := slowWhen(c.loss, c.has, func(now float64) bool { return now > c.from })
		if r, _ := judgeOverTime(t, 8, 1, func(s Sample, now float64) float64 { return c.usual * loss(s, now) }); r.Verdict() != c.want {
			t.Errorf("%s: %s, want %s", c.name, r.Verdict(), c.want)
		}
	}
}

func TestLongTestsAtTheLimitFailNoNode(t *testing.T) {
	for seed := range seedsOf(100) {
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

func TestLaterLossOfManyPairsClearsNoFailedPort(t *testing.T) {
	often := func(now float64) bool { return math.Mod(now, 20) > 12 }
	for _, c := range []struct {
		name     string
		isSlow   func(float64) bool
		minNodes int
		from     float64 // s at which the others become as slow
	}{{"constant", always, 3, 20}, {"unsteady", often, 8, 70}} {
		for part, has := range map[string]func(Sample) bool{"every pair": anyPair, "rail": onFirstRail} {
			for nodes := c.minNodes; nodes <= 12; nodes++ {
				own, shared := slowWhen(0.5, port{1, 0}.isEndOf, c.isSlow), slowWhen(0.5, has, after(c.from))
				r, _ := judgeOverTime(t, nodes, 1+nodes%2, slowest(own, shared))
				isNamed := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.isInOneNode() && c.Nodes[0] == "n1" })
				if hasFailed := slices.Equal(failedAlone(r), []string{"n1"}); !isNamed || c.name == "constant" && !hasFailed {
					t.Errorf("%s, then %s of %d nodes: %+v", c.name, part, nodes, r.Findings())
				}
			}
		}
	}
}

func TestSlowTestsOfALonePairAreStatedOnce(t *testing.T) {
	for seconds, want := range map[float64]record.Verdict{1: record.Pass, 8: record.Warn} {
		r, _ := judgeOverTime(t, 2, 1, slowWhen(0.5, anyPair, func(now float64) bool { return math.Mod(now, 20) > 20-seconds }))
		if statements := len(r.Notes) + len(r.Findings()); r.Verdict() != want || statements != 1 {
			t.Errorf("%g s of 20: %s with %q and %+v", seconds, r.Verdict(), r.Notes, r.Findings())
		}
	}
}

func TestLateLossIsJudgedByTheLevelOfItsRail(t *testing.T) {
	f := newTimedFabric(8, 2, product(slowWhen(0.5, onFirstRail, always), slowWhen(0.88, port{1, 1}.isEndOf, after(10))))
	if r, _ := f.judge(t, 0, Limits{UnlikeRails: true}); len(r.Culprits) != 1 || !r.Suspects("n1") {
		t.Errorf("%+v", r.Findings())
	}
}

func TestLongTestsAreJudgedByTheLimitOfTheirDirection(t *testing.T) {
	inBoth := func(s Sample) bool { return s.Direction == Both }
	for share, want := range map[float64]record.Verdict{0.99: record.Pass, 0.5: record.Fail} {
		f := newTimedFabric(3, 1, product(slowWhen(0.7, inBoth, always), slowWhen(share, inBoth, after(10))))
		if r, _ := f.judge(t, 0, Limits{GBps: 45, BothGBps: 30}); r.Verdict() != want {
			t.Errorf("%g remains: %+v", share, r.Findings())
		}
	}
}

func TestLateLossAfterFewRounds(t *testing.T) {
	for rounds := 1; rounds <= 3; rounds++ {
		for _, nodes := range []int{4, 10, 16} {
			r, _ := newTimedFabric(nodes, 1, slowWhen(0.5, onNode1, after(10))).judge(t, rounds, Limits{GBps: 40, BothGBps: 40})
			if !slices.Equal(failedAlone(r), []string{"n1"}) {
				t.Errorf("%d nodes, %d rounds: %+v", nodes, rounds, r.Findings())
			}
		}
	}
}

func TestSmallLossOfANodeHidesNoUnsteadyPort(t *testing.T) {
	r, _ := judgeOverTime(t, 8, 4, slowest(slowWhen(0.88, onNode1, after(10)), slowWhen(0.5, port{5, 3}.isEndOf, spellsFrom(5))))
	if standingOf(r, "n5") != nodeFails || standingOf(r, "n1") != nodeIsHeld {
		t.Errorf("%v fail, and %v pass", failedAlone(r), r.Good())
	}
}

// The loss may have come back for the suspect's trial.
func TestSharedLossThatHasEndedLeavesAnUnsteadyPortOpen(t *testing.T) {
	r, _ := judgeOverTime(t, 8, 1, slowest(slowWhen(0.5, anyPair, between(10, 80)), slowWhen(0.2, onNode1, spellsFrom(85))))
	isNamed := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.isInOneNode() && c.Nodes[0] == "n1" })
	if !isNamed || failedAlone(r) != nil || len(r.Good()) > 0 {
		t.Errorf("%+v", r.Findings())
	}
}

func TestOnlyWhatHoldsItsNodesBackExplainsALoss(t *testing.T) {
	loss := Culprit{Kind: Undecided, Nodes: []string{"n1", "n2"}}
	for _, c := range []struct {
		name  string
		known Culprit
		want  bool
	}{
		{"a port at one end", Culprit{Kind: Port, Nodes: []string{"n1"}, Verdict: record.Warn}, true},
		{"a port that could not be judged", Culprit{Kind: Port, Nodes: []string{"n1"}, Verdict: record.Unknown}, false},
		{"a loss of both ends", Culprit{Kind: Undecided, Nodes: []string{"n1", "n2", "n3"}, wasFaster: true}, true},
		{"a loss of one end", Culprit{Kind: Undecided, Nodes: []string{"n2", "n3"}, wasFaster: true}, false},
	} {
		if r := (Report{Culprits: []Culprit{c.known}}); r.explainsLoss(loss) != c.want {
			t.Errorf("%s: want %t", c.name, c.want)
		}
	}
}

func TestSharedLossDoubtsOnlyThePortsThatItCouldExplain(t *testing.T) {
	f := newTimedFabric(4, 2, slowWhen(0.5, func(s Sample) bool { return nodesOf(s) == pairOf(2, 3) }, always))
	f.measureUsual(Rounds(4, 0)...)
	shared, lost := Culprit{Rails: []int{0}, GBps: 24}, []transfer{{first: f.Bandwidth[len(f.Bandwidth)-1]}}
	for _, c := range []struct {
		name          string
		rail          int
		gbps          float64
		verdict, want record.Verdict
	}{
		{"as slow", 0, 24, record.Fail, record.Warn},
		{"clearly slower", 0, 12, record.Fail, record.Fail},
		{"on another rail", 1, 24, record.Fail, record.Fail},
		{"not judged", 0, 24, record.Unknown, record.Unknown},
	} {
		r := Report{Culprits: []Culprit{{Kind: Port, Nodes: []string{"n1"}, Rails: []int{c.rail}, GBps: c.gbps, Want: 40, Verdict: c.verdict}}}
		if f.doubtFailures(&r, &shared, lost); r.Culprits[0].Verdict != c.want {
			t.Errorf("%s: %s, want %s", c.name, r.Culprits[0].Verdict, c.want)
		}
	}
}

func TestSuspectsThatASharedLossReplacesDoNotPass(t *testing.T) {
	f := newTimedFabric(8, 1, nil)
	suspects := func(nodes ...string) Culprit {
		return Culprit{Kind: Undecided, Nodes: nodes, Verdict: record.Warn, Unsteady: &Dips{}}
	}
	for worst, want := range map[float64][]string{40: {"n0 n1 n2 n3 n4", "n6 n7"}, 41: {"n0 n1 n2 n3", "n3 n4", "n6 n7"}} { // GB/s
		slow := func(a, b int) transfer {
			return transfer{first: Sample{A: a, B: b, Value: 48}, replays: []Sample{{A: a, B: b, Value: 44}, {A: a, B: b, Value: worst}}}
		}
		r, lost := Report{Culprits: []Culprit{suspects("n3", "n4"), suspects("n6", "n7")}}, []transfer{slow(0, 1), slow(2, 3)}
		f.flagShared(&r, []spell{{lost: lost}}, lost)
		got := sliceutil.Map(r.Culprits, func(c Culprit) string { return strings.Join(c.Nodes, " ") })
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("down to %g GB/s: the findings name %q, want %q", worst, got, want)
		}
	}
}

// The repair of the shared link would not cure these faults, so their findings must stay.
func TestSharedLossReplacesNoOtherFault(t *testing.T) {
	slow := func(a, b int) transfer {
		return transfer{first: Sample{A: a, B: b, Value: 48}, replays: []Sample{{A: a, B: b, Value: 24}}}
	}
	for name, c := range map[string]Culprit{
		"constant":        {Kind: Port, Nodes: []string{"n3"}, Rails: []int{0}, Verdict: record.Warn},
		"on another rail": {Kind: Port, Nodes: []string{"n3"}, Rails: []int{1}, Verdict: record.Warn, Unsteady: &Dips{}},
	} {
		r, lost := Report{Culprits: []Culprit{c}}, []transfer{slow(0, 1), slow(2, 3)}
		newTimedFabric(8, 2, nil).flagShared(&r, []spell{{lost: lost}}, lost)
		isKept := slices.ContainsFunc(r.Culprits, func(x Culprit) bool { return x.Subject() == c.Subject() })
		if !isKept || len(r.Culprits) != 2 {
			t.Errorf("%s: %+v", name, r.Culprits)
		}
	}
}

// crossing selects the pairs that use the uplink of the first nodes of a seeded order.
func crossing(place []int, size int) func(Sample) bool {
	return func(s Sample) bool { return (place[s.A] < size) != (place[s.B] < size) }
}

// The limit of 40 GB/s shows none of these losses, and that of 47 all.
func TestSmallLossOfAnUplinkExcusesNoUnsteadyPort(t *testing.T) {
	for seed := range seedsOf(40) {
		rng := rand.New(rand.NewPCG(seed, 6))
		nodes, rails, limit := 8+rng.IntN(5), 1+rng.IntN(2), []float64{40, 47}[seed%2]
		uplink := slowWhen(0.86+0.08*rng.Float64(), crossing(rng.Perm(nodes), nodes/2), after(10))
		f := newTimedFabric(nodes, rails, slowest(uplink, slowWhen(0.5, port{1, 0}.isEndOf, spellsFrom(5))))
		if r, _ := f.judge(t, 0, Limits{GBps: limit, BothGBps: limit}); !slices.Equal(failedAlone(r), []string{"n1"}) {
			t.Errorf("seed %d, %d × %d: %v fail; %+v", seed, nodes, rails, failedAlone(r), r.Findings())
		}
	}
}

func TestDeepSpellsOfASlightlySlowUplinkFailNoNode(t *testing.T) {
	for seed := range seedsOf(40) {
		rng := rand.New(rand.NewPCG(seed, 7))
		nodes, limit := 6+rng.IntN(7), []float64{40, 47}[seed%2]
		crosses := crossing(rng.Perm(nodes), 2+rng.IntN(nodes/2-1))
		small, deep := slowWhen(0.86+0.08*rng.Float64(), crosses, after(10)), slowWhen(0.5, crosses, spellsFrom(5+20*rng.Float64()))
		if r, _ := newTimedFabric(nodes, 1, slowest(small, deep)).judge(t, 0, Limits{GBps: limit, BothGBps: limit}); failedAlone(r) != nil {
			t.Errorf("seed %d, %d nodes: %v fail; %+v", seed, nodes, failedAlone(r), r.Findings())
		}
	}
}
