package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
	"busbw/reports/stats/sizerange"
)

// A figure is the bandwidth or the latency of one row.
type figure struct {
	row     *Row // nil if there is no such figure
	latency bool
}

// values returns the figure of a side and that of the baseline, in GB/s or seconds. They are 0 if one is unknown.
func (f figure) values(side int) (mine, base float64) {
	a, b := &f.row.Cells[0], &f.row.Cells[side]
	switch {
	case !f.latency && a.Busbw != nil && b.Busbw != nil && *a.Busbw > 0:
		return *b.Busbw, *a.Busbw
	case a.Seconds == nil || b.Seconds == nil:
		return 0, 0
	case f.latency:
		return *b.Seconds, *a.Seconds
	}
	gigabytes := float64(f.row.Bytes) / 1e9 // a link test has no bus bandwidth
	return gigabytes / *b.Seconds, gigabytes / *a.Seconds
}

// valuesText returns a text such as "41.20 against 48.47 GB/s".
func (f figure) valuesText(side int) string {
	mine, base := f.values(side)
	if f.latency {
		return textfmt.Time(mine) + " against " + textfmt.Time(base)
	}
	return textfmt.PreciseRate(mine) + " against " + textfmt.PreciseRate(base) + " GB/s"
}

// gain returns a side's change of speed. If the sides differ in ranks, that of a latency is not the Change of its cell.
func (f figure) gain(side int) float64 {
	mine, base := f.values(side)
	if f.latency {
		return base/mine - 1
	}
	return mine/base - 1
}

// changeText returns the change of a side's value, such as "+1.0 %, not significant".
func (f figure) changeText(side int) string {
	mine, base := f.values(side)
	text := changeText(mine/base - 1)
	if f.row.Cells[side].isInsignificant() {
		text += ", not significant"
	}
	return text
}

// weight orders figures by how much a side changed them. It is negative for a change that was tested and is not significant.
func (f figure) weight(side int) float64 {
	size := magnitude(f.gain(side))
	if f.row.Cells[side].isInsignificant() {
		return -1 / (1 + size)
	}
	return size
}

// mostChanged returns the figure that a side changed most, if any has values. Of equals, one out of place comes first, as
// in the table of nccl-tests.
func mostChanged(figures []figure, side int) (most figure) {
	for _, f := range figures {
		if f.row == nil {
			continue
		}
		if mine, _ := f.values(side); mine <= 0 {
			continue
		}
		if most.row == nil {
			most = f
		}
		winsTie := f.weight(side) == most.weight(side) && most.row.InPlace && !f.row.InPlace
		if f.weight(side) > most.weight(side) || winsTie {
			most = f
		}
	}
	return most
}

// A headline is the two figures that people quote: the bandwidth at the largest size, and the latency at the smallest.
type headline struct{ bandwidth, latency figure }

// figures returns those that the headline has.
func (h headline) figures() []figure {
	return sliceutil.Filter([]figure{h.bandwidth, h.latency}, func(f figure) bool { return f.row != nil })
}

// weight is that of the first figure.
func (h headline) weight(side int) float64 {
	if all := h.figures(); all != nil {
		return all[0].weight(side)
	}
	return -2 // below that of any figure
}

// test identifies an operation in a scope.
type test struct{ op, scope string }

func (r *Row) test() test { return test{r.Op, r.Scope} }

// newHeadline returns the headline of the test whose bandwidth a side changed most. If that test has no latency, as a link
// test of bandwidth, another provides it.
func newHeadline(rows []*Row, side int) (h headline) {
	var bandwidths, latencies []figure
	for _, of := range sliceutil.GroupBy(rows, (*Row).test) {
		own := headlineOfTest(of, side)
		bandwidths, latencies = append(bandwidths, own.bandwidth), append(latencies, own.latency)
	}
	h.bandwidth = mostChanged(bandwidths, side)
	if h.bandwidth.row != nil {
		h.latency = latencies[slices.Index(bandwidths, h.bandwidth)]
	}
	if h.latency.row == nil {
		h.latency = mostChanged(latencies, side)
	}
	return h
}

// headlineOfTest returns the headline of one test's rows. A single size gives one figure, and only a small one has a latency.
func headlineOfTest(rows []*Row, side int) (h headline) {
	sizes := sliceutil.Map(rows, func(r *Row) int64 { return r.Bytes })
	smallest, largest := slices.Min(sizes), slices.Max(sizes)
	var bandwidths, latencies []figure
	for _, r := range rows {
		if r.Bytes == largest && !strings.HasSuffix(r.Op, naming.Latency) {
			bandwidths = append(bandwidths, figure{row: r})
		}
		if r.Bytes == smallest && !strings.HasSuffix(r.Op, naming.Bandwidth) {
			latencies = append(latencies, figure{row: r, latency: true})
		}
	}
	h = headline{mostChanged(bandwidths, side), mostChanged(latencies, side)}
	switch {
	case h.bandwidth.row == nil || h.latency.row == nil:
	case smallest > sizerange.MaxSmall:
		h.latency = figure{}
	case smallest == largest:
		h.bandwidth = figure{}
	default:
		sameTable := sliceutil.Filter(latencies, func(f figure) bool { return f.row.title() == h.bandwidth.row.title() })
		h.latency = cmp.Or(mostChanged(sameTable, side), h.latency)
	}
	return h
}

// headlineTexts returns a text for each figure of a variant. The first names both sides. named is the table that the
// reader already has in mind, as inTable returns it, or "".
func (c *Comparison) headlineTexts(o outcome, named string) (texts []string) {
	side := o.side
	for _, f := range o.figures() {
		what := "bandwidth"
		if f.latency {
			what = "latency"
		}
		text := fmt.Sprintf("%s %s at %s (%s)", what, f.valuesText(side), f.row.size(), f.changeText(side))
		if table := c.inTable(f.row); table != named {
			text, named = text+table, table
		}
		if texts == nil {
			text = fmt.Sprintf("%s against %s: %s", c.label(side), c.label(0), text)
		}
		texts = append(texts, text)
	}
	return texts
}

// tableOf returns the table of a headline's first figure, as inTable does.
func (c *Comparison) tableOf(h headline) string {
	if all := h.figures(); all != nil {
		return c.inTable(all[0].row)
	}
	return ""
}

// inTable returns a text such as " in all_reduce, in place", with only what tells the row's table from the others. It is ""
// if there is one table.
func (c *Comparison) inTable(r *Row) string {
	var others, scopes, placements bool
	title := r.title()
	for i := range c.Rows {
		switch o := &c.Rows[i]; {
		case o.test() != r.test():
			others, scopes = true, scopes || o.Scope != r.Scope
		case o.InPlace != r.InPlace:
			others, placements = true, true
		case o.title() != title:
			return " in " + title
		}
	}
	if !others {
		return ""
	}
	text := " in " + textfmt.SanitizeCell(r.Op)
	if placements {
		text += ", " + r.placement()
	}
	if scopes && r.Scope != "" {
		text += ", scope " + textfmt.SanitizeCell(r.Scope)
	}
	return text
}
