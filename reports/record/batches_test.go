package record_test

import (
	"reflect"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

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
