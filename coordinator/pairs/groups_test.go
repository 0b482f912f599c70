package pairs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// edgesOf parses weights in the notation of tableOf.
func edgesOf(weights string) [][]edge {
	t := tableOf(weights)
	edges := make([][]edge, len(t.Nodes))
	for _, s := range t.Bandwidth {
		edges[s.A], edges[s.B] = append(edges[s.A], edge{s.B, int(s.Value)}), append(edges[s.B], edge{s.A, int(s.Value)})
	}
	return edges
}

// firstMembers names each group by its first node.
func firstMembers(groups []int) (first []int) {
	for _, g := range groups {
		if g >= 0 {
			g = slices.Index(groups, g)
		}
		first = append(first, g)
	}
	return first
}

// Each method finds planted groups, although two edges mislead.
func TestPlantedGroupsAreFound(t *testing.T) {
	for seed := range uint64(60) {
		random, groups := rand.New(rand.NewPCG(seed, 0)), 2+int(seed%3)
		planted, weights := random.Perm(7*groups), ""
		for n := range planted {
			planted[n] %= groups
		}
		ends := random.Perm(len(planted))
		misleading := []indexPair{pairOf(ends[0], ends[1]), pairOf(ends[2], ends[3])}
		for a := range planted {
			for b := range a {
				weight := -certain
				if (planted[a] == planted[b]) != slices.Contains(misleading, pairOf(a, b)) {
					weight = certain
				}
				weights += fmt.Sprintf(" %d-%d=%d", a, b, weight)
			}
		}
		edges := edgesOf(weights)
		found := map[string][]int{"cluster": cluster(edges), "mergeFast": mergeFast(edges).groups()}
		if groups == 2 {
			found["bisect"] = bisect(edges)
		}
		for method, got := range found {
			if !slices.Equal(firstMembers(got), firstMembers(planted)) {
				t.Errorf("seed %d: %s finds %d, want %d", seed, method, got, planted)
			}
		}
	}
}

func TestKnownComponents(t *testing.T) {
	for weights, want := range map[string]string{ // the groups, and the pairs that would confirm them
		"0-1=1 2-3=1":                             "[0 0 -2 -2] [[0 2]]",
		"0-1=1 2-3=1 0-2=-1":                      "[0 0 1 1] [[1 3]]",
		"0-1=1 2-3=1 0-2=-1 1-3=-1":               "[0 0 1 1] [[1 2]]",
		"0-1=1 2-3=1 0-2=-1 1-2=-1":               "[0 0 1 1] [[0 3]]",
		"0-1=1 2-3=1 0-2=-1 1-3=-1 1-2=-1":        "[0 0 1 1] []",
		"1-2=1 0-1=-1":                            "[-1 0 0] []",
		"0-1=1 2-3=1 0-2=-1 4-0=-1":               "[0 0 1 1 -2] [[2 4]]",
		"0-1=1 2-3=1 4-5=1":                       "[0 0 -2 -2 -2 -2] [[0 4] [2 5] [1 3]]",
		"0-1=1 2-3=1 3-4=1 0-2=-1 1-3=-1 1-4=-1 ": "[1 1 0 0 0] []",
	} {
		c := newComponents(edgesOf(weights))
		expectValues(t, want, c.groups(), c.pairsToMeasure())
	}
}

func TestKnownFragments(t *testing.T) {
	const triples = "0-1=2 1-2=2 3-4=2 4-5=2 0-3=-2"
	for weights, want := range map[string]string{
		"0-1=1": "[-1 -1]", "0-1=1 0-1=1": "[0 0]", "0-1=2 2-3=2 0-2=-2": "[0 0 2 2]",
		triples:                           "[0 0 0 -1 -1 -1]", // one disturbed test splits no group
		triples + " 1-4=-2":               "[0 0 0 3 3 3]",
		triples + " 1-4=-2 6-0=-2":        "[0 0 0 3 3 3 3]",
		triples + " 1-4=-2 6-0=-2 6-3=-2": "[0 0 0 3 3 3 -1]",
		triples + " 1-4=-2 6-0=1":         "[0 0 0 3 3 3 -1]",
	} {
		expectValues(t, want, firstMembers(mergeFast(edgesOf(weights)).groups()))
	}
}

