package compare

import (
	"slices"
	"strings"

	"busbw/reports/sliceutil"
)

// A lead says which side is the fastest in a figure.
type lead struct {
	figure
	side int
}

// leads returns the fastest side for large messages and for small ones, where one stands out. It compares the variants that
// have only valid results, at the sizes that they all have. The first of them chooses the test.
func (c *Comparison) leads(all []outcome) (leads []lead) {
	var sides []int
	for _, o := range all {
		if o.sizes > 0 && !c.disqualified(o.side) {
			sides = append(sides, o.side)
		}
	}
	if sides == nil {
		return nil
	}
	for _, f := range newHeadline(c.commonRows(sides...), sides[0]).figures() {
		if side, ok := c.fastest(f, sides); ok {
			leads = append(leads, lead{f, side})
		}
	}
	return leads
}

// fastest returns the variant with the largest gain in a figure, or the baseline if all variants are slower.
func (c *Comparison) fastest(f figure, sides []int) (best int, ok bool) {
	slower := 0
	for _, side := range sides {
		switch direction, gain := f.row.Cells[side].direction(c.Margin), f.gain(side); {
		case direction > 0 && gain > 0 && (best == 0 || gain > f.gain(best)):
			best = side
		case direction < 0 && gain < 0:
			slower++
		}
	}
	return best, best > 0 || slower == len(sides) && !c.disqualified(0)
}

// disqualified reports whether a side has a wrong, impossible or failed result, or has lost some.
func (c *Comparison) disqualified(side int) bool {
	return c.gap(side).lost != nil || slices.ContainsFunc(c.Rows, func(r Row) bool {
		v := r.Cells[side].Verdict
		return v == Wrong || v == Beyond || v == Failed
	})
}

// leadsText returns a text such as "A is faster for large messages, and B for small messages", or "".
func (c *Comparison) leadsText(leads []lead) string {
	if leads == nil {
		return ""
	}
	several := len(c.Sides) > 2
	oneTest := sliceutil.All(c.Rows, func(r Row) bool { return r.test() == c.Rows[0].test() })
	where := func(l lead) string {
		text := "at " + l.row.size()
		isLarge, isSmall := !l.latency && l.row.Bytes >= minLargeMessage, l.latency && l.row.Bytes <= maxSmallMessage
		switch {
		case isLarge:
			text = "for large messages"
		case isSmall:
			text = "for small messages"
		}
		if several && (isLarge || isSmall) { // the variants' own lines may have other sizes
			text += " (" + l.row.size() + ")"
		}
		return text
	}
	first, last := leads[0], leads[len(leads)-1]
	text := c.label(first.side) + " is faster " + where(first)
	if several {
		text = c.label(first.side) + " is the fastest " + where(first)
	}
	switch {
	case len(leads) == 1:
	case last.side == first.side:
		text += " and " + where(last)
	default:
		text += ", and " + c.label(last.side) + " " + where(last)
	}
	if oneTest || last.row.test() != first.row.test() { // a link's bandwidth and latency are two tests
		return text
	}
	return strings.TrimSpace(c.inTable(first.row)) + ": " + text
}
