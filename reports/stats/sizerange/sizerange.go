// Package sizerange decides which of two curves is faster for small, medium and large messages. It is the one judge for
// comparisons, sweeps and the algorithms of a run, and takes plain numbers. Swapping the curves mirrors every result.
package sizerange

import (
	"cmp"
	"math"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
)

// The bounds of the classes, in bytes.
const (
	MaxSmall = 32 << 10 // up to this size, latency dominates the time
	MinLarge = 1 << 20  // from this size on, bandwidth dominates the time
)

const (
	// A part has sizes that grow by minPartFactor, or minPartPoints at several sizes, such as two sizes in both placements.
	minPartFactor = 4
	minPartPoints = 4
	// maxSparseSizes is the most sizes of a range that cannot hold two such parts.
	maxSparseSizes = 3
)

// Class is small, medium or large.
type Class string

// The classes of message sizes.
const (
	Small  Class = "small"
	Medium Class = "medium"
	Large  Class = "large"
)

// Classes returns all classes, by size.
func Classes() []Class { return []Class{Small, Medium, Large} }

// ClassOf returns the class of a size.
func ClassOf(bytes int64) Class {
	switch {
	case bytes <= MaxSmall:
		return Small
	case bytes < MinLarge:
		return Medium
	}
	return Large
}

// Span is the verdict on consecutive sizes.
type Span struct {
	From, To  int64   // bytes
	Change    float64 // the median over its points, whatever the direction; 0.05 is 5 % faster
	Direction Direction
}

// Sizes returns "from 1 MiB to 8 MiB" or "at 1 MiB".
func (s Span) Sizes() string {
	if s.From == s.To {
		return "at " + textfmt.Size(s.From)
	}
	return "from " + textfmt.Size(s.From) + " to " + textfmt.Size(s.To)
}

// Range is the verdict on the measured sizes of a class.
type Range struct {
	Class Class
	Span
	Noisy bool   // most points are within the noise
	Parts []Span // what the median hides: sizes with a winner that is not the range's
}

// Judge returns a range for each class that has points, by size. Size 0 measures neither latency nor bandwidth, and is left out.
func Judge(points []Point) []Range {
	sameClass := func(a, b Point) bool { return ClassOf(a.Bytes) == ClassOf(b.Bytes) }
	return sliceutil.Map(sliceutil.Runs(sorted(points), sameClass), func(of []Point) Range {
		r := Range{Class: ClassOf(of[0].Bytes), Span: judgeSpan(of)}
		r.Noisy = 2*sliceutil.Count(of, func(p Point) bool { return p.Evidence == Noise }) > len(of)
		r.Parts = findParts(of, r.Direction)
		return r
	})
}

// Find returns the range of a class. ok is false if that was not measured.
func Find(ranges []Range, class Class) (r Range, ok bool) {
	if i := slices.IndexFunc(ranges, func(r Range) bool { return r.Class == class }); i >= 0 {
		return ranges[i], true
	}
	return r, false
}

// SizesWith returns the sizes at which most points have a direction, in order.
func SizesWith(d Direction, points []Point) (sizes []int64) {
	for _, of := range bySize(sorted(points)) {
		if majority(of) == d {
			sizes = append(sizes, of[0].Bytes)
		}
	}
	return sizes
}

func sorted(points []Point) []Point {
	points = sliceutil.Filter(points, func(p Point) bool { return p.Bytes > 0 })
	slices.SortStableFunc(points, func(a, b Point) int { return cmp.Compare(a.Bytes, b.Bytes) })
	return points
}

func bySize(sorted []Point) [][]Point {
	return sliceutil.Runs(sorted, func(a, b Point) bool { return a.Bytes == b.Bytes })
}

// judgeSpan gives sorted points the direction of their median point. The median is taken of logarithms, so that it mirrors.
func judgeSpan(points []Point) Span {
	logs := sliceutil.Map(points, func(p Point) float64 { return math.Log1p(p.Change) })
	s := Span{From: points[0].Bytes, To: points[len(points)-1].Bytes, Change: math.Expm1(stats.Median(logs)), Direction: majority(points)}
	// With an even count, the median can lie between a point that differs and one that does not.
	median := DirectionIfLarge(s.Change)
	if s.Direction == Tie && 2*count(points, median) == len(points) && count(points, -median) < count(points, median) {
		s.Direction = median
	}
	return s
}

func count(points []Point, d Direction) int {
	return sliceutil.Count(points, func(p Point) bool { return p.Direction() == d })
}

// majority returns the direction of more than half of the points, or Tie.
func majority(points []Point) Direction {
	for _, d := range []Direction{Faster, Slower} {
		if 2*count(points, d) > len(points) {
			return d
		}
	}
	return Tie
}

// findParts returns the runs of sizes that have another winner than their whole range. A single size counts only where the curves
// cross within a sparse range, which would otherwise read as a tie.
func findParts(points []Point, whole Direction) (parts []Span) {
	sizes := bySize(points)
	crosses := whole == Tie && len(sizes) <= maxSparseSizes && majority(sizes[0])*majority(sizes[len(sizes)-1]) < 0
	for _, run := range sliceutil.Runs(sizes, func(a, b []Point) bool { return majority(a) == majority(b) }) {
		if d := majority(run[0]); d == Tie || d == whole {
			continue
		}
		own := slices.Concat(run...)
		part := judgeSpan(own)
		isLong := part.To/part.From >= minPartFactor || len(run) > 1 && len(own) >= minPartPoints
		if isLong || crosses {
			parts = append(parts, part)
		}
	}
	return parts
}
