package pairs

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
)

// partition divides the nodes into groups that are fast internally and slow with each other. The fault is then in
// the links between the groups, not in a node.
type partition struct {
	rail        int     // -1 for all rails
	group       []int   // of each node; -1 for none, or unassigned
	members     [][]int // of each group
	gaps        []*gap
	gapByGroups map[indexPair]*gap
	fromLeaves  bool // the groups come from the known leaves, not from the samples
	uncertain   bool // too few pairs were measured to be sure of the groups
	complete    bool // there are more than two groups, and each was measured with all others
}

// gap holds the routes between two groups of a partition.
type gap struct {
	a, b     int          // the groups, a < b
	values   []float64    // GB/s of the slow routes
	forward  tally        // routes from a to b, and all routes of a bidirectional test
	backward tally        // routes from b to a
	alone    tally        // routes that were measured while nothing else ran
	endsA    map[int]bool // nodes of a that have a slow route
	endsB    map[int]bool
	slow     []*route
	toProbe  []*route // disjoint slow routes that were not measured alone
}

// showsGap reports whether enough routes, and nearly all of them, are slow.
func showsGap(routes tally) bool { return routes.slow >= minGapPairs && routes.nearlyAllSlow() }

// add counts the route r, which goes from group b to group a if reversed is set.
func (g *gap) add(r *route, reversed bool, lv *Level) {
	slow := r.value() < lv.SlowPair
	if reversed && lv.Direction == OneWay {
		g.backward = g.backward.plus(slow)
	} else {
		g.forward = g.forward.plus(slow)
	}
	if r.timesAlone > 0 {
		g.alone = g.alone.plus(slow)
	}
	if !slow {
		return
	}
	g.values, g.slow = append(g.values, r.value()), append(g.slow, r)
	if reversed {
		g.endsA[r.b], g.endsB[r.a] = true, true
	} else {
		g.endsA[r.a], g.endsB[r.b] = true, true
	}
	sharesNode := func(o *route) bool { return o.a == r.a || o.b == r.b || o.a == r.b || o.b == r.a }
	if r.timesAlone == 0 && len(g.toProbe) < maxGapProbes && !slices.ContainsFunc(g.toProbe, sharesNode) {
		g.toProbe = append(g.toProbe, r)
	}
}

// findPartitions looks for a partition on all rails together, or else on single rails.
func (l *locator) findPartitions() {
	if p := l.findPartition(-1); p != nil {
		l.partitions = append(l.partitions, p)
		return
	}
	for r := range l.t.Rails {
		if p := l.findPartition(r); p != nil && l.t.Rails > 1 {
			l.partitions = append(l.partitions, p)
		}
	}
}

// findPartition returns the partition on one rail, or on all rails if rail is -1. It returns nil if there is none.
func (l *locator) findPartition(rail int) *partition {
	if p := l.findPartitionBy(rail, false); p != nil || l.lv.Direction == Both {
		return p
	}
	return l.findPartitionBy(rail, true)
}

// maxUngroupedShare is the fraction of the nodes that may fit several groups before the groups count as uncertain (our choice).
const maxUngroupedShare = 0.1

// findPartitionBy builds the partition from the faster direction of each pair, because interference only slows a
// test. If slower is set, it uses the slower direction, to find links that are slow in one direction only.
func (l *locator) findPartitionBy(rail int, slower bool) *partition {
	if !slices.ContainsFunc(l.routes, func(r route) bool { return r.value() < l.lv.SlowPair }) {
		return nil
	}
	edges := make([][]edge, len(l.t.Nodes))
	for n := range edges {
		edges[n] = make([]edge, 0, min(len(edges), 2*len(l.routes)/len(edges)))
	}
	slow := 0
	for i := 0; i < len(l.routes); {
		a, b := l.routes[i].a, l.routes[i].b
		rails, bad := 0, 0
		for i < len(l.routes) && connects(&l.routes[i], a, b) {
			r, isSlow := l.routes[i].rail, !slower
			for ; i < len(l.routes) && connects(&l.routes[i], a, b) && l.routes[i].rail == r; i++ {
				if (l.routes[i].value() < l.lv.SlowPair) == slower {
					isSlow = slower
				}
			}
			if rail < 0 || rail == r {
				rails++
				bad += stats.Bit(isSlow)
			}
		}
		if rails == 0 {
			continue
		}
		w := 1
		if isMost(bad, rails) {
			w = -1
			slow++
		}
		connect(edges, a, b, w)
	}
	if slow < minGapPairs {
		return nil
	}
	if p := l.partitionByLeaf(edges, rail); p != nil {
		return p
	}
	met := newComponents(edges)
	p := &partition{rail: rail, group: met.groups(), gapByGroups: map[indexPair]*gap{}}
	if p.keepFastGroups(edges); len(p.members) > 1 {
		p.complete = l.proposeGroupProbes(met, rail) && len(p.members) > 2
	} else { // a few fast edges may cross a gap
		l.proposeMeetings(met, rail)
		p = &partition{rail: rail, group: cluster(edges), gapByGroups: map[indexPair]*gap{}}
		if allPairs := len(edges) * (len(edges) - 1) / 2; !isAtLeastHalf(countEdges(edges), allPairs) {
			return nil // with less than half of all pairs, chance produces groups
		}
		p.keepFastGroups(edges)
		p.adoptUngrouped(edges)
	}
	if len(p.members) < 2 {
		return nil
	}
	p.findGaps(l)
	if len(p.gaps) == 0 {
		return nil
	}
	lost := sliceutil.Count(p.group, func(g int) bool { return g == unassigned })
	if k := len(p.members); k > 2 && (lost > 0 || len(p.gaps) < k*(k-1)/2) || float64(lost) > maxUngroupedShare*float64(len(p.group)) {
		p.uncertain = true
	} else if lost > 0 {
		l.report.Notes = append(l.report.Notes, fmt.Sprintf(
			"%d nodes could belong to several groups: measure more pairs (--rounds), or list the leaf switches (--leaves)", lost))
	}
	return p
}

