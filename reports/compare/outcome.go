package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/stats/sizerange"
)

// An outcome is how a variant compares with the baseline over all rows.
type outcome struct {
	side int
	headline
	sizes, faster, slower int    // the numbers of sizes: all, and those with a significant change
	gain, loss            *Row   // the largest that are significant, or untested and large; or nil
	launches              int    // the fewest of the rows that have too few for a test; 0 if all have enough
	predicted             bool   // in some row
	hidden                string // where noise hides large differences, or ""
}

// few reports whether some row has too few launches for a test.
func (o outcome) few() bool { return o.launches > 0 }

// insignificant reports whether every row was tested, and none differs significantly.
func (o outcome) insignificant() bool { return o.faster+o.slower == 0 && !o.few() && !o.predicted }

// inconclusive reports whether noise hides large differences, and no other was found.
func (o outcome) inconclusive() bool { return o.hidden != "" && o.insignificant() }

// magnitude makes changes of speed comparable: twice as fast is as large as half as fast.
func magnitude(change float64) float64 { return math.Abs(math.Log1p(change)) }

// isInsignificant reports whether the cell had enough launches for a test, which found no difference.
func (c *Cell) isInsignificant() bool { return c.Verdict == Same && !c.underpowered }

// direction returns that of a change that is significant, or untested and large. The cell must have a Change.
func (c *Cell) direction() sizerange.Direction {
	if c.isUntested() {
		return sizerange.DirectionIfLarge(*c.Change)
	}
	return sizerange.Point{Change: *c.Change, Evidence: c.evidence()}.Direction()
}

// commonRows returns the rows in which all these variants have a change. Size 0 measures neither latency nor bandwidth.
func (c *Comparison) commonRows(sides ...int) []*Row {
	return sliceutil.Filter(sliceutil.Pointers(c.Rows), func(r *Row) bool {
		return r.Bytes > 0 && sliceutil.All(sides, func(side int) bool { return r.Cells[side].Change != nil })
	})
}

// outcome compares a variant with the baseline.
func (c *Comparison) outcome(side int) outcome {
	rows := c.commonRows(side)
	o := outcome{side: side, headline: newHeadline(rows, side)}
	all, faster, slower, noisy := map[int64]bool{}, map[int64]bool{}, map[int64]bool{}, map[int64]bool{} // sizes
	hidden := 0.0
	for _, r := range rows {
		x := &r.Cells[side]
		all[r.Bytes] = true
		switch {
		case x.Verdict == Faster:
			faster[r.Bytes] = true
		case x.Verdict == Slower:
			slower[r.Bytes] = true
		case x.Verdict == Guessed:
			o.predicted = true
		case x.lacksLaunches():
			if n := min(r.Cells[0].Launches, x.Launches); !o.few() || n < o.launches {
				o.launches = n
			}
		case x.Inconclusive:
			noisy[r.Bytes], hidden = true, max(hidden, reach(*x.Between))
		}
		switch x.direction() {
		case sizerange.Faster:
			o.gain = largerChange(o.gain, r, side)
		case sizerange.Slower:
			o.loss = largerChange(o.loss, r, side)
		}
	}
	o.sizes, o.faster, o.slower = len(all), len(faster), len(slower)
	if len(noisy) > 0 {
		o.hidden = fmt.Sprintf("unknown at %d of %s: %s", len(noisy), textfmt.Count(o.sizes, "size"), hiddenText(hidden))
	}
	return o
}

// largerChange returns the row in which a side changed more, and b of equals. a may be nil.
func largerChange(a, b *Row, side int) *Row {
	if a != nil && magnitude(*a.Cells[side].Change) > magnitude(*b.Cells[side].Change) {
		return a
	}
	return b
}

// evidenceText says what the tests found over all sizes, or why there were none.
func (o outcome) evidenceText() string {
	sizes := textfmt.Count(o.sizes, "size")
	var parts []string
	switch {
	case o.inconclusive():
		return "the difference is " + o.hidden
	case o.insignificant():
		return "no significant difference at " + sizes
	case o.faster > 0 && o.slower > 0:
		parts = append(parts, fmt.Sprintf("significantly faster at %d and slower at %d of %s", o.faster, o.slower, sizes))
	case o.faster > 0:
		parts = append(parts, fmt.Sprintf("significantly faster at %d of %s", o.faster, sizes))
	case o.slower > 0:
		parts = append(parts, fmt.Sprintf("significantly slower at %d of %s", o.slower, sizes))
	}
	if o.few() {
		parts = append(parts, measuredText(o.launches))
	}
	if o.predicted {
		parts = append(parts, "a plan has no launches to test") // some of its cells may have been measured
	}
	return strings.Join(parts, ", ")
}

// changeOf returns a text such as "14.0 % slower" if a test found that, and otherwise both numbers.
func (r *Row) changeOf(side int) string {
	x := &r.Cells[side]
	if x.evidence() == sizerange.Significant {
		return ratioText(*x.Change)
	}
	isLatency := r.Bytes <= sizerange.MaxSmall || strings.HasSuffix(r.Op, naming.Latency)
	f := figure{row: r, latency: isLatency && !r.byBusbw}
	if mine, _ := f.values(side); mine <= 0 {
		return changeText(*x.Change)
	}
	return f.valuesText(side)
}

// changeIn returns a text such as "14.0 % slower at 1 KiB". It adds the row's table, unless that is the one named.
func (c *Comparison) changeIn(r *Row, side int, named string) string {
	text := r.changeOf(side) + " at " + r.size()
	if table := c.inTable(r); table != named {
		text += table
	}
	return text
}

// lossText states a variant's largest loss, or returns "". Whatever calls a variant faster must include it.
func (c *Comparison) lossText(o outcome, named string) string {
	if o.loss == nil {
		return ""
	}
	return "largest loss: " + c.changeIn(o.loss, o.side, named)
}

// gainText states a variant's largest gain. It returns "" if there is none, or the headline shows one within the margin of it.
func (c *Comparison) gainText(o outcome) string {
	shows := func(f figure) bool {
		return (1+*f.row.Cells[o.side].Change)*(1+c.Margin) >= 1+*o.gain.Cells[o.side].Change
	}
	if o.gain == nil || slices.ContainsFunc(o.figures(), shows) {
		return ""
	}
	return "largest gain: " + c.changeIn(o.gain, o.side, c.tableOf(o.headline))
}

// joinPhrases joins the phrases that are not empty with commas.
func joinPhrases(phrases ...string) string {
	return strings.Join(sliceutil.Filter(phrases, func(p string) bool { return p != "" }), ", ")
}
