package compare

import (
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
)

func verdictOfGate(t *testing.T, history History, sides ...Side) record.Verdict {
	t.Helper()
	return ApplyGate(mustCompare(t, sides, CompareOptions{Margin: 0.02, Gated: true, History: history}), 0.05).Conclusion.Verdict
}

func TestAVariantMustCoverItsBaseline(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 6))
	whole := sideOfSizes(random, "whole", 3, []night{{"a b c d", 8, 1}})
	for name, part := range map[string]Side{
		"a size": sideOfSizes(random, "part", 2, []night{{"a b c d", 8, 1}}),
		"nodes":  sideOfSizes(random, "part", 3, []night{{"a b", 8, 30.0 / 31}}), // the same busbw
	} {
		got := []record.Verdict{verdictOfGate(t, nil, whole, part), verdictOfGate(t, nil, part, whole), verdictOfGate(t, History{}, whole, part)}
		if !slices.Equal(got, []record.Verdict{record.Unknown, record.Pass, record.Pass}) {
			t.Errorf("without %s: %v as the variant, as the baseline, and against a directory", name, got)
		}
	}
}

func TestAPoolHidesNoSlowHost(t *testing.T) {
	for time, want := range map[float64]record.Verdict{1: record.Pass, 2: record.Unknown} {
		random, after := rand.New(rand.NewPCG(1, 7)), onceOn("abcdefgh", 1)
		after[2].time = time
		got := verdictOfGate(t, nil, nightlySide(random, "before", onceOn("abcdefgh", 1)...), nightlySide(random, "after", after...))
		if got != want {
			t.Errorf("one host takes %g times as long: %s, expected %s", time, got, want)
		}
	}
}

// Three of the baseline's launches are outliers, so that no loss is significant.
func TestANoisyLossAtFewSizesIsNoPass(t *testing.T) {
	for name, c := range map[string]struct {
		sizes  []int
		longer float64
		want   record.Verdict
	}{
		"two adjacent sizes":  {[]int{3, 4}, 0.051, record.Unknown},
		"below the threshold": {[]int{3, 4}, 0.049, record.Pass},
		"two apart":           {[]int{3, 5}, 0.051, record.Pass},
		"one, by much":        {[]int{3}, 0.3, record.Unknown},
	} {
		a, b := Side{Label: "a"}, Side{Label: "b"}
		for i := range 8 {
			busbw := 40.0
			if slices.Contains(c.sizes, i) {
				busbw /= 1 + c.longer
			}
			a.Results = append(a.Results, launchesAt("a", 1<<(20+i), append(steadily(5, 40), steadily(3, 0.95*busbw)...)...)...)
			b.Results = append(b.Results, launchesAt("b", 1<<(20+i), steadily(8, busbw)...)...)
		}
		if got := verdictOfGate(t, nil, a, b); got != c.want {
			t.Errorf("%s: %s, expected %s", name, got, c.want)
		}
	}
}

func TestAnotherTimingNeitherPassesNorFails(t *testing.T) {
	for _, busbw := range []float64{40, 20} {
		a, b := largeMessages("a", steadily(8, 40)...), largeMessages("b", steadily(8, busbw)...)
		for i := range a.Results {
			a.Results[i].Mode, b.Results[i].Mode = record.Pipelined, record.Blocking
		}
		if got := verdictOfGate(t, nil, a, b); got != record.Unknown {
			t.Errorf("%g against 40 GB/s: %s", busbw, got)
		}
	}
}

// Of 20 equal launches, the slowest 3 are all the variant's with a chance of 0.105, and the slowest 4 with 0.043.
func TestAMedianHidesNoSlowLaunches(t *testing.T) {
	for name, c := range map[string]struct {
		sizes         int
		slowSizes     []int
		launches      int // of the baseline; the variant has 10
		before, after int // slow launches
		longer        float64
		want          record.Verdict
	}{
		"four of ten":                {8, []int{3, 4}, 10, 0, 4, 0.051, record.Unknown},
		"below the threshold":        {8, []int{3, 4}, 10, 0, 4, 0.049, record.Pass},
		"three of ten":               {8, []int{3, 4}, 10, 0, 3, 0.15, record.Pass},
		"the baseline has one too":   {8, []int{3, 4}, 10, 1, 4, 0.15, record.Pass},
		"sizes apart":                {8, []int{3, 5}, 10, 0, 4, 0.15, record.Pass},
		"the only size":              {1, []int{0}, 10, 0, 4, 0.15, record.Unknown},
		"two against a long history": {2, []int{0, 1}, 300, 0, 2, 0.15, record.Unknown},
		"one against a long history": {2, []int{0, 1}, 300, 0, 1, 0.15, record.Pass},
	} {
		side := func(label string, launches, slow int) Side {
			s := Side{Label: label}
			for i := range c.sizes {
				busbw := steadily(launches, 40)
				if slices.Contains(c.slowSizes, i) {
					copy(busbw, steadily(slow, 40/(1+c.longer)))
				}
				s.Results = append(s.Results, launchesAt(label, 1<<(20+i), busbw...)...)
			}
			return s
		}
		if got := verdictOfGate(t, nil, side("a", c.launches, c.before), side("b", 10, c.after)); got != c.want {
			t.Errorf("%s: %s, expected %s", name, got, c.want)
		}
	}
}
