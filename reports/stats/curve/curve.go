// Package curve finds irregularities in a sweep of message sizes: warm-up, dips, a lasting drop, a size that takes longer
// than the next, and a placement that is much slower than the other. It has all thresholds for these, and takes plain numbers.
package curve

import "math"

const (
	// latencyBoundBytes is the size below which neighboring sizes can take the same time.
	latencyBoundBytes = 1 << 20
	// flatTolerance is the relative difference up to which two times are equal. Small sizes are that noisy.
	flatTolerance = 0.25
	// flatWarmupFactor is enough to show warm-up where the following times are equal.
	flatWarmupFactor = 1.5
	// warmupFactor shows warm-up on any curve, since a smaller message should never be slower.
	warmupFactor = 3

	// minGBps is the busbw below which latency and the rounding of printed values dominate, so ratios mean little.
	minGBps = 1
	// lowShare is the share of the reference busbw that marks a dip or a drop. Noise is well below a quarter.
	lowShare = 0.75

	// minInversionBytes is the size from which the transfer, not jitter, decides which of two sizes takes longer.
	minInversionBytes = 64 << 10
	// inversionFactor is below the 1.9 to 3.3 of public logs in which NCCL seems to change its protocol too late.
	inversionFactor = 1.5

	// slowPlacementShare is lower than lowShare, because the placements also differ on healthy nodes.
	slowPlacementShare = 0.6
	// placementSizes is the number of largest sizes that must agree, so that one outlier does not count.
	placementSizes = 3
	// maxMemoryGBps exceeds the bandwidth of any memory. A single rank reports more in place, because it copies nothing.
	maxMemoryGBps = 20000
)

// Placements are the indices of Point.Busbw.
const (
	OutOfPlace = iota
	InPlace
	placements
)

// Point is one size of a sweep. A value that is unknown is NaN.
type Point struct {
	Bytes    int64
	Time     float64             // out of place, in any one unit
	Busbw    [placements]float64 // GB/s
	Measured [placements]bool    // the sweep has this placement, even if its value is unknown
}

// GBps returns the busbw out of place, else in place, else 0.
func (p Point) GBps() float64 {
	for _, gbps := range p.Busbw {
		if !math.IsNaN(gbps) {
			return gbps
		}
	}
	return 0
}

// Sweep is a list of points with increasing sizes.
type Sweep []Point

// Warmup reports whether the first size took too long, and returns its time as a multiple of the second.
func (s Sweep) Warmup() (factor float64, ok bool) {
	if len(s) < 3 {
		return 0, false
	}
	first, second, third := s[0].Time, s[1].Time, s[2].Time
	flat := s[1].Bytes < latencyBoundBytes && math.Abs(second-third) < flatTolerance*second
	return first / second, flat && first > flatWarmupFactor*second || first > warmupFactor*max(second, third)
}

// Dip is a size whose busbw is well below that of both its neighbors, in every measured placement.
type Dip struct {
	Point
	Depth float64 // the fraction by which it is below the previous size, in the worse placement
}

// Dips returns the dips in order of size.
func (s Sweep) Dips() (dips []Dip) {
	for i := 1; i+1 < len(s); i++ {
		if depth := dipDepth(s[i-1], s[i], s[i+1]); depth > 0 {
			dips = append(dips, Dip{s[i], depth})
		}
	}
	return dips
}

// dipDepth returns 0 unless p is a dip.
func dipDepth(previous, p, next Point) (depth float64) {
	for place, measured := range p.Measured {
		if !measured {
			continue
		}
		before, gbps, after := previous.Busbw[place], p.Busbw[place], next.Busbw[place]
		isLow := before >= minGBps && gbps <= lowShare*min(before, after)
		if !isLow {
			return 0
		}
		depth = max(depth, 1-gbps/before)
	}
	return depth
}

// Drop is a fall of busbw that lasts to the largest size.
type Drop struct {
	Bytes         int64   // the first low size
	Before, After float64 // the highest busbw below that size and from it on, GB/s
}

// Drop returns the first drop. The largest size alone does not make one.
func (s Sweep) Drop() (d Drop, ok bool) {
	best := make([]float64, len(s)+1) // the highest busbw from each point on
	for i := len(s) - 1; i >= 0; i-- {
		best[i] = max(best[i+1], s[i].GBps())
	}
	before := 0.0
	for i := 1; i+1 < len(s); i++ {
		before = max(before, s[i-1].GBps())
		if after := best[i]; after > 0 && IsLow(after, before) {
			return Drop{s[i].Bytes, before, after}, true
		}
	}
	return Drop{}, false
}

// MuchSlower reports whether one placement is much slower than another at the largest sizes.
func (s Sweep) MuchSlower(place, than int) bool {
	if len(s) < placementSizes {
		return false
	}
	for _, p := range s[len(s)-placementSizes:] {
		slow, fast := p.Busbw[place], p.Busbw[than]
		isSlower := slow >= minGBps && slow < slowPlacementShare*fast && fast < maxMemoryGBps
		if !isSlower {
			return false
		}
	}
	return true
}

// IsLow reports whether a busbw is so far below another that noise does not explain it. Both are in GB/s.
func IsLow(gbps, reference float64) bool { return reference >= minGBps && gbps < lowShare*reference }

// IsInversion reports whether it is remarkable that a size takes factor times as long as the next larger one.
func IsInversion(bytes int64, factor float64) bool {
	return bytes >= minInversionBytes && factor > inversionFactor
}
