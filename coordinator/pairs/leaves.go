package pairs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// switchPorts is a set of ports that share a switch.
type switchPorts struct {
	leaf  string
	rails []int
	nodes []int
}

// flagLeaves flags a switch if nearly all of its ports are slow while other ports are not. The candidates are one
// rail of all nodes (a rail-optimized fabric has a switch per rail), all rails of a named leaf, and one rail of a
// named leaf.
func (l *locator) flagLeaves() {
	byLeaf, all := l.t.nodesByLeaf(), make([]int, len(l.t.Nodes))
	for n := range all {
		all[n] = n
	}
	var groups []switchPorts
	var rails []int
	for r := range l.t.Rails {
		rails = append(rails, r)
		if l.t.Rails > 1 {
			groups = append(groups, switchPorts{"", []int{r}, all})
		}
	}
	names := leavesOf(l.t.Leaf)
	for _, leaf := range names {
		groups = append(groups, switchPorts{leaf, rails, byLeaf[leaf]})
	}
	for _, leaf := range names {
		for _, r := range rails {
			if len(rails) > 1 {
				groups = append(groups, switchPorts{leaf, []int{r}, byLeaf[leaf]})
			}
		}
	}
	for _, g := range groups {
		l.flagSwitch(g)
	}
}

func (l *locator) flagSwitch(g switchPorts) {
	var slow []int
	var flagged []string // the slow sides
	for _, s := range sidesOf(l.lv.Direction) {
		var us []int
		measured, nodes := 0, map[int]bool{}
		for _, n := range g.nodes {
			for _, r := range g.rails {
				u := l.t.unit(n, r, s)
				if l.state[u] == unmeasured || l.explained[u] {
					continue
				}
				measured++
				nodes[n] = true
				// Both ends of a pair are on the switch of their rail, so a fast pair shows that two of its ports work.
				works := g.leaf == "" && slices.ContainsFunc(l.observed[u], func(o observation) bool { return o.value >= l.slow() })
				if l.state[u] > good && !works {
					us = append(us, u)
				}
			}
		}
		if len(nodes) >= minPattern && float64(len(us)) >= groupQuorum*float64(measured) {
			slow, flagged = append(slow, us...), append(flagged, s.String())
		}
	}
	// Some port elsewhere must be good, or there is nothing to compare with.
	outside := slices.ContainsFunc(l.unexplained(good), func(u int) bool {
		n, r, _ := l.t.splitUnit(u)
		return !slices.Contains(g.nodes, n) || !slices.Contains(g.rails, r)
	})
	if len(slow) == 0 || !outside {
		return
	}
	cu := Culprit{Kind: Leaf, Leaf: g.leaf, Verdict: record.Fail, Confidence: record.ConfidenceHigh, GBps: l.medianOf(slow)}
	if len(g.rails) < l.t.Rails {
		cu.Rails = g.rails
	}
	if len(flagged) < len(sidesOf(l.lv.Direction)) {
		cu.Side = flagged[0]
	}
	cu.Nodes = namesOf(l.t.Nodes, g.nodes)
	cu.Why = []string{fmt.Sprintf("%d of its %d nodes are slow on this switch, and ports on other switches are not",
		len(l.nodesOf(slow)), len(g.nodes))}
	if g.leaf != "" && len(g.nodes) < len(l.t.Nodes) {
		l.checkWithinLeaf(g, &cu)
	}
	l.flag(cu, slow)
	for _, u := range slow {
		l.byLeafSwitch[u] = true
	}
}

// checkWithinLeaf tells a slow leaf switch from slow uplinks: with the latter, the leaf's nodes are fast with each
// other. If no two of them were paired, it proposes that.
func (l *locator) checkWithinLeaf(g switchPorts, cu *Culprit) {
	inside := valuesOf(sliceutil.Filter(l.t.Bandwidth, func(s Sample) bool {
		return s.Direction == l.lv.Direction && slices.Contains(g.rails, s.Rail) && slices.Contains(g.nodes, s.A) && slices.Contains(g.nodes, s.B)
	}))
	if len(inside) == 0 {
		cu.Confidence = record.ConfidenceMedium
		cu.Why = append(cu.Why, "no two of its nodes were paired, so the cause may be its uplinks")
		for _, k := range []int{0, len(g.nodes) - 2} {
			l.report.Next = append(l.report.Next, l.t.probe(g.nodes[k], g.nodes[k+1], g.rails[0], l.lv.Direction))
		}
		return
	}
	if v := median(inside); v >= l.slow() {
		cu.Kind, cu.Leaf, cu.leaves, cu.Nodes = Uplink, g.leaf+" and all others", []string{g.leaf}, nil
		cu.Why = []string{fmt.Sprintf("%s: its nodes are slow with those of other leaves (%s) and fast with each other (%s)",
			g.leaf, formatGBps(cu.GBps), formatGBps(v))}
	}
}

