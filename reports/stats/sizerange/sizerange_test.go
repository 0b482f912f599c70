package sizerange

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
)

const seeds = 2000

// seededPoints returns a sweep in one or two placements. The logarithms of its ratios are within ±spread.
func seededPoints(random *rand.Rand, spread float64) (points []Point) {
	placements, step := 1+random.IntN(2), 1+random.IntN(4)
	for bit, last := 3+random.IntN(18), 20+random.IntN(14); bit <= last; bit += step {
		for range placements {
			points = append(points, Point{Bytes: 1 << bit, Change: math.Expm1(spread * (2*random.Float64() - 1))})
		}
	}
	return points
}

func TestSwappingMirrors(t *testing.T) {
	mirrors := func(a, b Span) bool {
		return a.From == b.From && a.To == b.To && a.Direction == -b.Direction && math.Abs((1+a.Change)*(1+b.Change)-1) < 1e-9
	}
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 1))
		points := seededPoints(random, random.Float64())
		var swapped []Point
		for i := range slices.Backward(points) {
			p := &points[i]
			p.Evidence = Evidence(random.IntN(1 + int(seed%3)))
			swapped = append(swapped, Point{p.Bytes, 1/(1+p.Change) - 1, p.Evidence})
		}
		a, b := Judge(points), Judge(swapped)
		if !slices.EqualFunc(a, b, func(a, b Range) bool { return mirrors(a.Span, b.Span) && slices.EqualFunc(a.Parts, b.Parts, mirrors) }) {
			t.Fatalf("seed %d: %+v against %+v", seed, a, b)
		}
	}
}

func TestOneOddPointMakesNoWinner(t *testing.T) {
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 2))
		points := seededPoints(random, 0.09)
		odd := &points[random.IntN(len(points))]
		odd.Change, odd.Evidence = math.Expm1(2*random.NormFloat64()), Evidence(seed%3)
		for _, r := range Judge(points) {
			n := sliceutil.Count(points, func(p Point) bool { return ClassOf(p.Bytes) == r.Class })
			if n >= 3 && (r.Direction != Tie || r.Parts != nil) {
				t.Fatalf("seed %d: %+v", seed, r)
			}
		}
	}
}

// Three sizes of a class that lose are named, whatever the others do.
func TestAClearLossIsNamed(t *testing.T) {
	for seed := range uint64(seeds) {
		random := rand.New(rand.NewPCG(seed, 3))
		points := seededPoints(random, 1)
		for i := range points {
			points[i].Evidence = Evidence(random.IntN(3))
		}
		sizes := sliceutil.Distinct(sliceutil.Map(points, func(p Point) int64 { return p.Bytes }))
		sizes = sizes[random.IntN(len(sizes)):]
		if len(sizes) < 3 || ClassOf(sizes[0]) != ClassOf(sizes[2]) {
			continue
		}
		for i := range points {
			if slices.Contains(sizes[:3], points[i].Bytes) {
				points[i].Change, points[i].Evidence = -0.1-0.5*random.Float64(), Significant
			}
		}
		r, _ := Find(Judge(points), ClassOf(sizes[0]))
		covers := func(s Span) bool { return s.Direction == Slower && s.From <= sizes[0] && sizes[2] <= s.To }
		if !covers(r.Span) && !slices.ContainsFunc(r.Parts, covers) {
			t.Fatalf("seed %d: %+v does not name %v", seed, r, sizes[:3])
		}
	}
}

func TestKnownRanges(t *testing.T) {
	for name, c := range map[string]struct {
		changes   []float64
		evidence  Evidence
		median    float64
		direction Direction
	}{
		"untested":           {[]float64{4, 5, 6}, Untested, 5, Tie},
		"significant":        {[]float64{-0.03}, Significant, -0.03, Slower},
		"noise":              {[]float64{-0.3, -0.3}, Noise, -0.3, Tie},
		"half gain":          {[]float64{0, 0, 0.44, 0.44}, Significant, 0.2, Faster},
		"half gain a little": {[]float64{0, 0, 0.1025, 0.1025}, Significant, 0.05, Tie},
		"the rest lose":      {[]float64{-0.5, -0.5, 7, 7}, Significant, 1, Tie},
	} {
		points := sliceutil.Map(c.changes, func(change float64) Point { return Point{8, change, c.evidence} })
		r := Judge(append(points, Point{Bytes: 0, Change: 9}))[0]
		if math.Abs(r.Change-c.median) > 1e-9 || r.Direction != c.direction || r.Noisy != (c.evidence == Noise) {
			t.Errorf("%s: %+v, expected %g and direction %d", name, r, c.median, c.direction)
		}
	}
	for bytes, want := range map[int64]Class{32 << 10: Small, 32<<10 + 1: Medium, 1<<20 - 1: Medium, 1 << 20: Large} {
		if got := ClassOf(bytes); got != want {
			t.Errorf("%d B is %s, expected %s", bytes, got, want)
		}
	}
}

func TestEvidenceOfTwoTimes(t *testing.T) {
	timed := func(seconds float64, launches int) Time {
		return Time{Median: seconds, Interval: &[2]float64{seconds - 1, seconds + 1}, Launches: launches}
	}
	for name, c := range map[string]struct {
		a, b Time
		want Evidence
	}{
		"within the margin":      {a: timed(100, 6), b: timed(104, 6), want: Noise},
		"beyond it":              {a: timed(100, 6), b: timed(105, 6), want: Significant},
		"one has a launch fewer": {a: timed(100, 6), b: timed(105, 5), want: Untested},
		"one has no interval":    {a: timed(100, 6), b: Time{Median: 100, Launches: 1}, want: Untested},
	} {
		if got, swapped := PointOf(8, c.a, c.b, 0.02).Evidence, PointOf(8, c.b, c.a, 0.02).Evidence; got != c.want || swapped != c.want {
			t.Errorf("%s: evidence %d, and swapped %d, expected %d", name, got, swapped, c.want)
		}
	}
}
