package pairs

import "testing"

func TestLimitOfMediansFallsByTheTypicalShare(t *testing.T) {
	for _, c := range []struct {
		rule   string
		shares []float64
		want   float64 // GB/s, of a limit of 40
	}{
		{"no means", nil, 40},
		{"one pair stalls", []float64{0.875, 0.25, 1}, 35},
		{"all pairs stall", []float64{0.5, 0.5, 0.5}, 30},
		{"means above the medians", []float64{1.25}, 40},
	} {
		table := Table{meanShares: meanShares{oneWay: c.shares}}
		if got := table.forMeans(Limits{GBps: 40, BothGBps: 32, OfMedians: true}); got.GBps != c.want || got.BothGBps != 32 {
			t.Errorf("%s: %g and %g GB/s, want %g and 32", c.rule, got.GBps, got.BothGBps, c.want)
		}
	}
}
