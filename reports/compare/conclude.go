package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// Conclude summarizes how each variant compares with the baseline.
func (c *Comparison) Conclude() conclusion.Conclusion {
	out := conclusion.Conclusion{Verdict: record.Pass}
	wrong, rows := "", slices.Concat(c.Rows, c.wrongAlone)
	for _, r := range sliceutil.Pointers(rows) {
		for side := range r.Cells {
			if x := &r.Cells[side]; wrong == "" && (x.Verdict == Wrong || x.Verdict == Beyond) {
				wrong = fmt.Sprintf("FAILED in %s: %s of %s: %s", textfmt.SanitizeCell(c.Sides[side].Label),
					textfmt.SanitizeCell(r.Op), r.size(), textfmt.SanitizeText(x.Why))
			}
		}
	}
	if wrong != "" {
		out.Data = wrong
		out.Fail("a result is invalid")
	}
	out.Add(c.faults...)
	all := c.outcomes()
	out.Speed = c.speedText(all)
	if !c.hasJob && len(all) > 0 {
		out.Title = textfmt.Clauses(c.headlineTexts(all[0], "")...)
	}
	var notes []string
	few, noisy := slices.ContainsFunc(all, outcome.few), false
	for _, o := range all {
		noisy = noisy || o.inconclusive()
		if o.hidden != "" && !o.inconclusive() && len(notes) < maxNoiseNotes {
			notes = append(notes, fmt.Sprintf("%s is %s", c.label(o.side), o.hidden))
		}
	}
	switch step := cmp.Or(c.causeAdvice(all), c.methodAdvice(all)); {
	case slices.ContainsFunc(rows, hasWrongData):
		out.Propose(conclusion.StepWrongData, "find the cause of the wrong data before you compare speeds: busbw selftest validates each layer")
	case step != "":
		out.Propose(conclusion.StepAdvice, step)
	case few:
		out.Propose(conclusion.StepAdvice, c.repeatAdvice())
	case noisy || notes != nil:
		out.Propose(conclusion.StepAdvice, c.noiseAdvice())
	}
	out.Behind = c.failuresText()
	c.addUnjudged(&out)
	notes = append(notes, c.describeCarriers(&out)...)
	lost := slices.ContainsFunc(c.gaps, func(g gap) bool { return g.lost != nil || g.aborted != nil })
	isUndecided := few || noisy || lost || out.Behind != ""
	if out.OK() && isUndecided {
		out.Verdict = record.Unknown
	}
	if stalls := c.stallsText(); stalls != "" {
		out.Title, out.Behind = stalls, textfmt.Clauses(stalls, out.Behind)
	}
	out.Cost = c.costText()
	if c.pooling != "" {
		notes = append(notes, c.pooling)
	}
	if c.sequential {
		notes = append(notes, "measured at different times: a change in the machine would look the same")
	}
	out.Note = strings.Join(slices.Concat(c.spanTexts(), c.methodTexts(), notes), "; ")
	return out
}

// spanTexts returns a note for each variant whose split has other groups than the baseline's.
func (c *Comparison) spanTexts() (notes []string) {
	for _, d := range sliceutil.Filter(c.Differ, func(d Differ) bool { return d.What == spanDimension }) {
		for side, span := range d.Values {
			if span != d.Values[0] && span != "" && d.Values[0] != "" {
				notes = append(notes, fmt.Sprintf("%s and %s split the ranks into different groups, so they are different tests (%s: %s against %s)",
					c.label(side), c.label(0), spanDimension, span, d.Values[0]))
			}
		}
	}
	return notes
}

func hasWrongData(r Row) bool {
	return slices.ContainsFunc(r.Cells, func(x Cell) bool { return x.Verdict == Wrong })
}

// failuresText names the sides that have cases without a result or ended early, each with its first error.
func (c *Comparison) failuresText() string {
	var parts []string
	for side := range c.Sides {
		if failed := c.failedCells(side); len(failed) > 0 {
			parts = append(parts, fmt.Sprintf("%s failed to run in %d of %s: %s", c.label(side), len(failed),
				textfmt.Count(len(c.Rows), "case"), textfmt.Sanitize(failed[0].Why, 200)))
		} else if end := c.gap(side).end; end != "" {
			parts = append(parts, c.label(side)+" "+end)
		}
	}
	return textfmt.Some(parts)
}

func (c *Comparison) failedCells(side int) (failed []*Cell) {
	for i := range c.Rows {
		if x := &c.Rows[i].Cells[side]; x.Verdict == Failed {
			failed = append(failed, x)
		}
	}
	return failed
}

func (c *Comparison) label(side int) string { return textfmt.Sanitize(c.Sides[side].Label, 100) }

