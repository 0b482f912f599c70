package pairs

import (
	"slices"

	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

// WithFindingsOf returns r with what a later test of its nodes has found. Each part keeps the worse of its two verdicts.
func (r *Report) WithFindingsOf(later *Report) *Report {
	both := *r
	both.Culprits, both.Good, both.Fabric = slices.Clone(r.Culprits), slices.Clone(r.Good), slices.Clone(r.Fabric)
	for _, c := range later.Culprits {
		c.becameSlow = c.Unsteady == nil && !slices.ContainsFunc(r.Culprits, c.overlaps)
		both.addLaterCulprit(c)
	}
	for _, f := range later.Fabric {
		if f.Node == "" { // the first test has compared the port counts, among more nodes
			both.addLaterFinding(f)
		}
	}
	both.Notes = sliceutil.Distinct(slices.Concat(r.Notes, later.Notes))
	return &both
}

// BecameSlow reports whether the part was slow throughout a later test, but not in the first one.
func (c *Culprit) BecameSlow() bool { return c.becameSlow }

func (c *Culprit) isSamePart(other Culprit) bool { return other.Subject() == c.Subject() }

// overlaps reports whether c and other can be one fault.
func (c *Culprit) overlaps(other Culprit) bool {
	return c.isSamePart(other) || c.includes(&other) || other.includes(c)
}

func (r *Report) addLaterCulprit(c Culprit) {
	if c.Unsteady != nil {
		r.replaceWith(c)
		return
	}
	isKnown := slices.ContainsFunc(r.Culprits, func(o Culprit) bool { return c.isSamePart(o) && !isWorse(c.Verdict, o.Verdict) })
	if isKnown || !c.established() {
		return
	}
	r.slowLater = true
	r.Culprits = slices.DeleteFunc(r.Culprits, c.isSamePart)
	c.Try = nil // its probes are those of the later table
	if c.becameSlow {
		c.Why = append(slices.Clone(c.Why), "slow in the long rounds, but not in the pair stage")
	}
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
		f.Got = "in the long rounds, " + f.Got
		r.Fabric = append(slices.DeleteFunc(r.Fabric, isSame), f)
	}
}

// isWorse reports whether later is a warning or a failure, and more severe than first.
func isWorse(later, first record.Verdict) bool {
	return (later == record.Fail || later == record.Warn) && first != later && first != record.Fail
}
