package pairs

import (
	"slices"
)

// edge connects two nodes that were measured together. A positive weight means fast, a negative one slow.
type edge struct{ to, weight int }

func connect(edges [][]edge, a, b, weight int) {
	edges[a], edges[b] = append(edges[a], edge{b, weight}), append(edges[b], edge{a, weight})
}

// cluster returns a group for each node, so that as many edges as possible are fast within a group or slow between
// groups (correlation clustering). It moves single nodes to their best group, then recurses with the groups as
// nodes.
func cluster(edges [][]edge) []int {
	group, members := moveNodes(edges)
	groups := len(members)
	if groups == len(edges) || groups < 2 {
		return group
	}
	above := make([][]edge, groups)
	sum := make([]int, groups)
	seen := make([]int, groups) // 1 + the last group that had an edge to this one
	for g, ns := range members {
		var met []int
		for _, n := range ns {
			for _, t := range edges[n] {
				if h := group[t.to]; h != g {
					if seen[h] != g+1 {
						seen[h] = g + 1
						met = append(met, h)
					}
					sum[h] += t.weight
				}
			}
		}
		for _, h := range met {
			above[g] = append(above[g], edge{h, sum[h]})
			sum[h] = 0
		}
	}
	up := cluster(above)
	for n, g := range group {
		group[n] = up[g]
	}
	return group
}

// moveNodes moves single nodes between groups until no move gains, and returns the groups. All nodes start
// in one group.
func moveNodes(edges [][]edge) (of []int, members [][]int) {
	n := len(edges)
	group := make([]int, n)
	size := make([]int, n+1)
	size[0] = n
	free := make([]int, 0, n) // empty groups
	for g := n; g > 0; g-- {
		free = append(free, g)
	}
	sum := make([]int, n+1)
	for range 30 {
		moved := false
		for v, ts := range edges {
			for _, t := range ts {
				sum[group[t.to]] += t.weight
			}
			own := group[v]
			best, most := own, sum[own]
			if most < 0 && size[own] > 1 {
				best, most = free[len(free)-1], 0
			}
			for _, t := range ts {
				if g := group[t.to]; sum[g] > most {
					best, most = g, sum[g]
				}
			}
			for _, t := range ts {
				sum[group[t.to]] = 0
			}
			if best == own {
				continue
			}
			moved = true
			if size[best] == 0 {
				free = free[:len(free)-1]
			}
			size[best]++
			size[own]--
			if size[own] == 0 {
				free = append(free, own)
			}
			group[v] = best
		}
		if !moved {
			break
		}
	}
	return numberGroups(group)
}

// unassigned is the group of a node that had too few partners to be placed in one.
const unassigned = -2

// countEdges returns the number of measured pairs.
func countEdges(edges [][]edge) (n int) {
	for _, ts := range edges {
		n += len(ts)
	}
	return n / 2
}

// numberGroups returns the group of each node, and the members of each group. Nodes with the same label form one, unless it is negative.
func numberGroups(labels []int) (of []int, members [][]int) {
	of, number := slices.Clone(labels), map[int]int{}
	for n, label := range labels {
		if label < 0 {
			continue
		}
		if _, ok := number[label]; !ok {
			number[label] = len(members)
			members = append(members, nil)
		}
		of[n] = number[label]
		members[of[n]] = append(members[of[n]], n)
	}
	return of, members
}

// components are the connected components of the graph of fast edges. The nodes of a component are in one group.
// Two components with a slow edge are in different groups; for two without any edge it is unknown.
type components struct {
	members   [][]int // largest component first
	of        []int   // component of each node
	edgeCount []uint8 // edges between two components, saturating at 255
	edges     [][]edge
}

// connectedSets returns the component of each node, and the members of each component, the largest first.
func connectedSets(edges [][]edge) (of []int, sets [][]int) {
	seen := make([]bool, len(edges))
	for start := range edges {
		if seen[start] {
			continue
		}
		seen[start] = true
		members := []int{start}
		for i := 0; i < len(members); i++ {
			for _, t := range edges[members[i]] {
				if t.weight > 0 && !seen[t.to] {
					seen[t.to] = true
					members = append(members, t.to)
				}
			}
		}
		slices.Sort(members)
		sets = append(sets, members)
	}
	slices.SortStableFunc(sets, func(a, b []int) int { return len(b) - len(a) })
	of = make([]int, len(edges))
	for i, ns := range sets {
		for _, n := range ns {
			of[n] = i
		}
	}
	return of, sets
}

func newComponents(edges [][]edge) *components {
	p := &components{edges: edges}
	p.of, p.members = connectedSets(edges)
	p.edgeCount = make([]uint8, len(p.members)*len(p.members))
	for n, ts := range edges {
		for _, t := range ts {
			if m := &p.edgeCount[p.of[n]*len(p.members)+p.of[t.to]]; *m < 255 {
				*m++
			}
		}
	}
	return p
}

func (p *components) between(i, j int) int { return int(p.edgeCount[i*len(p.members)+j]) }

// groups returns each node's group. A component with slow edges to all earlier groups forms a new group, unless it
// is a single node, which is slow or alone in its group (-1). A component without an edge to some group may belong
// to it, and is unassigned.
func (p *components) groups() []int {
	group := make([]int, len(p.of))
	var chosen []int
	for i, ns := range p.members {
		g := len(chosen)
		for _, h := range chosen {
			if p.between(i, h) == 0 {
				g = unassigned
			}
		}
		switch {
		case g == unassigned:
		case len(ns) == 1 && i > 0:
			g = -1
		default:
			chosen = append(chosen, i)
		}
		for _, n := range ns {
			group[n] = g
		}
	}
	return group
}

// pairsToMeasure returns disjoint pairs that show which components belong together: first for components without an
// edge, then for those with too few edges to rule out a slow path.
func (p *components) pairsToMeasure() (out [][2]int) {
	busy := make([]bool, len(p.of))
	free := func(i, from int) int { // an idle member; from varies the choice
		ns := p.members[i]
		for k := range ns {
			if n := ns[(from+k)%len(ns)]; !busy[n] {
				return n
			}
		}
		return -1
	}
	for _, want := range []int{1, minGapPairs} {
		for j := len(p.members) - 1; j > 0; j-- {
			for i := range j {
				if m := p.between(i, j); m >= want || m >= len(p.members[i])*len(p.members[j]) || want > 1 && len(p.members[j]) == 1 {
					continue
				}
				a, b := p.unmeasuredPair(free, i, j)
				if a < 0 {
					continue
				}
				busy[a], busy[b] = true, true
				out = append(out, [2]int{min(a, b), max(a, b)})
				if len(p.members[j]) == 1 {
					break
				}
			}
		}
		if len(out) > 0 {
			return out
		}
	}
	return nil
}

// unmeasuredPair returns an idle node of component i and one of j that have no edge yet, or -1, -1.
func (p *components) unmeasuredPair(free func(part, from int) int, i, j int) (int, int) {
	met := p.between(i, j)
	for k := range len(p.members[j]) {
		b := free(j, met+k)
		if b < 0 {
			break
		}
		for l := range min(len(p.members[i]), 2*minGapPairs) {
			a := free(i, met+l)
			if a < 0 {
				return -1, -1
			}
			if !slices.ContainsFunc(p.edges[b], func(t edge) bool { return t.to == a }) {
				return a, b
			}
		}
	}
	return -1, -1
}
