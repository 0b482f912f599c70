package ncclmodel

import (
	"math"
	"testing"

	"busbw/collectives/schedule"
)

// layouts returns systems of every kind, on which all node counts of the tests are valid.
func layouts() map[string]System {
	with := func(s System, change func(*System)) System {
		change(&s)
		return s
	}
	h100 := hgx(Hopper, 8, 450, 50)
	return map[string]System{
		"H100":       h100,
		"A100":       hgx(Ampere, 8, 300, 25),
		"B300":       hgx(Blackwell, 8, 900, 100),
		"MI300X":     hgx(AMD, 8, 448, 50),
		"one GPU":    hgx(Hopper, 1, 0, 50),
		"one NIC":    with(hgx(PCIe, 8, 31.5, 25), func(s *System) { s.NICs = 1 }),
		"pairs":      with(hgx(Ampere, 4, 300, 25), func(s *System) { s.NICs, s.Domain = 1, 2 }),
		"racks":      with(hgx(Blackwell, 4, 900, 50), func(s *System) { s.Domain = 64 }),
		"SHARP":      with(h100, func(s *System) { s.SHARP = true }),
		"A100 SHARP": with(hgx(Ampere, 8, 300, 25), func(s *System) { s.SHARP = true }),
		"leaves":     with(h100, func(s *System) { s.Leaf = Leaf{Nodes: 4, Oversubscription: 8, Latency: 1} }),
		"EFA":        with(h100, func(s *System) { s.Fabric, s.Links = EFA, DefaultLinks(Hopper, EFA) }),
		"unknown":    with(h100, func(s *System) { s.Fabric, s.GPUGuessed = "", true }),
	}
}

func TestPredictionsAreSoundAtEverySize(t *testing.T) {
	for name, s := range layouts() {
		for _, op := range schedule.Ops() {
			for _, nodes := range []int{1, 2, 3, 48, 1280} {
				before := 0.0
				for bytes := int64(1); bytes < 1<<36; bytes += 1 + bytes*3/4 {
					p := s.Predict(op, bytes, nodes)
					sum := p.Shares.Latency + p.Shares.NVLink + p.Shares.NIC + p.Shares.Uplinks
					ordered := 0 < p.Low && p.Low < p.Seconds && p.Seconds < p.High && p.High < 100*p.Seconds
					if !ordered || p.Seconds < before || p.Low < s.LeastTime(op, bytes, nodes) || !(math.Abs(sum-1) < 1e-9) {
						t.Fatalf("%s, %s of %d B on %d nodes: %+v; a smaller size takes %g s", name, op, bytes, nodes, p, before)
					}
					before = p.Seconds
				}
			}
		}
	}
}

// More nodes can be faster where NCCL changes its algorithm, since its own estimates are not the times.
func TestMoreNodesAreFasterOnlyWithAnotherChoice(t *testing.T) {
	for name, s := range layouts() {
		for _, op := range schedule.Ops() {
			for bytes := int64(8); bytes < 1<<35; bytes *= 8 {
				var before Estimate
				for nodes := 2; nodes <= 4096; nodes *= 2 {
					e := s.Estimate(op, bytes, nodes)
					same := e.Choice == before.Choice && bytes > 1<<20 // below, the time may still be that of the previous choice
					if e.Seconds < 0.6*before.Seconds || same && e.Seconds < 0.95*before.Seconds {
						t.Errorf("%s, %s of %d B on %d nodes: %+v, but %+v on half of them", name, op, bytes, nodes, e, before)
					}
					before = e
				}
			}
		}
	}
}

func TestTreesGainEquallyWithEachDoubling(t *testing.T) {
	s := hgx(Hopper, 8, 450, 50)
	at := func(nodes int) float64 { return s.Estimate(schedule.AllReduce, 8, nodes).Seconds }
	if few, many := at(16)-at(8), at(1024)-at(512); math.Abs(many/few-1) > 0.01 {
		t.Errorf("%g s from 8 to 16 nodes, %g s from 512 to 1024", few, many)
	}
}

func TestOversubscription(t *testing.T) {
	full, thin := hgx(Hopper, 8, 450, 50), hgx(Hopper, 8, 450, 50)
	thin.Leaf = Leaf{Nodes: 32, Oversubscription: 4}
	for _, c := range []struct {
		op     schedule.Op
		nodes  int
		slower float64
	}{
		{schedule.AllToAll, 32, 1},
		{schedule.AllToAll, 256, 4 * 224.0 / 255},
		{schedule.AllGather, 256, 1}, // a ring leaves each leaf once
	} {
		a, b := full.Estimate(c.op, 1<<40, c.nodes), thin.Estimate(c.op, 1<<40, c.nodes)
		if math.Abs(b.Seconds/a.Seconds/c.slower-1) > 0.01 || (b.Shares.Uplinks > 0.9) != (c.slower > 1) {
			t.Errorf("%s on %d nodes: %+v, and %+v without oversubscription", c.op, c.nodes, b, a)
		}
	}
}

func BenchmarkPredict(b *testing.B) {
	s := hgx(Hopper, 8, 450, 50)
	for b.Loop() {
		s.Predict(schedule.AllReduce, 1<<30, 1250)
	}
}

// Between two nodes, the fast end of sendrecv is the rate of a port, and that of scatter the rate of all ports.
func TestFastEndsAreLineRates(t *testing.T) {
	s := System{GPU: Blackwell, Fabric: InfiniBand, GPUs: 8, NICs: 8, Domain: 8, NVLinkGBps: 900, NICGBps: 50}
	s.Links = DefaultLinks(s.GPU, s.Fabric)
	const bytes = 16 << 30
	for op, want := range map[schedule.Op]float64{schedule.SendRecv: 50, schedule.Scatter: 2 * 400} { // half of a scatter stays
		if fast := bytes / s.Predict(op, bytes, 2).Low / 1e9; fast > want || fast < 0.97*want {
			t.Errorf("%s: up to %.1f GB/s, want %g", op, fast, want)
		}
	}
}
