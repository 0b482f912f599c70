package pairs

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

func TestSlowAtTimes(t *testing.T) {
	onPort, often := port{1, 0}.isEndOf, spellsFrom(15)
	sends := func(s Sample) bool { return s.A == 1 && s.Direction == OneWay }
	receives := func(s Sample) bool { return s.B == 1 && s.Direction == OneWay }
	for _, c := range []struct {
		name         string
		nodes, rails int
		share        func(Sample, float64) float64
		subject      string // of the only culprit
		verdict      record.Verdict
	}{
		{"one of 16", 16, 2, slowWhen(0.5, onPort, often), "n1 rail 0", record.Fail},
		{"one of four with one port each", 4, 1, slowWhen(0.5, onPort, often), "n1", record.Fail},
		{"by 16 %", 8, 1, slowWhen(0.84, onPort, often), "n1", record.Fail},
		{"by 14 %", 8, 1, slowWhen(0.86, onPort, often), "", record.Pass},
		{"only sending", 8, 1, slowWhen(0.5, sends, often), "n1", record.Fail},
		{"only receiving", 8, 1, slowWhen(0.5, receives, often), "n1", record.Fail},
		{"one of three", 3, 8, slowWhen(0.5, onPort, often), "n1 rail 0", record.Warn},
		{"one of two", 2, 8, slowWhen(0.5, onPort, often), "n0 or n1 rail 0", record.Warn},
		{"one of two with one port each", 2, 1, slowWhen(0.5, onPort, often), "", record.Warn},
		{"a minute of load on one port", 8, 1, slowWhen(0.5, onPort, between(30, 90)), "n1", record.Warn},
		{"only in the usual rounds", 8, 1, slowWhen(0.5, onPort, before(3)), "n1", record.Warn},
		{"three seconds of load on one port", 8, 1, slowWhen(0.5, onPort, between(6, 9)), "", record.Pass},
		{"a whole rail", 8, 8, slowWhen(0.5, onFirstRail, often), "", record.Warn},
	} {
		r, _ := judgeOverTime(t, c.nodes, c.rails, c.share)
		subjects := sliceutil.Map(sliceutil.Pointers(r.Culprits), (*Culprit).Subject)
		if strings.Join(subjects, "; ") != c.subject || r.Verdict() != c.verdict || slices.Contains(r.Good(), "n1") != (c.subject == "") {
			t.Errorf("%s: %s of %q, and %v pass; want %s of %q", c.name, r.Verdict(), subjects, r.Good(), c.verdict, c.subject)
		}
	}
}

func TestUnsteadyPortIsNotTakenForNoise(t *testing.T) {
	for tenths := 4; tenths <= 18; tenths += 2 {
		isSlow := func(now float64) bool { return now < float64(tenths)/10 || spellsFrom(5)(now) }
		r, _ := newTimedFabric(8, 1, slowWhen(0.68, onNode1, isSlow)).judge(t, 0, Limits{})
		if !slices.Equal(failedAlone(r), []string{"n1"}) || len(r.Good()) != 7 {
			t.Errorf("slow in the first %d tests: %v pass: %s", tenths, r.Good(), r.Doubt)
		}
	}
}

func TestBothEndsOfASlowPairGetATrial(t *testing.T) {
	isSlow := func(now float64) bool { return between(6, 9)(now) || spellsFrom(60)(now) }
	if r, _ := judgeOverTime(t, 8, 4, slowWhen(0.5, onNode1, isSlow)); !slices.Equal(failedAlone(r), []string{"n1"}) {
		t.Errorf("%v fail, and %v pass", failedAlone(r), r.Good())
	}
}

func TestPortThatLagsOnlyUnderLoadIsHeldBack(t *testing.T) {
	for nodes := 6; nodes <= 12; nodes++ {
		f := newTimedFabric(nodes, 1+nodes%3, nil)
		f.share = slowWhen(0.5, func(s Sample) bool { return port{1, 0}.isEndOf(s) && len(f.running) > 2 }, spellsFrom(5))
		if r, _ := f.judge(t, 0, limitOf40()); r.Verdict() != record.Warn || !r.Suspects("n1") || len(r.Good()) != nodes-1 || len(f.trials) != 1 {
			t.Errorf("%d nodes, %d trials: %+v", nodes, len(f.trials), r.Findings())
		}
	}
}

