package render

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// writePlanner writes a row for each cell of the grids, next to its ceiling.
func writePlanner(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	heads := []string{"SIZE", "NODES", "RANKS", "SCOPE", "ALGORITHM", "TIME", "95% CI", "ALGBW GB/s", "BUSBW GB/s",
		"LIMIT GB/s", "SHARE", "LIMITED BY"}
	const align = "lrrllrrrrrrl"
	limits := map[string]*record.Limit{} // by case; a measured limit is the highest of its run
	for _, m := range record.Measurements(sliceutil.Filter(results, func(r record.Result) bool { return r.Limit != nil })) {
		limits[m.Key()] = m.Limit
	}
	for _, t := range scaling.Tables(results) {
		var rows [][]string
		for _, c := range slices.SortedStableFunc(slices.Values(t.Cells), func(a, b *scaling.Cell) int { return cmp.Compare(a.Size, b.Size) }) {
			c.Limit = limits[c.Key()]
			rows = append(rows, plannerRow(c))
		}
		fmt.Fprintln(b, t.Title)
		if err := terminal.DrawTo(b, heads, align, rows, nil); err != nil {
			return err
		}
		if !t.Cells[0].IsPrediction() {
			for _, note := range gridNotes(t) {
				fmt.Fprintln(b, " ", note)
			}
		}
		b.WriteByte('\n')
	}
	b.WriteString("GB: 1e9 bytes. RANKS: per group. LIMIT: the hardware's ceiling. SHARE: busbw / ceiling.\n")
	all := sliceutil.Pointers(results)
	if slices.ContainsFunc(all, func(r *record.Result) bool { return r.Scope == record.CrossScope }) {
		b.WriteString("In scope cross, bandwidths are per rank.\n")
	}
	if slices.ContainsFunc(all, (*record.Result).IsPrediction) {
		b.WriteString("In predicted rows, 95% CI holds the model's range instead. *: extrapolated.\n")
	}
	if omitted := slices.DeleteFunc(all, scaling.Takes); len(omitted) > 0 {
		fmt.Fprintf(b, "Left out: %s of pairs, blocks, devices, single ranks, 0 B or unknown tests; %d failed or had wrong data.\n",
			textfmt.Count(len(omitted), "result"), sliceutil.Count(omitted, scaling.HasFault))
	}
	return nil
}

func plannerRow(cell *scaling.Cell) []string {
	m := &cell.Measurement
	c := formatCells(m, false)
	limit, mark := textfmt.None, CellMarks(cell)
	if m.Limit != nil {
		limit = m.Ceiling().Label()
	}
	if m.IsPrediction() {
		c.algorithm += ", predicted"
	}
	if m.Model != nil {
		limit, mark = cmp.Or(textfmt.SanitizeCell(m.Model.Bottleneck), limit), extrapolationMark(m)
	}
	return []string{textfmt.Size(cell.Size), terminal.CountCell(m.Nodes), terminal.CountCell(m.Ranks),
		c.scope, c.algorithm, c.time, c.interval, c.algbw, c.busbw + mark, c.limit, c.share, limit}
}
