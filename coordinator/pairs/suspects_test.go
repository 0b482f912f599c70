package pairs

import (
	"math/rand/v2"
	"testing"

	"busbw/reports/sliceutil"
)

func TestLongMedianLeavesOutTheSuspect(t *testing.T) {
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 7))
		f := newTimedFabric(2+rng.IntN(6), 2, func(Sample, float64) float64 { return float64(1+rng.IntN(20)) / 20 })
		for _, round := range RoundsToRepeat(len(f.Nodes), 0) {
			f.Long = append(f.Long, f.round(round, 1)...)
		}
		line := f.timeline()
		for _, rails := range [][]int{nil, {0}, {1}} {
			c := &Culprit{Kind: Port, Nodes: []string{f.Nodes[rng.IntN(len(f.Nodes))]}, Rails: rails, Direction: directions()[rng.IntN(2)]}
			peers := valuesOf(sliceutil.Filter(f.Long, func(s Sample) bool {
				return s.Direction == c.Direction && c.hasRail(s.Rail) && !c.touches(&f.Table, s)
			}))
			if got, ok := line.longMedianWithout(c); ok != (len(peers) > 0) || ok && got != median(peers) {
				t.Errorf("seed %d, %s: %g, %t among %v", seed, c.Subject(), got, ok, peers)
			}
		}
	}
}
