package pairs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// groupLeaves returns the leaf switches of group g, if they are known and hold no other group.
func (p *partition) groupLeaves(c *locator, g int) (leaves []string) {
	for _, n := range p.members[g] {
		l := c.t.leaf(n)
		if l == "" {
			leaves = nil
			break
		}
		leaves = textfmt.AppendUnique(leaves, l)
	}
	for n, l := range c.t.Leaf {
		if slices.Contains(leaves, l) && p.group[n] >= 0 && p.group[n] != g {
			leaves = nil // the leaf also holds another group
		}
	}
	slices.Sort(leaves)
	return leaves
}

// groupName returns the name of group g: its leaf switches, or else its nodes.
func (p *partition) groupName(c *locator, g int) string {
	if leaves := p.groupLeaves(c, g); leaves != nil {
		return strings.Join(leaves, ", ")
	}
	return fmt.Sprintf("{%s}", listNodes(c.t.Nodes, p.members[g]))
}

// flagGaps flags the links between groups. A group that is slow with all others counts as one fault, and so does a
// cluster in which all groups are slow with each other.
func (l *locator) flagGaps() {
	for _, p := range l.partitions {
		left := slices.Clone(p.gaps)
		k := len(p.members)
		if k > 2 && (len(left) == k*(k-1)/2 || p.fromLeaves) {
			l.flagAllGaps(p)
			continue
		}
		for g := range p.members {
			mine := func(x *gap) bool { return x.a == g || x.b == g }
			own := slices.DeleteFunc(slices.Clone(left), func(x *gap) bool { return !mine(x) })
			if k > 2 && len(own) == k-1 {
				l.flagGap(p, p.groupName(l, g)+" and all others", p.groupLeaves(l, g), own)
				left = slices.DeleteFunc(left, mine)
			}
		}
		for _, x := range left {
			name, leaves := l.gapName(p, x)
			l.flagGap(p, name, leaves, []*gap{x})
		}
	}
}

// gapName joins the names of two groups, and returns the leaves that it names. If one group is a single leaf and the
// other has all remaining leaves, the name is "LEAF and all others".
func (l *locator) gapName(p *partition, x *gap) (name string, leaves []string) {
	a, b := p.groupLeaves(l, x.a), p.groupLeaves(l, x.b)
	if len(a) > len(b) {
		a, b = b, a
	}
	if len(a) == 1 && len(b) > 1 && len(b) == len(leavesOf(l.t.Leaf))-1 {
		return a[0] + " and all others", a
	}
	one, other := p.groupName(l, x.a), p.groupName(l, x.b)
	return min(one, other) + " and " + max(one, other), slices.Concat(a, b)
}

func (l *locator) flagGap(p *partition, name string, leaves []string, gaps []*gap) {
	slow := 0
	var alone tally
	all, forward, backward := 0, true, true
	for _, g := range gaps {
		slow += len(g.values)
		all += g.forward.all + g.backward.all
		alone = alone.sum(g.alone)
		forward = forward && showsGap(g.forward)
		backward = backward && showsGap(g.backward)
	}
	gbps, _ := l.gapBandwidth(gaps)
	cu := Culprit{Kind: Uplink, Leaf: name, Verdict: record.Fail, Confidence: record.ConfidenceHigh, GBps: gbps, Why: []string{
		fmt.Sprintf("%d of the %d paths between them are slow (%s, typical %s), and the paths within each group are fast",
			slow, all, formatGBps(gbps), formatGBps(l.lv.Typical)),
	}}
	cu.leaves = leaves
	if l.lv.Direction == OneWay && forward != backward && len(gaps) == 1 {
		from, to := gaps[0].a, gaps[0].b
		if backward {
			from, to = to, from
		}
		cu.Side = fmt.Sprintf("from %s to %s", p.groupName(l, from), p.groupName(l, to))
	}
	switch {
	case alone.slow > 0 && alone.slow >= alone.fast():
		cu.Why = append(cu.Why, "also slow when measured alone")
	case alone.fast() > 0:
		cu.Verdict, cu.Confidence = record.Warn, record.ConfidenceMedium
		cu.Why = append(cu.Why,
			"single pairs are fast: the uplinks cannot carry all pairs at once (oversubscription, or some links are down)")
	case slow < 2*minGapPairs:
		cu.Confidence = record.ConfidenceMedium
	}
	l.proposeGapProbes(gaps)
	l.flagUplinkOf(p, cu)
}

