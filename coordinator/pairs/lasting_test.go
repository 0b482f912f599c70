package pairs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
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

// product combines faults.
func product(faults ...func(Sample, float64) float64) func(Sample, float64) float64 {
	return func(s Sample, now float64) float64 {
		share := 1.0
		for _, fault := range faults {
			share *= fault(s, now)
		}
		return share
	}
}

func always(float64) bool { return true }

func after(from float64) func(float64) bool { return func(now float64) bool { return now > from } }

func TestLaterLossOfManyPairsClearsNoFailedPort(t *testing.T) {
	often := func(now float64) bool { return math.Mod(now, 20) > 12 }
	for _, c := range []struct {
		name     string
		isSlow   func(float64) bool
		minNodes int
		from     float64 // s at which the others become as slow
	}{{"constant", always, 3, 20}, {"unsteady", often, 8, 40}} {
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

// The warning is about n1, and so is the loss.
func TestEarlierWarningHidesNoLaterLoss(t *testing.T) {
	warnings := map[string]Culprit{
		"past dips":    {Kind: Port, Nodes: []string{"n1"}, GBps: 24, Unsteady: &Dips{Slow: 9, Tests: 90, Past: true}},
		"another path": {Kind: Path, Nodes: []string{"n1", "n2"}, GBps: 24},
		"a small loss": {Kind: Path, Nodes: []string{"n0", "n1"}, GBps: 44},
	}
	for name, warning := range warnings {
		warning.Verdict = record.Warn
		table, r := &Table{Nodes: []string{"n0", "n1", "n2"}, Rails: 1}, &Report{Culprits: []Culprit{warning}, Good: []string{"n0", "n2"}}
		long := slices.Repeat([]Sample{{A: 0, B: 1, Value: 24}}, 8)
		lost := longTransfer{first: Sample{A: 0, B: 1, Value: 48}, long: long, want: 45, limit: 40}
		transfers, w := []longTransfer{lost}, window{LastingRounds, LastingRounds}
		if table.oftenSlow(r, transfers) == nil || table.belowLimit(r, transfers, w) == nil {
			t.Errorf("%s: the slow tests are not counted", name)
		}
		if table.flagUnlocated(r, transfers, w); !slices.Equal(r.Good, []string{"n2"}) {
			t.Errorf("%s: %v pass", name, r.Good)
		}
		if table.oftenSlow(r, transfers) != nil || table.belowLimit(r, transfers, w) != nil {
			t.Errorf("%s: the loss is reported twice", name)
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
	if r, _ := f.judge(t, 0, Limits{UnlikeRails: true}); len(r.Culprits) != 1 || !slices.Equal(failedAlone(r), []string{"n1"}) {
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

func TestOnlyTheFirstSignsOfASharedLossAreWithdrawn(t *testing.T) {
	// All pairs fall after the first round, in which n0 is idle.
	f := newTimedFabric(5, 2, slowWhen(0.5, anyPair, after(0.35)))
	for _, round := range Rounds(5, 0) {
		f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
	}
	all, rail := Culprit{Kind: All}, Culprit{Kind: Leaf, Nodes: f.Nodes, Rails: []int{0}}
	for _, c := range []struct {
		name   string
		shared Culprit
		rail   int
		gbps   float64
		stays  bool
	}{
		{"like all pairs", all, 0, 24, false},
		{"slower", all, 0, 22, true},
		{"faster", all, 0, 26, true},
		{"like its rail", rail, 0, 24, false},
		{"on another rail", rail, 1, 24, true},
		{"on another leaf", Culprit{Kind: Leaf, Nodes: f.Nodes[1:]}, 0, 24, true},
		{"beside a path", Culprit{Kind: Path, Nodes: f.Nodes[:2]}, 0, 24, true},
	} {
		c.shared.GBps = 24
		r := &Report{Culprits: []Culprit{{Kind: Port, Nodes: []string{"n0"}, Rails: []int{c.rail}, GBps: c.gbps, Want: 40}}}
		if f.timeline().withdrawFirstSigns(r, &c.shared); (len(r.Culprits) == 1) != c.stays {
			t.Errorf("%s: %d culprits are left", c.name, len(r.Culprits))
		}
	}
}

func TestShareOfSlowTestsThatWarns(t *testing.T) {
	table := &Table{Nodes: []string{"n0", "n1"}, Rails: 3}
	onRail := func(rail, slow int) longTransfer {
		s := Sample{A: 0, B: 1, Rail: rail, Value: 48}
		x := longTransfer{first: s, long: slices.Repeat([]Sample{s}, 200), want: 45}
		for i := range slow {
			x.long[i].Value = 24
		}
		return x
	}
	if f := table.oftenSlow(&Report{}, []longTransfer{onRail(0, 20), onRail(1, 20), onRail(2, 0)}); f != nil {
		t.Errorf("a tenth: %+v", f)
	}
	f := table.oftenSlow(&Report{}, []longTransfer{onRail(0, 21), onRail(1, 20), onRail(2, 20), onRail(2, 21)})
	if f == nil || f.Subject != "pairs of rail 0, 2" || !strings.HasSuffix(f.Got, "in 62 of 600 tests") {
		t.Errorf("over a tenth: %+v", f)
	}
	table.Nodes = append(table.Nodes, "n2", "n3")
	ofFailedPort := onRail(0, 0)
	ofFailedPort.first.A, ofFailedPort.first.B = 2, 3
	r := &Report{Culprits: []Culprit{{Kind: Port, Nodes: []string{"n2"}, Verdict: record.Fail}}}
	if f = table.oftenSlow(r, []longTransfer{onRail(0, 21), ofFailedPort}); f == nil || !strings.HasSuffix(f.Got, "in 21 of 200 tests") {
		t.Errorf("the steady tests of a failed port dilute the others: %+v", f)
	}
}

func TestLongRoundsGoOnUntilALossIsDecided(t *testing.T) {
	late, early := slowWhen(0.88, onNode1, after(38)), slowWhen(0.88, onNode1, func(now float64) bool { return now < 4 })
	for _, c := range []struct {
		name   string
		share  func(Sample, float64) float64
		rounds int
	}{
		{"a port, by 12 %", late, 40},
		{"a port that was slow at first too", product(early, late), LastingRounds},
		{"one pair, once", slowWhen(0.88, func(s Sample) bool { return pairOf(s.A, s.B) == pairOf(0, 7) }, after(46)), MinLongRounds},
	} {
		if r, done := judgeOverTime(t, 8, 1, c.share); done != c.rounds || r.Found() != (done > MinLongRounds) {
			t.Errorf("%s: %s after %d long rounds, want %d", c.name, r.Verdict(), done, c.rounds)
		}
	}
}

// BenchmarkLongRounds judges 48 long rounds in which one node of eight has an unsteady port, and another has recovered.
func BenchmarkLongRounds(b *testing.B) {
	for _, nodes := range []int{128, 512, 2048} {
		unsteady := func(s Sample) bool { return s.Rail == 0 && (s.A%8 == 0 || s.B%8 == 0) }
		recovered := func(s Sample) bool { return s.Rail == 1 && (s.A%8 == 1 || s.B%8 == 1) }
		f := newTimedFabric(nodes, 2, product(
			slowWhen(0.5, unsteady, func(now float64) bool { return math.Mod(now, 20) > 15 }),
			slowWhen(0.9, recovered, func(now float64) bool { return now < 4 })))
		for _, round := range Rounds(nodes, 12) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
		for i := range MaxLongRounds {
			f.Long = append(f.Long, f.round(RoundsToRepeat(nodes, 12)[i%LongPartners], 1)...)
		}
		b.Run(fmt.Sprint(nodes), func(b *testing.B) {
			for b.Loop() {
				if _, err := Judge(&f.Table, Limits{GBps: 40, BothGBps: 40}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
