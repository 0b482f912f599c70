package launch

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Scopes returns the values of --scope.
func Scopes() []string { return []string{record.IntraScope, record.CrossScope, record.GlobalScope} }

// Groups returns the global ranks of each group of a scope. The groups run concurrently.
//   - intra: one group per node.
//   - cross: one group per local rank index, with one rank from each node.
//   - global: one group of all ranks.
func Groups(scope string, nodes []Node) ([][]int, error) {
	var groups [][]int
	first := 0
	switch scope {
	case record.IntraScope:
		for _, n := range nodes {
			groups = append(groups, RankRange(first, n.Ranks))
			first += n.Ranks
		}
	case record.CrossScope:
		for _, n := range nodes {
			for j := range n.Ranks {
				if j == len(groups) {
					groups = append(groups, nil)
				}
				groups[j] = append(groups[j], first+j)
			}
			first += n.Ranks
		}
	case record.GlobalScope:
		for _, n := range nodes {
			first += n.Ranks
		}
		groups = [][]int{RankRange(0, first)}
	default:
		return nil, fmt.Errorf("unknown scope %q; the scopes are intra, cross and global", scope)
	}
	for _, g := range groups {
		if len(g) != len(groups[0]) {
			return nil, fmt.Errorf("scope %s needs the same number of ranks on every node: %s", scope, DescribeRanks(nodes))
		}
	}
	return groups, nil
}

// GroupsOf returns the explicit groups of a case, or else those of its scope. A rank is in at most one group; ranks
// in none are idle.
func GroupsOf(b CaseBody, nodes []Node) ([][]int, error) {
	if b.Groups == nil {
		return Groups(b.Scope, nodes)
	}
	if len(b.Groups) == 0 || len(b.Groups[0]) == 0 {
		return nil, fmt.Errorf("scope %s: no groups of ranks", b.Scope)
	}
	seen := make([]bool, Ranks(nodes))
	for i, g := range b.Groups {
		if _, smaller := b.ShapeOf(len(g)); len(g) == 0 || len(g) != len(b.Groups[0]) && !smaller {
			return nil, fmt.Errorf("scope %s: group 0 has %d ranks and group %d has %d", b.Scope, len(b.Groups[0]), i, len(g))
		}
		for _, r := range g {
			if r < 0 || r >= len(seen) || seen[r] {
				return nil, fmt.Errorf("scope %s group %d: rank %d is not one of the %d ranks, or is in two groups",
					b.Scope, i, r, len(seen))
			}
			seen[r] = true
		}
	}
	return b.Groups, nil
}

// NodeOf returns the index of the node that holds a global rank, or -1.
func NodeOf(nodes []Node, rank int) int {
	for i, n := range nodes {
		if rank < n.Ranks {
			return i
		}
		rank -= n.Ranks
	}
	return -1
}

// RankRange returns n consecutive ranks.
func RankRange(first, n int) []int {
	s := make([]int, n)
	for i := range s {
		s[i] = first + i
	}
	return s
}

// Ranks returns the total number of ranks.
func Ranks(nodes []Node) (n int) {
	for _, p := range nodes {
		n += p.Ranks
	}
	return n
}

// Hosts returns the host name of each node.
func Hosts(nodes []Node) []string {
	return sliceutil.Map(nodes, func(n Node) string { return n.Host })
}

// DescribeRanks says which nodes have how many ranks: "3 on n7, 4 on n[1-6]".
func DescribeRanks(nodes []Node) string {
	hosts := map[int][]string{}
	for _, n := range nodes {
		hosts[n.Ranks] = append(hosts[n.Ranks], n.Host)
	}
	var parts []string
	for _, ranks := range slices.Sorted(maps.Keys(hosts)) {
		parts = append(parts, fmt.Sprintf("%d on %s", ranks, textfmt.Hostlist(hosts[ranks])))
	}
	return strings.Join(parts, ", ")
}
