package profile

import (
	"math"
	"testing"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

// onHostLinks gives the NICs of a node links to the CPU that are built for so many Gb/s. Their own have trained at PCIe 6 x16.
func onHostLinks(t record.Topology, gbps float64) record.Topology {
	return withNICs(t, func(x *record.NIC) { x.PCIeGen, x.PCIeWidth, x.HostGbps = new(6), new(16), gbps })
}

// behindUplinks puts every two NICs of a node behind one link of PCIe 5 x16, which has trained at so many lanes.
func behindUplinks(t record.Topology, lanes int) record.Topology {
	t = onHostLinks(t, 447)
	for i := 0; i < len(t.NICs); i += 2 {
		t.Shared = append(t.Shared, record.SharedPCIePort{Devices: []string{t.NICs[i].Name, t.NICs[i+1].Name},
			GBps: new(hardware.PCIeGbps(32, lanes) / 8), HostGbps: 447})
	}
	return t
}

func TestPairsInHostMemoryAreBoundByTheLinksToTheCPU(t *testing.T) {
	const gb300, h100 = "gb300-nvl72", "hgx-h100-ndr"
	tray := func() record.Topology { return board(gb300Model, 4, 4, 800) }
	server := func() record.Topology { return board(h100Model, 8, 8, 400) }
	narrowNICs := withNICs(onHostLinks(tray(), 447), func(x *record.NIC) { x.PCIeWidth = new(4) })
	dualPort := onHostLinks(server(), 447)
	for i := 1; i < len(dualPort.NICs); i += 2 {
		dualPort.NICs[i].PCI = record.Device{PCI: dualPort.NICs[i-1].PCI}.Card() + ".1"
	}
	for _, c := range []struct {
		rule, profile      string
		node               record.Topology
		named, auto, inGPU float64 // Gb/s
	}{
		{"as captured", gb300, onHostLinks(tray(), 447), 402.3, 402.3, 720},
		{"a virtual machine, or release 0.12", gb300, onHostLinks(tray(), 0), 720, 720, 720},
		{"the NICs have trained down", gb300, narrowNICs, 402.3, 402.3, 720},
		{"a CPU with PCIe 4, where the profile demands 5", h100, onHostLinks(server(), 224), 360, 201.6, 360},
		{"two NICs behind one uplink", h100, behindUplinks(server(), 16), 201.6, 201.6, 360},
		{"which has trained down", h100, behindUplinks(server(), 8), 201.6, 201.6, 360},
		{"two ports on each card", h100, dualPort, 201.6, 201.6, 360},
	} {
		live := FoundInTopologies([]record.Topology{c.node, c.node})
		stored := FoundInResults([]record.Result{{Network: live.Network, Pairs: make([]record.Pair, len(c.node.GPUs))}})
		for _, found := range []Found{live, stored} {
			expect := func(p *Profile, memory string, want float64) {
				t.Helper()
				if got := 8 * p.For(found).PairLimits(record.LinkVerbs, memory, 1<<20).GBps; math.Abs(got-want) > 0.01 {
					t.Errorf("%s, with %s in %s memory: %g Gb/s, expected %g", c.rule, p.Name, memory, got, want)
				}
			}
			expect(builtin(t, c.profile), record.MemoryHost, c.named)
			expect(builtin(t, c.profile), "cuda", c.inGPU)
			expect(NewAuto(), record.MemoryHost, c.auto)
			expect(NewAuto(), "cuda", c.inGPU)
		}
	}
}
