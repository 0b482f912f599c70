package compare

import (
	"errors"
	"fmt"
	"slices"

	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// ErrLost means that a variant has no case in common with the baseline because it crashed or was cut off.
var ErrLost = errors.New("lost its results")

// Judged returns the number of variant cells that had enough launches for a difference to be significant.
func (c *Comparison) Judged() (n int) {
	for i := range c.Rows {
		n += sliceutil.Count(c.Rows[i].Cells[1:], func(x Cell) bool { return x.P != nil && !x.underpowered })
	}
	return n
}

// Regressions describes the cells that take significantly longer than the baseline, by at least the fraction by, or
// that lack a valid measurement where the baseline has one. It also describes what a variant planned, or lost to a crash
// or a cut, and crashes that the baseline does not share. A case that a variant never asked for is no regression.
func (c *Comparison) Regressions(by float64) (found []string) {
	for i := range c.Rows {
		r := &c.Rows[i]
		for j := range r.Cells[1:] {
			b := &r.Cells[j+1]
			where := fmt.Sprintf("%s, %s, %s", c.Sides[j+1].Label, r.title(), r.size())
			switch {
			case b.Verdict == Slower && 1/(1+*b.Change)-1 >= by:
				found = append(found, fmt.Sprintf("%s: takes %s longer", where, textfmt.Percent(1/(1+*b.Change)-1)))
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
