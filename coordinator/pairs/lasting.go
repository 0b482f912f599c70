package pairs

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
)

// Dips need peers that stay fast. The rules of this file compare each transfer of the long rounds with its own first test, so they
// also see a loss of a whole rail, or of the only pair, and a loss that is too small for a dip.

// LastingRounds is the number of long rounds in which the tests of every transfer outlast a minute of other load.
const LastingRounds = burstRounds + LongPartners

// These shares are our choice.
const (
	maxSlowShare   = 0.1  // share of a rail's long tests that collisions of routes can slow
	minMissShare   = 0.75 // share of a transfer's tests below the limit that rules out noise
	sharedShare    = 0.6  // share of its first bandwidth that a transfer keeps on a healthy shared link
	collapsedShare = 0.25 // share of its first bandwidth that a transfer keeps in a bad collision
)

// SharedSlowdownRemedy is what to do if many pairs become slow.
const SharedSlowdownRemedy = "rule out other traffic on the network; " +
	"watch the ports' pause and error counters and their temperatures under load"

// A longTransfer is a transfer that the long rounds repeat.
type longTransfer struct {
	first Sample // of the usual rounds, beside the same pairs
	long  []Sample
	want  float64 // GB/s below which it is slow
	limit float64 // see Level.Absolute

	isShared bool // a link that it shares with those pairs may slow it, so it is compared only with itself
}

// isSlow reports whether a bandwidth is clearly below that of the first test.
func (x longTransfer) isSlow(gbps float64) bool {
	return gbps < x.want && straggler.SinglePair.Slow(gbps, x.first.Value)
}

func (t *Table) longTransfers(r *Report) (transfers []longTransfer) {
	if len(t.Long) == 0 {
		return nil
	}
	repeats := sliceutil.GroupBy(t.Long, t.units)
	usual := map[[2]int][]Sample{}
	for _, long := range repeats {
		usual[t.units(long[0])] = nil
	}
	for _, s := range t.Bandwidth {
		if earlier, ok := usual[t.units(s)]; ok {
			usual[t.units(s)] = append(earlier, s)
		}
	}
	for _, long := range repeats {
		earlier := usual[t.units(long[0])]
		level := slices.IndexFunc(r.Levels, func(lv Level) bool { return lv.Direction == long[0].Direction && lv.HasRail(long[0].Rail) })
		if len(earlier) == 0 || level < 0 {
			continue
		}
		x := longTransfer{first: earlier[0], long: long, want: r.Levels[level].Slow, limit: r.Levels[level].Absolute}
		if typical := median(valuesOf(long)); r.Sharing == nil && typical >= x.want && straggler.SinglePair.Slow(x.first.Value, typical) {
			x.first.Value = typical // that test fell into a slow spell
		}
		wasFasterAlone := r.Sharing != nil || straggler.PairBandwidth.Slow(x.first.Value, slices.Max(valuesOf(earlier)))
		if x.first.Value < x.want && wasFasterAlone && t.hasPeersOnRail() {
			x.want, x.limit, x.isShared = sharedShare*x.first.Value, 0, true
		}
		transfers = append(transfers, x)
	}
	return transfers
}

// A window is the last rounds of those that are done.
type window struct{ last, done int }

// of returns the window's part of samples that are spread evenly over the long rounds.
func (w window) of(long []Sample) []Sample { return long[len(long)*max(0, w.done-w.last)/w.done:] }

// best returns the highest bandwidth of a transfer in the window.
func (w window) best(x longTransfer) float64 { return slices.Max(valuesOf(w.of(x.long))) }

func (w window) evidence() string {
	return fmt.Sprintf("slow throughout the last %d long rounds", w.last)
}

func (w window) isSlow(x longTransfer) bool { return w.best(x) < x.want }

// hasSlowed reports whether a transfer is slow throughout the window, and slower than at first.
func (w window) hasSlowed(x longTransfer) bool {
	return w.done >= w.last && w.isSlow(x) && straggler.PairBandwidth.Slow(w.best(x), x.first.Value)
}

