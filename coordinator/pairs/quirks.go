package pairs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/stats"
	"busbw/reports/straggler"
)

// This file holds exceptions that each serve one kind of saved input. Do not add more unless a tool's normal output
// needs it.

// onlyMildSlowdowns reports whether t holds saved samples without a limit or leaves, none of which is clearly slow.
// It also returns the number of samples that are not slow at all.
func (t *Table) onlyMildSlowdowns(r *Report) (fast int, ok bool) {
	if !t.Saved || t.GPUs || t.Leaf != nil || len(r.Levels) != 1 || r.Levels[0].Absolute > 0 {
		return 0, false
	}
	for _, s := range t.Bandwidth {
		if straggler.SinglePair.Slow(s.Value, r.Levels[0].Typical) {
			return 0, false
		}
		fast += stats.Bit(!straggler.PairBandwidth.Slow(s.Value, r.Levels[0].Typical))
	}
	return fast, true
}

// downgradeAll makes every culprit inconclusive.
func (r *Report) downgradeAll(why string) {
	for i := range r.Culprits {
		r.Culprits[i].downgrade(why)
		r.Doubt = why
	}
}

// downgradeIfFewAreFaster makes r inconclusive if its level rests on a few pairs that are slightly faster than the
// rest. Example: all pairs of a cluster in which only neighbors share a switch.
func (t *Table) downgradeIfFewAreFaster(r *Report) {
	if fast, ok := t.onlyMildSlowdowns(r); ok && 5*fast < len(t.Bandwidth) {
		r.downgradeAll(fmt.Sprintf("only %d of %d pairs are slightly faster: they may share a switch, or have run alone",
			fast, len(t.Bandwidth)))
	}
}

// DowngradeIfBimodal makes r inconclusive if its slowdowns are all mild and the table other shows two levels too.
// other must be the same operation on the same nodes with another rank count; its is its report. Example: a CSV file
// of nccl-tests runs with 1 and with 8 GPUs per node.
func (t *Table) DowngradeIfBimodal(r *Report, other *Table, its *Report) {
	op := func(t *Table) string { name, _, _ := strings.Cut(t.Title, " "); return name }
	if !r.Found() || t.Title == other.Title || op(t) != op(other) ||
		!slices.Equal(slices.Sorted(slices.Values(t.Nodes)), slices.Sorted(slices.Values(other.Nodes))) {
		return
	}
	_, small := t.onlyMildSlowdowns(r)
	if fast, ok := other.onlyMildSlowdowns(its); small && ok && 5*fast < len(other.Bandwidth) {
		r.downgradeAll(fmt.Sprintf(
			"in %q most pairs are also slightly below the best: two levels may be normal here; set a limit with --min", other.Title))
	}
}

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
