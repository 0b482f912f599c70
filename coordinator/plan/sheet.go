package plan

import (
	"encoding/csv"
	"io"
	"slices"
	"strconv"

	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// writeSheet writes a narrow CSV with a row for each case. A case that was measured shows its measurement.
func (r *Report) writeSheet(w io.Writer) error {
	rows := [][]string{{"cluster", "operation", "size", "size_bytes", "nodes", "gpus",
		"busbw_gb_per_s", "busbw_low_gb_per_s", "busbw_high_gb_per_s", "time_ms", "basis"}}
	for design, d := range r.Designs {
		for _, s := range d.Series {
			var measured []record.ModelPoint
			if design == 0 { // the second design was never built
				measured = d.measured(&s)
			}
			for _, p := range s.Predictions {
				name := fmtutil.EscapeCSV(textfmt.SanitizeText(d.Name))
				row := []string{name, s.title(), textfmt.Size(p.asked()), strconv.FormatInt(p.asked(), 10),
					strconv.Itoa(p.Nodes), strconv.Itoa(p.Ranks)}
				rows = append(rows, append(row, p.sheetCells(measured)...))
			}
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// sheetCells returns the bandwidth with its range, the time and their basis. Numbers have no exponent, and absent ones are empty.
func (p *Prediction) sheetCells(measured []record.ModelPoint) []string {
	rate := func(seconds float64) string {
		if p.busbw(seconds) == 0 {
			return ""
		}
		return significantDigits(p.busbw(seconds), 4)
	}
	isThisCase := func(m record.ModelPoint) bool { return p.Split == nil && m.Nodes == p.Nodes && m.Bytes == p.asked() }
	if i := slices.IndexFunc(measured, isThisCase); i >= 0 {
		return []string{rate(measured[i].Seconds), "", "", significantDigits(1e3*measured[i].Seconds, 4), "measured"}
	}
	basis := "predicted"
	if len(p.Extrapolated) > 0 {
		basis = "predicted (extrapolated)"
	}
	return []string{rate(p.Seconds), rate(p.High), rate(p.Low), significantDigits(1e3*p.Seconds, 4), basis}
}
