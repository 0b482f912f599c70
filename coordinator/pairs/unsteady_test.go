package pairs

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// A timedFabric measures rounds as package bench does. A usual test takes 0.1 s, and a long one 1 s.
type timedFabric struct {
	Table
	now   float64
	tests int
	share func(s Sample, now float64) float64 // of 48 GB/s
}

func newTimedFabric(nodes, rails int, share func(Sample, float64) float64) *timedFabric {
	f := &timedFabric{Table: Table{Rails: rails, streamed: true}, share: share}
	for n := range nodes {
		f.Nodes = append(f.Nodes, fmt.Sprint("n", n))
	}
	return f
}

func (f *timedFabric) round(pairs [][2]int, seconds float64) (samples []Sample) {
	for way, direction := range []Direction{OneWay, OneWay, Both} {
		f.tests, f.now = f.tests+1, f.now+seconds
		for _, p := range pairs {
			for rail := range f.Rails {
				s := Sample{A: p[way%2], B: p[1-way%2], Rail: rail, Direction: direction, Test: f.tests}
				s.Value = 48 * f.share(s, f.now)
				samples = append(samples, s)
			}
		}
	}
	return samples
}

// judgeOverTime returns the last report, and the number of long rounds.
func judgeOverTime(t *testing.T, nodes, rails int, share func(Sample, float64) float64) (r *Report, done int) {
	return newTimedFabric(nodes, rails, share).judge(t, 0, Limits{GBps: 40, BothGBps: 40})
}

func (f *timedFabric) judge(t *testing.T, usualRounds int, l Limits) (r *Report, done int) {
	for _, round := range Rounds(len(f.Nodes), usualRounds) {
		f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
	}
	return f.judgeLongRounds(t, usualRounds, l)
}

func (f *timedFabric) judgeLongRounds(t *testing.T, usualRounds int, l Limits) (r *Report, done int) {
	rounds := RoundsToRepeat(len(f.Nodes), usualRounds)
	for wanted := MinLongRounds; done < wanted; wanted = r.LongRounds() {
		for ; done < wanted; done++ {
			f.Long = append(f.Long, f.round(rounds[done%len(rounds)], 1)...)
		}
		var err error
		if r, err = Judge(&f.Table, l); err != nil {
			t.Fatal(err)
		}
	}
	return r, done
}

// slowWhen gives the samples that it selects a share of their rate.
func slowWhen(share float64, where func(Sample) bool, when func(now float64) bool) func(Sample, float64) float64 {
	return func(s Sample, now float64) float64 {
		if where(s) && when(now) {
			return share
		}
		return 1
	}
}

func TestSlowAtTimes(t *testing.T) {
	onPort := port{1, 0}.isEndOf
	onRail := func(s Sample) bool { return s.Rail == 0 }
	onLeaf := func(s Sample) bool { return s.Rail == 0 && (s.A < 2) != (s.B < 2) }
	onPath := func(s Sample) bool { return pathOf(s) == railPath{pairOf(0, 7), 0} }
	often := func(now float64) bool { return math.Mod(now, 20) > 15 }
	between := func(from, to float64) func(float64) bool {
		return func(now float64) bool { return now > from && now < to }
	}
	type flagged struct {
		subject string
		verdict record.Verdict
		past    bool
	}
	for _, c := range []struct {
		name         string
		nodes, rails int
		share        func(Sample, float64) float64
		want         []flagged
	}{
		{"one of 16", 16, 2, slowWhen(0.5, onPort, often), []flagged{{"n1 rail 0", record.Fail, false}}},
		{"one of four with one port each", 4, 1, slowWhen(0.5, onPort, often), []flagged{{"n1", record.Fail, false}}},
		{"by 16 %", 8, 1, slowWhen(0.84, onPort, often), []flagged{{"n1", record.Fail, false}}},
		{"by 14 %", 8, 1, slowWhen(0.86, onPort, often), nil},
		{"one of three", 3, 8, slowWhen(0.5, onPort, often), []flagged{{"n1 rail 0", record.Warn, false}}},
		{"one of two", 2, 8, slowWhen(0.5, onPort, often), []flagged{{"n0 or n1 rail 0", record.Warn, false}}},
		{"one of two with one port each", 2, 1, slowWhen(0.5, onPort, often), nil},
		{"a minute of load on one port", 8, 1, slowWhen(0.5, onPort, between(10, 70)), []flagged{{"n1", record.Warn, false}}},
		{"only in the usual rounds", 8, 1, slowWhen(0.5, onPort, between(0, 3)), []flagged{{"n1", record.Warn, true}}},
		{"a whole rail", 8, 8, slowWhen(0.5, onRail, often), nil},
		{"an uplink", 16, 1, slowWhen(0.5, onLeaf, often), []flagged{{"n0", record.Warn, false}, {"n1", record.Warn, false}}},
		{"a path", 8, 1, slowWhen(0.5, onPath, often), []flagged{{"n0 – n7", record.Warn, false}}},
	} {
		r, _ := judgeOverTime(t, c.nodes, c.rails, c.share)
		var got []flagged
		for _, cu := range r.Culprits {
			if cu.Unsteady == nil || slices.ContainsFunc(r.Good, cu.implicates) {
				t.Fatalf("%s: %s is not unsteady, or passes", c.name, cu.Subject())
			}
			got = append(got, flagged{cu.Subject(), cu.Verdict, cu.Unsteady.Past})
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestConstantFaultIsNotUnsteady(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	r, done := judgeOverTime(t, 8, 1, func(s Sample, now float64) float64 {
		return slowWhen(0.3+0.4*rng.Float64(), port{1, 0}.isEndOf, func(float64) bool { return true })(s, now)
	})
	if r.Verdict() != record.Fail || r.HasUnsteady() || done != MinLongRounds {
		t.Errorf("%s after %d long rounds; unsteady: %t", r.Verdict(), done, r.HasUnsteady())
	}
}

func TestRandomDipsFailNoPort(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 1))
		often := 0.3 * math.Pow(rng.Float64(), 3)
		atRandom := func(Sample) bool { return rng.Float64() < often }
		r, _ := judgeOverTime(t, 4+rng.IntN(9), 1+rng.IntN(2), slowWhen(0.5, atRandom, func(now float64) bool { return now > 4 }))
		if r.Verdict() == record.Fail {
			t.Errorf("seed %d: %s fails", seed, r.Culprits[0].Subject())
		}
	}
}