// gapBandwidth returns the GB/s of the slow routes across gaps. If they were faster alone, or all pairs are, they shared the
// link in the rounds, and only the values measured alone count.
func (l *locator) gapBandwidth(gaps []*gap) (gbps float64, shared bool) {
	var all, alone []float64
	for _, g := range gaps {
		for _, r := range g.slow {
			all = append(all, r.value())
			if r.timesAlone > 0 {
				alone = append(alone, r.value())
				shared = shared || l.t.keepsGap || r.concurrent > 0 && straggler.SharedLink.Slow(r.concurrent, r.alone)
			}
		}
	}
	if shared {
		return median(alone), true
	}
	return median(all), false
}

// flagUplinkOf flags a gap of p. One between GPUs is inconclusive, unless their board is known to connect them all. CPU
// sockets, PCIe switches and NVLink bridges cause such gaps in healthy machines.
func (l *locator) flagUplinkOf(p *partition, cu Culprit) {
	if p.rail >= 0 {
		cu.Rails = []int{p.rail}
	}
	if l.t.GPUs && l.t.Limit.GBps == 0 {
		cu.downgrade("this is normal across CPU sockets, PCIe switches or NVLink bridges, but a fault if NVSwitches connect all GPUs")
	}
	l.flag(cu, nil)
}

// proposeGapProbes proposes to measure some routes across each gap again, alone. If the routes of a small gap share
// its link, it proposes all, so that the matrix does not mix both kinds of value.
func (l *locator) proposeGapProbes(gaps []*gap) {
	if _, shared := l.gapBandwidth(gaps); shared && len(gaps) == 1 && len(gaps[0].slow) <= maxProbes/2 {
		for _, r := range gaps[0].slow {
			l.report.Next = append(l.report.Next, l.t.probe(r.a, r.b, r.rail, l.lv.Direction))
		}
	}
	for _, g := range gaps {
		if g.alone.all > 0 {
			continue
		}
		for _, r := range g.toProbe {
			l.report.Next = append(l.report.Next, l.t.probe(r.a, r.b, r.rail, l.lv.Direction))
		}
	}
}

// flagAllGaps reports that all groups are slow with each other: the links between them are slow or oversubscribed.
func (l *locator) flagAllGaps(p *partition) {
	gbps, _ := l.gapBandwidth(p.gaps)
	var names, leaves []string
	for g := range p.members {
		if g == 4 {
			names = append(names, fmt.Sprintf("%d more", len(p.members)-g))
			break
		}
		names, leaves = append(names, p.groupName(l, g)), append(leaves, p.groupLeaves(l, g)...)
	}
	cu := Culprit{Kind: Uplink, Leaf: strings.Join(names, " and "), Verdict: record.Warn, Confidence: record.ConfidenceMedium,
		leaves: leaves, GBps: gbps, Why: []string{
			fmt.Sprintf("%d groups of nodes are fast internally (%s) and slow with each other (%s)",
				len(p.members), formatGBps(l.lv.Typical), formatGBps(gbps)),
			"all groups are affected: the uplinks are slow, or oversubscribed by design",
		}}
	if l.lv.Absolute > 0 && gbps < l.lv.Absolute {
		cu.Verdict, cu.Confidence = record.Fail, record.ConfidenceHigh
	}
	l.proposeGapProbes(p.gaps[:1])
	l.flagUplinkOf(p, cu)
}

// denseShare is the fraction of all pairs that must be measured for groups to be evident without further rounds (our choice).
const denseShare = 0.75

// maxUnexplainedShare is the fraction of slow routes between good ports above which slow nodes cannot be the explanation
// (our choice).
const maxUnexplainedShare = 0.2

// isSparse reports whether routes cover fewer than denseShare of all pairs.
func isSparse(routes []route, nodes int) bool {
	pairs := 0
	for i := range routes {
		pairs += stats.Bit(i == 0 || !connects(&routes[i], routes[i-1].a, routes[i-1].b))
	}
	return float64(2*pairs) < denseShare*float64(nodes*(nodes-1))
}

// flagIfTooSparse reports whether too few pairs were measured to tell slow groups from slow nodes: with many
// groups, a healthy node may have had no partner of its own group. If so, it adds one undecided culprit.
func (l *locator) flagIfTooSparse() bool {
	if !l.sparse {
		return false
	}
	fast := l.lv.SlowPair
	st := l.statesByBestRoute(fast)
	unsure := slices.ContainsFunc(l.partitions, func(p *partition) bool { return p.uncertain })
	all, slow := make([]int, l.t.Rails), make([]int, l.t.Rails)
	var vs []float64
	for i := range l.routes {
		r := &l.routes[i]
		if r.value() < fast {
			vs = append(vs, r.value())
		}
		us := l.t.units(Sample{A: r.a, B: r.b, Rail: r.rail, Direction: l.lv.Direction})
		if st[us[0]] == good && st[us[1]] == good {
			all[r.rail]++
			slow[r.rail] += stats.Bit(r.value() < fast && gapOf(l.partitions, r.a, r.b, r.rail) == nil)
		}
	}
	for r := range all {
		unsure = unsure || l.t.Leaf == nil && slow[r] >= minGapPairs && float64(slow[r]) > maxUnexplainedShare*float64(all[r])
	}
	if !unsure || len(vs) == 0 {
		return false
	}
	// A port that stays below the limit is not good, even if it is like the others.
	l.ambiguous, l.state, l.partitions = true, l.statesByBestRoute(l.lv.Slow), nil
	if l.t.canShowUnsteady() { // busbw has measured it, and has let the slow nodes meet
		l.doubtIsolatedPairs()
	}
	l.flagGroupsOrNodes(l.unexplained(unexplainedSlow), median(vs),
		fmt.Sprintf("%d of %d paths are slow, also between nodes that are fast with others: groups of nodes are slow with each other",
			len(vs), len(l.routes)))
	return true
}

