package straggler

import (
	"math"
	"slices"
	"testing"
)

func TestEveryEvidenceHasAThreshold(t *testing.T) {
	for e, row := range thresholds {
		if row.What == "" || row.Reason == "" || row.Margin <= 0 || row.Metric != Duration && row.Margin >= 1 {
			t.Errorf("evidence %d has an incomplete threshold: %+v", e, row)
		}
	}
}

func TestSlow(t *testing.T) {
	for _, c := range []struct {
		evidence      Evidence
		healthy, slow float64 // against a typical value of 100
	}{
		{PairBandwidth, 95.1, 94.9},
		{SinglePair, 85.1, 84.9},
		{IsolatedPair, 90.1, 89.9},
		{PairLatency, 209, 211},
		{HostCopy, 85.1, 84.9},
		{HostCopyFault, 70.1, 69.9},
		{NVLinkBridge, 80.1, 79.9},
		{PortProbe, 75, 74.9},
		{PerftestRun, 80, 79.9},
		{GroupTime, 109.9, 110.1},
		{LinkTime, 109.9, 110.1},
		{RankTime, 129.9, 130.1},
		{CollectiveWait, 70.1, 69.9},
		{Drift, 104.9, 105.1},
		{DriftSpike, 129.9, 130.1},
		{PeerBandwidth, 95.1, 94.9},
		{GPUTransfer, 90.1, 89.9},
		{HostLoopback, 60.1, 59.9},
		{SmallSet, 70.1, 69.9},
		{StagedCopy, 40.1, 39.9},
		{GPUMemoryTime, 129.9, 130.1},
		{DeviceDiagnosis, 93.1, 92.9},
		{LoopbackRate, 60.1, 59.9},
		{LargestSize, 70.1, 69.9},
	} {
		if e := c.evidence; e.Slow(c.healthy, 100) || e.Slow(100, 100) || !e.Slow(c.slow, 100) {
			t.Errorf("%s: the limit is %g, expected between %g and %g", thresholds[e].What, e.Limit(100), c.healthy, c.slow)
		}
	}
}

func TestTypical(t *testing.T) {
	even := []float64{40, 10, 30, 20}
	for e, want := range map[Evidence]float64{GroupTime: 25, PairBandwidth: 30, PerftestRun: 20} {
		if got := e.Typical(even); got != want {
			t.Errorf("%s: got %g, expected %g", thresholds[e].What, got, want)
		}
		if got := e.Typical(even[:3]); got != 30 {
			t.Errorf("%s: got %g for three values, expected 30", thresholds[e].What, got)
		}
		if got := e.Typical(nil); !math.IsNaN(got) {
			t.Errorf("%s: got %g for no values", thresholds[e].What, got)
		}
	}
	if !slices.Equal(even, []float64{40, 10, 30, 20}) {
		t.Errorf("the values were modified: %v", even)
	}
}

func TestNoiseIgnoresStragglers(t *testing.T) {
	values := []float64{99, 100, 101, 100, 102, 98, 3}
	if got := PairBandwidth.Noise(values, 100); got != madToSigma {
		t.Errorf("noise is %g, expected %g", got, madToSigma)
	}
	quiet, noisy := PairBandwidth.NoisyMargin(0.001), PairBandwidth.NoisyMargin(0.1)
	if quiet != 0.05 || math.Abs(noisy-0.35) > 1e-9 {
		t.Errorf("margins are %g and %g, expected 0.05 and 0.35", quiet, noisy)
	}
}