// Release 0.10 stored long rounds without series or trials.
func TestSuspectWithoutATrialIsNotVerified(t *testing.T) {
	for seconds, want := range map[float64]record.Verdict{1: record.Pass, 4: record.Unknown, 5: record.Warn, 30: record.Warn} {
		f := newTimedFabric(8, 2, slowWhen(0.5, port{1, 0}.isEndOf, between(10, 10+seconds)))
		f.measureUsual(Rounds(8, 0)...)
		f.measureLong(new(Search).replay(&f.Table, 16))
		r, isHeld := reportOf(t, &f.Table, limitOf40()), want != record.Pass
		if r.Verdict() != want || slices.Contains(r.Good(), "n1") == isHeld || r.HasUnsteady() != isHeld || len(r.Good()) < 7 {
			t.Errorf("%g slow tests: %s, and %v pass", seconds, r.Verdict(), r.Good())
		}
	}
}

func TestManyUnsteadyPortsDoNotHideEachOther(t *testing.T) {
	const nodes, apart = 192, 13
	f := newTimedFabric(nodes, 1, slowWhen(0.5, func(s Sample) bool { return s.A%apart == 0 || s.B%apart == 0 }, spellsFrom(5)))
	f.measureUsual(Rounds(nodes, 3)...)
	for s := (Search{UsualRounds: 3, LongRounds: MinLongRounds}); s.done < s.LongRounds; {
		f.measureLong(s.Next(&f.Table, &Report{}))
	}
	r := reportOf(t, &f.Table, limitOf40())
	for n, name := range f.Nodes {
		if slices.Contains(r.Good(), name) == (n%apart == 0) {
			t.Errorf("%s is judged wrongly", name)
		}
	}
}