// A node joins the group with which it is fastest, if it is fast with half of its partners there.
func TestKnownAdoption(t *testing.T) {
	for weights, want := range map[string]string{
		"0-1=1 0-2=-1": "[[0 1 2 3] [4 5]] 0", "0-1=1 0-2=-1 0-3=-1": "[[1 2 3] [4 5]] -1", "0-4=-1": "[[1 2 3] [4 5]] -1",
		"0-1=1 0-2=1 0-3=-1 0-4=1": "[[1 2 3] [0 4 5]] 1", "0-1=1 0-2=1 0-3=-1 0-4=1 0-5=-1": "[[0 1 2 3] [4 5]] 0",
		"1-2=1 1-2=1 1-3=-1": "[[1 2 3] [4 5]] -1", "1-2=1 1-3=-1": "[[4 5]] -1", // a group is fast in four of five pairs
	} {
		edges, p := edgesOf("1-2=1 2-3=1 4-5=1 "+weights), &partition{group: []int{2, 1, 1, 1, 0, 0}}
		p.keepFastGroups(edges)
		p.adoptUngrouped(edges)
		expectValues(t, want, p.members, p.group[0])
	}
}

// Nodes 0 to 2 and 3 to 5 have a gap if three routes with different ends are slow, and nearly all in one direction.
func TestThresholdsOfAGap(t *testing.T) {
	gaps := func(p partition, samples string) int {
		p.group, p.gapByGroups = []int{0, 0, 0, 1, 1, 1, -1}, map[indexPair]*gap{}
		p.findGaps(&locator{routes: tableOf(samples + " 0>1=9 0>6=9 6>0=9").routes(OneWay), lv: Level{SlowPair: 95}})
		if (p.between(5, 0, p.rail) != nil) != (len(p.gaps) > 0) || p.between(0, 1, 0) != nil || p.between(0, 6, 0) != nil {
			t.Errorf("%s: a gap is in the wrong place", samples)
		}
		return len(p.gaps)
	}
	for samples, want := range map[string]string{ // in any groups, in complete ones, and in leaves
		"0>3=94 1>4=94 1>3=94": "1 1 1", "3>0=94 4>1=94 3>1=94 0>3=99 1>4=99 2>5=99": "1 1 1", "0>3=95 1>4=95 1>3=95": "0 0 0",
		"0>3=9 1>4=9": "0 1 1", "0>3=9 0>4=9 0>5=9": "0 1 1", "0>3=9 1>3=9 2>3=9": "0 1 1", "0>3=9 4>1=99": "0 0 0",
		"0>3=9 1>4=9 1>3=9 2>5=99": "0 1 1", "0>3=9 1>4=9 1>3=9 2>4=9 2>5=99": "1 1 1", "0>3=99 0>3/1=9 1>4/1=9 1>3/1=9": "0 0 0",
	} {
		expectValues(t, want, gaps(partition{}, samples), gaps(partition{complete: true}, samples), gaps(partition{fromLeaves: true}, samples))
	}
}

func TestKnownPartitions(t *testing.T) {
	expect := func(leaves []string, isSlow func(Sample) bool, want string) {
		t.Helper()
		table := railsTable(8, 2, 50, isSlow, OneWay)
		table.Leaf = leaves
		l := &locator{t: table, routes: table.routes(OneWay), lv: Level{SlowPair: 95}, report: &Report{}}
		l.findPartitions()
		var got []any
		for _, p := range l.partitions {
			got = append(got, p.rail, p.members, len(p.gaps), len(p.gaps[0].toProbe), p.fromLeaves, p.complete, p.uncertain)
		}
		expectValues(t, want, got...)
	}
	const halves = " [[0 1 2 3] [4 5 6 7]] 1 3 false false false"
	across := func(s Sample) bool { return s.A/4 != s.B/4 }
	expect(nil, onNode2, "")
	expect(nil, across, "-1"+halves)
	expect(nil, func(s Sample) bool { return across(s) && s.Rail == 0 }, "0"+halves)
	expect(nil, func(s Sample) bool { return across(s) && s.Rail == 1 && s.A > s.B }, "1"+halves)
	expect(nil, func(s Sample) bool { return across(s) && s.A*s.B != 21 }, "-1"+halves)
	three := func(s Sample) bool { return min(s.A/2, 2) != min(s.B/2, 2) }
	leaves := []string{"a", "a", "b", "b", "c", "c", "d", ""}
	expect(nil, three, "-1 [[0 1] [2 3] [4 5 6 7]] 3 2 false true false")
	expect(leaves, three, "-1 [[0 1] [2 3] [4 5 6]] 3 2 true false false")
	expect(leaves, across, "-1"+halves)
}

