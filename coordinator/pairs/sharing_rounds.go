package pairs

import "slices"

// QuietRounds schedules some of the nodes in pairs that do not compete for the shared links. Each group has count rounds of its
// own, which a small one repeats. The other nodes meet one neighbor, a few pairs at a time.
func (s *Sharing) QuietRounds(nodes []string, count int) (rounds [][][2]int) {
	isPaired := make([]bool, len(nodes))
	for _, members := range s.reliableGroups(nodes) {
		own := Rounds(len(members), count)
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
	rounds = slices.AppendSeq(rounds, slices.Chunk(neighbors, s.lightPairs))
	if len(rest) == 1 {
		rounds = append(rounds, [][2]int{{rest[0], (rest[0] + 1) % len(nodes)}})
	}
	return rounds
}

// reliableGroups returns the indexes of the nodes of each group that has a pair, if pairs within a group are known to share no link.
func (s *Sharing) reliableGroups(nodes []string) [][]int {
	if !s.hasReliableGroups {
		return nil
	}
	groups := make([][]int, len(s.Groups))
	for n, name := range nodes {
		if i := slices.IndexFunc(s.Groups, func(g Group) bool { return slices.Contains(g.Nodes, name) }); i >= 0 {
			groups[i] = append(groups[i], n)
		}
	}
	return slices.DeleteFunc(groups, func(members []int) bool { return len(members) < 2 })
}