func TestAskedLongRoundsAreMeasured(t *testing.T) {
	for asked := range 50 {
		f := newTimedFabric(2, 1, product())
		f.measureUsual(Rounds(2, 0)...)
		if r, _ := f.search(t, Search{LongRounds: asked}, limitOf40()); len(f.Long) != 3*asked || r.Verdict() != record.Pass {
			t.Errorf("%d rounds: %s after %d tests", asked, r.Verdict(), len(f.Long))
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
	for seed := range seedsOf(100) {
		rng := rand.New(rand.NewPCG(seed, 1))
		often := 0.3 * math.Pow(rng.Float64(), 3)
		atRandom := func(Sample) bool { return rng.Float64() < often }
		r, _ := judgeOverTime(t, 4+rng.IntN(9), 1+rng.IntN(2), slowWhen(0.5, atRandom, func(now float64) bool { return now > 4 }))
		if r.Verdict() == record.Fail {
			t.Errorf("seed %d: %s fails", seed, r.Culprits[0].Subject())
		}
	}
}

func TestBandwidthIsBytesOverTime(t *testing.T) {
	for want, means := range map[float64][]float64{4: nil, 2: {0.5, 0.5}} {
		table, _, err := FromResults([]record.Result{{Scope: record.PairScope, Hosts: []string{"a", "b"}, Pairs: []record.Pair{{A: 0, B: 1}},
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

func TestLagsOfTheUsualRoundsOnlyWarn(t *testing.T) {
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
	if r.Verdict() != record.Warn || !r.Suspects("n1") || r.Suspects("n0") {
		t.Errorf("%s: %+v", r.Verdict(), r.Findings())
	}
}

func TestSecondSlowPortHidesNoUnsteadyOne(t *testing.T) {
	for name, isSlow := range map[string]func(float64) bool{"constant": always, "late": after(30), "unsteady": spellsFrom(14)} {
		for seed := range seedsOf(24) {
			rng := rand.New(rand.NewPCG(seed, 8))
			nodes, rails := 4+int(seed%8), 1+rng.IntN(3)
			order := rng.Perm(nodes)
			first, second := port{order[0], 0}, port{order[1], 0}
			onSecond := second.isEndOf
			if sharesOnePort := seed%3 == 0; sharesOnePort {
				onSecond = func(s Sample) bool { return s.A == second.node || s.B == second.node }
			}
			r, _ := judgeOverTime(t, nodes, rails, slowest(slowWhen(0.5, first.isEndOf, isSlow), slowWhen(0.5, onSecond, spellsFrom(5))))
			faulty := []string{fmt.Sprint("n", first.node), fmt.Sprint("n", second.node)}
			isFaulty := func(node string) bool { return slices.Contains(faulty, node) }
			// An odd number of nodes gives one only two partners, which may be those two.
			if slices.ContainsFunc(r.Good(), isFaulty) || !sliceutil.All(failedAlone(r), isFaulty) ||
				len(r.Good()) < nodes-2-nodes%2 {
				t.Errorf("%s, seed %d: %v are faulty, %v of %d pass, and %v fail", name, seed, faulty, r.Good(), nodes, failedAlone(r))
			}
		}
	}
}

func TestRandomSlowRoundsSuspectFewPorts(t *testing.T) {
	const clusters = 60
	suspected := 0
	for seed := range uint64(clusters) {
		rng := rand.New(rand.NewPCG(seed, 9))
		often := 0.05 * rng.Float64()
		atRandom := slowWhen(0.5, func(Sample) bool { return rng.Float64() < often }, after(4))
		r, _ := judgeOverTime(t, 3+rng.IntN(6), 1+rng.IntN(3), atRandom)
		suspected += min(1, len(r.Culprits))
	}
	if suspected > clusters/20 {
		t.Errorf("%d of %d clusters have a suspect", suspected, clusters)
	}
}

func TestSlowTestBesideAFailedPortAsksForLongRounds(t *testing.T) {
	for until, want := range map[float64]int{0: 0, 0.25: MinLongRounds} {
		spell := slowWhen(0.5, onNode1, func(now float64) bool { return now < until })
		f := newTimedFabric(4, 1, slowest(slowWhen(0.5, port{0, 0}.isEndOf, always), spell))
		f.measureUsual(Rounds(4, 0)...)
		f.repeatSlowTests(1)
		if r, err := Judge(&f.Table, Limits{GBps: 40, BothGBps: 40}); err != nil || r.LongRounds() != want {
			t.Errorf("slow for %g s: %v, %+v", until, err, r)
		}
	}
}

func TestLastPairBesideAFailedPortWarns(t *testing.T) {
	r, _ := judgeOverTime(t, 3, 1, slowest(slowWhen(0.5, port{0, 0}.isEndOf, always), slowWhen(0.5, onNode1, spellsFrom(5))))
	if record.Worst(r.Fabric) != record.Warn || !slices.Equal(failedAlone(r), []string{"n0"}) {
		t.Errorf("%+v", r.Findings())
	}
}

func TestPathThatRecoversOnlyWarns(t *testing.T) {
	onPath := func(s Sample) bool { return nodesOf(s) == pairOf(0, 7) }
	for until, want := range map[float64]record.Verdict{4: record.Warn, 1e9: record.Fail} {
		f := newTimedFabric(8, 1, slowWhen(0.5, onPath, before(until)))
		f.measureUsual(Rounds(8, 0)...)
		f.repeatSlowTests(confirmations)
		r, _ := f.search(t, Search{LongRounds: MinLongRounds}, Limits{GBps: 40, BothGBps: 40})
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

// BenchmarkLongRounds judges long rounds in which one node of eight has an unsteady port, and another has recovered.
func BenchmarkLongRounds(b *testing.B) {
	for _, nodes := range []int{128, 512, 2048} {
		unsteady := func(s Sample) bool { return s.Rail == 0 && (s.A%8 == 0 || s.B%8 == 0) }
		recovered := func(s Sample) bool { return s.Rail == 1 && (s.A%8 == 1 || s.B%8 == 1) }
		f := newTimedFabric(nodes, 2, product(slowWhen(0.5, unsteady, spellsFrom(15)), slowWhen(0.9, recovered, before(4))))
		f.measureUsual(Rounds(nodes, 12)...)
		for s := (Search{UsualRounds: 12, LongRounds: RetestLongRounds}); s.done < s.LongRounds; {
			f.measureLong(s.Next(&f.Table, &Report{}))
		}
		b.Run(fmt.Sprint(nodes), func(b *testing.B) {
			for b.Loop() {
				if _, err := Judge(&f.Table, limitOf40()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
