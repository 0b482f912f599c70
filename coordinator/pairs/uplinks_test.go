package pairs

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// Each culprit has its kind, leaves, rails, rate, verdict and confidence. The last value is the number of further tests.
func TestKnownSwitchesAndUplinks(t *testing.T) {
	expect := func(table *Table, leaves, want string) {
		t.Helper()
		if leaves != "" {
			table.Leaf = strings.Split(leaves, "")
		}
		r, got := reportOf(t, table, Limits{}), []any{}
		for _, c := range r.Culprits {
			got = append(got, c.Kind, c.leaves, c.Nodes, c.Rails, c.GBps, c.Verdict, c.Confidence)
		}
		expectValues(t, want, append(got, len(r.Next))...)
	}
	across := func(s Sample) bool { return s.A < 3 != (s.B < 3) }
	halves := func() *Table { return railsTable(6, 1, 50, across, Both) }
	expect(halves(), "aaabbb", "uplink [a b] [] [] 50 fail high 3")
	expect(halves(), "aaabbc", "uplink [a] [] [] 50 fail high 3")
	expect(halves().plus("0-3=50!"), "", "uplink [] [] [] 50 fail high 0")
	expect(halves().plus("0-3=100!"), "", "uplink [] [] [] 50 warn medium 0")
	expect(halves().plus("0-3=100! 1-4=50!"), "", "uplink [] [] [] 50 fail high 0")
	expect(halves().plus("0-3=70!"), "", "uplink [] [] [] 70 fail high 8") // the others shared the link
	expect(railsTable(6, 2, 50, func(s Sample) bool { return across(s) && s.Rail == 0 }, Both), "", "uplink [] [] [0] 50 fail high 3")
	expect(railsTable(6, 2, 50, func(s Sample) bool { return s.A/2 != s.B/2 && s.Rail == 0 }, Both), "aabbcc",
		"uplink [a b c] [] [0] 50 warn medium 2")
	expect(halves().plus("6-0=52 6-1=52 6-3=52 6-4=52"), "", "uplink [] [] [] 50 fail high undecided [] [n6] [] 52 warn low 5")
	expect(halves().plus("6-0=53 6-1=53 6-3=53 6-4=53"), "", "uplink [] [] [] 50 fail high node [] [n6] [] 53 fail high 5")
	expect(halves().plus("6-0=47 6-1=47 6-3=47 6-4=47"), "", "uplink [] [] [] 50 fail high node [] [n6] [] 47 fail high 5")

	betweenTwo := func(s Sample) bool { return s.A/2 == 0 && s.B/2 == 1 }
	expect(railsTable(10, 1, 50, betweenTwo, Both), "aabbccddee", "uplink [a b] [] [] 50 fail high 0")
	leaf := func() *Table {
		return railsTable(9, 2, 50, func(s Sample) bool { return s.A < 3 && s.Rail == 1 }, Both)
	}
	expect(leaf(), "aaabbbccc", "leaf [] [n0 n1 n2] [1] 50 fail high 4")
	unpaired := leaf()
	unpaired.Bandwidth = slices.DeleteFunc(unpaired.Bandwidth, func(s Sample) bool { return s.B < 3 })
	expect(unpaired, "aaabbbbbb", "leaf [] [n0 n1 n2] [1] 50 fail medium 6")
}

// Slow routes are the link between two groups if they join two sides in a cycle.
func TestSidesOfSlowRoutes(t *testing.T) {
	const square = "0>2=1 0>3=1 1>2=1 1>3=1"
	for samples, want := range map[string]string{
		square: "[0 0 2 2]", square + " 0>1=1": "[0 0 0 0]", "0>2=1 2>0=1 0>3=1 1>2=1": "[0 0 0 0]", square + " 4>5=1": "[0 0 2 2 4 4]",
	} {
		table, slow, got := tableOf(samples), []*route{}, []int{}
		for _, r := range table.routes(OneWay) {
			slow = append(slow, &r)
		}
		sides := (&locator{t: table}).nodeGroups(slow)
		for _, side := range sides {
			got = append(got, slices.Index(sides, side))
		}
		expectValues(t, want, got)
	}
	sparse := func(samples string) bool { return isSparse(tableOf(samples).routes(OneWay), 4) }
	expectValues(t, "true false", sparse(square+" 2>0=1"), sparse(square+" 0>1=1"))
}

func TestKnownRatiosOfUplinks(t *testing.T) {
	g := &grouping{of: []int{0, 0, 0, 0, 1, 1, -1}, members: [][]int{{0, 1, 2, 3}, {4, 5}},
		capacity: [][]float64{{1, 2}, {1, 0.5}}, full: [][]bool{{true, true}, {true, false}}}
	c := &contention{t: tableOf("0-6=1"), rate: [2]float64{50, 45}, alone: 45, together: 10, groups: g}
	s := c.sharing(3)
	expectValues(t, "pass 3 75 [n6]", s.Verdict, s.Ratio, s.BisectionGBps, s.Ungrouped)
	expectValues(t, "150 3 75 2", s.Groups[0].UplinkGBps, s.Groups[0].Ratio, s.Groups[1].UplinkGBps, s.Groups[1].Ratio)
	g.full[1][0] = false
	expectValues(t, "0", c.sharing(3).BisectionGBps)
	c.groups = nil
	expectValues(t, "4.5 warn fail", c.sharing(9).Ratio, c.sharing(9).Verdict, c.sharing(3).Verdict)
}

// A survey measures slow pairs alone until three are faster or four are not. If two are faster, it repeats their round.
func TestKnownTestsForWitnesses(t *testing.T) {
	const round = "0-1=50 2-3=50 4-5=50 6-7=50 8-9=50 10-11=50 12-13=50"
	sizes := func(samples string, l Limits, faster int) (pairs []int) {
		s := &survey{t: tableOf(samples), rng: rand.New(rand.NewPCG(1, 2))}
		s.measure = func(round [][2]int, _ Direction) error {
			if pairs = append(pairs, len(round)); len(pairs) <= faster {
				s.t.plus("0-1=100")
			}
			s.t.plus("0-1=50 0-1/1=100")
			return nil
		}
		if err := s.measureWitnesses(l); err != nil {
			t.Fatal(err)
		}
		return pairs
	}
	l := Limits{GBps: 90}
	expectValues(t, "[1 1 1 1] [1 1 1 1 1 1]", sizes(round, l, 0), sizes(round, l, 1))
	expectValues(t, "[1 1 1 1 1 1 7] [1 1 1 7]", sizes(round, l, 2), sizes(round, l, 9))
	expectValues(t, "[] [] []", sizes(round, Limits{}, 9), sizes("0-1=50 2-3=99", l, 9), sizes("0>1=50 2>3=50", l, 9))
	expectValues(t, "[1 1 2]", sizes("0-1=50 2-3=50 0-1/1=99 2-3/1=99", l, 9))
}

// Under contention, a node is open until it was fast once, or slow with two fast partners. It does not pass before.
func TestKnownOpenNodes(t *testing.T) {
	const together = "0-1=50 2-3=50 4-5=50 6-7=50;"
	table := tableOf(together + together + "0-1=100; 2-3=100; 4-0=50; 4-1=50; 5-0=50; 5-0=50; 5-4=50; 6-0=100")
	open, cleared := table.findContention().openNodes()
	expectValues(t, "[false false true false true] [true false false true false]", open[3:], cleared[3:])
	r := reportOf(t, table, Limits{})
	expectValues(t, "[n0 n1 n2 n3 n6] true", r.Good(), len(r.withheld) > 0)
}
