package render

import (
	"bytes"
	"encoding/csv"
	"strconv"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// SheetFormat is the narrow CSV that measurements and predictions share.
const SheetFormat = "sheet"

// A SheetBasis says what the numbers of a row are.
type SheetBasis string

// The values of the column basis. The last two have no numbers.
const (
	BasisPredicted    SheetBasis = "predicted"
	BasisExtrapolated SheetBasis = "predicted (extrapolated)"
	BasisMeasured     SheetBasis = "measured"
	BasisDisagreeing  SheetBasis = "measured (repeats differ)"
	BasisPartlyFailed SheetBasis = "measured (some repeats failed)"
	BasisJobFailed    SheetBasis = "measured (job failed)"
	BasisWrong        SheetBasis = "wrong data"
	BasisFailed       SheetBasis = "failed"
)

// A SheetRow is one case. A number that is 0 is absent.
type SheetRow struct {
	Cluster, Operation, Network string
	scaling.Place
	Basis         SheetBasis
	GBps, Seconds record.Estimate
}

// SheetHeadings returns the names of the columns.
func SheetHeadings() []string {
	return []string{"cluster", "operation", "size", "size_bytes", "nodes", "gpus",
		"busbw_gb_per_s", "busbw_low_gb_per_s", "busbw_high_gb_per_s", "time_ms", "basis", "network", "time_low_ms", "time_high_ms"}
}

// Cells returns the row in the order of SheetHeadings.
func (r SheetRow) Cells() []string {
	text := func(s string) string { return fmtutil.EscapeCSV(textfmt.SanitizeText(s)) }
	number := func(v float64) string {
		if v == 0 {
			return ""
		}
		return SheetNumber(v)
	}
	return []string{
		text(r.Cluster), text(r.Operation), textfmt.Size(r.Size), strconv.FormatInt(r.Size, 10),
		fmtutil.CSVCount(r.Column.Nodes), fmtutil.CSVCount(r.Column.Ranks),
		number(r.GBps.Likely), number(r.GBps.Low), number(r.GBps.High), number(1e3 * r.Seconds.Likely),
		string(r.Basis), text(r.Network), number(1e3 * r.Seconds.Low), number(1e3 * r.Seconds.High),
	}
}

// SheetNumber formats v with four significant digits and no exponent.
func SheetNumber(v float64) string { return significantDigits(v, 4) }

// NewSheetRow returns the row of a cell. Its range is that of the repeats, or of a stored prediction.
func NewSheetRow(t *scaling.Table, c *scaling.Cell) SheetRow {
	row := SheetRow{Cluster: t.Difference, Operation: t.Op, Place: c.Place, Basis: BasisOf(c)}
	if !c.Valid() {
		return row
	}
	s := record.Estimate{Likely: c.Stats.Median}
	if c.IsPrediction() {
		s.Low, s.High = c.Stats.Min, c.Stats.Max
	} else if c.Launches > 1 {
		s.Low, s.High = c.Fastest, c.Slowest
	}
	row.Seconds, row.GBps = s, record.Estimate{Likely: c.BusbwAt(s.Likely), Low: c.BusbwAt(s.High), High: c.BusbwAt(s.Low)}
	return row
}

// BasisOf says what the numbers of a cell are.
func BasisOf(c *scaling.Cell) SheetBasis {
	switch {
	case c.HasWrongData():
		return BasisWrong
	case !c.Timed:
		return BasisFailed
	case c.Model != nil && len(c.Model.Extrapolated) > 0:
		return BasisExtrapolated
	case c.IsPrediction():
		return BasisPredicted
	case len(c.Faults) > 0:
		return BasisPartlyFailed
	case c.JobFailed:
		return BasisJobFailed
	case c.Disagrees():
		return BasisDisagreeing
	}
	return BasisMeasured
}

func writeSheet(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	rows := [][]string{SheetHeadings()}
	for _, t := range scaling.Tables(results) {
		for _, c := range t.Cells {
			rows = append(rows, NewSheetRow(t, c).Cells())
		}
	}
	return csv.NewWriter(b).WriteAll(rows)
}
