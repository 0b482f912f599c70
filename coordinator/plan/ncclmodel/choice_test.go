package ncclmodel

import (
	"math"
	"testing"

	"busbw/collectives/schedule"
)

func hgx(g Generation, gpus int, nvlink, nic float64) System {
	return System{
		GPU: g, Fabric: InfiniBand, GPUs: gpus, NICs: gpus, Domain: gpus, NVLinkGBps: nvlink, NICGBps: nic,
		Links: DefaultLinks(g, InfiniBand),
	}
}

// cost is an entry of the table that NCCL prints with NCCL_DEBUG_SUBSYS=TUNING.
type cost struct{ us, gbps float64 }

// The tables are those of the real NCCL 2.32.3, run on simulated GPUs and NICs as in make test-nccl. Each has
// Tree and Ring with LL, LL128 and Simple, and then the other algorithm that is enabled.
// Left out is PAT with 8 GPUs per node, which 2.30 lacks; Ring/LL128 beats it there at every size.
func TestCostsAreThoseOfTheRealLibrary(t *testing.T) {
	const ar, ag = schedule.AllReduce, schedule.AllGather
	a100, h100, single := hgx(Ampere, 8, 300, 25), hgx(Hopper, 8, 450, 50), hgx(Hopper, 1, 450, 50)
	for _, c := range []struct {
		system System
		nodes  int
		op     schedule.Op
		want   []cost
	}{
		{a100, 1, ar, []cost{{15.2, 29.1}, {31.5, 85.9}, {64.4, 110.4}, {15, 50.1}, {40.6, 126.2}, {56, 137.1}}},
		{a100, 1, ag, []cost{{10.8, 100.2}, {27.3, 252.3}, {32.2, 274.3}}},
		{a100, 2, ar, []cost{{25.2, 19.5}, {48.5, 80}, {92.4, 94.4}, {40, 20.8}, {75.2, 85.3}, {131.6, 102.4}}},
		{a100, 2, ag, []cost{{23.3, 41.6}, {44.6, 170.7}, {70, 204.8}}},
		{h100, 1, ar, []cost{{15.2, 43.6}, {31.5, 128.8}, {64.4, 165.6}, {15, 80.6}, {40.6, 189.3}, {56, 205.7}, {25, 272}}},
		{h100, 1, ag, []cost{{10.8, 161.1}, {27.3, 378.5}, {32.2, 411.4}, {25, 208.2}}},
		{h100, 2, ar, []cost{{25.2, 16.6}, {48.5, 124.8}, {92.4, 140.8}, {40, 20.8}, {75.2, 156.6}, {131.6, 204.8}, {66.8, 246.2}}},
		{h100, 2, ag, []cost{{23.3, 41.6}, {44.6, 313.2}, {70, 409.6}}},
		{single, 16, ar, []cost{{46.8, 4.9}, {82, 17.6}, {120.4, 18.8}, {156.6, 10.9}, {269, 23.6}, {428.4, 25.6}}},
		{single, 16, ag, []cost{{81.6, 21.8}, {141.5, 47.1}, {218.4, 51.2}, {68.8, 36}}},
	} {
		j := c.system.job(c.nodes)
		got := j.candidates(c.op)
		if len(got) != len(c.want) {
			t.Errorf("%s on %d × %d %s: %+v, want %v", c.op, c.nodes, j.GPUs, j.GPU, got, c.want)
			continue
		}
		for i, want := range c.want {
			if math.Abs(got[i].latency-want.us) > 0.06 || math.Abs(got[i].gbps-want.gbps) > 0.06 {
				t.Errorf("%s on %d × %d %s: %+v, want %v", c.op, c.nodes, j.GPUs, j.GPU, got[i], want)
			}
		}
	}
}

func TestChoose(t *testing.T) {
	h100, sharp := hgx(Hopper, 8, 450, 50), hgx(Hopper, 8, 450, 50)
	sharp.SHARP = true
	for _, c := range []struct {
		system System
		op     schedule.Op
		nodes  int
		bytes  int64
		want   string
	}{
		{h100, schedule.AllReduce, 1, 8, "Ring/LL"},
		{h100, schedule.AllReduce, 1, 1 << 30, "NVLS/Simple"},
		{h100, schedule.AllReduce, 2, 1 << 30, "NVLSTree/Simple"},
		{h100, schedule.AllReduce, 10, 16 << 30, "Ring/Simple"},
		{h100, schedule.AllReduce, 1000, 8, "Tree/LL"},
		{h100, schedule.AllReduce, 1000, 16 << 30, "NVLSTree/Simple"},
		{h100, schedule.AllToAll, 4, 1 << 20, "P2P/Simple"},
		{h100, schedule.Broadcast, 4, 1 << 30, "Ring/Simple"},
		{sharp, schedule.AllReduce, 64, 1 << 30, "NVLS/Simple"},
		{hgx(Hopper, 1, 450, 50), schedule.AllGather, 16, 1 << 20, "PAT/Simple"},
		{hgx(AMD, 8, 448, 50), schedule.AllReduce, 2, 1 << 30, "Ring/Simple"},
	} {
		if got := c.system.Choose(c.op, c.bytes, c.nodes).String(); got != c.want {
			t.Errorf("%s of %d B on %d × %d %s: %s, want %s", c.op, c.bytes, c.nodes, c.system.GPUs, c.system.GPU, got, c.want)
		}
	}
}

func TestGenerations(t *testing.T) {
	for name, want := range map[string]Generation{
		"NVIDIA H100 80GB HBM3": Hopper, "GH200 120GB": Hopper, "NVIDIA A100-SXM4-80GB": Ampere, "gb300": Blackwell, "Blackwell": Blackwell,
		"AMD Instinct MI300X": AMD, "NVIDIA H100 PCIe": PCIe, "RTX PRO 6000 Blackwell": PCIe, "L40S": PCIe, "H1000": "", "": "",
		"NVIDIA H100 NVL": PCIe, "NVIDIA H200 NVL": PCIe, "NVIDIA X1 NVL": "", "Tesla V100-SXM2-32GB": "",
	} {
		if got, ok := GenerationOf(name); got != want || ok != (want != "") {
			t.Errorf("%q: %q, %t, want %q", name, got, ok, want)
		}
	}
	for gbps, want := range map[float64]Generation{31.5: PCIe, 300: Ampere, 448: AMD, 450: Hopper, 537.6: AMD, 900: Blackwell} {
		if got := GenerationAt(gbps); got != want {
			t.Errorf("%g GB/s: %s, want %s", gbps, got, want)
		}
	}
}