// maxNoiseNotes is the number of variants whose noise a conclusion notes.
const maxNoiseNotes = 2

// outcomes returns the outcome of each variant. The one whose bandwidth changed most comes first.
func (c *Comparison) outcomes() (all []outcome) {
	for side := 1; side < len(c.Sides); side++ {
		all = append(all, c.outcome(side))
	}
	slices.SortStableFunc(all, func(a, b outcome) int { return cmp.Compare(b.weight(b.side), a.weight(a.side)) })
	return all
}

// speedText describes a single variant in full, and ranks several.
func (c *Comparison) speedText(all []outcome) string {
	switch {
	case c.hasJob || len(all) == 0:
		return textfmt.Clauses(sliceutil.Map(all, func(o outcome) string {
			if o.sizes == 0 {
				return c.absentText(o.side)
			}
			return c.jobText(o)
		})...)
	case len(all) > 1:
		return textfmt.Clauses(c.rankingTexts(all)...)
	case all[0].sizes == 0:
		return c.absentText(all[0].side)
	}
	o := all[0]
	lines := append(c.headlineTexts(o, ""), c.summaryText(o), c.gainText(o))
	lines = append(lines, c.rangeTexts(o)...)
	if t := c.contest(all); t.curves != nil {
		lines = append(lines, c.leadsText(c.leads(t.curves[0], t.variants)))
	}
	return textfmt.Clauses(lines...)
}

// summaryText follows a variant's headline with what holds over all its sizes.
func (c *Comparison) summaryText(o outcome) string {
	return joinPhrases(o.evidenceText(), c.lossText(o, c.tableOf(o.headline)))
}

// absentText says why a variant has no change at any size.
func (c *Comparison) absentText(side int) string {
	switch {
	case c.failedCells(side) != nil:
		return c.label(side) + " failed to run"
	case c.failedCells(0) != nil:
		return fmt.Sprintf("%s cannot be judged, because %s failed to run", c.label(side), c.label(0))
	}
	return fmt.Sprintf("%s has nothing to compare with %s", c.label(side), c.label(0))
}

// noiseAdvice returns what to change if noise hides differences.
func (c *Comparison) noiseAdvice() string {
	most, runs := 0, 0 // of one case: a log may hold a launch of each of several operations
	for i := range c.Rows {
		for _, x := range c.Rows[i].Cells {
			most = max(most, x.Launches)
			if x.Launches > x.Runs {
				runs = max(runs, x.Runs)
			}
		}
	}
	if runs > 1 { // the variation between runs decides, which more launches in each do not lessen
		return fmt.Sprintf("measure again on idle nodes, in %d runs each", max(2*runs, LeastLaunches(len(c.Rows))))
	}
	if len(c.importTimings) > 0 {
		return fmt.Sprintf("measure again on idle nodes, %d times each, with more iterations (-n)", 2*most)
	}
	return fmt.Sprintf("measure again on idle nodes, with --launches %d and a longer --time", 2*most)
}

// repeatAdvice returns how to get enough launches. Results do not record their command line, so it is prose.
func (c *Comparison) repeatAdvice() string {
	if len(c.importTimings) > 0 { // imported results
		return fmt.Sprintf("collect %d logs of each setting, each from its own launch", LeastLaunches(len(c.Rows)))
	}
	return fmt.Sprintf("measure each setting again, with busbw run --launches %d", LeastLaunches(len(c.Rows)))
}

// ratioText describes a relative change of speed: "6 times as fast", "15.0 % slower", "takes twice as long".
func ratioText(change float64) string {
	times := func(ratio float64) string {
		if ratio >= 10 {
			return fmt.Sprintf("%.0f times", ratio)
		}
		text := strings.TrimSuffix(fmt.Sprintf("%.1f", ratio), ".0")
		if text == "2" {
			return "twice"
		}
		return text + " times"
	}
	switch {
	case change >= 1:
		return times(1+change) + " as fast"
	case change <= -0.5:
		return "takes " + times(1/(1+change)) + " as long"
	case change >= 0.0005:
		return fmt.Sprintf("%.1f %% faster", 100*change)
	case change <= -0.0005:
		return fmt.Sprintf("%.1f %% slower", -100*change)
	}
	return "equally fast"
}

// measuredText describes a number of launches that is too small for a verdict.
func measuredText(launches int) string {
	switch launches {
	case 1:
		return "measured once"
	case 2:
		return "measured twice"
	}
	return fmt.Sprintf("measured only %d times", launches)
}

// hiddenText describes the largest change that noise may hide.
func hiddenText(change float64) string {
	return "noise hides differences of up to " + textfmt.Percent(change)
}
