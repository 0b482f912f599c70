package pairs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestClusterMovesNodesAndThenGroups(t *testing.T) {
	expect := func(rule, weights, nodes, groups string) {
		moved, _ := moveNodes(edgesOf(weights))
		expectByRule(t, rule, nodes+" "+groups, moved, cluster(edgesOf(weights)))
	}
	expect("a fast pair", "0-1=1", "[0 0]", "[0 0]")
	expect("a slow pair", "0-1=-1", "[0 1]", "[0 1]")
	expect("all are slow", "0-1=-1 0-2=-1 1-2=-1", "[0 1 2]", "[0 1 2]")
	expect("a tie moves nothing", "0-1=1 0-2=-1 1-2=1", "[0 0 0]", "[0 0 0]")
	expect("a chain follows its end", "0-1=1 1-2=2 2-3=3 3-4=-9", "[0 0 0 0 1]", "[0 0 0 0 1]")
	twoPairs := "0-1=5 2-3=5" + forNumbers("%d-4=-9", 0, 3)
	expect("groups join although no single node gains", twoPairs+"1-3=1", "[0 0 1 1 2]", "[0 0 0 0 1]")
	expect("more fast than slow between groups", twoPairs+"1-3=-1 0-3=2", "[0 0 1 1 2]", "[0 0 0 0 1]")
	expect("as fast as slow between groups", twoPairs+"1-3=1 0-3=-1", "[0 0 1 1 2]", "[0 0 1 1 2]")
	afterASlowNode := "1-2=5 3-4=5 2-4=1" + forNumbers("0-%d=-9 5-%[1]d=-9", 1, 4)
	expect("later groups join, too", afterASlowNode, "[0 1 1 2 2 3]", "[0 1 1 1 1 2]")
	expect("but not on a tie", afterASlowNode+"1-4=-1", "[0 1 1 2 2 3]", "[0 1 1 2 2 3]")
}

// randomEdges connects half of the pairs, with one of the given weights each.
func randomEdges(seed uint64, nodes int, weights ...int) [][]edge {
	random, edges := rand.New(rand.NewPCG(seed, 0)), make([][]edge, nodes)
	for a := range nodes {
		for b := range a {
			if w := weights[random.IntN(len(weights))]; random.IntN(2) == 0 {
				edges[a], edges[b] = append(edges[a], edge{b, w}), append(edges[b], edge{a, w})
			}
		}
	}
	return edges
}

func TestNoNodeGainsByAnotherMove(t *testing.T) {
	for seed := range uint64(400) {
		edges := randomEdges(seed, 3+int(seed%10), -3, -2, -1, 1, 2)
		group, _ := moveNodes(edges)
		for n := range edges {
			weight := make([]int, len(edges)+1) // the last group is empty
			for _, e := range edges[n] {
				weight[group[e.to]] += e.weight
			}
			if weight[group[n]] < slices.Max(weight) {
				t.Fatalf("seed %d: node %d is in group %d, but its weights are %v", seed, n, group[n], weight)
			}
		}
	}
}

func TestComponentsCountTheirEdges(t *testing.T) {
	edges := edgesOf("1-2=1 3-5=1 5-4=1 1-3=-1 2-4=-1 0-1=-1")
	c := newComponents(edges)
	expectByRule(t, "the largest comes first", "[[3 4 5] [1 2] [0]] [2 1 1 0 0 0]", c.members, c.of)
	expectByRule(t, "pairs count once", "6 2 2 1 0", countEdges(edges), c.between(0, 1), c.between(1, 0), c.between(1, 2), c.between(0, 2))
	expectByRule(t, "the count saturates", "255", newComponents(edgesOf(strings.Repeat("0-1=-1 ", 256))).between(0, 1))
}

func TestPairsThatRelateComponents(t *testing.T) {
	expect := func(rule, weights, want string) {
		c := newComponents(edgesOf(weights))
		expectByRule(t, rule, want, c.groups(), c.pairsToMeasure())
	}
	expect("one component needs none", "0-1=1 1-2=1", "[0 0 0] []")
	expect("only the first single node is a group", "0-1=-1", "[0 -1] []")
	expect("single nodes meet each other", "0-1=1 0-2=-1 0-3=-1", "[0 0 -1 -1] [[2 3]]")
	expect("the lower node comes first", "1-2=1", "[-2 0 0] [[0 1]]")
	expect("a busy component is skipped", "4-5=1", "[-2 -2 -2 -2 0 0] [[3 4] [2 5] [0 1]]")
	expect("an unassigned component hides no group", "0-1=1 2-3=1 4-5=1 0-4=-1", "[0 0 -2 -2 1 1] [[2 4] [0 3]]")
}

func TestProposedPairsRevealPlantedGroups(t *testing.T) {
	for seed := range uint64(30) {
		groups := 2 + int(seed%3)
		planted := rand.New(rand.NewPCG(seed, 0)).Perm(8 + int(seed%7))
		for n := range planted {
			planted[n] %= groups
		}
		edges := make([][]edge, len(planted))
		c := newComponents(edges)
		for round := c.pairsToMeasure(); round != nil; round = c.pairsToMeasure() {
			expectDisjointPairs(t, round)
			for _, p := range round {
				a, b, weight := p[0], p[1], -1
				if planted[a] == planted[b] {
					weight = 1
				}
				if slices.Contains(edges[a], edge{b, weight}) {
					t.Fatalf("seed %d: %v is proposed twice", seed, p)
				}
				edges[a], edges[b] = append(edges[a], edge{b, weight}), append(edges[b], edge{a, weight})
			}
			c = newComponents(edges)
		}
		expectValues(t, fmt.Sprint(firstMembers(planted)), firstMembers(c.groups()))
		for i := range groups {
			for j := range i {
				if c.between(i, j) < 3 {
					t.Errorf("seed %d: %d pairs between groups %d and %d, expected 3", seed, c.between(i, j), i, j)
				}
			}
		}
	}
}
