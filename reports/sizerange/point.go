package sizerange

import "busbw/reports/stats"

// MinUntestedChange is the fraction by which one time must exceed the other to count without a test. It is our choice:
// single launches often differ by a few percent.
const MinUntestedChange = 0.1

// Direction reports whether the variant is faster than the baseline. Its negation is the baseline's direction.
type Direction int

// The directions.
const (
	Slower Direction = iota - 1
	Tie
	Faster
)

// Evidence says what the samples show about a change.
type Evidence int

// The kinds of evidence.
const (
	Untested    Evidence = iota // too few launches
	Noise                       // the variation of the samples can explain the change
	Significant                 // it cannot
)

// Point compares a variant with the baseline in one case: a size in one placement.
type Point struct {
	Bytes    int64
	Change   float64 // of speed; 0.05 is 5 % faster
	Evidence Evidence
}

// Direction returns the direction of a significant change, or of an untested one beyond MinUntestedChange.
func (p Point) Direction() Direction {
	factor := 1.0
	if p.Evidence == Untested {
		factor += MinUntestedChange
	}
	switch {
	case p.Evidence == Noise:
		return Tie
	case 1+p.Change > factor:
		return Faster
	case 1+p.Change < 1/factor:
		return Slower
	}
	return Tie
}

// Time is the measured time of a case.
type Time struct {
	Median   float64     // seconds
	Interval *[2]float64 // 95% confidence interval, or nil
	Launches int
}

// PointOf compares two times that no rank test has compared. They are within the noise if their intervals are no further apart
// than the fraction margin. The interval of one launch can show noise, but no significance, because its iterations are correlated.
func PointOf(bytes int64, variant, baseline Time, margin float64) Point {
	p := Point{Bytes: bytes, Change: baseline.Median/variant.Median - 1}
	switch a, b := variant.Interval, baseline.Interval; {
	case a == nil || b == nil:
	case max(a[0], b[0]) <= min(a[1], b[1])*(1+margin):
		p.Evidence = Noise
	case min(variant.Launches, baseline.Launches) >= stats.MinSamplesForInterval:
		p.Evidence = Significant
	}
	return p
}
