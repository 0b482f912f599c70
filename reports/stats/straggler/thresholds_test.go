package straggler

import (
	"math"
	"testing"
)

// These are the thresholds that TestSlow lacks.
func TestSlowAgainstCapacities(t *testing.T) {
	for e, limit := range map[Evidence]float64{GPUCompute: 90, SharedLink: 90, LineRate: 60} {
		if e.Slow(limit+0.1, 100) || !e.Slow(limit-0.1, 100) {
			t.Errorf("%s: the limit is %g, expected %g", thresholds[e].What, e.Limit(100), limit)
		}
	}
}

func TestMarginsInNoise(t *testing.T) {
	widened := map[Evidence]float64{PairBandwidth: 0.35, PeerBandwidth: 0.35, Drift: 0.3, DriftSpike: 1}
	for e := range numEvidence {
		if got, want := e.NoisyMargin(0.1), max(widened[e], e.Margin()); math.Abs(got-want) > 1e-9 {
			t.Errorf("%s: a noise of 10 %% gives a margin of %g, expected %g", thresholds[e].What, got, want)
		}
	}
}
