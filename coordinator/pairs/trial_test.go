package pairs

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

func TestSignTest(t *testing.T) {
	for c, want := range map[score]float64{{0, 0}: 1, {10, 0}: 1. / 1024, {8, 2}: 56. / 1024, {1, 1}: 0.75, {0, 3}: 1} {
		if got := c.chance(); math.Abs(got-want) > 1e-12 {
			t.Errorf("%+v: %g, want %g", c, got, want)
		}
	}
}

// measureTrial gives a suspect and its control pair these shares. The partner is n1, n2 or n3, and changes every three tests.
func (f *timedFabric) measureTrial(node int, beside record.Pair, suspect, control func(test int) float64) {
	first := f.tests + 1
	f.share = func(s Sample, _ float64) float64 {
		if s.A == node || s.B == node {
			return suspect(s.Test - first)
		}
		return control(s.Test - first)
	}
	for round := range 2 * trialTests / 3 {
		f.measureLong([]LongStep{{Rounds: 1, Trial: []record.Pair{{A: node, B: 1 + round%3}, beside}}})
	}
}

// judgeTrial judges a trial of n0 among six nodes.
func judgeTrial(t *testing.T, suspect, control func(test int) float64) *Report {
	f := newTimedFabric(6, 1, product())
	f.measureUsual(Rounds(6, 0)...)
	f.measureTrial(0, record.Pair{A: 4, B: 5}, suspect, control)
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
	behindSameUplink := func(test int) float64 { return min(0.9, twelveTimes(test)) }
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
		{"the control always has 84 %", behindSameUplink, inTests(0.84, 0, 1, 2*trialTests), record.Pass, 6},
		{"the control was too fast in one round", twelveTimes, inTests(1.5, 1, 1, 3), record.Fail, 5},
		{"the control is slow as often", twelveTimes, inTests(0.25, 1, 12, 12), record.Pass, 6},
	} {
		if r := judgeTrial(t, c.suspect, c.control); r.Verdict() != c.want || len(r.Good()) != c.good {
			t.Errorf("%s: %s, and %v pass", c.name, r.Verdict(), r.Good())
		}
	}
	c := judgeTrial(t, twelveTimes, steady).Culprits[0]
	if c.GBps != 12 || math.Abs(c.Want-40.8) > 1e-9 || *c.Unsteady != (Dips{Slow: 12, Tests: 180}) || c.Direction != OneWay {
		t.Errorf("%+v with %+v", c, c.Unsteady)
	}
}

func TestControlThatFailsLaterExcusesNoSuspect(t *testing.T) {
	steady, twelveTimes := inTests(1, 0, 1, 0), inTests(0.25, 0, 12, 12)
	f := newTimedFabric(7, 1, product())
	f.measureUsual(Rounds(7, 0)...)
	f.measureTrial(0, record.Pair{A: 4, B: 5}, twelveTimes, inTests(0.25, 1, 12, 12))
	f.measureTrial(4, record.Pair{A: 5, B: 6}, twelveTimes, steady)
	if got := failedAlone(reportOf(t, &f.Table, limitOf40())); !slices.Equal(got, []string{"n0", "n4"}) {
		t.Errorf("%v fail, want n0 and n4", got)
	}
}

// The worst pair may have an unsteady port, which would excuse the suspect if it ran in every lineup.
func TestLineupsOfATrial(t *testing.T) {
	for seed := range seedsOf(40) {
		rng := rand.New(rand.NewPCG(seed, 13))
		place := rng.Perm(10 + 2*rng.IntN(4))
		suspect, mate, dead, worst, lesser := place[0], place[1], place[2], place[3:5], place[5:7]
		isOf := func(pair []int) func(Sample) bool {
			return func(s Sample) bool { return slices.Contains(pair, s.A) && slices.Contains(pair, s.B) }
		}
		usesUplink := func(s Sample) bool { // in one direction
			return s.Direction == OneWay && []int{s.A, s.B}[seed%2] == suspect && !isOf(place[:2])(s)
		}
		constant := product(slowWhen(0.88, usesUplink, always), slowWhen(0, port{dead, 0}.isEndOf, always))
		f := newTimedFabric(len(place), 1, nil)
		dipsInPass := [][]int{nil, lesser, worst, worst}
		for _, pass := range rng.Perm(len(dipsInPass)) {
			f.share = product(constant, slowWhen(0.5, isOf(dipsInPass[pass]), always))
			f.measureUsual(Rounds(len(place), 0)...)
		}
		lineups := (&inquiry{screen: f.newScreen(false)}).lineups(port{suspect, 0})
		if len(lineups) != LongPartners || lineups[0][0].B != mate {
			t.Fatalf("seed %d: %v, want %d lineups, the first with n%d", seed, lineups, LongPartners, mate)
		}
		var withWorst [][]int
		for _, l := range lineups {
			nodes := []int{l[0].A, l[0].B, l[1].A, l[1].B}
			if len(sliceutil.Distinct(nodes)) != 4 || nodes[0] != suspect || slices.Contains(nodes, dead) {
				t.Errorf("seed %d: lineup %v of n%d; n%d is dead", seed, nodes, suspect, dead)
			}
			if slices.Contains(nodes, worst[0]) || slices.Contains(nodes, worst[1]) {
				withWorst = append(withWorst, nodes)
			}
		}
		if len(withWorst) != 1 || !isOf(worst)(Sample{A: withWorst[0][2], B: withWorst[0][3]}) {
			t.Errorf("seed %d: lineups %v, want %v once, as a control", seed, lineups, worst)
		}
	}
}

// A control that transfers nothing would excuse any suspect.
func TestDeadPortCompletesNoLineup(t *testing.T) {
	for nodes, want := range map[int]int{2: 0, 4: 0, 5: LongPartners} {
		f := newTimedFabric(nodes, 1, slowWhen(0, onNode1, always))
		f.measureUsual(Rounds(nodes, 0)...)
		if got := (&inquiry{screen: f.newScreen(false)}).lineups(port{0, 0}); len(got) != want {
			t.Errorf("%d nodes: %v, want %d lineups", nodes, got, want)
		}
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
	if r := judgeTrial(t, suspect, control); !r.Suspects("n0") {
		t.Errorf("%s, and %v pass", r.Verdict(), r.Good())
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
