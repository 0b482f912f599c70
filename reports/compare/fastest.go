package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/sizerange"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// A lead says which sides are the fastest in a range of sizes.
type lead struct {
	sizerange.Range       // of the best variant against the baseline
	sides           []int // the fastest, and those that tie with it
	row             *Row  // any of the curve
	partial         bool  // another side wins a part of the range
}

// leads returns the fastest sides for large, medium and small messages, where they stand out. It compares the variants that
// have only valid results, at the sizes that they all have. The first of them chooses the curve.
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
	common := c.commonRows(sides...)
	figures := newHeadline(common, sides[0]).figures()
	if figures == nil {
		return nil
	}
	title := figures[0].row.curveTitle()
	for _, class := range slices.Backward(sizerange.Classes()) {
		rows := sliceutil.Filter(common, func(r *Row) bool { return sizerange.ClassOf(r.Bytes) == class && r.curveTitle() == title })
		if rows == nil {
			continue
		}
		if l := c.fastest(rows, sides); l.sides != nil {
			leads = append(leads, l)
		}
	}
	return leads
}

// fastest judges the rows of one range. The lead has the variants with the largest gain, the baseline if all variants are
// slower, or else no side.
func (c *Comparison) fastest(rows []*Row, variants []int) lead {
	judge := func(side, against int) sizerange.Range { return c.judgeRanges(rows, side, against)[0] }
	best := slices.MaxFunc(variants, func(a, b int) int {
		x, y := judge(a, 0), judge(b, 0)
		return cmp.Or(cmp.Compare(x.Direction, y.Direction), cmp.Compare(x.Change, y.Change))
	})
	l := lead{Range: judge(best, 0), row: rows[0]}
	switch {
	case l.Direction == sizerange.Slower && !c.disqualified(0):
		l.sides = []int{0}
		l.partial = slices.ContainsFunc(variants, func(side int) bool { return judge(side, 0).Parts != nil })
	case l.Direction == sizerange.Faster:
		l.sides, l.partial = []int{best}, l.Parts != nil
		for _, side := range variants {
			switch r := judge(side, best); {
			case r.Direction == sizerange.Slower:
				l.partial = l.partial || r.Parts != nil
			case side != best && judge(side, 0).Direction == sizerange.Faster:
				l.sides = append(l.sides, side)
			}
		}
		slices.Sort(l.sides)
	}
	return l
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
	where := func(l lead) string {
		text := fmt.Sprintf("%s messages", l.Class)
		if l.partial {
			text = "most " + text
		}
		if several { // the variants' own lines may have other sizes
			text += " (" + l.Sizes() + ")"
		}
		return "for " + text
	}
	names := func(l lead) string { return textfmt.And(sliceutil.Map(l.sides, c.label)) }
	var phrases []string
	for i, own := range sliceutil.GroupBy(leads, names) {
		subject := names(own[0])
		switch {
		case i > 0:
		case !several:
			subject += " is faster"
		case len(own[0].sides) == 1:
			subject += " is the fastest"
		default:
			subject += " are the fastest"
		}
		phrases = append(phrases, subject+" "+textfmt.And(sliceutil.Map(own, where)))
	}
	text := strings.Join(phrases, ", and ")
	if name := c.curveName(leads[0].row); name != "" {
		return "in " + name + ": " + text
	}
	return text
}
