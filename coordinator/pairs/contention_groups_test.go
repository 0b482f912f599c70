package pairs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestFirstGroupingThatExplainsContention(t *testing.T) {
	expect := func(rule, leaves, samples, want string) {
		c := halvingContention(samples)
		c.t.onLeaves(leaves)
		g := c.locate()
		expectByRule(t, rule, want, g.of, g.leaves, g.reliable)
	}
	const two = "0-2=50 1-3=50; 0-3=50 1-2=50; 0-1=92 2-3=100;"
	expect("known leaves are reliable", "bbaa", two, "[0 0 1 1] true true")
	expect("a node without a leaf", "aabb.", two+"0-4=100", "[0 0 1 1 -1] true true")
	expect("wrong leaves", "abab", two, "[0 0 1 1] false false")
	expect("no leaves", "", two, "[0 0 1 1] false false")
	const three = "0-1=100 2-4=50 3-5=50; 2-3=100 0-4=50 1-5=50; 4-5=100 0-2=50 1-3=50;"
	expect("three groups", "", three+three, "[0 0 1 1 2 2] false true")
}

func TestEvidenceOnGroups(t *testing.T) {
	expect := func(rule, samples, want string) { // the edges of nodes 0 and 1
		expectByRule(t, rule, want, halvingContention(samples).edges()[:2])
	}
	const none, fast, slow = "[[] []]", "[[{1 1}] [{0 1}]]", "[[{1 -2}] [{0 -2}]]"
	const load = "2-3=50 4-5=50 "
	expect("contended", "0>1=89 2>3=100", slow)
	expect("slow alone", "0-1=50", none)
	expect("fast beside two contended pairs", load+"0-1=95", fast)
	expect("neither fast nor contended", load+"0-1=94", none)
	expect("fast beside one", "0-1=100 2-3=50", none)
	expect("fast in one direction", "0>1=100 2>3=50 4>5=50", none)
	expect("half of the worst contention", "2-3=100;"+load+"0-1=100;"+load+"6-7=50 8-9=50", fast)
	expect("less than half", load+"0-1=100;"+load+"6-7=50 8-9=50 10-11=50", none)
	expect("slow on another rail", load+"2-3/1=50 4-5/1=50 0-1=50 0-1/1=100", fast)
	expect("fast on another rail", load+"2-3/1=50 4-5/1=50 0-1=100 0-1/1=50", slow)
}

func TestBisectionFollowsTheClearestEvidence(t *testing.T) {
	expect := func(rule, weights, want string) { expectByRule(t, rule, want, bisect(edgesOf(weights))) }
	expect("no evidence", "1-2=-2", "[0 0 1]")
	expect("a chain out of order", "0-4=-2 4-3=1 3-2=1 2-1=2", "[0 1 1 1 1]")
	expect("a slow edge outweighs a fast one", "0-1=1 0-2=-2 1-2=4 0-3=9", "[0 1 1 0]")
	expect("certain evidence yields to stronger", "0-1=2 0-2=-3 1-2=9 0-3=9", "[0 1 1 0]")
	expect("a misplaced node moves", "0-1=3 0-2=-9 0-3=-9 1-2=2 1-3=2", "[0 1 1 1]")
	expect("its neighbors follow", "0-3=6 3-2=4 2-1=3 0-4=-30 3-4=11", "[0 1 1 1 1]")
	expect("a tie moves nothing", "0-1=-3 0-2=9 1-2=3", "[0 1 0]")
}

func TestFragmentsMergeOnCertainEvidence(t *testing.T) {
	expect := func(rule, weights, want string) {
		expectByRule(t, rule, want, firstMembers(mergeFast(edgesOf(weights)).of))
	}
	expect("fast once", "0-1=1", "[0 1]")
	expect("fast once with each of two", "0-1=2 2-3=2 0-2=1 1-3=1", "[0 0 0 0]")
	expect("a slow edge cancels two fast ones", "0-1=1 0-1=1 0-1=1 0-1=-2", "[0 1]")
	expect("the strongest evidence first", "0-1=9 2-3=9 4-5=9 1-2=3 3-4=4 0-5=-4", "[0 0 2 2 2 2]")
	expect("then the next strongest", "0-1=9 2-3=9 4-5=9 1-2=2 3-4=3 0-5=-4", "[0 0 2 2 2 2]")
	expect("a node moves to a faster fragment", "0-1=4 1-2=5 0-2=-9", "[0 1 1]")
	expect("but not to an equal one", "0-1=4 1-2=4 0-2=-9", "[0 0 2]")
	expect("a node leaves if its edges cancel", "0-1=4 1-2=9 0-2=-4", "[0 1 1]")
	expect("it stays if they are positive", "0-1=4 1-2=9 0-2=-3", "[0 0 0]")
	expect("two leave separately", "0-2=4 1-2=4 2-3=20 0-3=-4 1-3=-4", "[0 1 2 2]")
	expect("two fast edges move a node", "0-1=4 1-2=9 0-2=-3 3-4=9 0-3=2 2-4=-4", "[0 1 1 0 0]")
	expect("a neighbor follows a node that leaves", "1-2=4 0-1=4 2-3=20 1-3=-8", "[0 0 2 2]")
}