// proposeGroupProbes proposes pairs that show which components form a group, and reports whether none are needed.
func (l *locator) proposeGroupProbes(met *components, rail int) bool {
	pairs := met.pairsToMeasure()
	l.proposeRound(pairs, rail)
	return len(pairs) == 0
}

// proposeMeetings pairs the nodes that were slow with every partner with each other, because the rounds need not pair those of a
// small leaf. Behind one slow uplink they are then fast, and form a group. Faulty nodes stay slow.
func (l *locator) proposeMeetings(met *components, rail int) {
	isSlowWithAll := func(component []int) bool { return len(component) == 1 && len(met.edges[component[0]]) > 0 }
	slow := slices.Concat(sliceutil.Filter(met.members, isSlowWithAll)...)
	if isMost(len(slow), len(met.of)) { // then no node is blamed
		return
	}
	haveNotMet := func(a, b int) bool { return met.between(met.of[a], met.of[b]) == 0 }
	mayMeetMore := func(a int) bool {
		return sliceutil.Count(slow, func(b int) bool { return !haveNotMet(a, b) }) < maxMeetings
	}
	l.proposeRound(match(sliceutil.Filter(slow, mayMeetMore), haveNotMet), rail)
}

// maxMeetings is the number of other slow nodes that one meets, its neighbors first (our choice). A large fault would otherwise
// take a round for each of its nodes.
const maxMeetings = 32

// proposeRound proposes disjoint pairs, unless the nodes are taken by another rail's.
func (l *locator) proposeRound(round [][2]int, rail int) {
	if len(l.report.Together) > 0 {
		return
	}
	for _, x := range round {
		l.report.Together = append(l.report.Together, l.t.probe(x[0], x[1], max(rail, 0), l.lv.Direction))
	}
}

// maxGapProbes is the number of routes across a gap that are measured again, alone.
const maxGapProbes = 3

// minGapPairs is the least number of slow pairs that show a gap (our choice). Fewer are reported as paths.
const minGapPairs = 3

// keepFastGroups keeps the groups of two or more nodes that are fast with each other. A single node is not a group:
// it is slow or has slow paths.
func (p *partition) keepFastGroups(edges [][]edge) {
	inside, size := map[int]tally{}, map[int]int{}
	for n, g := range p.group {
		size[g]++
		for _, t := range edges[n] {
			if p.group[t.to] == g {
				inside[g] = inside[g].plus(t.weight <= 0)
			}
		}
	}
	for n, g := range p.group {
		fast := inside[g].fast()
		if isFast := size[g] > 1 && fast > 0 && float64(fast) >= groupQuorum*float64(inside[g].all); g >= 0 && !isFast {
			p.group[n] = -1
		}
	}
	p.group, p.members = numberGroups(p.group)
}

