package curve

import (
	"math"
	"testing"
)

// sweep returns points of 1 KiB, 2 KiB and so on, with each value as the time and as the busbw of both placements.
func sweep(values ...float64) (s Sweep) {
	for i, v := range values {
		s = append(s, Point{Bytes: 1024 << i, Time: v, Busbw: [...]float64{v, v}, Measured: [...]bool{true, true}})
	}
	return s
}

func TestWarmup(t *testing.T) {
	for _, c := range []struct {
		times []float64
		want  bool
	}{
		{[]float64{16, 10, 11}, true}, {[]float64{15, 10, 11}, false}, {[]float64{60, 10, 20}, false},
		{[]float64{61, 10, 20}, true}, {[]float64{99, 10}, false}, {[]float64{99, 10, math.NaN()}, false},
	} {
		if _, got := sweep(c.times...).Warmup(); got != c.want {
			t.Errorf("%v: got %v", c.times, got)
		}
	}
}

func TestDips(t *testing.T) {
	if got := sweep(100, 75, 100).Dips(); len(got) != 1 || got[0].Bytes != 2048 || got[0].Depth != 0.25 {
		t.Errorf("got %+v", got)
	}
	onePlacement := sweep(100, 50, 100)
	onePlacement[1].Busbw[InPlace] = 100
	for _, s := range []Sweep{sweep(100, 76, 100), sweep(0.9, 0.1, 1), sweep(100, 50, 60), sweep(100, 50, math.NaN()), onePlacement} {
		if got := s.Dips(); got != nil {
			t.Errorf("%v: got %+v", s, got)
		}
	}
}

func TestDrop(t *testing.T) {
	if got, ok := sweep(50, 100, 60, 74).Drop(); !ok || got != (Drop{4096, 100, 74}) {
		t.Errorf("got %+v", got)
	}
	for _, s := range []Sweep{sweep(100, 60, 75), sweep(100, 100, 10), sweep(0.9, 0.1, 0.1), nil} {
		if got, ok := s.Drop(); ok {
			t.Errorf("%v: got %+v", s, got)
		}
	}
}

func TestMuchSlower(t *testing.T) {
	for inPlace, want := range map[float64]bool{101: true, 100: false, maxMemoryGBps: false} {
		s := sweep(60, 60, 60)
		for i := range s {
			s[i].Busbw[InPlace] = inPlace
		}
		if s.MuchSlower(OutOfPlace, InPlace) != want || s.MuchSlower(InPlace, OutOfPlace) || s[1:].MuchSlower(OutOfPlace, InPlace) {
			t.Errorf("60 and %g GB/s: expected %v", inPlace, want)
		}
	}
}
