package bench

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/stats"
)

func TestQuietRoundsHaveAllNodesAndFewPairsAcross(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 1))
		s := &pairs.Sharing{Groups: make([]pairs.Group, r.IntN(5)), LightPairs: 1 + r.IntN(3), HasReliableGroups: r.IntN(4) > 0}
		nodes, groupOf := make([]string, 2+r.IntN(20)), map[int]int{}
		for n := range nodes {
			nodes[n], groupOf[n] = fmt.Sprint("n", n), r.IntN(len(s.Groups)+1)-1
			if g := groupOf[n]; g >= 0 {
				s.Groups[g].Nodes = append(s.Groups[g].Nodes, nodes[n], "a node that has failed")
			}
		}
		tested := map[int]bool{}
		for _, round := range QuietRounds(s, nodes, 1+r.IntN(3)) {
			across, busy := 0, map[int]bool{}
			for _, p := range round {
				across += stats.Bit(!s.HasReliableGroups || groupOf[p[0]] < 0 || groupOf[p[0]] != groupOf[p[1]])
				busy[p[0]], busy[p[1]], tested[p[0]], tested[p[1]] = true, true, true, true
			}
			if len(round) == 0 || len(busy) != 2*len(round) || across > s.LightPairs {
				t.Fatalf("seed %d: round %v has %d pairs across, want disjoint pairs and at most %d", seed, round, across, s.LightPairs)
			}
		}
		if len(tested) != len(nodes) {
			t.Fatalf("seed %d: %d of %d nodes are tested", seed, len(tested), len(nodes))
		}
	}
}