func TestMergedFragmentsKeepTheirWeights(t *testing.T) {
	edges := edgesOf("0-1=2 1-2=3 0-3=-2 2-3=-4 0-4=1")
	f := newFragments(edges, []int{0, 1, 1, 3, 4})
	expectByRule(t, "nothing above the weights", "false", f.mergeAbove(edges, 3))
	expectByRule(t, "a weight that is just enough", "true", f.mergeAbove(edges, 2))
	expectByRule(t, "the smaller joins the larger", "[1 1 1 3 4] [[] [1 2 0] [] [3] [4]] [1 3 4]", f.of, f.members, f.bySize())
	expectByRule(t, "weights add up", "map[1:6 3:-6 4:1] map[1:-6] map[1:1]", f.weight[1], f.weight[3], f.weight[4])
	expectByRule(t, "those of one node", "map[1:-6]", f.weightsOf(edges[3]))
}

func TestLargerFragmentsNeedMoreEvidenceToBeApart(t *testing.T) {
	for size, enough := range map[int]int{1: -1, 2: -2, 3: -3, 4: -3} {
		apart := func(weight int) []bool {
			f := &fragments{members: [][]int{make([]int, size), make([]int, 5)}, weight: []map[int]int{{1: weight}, {0: weight}}}
			return []bool{f.apart(0, 1), f.apart(1, 0)}
		}
		expectByRule(t, fmt.Sprint(size, " nodes"), "[true true] [false false]", apart(enough), apart(enough+1))
	}
	f := newFragments(edgesOf("0-4=0"), []int{0, 0, 2, 2, 2})
	expectByRule(t, "of two that are not apart, the larger is the group", "[-1 -1 2 2 2]", f.groups())
}

// Each load has its ports, its pairs with the slow ones, and whether it is understated.
func TestLoadsOfUplinks(t *testing.T) {
	expect := func(rule, samples, want string) { // out of and into the group of nodes 0 and 1
		c := halvingContention(samples + "; 0-4=1")
		c.rate[OneWay] = 200
		c.best[c.t.unit(4, 0, duplex)] = 50
		g := &grouping{of: []int{0, 0, 1, 1, 1}, members: [][]int{{0, 1}, {2, 3, 4}}}
		loads := c.loads(g, &c.tests[0])
		expectByRule(t, rule, want, loads[0], loads[1], loads[0].saturated())
	}
	const idle = " {0 {0 0} false} "
	expect("within a group", "0-1=50", "{0 {0 0} false}"+idle+"false")
	expect("two slow pairs saturate", "0-2=50 3-1=25", "{0.75 {2 2} false}"+idle+"true")
	expect("one of two does not", "0-2=50 1-3=100", "{1.5 {2 1} false}"+idle+"false")
	expect("each direction by itself", "0>2=100 3>1=50", "{0.5 {1 1} false} {0.25 {1 1} false} false")
	expect("a slow port understates", "0-4=50 1-3=25", "{0.75 {2 2} true}"+idle+"true")
}

