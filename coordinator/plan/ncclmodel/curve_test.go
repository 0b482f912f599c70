package ncclmodel

import (
	"math/rand/v2"
	"testing"

	"busbw/collectives/schedule"
)

// What a curve keeps from earlier sizes and links never changes a time.
func TestCurveMatchesEstimate(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		gpu := []Generation{Ampere, Hopper, Blackwell, AMD, PCIe}[random.IntN(5)]
		s := System{GPU: gpu, SHARP: random.IntN(4) == 0, GPUs: 1 << random.IntN(4), NVLinkGBps: 450, NICGBps: 50}
		s.NICs, s.Domain, s.Links = s.GPUs, s.GPUs, DefaultLinks(gpu, InfiniBand)
		op, nodes := schedule.Ops()[random.IntN(len(schedule.Ops()))], 1<<random.IntN(8)
		curve := s.Curve(op, nodes)
		for range 4 {
			for range 10 {
				bytes := int64(1+random.IntN(3)) << random.IntN(34)
				if got, want := curve.Seconds(bytes), s.Estimate(op, bytes, nodes).Seconds; got != want {
					t.Fatalf("seed %d: %s of %d B on %d nodes takes %g s, expected %g", seed, op, bytes, nodes, got, want)
				}
			}
			s.Links.NICEfficiency *= 0.5 + random.Float64()
			s.Links.NVLinkLatency *= 0.5 + random.Float64()
			curve.SetLinks(s.Links)
		}
	}
}
