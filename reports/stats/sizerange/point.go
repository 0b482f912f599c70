package sizerange

import (
	"cmp"

	"busbw/reports/stats"
)

// minLargeChange is the fraction by which one time must exceed the other to be worth a mention. It is our choice: single
// launches often differ by a few percent.
const minLargeChange = 0.1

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

// Direction returns the direction of a significant change. Without a test, no change has one.
func (p Point) Direction() Direction {
	if p.Evidence != Significant {
		return Tie
	}
	return Direction(cmp.Compare(p.Change, 0))
}

// DirectionIfLarge returns the direction of a change of speed beyond minLargeChange, whatever its evidence.
func DirectionIfLarge(change float64) Direction {
	switch {
	case 1+change > 1+minLargeChange:
		return Faster
	case 1+change < 1/(1+minLargeChange):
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
