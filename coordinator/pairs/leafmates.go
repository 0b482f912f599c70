package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A port behind a slow uplink is slow with every partner on another leaf, and the rounds need not give it one on its own. Only such
// a partner tells the uplink from the cable.

// maxLeafMates is the number of nodes that a slow port meets in that search (our choice). It must be fast with two, and one guess
// may be wrong.
const maxLeafMates = minWitnesses + 1

// doubtLeafMates leaves only a warning for slow ports that are fast with each other, however many partners outvote that one.
// Two bad cables are slow with each other too.
func (t *Table) doubtLeafMates(r *Report) {
	isFlagged := map[string]bool{}
	for _, c := range r.Culprits {
		for _, name := range c.Nodes {
			isFlagged[name] = true
		}
	}
	for _, c := range sliceutil.Pointers(r.Culprits) {
		if c.failsWithoutTrial() && t.isFastWithAny(c, isFlagged) {
			c.hasMate = true
			c.weaken("it is fast with another slow node, so the uplink of their leaf can explain it")
		}
	}
}

// HasLeafMate reports whether a slow port or node is fast with another slow node.
func (c *Culprit) HasLeafMate() bool { return c.hasMate }

// isFastWithAny reports whether each slow unit of a port or node has met its limit with one of the partners, and not only through
// noise. A test before the unit's first slow one does not count, because a cable can go bad.
func (t *Table) isFastWithAny(c *Culprit, partners map[string]bool) bool {
	node := slices.Index(t.Nodes, c.Nodes[0])
	wasSlow, wasFastSince := map[int]bool{}, map[int]bool{}
	for _, s := range t.Bandwidth {
		if !c.Covers(t, s) {
			continue
		}
		switch u := t.units(s)[stats.Bit(s.A != node)]; {
		case s.Value < c.Want:
			wasSlow[u] = true
		case wasSlow[u] && partners[t.Nodes[s.A+s.B-node]] && straggler.PairBandwidth.Slow(c.GBps, s.Value):
			wasFastSince[u] = true
		}
	}
	return len(wasSlow) > 0 && len(wasFastSince) == len(wasSlow)
}

// proposeLeafMates pairs each port that would fail with the nodes that are likeliest to be on its leaf. One transfer tries a node,
// and if that is fast, the other slow rails and sides follow.
func (t *Table) proposeLeafMates(r *Report) {
	isFailing := make([]bool, len(t.Nodes))
	failing := sliceutil.Filter(sliceutil.Pointers(r.Culprits), func(c *Culprit) bool { return c.failsWithoutTrial() && !c.likeOthers })
	for _, c := range failing {
		isFailing[slices.Index(t.Nodes, c.Nodes[0])] = true
	}
	for _, c := range failing {
		for _, mate := range t.likelyLeafMates(c, isFailing, t.asSlowButNotPaired(c, r)) {
			probes := t.probesOfCulprit(c, mate)
			isFastWithMate := func(s Sample) bool { return c.Covers(t, s) && (s.A == mate || s.B == mate) && s.Value >= c.Want }
			if !slices.ContainsFunc(t.Bandwidth, isFastWithMate) {
				probes = probes[:1]
			}
			r.Next = append(r.Next, probes...)
		}
	}
	r.dedupProbes(t)
}

// asSlowButNotPaired returns the other nodes that are slow at the rate of c, and fail in the other [Direction] or have found a mate.
// The search for groups has not paired them with it, because that looks at one direction and rail at a time.
func (t *Table) asSlowButNotPaired(c *Culprit, r *Report) (nodes []int) {
	for _, o := range r.Culprits {
		isAsSlow := !straggler.PairBandwidth.Slow(min(c.GBps, o.GBps), max(c.GBps, o.GBps))
		failsOtherwise := o.failsWithoutTrial() && !o.likeOthers && o.Direction != c.Direction
		if (failsOtherwise || o.hasMate) && o.Nodes[0] != c.Nodes[0] && isAsSlow {
			nodes = append(nodes, slices.Index(t.Nodes, o.Nodes[0]))
		}
	}
	return nodes
}

// likelyLeafMates returns the nodes that are alike, or with which a slow port was fast, and then those that were as slow as it with the
// most partners. All are slow with others too. Tests alone do not count, so that the probes do not change the choice.
func (t *Table) likelyLeafMates(c *Culprit, isFailing []bool, alike []int) (mates []int) {
	node := slices.Index(t.Nodes, c.Nodes[0])
	wasFast, slowWith := make([]bool, len(t.Nodes)), make([]map[int]bool, len(t.Nodes))
	for _, s := range t.Bandwidth {
		switch {
		case s.Alone || !c.hasRail(s.Rail):
		case s.A == node || s.B == node:
			wasFast[s.A+s.B-node] = wasFast[s.A+s.B-node] || s.Value >= c.Want && (s.Direction == Both || c.Covers(t, s))
		case !isFailing[s.A] && !isFailing[s.B] && s.Value < c.Want && !straggler.PairBandwidth.Slow(c.GBps, s.Value):
			for _, n := range []int{s.A, s.B} {
				if slowWith[n] == nil {
					slowWith[n] = map[int]bool{}
				}
				slowWith[n][s.A+s.B-n] = true
			}
		}
	}
	rank := func(n int) int {
		if isOnItsLeaf := t.leaf(n) != "" && t.leaf(n) == t.leaf(node); wasFast[n] || isOnItsLeaf || slices.Contains(alike, n) {
			return len(t.Nodes)
		}
		return len(slowWith[n])
	}
	for n := range t.Nodes {
		if len(slowWith[n]) >= minWitnesses || wasFast[n] && isFailing[n] || slices.Contains(alike, n) {
			mates = append(mates, n)
		}
	}
	slices.SortStableFunc(mates, func(a, b int) int { return cmp.Compare(rank(b), rank(a)) })
	return mates[:min(len(mates), maxLeafMates)]
}

// probesOfCulprit returns the measurements of each slow rail and side of a port or node with a partner.
func (t *Table) probesOfCulprit(c *Culprit, partner int) (probes []Probe) {
	node := slices.Index(t.Nodes, c.Nodes[0])
	for rail := range t.Rails {
		if c.hasRail(rail) && c.Side != Receiving {
			probes = append(probes, t.probe(node, partner, rail, c.Direction))
		}
		if c.hasRail(rail) && c.Side != Sending && c.Direction == OneWay {
			probes = append(probes, t.probe(partner, node, rail, OneWay))
		}
	}
	return probes
}
