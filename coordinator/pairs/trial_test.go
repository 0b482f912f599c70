package pairs

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
)

func TestSignTest(t *testing.T) {
	for c, want := range map[score]float64{{0, 0}: 1, {10, 0}: 1. / 1024, {8, 2}: 56. / 1024, {1, 1}: 0.75, {0, 3}: 1} {
		if got := c.chance(); math.Abs(got-want) > 1e-12 {
			t.Errorf("%+v: %g, want %g", c, got, want)
		}
	}
}

// judgeTrial judges a trial of n0 whose tests give the suspect and the control these shares. The partner changes every three tests.
func judgeTrial(t *testing.T, suspect, control func(test int) float64) *Report {
	f := newTimedFabric(6, 1, product())
	f.measureUsual(Rounds(6, 0)...)
	first := f.tests + 1
	f.share = func(s Sample, _ float64) float64 {
		if min(s.A, s.B) == 0 {
			return suspect(s.Test - first)
		}
		return control(s.Test - first)
	}
	for round := range 2 * trialTests / 3 {
		f.measureLong([]LongStep{{Rounds: 1, Trial: []record.Pair{{A: 0, B: 1 + round%3}, {A: 4, B: 5}}}})
	}
	return reportOf(t, &f.Table, limitOf40())
}

// inTests gives a share to so many tests, which are step apart.
func inTests(share float64, first, step, count int) func(int) float64 {
	return func(test int) float64 {
		if i := test - first; i >= 0 && i%step == 0 && i/step < count {
			return share
		}
		return 1
	}
}

func TestEvidenceOfATrial(t *testing.T) {
	steady, twelveTimes := inTests(1, 0, 1, 0), inTests(0.25, 0, 12, 12)
	mostlyOnePartner := func(test int) float64 { return min(inTests(0.25, 0, 9, 20)(test), inTests(0.25, 3, 3, 2)(test)) }
	for _, c := range []struct {
		name             string
		suspect, control func(int) float64
		want             record.Verdict
		good             int
	}{
		{"ten strikes", inTests(0.25, 0, 12, 10), steady, record.Fail, 5},
		{"nine", inTests(0.25, 0, 12, 9), steady, record.Warn, 5},
		{"six", inTests(0.25, 0, 12, 6), steady, record.Warn, 5},
		{"five", inTests(0.25, 0, 12, 5), steady, record.Pass, 6},
		{"over a minute", inTests(0.25, 0, 1, 61), steady, record.Fail, 5},
		{"within a minute", inTests(0.25, 0, 1, 60), steady, record.Warn, 5},
		{"one partner", inTests(0.25, 0, 9, 20), steady, record.Warn, 4},
		{"mostly one partner", mostlyOnePartner, steady, record.Warn, 5},
		{"the control keeps 91 %", twelveTimes, inTests(0.91, 0, 12, 12), record.Fail, 5},
		{"the control keeps 89 %", twelveTimes, inTests(0.89, 0, 12, 12), record.Pass, 6},
		{"the control always has 86 %", twelveTimes, inTests(0.86, 0, 1, 2*trialTests), record.Fail, 5},
		{"the control always has 84 %", twelveTimes, inTests(0.84, 0, 1, 2*trialTests), record.Pass, 6},
		{"the control was too fast in one round", twelveTimes, inTests(1.5, 1, 1, 3), record.Fail, 5},
		{"the control is slow as often", twelveTimes, inTests(0.25, 1, 12, 12), record.Pass, 6},
	} {
		if r := judgeTrial(t, c.suspect, c.control); r.Verdict() != c.want || len(r.Good) != c.good {
			t.Errorf("%s: %s, and %v pass", c.name, r.Verdict(), r.Good)
		}
	}
	c := judgeTrial(t, twelveTimes, steady).Culprits[0]
	if c.GBps != 12 || math.Abs(c.Want-40.8) > 1e-9 || *c.Unsteady != (Dips{Slow: 12, Tests: 180}) || c.Direction != OneWay {
		t.Errorf("%+v with %+v", c, c.Unsteady)
	}
}

// The first score has a chance of 0.00098, and the second of 0.00105. The third control is unsteady.
func TestWorstPartnerAloneHoldsASuspectBack(t *testing.T) {
	scores := []score{{strikes: 10}, {strikes: 25, ofControl: 7}, {ofControl: 30}}
	slowIf := func(isSlow func(c score, testOfPartner int) bool) func(int) float64 {
		return func(test int) float64 {
			if isSlow(scores[test/3%3], test/9*3+test%3) {
				return 0.25
			}
			return 1
		}
	}
	suspect := slowIf(func(c score, i int) bool { return i < c.strikes })
	control := slowIf(func(c score, i int) bool { return i >= c.strikes && i < c.strikes+c.ofControl })
	if r := judgeTrial(t, suspect, control); !r.HoldsBack("n0") {
		t.Errorf("%s, and %v pass", r.Verdict(), r.Good)
	}
}

func TestOneMoreSlowTestNeverImprovesATrial(t *testing.T) {
	order := []record.Verdict{record.Pass, record.Warn, record.Fail}
	for seed := range seedsOf(30) {
		rng := rand.New(rand.NewPCG(seed, 11))
		shares, control := slices.Repeat([]float64{1}, 2*trialTests), inTests(0.5, rng.IntN(9), 7+rng.IntN(9), rng.IntN(10))
		last := record.Pass
		for i, test := range rng.Perm(len(shares))[:40] {
			shares[test] = 0.1 + 0.7*rng.Float64()
			now := judgeTrial(t, func(test int) float64 { return shares[test] }, control).Verdict()
			if slices.Index(order, now) < slices.Index(order, last) {
				t.Errorf("seed %d: slow test %d turns %s into %s", seed, i+1, last, now)
			}
			last = now
		}
		if last != record.Fail {
			t.Errorf("seed %d: %s after 40 slow tests", seed, last)
		}
	}
}

// A quarter of the connections across the uplink use a bad link. Only the other node of the leaf can clear a suspect.
func TestTrialKeepsThePartnerOnTheSameLeaf(t *testing.T) {
	for seed := range seedsOf(20) {
		rng := rand.New(rand.NewPCG(seed, 12))
		f := newTimedFabric(6+rng.IntN(7), 1, nil)
		crosses := crossing(rng.Perm(len(f.Nodes)), 2)
		usesBadLink := func(s Sample) bool {
			route := rand.New(rand.NewPCG(seed, uint64((f.connects*100+s.A)*100+s.B)))
			return crosses(s) && route.IntN(4) == 0
		}
		f.share = slowest(slowWhen(0.9, crosses, always), slowWhen(0.5, usesBadLink, after(10)))
		if r, _ := f.judge(t, 0, limitOf40()); failedAlone(r) != nil {
			t.Errorf("seed %d, %d nodes: %v fail", seed, len(f.Nodes), failedAlone(r))
		}
	}
}
