package record

import (
	"slices"

	"busbw/reports/stats"
)

// condensed is what Condense keeps of the samples that it drops.
type condensed struct {
	kept    *float64 // the first of the Seconds that it belongs to; a copy of the result may get others
	count   int
	seconds float64 // their sum
}

// Condense frees the samples of r. Its first sample, its Iterations and its LaunchTime with any Average stay exactly the same.
// Other statistics do not, so r must not be stored or shown afterwards.
func Condense(r *Result) {
	const kept = 3
	if len(r.Seconds) > kept {
		median := stats.Median(r.Seconds)
		rest := []float64{r.Seconds[0], median, median}
		r.Seconds, r.condensed = rest, &condensed{kept: &rest[0], count: len(r.Seconds), seconds: r.addSamples(0)}
	}
}

func (r *Result) isCondensed() bool {
	return r.condensed != nil && len(r.Seconds) > 0 && &r.Seconds[0] == r.condensed.kept
}

func (r *Result) sampleCount() int {
	if r.isCondensed() {
		return r.condensed.count
	}
	return len(r.Seconds)
}

func (r *Result) addSamples(sum float64) float64 {
	if r.isCondensed() {
		return sum + r.condensed.seconds
	}
	for _, s := range r.Seconds {
		sum += s
	}
	return sum
}

// LaunchTimeOf is LaunchTime for the samples of all records that one launch has of a case.
func LaunchTimeOf(records []*Result) float64 {
	if records[0].Average == "" {
		all := slices.Clip(records[0].Seconds)
		for _, r := range records[1:] {
			all = append(all, r.Seconds...)
		}
		return stats.Median(all)
	}
	sum, n := 0.0, 0
	for _, r := range records {
		sum, n = r.addSamples(sum), n+r.sampleCount()
	}
	return sum / float64(n)
}
