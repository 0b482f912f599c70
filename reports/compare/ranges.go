package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats/sizerange"
)

// maxOtherCurves is the number of curves, beside the headline's, whose changes a conclusion states for a variant.
const maxOtherCurves = 4

// A curve is one table in both placements, with a variant's median change and verdict in each range of sizes.
type curve struct {
	rows   []*Row
	ranges []sizerange.Range
}

// curveTitle identifies the row's curve.
func (r *Row) curveTitle() string { return r.titleWith("") }

// curves judges a variant against the baseline.
func (c *Comparison) curves(side int) []curve {
	return sliceutil.Map(sliceutil.GroupBy(c.commonRows(side), (*Row).curveTitle), func(rows []*Row) curve {
		return curve{rows, c.judgeRanges(rows, side, 0)}
	})
}

func (c *Comparison) judgeRanges(rows []*Row, side, against int) []sizerange.Range {
	return sizerange.Judge(c.points(rows, side, against))
}

func (c *Comparison) points(rows []*Row, side, against int) []sizerange.Point {
	return sliceutil.Map(rows, func(r *Row) sizerange.Point { return r.point(side, against, c.Margin) })
}

// point compares two sides in a row. Only a change against the baseline can have been tested. Small messages are compared by
// time, because more ranks raise their busbw without making them faster.
func (r *Row) point(side, against int, margin float64) sizerange.Point {
	x, other := &r.Cells[side], &r.Cells[against]
	p := sizerange.Point{Bytes: r.Bytes, Change: *x.Change}
	if against != 0 {
		p.Change = (1+*x.Change)/(1+*other.Change) - 1
	}
	tested := against == 0 && !x.isUntested()
	comparesTimes := x.Seconds != nil && other.Seconds != nil && (!r.byBusbw || r.Bytes <= sizerange.MaxSmall)
	switch {
	case comparesTimes && (r.byBusbw || !tested):
		p = sizerange.PointOf(r.Bytes, x.time(), other.time(), margin)
		if x.isUntested() && p.Evidence == sizerange.Significant { // the table calls it untested, too
			p.Evidence = sizerange.Untested
		}
	case tested:
		p.Evidence = x.evidence()
	case against != 0 && x.Between != nil && other.Between != nil && !x.isUntested():
		if max(x.Between[0], other.Between[0]) > min(x.Between[1], other.Between[1])+margin {
			p.Evidence = sizerange.Significant // the intervals of their changes are apart
		}
	}
	return p
}

func (c *Cell) time() sizerange.Time {
	return sizerange.Time{Median: *c.Seconds, Interval: c.Interval, Launches: c.Launches}
}

func (c *Cell) isUntested() bool { return c.lacksLaunches() || c.Verdict == Guessed }

// evidence returns the outcome of the cell's test against the baseline.
func (c *Cell) evidence() sizerange.Evidence {
	switch {
	case c.Verdict == Faster || c.Verdict == Slower:
		return sizerange.Significant
	case c.isUntested():
		return sizerange.Untested
	}
	return sizerange.Noise
}

// rangeTexts states each range of the headline's curve, and those of other curves that differ. Curves with a loss come first.
// A variant with a wrong or impossible result has none, because it must not be called faster.
func (c *Comparison) rangeTexts(o outcome) (texts []string) {
	if slices.ContainsFunc(c.Rows, func(r Row) bool { return r.Cells[o.side].Verdict == Wrong || r.Cells[o.side].Verdict == Beyond }) {
		return nil
	}
	var losing, gaining, untested []curve
	for _, v := range c.curves(o.side) {
		switch figures := o.figures(); {
		case figures != nil && slices.Contains(v.rows, figures[0].row):
			texts = append(texts, v.mediansText(), c.differencesText(o.side, v.partsIn))
		case v.spansIn(sizerange.Slower) != nil:
			losing = append(losing, v)
		case v.spansIn(sizerange.Faster) != nil:
			gaining = append(gaining, v)
		case v.hasLargeUntestedChange(o.side):
			untested = append(untested, v)
		}
	}
	others := slices.Concat(losing, gaining)
	for _, v := range others[:min(len(others), maxOtherCurves)] {
		texts = append(texts, "in "+c.curveName(v.rows[0])+": "+c.differencesText(o.side, v.spansIn))
	}
	if len(losing) > maxOtherCurves {
		titles := sliceutil.Map(losing[maxOtherCurves:], func(v curve) string { return "(" + v.rows[0].curveTitle() + ")" })
		texts = append(texts, c.label(o.side)+" is also slower in ranges of "+textfmt.Names(titles))
	}
	if omitted := min(len(gaining), len(others)-maxOtherCurves); omitted > 0 {
		texts = append(texts, c.label(o.side)+" is faster in ranges of "+textfmt.Count(omitted, "more test"))
	}
	return append(texts, c.untestedTexts(untested)...)
}

