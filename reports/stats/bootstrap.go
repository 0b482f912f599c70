package stats

import (
	"math"
	"slices"
)

// outcome is one value that a statistic can take, and its probability.
type outcome struct{ value, p float64 }

// negligible is a probability too small to affect a 95% confidence interval.
const negligible = 1e-9

// bootstrapMedian returns the distribution of the median of n draws with replacement from sample. This is the
// bootstrap (Efron, 1979), computed exactly instead of simulated.
//
// Two order statistics of the draws determine the median. With N sorted values, exactly k draws lie among the first
// i and the others from the j-th on with probability C(n,k)·(i/N)^k·((N−j+1)/N)^(n−k).
func bootstrapMedian(sample []float64, n int) (out []outcome) {
	x := slices.Sorted(slices.Values(sample))
	N := float64(len(x))
	k := (n + 1) / 2 // rank of the lower median, from 1
	ways := LnChoose(n, k)
	below := func(i int) float64 { return binomialTail(n, k, float64(i)/N) } // P(draw k is among the first i values)
	joint := func(i, j int) float64 {                                        // the same, and draw k+1 is at j or later
		if i == 0 || j > len(x) {
			return 0
		}
		return math.Exp(ways + float64(k)*math.Log(float64(i)/N) + float64(n-k)*math.Log((N-float64(j)+1)/N))
	}
	for i, before := 1, 0.0; i <= len(x); i++ {
		upto := below(i)
		here := upto - before
		before = upto
		if here < negligible {
			continue
		}
		if n%2 == 1 {
			out = append(out, outcome{x[i-1], here})
			continue
		}
		for j := i + 1; j <= len(x) && here > negligible && joint(i, j) > negligible/2; j++ { // joint bounds p, and falls with j
			if p := joint(i, j) - joint(i-1, j) - joint(i, j+1) + joint(i-1, j+1); p > negligible {
				out = append(out, outcome{x[i-1] + (x[j-1]-x[i-1])/2, p})
				here -= p
			}
		}
		if here > 0 {
			out = append(out, outcome{x[i-1], here})
		}
	}
	return out
}

// binomialTail returns P(K ≥ k) for K successes in n trials of probability p.
func binomialTail(n, k int, p float64) float64 {
	if p >= 1 {
		return 1
	}
	term := math.Exp(LnChoose(n, k) + float64(k)*math.Log(p) + float64(n-k)*math.Log1p(-p))
	var sum float64
	for ; k <= n; k++ {
		sum += term
		if term *= float64(n-k) / float64(k+1) * p / (1 - p); term < 1e-18*sum {
			break
		}
	}
	return min(1, sum)
}

// jointDistribution returns the distribution of combine(a, b) for independent a and b, sorted by value.
func jointDistribution(a, b []outcome, combine func(a, b float64) float64) []outcome {
	out := make([]outcome, 0, len(a)*len(b))
	for _, x := range a {
		for _, y := range b {
			if p := x.p * y.p; p > negligible {
				out = append(out, outcome{combine(x.value, y.value), p})
			}
		}
	}
	slices.SortFunc(out, func(x, y outcome) int {
		switch {
		case x.value < y.value:
			return -1
		case x.value > y.value:
			return 1
		}
		return 0
	})
	return out
}

// quantile returns the smallest value that is not exceeded with probability p.
func quantile(d []outcome, p float64) float64 {
	var all, sum float64
	for _, a := range d {
		all += a.p
	}
	for _, a := range d {
		sum += a.p
		if sum >= p*all {
			return a.value
		}
	}
	return d[len(d)-1].value
}

// RatioInterval returns the 95% confidence interval of median(a)/median(b) by the percentile bootstrap. ok is false
// if a sample has fewer than 6 values, or a value that is not positive. docs/evidence/accuracy.md has its measured coverage.
func RatioInterval(a, b []float64) (interval [2]float64, ok bool) {
	if min(len(a), len(b)) < MinSamplesForInterval || slices.Min(a) <= 0 || slices.Min(b) <= 0 {
		return interval, false
	}
	d := jointDistribution(bootstrapMedian(a, len(a)), bootstrapMedian(b, len(b)), func(x, y float64) float64 { return x / y })
	return [2]float64{quantile(d, 0.025), quantile(d, 0.975)}, true
}

// Noise returns the smallest ratio of medians that n launches can distinguish from noise. In 95 % of cases, two
// sets of n launches of the same setting differ by less. The ratio is at least 1.
//
// launches holds the median time of each launch of one setting. ok is false if there are fewer than 6.
func Noise(launches []float64, n int) (ratio float64, ok bool) {
	if len(launches) < MinSamplesForInterval || n < 1 || slices.Min(launches) <= 0 {
		return 0, false
	}
	m := bootstrapMedian(launches, n)
	return quantile(jointDistribution(m, m, func(x, y float64) float64 { return max(x/y, y/x) }), 0.95), true
}
