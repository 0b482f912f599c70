package compare

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// A GateCase is the verdict of --fail-if on one variant in one row. CI servers follow it by Variant, Test and Size, so these depend
// neither on the outcome nor on the names of files and hosts.
type GateCase struct {
	Variant    int // 1 for the first
	Test, Size string
	Subject    string // the variant's label, and the row with its hosts and settings
	Regression string
	Untested   string // why the lack of a regression is no pass
	Change     string // "" if it was not measured
}

func (c *Comparison) gateCases(by float64) (cases []GateCase) {
	for side := 1; side < len(c.Sides); side++ {
		others := c.lostOrLasting(side, by)
		for _, r := range sliceutil.Pointers(c.rowsWithGaps(side)) {
			bare := *r
			bare.With = nil
			one := GateCase{
				Variant: side, Test: bare.title(), Size: r.size(), Subject: c.cellName(r, side),
				Regression: others[r.key], Untested: "was not measured",
			}
			if r.Cells != nil {
				x := &r.Cells[side]
				one.Regression, one.Untested = cmp.Or(x.lossText(by), r.faultText(side), one.Regression), x.untestedText(by)
				if x.Change != nil {
					one.Change = fmt.Sprintf("the time changes by %+.1f %%", 100*extraTime(*x.Change))
				}
			}
			cases = append(cases, one)
		}
	}
	return cases
}

// rowsWithGaps returns the rows, and those of the baseline that no variant has. The latter have no cells.
func (c *Comparison) rowsWithGaps(side int) []Row {
	rows, isRow := slices.Clone(c.Rows), map[string]bool{}
	for i := range rows {
		isRow[rows[i].key] = true
	}
	for _, r := range slices.Concat(c.gap(side).lost, c.gap(side).skipped) {
		if !isRow[r.key] {
			rows = append(rows, r)
		}
	}
	sortRows(rows)
	return rows
}

// lostOrLasting returns the regressions of a variant that its cells do not show, by the keys of their rows.
func (c *Comparison) lostOrLasting(side int, by float64) map[string]string {
	texts := map[string]string{}
	for _, r := range c.gap(side).lost {
		texts[r.key] = "has lost its result"
	}
	if c.past == nil {
		return texts
	}
	for _, r := range sliceutil.Pointers(c.past.first.Rows) {
		if side < len(r.Cells) && r.Cells[side].lossText(by) != "" {
			texts[r.key] = r.Cells[side].lossText(by) + " than in the baseline's first launches"
		}
	}
	return texts
}

// untestedText says why a cell could hide a loss of the fraction by, or returns "".
func (c *Cell) untestedText(by float64) string {
	switch {
	case c.invalid() || c.Change == nil:
		return "an input has no valid result"
	case c.P == nil || c.underpowered:
		return "too few launches for a test"
	case c.hasOtherMethod || c.hasFewerRanks:
		return "the timing, layout or number of ranks differs"
	case extraTime(*c.Change) >= by:
		return "takes " + textfmt.Percent(extraTime(*c.Change)) + " longer, which is not significant"
	}
	return ""
}
