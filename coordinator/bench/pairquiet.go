package bench

import (
	"slices"

	"busbw/coordinator/pairs"
)

// QuietRounds schedules some of the nodes in pairs that do not compete for the shared links. Each group has count rounds of its
// own, which a small one repeats. The other nodes meet one neighbor, a few pairs at a time.
func QuietRounds(s *pairs.Sharing, nodes []string, count int) (rounds [][][2]int) {
	isPaired := make([]bool, len(nodes))
	for _, members := range s.ReliableGroups(nodes) {
		own := pairs.Rounds(len(members), count)
		for i := range count {
			if i == len(rounds) {
				rounds = append(rounds, nil)
			}
			for _, p := range own[i%len(own)] {
				a, b := members[p[0]], members[p[1]]
				rounds[i], isPaired[a], isPaired[b] = append(rounds[i], [2]int{a, b}), true, true
			}
		}
	}
	var rest []int
	for n := range nodes {
		if !isPaired[n] {
			rest = append(rest, n)
		}
	}
	var neighbors [][2]int
	for ; len(rest) > 1; rest = rest[2:] {
		neighbors = append(neighbors, [2]int(rest))
	}
	rounds = slices.AppendSeq(rounds, slices.Chunk(neighbors, s.LightPairs))
	if len(rest) == 1 {
		rounds = append(rounds, [][2]int{{rest[0], (rest[0] + 1) % len(nodes)}})
	}
	return rounds
}
