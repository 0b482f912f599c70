package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats/straggler"
)

// Among three or four nodes, one node takes part in half of the pairs or more. If it is slow, a median or a robust
// deviation of all pairs takes it for noise. Its pairs are therefore compared with the rest. Without a limit, the node
// gets a warning if its pairs are below the others:
//   - by 30 % or more;
//   - by 15 % or more, if its values agree within 3 %, as do the others (39.0, 39.2 and 39.5 GB/s against 48);
//   - by less, if the others have five or more values.
//
// Otherwise it is unknown. If the others have only one value, as in a table of three nodes, so is any gap under 90 %.
// Between two nodes, the same rules compare the slowest rails with the others.

// slowNodeSplit divides the bandwidths of a small set into those of its slowest node or rails, and the rest.
type slowNodeSplit struct{ own, others []float64 }

// splitSlowNode returns the split if one node is clearly slower with every partner than the others are with each
// other. The table must have samples of direction w.
func (t *Table) splitSlowNode(w Direction) (slowNodeSplit, bool) {
	routes := t.routes(w)
	slowest := slices.MinFunc(routes, func(a, b route) int { return cmp.Compare(a.value(), b.value()) })
	for _, node := range []int{slowest.a, slowest.b} {
		var s slowNodeSplit
		partners := map[indexPair]bool{}
		for _, r := range routes {
			if r.a == node || r.b == node {
				s.own = append(s.own, r.value())
				partners[pairOf(r.a, r.b)] = true
			} else {
				s.others = append(s.others, r.value())
			}
		}
		if len(partners) > 1 && len(s.others) > 0 && s.hasTwoLevels() {
			return s, true
		}
	}
	return slowNodeSplit{}, false
}

// hasOnlyRailsAsPeers reports whether a port can be compared with nothing but the other ports of the same two nodes.
func (t *Table) hasOnlyRailsAsPeers() bool { return len(t.Nodes) == 2 && t.Ports() > 1 }

// splitSlowRails returns the split if up to half of the rails are clearly slower than the others.
func (t *Table) splitSlowRails(w Direction) (slowNodeSplit, bool) {
	var rails [][]float64
	for _, routes := range sliceutil.GroupBy(t.routes(w), func(r route) int { return r.rail }) {
		rails = append(rails, valuesFrom(routes, 0))
	}
	slices.SortFunc(rails, func(a, b []float64) int { return cmp.Compare(slices.Max(a), slices.Max(b)) })
	for n := len(rails) / 2; n > 0; n-- {
		if s := (slowNodeSplit{own: slices.Concat(rails[:n]...), others: slices.Concat(rails[n:]...)}); s.hasTwoLevels() {
			return s, true
		}
	}
	return slowNodeSplit{}, false
}

// hasTwoLevels reports whether the gap between the node and the others is wide against their noise.
func (s slowNodeSplit) hasTwoLevels() bool {
	best, typical := slices.Max(s.own), median(s.others)
	gap := slices.Min(s.others) - best
	switch {
	case !straggler.PairBandwidth.Slow(best, typical):
		return false
	case straggler.PairBandwidth.NoisyMargin(stdDev(s.others, typical)/typical) > maxTrustedMargin:
		return false // the others form no level
	case s.isSevere(), s.isFar() && len(s.others) > 1 && isSteady(s.others):
		return true // however much the node's own values vary
	}
	return standsApart(gap, typical, s.others) && standsApart(gap, typical, s.own)
}

// couldBeChance reports whether healthy, noisy nodes show such a split now and then.
func (s slowNodeSplit) couldBeChance() bool {
	switch {
	case s.isSevere(), len(s.others) >= minSamples:
		return false
	case len(s.others) == 1:
		return true
	case isSteady(s.own) && isSteady(s.others):
		return !straggler.SinglePair.Slow(slices.Max(s.own), slices.Min(s.others))
	}
	return !s.isFar()
}

func (s slowNodeSplit) isFar() bool {
	return straggler.SmallSet.Slow(slices.Max(s.own), slices.Min(s.others))
}

func (s slowNodeSplit) isSevere() bool { return slices.Max(s.own) < severeShare*slices.Min(s.others) }

// steadySpread is the ratio of the highest to the lowest of some bandwidths below which they count as equal (our choice).
const steadySpread = 1.03

// isSteady reports whether the values are nearly equal.
func isSteady(v []float64) bool { return slices.Max(v) < steadySpread*slices.Min(v) }
