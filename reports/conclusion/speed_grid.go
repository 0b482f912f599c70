package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// dipShare is the share of the slower end of a series below which a count between the ends is named too. The rest may be noise.
const dipShare = 0.9

// A gridTest is what the speed line shows of a table.
type gridTest struct {
	*scaling.Table
	widest   *gridCell   // on the most ranks that reach the common size
	cells    []*gridCell // the one whose runs disagree most, if any do; then widest; then by their ranks, the most first
	compared []*gridCell // of each column, the one at the common size, and those at which a run ends
}

// A gridCell is a valid cell, with what its median hides.
type gridCell struct {
	*scaling.Cell
	runs             int
	slowest, fastest *record.Measurement // of the runs
	spread           float64             // the time of the slowest run over that of the fastest; 0 if they agree
}

func newGridCell(c *scaling.Cell) *gridCell {
	var runs []*record.Measurement
	for _, launches := range sliceutil.GroupBy(c.Repeats, func(r *record.Result) string { return r.Run }) {
		if m := record.Merge(launches); m.Timed {
			runs = append(runs, &m)
		}
	}
	return &gridCell{
		Cell: c, runs: len(runs), spread: spreadOf(runs),
		slowest: slices.MaxFunc(runs, byMedianTime), fastest: slices.MinFunc(runs, byMedianTime),
	}
}

// gridTests returns the tables that have a speed. The leading table of each operation goes before the others, and all_reduce first.
func gridTests(results []*record.Result) []*gridTest {
	var leading, others []*gridTest
	all := sliceutil.Filter(sliceutil.Map(scaling.TablesOf(results), newGridTest), func(t *gridTest) bool { return t != nil })
	isOther := func(t *gridTest) int { return stats.Bit(t.Op != schedule.AllReduce.String()) }
	slices.SortStableFunc(all, func(a, b *gridTest) int { return isOther(a) - isOther(b) })
	for _, ofOp := range sliceutil.GroupBy(all, func(t *gridTest) string { return t.Op }) {
		common := commonSize(slices.Concat(sliceutil.Map(ofOp, func(t *gridTest) []*scaling.Cell { return t.Cells })...))
		isShort := func(t *gridTest) int { return stats.Bit(!t.reaches(common)) }
		slices.SortStableFunc(ofOp, func(a, b *gridTest) int { return cmp.Or(isShort(a)-isShort(b), byLead(a, b)) })
		leading, others = append(leading, ofOp[0]), append(others, ofOp[1:]...)
	}
	return append(leading, others...)
}

// commonSize returns the size at which to compare the valid ones of cells.
func commonSize(cells []*scaling.Cell) int64 {
	valid := sliceutil.Filter(cells, (*scaling.Cell).Valid)
	return scaling.CommonSize(sliceutil.Map(valid, func(c *scaling.Cell) scaling.Place { return c.Place }))
}

// reaches reports whether the leading column has a result of at least so many bytes.
func (t *gridTest) reaches(size int64) bool {
	return slices.ContainsFunc(t.compared, func(c *gridCell) bool { return c.Column == t.widest.Column && c.Size >= size })
}

// byLead orders the tables of an operation: by the ranks, then the longer series, the larger size and the faster.
func byLead(a, b *gridTest) int {
	return cmp.Or(
		byRanks(b.widest, a.widest),
		strings.Compare(b.widest.Engine, a.widest.Engine), // nccl before native
		len(b.Columns)-len(a.Columns),
		cmp.Compare(b.widest.Size, a.widest.Size),
		byMedianTime(&a.widest.Measurement, &b.widest.Measurement))
}

func byRanks(a, b *gridCell) int {
	return cmp.Or(a.Column.Ranks-b.Column.Ranks, a.Column.Nodes-b.Column.Nodes)
}

