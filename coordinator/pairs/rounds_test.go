package pairs

import (
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
)

// expectDisjointPairs checks that no node is in two pairs of a round.
func expectDisjointPairs(t *testing.T, round [][2]int) {
	t.Helper()
	busy := map[int]bool{}
	for _, p := range round {
		busy[p[0]], busy[p[1]] = true, true
	}
	if len(busy) != 2*len(round) {
		t.Errorf("the round %v uses a node twice", round)
	}
}

func TestTournamentHasEveryPairOnce(t *testing.T) {
	for nodes := 2; nodes <= 17; nodes++ {
		met := map[[2]int]bool{}
		for _, round := range Rounds(nodes, 0) {
			expectDisjointPairs(t, round)
			for _, p := range round {
				if met[p] || p[0] < 0 || p[0] >= p[1] || p[1] >= nodes || len(round) != nodes/2 {
					t.Errorf("%d nodes: unexpected pair %v in %v", nodes, p, round)
				}
				met[p] = true
			}
		}
		if len(met) != nodes*(nodes-1)/2 {
			t.Errorf("%d nodes: %d pairs", nodes, len(met))
		}
	}
}

func TestRoundsOfTheCircleMethod(t *testing.T) {
	expectByRule(t, "one of an odd number is idle", "[[[1 2]] [[0 2]] [[0 1]]]", Rounds(3, 0))
	expectByRule(t, "the last node meets each in turn", "[[[0 3] [1 2]] [[0 2] [1 3]] [[0 1] [2 3]]]", Rounds(4, 0))
	expectByRule(t, "three of five are rounds 0, 1 and 3", "[[[0 5] [1 4] [2 3]] [[0 2] [1 5] [3 4]] [[0 1] [2 4] [3 5]]]", Rounds(6, 3))
	expectByRule(t, "a limit never adds rounds", "4 5 5", len(Rounds(6, 4)), len(Rounds(6, 5)), len(Rounds(6, 6)))
}

// isConnected reports whether a chain of pairs leads from the first node to every other.
func isConnected(nodes int, rounds [][][2]int) bool {
	reached := map[int]bool{0: true}
	for before := 0; before < len(reached); {
		before = len(reached)
		for _, p := range slices.Concat(rounds...) {
			if reached[p[0]] || reached[p[1]] {
				reached[p[0]], reached[p[1]] = true, true
			}
		}
	}
	return len(reached) == nodes
}

func TestFewRoundsConnectAllNodes(t *testing.T) {
	for nodes := 2; nodes <= 130; nodes++ {
		for _, limit := range []int{0, 2, 3, 4, 5, 7, 12} {
			rounds, repeated := Rounds(nodes, limit), roundsToRepeat(nodes, limit)
			if !isConnected(nodes, rounds) || !isConnected(nodes, repeated) {
				t.Errorf("%d nodes, %d rounds: some nodes never meet", nodes, limit)
			}
			if pairs := slices.Concat(rounds...); len(sliceutil.Distinct(pairs)) != len(pairs) {
				t.Errorf("%d nodes, %d rounds: a pair is repeated", nodes, limit)
			}
			wasMeasured := func(round [][2]int) bool {
				return slices.ContainsFunc(rounds, func(other [][2]int) bool { return slices.Equal(round, other) })
			}
			if limit != 2 && !sliceutil.All(repeated, wasMeasured) {
				t.Errorf("%d nodes, %d rounds: a long round has other pairs", nodes, limit)
			}
		}
	}
}
