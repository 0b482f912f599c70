package compare

import (
	"cmp"
	"fmt"
	"math"

	"busbw/reports/base/textfmt"
)

// jobText describes a variant in a comparison with a training job. It leads with the mean change, because the sizes are those
// that the job uses, and its times include waiting for late ranks, so that none of them is a latency.
func (c *Comparison) jobText(o outcome) string {
	a, b := c.label(0), c.label(o.side)
	rows, logSum := c.commonRows(o.side), 0.0
	for _, r := range rows {
		logSum += math.Log1p(*r.Cells[o.side].Change)
	}
	mean, at := math.Expm1(logSum/float64(len(rows))), largestChange(rows, o.side)
	lead, largest := b+" against "+a+": ", "largest change"
	switch {
	case o.inconclusive():
		return fmt.Sprintf("the difference between %s and %s is %s", b, a, o.hidden)
	case o.insignificant():
		return fmt.Sprintf("no significant difference between %s and %s (%s on average over %s)", b, a, changeText(mean),
			textfmt.Count(o.sizes, "size"))
	case len(rows) == 1:
		return fmt.Sprintf("%s%s, %s (%s)", lead, at.changeOf(o.side), o.evidenceText(), c.rowName(at))
	case o.faster+o.slower > 0:
		largest = "largest significant change"
	}
	text := fmt.Sprintf("%s%s on average over %d cases, %s; %s: %s in %s", lead, changeText(mean), len(rows), o.evidenceText(), largest,
		at.changeOf(o.side), c.rowName(at))
	if o.loss == at {
		return text
	}
	return textfmt.Clauses(text, c.lossText(o, ""))
}

// largestChange returns the row with a variant's largest change. Significant changes come first, and those that were tested in
// vain last.
func largestChange(rows []*Row, side int) (at *Row) {
	weight := map[string]int{Faster: 1, Slower: 1, Same: -1}
	at = rows[0]
	for _, r := range rows {
		x, y := &r.Cells[side], &at.Cells[side]
		if cmp.Or(cmp.Compare(weight[x.Verdict], weight[y.Verdict]), cmp.Compare(magnitude(*x.Change), magnitude(*y.Change))) >= 0 {
			at = r
		}
	}
	return at
}

// rowName names a row in a sentence. It uses the full table title only if the short name is ambiguous.
func (c *Comparison) rowName(r *Row) string {
	for i := range c.Rows {
		if o := &c.Rows[i]; o != r && o.test() == r.test() && o.Bytes == r.Bytes {
			return r.title() + ", " + r.size()
		}
	}
	name := textfmt.SanitizeCell(r.Op) + " of " + r.size()
	if r.Scope != "" {
		name += ", scope " + textfmt.SanitizeCell(r.Scope)
	}
	return name
}
