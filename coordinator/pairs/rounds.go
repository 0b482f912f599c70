package pairs

import (
	"slices"
)

// Rounds schedules a round-robin tournament of n nodes by the circle method. Each round has disjoint pairs, and
// every pair occurs once. There are n−1 rounds, or n with one idle node each if n is odd. If limit is positive
// and smaller, Rounds returns that many, about evenly spaced. The first two rounds always connect all nodes.
func Rounds(n, limit int) [][][2]int {
	m := n + n%2 // with a dummy node if n is odd
	all := m - 1
	var pick []int
	for i := range all {
		pick = append(pick, i)
	}
	if limit > 0 && limit < all {
		pick = pick[:0]
		for i := range limit {
			pick = append(pick, i*all/limit)
		}
		// Two rounds whose distance shares a factor with all split the nodes into groups that never meet.
		for limit > 1 && gcd(pick[1], all) > 1 {
			pick[1]--
		}
	}
	var rounds [][][2]int
	for _, r := range pick {
		var round [][2]int
		add := func(a, b int) {
			if a < n && b < n {
				round = append(round, [2]int{min(a, b), max(a, b)})
			}
		}
		add(m-1, r) // node m-1 stays in place
		for k := 1; k < m/2; k++ {
			add((r+k)%(m-1), (r-k+m-1)%(m-1))
		}
		slices.SortFunc(round, func(x, y [2]int) int { return x[0] - y[0] })
		rounds = append(rounds, round)
	}
	return rounds
}

// roundsToRepeat returns the rounds of a replay (replays.go). The arguments are those of [Rounds]. They connect
// all nodes, or one node could be the only one to use an uplink.
func roundsToRepeat(n, limit int) [][][2]int {
	all := Rounds(n, limit)
	if len(all) <= LongPartners {
		return Rounds(n, LongPartners)
	}
	return [][][2]int{all[0], all[1], all[len(all)/2+1]}
}

// neighborRounds pairs each of n nodes with both of its neighbors, in the order of the groups, and with a third node.
// Neighbors often share a leaf, so that no uplink hides what their ports lose.
func neighborRounds(n int, groups [][]int) [][][2]int {
	if n <= LongPartners+1 {
		return Rounds(n, 0)
	}
	rounds, nodes := make([][][2]int, LongPartners), slices.Concat(groups...)
	for node := range n {
		if !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	for i := range n - n%2 {
		rounds[i%2] = append(rounds[i%2], [2]int{nodes[i], nodes[(i+1)%n]})
	}
	for i := range n / 2 {
		rounds[2] = append(rounds[2], [2]int{nodes[i], nodes[i+(n+1)/2]})
	}
	return rounds
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