func TestChanceOfAtLeast(t *testing.T) {
	for k, want := range []float64{1, 0.64, 0.15, 0.01, 0} {
		if got := chanceOfAtLeast(k, []float64{0.5, 0.2, 0, 0.1}); math.Abs(got-want) > 1e-12 {
			t.Errorf("%d or more: %g, want %g", k, got, want)
		}
	}
}

func TestBandwidthIsBytesOverTime(t *testing.T) {
	for want, means := range map[float64][]float64{4: nil, 2: {0.5, 0.5}} {
		table, _, err := FromResults([]record.Result{{Scope: Scope, Hosts: []string{"a", "b"}, Pairs: []record.Pair{{A: 0, B: 1}},
			Bytes: 1e9, RankP50: []float64{0.25, 0.25}, RankMean: means}})
		if err != nil {
			t.Fatal(err)
		}
		if got := table.MedianGBps(); got != want {
			t.Errorf("means %v: %g GB/s, want %g", means, got, want)
		}
		if got := cmp.Or(table.ofMedians(), table).MedianGBps(); got != 4 {
			t.Errorf("means %v: the median message has %g GB/s, want 4", means, got)
		}
	}
}

func TestFailedPortDoesNotHideAnUnsteadyOne(t *testing.T) {
	constant := slowWhen(0.5, port{1, 0}.isEndOf, always)
	forAMinute := slowWhen(0.5, port{1, 1}.isEndOf, func(now float64) bool { return now > 10 && now < 70 })
	r, _ := judgeOverTime(t, 8, 2, product(constant, forAMinute))
	got := map[string]record.Verdict{}
	for _, c := range r.Culprits {
		got[c.Subject()] = c.Verdict
	}
	if len(got) != 2 || got["n1 rail 0"] != record.Fail || got["n1 rail 1"] != record.Warn {
		t.Errorf("%v, want a failure of rail 0 and a warning for rail 1", got)
	}
}

func TestDipsOfTheUsualRoundsAskForLongRounds(t *testing.T) {
	for _, c := range []struct {
		slowRounds, longRounds int
		want                   record.Verdict
	}{{0, 0, record.Pass}, {1, MinLongRounds, record.Pass}, {6, MinLongRounds, record.Warn}} {
		const testsPerRound = 3
		f := newTimedFabric(16, 2, func(s Sample, _ float64) float64 {
			round, isFirstTest := (s.Test-1)/testsPerRound, s.Test%testsPerRound == 1
			return 1 - 0.5*float64(stats.Bit(port{1, 0}.isEndOf(s) && isFirstTest && round < c.slowRounds))
		})
		for _, round := range Rounds(16, 0) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
		f.repeatSlowTests(1)
		r, err := Judge(&f.Table, Limits{GBps: 40, BothGBps: 40})
		if err != nil {
			t.Fatal(err)
		}
		if r.LongRounds() != c.longRounds || r.Verdict() != c.want || (len(r.Notes) > 0) != (c.slowRounds == 1) {
			t.Errorf("%d slow rounds: %s, %d long rounds, notes %q", c.slowRounds, r.Verdict(), r.LongRounds(), r.Notes)
		}
	}
}

func TestOnlyLongRoundsConfirmDips(t *testing.T) {
	// The 47 usual rounds end after 14 s.
	inUsualRounds := func(now float64) bool { return now < 14 && math.Mod(now, 1) < 0.3 }
	r, _ := judgeOverTime(t, 48, 1, slowWhen(0.5, port{1, 0}.isEndOf, inUsualRounds))
	if r.Verdict() != record.Warn {
		t.Errorf("%s: %+v", r.Verdict(), r.Findings())
	}
}

// Dips of the usual rounds do not make one burst in the long rounds last longer.
func TestTwoShortBurstsDoNotFailAPort(t *testing.T) {
	inBursts := func(now float64) bool { return now < 2 || now > 20 && now < 70 }
	r, _ := judgeOverTime(t, 16, 1, slowWhen(0.5, port{1, 0}.isEndOf, inBursts))
	if r.Verdict() != record.Warn || !r.IsUnsteady("n1") || r.IsUnsteady("n0") {
		t.Errorf("%s: %+v", r.Verdict(), r.Findings())
	}
}

// A link that other pairs share would slow one of them too.
func TestPortThatIsNeverSlowAloneOnlyWarns(t *testing.T) {
	const nodes = 32
	other := func(test int) port { return port{2 + test%(nodes-2), 0} }
	isSlow := func(s Sample) bool {
		return port{1, 0}.isEndOf(s) || other(s.Test).isEndOf(s) || other(s.Test+7).isEndOf(s)
	}
	r, _ := judgeOverTime(t, nodes, 1, slowWhen(0.5, isSlow, func(now float64) bool { return math.Mod(now, 20) > 15 }))
	if r.Verdict() != record.Warn || !r.IsUnsteady("n1") {
		t.Errorf("%s: %+v", r.Verdict(), r.Findings())
	}
}
