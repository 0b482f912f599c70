package compare

import (
	"errors"
	"fmt"
	"slices"

	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/sizerange"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// ErrLost means that a variant has no case in common with the baseline because it crashed or was cut off.
var ErrLost = errors.New("lost its results")

// Gate is the verdict of --fail-if. It passes unless it has regressions, is undecided, or its conclusion has failed.
type Gate struct {
	Regressions []string
	Undecided   string                // why the lack of regressions is no pass, and what to do
	Hidden      string                // of a pass: the losses beyond the threshold that noise could hide
	Conclusion  conclusion.Conclusion // that of the comparison, with what follows from the threshold
}

// ApplyGate judges whether a variant takes longer than the baseline by the fraction by.
func ApplyGate(c *Comparison, by float64) Gate {
	g := Gate{Regressions: c.Regressions(by), Conclusion: c.Conclude()}
	end := &g.Conclusion
	if g.Regressions != nil || end.Failed() {
		end.Verdict = record.Fail
		return g
	}
	threshold := max(by, c.Margin) // no number of launches makes a loss within the margin significant
	switch stops, untested, losses := c.stopsText(), c.Untested(), c.noisyLosses(threshold); {
	case stops != "":
		g.leaveUndecided(stops, "find out whether those launches hang; if they only ran out of time, remove their logs")
	case untested != "":
		g.Undecided, end.Verdict = untested, record.Unknown
	case losses != nil:
		why := fmt.Sprintf("noise keeps a median loss above %s from being significant: %s", textfmt.Percent(threshold), textfmt.Some(losses))
		g.leaveUndecided(why, "add launches: "+c.noiseAdvice())
	default:
		g.Hidden = c.hiddenLossText(threshold)
		end.Note = joinClauses(g.Hidden, end.Note)
	}
	return g
}

func (g *Gate) leaveUndecided(why, next string) {
	g.Conclusion.Verdict, g.Conclusion.Nodes = record.Unknown, "UNKNOWN: "+why
	g.Conclusion.Propose(conclusion.StepUndecided, next)
	g.Undecided = joinClauses(why, next)
}

// stopsText names the first variant whose launches may have hung, or returns "".
func (c *Comparison) stopsText() string {
	for side := 1; side < len(c.Sides); side++ {
		if stops := c.gap(side).stops; stops != "" {
			return c.label(side) + " " + stops
		}
	}
	return ""
}

// extraTime converts a change of speed to one of time: 20 % slower takes 25 % longer.
func extraTime(change float64) float64 { return 1/(1+change) - 1 }

// noisyLosses describes the ranges of sizes whose median takes longer by more than the fraction by, in a comparison
// without regressions.
func (c *Comparison) noisyLosses(by float64) (found []string) {
	for side := 1; side < len(c.Sides); side++ {
		for _, v := range c.curves(side) {
			for _, r := range v.ranges {
				isCostOfMoreRanks := v.rows[0].byBusbw && r.Class == sizerange.Small && r.Direction == sizerange.Slower
				if extra := extraTime(r.Change); extra > by && !isCostOfMoreRanks {
					found = append(found, fmt.Sprintf("%s takes %s longer for %s messages (%s)",
						c.label(side), textfmt.Percent(extra), r.Class, v.rows[0].curveTitle()))
				}
			}
		}
	}
	return found
}

// hiddenLossText says where the confidence intervals allow a time that is longer by more than the fraction by, or returns "".
func (c *Comparison) hiddenLossText(by float64) string {
	var texts []string
	for side := 1; side < len(c.Sides); side++ {
		rows, open, worst := c.commonRows(side), 0, 0.0
		for _, r := range rows {
			if between := r.Cells[side].Between; between != nil && extraTime(between[0]) > by {
				open, worst = open+1, max(worst, extraTime(between[0]))
			}
		}
		if open > 0 {
			texts = append(texts, fmt.Sprintf("that %s takes up to %s longer in %d of %s",
				c.label(side), textfmt.Percent(worst), open, textfmt.Count(len(rows), "case")))
		}
	}
	if texts == nil {
		return ""
	}
	return "the gate passes, but noise could hide " + textfmt.Some(texts)
}

// Judged returns the number of variant cells that had enough launches for a difference to be significant.
func (c *Comparison) Judged() (n int) {
	for i := range c.Rows {
		n += sliceutil.Count(c.Rows[i].Cells[1:], func(x Cell) bool { return x.P != nil && !x.underpowered })
	}
	return n
}

// Regressions describes the cells that take significantly longer than the baseline, by at least the fraction by in
// their medians or means, or that lack a valid measurement where the baseline has one. It also describes what a variant
// planned, or lost to a crash or a cut, and crashes that the baseline does not share.
// A case that a variant never asked for is no regression.
func (c *Comparison) Regressions(by float64) (found []string) {
	for i := range c.Rows {
		r := &c.Rows[i]
		for j := range r.Cells[1:] {
			b := &r.Cells[j+1]
			where := fmt.Sprintf("%s, %s, %s", c.Sides[j+1].Label, r.title(), r.size())
			switch {
			case b.Verdict == Slower && extraTime(*b.Change) >= by:
				found = append(found, fmt.Sprintf("%s: takes %s longer", where, textfmt.Percent(extraTime(*b.Change))))
			case b.MeanLoss != nil && extraTime(b.MeanLoss.Change) >= by:
				found = append(found, where+": "+b.MeanLoss.text())
			case !r.Cells[0].invalid() && (b.Verdict == Wrong || b.Verdict == Beyond || b.Verdict == Failed):
				found = append(found, fmt.Sprintf("%s: %s, %s", where, b.Verdict, b.Why))
			}
		}
	}
	for side := 1; side < len(c.gaps); side++ {
		g := &c.gaps[side]
		if g.lost != nil {
			found = append(found, c.label(side)+" has no result in "+casesText(g.lost, "of the baseline"))
		}
		if g.aborted != nil {
			found = append(found, c.label(side)+" has no result for "+textfmt.Some(g.aborted)+", which it planned")
		}
		if g.crashes != "" {
			found = append(found, c.label(side)+" "+g.crashes)
		}
	}
	return found
}

// Untested says why the lack of regressions does not show that there is none. It returns "" if each variant was tested in
// every case that it shares with the baseline.
func (c *Comparison) Untested() string {
	launches := fmt.Sprintf("each input needs at least %d launches (busbw run --launches %[1]d)", LeastLaunches(len(c.Rows)))
	if c.Judged() == 0 {
		return "no size could be tested; " + launches
	}
	for side := 1; side < len(c.Sides); side++ {
		rows := sliceutil.Filter(c.Rows, func(r Row) bool {
			x := &r.Cells[side]
			return !x.invalid() && (x.P == nil || x.underpowered)
		})
		if rows != nil {
			return casesText(rows, "of "+c.label(side)+" could not be tested") + "; " + launches
		}
		if !slices.ContainsFunc(c.Rows, func(r Row) bool { return r.Cells[side].P != nil }) {
			return c.label(side) + " has no case in common with the baseline"
		}
	}
	if lost := c.gap(0).lost; lost != nil {
		return casesText(lost, "could not be tested, which the baseline lost") + "; measure the baseline again"
	}
	return ""
}