// doubtIsolatedPairs withdraws the pass of units that were fast with only one partner, if most have more. Two nodes behind a slow
// uplink are fast with each other.
func (l *locator) doubtIsolatedPairs() {
	courses := l.t.courses(func(s Sample) bool { return s.Direction != l.lv.Direction || s.Value < l.lv.Slow })
	isFast := func(c course) bool { return len(c.fastWith) > 0 }
	if !isMost(sliceutil.Count(courses, func(c course) bool { return c.wasFast() }), sliceutil.Count(courses, isFast)) {
		return
	}
	for u := range courses {
		if l.state[u] == good && !courses[u].wasFast() {
			l.state[u] = unexplainedSlow
		}
	}
}

// statesByBestRoute classifies each unit as good if one of its routes reaches fast GB/s, whoever the partner is.
func (l *locator) statesByBestRoute(fast float64) []state {
	st := make([]state, len(l.t.Nodes)*l.t.Rails*int(numSides))
	for i := range l.routes {
		r := &l.routes[i]
		for _, u := range l.t.units(Sample{A: r.a, B: r.b, Rail: r.rail, Direction: l.lv.Direction}) {
			if st[u] == unmeasured {
				st[u] = unexplainedSlow
			}
			if r.value() >= fast {
				st[u] = good
			}
		}
	}
	return st
}

// possibleLoneMember returns the slow units of node n if n is in no group and is about as slow as the gaps between
// groups. It may then be the only member of its group.
func (l *locator) possibleLoneMember(n int) (us []int) {
	for _, p := range l.partitions {
		if p.group[n] >= 0 {
			continue
		}
		between := slices.Concat(sliceutil.Map(p.gaps, func(g *gap) []float64 { return g.values })...)
		for _, u := range l.unexplained(bad, suspect) {
			if m, r, _ := l.t.splitUnit(u); m == n && (p.rail < 0 || p.rail == r) {
				us = append(us, u)
			}
		}
		if v := median(between); len(us) > 0 && l.medianOf(us) > v*(1-l.lv.margin) && l.medianOf(us) < v*(1+l.lv.margin) {
			return us
		}
		us = nil
	}
	return nil
}

// flagLoneMembers flags the units from possibleLoneMember as undecided.
func (l *locator) flagLoneMembers(us []int) {
	if len(us) > 0 {
		l.flagGroupsOrNodes(us, l.medianOf(us), "as slow with all their partners as the groups are with each other")
	}
}

// flagGroupsOrNodes adds an undecided culprit for units that are either slow or were never paired within their
// group, with the step that would decide.
func (l *locator) flagGroupsOrNodes(us []int, gbps float64, why string) {
	n := len(l.t.Nodes)
	var decide []string
	if l.t.Leaf == nil || slices.Contains(l.t.Leaf, "") {
		decide = append(decide, "list each node's leaf switch (--leaves FILE, or cables.csv of busbw map)")
	}
	if l.sparse {
		decide = append(decide, fmt.Sprintf("measure every pair (--rounds %d)", n-1+n%2))
	}
	if l.t.GPUs {
		decide = []string{"check their connection with nvidia-smi topo -m"}
	}
	cu := Culprit{Kind: Undecided, Verdict: record.Warn, Confidence: record.ConfidenceLow, GBps: gbps, Why: []string{why},
		Decide: cmp.Or(strings.Join(decide, ", or "), "compare their switch, cables and settings with the other nodes'")}
	ns := l.nodesOf(us)
	cu.Nodes = namesOf(l.t.Nodes, ns)
	if len(ns) > 0 {
		cu.Why = append(cu.Why, fmt.Sprintf("%s: either slow, or never paired with a node of their own group",
			listNodes(l.t.Nodes, ns)))
	}
	l.flag(cu, us)
}
