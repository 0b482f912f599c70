package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/straggler"
)

// The rules of this file correct what the usual rounds have concluded, where the long rounds contradict it.

// withdrawRecovered makes a port or path unsteady that was flagged as always slow, but is mostly fast in the long rounds. It returns
// whether another is fast only in the last of them.
func (t *timeline) withdrawRecovered(r *Report) (isRecovering bool) {
	for _, c := range sliceutil.Pointers(r.Culprits) {
		switch {
		case t.done == 0 || !c.established() || c.GBps <= FailedGBps:
		case c.isInOneNode() || c.Kind == Path:
			isRecovering = t.withdrawIfRecovered(c) || isRecovering
		case c.Kind == All || c.Kind == Leaf:
			t.noteIfRecovered(r, c)
		}
	}
	return isRecovering
}

func (t *timeline) withdrawIfRecovered(c *Culprit) (isRecovering bool) {
	covers := func(s Sample) bool { return c.Covers(t.Table, s) && (c.Kind != Path || c.hasBothEnds(t.Table, s)) }
	long := t.long.of(t.nodeOf(c), covers)
	if len(long) == 0 {
		return false
	}
	gbps := stats.Median(valuesOf(long))
	if !t.showsRecovery(c, gbps) {
		return t.showsRecovery(c, stats.Median(valuesOf(window{LongPartners, t.done}.of(long))))
	}
	isSlow := func(s Sample) bool { return straggler.SinglePair.Slow(s.Value, gbps) || s.Value < (c.GBps+gbps)/2 }
	all := append(t.usual.of(t.nodeOf(c), covers), long...)
	c.Unsteady = &Dips{Slow: sliceutil.Count(all, isSlow), Tests: len(all)}
	c.Unsteady.Past = t.done >= MaxLongRounds && !slices.ContainsFunc(long, isSlow)
	c.Verdict, c.Confidence, c.Steady = record.Warn, record.ConfidenceMedium, false
	c.Why = append(c.Why, "not confirmed: it reached "+formatGBps(gbps)+" in the long rounds")
	return false
}

// showsRecovery reports whether a bandwidth of the long rounds clears c. Long tests can be faster for all pairs, so after a
// small gain it must also keep up with them.
func (t *timeline) showsRecovery(c *Culprit, gbps float64) bool {
	peers, hasPeers := t.longMedianWithout(c)
	keepsUp := !c.likeOthers && hasPeers && !straggler.PairBandwidth.Slow(gbps, peers)
	return gbps >= c.Want && (keepsUp || straggler.SinglePair.Slow(c.GBps, gbps))
}

// noteIfRecovered rules out a constant cause for a shared part that is fast in the long rounds. Its verdict stays, because its
// slow spell may have hidden a slow port.
func (t *timeline) noteIfRecovered(r *Report, c *Culprit) {
	long := sliceutil.Filter(t.Long, func(s Sample) bool { return c.Covers(t.Table, s) })
	if gbps := median(valuesOf(long)); gbps >= c.Want && straggler.SinglePair.Slow(c.GBps, gbps) {
		c.wasFaster, r.slowLater = true, true
		c.Why = append(c.Why, "it reached "+formatGBps(gbps)+" in the long rounds")
	}
}

// clearPartners withdraws a doubt about several nodes if a confirmed unsteady port is among them, and the others pass without it.
func (t *timeline) clearPartners(r *Report, l Limits) {
	confirmed := sliceutil.Filter(r.Culprits, func(c Culprit) bool { return c.Unsteady != nil && c.Verdict == record.Fail })
	isConfirmed := func(node string) bool {
		return slices.ContainsFunc(confirmed, func(c Culprit) bool { return c.Nodes[0] == node })
	}
	mayBeExplained := func(c Culprit) bool {
		return c.Kind == Undecided && c.GBps > FailedGBps && slices.ContainsFunc(c.Nodes, isConfirmed)
	}
	if !slices.ContainsFunc(r.Culprits, mayBeExplained) {
		return
	}
	view := *cmp.Or(r.judged, t.Table)
	view.Bandwidth = sliceutil.Filter(view.Bandwidth, func(s Sample) bool {
		return !slices.ContainsFunc(confirmed, func(c Culprit) bool { return c.touches(t.Table, s) })
	})
	good := view.judge(l).Good
	var cleared []string
	r.Culprits = slices.DeleteFunc(r.Culprits, func(c Culprit) bool {
		isDecided := func(node string) bool { return isConfirmed(node) || slices.Contains(good, node) }
		if !mayBeExplained(c) || !sliceutil.All(c.Nodes, isDecided) {
			return false
		}
		cleared = append(cleared, c.Nodes...)
		return true
	})
	r.Good = sliceutil.Filter(t.Nodes, func(node string) bool {
		isImplicated := slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.implicates(node) })
		return slices.Contains(r.Good, node) || slices.Contains(cleared, node) && !isImplicated
	})
}
