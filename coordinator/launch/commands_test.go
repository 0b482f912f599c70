package launch

import (
	"slices"
	"testing"

	"busbw/reports/record"
)

func TestBatchReplyCombinesRanks(t *testing.T) {
	for average, want := range map[string][]float64{"": {5, 6}, record.AverageMin: {1, 2}, record.AverageMean: {2, 5}} {
		r := BatchReply{Seconds: make([]float64, 2)}
		r.Add(average, []float64{0, 0}, 0) // a node whose ranks are idle
		r.Add(average, []float64{1, 6}, 3)
		r.Add(average, []float64{5, 2}, 1)
		if !slices.Equal(r.Seconds, want) || r.Ranks != 4 {
			t.Errorf("average %q: %v of %d ranks, want %v", average, r.Seconds, r.Ranks, want)
		}
	}
}
