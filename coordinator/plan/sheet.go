package plan

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/record"
	"busbw/reports/render"
)

// writeSheet writes a narrow CSV with a row for each case. A case that was measured has a row for each different test instead.
func (r *Report) writeSheet(w io.Writer) error {
	lines := [][]string{render.SheetHeadings()}
	if r.Step != nil {
		lines[0] = append(lines[0], stepHeadings()...)
	}
	for _, d := range r.Designs {
		for _, s := range d.Series {
			for _, p := range s.Predictions {
				row := r.sheetRow(&p)
				row.Cluster = strings.TrimSuffix(d.Name+": "+row.Cluster, ": ")
				row.Operation, row.Network = s.title(), d.network
				lines = append(lines, slices.Concat(row.Cells(), r.stepCells(p, row)))
			}
		}
	}
	return csv.NewWriter(w).WriteAll(lines)
}

// sheetRow returns the row of a case: its measured cell, or else its prediction.
func (r *Report) sheetRow(p *Prediction) render.SheetRow {
	all := slices.Concat(r.sample.tables, r.sample.others)
	if p.cell != nil {
		row := render.NewSheetRow(p.table, p.cell)
		row.Cluster, row.Place = p.table.DifferenceAmong(all), p.place()
		return row
	}
	row := p.sheetRow()
	if len(r.Alternatives) > 0 {
		row.Cluster = r.sample.tables[0].DifferenceAmong(all)
	}
	return row
}

func (p *Prediction) sheetRow() render.SheetRow {
	row := render.SheetRow{
		Place: p.place(), Basis: render.BasisPredicted,
		Seconds: record.Estimate{Likely: p.Seconds, Low: p.Low, High: p.High},
		GBps:    record.Estimate{Likely: p.busbw(p.Seconds), Low: p.busbw(p.High), High: p.busbw(p.Low)},
	}
	if len(p.Extrapolated) > 0 {
		row.Basis = render.BasisExtrapolated
	}
	return row
}

func stepHeadings() []string {
	return []string{"step_bytes", "buckets", "communication_ms",
		"exposed_ms", "exposed_low_ms", "exposed_high_ms", "step_ms", "step_low_ms", "step_high_ms"}
}

// stepCells returns the cells of the training step, if there is one, for the case p with the times of row.
func (r *Report) stepCells(p Prediction, row render.SheetRow) []string {
	switch {
	case r.Step == nil:
		return nil
	case row.Basis == render.BasisWrong || row.Basis == render.BasisFailed:
		return make([]string, len(stepHeadings()))
	}
	ms := func(seconds float64) string { return render.SheetNumber(1e3 * seconds) }
	p.Seconds, p.Low, p.High = row.Seconds.Likely, row.Seconds.Low, row.Seconds.High
	s := r.Step.of(&p)
	cells := []string{strconv.FormatInt(s.Bytes, 10), strconv.Itoa(s.Buckets), ms(p.Seconds * float64(s.Buckets))}
	for _, t := range []record.Estimate{s.Exposed, s.Seconds()} {
		if p.High == 0 {
			cells = append(cells, ms(t.Likely), "", "")
		} else {
			cells = append(cells, ms(t.Likely), ms(t.Low), ms(t.High))
		}
	}
	return cells
}
