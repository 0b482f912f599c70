package verdict

import (
	"cmp"
	"slices"

	"busbw/coordinator/plan"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// Limits are results that a profile has judged. The zero value stands for no profile.
type Limits struct {
	Name     string
	Findings []record.Finding
	Notes    []string // what the limits assume about the hardware

	profile      *profile.Profile
	isGate       bool             // the user has asked for a pass by the profile
	obstacle     string           // why a run could not measure what the limits are for; "" if unknown
	rated        []*record.Result // the results, with the line rates of the ports that the limits assume
	withoutLimit []*record.Result // those of rated to which no limit applies, or only that for a part of a node
	beyondMemory []string         // the limits whose sizes were asked for, but do not fit the GPUs
}

// byProfile judges each run by the limits for its own network.
func byProfile(p *profile.Profile, results []record.Result) Limits {
	if p == nil {
		return Limits{}
	}
	ofRun := map[string]record.Network{}
	for i := range results {
		ofRun[results[i].Run] = cmp.Or(ofRun[results[i].Run], results[i].Network)
	}
	results = sliceutil.View(results, func(r record.Result) bool { return !conclusion.IsSoakProbe(&r) })
	l := Limits{Name: p.Name, profile: p, isGate: !p.Implied}
	for _, own := range sliceutil.GroupViews(results, func(r *record.Result) record.Network { return ofRun[r.Run] }) {
		fitted := p.For(profile.FoundInResults(own))
		usesNetwork := slices.ContainsFunc(own, func(r record.Result) bool { return r.Nodes != 1 })
		assumed := fitted.AssumedNetwork()
		assumesPorts := assumed != "" && usesNetwork
		if assumesPorts { // only the copies get their line rates
			own = slices.Clone(own)
		}
		l.Findings = append(l.Findings, fitted.Rates(own, plan.PredictorOf(fitted))...)
		l.withoutLimit = append(l.withoutLimit, fitted.WithoutLimit(own)...)
		l.withoutLimit = append(l.withoutLimit, fitted.MeetOnlyAsPart(own, plan.PredictorOf)...)
		l.beyondMemory = append(l.beyondMemory, fitted.BeyondMemory(own)...)
		if assumesPorts {
			l.Notes = append(l.Notes, "The results do not show a node's ports, so "+assumed+" is assumed; override with --network.")
			setStatedLineRates(fitted.WithAssumedNetwork(), own)
		}
		l.rated = append(l.rated, sliceutil.Pointers(own)...)
	}
	return l
}

// JudgedAny reports whether any limit applies to the results.
func (l Limits) JudgedAny() bool {
	return slices.ContainsFunc(l.Findings, func(f record.Finding) bool { return f.Verdict != record.Unknown && f.Verdict != record.NA })
}

// Met returns the limits that are met, each with only its slowest node, so that the list stays short on a large cluster.
func (l Limits) Met() (met Limits) {
	for _, f := range l.Findings {
		switch i := slices.IndexFunc(met.Findings, func(g record.Finding) bool { return g.Subject == f.Subject }); {
		case f.Verdict != record.Pass:
		case i < 0:
			met.Name, met.Findings = l.Name, append(met.Findings, f)
		case f.Measured.Value < met.Findings[i].Measured.Value:
			met.Findings[i] = f
		}
	}
	return met
}

// conclude adds the outcome to a conclusion.
func (l Limits) conclude(c *conclusion.Conclusion) {
	if l.obstacle != "" && !l.JudgedAny() {
		c.MarkNoLimit(l.Name, l.obstacle)
	} else if l.Name != "" {
		c.CheckProfile(l.Name, l.Findings)
	}
	if len(l.beyondMemory) > 0 {
		c.AddUnjudged("the limit for " + textfmt.Some(l.beyondMemory))
		c.MarkIncomplete("a limit of profile " + textfmt.SanitizeCell(l.Name) + " needs a size that does not fit in GPU memory")
	}
}

// HasEvidence reports whether a limit or a prediction applies to any result.
func (l Limits) HasEvidence() bool {
	return l.JudgedAny() || slices.ContainsFunc(l.Findings, func(f record.Finding) bool { return f.Predicted })
}

// requireEvidence keeps a conclusion without a fault from passing, if a limit was missed, the profile is for slower GPUs or nothing
// was judged. Call it after the rules that advise only a conclusion that is OK.
func (l Limits) requireEvidence(c *conclusion.Conclusion) {
	name := "profile " + textfmt.SanitizeCell(l.Name)
	faster := slices.IndexFunc(l.Findings, func(f record.Finding) bool { return f.State == record.FasterModel })
	switch excused := sliceutil.Filter(l.Findings, conclusion.IsExcused); {
	case !c.OK():
	case len(excused) > 0:
		c.MarkIncomplete("too slow for " + name + conclusion.NodesOf(excused) + ", but " + textfmt.SanitizeText(excused[0].Excuse))
	case l.isGate && faster >= 0:
		c.MarkIncomplete(name + " is for slower GPUs than " + textfmt.SanitizeCell(l.Findings[faster].Got))
	case l.isGate && !l.HasEvidence():
		c.MarkIncomplete(name + " has neither a limit nor a prediction for these results")
	}
}