// adoptUngrouped adds each node without a group to the group with which it is fastest, if it is fast with at least
// half of the members that it was paired with. A slow node stays out.
func (p *partition) adoptUngrouped(edges [][]edge) {
	for n, g := range p.group {
		if g >= 0 || len(p.members) == 0 {
			continue
		}
		fast, all := make([]int, len(p.members)), make([]int, len(p.members))
		for _, t := range edges[n] {
			if h := p.group[t.to]; h >= 0 {
				all[h]++
				fast[h] += stats.Bit(t.weight > 0)
			}
		}
		best := -1
		for h := range fast {
			if fast[h] > 0 && isAtLeastHalf(fast[h], all[h]) && (best < 0 || fast[h]*all[best] > fast[best]*all[h]) {
				best = h
			}
		}
		if best >= 0 {
			p.group[n] = best
			p.members[best] = append(p.members[best], n)
			slices.Sort(p.members[best])
		}
	}
}

// partitionByLeaf builds the partition from the known leaves, if they form three or more groups that are slow with
// each other. Leaves that are fast with each other form one group.
func (l *locator) partitionByLeaf(edges [][]edge, rail int) *partition {
	of, leaves := l.t.leafNumbers()
	if leaves < 3 {
		return nil
	}
	weight := map[indexPair]int{}
	inside := make([]tally, leaves)
	for n, ts := range edges {
		for _, t := range ts {
			switch a, b := of[n], of[t.to]; {
			case a < 0 || b < 0:
			case a == b:
				inside[a] = inside[a].plus(t.weight <= 0)
			default:
				weight[pairOf(a, b)] += t.weight
			}
		}
	}
	amongLeaves := make([][]edge, leaves)
	for k, w := range weight {
		connect(amongLeaves, k.a, k.b, w)
	}
	group, labels := newComponents(amongLeaves).of, slices.Repeat([]int{-1}, len(of))
	for n, leaf := range of {
		if leaf >= 0 && (inside[leaf].fast() > 0 || inside[leaf].slow < 2*minGapPairs) { // otherwise the leaf itself is slow
			labels[n] = group[leaf]
		}
	}
	p := &partition{rail: rail, gapByGroups: map[indexPair]*gap{}, fromLeaves: true}
	p.group, p.members = numberGroups(labels)
	var among tally
	for _, in := range inside {
		among = among.sum(in)
	}
	if len(p.members) < 3 || among.slow > among.fast() { // slow within leaves too, so the uplinks are not the cause
		return nil
	}
	p.findGaps(l)
	if len(p.gaps) == 0 {
		return nil
	}
	return p
}

// between returns the gap between the groups of nodes a and b, or nil if there is none. An empty gap means that
// there may be one.
func (p *partition) between(a, b, rail int) *gap {
	if p.rail >= 0 && p.rail != rail {
		return nil
	}
	a, b = p.group[a], p.group[b]
	if a == unassigned || b == unassigned {
		return &gap{}
	}
	if a < 0 || b < 0 || a == b {
		return nil
	}
	g, measured := p.gapByGroups[pairOf(a, b)]
	if !measured && p.fromLeaves { // the leaves were never paired, so their nodes are not reliable partners
		return &gap{}
	}
	return g
}

// findGaps finds the pairs of groups between which nearly every route is slow.
func (p *partition) findGaps(c *locator) {
	for i := range c.routes {
		r := &c.routes[i]
		a, b := p.group[r.a], p.group[r.b]
		if a < 0 || b < 0 || a == b || p.rail >= 0 && p.rail != r.rail {
			continue
		}
		k := pairOf(a, b)
		g := p.gapByGroups[k]
		if g == nil {
			g = &gap{a: k.a, b: k.b, endsA: map[int]bool{}, endsB: map[int]bool{}}
			p.gapByGroups[k] = g
			p.gaps = append(p.gaps, g)
		}
		g.add(r, a > b, &c.lv)
	}
	p.gaps = slices.DeleteFunc(p.gaps, func(g *gap) bool {
		routes := g.forward.sum(g.backward)
		if (showsGap(g.forward) || showsGap(g.backward)) && len(g.endsA) > 1 && len(g.endsB) > 1 {
			return false
		}
		if (p.fromLeaves || p.complete) && isMost(routes.slow, routes.all) { // the groups are certain, so a majority is enough
			return false
		}
		p.gapByGroups[indexPair{g.a, g.b}] = nil
		return true
	})
	slices.SortFunc(p.gaps, func(x, y *gap) int { return cmp.Or(x.a-y.a, x.b-y.b) })
}

// gap returns the gap between two nodes, from this Direction or the earlier one, or nil.
func (l *locator) gap(a, b, rail int) *gap {
	if g := gapOf(l.partitions, a, b, rail); g != nil {
		return g
	}
	return gapOf(l.earlier, a, b, rail)
}

// gapOf returns the gap between two nodes in any of the partitions, or nil.
func gapOf(partitions []*partition, a, b, rail int) *gap {
	for _, p := range partitions {
		if g := p.between(a, b, rail); g != nil {
			return g
		}
	}
	return nil
}
