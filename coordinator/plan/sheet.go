package plan

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/scaling"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// measuredTables returns the tests of all ranks that ran on an engine. They do not pass through the fit, which pools
// settings and drops wrong data.
func measuredTables(results []record.Result, engine string) []*scaling.Table {
	results = typicalGroups(results)
	for i := range results {
		if r := &results[i]; r.Scope == record.IntraScope && r.Groups == r.Nodes {
			r.Nodes, r.Groups = 1, 1
		}
	}
	results = sliceutil.Filter(results, func(r record.Result) bool {
		return r.Engine == engine || engine == record.NCCLEngine && isNCCLCollective(r)
	})
	return sliceutil.Filter(scaling.Tables(results), func(t *scaling.Table) bool { return t.Whole && t.Cells[0].Variant() == "" })
}

// warnOfPooling warns if the model of NCCL is fitted to different tests of an operation, as if they were one.
func (r *Report) warnOfPooling(d *Design) {
	for _, s := range d.Series {
		tests := sliceutil.Filter(r.measured, func(t *scaling.Table) bool { return t.Op == s.Op.String() })
		if d.like != nil && len(tests) > 1 {
			names := sliceutil.Map(tests, func(t *scaling.Table) string { return "(" + t.Title + ")" })
			r.warn(d, "the predictions mix different tests; give --like only one of "+textfmt.List(names, 2))
			return
		}
	}
}

// writeSheet writes a narrow CSV with a row for each case. A case that was measured has a row for each different test instead.
func (r *Report) writeSheet(w io.Writer) error {
	lines := [][]string{render.SheetHeadings()}
	if r.Step != nil {
		lines[0] = append(lines[0], stepHeadings()...)
	}
	for design, d := range r.Designs {
		for _, s := range d.Series {
			measured := r.measuredRows(&s)
			for _, p := range s.Predictions {
				rows := measured[p.place()]
				if rows == nil || p.Split != nil || design > 0 { // the second design was never built
					rows = []render.SheetRow{p.sheetRow()}
				}
				for _, row := range rows {
					row.Cluster = strings.TrimSuffix(d.Name+": "+row.Cluster, ": ")
					row.Operation, row.Network = s.title(), d.network
					lines = append(lines, slices.Concat(row.Cells(), r.stepCells(p, row)))
				}
			}
		}
	}
	return csv.NewWriter(w).WriteAll(lines)
}

// measuredRows returns the rows of the measurements that a series could have predicted.
func (r *Report) measuredRows(s *Series) map[scaling.Place][]render.SheetRow {
	rows := map[scaling.Place][]render.SheetRow{}
	for _, t := range r.measured {
		for _, c := range t.Cells {
			if t.Op == s.Op.String() && (s.Algorithm == record.BestAlgorithm || s.Algorithm == c.Algorithm) {
				rows[c.Place] = append(rows[c.Place], render.NewSheetRow(t, c))
			}
		}
	}
	return rows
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
