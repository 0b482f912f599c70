package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/stats/straggler"
)

// This file holds exceptions that each serve one kind of saved input. Do not add more unless a tool's normal output
// needs it.

// downgradeKnownPatterns makes culprits inconclusive that p2pBandwidthLatencyTest also shows on healthy machines.
func (t *Table) downgradeKnownPatterns(r *Report) {
	for i := range r.Culprits {
		c := &r.Culprits[i]
		share := c.GBps / r.Levels[0].Typical
		switch p := t.Platform; {
		case t.Test == StagedCopy && c.Kind == Path && !straggler.StagedCopy.Slow(c.GBps, r.Levels[0].Typical):
			r.Doubt = "copies through host memory are slower between GPUs that share a PCIe switch"
		case t.Test == BidirectionalCopy && p != nil && p.dip.minShare > 0 && share > p.dip.minShare:
			r.Doubt = "this test can be 20 % slower on some healthy " + p.Name + " GPUs; use the unidirectional matrix"
			c.Why = append(c.Why, "a known pattern of this platform: "+p.dip.source)
		default:
			continue
		}
		c.downgrade(r.Doubt)
	}
}

// isTwoPairsOfNodes reports whether t holds saved samples of four nodes that form two pairs: equally fast within
// the pairs, equally and clearly slower between them. Chance does not produce that. Example: four nodes on two
// switches.
func (t *Table) isTwoPairsOfNodes() bool {
	if !t.Saved || t.GPUs || t.OneMachine || len(t.Nodes) != 4 || t.Rails != 1 {
		return false
	}
	s := slices.SortedFunc(slices.Values(t.Bandwidth), func(a, b Sample) int { return cmp.Compare(b.Value, a.Value) })
	met := map[indexPair]bool{}
	for _, x := range s {
		met[pairOf(x.A, x.B)] = true
		best, worst := s[0], s[len(s)-1]
		inside := (x.A == best.A || x.A == best.B) == (x.B == best.A || x.B == best.B)
		maxAcross := min((1+straggler.PairBandwidth.Margin())*worst.Value, straggler.SinglePair.Limit(best.Value))
		if inside && straggler.PairBandwidth.Slow(x.Value, best.Value) || !inside && x.Value > maxAcross {
			return false
		}
	}
	return len(met) == 6
}