// newGridTest selects the most ranks at the common size, both ends of the table, a dip between them, and the cell whose runs disagree
// most. It returns nil if no cell is valid.
func newGridTest(t *scaling.Table) *gridTest {
	valid := sliceutil.Filter(t.Cells, (*scaling.Cell).Valid)
	if len(valid) == 0 {
		return nil
	}
	common := commonSize(valid)
	var counts, compared []*gridCell
	for _, column := range sliceutil.GroupBy(valid, func(c *scaling.Cell) scaling.Column { return c.Column }) {
		shown := column[len(column)-1]
		if i := slices.IndexFunc(column, func(c *scaling.Cell) bool { return c.Size == common }); i >= 0 {
			shown = column[i]
		}
		counts = append(counts, newGridCell(shown))
		ends := sliceutil.Filter(lastCellsOfRuns(column), func(c *scaling.Cell) bool { return c != shown })
		compared = slices.Concat(compared, counts[len(counts)-1:], sliceutil.Map(ends, newGridCell))
	}
	full := sliceutil.Filter(counts, func(c *gridCell) bool { return c.Size >= common }) // a shorter test is slow for its size alone
	test := &gridTest{Table: t, widest: slices.MaxFunc(full, byRanks), compared: compared}
	cells := []*gridCell{slices.MaxFunc(counts, byRanks), counts[0], counts[len(counts)-1]}
	slowerEnd := min(test.widest.busbw(), full[0].busbw(), full[len(full)-1].busbw())
	if slowest := slices.MinFunc(full, byBusbw); slowest.busbw() < dipShare*slowerEnd {
		cells = append(cells, slowest)
	}
	slices.SortStableFunc(cells, func(a, b *gridCell) int { return byRanks(b, a) })
	cells = slices.Insert(cells, 0, test.widest)
	if uneven := slices.MaxFunc(compared, func(a, b *gridCell) int { return cmp.Compare(a.spread, b.spread) }); uneven.spread > 0 {
		cells = slices.Insert(cells, 0, uneven)
	}
	test.cells = sliceutil.Distinct(cells)
	return test
}

// lastCellsOfRuns returns the cells of a column at which a run ends, so that a short run is compared with the others too.
func lastCellsOfRuns(column []*scaling.Cell) (last []*scaling.Cell) {
	seen := map[string]bool{}
	for _, c := range slices.Backward(column) {
		if slices.ContainsFunc(c.Repeats, func(r *record.Result) bool { return !seen[r.Run] }) {
			last = append(last, c)
		}
		for _, r := range c.Repeats {
			seen[r.Run] = true
		}
	}
	return last
}

func (c *gridCell) busbw() float64 {
	gbps, _ := c.Busbw()
	return gbps
}

func byBusbw(a, b *gridCell) int { return cmp.Compare(a.busbw(), b.busbw()) }

// describe returns the test's part of the speed line: "all_reduce 4 GiB: 92.13 GB/s on 16 nodes, 339.0 GB/s on 1 node". prefix is left
// out of the names of runs.
func (t *gridTest) describe(prefix string) speedPart {
	first := t.cells[0]
	name := testName(&first.Measurement)
	hasFixedRanksPerNode := len(t.Columns) > 1 && sliceutil.All(t.Columns, func(c scaling.Column) bool {
		return c.Nodes > 0 && c.Ranks*c.Groups*first.Column.Nodes == first.Column.Ranks*first.Column.Groups*c.Nodes
	})
	speeds := sliceutil.Map(t.cells, func(c *gridCell) string { return c.describe(first.Size, !hasFixedRanksPerNode, prefix) })
	title := name + ": " + first.describe(first.Size, true, prefix)
	if share, ok := first.Utilization(); ok && first.spread == 0 && showsUtilization(&first.Measurement) {
		title += ", " + textfmt.Percent(share) + " of the " + rateName(&first.Measurement)
	}
	if t.Difference != "" { // it can be long, so a title has the speed first
		name, title = name+", "+t.Difference, title+" ("+t.Difference+")"
	}
	return speedPart{text: name + ": " + strings.Join(speeds, ", "), title: title, spread: first.spread}
}

// describe states the speed of c, with its size if that is not the one that the line has named.
func (c *gridCell) describe(named int64, withRanks bool, prefix string) string {
	m := &c.Measurement
	words := []string{speedText(m)}
	if c.Size != named {
		words = append(words, "at", m.SizeText())
	}
	if c.Column.Nodes > 0 {
		words = append(words, onNodes(c.Column.Nodes))
	}
	if withRanks {
		words = append(words, "with", textfmt.Count(m.TotalRanks(), "rank"))
	}
	words = append(words, pathText(m), stagingText(m))
	if c.spread == 0 {
		return joinWords(append(words, slowestGroupText(m))...)
	}
	slowest := runName(c.slowest, prefix)
	if c.slowest.Nodes == 1 && len(c.slowest.Hosts) == 1 {
		slowest += " on " + textfmt.SanitizeNode(c.slowest.Hosts[0])
	}
	runs := fmt.Sprintf("(median of %d runs, from %s in %s to %s)", c.runs, speedText(c.slowest), slowest, speedText(c.fastest))
	return joinWords(append(words, runs)...)
}
