package render

import (
	"math"
	"slices"
)

// iterationStats is the summary of nccl-tests' -I 1, in µs. Percentiles are nearest-rank, as there.
type iterationStats struct {
	Skipped int       `json:"skipped_iterations"`
	Min     float64   `json:"min_us"`
	Max     float64   `json:"max_us"`
	Mean    float64   `json:"avg_us"`
	P50     float64   `json:"p50_us"`
	P95     float64   `json:"p95_us"`
	P99     float64   `json:"p99_us"`
	Stdev   float64   `json:"stdev_us"`
	CV      float64   `json:"cv_pct"`
	Times   []float64 `json:"times_us"` // including the skipped ones
}

// skippable returns skip, or 0 if no sample would be left. nccl-tests then skips nothing either.
func skippable(skip int, samples []float64) int {
	if skip >= len(samples) {
		return 0
	}
	return skip
}

// describeIterations summarizes the samples after the first skip. seconds must not be empty.
func describeIterations(seconds []float64, skip int) *iterationStats {
	s := &iterationStats{Skipped: skippable(skip, seconds)}
	for _, t := range seconds {
		s.Times = append(s.Times, t*1e6)
	}
	sorted := slices.Sorted(slices.Values(s.Times[s.Skipped:]))
	n := len(sorted)
	percentile := func(p int) float64 { return sorted[(n*p+99)/100-1] }
	s.Min, s.Max, s.P50, s.P95, s.P99 = sorted[0], sorted[n-1], sorted[n/2], percentile(95), percentile(99)
	for _, t := range sorted {
		s.Mean += t / float64(n)
	}
	variance := 0.0
	for _, t := range sorted {
		variance += (t - s.Mean) * (t - s.Mean) / float64(n)
	}
	s.Stdev = math.Sqrt(variance)
	if s.Mean > 0 {
		s.CV = 100 * s.Stdev / s.Mean
	}
	return s
}
