package render

import (
	"testing"

	"busbw/reports/record"
)

func TestGridOfAPlanShowsRanges(t *testing.T) {
	for bytes, want := range map[int64]string{
		1<<20 - 1: "50.00 µs*\n40.00 µs – 80.00 µs",
		1 << 20:   "36.70*\n22.94 – 45.88",
	} {
		r := record.Result{
			Op: "all_reduce", Scope: record.GlobalScope, Nodes: 2, Ranks: 8, Bytes: bytes,
			Predicted: new(50e-6), Expected: &[2]float64{40e-6, 80e-6}, Model: &record.Model{Extrapolated: []string{"more nodes"}},
		}
		if got := pagePlans([]record.Result{r})[0].Groups[0].Grid.Rows[0][1]; got != want {
			t.Errorf("%d B: %q, expected %q", bytes, got, want)
		}
	}
}
