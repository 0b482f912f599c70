package compare

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats/sizerange"
)

// A lead says which sides are the fastest in a range of sizes.
type lead struct {
	sides    []int   // the fastest, and those that tie with it
	row      *Row    // any of the curve
	measured []int64 // the sizes of the range
	won      []int64 // those of them at which these sides are the fastest
}

// A contest compares the variants that have only valid results, at the sizes that they all have.
type contest struct {
	variants []int
	headline          // of the first variant
	curves   [][]*Row // the headline's comes first
}

func (c *Comparison) contest(all []outcome) (t contest) {
	for _, o := range all {
		if o.sizes > 0 && !c.disqualified(o.side) {
			t.variants = append(t.variants, o.side)
		}
	}
	if t.variants == nil {
		return t
	}
	common := c.commonRows(t.variants...)
	t.headline = newHeadline(common, t.variants[0])
	figures := t.figures()
	if figures == nil {
		return t
	}
	for _, rows := range sliceutil.GroupBy(common, (*Row).curveTitle) {
		if slices.Contains(rows, figures[0].row) {
			t.curves = slices.Insert(t.curves, 0, rows)
		} else {
			t.curves = append(t.curves, rows)
		}
	}
	return t
}

// leads returns the fastest sides of a curve for large, medium and small messages, where they stand out. Adjacent ranges with
// the same sides are joined.
func (c *Comparison) leads(curve []*Row, variants []int) (leads []lead) {
	for _, class := range slices.Backward(sizerange.Classes()) {
		rows := sliceutil.Filter(curve, func(r *Row) bool { return sizerange.ClassOf(r.Bytes) == class })
		if rows == nil {
			continue
		}
		l := c.fastest(rows, variants)
		if last := len(leads) - 1; last >= 0 && slices.Equal(leads[last].sides, l.sides) {
			l.measured, l.won = append(l.measured, leads[last].measured...), append(l.won, leads[last].won...)
			leads = leads[:last]
		}
		leads = append(leads, l)
	}
	return sliceutil.Filter(leads, func(l lead) bool { return l.sides != nil })
}

// fastest judges the rows of one range. The lead has the variants with the largest gain, the baseline if all variants are
// slower, or else no side.
func (c *Comparison) fastest(rows []*Row, variants []int) lead {
	judge := func(side, against int) sizerange.Range { return c.judgeRanges(rows, side, against)[0] }
	best := slices.MaxFunc(variants, func(a, b int) int {
		x, y := judge(a, 0), judge(b, 0)
		return cmp.Or(cmp.Compare(x.Direction, y.Direction), cmp.Compare(x.Change, y.Change))
	})
	l := lead{row: rows[0], measured: sliceutil.Distinct(sliceutil.Map(rows, func(r *Row) int64 { return r.Bytes }))}
	direction := judge(best, 0).Direction
	switch {
	case direction == sizerange.Slower && !c.disqualified(0):
		l.sides = []int{0}
	case direction == sizerange.Faster:
		l.sides = sliceutil.Filter(variants, func(side int) bool {
			return side == best || judge(side, best).Direction != sizerange.Slower && judge(side, 0).Direction == sizerange.Faster
		})
	default:
		return l
	}
	slices.Sort(l.sides)
	l.won = sizerange.SizesWith(direction, c.points(rows, best, 0))
	for _, rival := range variants {
		l.won = slices.DeleteFunc(l.won, func(size int64) bool {
			return sliceutil.All(l.sides, func(side int) bool { return c.isFasterAt(rows, size, rival, side) })
		})
	}
	return l
}

func (c *Comparison) isFasterAt(rows []*Row, size int64, side, against int) bool {
	rows = sliceutil.Filter(rows, func(r *Row) bool { return r.Bytes == size })
	return sizerange.SizesWith(sizerange.Faster, c.points(rows, side, against)) != nil
}

// sizesText names the sizes from the first win to the last. It says "overall" unless each size between them is won.
func (l lead) sizesText() string {
	ends := l.won
	if len(ends) == 0 { // in only one placement
		ends = l.measured
	}
	span := sizerange.Span{From: slices.Min(ends), To: slices.Max(ends)}
	if sliceutil.Count(l.measured, func(size int64) bool { return size >= span.From && size <= span.To }) > len(l.won) {
		return "overall " + span.Sizes()
	}
	return span.Sizes()
}

// disqualified reports whether a side has a wrong, impossible or failed result, or has lost some.
func (c *Comparison) disqualified(side int) bool {
	return c.gap(side).lost != nil || slices.ContainsFunc(c.Rows, func(r Row) bool {
		v := r.Cells[side].Verdict
		return v == Wrong || v == Beyond || v == Failed
	})
}

// leadsText returns a text such as "A is faster from 1 MiB to 1 GiB, and B from 8 B to 4 KiB", or "".
func (c *Comparison) leadsText(leads []lead) string {
	if leads == nil {
		return ""
	}
	several := len(c.Sides) > 2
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
		phrases = append(phrases, subject+" "+textfmt.And(sliceutil.Map(own, lead.sizesText)))
	}
	text := strings.Join(phrases, ", and ")
	if name := c.curveName(leads[0].row); name != "" {
		return "in " + name + ": " + text
	}
	return text
}
