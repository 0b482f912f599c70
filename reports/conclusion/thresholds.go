package conclusion

import (
	"fmt"
	"slices"
	"strings"

	"busbw/rdma/naming"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// CheckMinimum requires every operation to reach minimum GB/s in every scope and on every node count, with its best size and algorithm.
// It compares the busbw, or the payload rate of link tests. The outcome goes into the speed line, where source names
// the threshold. If no result has a bandwidth, the conclusion is incomplete.
func (c *Conclusion) CheckMinimum(results []record.Result, minimum float64, source string) (missed bool) {
	type place struct {
		op, scope, engine, hosts, unit string
		count                          string // in a series
	}
	isSeries := IsSeries(results)
	best := map[place]float64{}
	var order, withoutRate []place
	measurements := record.Measurements(results)
	for i := range measurements {
		m := &measurements[i]
		rate, ok := m.Busbw()
		if m.LinkTest() && strings.HasSuffix(m.Op, naming.Bandwidth) {
			rate, ok = m.Algbw()
		}
		p := place{op: m.Op, scope: m.Scope, engine: m.Engine, unit: joinWords("GB/s", perText(m))}
		if isSeries {
			p.count = onNodes(m.Nodes)
		}
		if !ok && m.HasStandardScope() && !slices.Contains(withoutRate, p) {
			withoutRate = append(withoutRate, p)
		}
		if !ok || m.IsPrediction() || IsSoakProbe(&m.Result) {
			continue
		}
		if m.LinkTest() {
			p.hosts = strings.Join(m.Hosts, " - ")
		}
		if _, had := best[p]; !had {
			order = append(order, p)
		}
		best[p] = max(best[p], rate)
	}
	if len(order) == 0 {
		if len(results) > 0 {
			c.MarkUnmatched(source, minimum, "no result has a bandwidth")
		}
		return false
	}
	var skipped []string
	for _, p := range withoutRate {
		if _, judged := best[p]; !judged {
			skipped = textfmt.AppendUnique(skipped, textfmt.Words(p.op, p.scope, p.count))
		}
	}
	if skipped != nil {
		c.AddUnjudged(fmt.Sprintf("%s for %s, where no result has a bandwidth", source, textfmt.Some(skipped)))
	}
	below, worst := 0, place{}
	for _, p := range order {
		if best[p] >= minimum {
			continue
		}
		below++
		if below == 1 || best[p] < best[worst] {
			worst = p
		}
	}
	if below == 0 {
		c.Speed += fmt.Sprintf("; meets %s %s GB/s", source, textfmt.PreciseRate(minimum))
		return false
	}
	where := textfmt.Words(worst.scope, worst.count)
	if worst.hosts != "" {
		where = textfmt.SanitizeNode(worst.hosts)
	}
	want, got := textfmt.Distinct(minimum, best[worst])
	text := fmt.Sprintf("MISSED %s %s GB/s: %s reaches %s %s, %s less",
		source, want, joinWords(textfmt.SanitizeCell(worst.op), where), got, worst.unit, textfmt.Percent(1-best[worst]/minimum))
	if below > 1 {
		text += fmt.Sprintf("; %d of %d are below it", below, len(order))
	}
	c.Speed = text
	c.markMissed(NextCheck)
	c.Fail(fmt.Sprintf("below %s %s GB/s", source, want))
	return true
}

// markMissed records a missed limit. next is the step that finds its cause, unless c has one already.
func (c *Conclusion) markMissed(next string) {
	c.Found = true
	if slices.Contains([]string{"", nextRun, NextNetwork, NextWholeLog}, c.Next) {
		c.Next = next
	}
}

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
		c.CheckMinimum(run, run[len(run)-1].Minimum, "--min")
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
		c.AddUnjudged("no limit of " + name + " could be checked")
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
		c.markMissed(NextAccept)
		c.Fail("misses a limit of " + name)
	case len(warned) > 0:
		text = fmt.Sprintf("%s gives %s: %s", name, textfmt.Count(len(warned), "warning"), describeFinding(&warned[0]))
		hasCause := c.Behind != "" && c.Next != "" && !c.Slow
		if c.OK() && !hasCause && warned[0].Remedy != "" {
			c.Next = warned[0].Remedy
		}
	default:
		c.meetLimits(name)
		return false
	}
	c.Speed = strings.TrimPrefix(c.Speed+"; "+text, "; ")
	return len(below) > 0
}

// meetLimits adds to the first line that no limit of a profile was missed, unless that line has a failure.
func (c *Conclusion) meetLimits(name string) {
	if !c.OK() {
		return
	}
	c.profileMet = name
	c.Nodes = strings.TrimPrefix(c.Nodes+"; "+c.limitsMet(), "; ")
}

// limitsMet returns what the first line says about a profile of which no limit was missed, or "".
func (c *Conclusion) limitsMet() string {
	switch {
	case c.profileMet == "":
		return ""
	case c.Unjudged != "":
		return "meets the limits of " + c.profileMet + " that could be checked"
	}
	return "meets all limits of " + c.profileMet + " for these tests and sizes"
}

// describeTests names the tests of findings, each with its nodes.
func describeTests(found []record.Finding) string {
	var tests []string
	for _, same := range sliceutil.GroupBy(found, func(f record.Finding) string { return f.Subject }) {
		test := strings.ReplaceAll(textfmt.Sanitize(same[0].Subject, 120), ",", "")
		named := sliceutil.Filter(same, func(f record.Finding) bool { return f.Node != "" })
		if nodes := sliceutil.Map(named, func(f record.Finding) string { return textfmt.SanitizeNode(f.Node) }); len(nodes) > 0 {
			test += " (" + textfmt.Some(sliceutil.Distinct(nodes)) + ")"
		}
		tests = append(tests, test)
	}
	return textfmt.List(tests, maxTests)
}