// flagSlowdowns reports what has become slow in the long rounds, and stayed so.
func (t *timeline) flagSlowdowns(r *Report, l Limits, transfers []longTransfer) {
	if w := (window{LastingRounds, t.done}); w.done >= w.last {
		t.flagLasting(r, l, transfers, w)
		t.flagUnlocated(r, transfers, w)
	}
}

// warnOfSlowTests reports the slow long tests that no culprit explains.
func (t *timeline) warnOfSlowTests(r *Report, transfers []longTransfer) {
	if t.done == 0 {
		return
	}
	if f := cmp.Or(t.oftenSlow(r, transfers), t.belowLimit(r, transfers, window{LastingRounds, t.done})); f != nil {
		r.Fabric, r.slowLater = append(r.Fabric, *f), true
	}
}

// flagLasting applies the rules for constant faults to the best that each transfer has reached in the window.
func (t *timeline) flagLasting(r *Report, l Limits, transfers []longTransfer, w window) {
	view := *t.Table
	view.Bandwidth, view.Long, view.Latency, view.uncontended = nil, nil, nil, true
	var slowed []Sample
	for _, x := range transfers {
		s := x.first
		if s.Value = w.best(x); w.hasSlowed(x) {
			slowed = append(slowed, s)
		}
		if !x.isShared {
			view.Bandwidth = append(view.Bandwidth, s)
		}
	}
	if len(slowed) == 0 || len(view.Bandwidth) == 0 {
		return
	}
	for _, c := range view.judge(l).Culprits {
		isUnchanged := len(c.Nodes) > 0 && !slices.ContainsFunc(slowed, func(s Sample) bool { return c.touches(t.Table, s) })
		if isUnchanged || c.isInOneNode() && !t.hasLostMore(&c, transfers, w) {
			continue
		}
		// If other pairs of its rail have slowed too, all of its few partners may be behind one uplink.
		isOtherPair := func(s Sample) bool { return c.hasRail(s.Rail) && !c.touches(t.Table, s) }
		if mayBeShared := c.isInOneNode() && slices.ContainsFunc(slowed, isOtherPair); mayBeShared || !c.established() {
			c.Verdict, c.Confidence = record.Warn, record.ConfidenceMedium
		}
		c.wasFaster = true
		c.Why = append(c.Why, w.evidence())
		t.withdrawFirstSigns(r, &c)
		r.addLaterCulprit(c)
	}
}

// hasLostMore reports whether the transfers of c that have slowed keep clearly less of their first bandwidth than the others.
// A small loss of all pairs would otherwise fail the node that is nearest to a threshold.
func (t *Table) hasLostMore(c *Culprit, transfers []longTransfer, w window) bool {
	var own, others []float64
	for _, x := range transfers {
		if kept := w.best(x) / x.first.Value; !c.touches(t, x.first) {
			others = append(others, kept)
		} else if w.hasSlowed(x) {
			own = append(own, kept)
		}
	}
	return straggler.PairBandwidth.Slow(median(own), median(others))
}

// withdrawFirstSigns removes the ports that were only the first to show the loss of a shared part. They are on it, have its
// bandwidth, and were not slow while it was still fast.
func (t *timeline) withdrawFirstSigns(r *Report, shared *Culprit) {
	if shared.Kind != All && shared.Kind != Leaf {
		return
	}
	lastFast := t.lastFastTest(shared)
	r.Culprits = slices.DeleteFunc(r.Culprits, func(c Culprit) bool {
		isOnIt := c.isInOneNode() && shared.hasRailsOf(&c) && (shared.Kind == All || slices.Contains(shared.Nodes, c.Nodes[0]))
		if !isOnIt || straggler.PairBandwidth.Slow(min(shared.GBps, c.GBps), max(shared.GBps, c.GBps)) {
			return false
		}
		wasSlowBefore := func(s Sample) bool { return s.Test <= lastFast && s.Value < c.Want && c.Covers(t.Table, s) }
		return len(t.usual.of(t.nodeOf(&c), wasSlowBefore))+len(t.long.of(t.nodeOf(&c), wasSlowBefore)) < minWitnesses
	})
}

