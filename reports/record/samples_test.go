package record_test

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/recordtest"
	"busbw/reports/sliceutil"
)

func TestCondenseKeepsTheTimesOfALaunch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for n := 1; n < 40; n++ {
		whole := recordtest.Sample("global", "ring", 8, 1024)
		for range n {
			whole.Seconds = append(whole.Seconds, random.ExpFloat64())
		}
		r := whole
		record.Condense(&r)
		for _, average := range []string{"", record.AverageMax} {
			r.Average, whole.Average = average, average
			if r.LaunchTime() != whole.LaunchTime() || r.Iterations() != int64(n) || r.Seconds[0] != whole.Seconds[0] || len(r.Seconds) > 3 {
				t.Fatalf("%d samples, average %q: %v, %d iterations, expected %v", n, average, r.LaunchTime(), r.Iterations(), whole.LaunchTime())
			}
		}
		if r.Seconds = []float64{1, 3}; r.LaunchTime() != 2 || r.Iterations() != 2 {
			t.Fatalf("with other samples: %v, %d iterations", r.LaunchTime(), r.Iterations())
		}
	}
}

func TestBatchesHaveTheSameMeasurements(t *testing.T) {
	for runs, want := range map[string]int{"": 0, "aabbc": 3, "abac": 2, "abcba": 1, "abacdcd": 2} {
		var results []record.Result
		for i, run := range runs {
			r := recordtest.Sample("global", "ring", 8, 1024, float64(i+1))
			r.Run, r.Launch = string(run), i
			results = append(results, r)
		}
		batches := record.Batches(results)
		joined := slices.Concat(sliceutil.Map(batches, record.Measurements)...)
		if len(batches) != want || runs != "" && !reflect.DeepEqual(joined, record.Measurements(results)) {
			t.Errorf("runs %s: %d batches, expected %d with the same measurements", runs, len(batches), want)
		}
	}
}
