package compare

import (
	"errors"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/stats"
)

// ErrLost means that a variant has no case in common with the baseline because it crashed or was cut off.
var ErrLost = errors.New("lost its results")

// Gate is the verdict of --fail-if. It passes unless it has regressions, is undecided, or its conclusion has failed.
type Gate struct {
	Cases       []GateCase // one for each variant and row
	Regressions []string
	Undecided   string                // why the lack of regressions is no pass, and what to do
	Hidden      string                // of a pass: the losses beyond the threshold that noise could hide
	FasterFiles []string              // of a History: those to move out of its directory to accept the loss
	Conclusion  conclusion.Conclusion // that of the comparison, with what follows from the threshold
}

// LostGate returns the gate of a regression that leaves no rows to compare.
func LostGate(regression string) Gate {
	g := Gate{Regressions: []string{regression}}
	g.Conclusion.Fail(regression)
	return g
}

// ApplyGate judges whether a variant takes longer than the baseline by the fraction by.
func ApplyGate(c *Comparison, by float64) Gate {
	g := Gate{Cases: c.gateCases(by), Regressions: c.Regressions(by), Conclusion: c.Conclude()}
	end := &g.Conclusion
	slow := c.significantLosses(by)
	if c.past != nil {
		lasting := c.past.first.significantLosses(by)
		if slow == nil && lasting != nil {
			since := fmt.Sprintf("against the first %d launches: ", firstLaunches)
			g.Regressions = append(g.Regressions, sliceutil.Map(lasting.texts(), func(text string) string { return since + text })...)
			end.Fail("slower than the baseline's first launches in " + textfmt.Count(len(lasting), "case"))
		}
		g.nameFasterFiles(c, slices.Concat(slow, lasting).rows(), by)
	}
	if g.Regressions != nil && !end.Failed() {
		end.Fail(textfmt.List(g.Regressions, 1))
	}
	if end.Failed() {
		return g
	}
	threshold := max(by, c.Margin) // no number of launches makes a loss within the margin significant
	switch stops, untested, d := c.stopsText(), c.Untested(), c.firstDoubt(threshold); {
	case stops != "":
		g.leaveUndecided(stops, "find out whether those launches hang; if they only ran out of time, remove their logs")
	case untested != "":
		g.leaveUndecided(untested, "")
	case d != nil:
		g.leaveUndecided(d.why, d.next)
		g.nameFasterFiles(c, d.slow, threshold)
	case !end.OK():
		g.Undecided = end.Reason()
	default:
		g.Hidden = c.hiddenLossText(threshold)
		end.Note = textfmt.Clauses(g.Hidden, end.Note)
	}
	return g
}

func (g *Gate) nameFasterFiles(c *Comparison, slow []Row, by float64) {
	if c.past != nil && slow != nil {
		g.FasterFiles = c.past.fasterFiles(slow, by)
	}
}

func (g *Gate) leaveUndecided(why, next string) {
	g.Conclusion.MarkIncomplete(why)
	g.Conclusion.Propose(conclusion.StepUndecided, next)
	g.Undecided = textfmt.Clauses(why, next)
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

// takesLongerThan reports whether the median of a cell takes longer than that of another by the fraction by.
func (c *Cell) takesLongerThan(other *Cell, by float64) bool {
	return !c.invalid() && !other.invalid() && extraTime(stats.Median(c.speeds)/stats.Median(other.speeds)-1) >= by
}

// significantLosses returns the cells that take significantly longer than the baseline, by at least the fraction by in their
// medians or means. Another timing or layout can feign such a loss.
func (c *Comparison) significantLosses(by float64) (found losses) {
	for _, r := range sliceutil.Pointers(c.Rows) {
		for side := 1; side < len(r.Cells); side++ {
			if text := r.Cells[side].lossText(by); text != "" {
				found = append(found, loss{c.cellName(r, side) + ": " + text, []*Row{r}})
			}
		}
	}
	return found
}

// lossText describes the cell's significant loss of at least the fraction by, or returns "".
func (c *Cell) lossText(by float64) string {
	switch {
	case c.hasOtherMethod:
	case c.Verdict == Slower && extraTime(*c.Change) >= by:
		return "takes " + textfmt.Percent(extraTime(*c.Change)) + " longer"
	case c.MeanLoss != nil && extraTime(c.MeanLoss.Change) >= by:
		return c.MeanLoss.text()
	}
	return ""
}

// faultText says why a variant lacks a valid measurement where the baseline has one, or returns "".
func (r *Row) faultText(side int) string {
	if x := &r.Cells[side]; !r.Cells[0].invalid() && (x.Verdict == Wrong || x.Verdict == Beyond || x.Verdict == Failed) {
		return x.Verdict + ", " + x.Why
	}
	return ""
}

func (c *Comparison) cellName(r *Row, side int) string {
	return fmt.Sprintf("%s, %s, %s", c.Sides[side].Label, r.title(), r.size())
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

// Regressions describes the significant losses of at least the fraction by, and the cells that lack a valid measurement where
// the baseline has one. It also describes what a variant planned, or lost to a crash or a cut, and crashes that the baseline
// does not share. A case that a variant never asked for is no regression.
func (c *Comparison) Regressions(by float64) (found []string) {
	found = append(found, c.significantLosses(by).texts()...)
	for _, r := range sliceutil.Pointers(c.Rows) {
		for side := 1; side < len(r.Cells); side++ {
			if text := r.faultText(side); text != "" {
				found = append(found, c.cellName(r, side)+": "+text)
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