// HasNeighbour reports whether another node of the table is known to be on the leaf switch of a node.
func (t *Table) HasNeighbour(node string) bool {
	own := t.leaf(slices.Index(t.Nodes, node))
	return own != "" && sliceutil.Count(t.Leaf, func(leaf string) bool { return leaf == own }) > 1
}

// IsAloneOnLeaf reports whether the leaf switch of a node is known, and no other node of the table is known to be on it. t may be nil.
func (t *Table) IsAloneOnLeaf(node string) bool {
	return t != nil && slices.Contains(t.Nodes, node) && t.leaf(slices.Index(t.Nodes, node)) != "" && !t.HasNeighbour(node)
}

// leafPair is two leaf switches, in alphabetical order.
type leafPair struct{ a, b string }

func leafPairOf(a, b string) leafPair { return leafPair{min(a, b), max(a, b)} }

// minUplinkRoutes is the least number of routes between two leaves from which their uplink is judged (our choice).
const minUplinkRoutes = 4

// slowLeafPairs returns the pairs of leaves between which nearly all routes are slow, although both are fast with most
// other leaves. Samples between them are not evidence against their nodes.
func (l *locator) slowLeafPairs() map[leafPair]bool {
	routes := map[leafPair]tally{}
	for i := range l.routes {
		r := &l.routes[i]
		if a, b := l.t.leaf(r.a), l.t.leaf(r.b); a != "" && b != "" && a != b {
			k := leafPairOf(a, b)
			routes[k] = routes[k].plus(r.value() < l.lv.SlowPair)
		}
	}
	slow := map[leafPair]bool{}
	peers := map[string]tally{} // for each leaf, the leaves that it was measured with
	for k, n := range routes {
		if n.all >= minUplinkRoutes && n.nearlyAllSlow() {
			slow[k] = true
		}
		peers[k.a] = peers[k.a].plus(slow[k])
		peers[k.b] = peers[k.b].plus(slow[k])
	}
	for k := range slow {
		if a, b := peers[k.a], peers[k.b]; isAtLeastHalf(a.slow, a.all) || isAtLeastHalf(b.slow, b.all) {
			delete(slow, k) // the leaf itself, or all its uplinks
		}
	}
	return slow
}

// flagUplinks flags the uplink between two leaves if nearly all routes between them are slow. It returns the slow
// routes that remain unexplained.
func (l *locator) flagUplinks(routes, slow []*route) []*route {
	sides := l.nodeGroups(slow)
	count := map[leafPair]tally{}
	of := func(r *route) (leafPair, bool) {
		a, b := sides[r.a], sides[r.b]
		return leafPairOf(a, b), a != "" && b != "" && a != b
	}
	for _, r := range routes {
		if k, ok := of(r); ok {
			count[k] = count[k].plus(r.value() < l.lv.SlowPair)
		}
	}
	flagged := func(r *route) bool {
		k, ok := of(r)
		n := count[k]
		return ok && n.all >= minUplinkRoutes && n.nearlyAllSlow()
	}
	var rest []*route
	found := map[leafPair][]float64{}
	for _, r := range slow {
		if flagged(r) {
			k, _ := of(r)
			found[k] = append(found[k], r.value())
		} else {
			rest = append(rest, r)
		}
	}
	ks := slices.SortedFunc(maps.Keys(found), func(x, y leafPair) int { return slices.Compare([]string{x.a, x.b}, []string{y.a, y.b}) })
	l.slowUplinks = slices.Clone(ks)
	// A leaf that is slow with all others counts as one fault.
	whole := map[string]int{} // number of other leaves, for each leaf that is slow with all of them
	for _, leaf := range leavesOf(sides) {
		var peers tally
		for k := range count {
			if k.a == leaf || k.b == leaf {
				peers = peers.plus(found[k] != nil)
			}
		}
		if peers.all > 1 && peers.fast() == 0 {
			whole[leaf] = peers.all
		}
	}
	if len(whole) == 1 {
		for leaf, n := range whole {
			var vs []float64
			paths := 0
			ks = slices.DeleteFunc(ks, func(k leafPair) bool {
				if k.a != leaf && k.b != leaf {
					return false
				}
				vs = append(vs, found[k]...)
				paths += count[k].all
				return true
			})
			l.flag(Culprit{Kind: Uplink, Leaf: leaf + " and all others", leaves: []string{leaf},
				Verdict: record.Fail, Confidence: record.ConfidenceHigh, GBps: median(vs), Why: []string{
					fmt.Sprintf("its paths to all %d other leaves are slow (%d of %d, %s, typical %s), "+
						"and its nodes are fast with each other",
						n, len(vs), paths, formatGBps(median(vs)), formatGBps(l.lv.Typical)),
				}}, nil)
		}
	}
	for _, k := range ks {
		l.flag(Culprit{Kind: Uplink, Leaf: k.a + " and " + k.b, Verdict: record.Fail, Confidence: record.ConfidenceHigh,
			leaves: []string{k.a, k.b}, GBps: median(found[k]), Why: []string{
				fmt.Sprintf("%d of the %d paths between them are slow (%s, typical %s), and their nodes are fast with others",
					count[k].slow, count[k].all, formatGBps(median(found[k])), formatGBps(l.lv.Typical)),
			}}, nil)
	}
	return rest
}

