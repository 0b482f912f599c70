package conclusion

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// IsSoakProbe reports whether r is one of the short pair tests of run --soak. They locate a slowdown, and no limit is for them.
func IsSoakProbe(r *record.Result) bool {
	return r.Verb == record.RunVerb && r.Scope == record.PairScope
}

// MarkUnmatched says that a threshold of so many GB/s applies to no result. The command then does not succeed.
func (c *Conclusion) MarkUnmatched(source string, gbps float64, why string) {
	threshold := fmt.Sprintf("%s %s GB/s", source, textfmt.PreciseRate(gbps))
	c.AddUnjudged(threshold + ", because " + why)
	if c.OK() {
		c.MarkIncomplete(threshold + " matches no result")
	}
}

// CheckStoredMinimum judges each run by the --min that its results record.
func CheckStoredMinimum(c *Conclusion, results []record.Result) {
	for _, run := range runsWithMinimum(results) {
		missed := c.CheckMinimum(run, run[len(run)-1].Minimum, "--min")
		if missed && len(run) < len(results) {
			c.Speed += " (run " + textfmt.SanitizeCell(run[0].Run) + ")"
		}
	}
}

// runsWithMinimum returns the results of each run whose latest part had a --min.
func runsWithMinimum(results []record.Result) (runs [][]record.Result) {
	var ids []string
	for i := range results {
		if results[i].Minimum > 0 {
			ids = textfmt.AppendUnique(ids, results[i].Run)
		}
	}
	for _, id := range ids {
		run := slices.DeleteFunc(slices.Clone(results), func(r record.Result) bool { return r.Run != id })
		if run[len(run)-1].Minimum > 0 {
			runs = append(runs, run)
		}
	}
	return runs
}

// CheckProfile adds whether the limits of a profile are met: to the first line if they are, and otherwise to the speed line. It
// names the tests that no limit judged. found has one finding per limit, and an unknown one for each such test.
func (c *Conclusion) CheckProfile(profile string, found []record.Finding) (missed bool) {
	with := func(v record.Verdict) []record.Finding {
		return sliceutil.Filter(found, func(f record.Finding) bool { return f.Verdict == v })
	}
	below, warned, open := with(record.Fail), with(record.Warn), with(record.Unknown)
	judged := len(below) + len(warned) + len(with(record.Pass))
	name := "profile " + textfmt.SanitizeCell(profile)
	if judged == 0 {
		c.MarkNoLimit(profile, c.whyNoLimit(open))
		return false
	}
	if len(open) > 0 {
		c.AddUnjudged("by " + name + ": " + describeTests(open))
	}
	var text string
	switch {
	case len(below) > 0:
		f := below[0]
		text = fmt.Sprintf("MISSED %s: %s, expected %s", name, describeFinding(&f), textfmt.SanitizeText(f.ShortWant()))
		if n := len(below); n > 1 {
			text += fmt.Sprintf("; %d of %d limits are missed", n, judged)
		}
		if c.inversion != (inversion{}) { // tuning can wait
			c.setInversion(inversion{})
		}
		c.Propose(StepMissedLimit, NextAccept)
		c.Add(Reason{Kind: Miss, Text: "misses a limit of " + name + NodesOf(below)})
	case len(warned) > 0:
		f := warned[max(0, slices.IndexFunc(warned, IsExcused))]
		text = fmt.Sprintf("%s gives %s: %s", name, textfmt.Count(len(warned), "warning"), describeFinding(&f))
		if c.OK() {
			c.Propose(StepLimitWarning, f.Remedy)
		}
	default:
		c.Add(Reason{Kind: LimitsMet, Text: name})
		return false
	}
	c.Speed = textfmt.Clauses(c.Speed, text)
	return len(below) > 0
}

// IsExcused reports whether a finding is a missed limit that proves no fault.
func IsExcused(f record.Finding) bool { return f.Excuse != "" }

// MarkNoLimit says that a profile has judged nothing. why may be "".
func (c *Conclusion) MarkNoLimit(profile, why string) {
	text := "no limit of profile " + textfmt.SanitizeCell(profile) + " could be checked: " + textfmt.SanitizeText(why)
	c.AddUnjudged(strings.TrimSuffix(text, ": "))
}

// whyNoLimit sets the first test that was not judged beside the first condition under which it would be.
func (c *Conclusion) whyNoLimit(open []record.Finding) string {
	if hasFailedTest := !c.OK() && !c.Found; hasFailedTest || len(open) == 0 {
		return ""
	}
	needs, _, _ := strings.Cut(open[0].Want, "; or ")
	if needs == "" {
		return describeFinding(&open[0])
	}
	return "the test was " + open[0].Subject + "; a limit needs " + needs
}

// describeTests names the tests of findings, each with its nodes.
func describeTests(found []record.Finding) string {
	var tests []string
	for _, same := range sliceutil.GroupBy(found, func(f record.Finding) string { return f.Subject }) {
		test := strings.ReplaceAll(textfmt.Sanitize(same[0].Subject, 120), ",", "")
		tests = append(tests, test+NodesOf(same))
	}
	return textfmt.Some(tests)
}

// NodesOf names the nodes of findings in parentheses after a space, or returns "".
func NodesOf(found []record.Finding) string {
	named := sliceutil.Filter(found, func(f record.Finding) bool { return f.Node != "" })
	if len(named) == 0 {
		return ""
	}
	nodes := sliceutil.Map(named, func(f record.Finding) string { return textfmt.SanitizeNode(f.Node) })
	return " (" + textfmt.Some(sliceutil.Distinct(nodes)) + ")"
}