// The values are the capacities, which uplinks are full, and whether the groups are reliable.
func TestGroupsFitIfFullUplinksExplainTheContention(t *testing.T) {
	expect := func(rule string, of []int, samples, want string) {
		var got []any
		if g := halvingContention(samples).fit(of); g != nil {
			got = []any{g.capacity, g.full, g.reliable}
		}
		expectByRule(t, rule, want, got...)
	}
	halves, times := []int{7, 7, 0, 0}, strings.Repeat
	const full, within, unexplained = "0-2=50 1-3=50;", "0-1=100 2-3=100;", "0-2=50 1-3=100;"
	const fits, unreliable = "[[1] [1]] [[true] [true]] true", "[[1] [1]] [[true] [true]] false"
	expect("two pairs share a port's rate", halves, full, fits)
	expect("one group", []int{0, 0, -1, -1, 0, 0, 0, 0, 0, 0}, full, "")
	expect("no contention", halves, within, "")
	expect("four of five nodes", []int{0, 0, 1, 1, -1}, full, fits)
	expect("seven of nine nodes", []int{0, 0, 1, 1, -1, -1, 0, 0, 0}, full, "")
	expect("nodes without a group are not within one", []int{0, 0, 1, 1, -1, -1, 0, 0, 0, 0}, full+"4-5=50 "+full, fits)
	expect("single pairs do not count", halves, full+"0-1=50", fits)
	expect("four of five are explained", halves, times(full, 2)+unexplained, fits)
	expect("six of eight", halves, times(full, 3)+times(unexplained, 2), "")
	expect("full at 80 % of the capacity", halves, times(full, 4)+unexplained+"0-2=40 1-3=40", fits)
	expect("not at 79 %", halves, times(full, 4)+unexplained+"0-2=40 1-3=39", "")
	expect("one of ten within is contended", halves, times(full+within, 4)+"0-1=50 2-3=100", fits)
	expect("one of nine", halves, times(full+within, 4)+"0-1=50 2-3=92", "")
	expect("two of 19", halves, times(full+within, 8)+"0-1=50 2-3=50; 0-1=100 2-3=92", "")
	expect("two of 19 within are not fast", halves, times(within, 8)+full+"0-1=92 2-3=92; 0-1=100 2-0=100", unreliable)
	expect("half are not", halves, full+"0-1=92 2-3=100", unreliable)
	expect("most are not", halves, full+"0-1=92 2-3=100; 0-1=92 2-3=92", "")
	expect("one full end is enough", []int{0, 0, 1, 2}, "0-2=50 3-1=25", "[[0.75] [0.5] [0.25]] [[true] [false] [false]] true")
	expect("each group and rail has its capacity", []int{0, 1, 2, 2}, "0>2=100 1>3=100 0>2/1=25 1>3/1=25; 0>1=100 0>1/1=100",
		"[[1 1] [1 1] [2 0.5]] [[false false] [false false] [false true]] true")
	expect("other rails do not count", halves, "0-2=50 1-3=100 0-2/1=50 1-3/1=50", "[[1.5 1] [1.5 1]] [[false true] [false true]] true")
}

func TestCapacityComesFromTheBusiestTests(t *testing.T) {
	expect := func(rule, want string, loads ...[]linkLoad) {
		ports, full := capacityOf(slices.Concat(loads...))
		expectByRule(t, rule, want, ports, full)
	}
	tests := func(pairs, slow int, ports ...float64) (loads []linkLoad) {
		for _, p := range ports {
			loads = append(loads, linkLoad{ports: p, flows: tally{pairs, slow}})
		}
		return loads
	}
	understated := []linkLoad{{ports: 2, flows: tally{8, 8}, understated: true}}
	expect("never saturated", "3.5 false", tests(2, 0, 2), tests(4, 1, 3.5, 3.2))
	expect("the lowest of four", "3 true", tests(8, 8, 6, 4, 3, 5))
	expect("the second of five", "4 true", tests(8, 8, 6, 7, 3, 5, 4))
	expect("90 % of the most pairs", "3 true", tests(20, 16, 4), tests(18, 15, 3), tests(17, 17, 2))
	expect("only saturated tests", "3 true", tests(20, 1, 19), tests(8, 6, 2.5), tests(8, 8, 3))
	expect("exact loads come first", "3 true", understated, tests(8, 8, 3))
	expect("or else understated ones", "2 true", understated)
	expect("80 % of what it carried freely", "5 true", tests(5, 0, 5), tests(1, 0, 1), tests(8, 8, 4))
	expect("less is another link's limit", "5 false", tests(5, 0, 5), tests(8, 8, 3.9))
}

func TestEachNodeIsAMemberOfOnlyItsFragment(t *testing.T) {
	for seed := range uint64(50) {
		f := mergeFast(randomEdges(seed, 10, -4, -2, 1, 2, 4))
		for fragment, members := range f.members {
			for n, own := range f.of {
				if slices.Contains(members, n) != (own == fragment) {
					t.Fatalf("seed %d: fragments %v have the members %v", seed, f.of, f.members)
				}
			}
		}
	}
}
