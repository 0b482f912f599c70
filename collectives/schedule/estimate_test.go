package schedule_test

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	. "busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/collectives/sim"
)

// randomLayout returns a cluster whose network is no faster than the paths within its nodes.
func randomLayout(rng *rand.Rand) Layout {
	times := func(low, high float64) float64 { return low * math.Pow(high/low, rng.Float64()) }
	l := Layout{Nodes: 1 + rng.IntN(12), PerNode: 1 << rng.IntN(4)}
	l.NICs = []int{0, 0, l.PerNode / 2, 1}[rng.IntN(4)]
	alpha, gbps := times(0.5e-6, 10e-6), times(20, 400)
	l.Intra, l.Cross = Uniform(alpha, gbps), Uniform(alpha+times(1e-6, 20e-6), min(gbps, times(1, 50)))
	if rng.IntN(2) == 0 {
		l.CombineGBps = times(20, 400)
	}
	return l
}

// The algorithm with the lowest estimate is also about the fastest in the simulation.
func TestEstimateChoosesWell(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	var ratios, losses []float64
	for range 300 {
		l := randomLayout(rng)
		op := Ops()[rng.IntN(len(Ops()))]
		n := l.Ranks()
		bytes := int64(n) * int64(math.Exp(rng.Float64()*15))
		if n < 2 || op == AllToAll && n > 32 {
			continue
		}
		var rails []int
		if l.Nodes > 1 && l.PerNode > 1 && bytes%3 > 0 { // mostly a rail for each NIC
			l.Rails = cmp.Or(l.NICs, l.PerNode)
			for i := range l.Rails {
				rails = append(rails, i*l.PerNode/l.Rails)
			}
		}
		f := l.Fabric()
		least, chosen, estimate := math.Inf(1), 0.0, math.Inf(1)
		for _, name := range Algorithms(op) {
			p := Params{Ranks: n, Nodes: f.Node, Rails: rails}
			p.Pieces = Pieces(op, name, p, bytes, 512<<10)
			s := scheduletest.MustNew(t, op, name, p)
			if sim.Steps(op, s, bytes, f) > 30_000 {
				least = 0
				break
			}
			simulated, err := sim.Simulate(op, s, bytes, f)
			if err != nil {
				t.Fatal(err)
			}
			e, known := l.Estimate(op, name, bytes, 512<<10, 1)
			if !known {
				t.Fatalf("%s %s has no formula", op, name)
			}
			ratios = append(ratios, max(e/simulated, simulated/e))
			least = min(least, simulated)
			if e < estimate {
				estimate, chosen = e, simulated
			}
		}
		if least > 0 {
			losses = append(losses, chosen/least)
		}
	}
	slices.Sort(ratios)
	slices.Sort(losses)
	of := func(x []float64, share float64) float64 { return x[int(share*float64(len(x)))] }
	t.Logf("%d estimates: off by ×%.3f in the median, ×%.2f in 90 %%, ×%.2f at most; "+
		"%d choices: 90 %% within ×%.3f of the best, 97 %% within ×%.3f, all within ×%.2f",
		len(ratios), of(ratios, 0.5), of(ratios, 0.9), ratios[len(ratios)-1], len(losses), of(losses, 0.9),
		of(losses, 0.97), losses[len(losses)-1])
	if of(ratios, 0.5) > 1.02 || of(ratios, 0.9) > 1.2 || of(losses, 0.97) > 1.01 || losses[len(losses)-1] > 1.5 {
		t.Error("the formulas are further from Simulate than they are said to be")
	}
}

// BenchmarkEstimate estimates all all-reduce algorithms on 2000 nodes of 8 ranks.
func BenchmarkEstimate(b *testing.B) {
	l := Layout{Nodes: 2000, PerNode: 8, Intra: Uniform(1e-6, 400), Cross: Uniform(5e-6, 50)}
	b.ReportAllocs()
	for b.Loop() {
		for _, name := range Algorithms(AllReduce) {
			l.Estimate(AllReduce, name, 1<<30, 512<<10, 1)
		}
	}
}
