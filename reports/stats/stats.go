package stats

import (
	"math"
	"slices"
)

// Minimum sample sizes. With 5 samples, the widest order-statistic interval covers the median with only 93.75 %
// confidence. With fewer than 100, the nearest-rank p99 is the maximum.
const (
	MinSamplesForInterval = 6
	minSamplesForP99      = 100
)

// Stats describes a sample of times in seconds. Outliers are counted, not removed.
type Stats struct {
	N                int
	Min, Median, Max float64
	Interval         *[2]float64 // 95% confidence interval of the median; nil for N < 6
	P99              *float64    // nearest rank; nil for N < 100
	Outliers         int         // more than 1.5 interquartile ranges outside the quartiles (Tukey)
}

// Describe computes the Stats of a sample; ok is false for an empty one.
func Describe(sample []float64) (s Stats, ok bool) {
	n := len(sample)
	if n == 0 {
		return s, false
	}
	sorted := slices.Clone(sample)
	slices.Sort(sorted)
	s = Stats{N: n, Min: sorted[0], Median: MedianOfSorted(sorted), Max: sorted[n-1]}
	if lo, hi, ok := MedianRanks(n); ok {
		s.Interval = &[2]float64{sorted[lo-1], sorted[hi-1]}
	}
	if n >= minSamplesForP99 {
		s.P99 = new(NearestRank(sorted, 0.99))
	}
	q1, q3 := NearestRank(sorted, 0.25), NearestRank(sorted, 0.75)
	fence := 1.5 * (q3 - q1)
	for _, x := range sorted {
		if x < q1-fence || x > q3+fence {
			s.Outliers++
		}
	}
	return s, true
}

// NoiseThreshold is the half-width of the confidence interval, relative to the median, above which a sample is too
// noisy for a verdict.
const NoiseThreshold = 0.10

// IsNoisy reports whether the confidence interval is wider than NoiseThreshold.
func (s *Stats) IsNoisy() bool {
	return s.Interval != nil && max(s.Interval[1]-s.Median, s.Median-s.Interval[0]) > NoiseThreshold*s.Median
}

// IsNoisy reports whether the confidence interval of the sample's median is wider than ±10 %.
func IsNoisy(sample []float64) bool {
	s, _ := Describe(sample)
	return s.IsNoisy()
}

// Median returns the median of sample, or NaN if it is empty. It does not modify sample.
func Median(sample []float64) float64 {
	if len(sample) == 0 {
		return math.NaN()
	}
	sorted := slices.Clone(sample)
	slices.Sort(sorted)
	return MedianOfSorted(sorted)
}

// MedianOfSorted returns the median of a sorted sample, which must not be empty.
func MedianOfSorted(sorted []float64) float64 {
	h := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[h]
	}
	return sorted[h-1] + (sorted[h]-sorted[h-1])/2
}

// NearestRank returns the smallest value that at least the fraction p of sorted does not exceed.
func NearestRank(sorted []float64, p float64) float64 {
	k := int(math.Ceil(p * float64(len(sorted))))
	return sorted[max(k, 1)-1]
}

// Percentile returns the nearest-rank quantile p of sample. ok is false if there are too few values to distinguish
// it from the maximum.
func Percentile(sample []float64, p float64) (x float64, ok bool) {
	if float64(len(sample))*(1-p) < 0.999999 {
		return 0, false
	}
	return NearestRank(slices.Sorted(slices.Values(sample)), p), true
}

// MedianRanks returns the ranks (from 1) of the order statistics that enclose the median of any continuous
// distribution with at least 95 % confidence. They are the narrowest symmetric pair by the binomial distribution.
// ok is false for n < 6, where no pair suffices.
func MedianRanks(n int) (lo, hi int, ok bool) {
	if n < MinSamplesForInterval {
		return 0, 0, false
	}
	// Sum P(K = k) from k = 0 while it stays within 2.5 %. Terms further than
	// 20 standard deviations from n/2 cannot be represented and are skipped.
	k := int(math.Max(0, math.Floor(float64(n)/2-10*math.Sqrt(float64(n)))))
	term := math.Exp(LnChoose(n, k) - float64(n)*math.Ln2)
	for sum := term; sum <= 0.025; sum += term {
		term *= float64(n-k) / float64(k+1)
		k++
	}
	return k, n + 1 - k, true
}

// LnChoose returns the natural logarithm of the binomial coefficient C(n, k).
func LnChoose(n, k int) float64 {
	ln := func(m int) float64 { v, _ := math.Lgamma(float64(m) + 1); return v }
	return ln(n) - ln(k) - ln(n-k)
}

// MeanRate returns total work divided by total time, which is the harmonic mean of the rates weighted by work.
// busbw averages rates in no other way, except in the footer of the nccl-tests format. ok is false if there is no
// work.
func MeanRate(rates, work []float64) (mean float64, ok bool) {
	var total, time float64
	for i, r := range rates {
		total += work[i]
		time += work[i] / r
	}
	if total == 0 || time == 0 {
		return 0, false
	}
	return total / time, true
}

// Settled reports whether the times of two successive rounds are within 5 % of each other, which ends a warm-up.
func Settled(a, b float64) bool { return max(a, b) <= 1.05*min(a, b) }

// Bit returns 1 for true and 0 for false, so that a sum counts the cases in which a condition holds.
func Bit(b bool) int {
	if b {
		return 1
	}
	return 0
}