// lastFastTest returns the last test in which at least half of the pairs of c were clearly faster than it is now, or 0.
func (t *Table) lastFastTest(c *Culprit) (last int) {
	for _, samples := range [][]Sample{t.Bandwidth, t.Long} {
		own := sliceutil.Filter(samples, func(s Sample) bool { return c.Covers(t, s) })
		for _, test := range sliceutil.Runs(own, func(a, b Sample) bool { return a.Test == b.Test }) {
			if straggler.PairBandwidth.Slow(c.GBps, straggler.PairBandwidth.Typical(valuesOf(test))) {
				last = max(last, test[0].Test)
			}
		}
	}
	return last
}

// flagUnlocated suspects the ends of the transfers that have lost much, but whose few pairs do not show where.
func (t *Table) flagUnlocated(r *Report, transfers []longTransfer, w window) {
	left := sliceutil.Filter(transfers, func(x longTransfer) bool {
		return w.hasSlowed(x) && straggler.SinglePair.Slow(w.best(x), x.first.Value) && !r.hasCulpritFor(t, x.first, w.best(x))
	})
	if len(left) == 0 {
		return
	}
	var ends []string
	for _, x := range left {
		ends = append(ends, t.Nodes[x.first.A], t.Nodes[x.first.B])
	}
	slices.Sort(ends)
	r.addLaterCulprit(Culprit{
		Kind: Undecided, Nodes: slices.Compact(ends), Verdict: record.Warn, Confidence: record.ConfidenceLow, wasFaster: true,
		Direction: left[0].first.Direction, GBps: w.best(left[0]), Want: left[0].want,
		Why: []string{w.evidence()}, Decide: SharedSlowdownRemedy,
	})
}

// hasCulpritFor reports whether the report already says that a transfer has only gbps. A warning does not if it is about a
// clearly higher bandwidth, or the past.
func (r *Report) hasCulpritFor(t *Table, s Sample, gbps float64) bool {
	return slices.ContainsFunc(r.Culprits, func(c Culprit) bool {
		isAsSlow := c.Verdict == record.Warn && !c.IsPast() && !straggler.SinglePair.Slow(gbps, c.GBps)
		switch {
		case c.Verdict != record.Fail && !isAsSlow:
			return false
		case c.Kind == Uplink: // it lists no nodes
			return c.Verdict == record.Fail && c.hasRail(s.Rail)
		case c.Kind == Path:
			return c.hasRail(s.Rail) && c.hasBothEnds(t, s)
		}
		return c.touches(t, s)
	})
}

func (c *Culprit) hasRail(rail int) bool { return c.Rails == nil || slices.Contains(c.Rails, rail) }

func (c *Culprit) hasBothEnds(t *Table, s Sample) bool {
	return slices.Contains(c.Nodes, t.Nodes[s.A]) && slices.Contains(c.Nodes, t.Nodes[s.B])
}

// touches is like Covers, but for any direction.
func (c *Culprit) touches(t *Table, s Sample) bool {
	return c.hasRail(s.Rail) && (c.Kind == All || slices.Contains(c.Nodes, t.Nodes[s.A]) || slices.Contains(c.Nodes, t.Nodes[s.B]))
}

