package record_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/testkit/recordtest"
)

// Thin keeps the median, the extremes and the count.
func TestThin(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for n := range 300 {
		r := record.Result{}
		for range n {
			r.Seconds = append(r.Seconds, rng.ExpFloat64())
		}
		all := slices.Clone(r.Seconds)
		r.Thin(21)
		if n <= 21 {
			if !slices.Equal(r.Seconds, all) || r.Thinned != 0 {
				t.Errorf("%d times: %v", n, r.Seconds)
			}
			continue
		}
		if len(r.Seconds) != 21 || r.Thinned != n || math.Abs(stats.Median(r.Seconds)-stats.Median(all)) > 1e-12 || r.Seconds[0] != slices.Min(all) || r.Seconds[20] != slices.Max(all) {
			t.Errorf("%d times: median %g, was %g", n, stats.Median(r.Seconds), stats.Median(all))
		}
	}
}

// Check rejects numbers that would make a derived value infinite.
func TestAbsurdNumbers(t *testing.T) {
	for _, edit := range []func(*record.Result){
		func(r *record.Result) { r.Seconds = []float64{5e-324} },
		func(r *record.Result) { r.Seconds = []float64{1e308} },
		func(r *record.Result) { r.Limit = &record.Limit{Name: "x", GBps: 1e-320} },
		func(r *record.Result) { r.RankP50 = []float64{1e308} },
		func(r *record.Result) { r.Skew = new(-1e308) },
		func(r *record.Result) { r.Predicted = new(1e308) },
	} {
		r := recordtest.Random(rand.New(rand.NewPCG(1, 1)))
		edit(&r)
		if r.Check() == nil {
			t.Errorf("accepted: seconds %v, limit %v, ranks' %v", r.Seconds[:min(3, len(r.Seconds))], r.Limit, r.RankP50)
		}
	}
}

func TestCheckStaged(t *testing.T) {
	r := recordtest.HGXH100(2).Result(record.CrossScope, record.NativeEngine, 1<<20)
	for _, share := range []float64{0, 0.5, 1} {
		r.Staged = &share
		if err := r.Check(); err != nil {
			t.Errorf("%g: %v", share, err)
		}
	}
	for _, share := range []float64{-0.01, 1.01, math.NaN()} {
		r.Staged = &share
		if r.Check() == nil {
			t.Errorf("%g was accepted", share)
		}
	}
}

func TestRandomIsValid(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 200 {
		if res := recordtest.Random(r); res.Check() != nil {
			t.Fatalf("%v: %+v", res.Check(), res)
		}
	}
}
