package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
)

// A port behind a slow uplink is slow with every partner on another leaf, and the rounds need not give it one on its own. Only such
// a partner tells the uplink from the cable.

// maxLeafMates is the number of nodes that a slow port meets in that search (our choice). It must be fast with two, and one guess
// may be wrong.
const maxLeafMates = minWitnesses + 1

// proposeLeafMates pairs each port that would fail with the nodes that are likeliest to be on its leaf. One transfer tries a node,
// and if that is fast, the other slow rails and sides follow.
func (t *Table) proposeLeafMates(r *Report) {
	isFailing := make([]bool, len(t.Nodes))
	failing := sliceutil.Filter(sliceutil.Pointers(r.Culprits), func(c *Culprit) bool { return c.failsWithoutTrial() && !c.likeOthers })
	for _, c := range failing {
		isFailing[slices.Index(t.Nodes, c.Nodes[0])] = true
	}
	for _, c := range failing {
		for _, mate := range t.likelyLeafMates(c, isFailing) {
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

// likelyLeafMates returns the nodes with which a slow port was fast, and then those that were as slow as it with the most
// partners. It returns none if no other pairs were slow. Tests alone do not count, so that the probes do not change the choice.
func (t *Table) likelyLeafMates(c *Culprit, isFailing []bool) (mates []int) {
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
		if isOnItsLeaf := t.leaf(n) != "" && t.leaf(n) == t.leaf(node); wasFast[n] || isOnItsLeaf {
			return len(t.Nodes)
		}
		return len(slowWith[n])
	}
	for n := range t.Nodes {
		if len(slowWith[n]) >= minWitnesses {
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
