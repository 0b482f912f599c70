package compare

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"busbw/reports/base/sliceutil"
)

// The start and the end of a batch take about as long as two small collectives. If only the ends are timed, the mean of
// n iterations has 1/n of that.

const (
	iterationsDimension = "iterations"
	// maxEndsShare is the difference in 1/n that changes a small collective by 2 %, the default margin.
	maxEndsShare = 0.01
	// maxSizeForEnds is the size in bytes above which a collective takes much longer than the ends of a batch.
	maxSizeForEnds = 16 << 20
)

// runsWithFixedCount returns the runs that have one number of iterations in all results, as with -n and unlike with --time.
func runsWithFixedCount(s Input) map[string]bool {
	fixed := map[string]bool{}
	measured := sliceutil.Filter(sliceutil.Pointers(s.Samples), hasMethod)
	for _, run := range sliceutil.GroupBy(measured, func(r *Sample) string { return r.Run }) {
		fixed[run[0].Run] = sliceutil.All(run, func(r *Sample) bool { return r.Iterations() == run[0].Iterations() })
	}
	return fixed
}

// needsIterations reports whether one side needs the -n of another for their times to be comparable.
func needsIterations(again, like methodSample) bool {
	endsCount := timingOf(like.Sample) == timedAtEnds && like.Bytes <= maxSizeForEnds
	if !endsCount || !like.hasFixedCount || min(again.Iterations(), like.Iterations()) <= 0 {
		return false
	}
	share := func(r *Sample) float64 { return 1 / float64(r.Iterations()) / float64(max(r.Aggregate, 1)) }
	return math.Abs(share(again.Sample)-share(like.Sample)) > maxEndsShare
}

// differsInIterations reports whether the number of iterations sets two results with the same timing apart.
func (p methodPair) differsInIterations() bool {
	return timingOf(p.again.Sample) == timingOf(p.like.Sample) && (needsIterations(p.again, p.like) || needsIterations(p.like, p.again))
}

// addIterationsDifference lists the iterations of each side if they matter for some variant.
func (c *Comparison) addIterationsDifference(sides []Input, cases map[string][][]Sample, order []string) {
	for side := 1; side < len(sides); side++ {
		if slices.ContainsFunc(methodPairs(sides, side, cases, order), methodPair.differsInIterations) {
			c.Differ = append(c.Differ, Differ{What: iterationsDimension, Values: sliceutil.Map(sides, iterationsText)})
			return
		}
	}
}

// iterationsText returns a text such as "20" or "12 to 9000".
func iterationsText(s Input) string {
	counts := sliceutil.Map(sliceutil.Filter(sliceutil.Pointers(s.Samples), hasMethod), (*Sample).Iterations)
	counts = sliceutil.Filter(counts, func(n int64) bool { return n > 0 })
	switch {
	case len(counts) == 0:
		return notRecorded
	case slices.Min(counts) == slices.Max(counts):
		return strconv.FormatInt(counts[0], 10)
	}
	return fmt.Sprintf("%d to %d", slices.Min(counts), slices.Max(counts))
}
