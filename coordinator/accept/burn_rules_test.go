package accept

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// A soakedGPU holds all readings of one GPU, beside peers that keep 50 TFLOP/s.
type soakedGPU struct {
	peers    int
	readings []BurnReading
	idle     []record.Finding   // throttling, temperature and clock before the soak
	checks   [][]record.Finding // the same for each reading
}

func randomSoakedGPU(rng *rand.Rand) *soakedGPU {
	g, device := &soakedGPU{peers: rng.IntN(3)}, record.GPUDevice(0, "0000:1a:00.0")
	for _, id := range []string{findingid.GPUThrottle, findingid.GPUTemperature, findingid.GPUClocks} {
		g.idle = append(g.idle, record.Finding{ID: id, Verdict: record.Pass, Device: device})
	}
	round := time.Duration(1+rng.IntN(8)) * time.Second
	for i := range 8 + rng.IntN(25) {
		after := time.Duration(i) * round
		g.readings = append(g.readings, BurnReading{Device: device.Name, PCI: device.PCI, GFLOPS: 49e3 + 1e3*rng.Float64(), After: after})
		g.checks = append(g.checks, slices.Clone(g.idle))
	}
	g.idle[rng.IntN(len(g.idle))].Verdict = []record.Verdict{record.Pass, record.Warn, record.Fail}[rng.IntN(3)]
	return g
}

// worsenRate spares the early rate, and makes a clear dip: the early and the usual rate are the GPU's own limits.
func (g *soakedGPU) worsenRate(rng *rand.Rand, reading int) {
	if reading >= earlyReadings {
		g.readings[reading].GFLOPS *= 0.4 + 0.42*rng.Float64()
	}
}

// worsenCheck never sets a desktop card's temperature target, which is meant to excuse a low rate.
func (g *soakedGPU) worsenCheck(rng *rand.Rand, reading, check int) {
	f := &g.checks[reading][check]
	if f.Verdict != record.Pass {
		f.Verdict, f.State = record.Fail, ""
		return
	}
	f.Verdict = record.Warn
	if f.ID == findingid.GPUThrottle && rng.IntN(4) > 0 {
		f.State = record.ThermalSlowdown
	}
}

// verdicts returns the GPU's worst verdict for each id.
func (g *soakedGPU) verdicts() map[string]record.Verdict {
	var log BurnLog
	for i, r := range g.readings {
		log.Add(r)
		for peer := range g.peers {
			log.Add(BurnReading{Node: fmt.Sprint("peer", peer), GFLOPS: 50e3, After: r.After})
		}
		for _, f := range g.checks[i] {
			log.AddCheck(f, r.After)
		}
	}
	own, worst := append(log.UpdateChecks(g.idle), log.Findings()[1]), map[string]record.Verdict{}
	for _, found := range sliceutil.GroupBy(own, func(f record.Finding) string { return f.ID }) {
		worst[found[0].ID] = record.Worst(found)
	}
	return worst
}

func TestOneMoreBadReadingNeverImprovesAGPU(t *testing.T) {
	for seed := range skiptest.First(16, make([]struct{}, 80)) {
		rng := rand.New(rand.NewPCG(uint64(seed), 1))
		g := randomSoakedGPU(rng)
		last, n := g.verdicts(), len(g.readings)
		values := len(g.idle) + 1                       // of a reading, with its rate
		for step, i := range rng.Perm(2 * n * values) { // each gets worse twice
			if reading, check := i%n, i/n%values; check < len(g.idle) {
				g.worsenCheck(rng, reading, check)
			} else {
				g.worsenRate(rng, reading)
			}
			now := g.verdicts()
			for id, was := range last {
				if slices.Index(record.Verdicts, now[id]) > slices.Index(record.Verdicts, was) {
					t.Fatalf("seed %d, step %d: %s turns from %s into %s", seed, step, id, was, now[id])
				}
			}
			last = now
		}
		for _, id := range []string{findingid.GPUCompute, findingid.GPUThrottle, findingid.GPUTemperature, findingid.GPUClocks} {
			if last[id] != record.Fail {
				t.Errorf("seed %d: %s is %q with only bad readings", seed, id, last[id])
			}
		}
	}
}

// Fewer than a quarter of the readings fail, so only their duration can fail the GPU.
func TestLaterShortSlowdownOfAGPUErasesNoLastingOne(t *testing.T) {
	const readings = 120
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 2))
		check := record.Finding{ID: findingid.GPUThrottle, Verdict: record.Pass, Device: record.GPUDevice(0, "0000:1a:00.0")}
		lasting, short := rng.IntN(40), 60+rng.IntN(readings-60)
		for _, hasLasting := range []bool{false, true} {
			var log BurnLog
			log.Add(BurnReading{Device: check.Device.Name, PCI: check.Device.PCI, GFLOPS: 50e3})
			for i := range readings {
				f := check
				if i == short || hasLasting && i >= lasting && i < lasting+4 {
					f.Verdict = record.Fail
				}
				log.AddCheck(f, time.Duration(i)*5*time.Second)
			}
			if got := record.Worst(log.UpdateChecks([]record.Finding{check})); (got == record.Fail) != hasLasting {
				t.Errorf("seed %d: %s after one bad reading; with 15 s of them before it: %t", seed, got, hasLasting)
			}
		}
	}
}
