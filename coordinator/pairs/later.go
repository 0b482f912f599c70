package pairs

import (
	"slices"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/straggler"
)

// WithFindingsOf returns r with what a later test of its nodes has found. Each part keeps the worse of its two verdicts.
func (r *Report) WithFindingsOf(later *Report) *Report {
	both := *r
	both.Culprits, both.Good, both.Fabric = slices.Clone(r.Culprits), slices.Clone(r.Good), slices.Clone(r.Fabric)
	for _, c := range later.Culprits {
		if c.Unsteady == nil && !c.wasFaster && !slices.ContainsFunc(r.Culprits, c.repeats) {
			c.wasFaster, c.Why = true, append(slices.Clone(c.Why), "it was faster in the pair stage")
		}
		both.addLaterCulprit(c)
	}
	for _, f := range later.Fabric {
		if f.Node == "" { // the first test has compared the port counts, among more nodes
			both.addLaterFinding(f)
		}
	}
	both.Notes = sliceutil.Distinct(slices.Concat(r.Notes, later.Notes))
	both.SlowTests = sliceutil.Distinct(slices.Concat(r.SlowTests, later.SlowTests))
	return &both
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
	if isKnown || !c.established() {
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
