package render

import (
	"testing"

	"busbw/reports/stats/straggler"
)

// A value never looks equal to the limit of a shade, unless it is.
func TestMatrixValuesDifferFromTheLegend(t *testing.T) {
	for _, c := range []struct {
		gbps         float64
		cell, legend string
	}{
		{46.548, "46.548", "below 46.550 GB/s"},
		{46.51, "46.51", "below 46.55 GB/s"},
		{46.55, "46.5", "below 46.5 GB/s"},
		{40, "40.0", "below 46.5 GB/s"},
	} {
		q := &pairMatrix{hosts: []string{"a", "b"}, best: map[pairPath]float64{{0, 1, 0}: c.gbps, {1, 0, 0}: 49}}
		m := q.page(straggler.PairVerdict{Typical: 49, SlowBelow: 46.55})
		if m.Values[0].Text != c.cell || m.Key[1] != (pageHeat{"h1", c.legend}) || m.Worst != nil && m.Worst.Rows[0][3] != c.cell {
			t.Errorf("%g GB/s: cells %v, legend %v, paths %+v", c.gbps, m.Values, m.Key, m.Worst)
		}
	}
}
