package pairs

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// WithFindingsOf returns r with what a later test of its nodes has found. Each part keeps the worse of its two verdicts.
func (r *Report) WithFindingsOf(later *Report) *Report {
	both := *r
	both.Culprits, both.Cleared, both.Fabric = slices.Clone(r.Culprits), slices.Clone(r.Cleared), slices.Clone(r.Fabric)
	for _, c := range later.Culprits {
		if c.Unsteady == nil && !c.wasFaster && !slices.ContainsFunc(r.Culprits, c.repeats) {
			c.wasFaster, c.Why = true, append(slices.Clone(c.Why), "it was faster in the pair stage")
		}
		if c.wasFaster && c.failsWithoutTrial() && r.HasSlowLinks() {
			c.weaken(slowLinksExplain)
		}
		both.addLaterCulprit(c)
		covers := func(lv Level) bool { return lv.Covers(&c) }
		if !slices.ContainsFunc(both.Levels, covers) { // a culprit is described against its level
			both.Levels = slices.Concat(both.Levels, sliceutil.Filter(later.Levels, covers))
		}
	}
	for _, node := range later.Good() { // an unsteady port may have explained the doubt about it
		implicates := func(c Culprit) bool { return c.implicates(node) }
		if slices.ContainsFunc(r.Culprits, implicates) && !slices.ContainsFunc(both.Culprits, implicates) {
			both.Cleared = textfmt.AppendUnique(both.Cleared, node)
		}
	}
	for _, f := range later.Fabric {
		if f.Node == "" { // the first test has compared the port counts, among more nodes
			both.addLaterFinding(f)
		}
	}
	both.Notes = sliceutil.Distinct(slices.Concat(r.Notes, later.Notes))
	both.SlowTests = sliceutil.Distinct(slices.Concat(r.SlowTests, later.SlowTests))
	both.HoldBusy(later.Busy)
	return &both
}

const slowLinksExplain = "slow links between switches can explain it"

// failsWithoutTrial reports whether a port or node fails only for being slow, without a control that was fast meanwhile.
func (c *Culprit) failsWithoutTrial() bool {
	return c.isInOneNode() && c.Verdict == record.Fail && c.Unsteady == nil && c.GBps > FailedGBps
}

// HasSlowLinks reports whether anything outside one node is slow, which can make a healthy node slow in a later test. A limit that
// lies among the healthy pairs does not count. An oversubscription counts only if it fails, because later tests allow for it.
func (r *Report) HasSlowLinks() bool {
	isSlowLink := func(c Culprit) bool {
		healthy := c.Want
		if i := slices.IndexFunc(r.Levels, func(lv Level) bool { return lv.Covers(&c) }); i >= 0 {
			healthy = max(healthy, r.Levels[i].Typical)
		}
		return !c.isInOneNode() && straggler.PairBandwidth.Slow(c.GBps, healthy)
	}
	failsSet := func(f record.Finding) bool { return f.Verdict == record.Fail && f.Node == "" }
	return slices.ContainsFunc(r.Culprits, isSlowLink) || slices.ContainsFunc(r.Fabric, failsSet)
}

// WasFaster reports whether the part was faster in other pair tests. For a port, those were earlier.
func (c *Culprit) WasFaster() bool { return c.wasFaster }

func (c *Culprit) isSamePart(other Culprit) bool {
	return other.Subject() == c.Subject() && (c.Kind != Undecided || slices.Equal(c.Nodes, other.Nodes)) // its subject may name none
}

// repeats reports whether c can be an earlier fault that has not become worse.
func (c *Culprit) repeats(earlier Culprit) bool {
	overlaps := c.isSamePart(earlier) || c.includes(&earlier) || earlier.includes(c)
	return overlaps && !straggler.SinglePair.Slow(c.GBps, earlier.GBps)
}

func (r *Report) addLaterCulprit(c Culprit) {
	if c.Unsteady != nil {
		r.replaceWith(c)
		return
	}
	isKnown := slices.ContainsFunc(r.Culprits, func(o Culprit) bool {
		return c.isSamePart(o) && c.repeats(o) && !isWorse(c.Verdict, o.Verdict)
	})
	if isKnown || !c.established() && !c.isUnconfirmed {
		return
	}
	r.slowLater = true
	r.Culprits = slices.DeleteFunc(r.Culprits, func(o Culprit) bool { return c.isSamePart(o) && !isWorse(o.Verdict, c.Verdict) })
	c.Try = nil // its probes are those of the later table
	if c.isInOneNode() && c.Verdict == record.Fail {
		r.replaceWith(c)
	} else {
		r.add(c)
	}
}

func (r *Report) addLaterFinding(f record.Finding) {
	isSame := func(o record.Finding) bool { return o.ID == f.ID && o.Node == f.Node }
	if isWorse(f.Verdict, record.Worst(sliceutil.Filter(r.Fabric, isSame))) {
		r.slowLater = true
		f.Got = "after the pair stage, " + f.Got
		if f.ID == findingid.Oversubscription {
			f.Remedy = "rule out other traffic; " + f.Remedy
		}
		r.Fabric = append(slices.DeleteFunc(r.Fabric, isSame), f)
	}
}

// isWorse reports whether later is a warning or a failure, and more severe than first.
func isWorse(later, first record.Verdict) bool {
	return (later == record.Fail || later == record.Warn) && first != later && first != record.Fail
}

func (c *Culprit) hasRail(rail int) bool { return c.Rails == nil || slices.Contains(c.Rails, rail) }

func (c *Culprit) isInOneNode() bool { return len(c.Nodes) == 1 && (c.Kind == Port || c.Kind == Node) }

// hasRailsOf reports whether all rails of other are among those of c.
func (c *Culprit) hasRailsOf(other *Culprit) bool {
	return c.Rails == nil || other.Rails != nil && sliceutil.All(other.Rails, c.hasRail)
}

// includes reports whether c is a node or port that has an end of other.
func (c *Culprit) includes(other *Culprit) bool {
	return c.isInOneNode() && slices.Contains(other.Nodes, c.Nodes[0]) && c.hasRailsOf(other)
}

// explains reports whether other is what the rules for constant faults make of a slow spell of c.
func (c *Culprit) explains(other *Culprit) bool {
	isSmall := other.isInOneNode() || other.Kind == Path || other.Kind == Undecided && len(other.Nodes) <= 2
	hasItsNodes := sliceutil.All(c.Nodes, func(node string) bool { return slices.Contains(other.Nodes, node) })
	return isSmall && hasItsNodes && c.hasRailsOf(other) && other.GBps > FailedGBps
}

// replaceWith adds c in the place of the culprits that it explains. A warning replaces no failure.
func (r *Report) replaceWith(c Culprit) {
	r.Culprits = slices.DeleteFunc(r.Culprits, func(o Culprit) bool {
		return c.explains(&o) && (c.Verdict == record.Fail || o.Verdict != record.Fail)
	})
	r.add(c)
}

func (r *Report) add(c Culprit) {
	r.Culprits = append(r.Culprits, c)
	r.sortCulprits()
}