// isSlowingDown reports whether a part that has not failed is slow now, but not for long enough to judge it. That is a port in its
// last test with each partner, or a transfer in its last three, which random collisions rarely are, or one that has collapsed.
func (t *timeline) isSlowingDown(r *Report, transfers []longTransfer) bool {
	if t.done == 0 {
		return false
	}
	last, lastThree, lasting := window{LongPartners, t.done}, window{3 * LongPartners, t.done}, window{LastingRounds, t.done}
	failed := sliceutil.Filter(r.Culprits, func(c Culprit) bool { return c.Verdict == record.Fail && c.isInOneNode() && !c.likeOthers })
	isFast := map[int]bool{} // by unit
	for _, x := range transfers {
		for _, u := range t.units(x.first) {
			isFast[u] = isFast[u] || !last.isSlow(x)
		}
	}
	return slices.ContainsFunc(transfers, func(x longTransfer) bool {
		hasCollapsed := x.long[len(x.long)-1].Value < collapsedShare*x.first.Value
		if !hasCollapsed && !last.hasSlowed(x) || lasting.hasSlowed(x) {
			return false
		}
		ends := t.units(x.first)
		hasFailed := slices.ContainsFunc(failed, func(c Culprit) bool { return c.touches(t.Table, x.first) })
		hasSlowEnd := !isFast[ends[0]] || !isFast[ends[1]]
		return !hasFailed && (hasCollapsed || hasSlowEnd || lastThree.hasSlowed(x))
	})
}

// oftenSlow returns a warning about the rails with many slow tests that no culprit explains, or nil. Other load would look the same.
func (t *Table) oftenSlow(r *Report, transfers []longTransfer) *record.Finding {
	slow, tests := make([][]float64, t.Rails), make([]int, t.Rails)
	for _, x := range transfers {
		rail, gbps := x.first.Rail, sliceutil.Filter(valuesOf(x.long), x.isSlow)
		if len(gbps) > 0 && !r.hasCulpritFor(t, x.first, median(gbps)) {
			slow[rail] = append(slow[rail], gbps...)
		} else if r.hasFlaggedEnd(t, x.first) {
			continue // its tests say nothing about the rest of the rail
		}
		tests[rail] += len(x.long)
	}
	var rails []int
	var gbps []float64
	var count Dips
	for rail := range t.Rails {
		if float64(len(slow[rail])) > maxSlowShare*float64(tests[rail]) {
			rails, gbps = append(rails, rail), append(gbps, slow[rail]...)
			count.Slow, count.Tests = len(gbps), count.Tests+tests[rail]
		}
	}
	if rails == nil {
		return nil
	}
	subject := "pairs"
	if len(rails) < t.Rails {
		subject += " of rail " + formatInts(rails)
	}
	return &record.Finding{ID: findingid.Pairs, Verdict: record.Warn, Subject: subject, Remedy: SharedSlowdownRemedy,
		Got:  fmt.Sprintf("about %s %s", formatGBps(median(gbps)), &count),
		Want: fmt.Sprintf("a loss of over %g %% in at most %g %% of the tests", 100*straggler.SinglePair.Margin(), 100*maxSlowShare)}
}

// belowLimit returns a warning about the transfers that have fallen below the limit by too little to blame a part, or nil.
func (t *Table) belowLimit(r *Report, transfers []longTransfer, w window) *record.Finding {
	gbps := func(x longTransfer) float64 { return median(valuesOf(w.of(x.long))) }
	below := sliceutil.Filter(transfers, func(x longTransfer) bool {
		tests := w.of(x.long)
		misses := sliceutil.Count(tests, func(s Sample) bool { return s.Value < x.limit })
		staysBelow := len(tests) >= minWitnesses && float64(misses) >= minMissShare*float64(len(tests))
		return staysBelow && !r.hasCulpritFor(t, x.first, gbps(x))
	})
	if len(below) == 0 {
		return nil
	}
	worst := slices.MinFunc(below, func(a, b longTransfer) int { return cmp.Compare(gbps(a)/a.limit, gbps(b)/b.limit) })
	got, want := formatDistinct(gbps(worst), worst.limit)
	return &record.Finding{ID: findingid.Pairs, Verdict: record.Warn, Remedy: SharedSlowdownRemedy, Want: "at least " + want,
		Subject: fmt.Sprintf("%d of %d transfers of the long rounds", len(below), len(transfers)),
		Got: fmt.Sprintf("down to %s between %s and %s on %s",
			got, t.Nodes[worst.first.A], t.Nodes[worst.first.B], RailName(worst.first.Rail))}
}
