package pairs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

// spellsFrom are 5 s of every 19.
func spellsFrom(start float64) func(float64) bool {
	return func(now float64) bool { return now > start && math.Mod(now-start, 19) < 5 }
}

func slowest(faults ...func(Sample, float64) float64) func(Sample, float64) float64 {
	return func(s Sample, now float64) float64 {
		return slices.Min(sliceutil.Map(faults, func(fault func(Sample, float64) float64) float64 { return fault(s, now) }))
	}
}

func TestSecondSlowPortHidesNoUnsteadyOne(t *testing.T) {
	for name, isSlow := range map[string]func(float64) bool{"constant": always, "late": after(30), "unsteady": spellsFrom(14)} {
		for seed := range uint64(24) {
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
			if slices.ContainsFunc(r.Good, isFaulty) || !r.IsUnsteady(faulty[1]) || !sliceutil.All(failedAlone(r), isFaulty) ||
				len(r.Good) < nodes-2-nodes%2 {
				t.Errorf("%s, seed %d: %v are faulty, %v of %d pass, and %v fail", name, seed, faulty, r.Good, nodes, failedAlone(r))
			}
		}
	}
}

func TestCountsOfAPortBesideAFailedOne(t *testing.T) {
	inEveryOtherRound := func(s Sample, _ float64) float64 {
		const usualTests = 9
		if round := (s.Test - 1 - usualTests) / 3; s.Test > usualTests && round%2 == 0 && onNode1(s) && s.Direction == OneWay {
			return 0.25
		}
		return 1
	}
	r, done := judgeOverTime(t, 4, 1, slowest(slowWhen(0.5, port{0, 0}.isEndOf, always), inEveryOtherRound))
	i := slices.IndexFunc(r.Culprits, func(c Culprit) bool { return c.Unsteady != nil })
	if i < 0 || done != MaxLongRounds {
		t.Fatalf("after %d long rounds: %+v", done, r.Findings())
	}
	c := r.Culprits[i]
	expectValues(t, "n1 warn one way 12 40.8 32 96", c.Subject(), c.Verdict, c.Direction, c.GBps, c.Want, c.Unsteady.Slow, c.Unsteady.Tests)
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

// repeatSlowTests measures the slow usual tests again alone.
func (f *timedFabric) repeatSlowTests(times int) {
	for _, s := range sliceutil.Filter(f.Bandwidth, func(s Sample) bool { return s.Value < 48 }) {
		for range times {
			f.tests, f.now = f.tests+1, f.now+0.1
			s.Alone, s.Test = true, f.tests
			s.Value = 48 * f.share(s, f.now)
			f.Bandwidth = append(f.Bandwidth, s)
		}
	}
}

func TestSlowTestBesideAFailedPortAsksForLongRounds(t *testing.T) {
	for until, want := range map[float64]int{0: 0, 0.25: MinLongRounds} {
		spell := slowWhen(0.5, onNode1, func(now float64) bool { return now < until })
		f := newTimedFabric(4, 1, slowest(slowWhen(0.5, port{0, 0}.isEndOf, always), spell))
		for _, round := range Rounds(4, 0) {
			f.Bandwidth = append(f.Bandwidth, f.round(round, 0.1)...)
		}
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

func TestChanceOfRecurringSlowRounds(t *testing.T) {
	table := &Table{Nodes: []string{"n0", "n1", "n2", "n3"}, Rails: 1}
	pathsWith := func(slowRounds int) [][]longPath {
		var paths []longPath
		for _, p := range slices.Concat(Rounds(4, 0)...) {
			path := longPath{Sample: Sample{A: p[0], B: p[1]}, tests: 48, rounds: 16, gbps: 48}
			if onNode1(path.Sample) {
				path.slowRounds, path.slow = slowRounds, slices.Repeat([]Sample{{Value: 24}}, slowRounds)
			}
			paths = append(paths, path)
		}
		slices.SortStableFunc(paths, func(a, b longPath) int { return b.slowRounds - a.slowRounds })
		return [][]longPath{paths}
	}
	suspect := Culprit{Kind: Port, Nodes: []string{"n1"}, Verdict: record.Warn, GBps: 24, Unsteady: &Dips{Slow: 1}}
	past, inconclusive := suspect, suspect
	past.Unsteady, inconclusive.Verdict = &Dips{Slow: 1, Past: true}, record.Unknown
	// The other pairs give a rate of 1.6 in 64. At that, 4 ports have 6 of 48 slow rounds with a chance of 0.5 %.
	for _, c := range []struct {
		name       string
		slowRounds int // of each of its pairs
		earlier    []Culprit
		want       string
	}{
		{"steady", 1, nil, "[]"},
		{"too often", 2, nil, "[6]"},
		{"already a suspect", 2, []Culprit{suspect}, "[1]"},
		{"a suspect in the past", 2, []Culprit{past}, "[6]"},
		{"inconclusive before", 2, []Culprit{inconclusive}, "[6]"},
	} {
		r := &Report{Culprits: c.earlier}
		table.flagRecurring(r, pathsWith(c.slowRounds))
		expectByRule(t, c.name, c.want, sliceutil.Map(r.Culprits, func(c Culprit) int { return c.Unsteady.Slow }))
	}
}
