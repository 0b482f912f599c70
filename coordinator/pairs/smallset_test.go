package pairs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// savedTable returns a table of all pairs of n nodes, named n0, n1 …, with the bandwidths of gbps.
func savedTable(n int, w Direction, gbps func(a, b int) float64) *Table {
	t := &Table{Rails: 1, Saved: true, Undirected: w == Both}
	for a := range n {
		t.Nodes = append(t.Nodes, fmt.Sprint("n", a))
		for b := range n {
			if a < b || a > b && w == OneWay {
				t.Bandwidth = append(t.Bandwidth, Sample{A: a, B: b, Direction: w, Value: gbps(a, b)})
			}
		}
	}
	return t
}

func TestOneSlowNodeOfASmallSet(t *testing.T) {
	const unknown, warn, fail = record.Unknown, record.Warn, record.Fail
	for _, c := range []struct {
		nodes     int
		direction Direction
		want      [4]record.Verdict // at 44, 37, 25 and 2 GB/s among pairs of 49
	}{
		{3, Both, [...]record.Verdict{unknown, unknown, unknown, warn}},
		{3, OneWay, [...]record.Verdict{unknown, warn, warn, warn}},
		{4, Both, [...]record.Verdict{unknown, warn, warn, warn}},
		{4, OneWay, [...]record.Verdict{warn, warn, warn, warn}},
		{5, Both, [...]record.Verdict{fail, fail, fail, fail}},
		{6, Both, [...]record.Verdict{fail, fail, fail, fail}},
	} {
		for i, gbps := range []float64{44, 37, 25, 2} {
			for slow := range c.nodes {
				table := savedTable(c.nodes, c.direction, func(a, b int) float64 {
					if a == slow || b == slow {
						return gbps + 0.01*float64(a)
					}
					return 49 + 0.05*float64(b)
				})
				r, err := Judge(table, Limits{})
				if err != nil || len(r.Culprits) != 1 || r.Levels[0].Noisy ||
					!slices.Equal(r.Culprits[0].Nodes, table.Nodes[slow:slow+1]) || r.Verdict() != c.want[i] {
					t.Errorf("n%d of %d at %g GB/s %s: %+v, %v; expected %s", slow, c.nodes, gbps, c.direction, r, err, c.want[i])
				}
			}
		}
	}
}

// The noise of healthy nodes is hardly ever taken for a slow node.
func TestNoiseOfASmallSetIsNoSlowNode(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	tables, flagged := 0, 0
	for _, noise := range []float64{0.01, 0.03, 0.1, 0.2} {
		for i := range 500 {
			table := savedTable(3+i%2, Both, func(int, int) float64 { return 49 * math.Exp(noise*random.NormFloat64()) })
			s, ok := table.splitSlowNode(Both)
			tables, flagged = tables+1, flagged+stats.Bit(ok && !s.couldBeChance())
		}
	}
	if flagged > tables/1000 {
		t.Errorf("a node of %d in %d healthy sets is flagged", flagged, tables)
	}
}

func TestSlowNodeIsSplitOff(t *testing.T) {
	for rule, c := range map[string]struct{ samples, want string }{
		"the first node":    {"0>1=50 2>0=51 1>2=100", "{[50 51] [100]} true"},
		"the second node":   {"0>1=100 0>2=51 1>2=50", "{[51 50] [100]} true"},
		"a single partner":  {"0>1=50 1>0=50 2>3=100", "{[] []} false"},
		"no other pair":     {"0>1=50 0>2=50", "{[] []} false"},
		"only one slow way": {"0>1=50 0>2=100 1>2=100", "{[] []} false"},
	} {
		s, ok := tableOf(c.samples).splitSlowNode(OneWay)
		expectByRule(t, rule, c.want, s, ok)
	}
}

// The gap must exceed 3.5 standard deviations, which for two values are 3.1 times their distance.
func TestLevelsAndChanceInASmallSet(t *testing.T) {
	type gbps = []float64
	for rule, c := range map[string]struct {
		own, others       gbps
		twoLevels, chance bool
	}{
		"beyond its own noise":          {gbps{74, 80}, gbps{100, 100}, true, true},
		"within its own noise":          {gbps{73, 80}, gbps{100, 100}, false, true},
		"beyond the others' noise":      {gbps{79, 79}, gbps{95, 100}, true, true},
		"within the others' noise":      {gbps{80, 80}, gbps{95, 100}, false, true},
		"far below steady others":       {gbps{20, 69}, gbps{100, 102}, true, false},
		"30 % below the slowest":        {gbps{20, 70}, gbps{100, 102}, false, true},
		"far below others 3 % apart":    {gbps{20, 69}, gbps{100, 103}, false, false},
		"far below one pair":            {gbps{20, 69}, gbps{100}, false, true},
		"steady, 15 % below":            {gbps{84, 85}, gbps{100, 102}, true, true},
		"steady, more":                  {gbps{84, 84.9}, gbps{100, 102}, true, false},
		"a tenth of one pair":           {gbps{1, 10}, gbps{100}, true, true},
		"less than a tenth":             {gbps{1, 9.9}, gbps{100}, true, false},
		"a tenth of the others' lowest": {gbps{1, 1}, gbps{11, 96, 100, 104, 104}, true, false},
	} {
		s := slowNodeSplit{c.own, c.others}
		expectByRule(t, rule, fmt.Sprint(c.twoLevels, c.chance), s.hasTwoLevels(), s.couldBeChance())
	}
}

// Among three nodes, most pairs have the slow one. That does not make it a miss of every pair.
func TestOneOfAFewNodesMissesTheLimit(t *testing.T) {
	for nodes := 3; nodes < minNodes; nodes++ {
		for gbps := 10.0; gbps <= 90; gbps += 5 {
			if got := outcomeOf(t, slowAmong(nodes, gbps, hasNode1), Limits{BothGBps: 96}); got != "fail n1:fail" {
				t.Errorf("%d nodes, n1 at %g GB/s: %s", nodes, gbps, got)
			}
		}
	}
}

// Two nodes compare their rails. Up to half of them may be slow, and noise alone is no fault.
func TestSlowRailsOfTwoNodes(t *testing.T) {
	for seed := range uint64(200) {
		rails := 2 + int(seed%4)
		slow := int(seed/4) % (rails/2 + 1)
		by := []float64{0.05, 0.25, 0.5, 0.7}[seed/12%4]
		for _, tested := range []conclusion.Path{conclusion.NoPath, conclusion.OverRDMA} {
			f := newFake(seed, 2, rails, 0)
			f.limit = Limits{Tested: tested}
			if slow == 0 {
				f.noise, f.tail = 0.03, 0.1
			}
			var want, got []int
			for rail := rails - slow; rail < rails; rail++ {
				f.slowNIC(1, rail, by)
				want = append(want, rail)
			}
			r := f.run(t, 0)
			for _, c := range r.Culprits {
				if c.Verdict != record.Unknown {
					got = append(got, c.Rails...)
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) || slow > 0 && len(r.Good()) > 0 {
				t.Errorf("seed %d, tested %q: rails %v of %d at %g, but %v are flagged and %v are good", seed, tested, want, rails, by, got, r.Good())
			}
		}
	}
}
