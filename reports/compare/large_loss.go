package compare

import (
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/sizerange"
)

// largeLoss is the change of speed at which more launches would only show the same again.
const largeLoss = -0.5

// largeLosses returns the rows in which a variant lost half of its speed or more, unless a test took that for noise.
// More ranks, or groups that span more nodes, may lower the speed for good reason.
func (c *Comparison) largeLosses(side int) []*Row {
	rows := c.commonRows(side)
	lost := sliceutil.Filter(rows, func(r *Row) bool {
		x := &r.Cells[side]
		return *x.Change <= largeLoss && x.Verdict != Guessed && !x.isInsignificant()
	})
	hasOtherGroups := c.differsFromBaseline(side, "ranks") || c.differsFromBaseline(side, spanDimension)
	if c.hasJob || hasOtherGroups || len(lost) == 1 && isOutlier(lost[0], rows, side) {
		return nil
	}
	return lost
}

// isOutlier reports whether a loss is not significant, and the other placement of its size shows none.
func isOutlier(lost *Row, rows []*Row, side int) bool {
	return lost.Cells[side].Verdict != Slower && slices.ContainsFunc(rows, func(r *Row) bool {
		isTwin := r != lost && r.Bytes == lost.Bytes && r.curveTitle() == lost.curveTitle()
		return isTwin && r.Cells[side].direction() != sizerange.Slower
	})
}

func (c *Comparison) differsFromBaseline(side int, what string) bool {
	return slices.ContainsFunc(c.Differ, func(d Differ) bool { return d.What == what && d.Values[side] != d.Values[0] })
}

// causeAdvice returns how to find the cause of the first variant's large loss, or "" if none has one. A variant with another
// method has no known loss.
func (c *Comparison) causeAdvice(all []outcome) string {
	for _, o := range all {
		if lost := c.largeLosses(o.side); len(lost) > 0 && c.methodsOf(o.side) == nil {
			return fmt.Sprintf("find why %s is so much slower: %s", c.label(o.side), c.causeStep(o.side, lost))
		}
	}
	return ""
}

// causeStep begins with the most specific clue that the results have.
func (c *Comparison) causeStep(side int, lost []*Row) string {
	var found clues
	if c.clues != nil { // a comparison that was decoded from JSON has none
		found = c.clues[side-1]
	}
	check := "run busbw check on its nodes"
	if slices.ContainsFunc(lost, func(r *Row) bool { return r.Scope != record.IntraScope }) {
		check = "run busbw check and busbw pairs on its nodes"
	}
	switch {
	case found.remedy != "":
		return textfmt.SanitizeText(found.remedy)
	case found.lostPath != "":
		return fmt.Sprintf("it did not run %s; %s", found.lostPath, check)
	}
	if changed := c.changedSetup(side); len(changed) > 0 {
		return fmt.Sprintf("measure it with the %s of %s, changing one thing at a time; if it stays slow, %s",
			textfmt.Some(changed), c.label(0), check)
	}
	return check
}

// changedSetup names the settings, versions and nodes in which a variant differs from the baseline.
func (c *Comparison) changedSetup(side int) []string {
	return sliceutil.Filter(c.respects(side), func(what string) bool {
		isMethod := slices.Contains([]string{"mode", timingDimension, iterationsDimension, layoutDimension}, what)
		return !isMethod && what != "version" // of the benchmark
	})
}

// clues are what the records of a variant say about the cause of a loss.
type clues struct {
	remedy   string // for a cause that its log shows, and the baseline's does not
	lostPath string // see carrierChange.lost
}

func findClues(sides []Input, side int, carriers []carrierChange) (found clues) {
	causeOf := func(r *Sample) string {
		if r.Stated == nil {
			return ""
		}
		return r.Stated.Cause
	}
	known := valuesOf(sides[0].Samples, causeOf)
	isNew := func(r *Sample) bool { return causeOf(r) != "" && !slices.Contains(known, causeOf(r)) }
	if r := firstOf([][]Sample{sides[side].Samples}, isNew); r != nil {
		found.remedy = r.Stated.Remedy
	}
	if i := slices.IndexFunc(carriers, func(change carrierChange) bool { return change.lost != "" }); i >= 0 {
		found.lostPath = carriers[i].lost
	}
	return found
}