func (v curve) hasLargeUntestedChange(side int) bool {
	isLarge := func(r sizerange.Range) bool { return sizerange.DirectionIfLarge(r.Change) != sizerange.Tie }
	return v.rows[0].Cells[side].isUntested() && slices.ContainsFunc(v.ranges, isLarge)
}

// untestedTexts gives the changes of a few curves, and names the others.
func (c *Comparison) untestedTexts(curves []curve) (texts []string) {
	shown := min(len(curves), maxOtherCurves)
	for _, v := range curves[:shown] {
		texts = append(texts, "in "+c.curveName(v.rows[0])+": "+v.mediansText())
	}
	if titles := sliceutil.Map(curves[shown:], func(v curve) string { return "(" + v.rows[0].curveTitle() + ")" }); len(titles) > 0 {
		texts = append(texts, "the tables have more large changes in "+textfmt.Names(titles))
	}
	return texts
}

// mediansText returns a text such as "median change of speed: -3.8 % from 8 B to 32 KiB, +70.0 % at 1 GiB (faster)".
func (v curve) mediansText() string {
	return "median change of speed: " + joinPhrases(sliceutil.Map(v.ranges, func(r sizerange.Range) string {
		text := changeText(r.Change) + " " + r.Sizes()
		switch {
		case r.Direction != sizerange.Tie:
			text += " (" + directionText(r.Direction) + ")"
		case r.Noisy:
			text += " (not significant)"
		}
		return text
	})...)
}

func directionText(d sizerange.Direction) string {
	if d == sizerange.Faster {
		return Faster
	}
	return Slower
}

// spansIn describes the ranges and parts that have a direction.
func (v curve) spansIn(d sizerange.Direction) (texts []string) {
	for _, r := range v.ranges {
		if r.Direction == d {
			texts = append(texts, fmt.Sprintf("%s (%s)", r.Sizes(), changeText(r.Change)))
		}
	}
	return append(texts, v.partsIn(d)...)
}

// partsIn describes the parts that have a direction.
func (v curve) partsIn(d sizerange.Direction) (texts []string) {
	for _, r := range v.ranges {
		for _, part := range r.Parts {
			if part.Direction == d {
				texts = append(texts, fmt.Sprintf("%s (%s)", part.Sizes(), changeText(part.Change)))
			}
		}
	}
	return texts
}

// differencesText returns a text such as "B is slower from 2 GiB to 8 GiB (-30.0 %), and faster …", or "".
func (c *Comparison) differencesText(side int, spansIn func(sizerange.Direction) []string) string {
	var phrases []string
	for _, d := range []sizerange.Direction{sizerange.Slower, sizerange.Faster} {
		if spans := spansIn(d); spans != nil {
			phrases = append(phrases, directionText(d)+" "+textfmt.And(spans))
		}
	}
	if phrases == nil {
		return ""
	}
	return c.label(side) + " is " + strings.Join(phrases, ", and ")
}

// curveName is like inTable, for the row's curve, and without "in". It is "" if there is one curve.
func (c *Comparison) curveName(r *Row) string {
	name, title := "", r.curveTitle()
	for i := range c.Rows {
		switch o := &c.Rows[i]; {
		case o.Scope != r.Scope && r.Scope != "":
			name = textfmt.SanitizeCell(r.Op) + ", scope " + textfmt.SanitizeCell(r.Scope)
		case o.test() != r.test():
			name = cmp.Or(name, textfmt.SanitizeCell(r.Op))
		case o.curveTitle() != title:
			return title
		}
	}
	return name
}