// leafMembers lists the nodes on some leaves, or returns "" if there are none.
func (l *locator) leafMembers(named []string) string {
	var parts []string
	for _, leaf := range leavesOf(l.t.Leaf) {
		if slices.Contains(named, leaf) && len(parts) < maxListedLeaves {
			parts = append(parts, leaf+": "+textfmt.Hostlist(namesOf(l.t.Nodes, l.t.nodesByLeaf()[leaf])))
		}
	}
	return strings.Join(parts, "; ")
}

// maxListedLeaves is the number of leaves whose nodes a culprit lists.
const maxListedLeaves = 2

// leavesOf returns the distinct leaves in sorted order.
func leavesOf(sides []string) []string {
	out := slices.DeleteFunc(slices.Clone(sides), func(s string) bool { return s == "" })
	slices.Sort(out)
	return slices.Compact(out)
}

// leafNumbers returns the index of each node's leaf in leavesOf, or -1, and the number of leaves.
func (t *Table) leafNumbers() (of []int, count int) {
	leaves := leavesOf(t.Leaf)
	for n := range t.Nodes {
		of = append(of, slices.Index(leaves, t.leaf(n)))
	}
	return of, len(leaves)
}

func (t *Table) nodesByLeaf() map[string][]int {
	nodes := map[string][]int{}
	for n, leaf := range t.Leaf {
		nodes[leaf] = append(nodes[leaf], n)
	}
	return nodes
}

// nodeGroups returns each node's leaf. If the leaves are unknown, it two-colors the graph of slow routes, and names
// each side by its nodes.
func (l *locator) nodeGroups(slow []*route) []string {
	if l.t.Leaf != nil {
		return l.t.Leaf
	}
	out := make([]string, len(l.t.Nodes))
	next := map[int][]int{}
	for _, r := range slow {
		if slices.Contains(next[r.a], r.b) {
			continue // the other direction, or another rail
		}
		next[r.a], next[r.b] = append(next[r.a], r.b), append(next[r.b], r.a)
	}
	color := map[int]int{}
	for start := range next {
		if color[start] != 0 {
			continue
		}
		color[start] = 1
		todo := []int{start}
		members := [3][]int{1: {start}}
		for len(todo) > 0 {
			n := todo[0]
			todo = todo[1:]
			for _, m := range next[n] {
				switch color[m] {
				case color[n]:
					return make([]string, len(l.t.Nodes)) // not bipartite
				case 0:
					color[m] = 3 - color[n]
					members[color[m]] = append(members[color[m]], m)
					todo = append(todo, m)
				}
			}
		}
		links := sliceutil.Sum(sliceutil.Map(members[1], func(n int) int { return len(next[n]) }))
		if len(members[1]) < 2 || len(members[2]) < 2 || links < len(members[1])+len(members[2]) {
			continue // the paths of one node, or a chance chain, rather than a link between groups
		}
		for i := 1; i <= 2; i++ {
			slices.Sort(members[i])
			for _, n := range members[i] {
				out[n] = fmt.Sprintf("{%s}", listNodes(l.t.Nodes, members[i]))
			}
		}
	}
	return out
}