// Contention takes two pairs that are fast alone, and twice slow together.
func TestKnownWitnesses(t *testing.T) {
	const alone, together = "0-1=90; 2-3=100; 0-1=89;", "0-1=40 2-3=50;"
	c := tableOf(alone + together + together + "0>1=110 2>3=110").findContention()
	expectValues(t, "100 100 50 [110 100] false", c.alone, c.bestAlone, c.together, c.rate, c.slowAlone)
	expectValues(t, "5", len(c.withoutContention().Bandwidth))
	for _, samples := range []string{
		alone + together, alone + together + "0-1=40 2-3=100", "0-1=90;" + together + together, alone + together + "0>1=40 2>3=50",
		"0>1=90; 2>3=100;" + together + together, alone + together + together + "0-1=9; 0-1=9; 2-3=9; 2-3=9",
	} {
		if tableOf(samples).findContention() != nil {
			t.Errorf("%s shows contention", samples)
		}
	}
	c = tableOf("0-1=50; 2-3=50; 0-1=20 2-3=20; 0-1=20 2-3=20; 0-2=100 1-3=100").findContention()
	expectValues(t, "true 8", c.slowAlone, len(c.withoutContention().Bandwidth))
}

// Groups of two share an uplink of one port, so a pair between them gets half of its rate.
func TestSamplesThatCountUnderContention(t *testing.T) {
	g := &grouping{of: []int{0, 0, 1, 1, -1}, members: [][]int{{0, 1}, {2, 3}}, capacity: [][]float64{{1}, {4}}, reliable: true}
	c := &contention{t: tableOf("0-63=1"), rate: [2]float64{200, 100}, alone: 100, together: 44, groups: g}
	c.reach = c.reachByRail()
	counts := func(pairs int, samples string) (all []bool) {
		for _, s := range tableOf(samples).Bandwidth {
			all = append(all, c.counts(&roundTest{pairs: pairs}, s))
		}
		return all
	}
	expectValues(t, "4 [true] 0.5 1", c.lightPairs(), counts(4, "0-2=50"), g.fairShare(0, 0), g.fairShare(1, 0))
	expectValues(t, "[true true true true]", counts(5, "0-2=97.6 0-2=24.9 2-0=24.9 0-1=50"))
	expectValues(t, "[false false false false false]", counts(5, "0-2=97.4 0-2=25.1 0-4=1 4-0=1 0>2=100"))
	g.reliable = false
	expectValues(t, "[false]", counts(5, "0-1=50"))
	c.t.Rails = 3
	var links [][2]int
	for _, s := range tableOf("0-2/1=1 2>0/2=1 0-1=1 4-2=1 0-4=1").Bandwidth {
		links = append(links, c.links(g, s))
	}
	expectValues(t, "[[2 8] [10 5] [-1 -1] [-1 6] [0 -1]]", links)
}

func TestKnownRoutesAndRounds(t *testing.T) {
	table := tableOf("2-1=10 1-2=30 1-2=20 1-2=7! 2-1=9! 0-2/1=5 2>0=3 0>2=4 0-2=6!")
	expectValues(t, "[{0 2 0 0 6 1} {0 2 1 5 0 0} {1 2 0 20 9 2}] [{0 2 0 4 0 0} {2 0 0 3 0 0}]", table.routes(Both), table.routes(OneWay))
	all := Rounds(8, 0)
	expectValues(t, fmt.Sprint([][][2]int{all[0], all[2], all[4]}, all[:1], all), Rounds(8, 3), Rounds(8, 1), Rounds(8, 9))
	tests := tableOf("0-1=1 0-1/1=1 2-3=1 2-3/1=1; 0-1=1 2-3=1; 0-1=1e-6 0-1/1=1; 0>1=1 0>1/1=1").roundTests()
	expectValues(t, "2 2 1 4", len(tests), tests[0].pairs, tests[1].pairs, tests[1].samples[0].Test)
}

// In a round that searches for groups, the nodes without a trial keep the uplinks full.
func TestSearchForGroupsLoadsEveryNode(t *testing.T) {
	const together = "0-1=50 2-3=50 4-5=50 6-7=50;"
	for seed := range uint64(10) {
		s := &survey{t: tableOf(together + together + "0-1=100; 2-3=100"), rng: rand.New(rand.NewPCG(seed, 0))}
		var nodes []int
		for _, pair := range s.newGroupRound(s.t.findContention()).plan(0) {
			nodes = append(nodes, pair[:]...)
		}
		expectValues(t, "[0 1 2 3 4 5 6 7]", slices.Sorted(slices.Values(nodes)))
	}
}

// Nodes that leave a group do not form a new one without evidence.
func TestSlowNodesLeaveOneByOne(t *testing.T) {
	group, _ := moveNodes(edgesOf("0-2=-1 1-3=-1 2-3=1"))
	expectValues(t, "[0 1 2 2]", group)
}
