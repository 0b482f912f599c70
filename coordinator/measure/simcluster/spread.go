package simcluster

import (
	"math/rand/v2"
	"slices"
)

// A Spread gives each healthy part a rate of its own. In the zero value all are equal.
type Spread struct {
	Seed  uint64
	Width float64 // the largest share of its rate that a healthy part lacks
}

// Share returns the fraction of its nominal rate that a healthy part reaches.
func (s Spread) Share(p Part) float64 {
	if s.Width == 0 {
		return 1
	}
	kind := slices.Index([]PartKind{NICSlot, GPUSlot, NVLinks}, p.Kind)
	var source rand.PCG
	source.Seed(s.Seed, uint64((p.Node*64+p.Index)*3+kind)*0x9e3779b97f4a7c15)
	return 1 - s.Width*float64(source.Uint64()>>11)/(1<<53)
}

// DrawSpread returns a spread of up to 3 %, as real parts have.
func DrawSpread(seed uint64) Spread {
	return Spread{Seed: seed, Width: 0.03 * rand.New(rand.NewPCG(seed, 9)).Float64()}
}

// hostLoopbackLoss returns the share of the median that a healthy NIC lacks in loopback in host memory, at a quantile from 0
// (the slowest) to 1. The points are from ib_write_bw at 8 MiB on the 424 NICs of 53 A100 nodes, in diagnosis_summary.xlsx of
// github.com/microsoft/superbenchmark. Those NICs agree in GPU memory; that they are healthy is model-labelled.
func hostLoopbackLoss(quantile float64) float64 {
	points := []struct{ quantile, loss float64 }{{0, 0.33}, {0.01, 0.18}, {0.05, 0.14}, {0.1, 0.09}, {0.2, 0.053}, {0.3, 0.023}, {0.5, 0}}
	for i, to := range points[1:] {
		if from := points[i]; quantile < to.quantile {
			return from.loss + (to.loss-from.loss)*(quantile-from.quantile)/(to.quantile-from.quantile)
		}
	}
	return 0
}

// spreadHostLoopback gives each healthy port such a loss, which a repeated test does not remove. It needs GPUs on all
// nodes: a port without a test in GPU memory has a narrow margin, and would be measured again among such peers.
func (c *Cluster) spreadHostLoopback(seed uint64, isFaulty func(Port) bool) {
	if c.GPUs == nil || len(c.GPUs.NoCUDA) > 0 {
		return
	}
	r := rand.New(rand.NewPCG(seed, 22))
	c.inHost = map[Port]float64{}
	for node := range c.Nodes {
		for rail := range c.Ranks {
			if p := (Port{node, rail}); !isFaulty(p) {
				c.inHost[p] = hostLoopbackLoss(r.Float64())
			}
		}
	}
}

// DrawShare returns the fraction of its rate that a slow part keeps: 5 to 95 %.
func DrawShare(r *rand.Rand) float64 { return 0.05 + 0.9*r.Float64() }

// WithRealParts gives a history a spread, and its slow ports and nodes any share from severe to marginal.
func (h History) WithRealParts() History {
	r := rand.New(rand.NewPCG(h.Seed, 10))
	h.Spread, h.Events = DrawSpread(h.Seed), slices.Clone(h.Events)
	for i := range h.Events {
		if e := &h.Events[i]; e.Kind == SlowPort || e.Kind == SlowNCCL {
			e.Fraction = DrawShare(r)
		}
	}
	return h
}
