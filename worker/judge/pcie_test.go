package judge

import (
	"fmt"
	"testing"

	"busbw/reports/record"
)

func TestLinks(t *testing.T) {
	root := PCI{Addr: "0000:3a:00.0", Kind: Bridge, Speed: 32, MaxSpeed: 32, Width: 16, MaxWidth: 16}
	dev := func(kind Kind, speed float64, width int) PCI {
		return PCI{Addr: "0000:3b:00.0", Kind: kind, Speed: speed, MaxSpeed: 32, Width: width, MaxWidth: 16, Path: []string{root.Addr}, PortGbps: 400}
	}
	expect(t, "full", PCIeLinks([]PCI{root, dev(NIC, 32, 16)}), "pass")
	expect(t, "slow NIC", PCIeLinks([]PCI{root, dev(NIC, 8, 8)}), "fail 63 Gb/s raw")
	expect(t, "NIC at Gen4", PCIeLinks([]PCI{root, dev(NIC, 16, 16)}), "fail less than the 400 Gb/s")
	expect(t, "idle GPU", PCIeLinks([]PCI{root, dev(GPU, 2.5, 16)}), "unknown save power")
	expect(t, "narrow GPU", PCIeLinks([]PCI{root, dev(GPU, 2.5, 8)}), "fail")
	busy := dev(GPU, 2.5, 16)
	busy.Busy = new(true)
	expect(t, "busy GPU", PCIeLinks([]PCI{root, busy}), "fail")
	small := root
	small.MaxSpeed, small.Speed = 16, 16
	expect(t, "small slot", PCIeLinks([]PCI{small, dev(NIC, 16, 16)}), "warn less than")
	expect(t, "virtual machine", PCIeLinks([]PCI{{Addr: "0000:00:05.0", Kind: NIC}}), "unknown")
	// The upstream link of a PCIe switch is reported once.
	up := PCI{Addr: "0000:3b:00.0", Kind: Bridge, Speed: 32, MaxSpeed: 32, Width: 8, MaxWidth: 16, Path: []string{root.Addr}}
	down := PCI{Addr: "0000:3c:00.0", Kind: Bridge, Speed: 32, MaxSpeed: 32, Width: 16, MaxWidth: 16}
	nic := dev(NIC, 32, 16)
	nic.Addr, nic.Path = "0000:3d:00.0", []string{root.Addr, up.Addr, down.Addr}
	two := nic
	two.Addr = "0000:3e:00.0"
	fs := PCIeLinks([]PCI{root, up, down, nic, two})
	fails := 0
	for _, f := range fs {
		if f.Verdict == record.Fail {
			fails++
			if f.Subject != "PCI bridge "+up.Addr {
				t.Errorf("blamed %s", f.Subject)
			}
		}
	}
	if fails != 1 {
		t.Errorf("%d failures of %+v", fails, fs)
	}
}

func TestACS(t *testing.T) {
	b := func(v uint16) PCI { return PCI{Addr: "0000:3a:00.0", Kind: Bridge, ACS: &v} }
	expect(t, "redirect", ACSRedirects([]PCI{b(0x1d), b(0x08), b(1), b(0), {Kind: Bridge}, {Kind: Bridge, ACSDenied: true}}), "fail", "fail", "warn", "pass", "n/a", "unknown")
}

func TestTransfers(t *testing.T) {
	nic := func(payload, read int, relaxed bool) PCI {
		return PCI{Kind: NIC, Payload: payload, MaxPayload: 512, ReadReq: read, Relaxed: &relaxed}
	}
	devices := []PCI{nic(512, 4096, true), nic(128, 4096, true), nic(512, 256, true), nic(512, 4096, false), {Kind: GPU}, {Kind: Bridge}}
	expect(t, "devices", PCIeTransfers(devices), "pass", "warn payload size", "warn read request size", "warn ordering off", "unknown root")
}

func TestAERErrors(t *testing.T) {
	nic := func(fatal, nonFatal, corrected uint64) PCI {
		return PCI{Kind: NIC, Fatal: &fatal, NonFatal: &nonFatal, Correctable: &corrected}
	}
	devices := []PCI{nic(0, 0, 99), nic(0, 0, 100), nic(0, 1, 0), nic(1, 0, 0), {Kind: GPU}, {Kind: Bridge}}
	expect(t, "devices", ErrorCounters(AERCounters(devices)), "pass", "warn", "warn", "fail", "unknown")
}

func TestNearest(t *testing.T) {
	topology := record.Topology{
		GPUs:  []record.GPU{{PCI: "a"}, {Index: 1, PCI: "b"}},
		NICs:  []record.NIC{{Name: "mlx5_0", RDMA: true}, {Name: "mlx5_1", RDMA: true}},
		Paths: [][]string{{"X", "SYS", "PIX", "NODE"}, {"SYS", "X", "SYS", "SYS"}},
	}
	expect(t, "compared with each other", NICDistances(topology, nil, "", "", false), "pass PIX to mlx5_0", "warn SYS to mlx5_0")
	expect(t, "no switch above the second", NICDistances(topology, map[string]bool{"a": true}, "", "", false), "pass", "pass")
	expect(t, "virtual machine", NICDistances(topology, nil, "", "", true), "unknown", "unknown")
	topology.NICs[0].Gbps, topology.NICs[1].Gbps = new(400.0), new(100.0)
	expect(t, "the far NIC serves storage", NICDistances(topology, nil, "", "", false), "pass", "n/a fewer NICs")
}

func TestPowerSavingExcusesOnlyTheLinkOfTheGPU(t *testing.T) {
	for slow, want := range map[string]record.Verdict{"uplink": record.Fail, "gpu": record.Unknown} {
		link := func(name, addr string, kind Kind, path ...string) PCI {
			d := PCI{Addr: addr, Kind: kind, Path: path, Speed: 32, MaxSpeed: 32, Width: 16, MaxWidth: 16}
			if name == slow {
				d.Speed = 2.5
			}
			return d
		}
		got := map[record.Verdict]int{}
		for _, f := range PCIeLinks([]PCI{link("gpu", "gpu", GPU, "root", "up", "down"), link("uplink", "root", Bridge),
			link("uplink", "up", Bridge), link("gpu", "down", Bridge)}) {
			got[f.Verdict]++
		}
		if got[want] == 0 || got[want]+got[record.Pass] != 3 {
			t.Errorf("slow %s: verdicts %v, want %s", slow, got, want)
		}
	}
}

func TestSlowLinkOfAnIdleGPU(t *testing.T) {
	const module, card = "NVIDIA H100 80GB HBM3", "NVIDIA L40S"
	for _, c := range []struct {
		model      string
		slow       int // of four
		othersBusy bool
		want       string
	}{
		{module, 1, false, "fail are faster"}, {module, 3, false, "fail"}, {module, 4, false, "warn keeps its link speed"},
		{card, 1, false, "fail"}, {card, 1, true, "unknown"}, {card, 3, false, "unknown"}, {card, 4, false, "unknown"},
		{"NVIDIA GB200", 1, false, "warn assumed"},
	} {
		var gpus []PCI
		for i, addr := range []string{"a", "b", "c", "d"} {
			gpus = append(gpus, PCI{Addr: addr, Name: c.model, Kind: GPU, Speed: 2.5, MaxSpeed: 32, Width: 16, MaxWidth: 16, Busy: new(false)})
			if i >= c.slow {
				gpus[i].Speed, gpus[i].Busy = 32, &c.othersBusy
			}
		}
		expect(t, fmt.Sprint(c), PCIeLinks(gpus)[:1], c.want)
	}
}

func TestACSOfEachPlatform(t *testing.T) {
	judge := func(model string, nic PCI, bits ...uint16) []record.Finding {
		var bridges []PCI
		for i, addr := range []string{"root", "to nic", "to gpu"} {
			bridges = append(bridges, PCI{Addr: addr, Kind: Bridge, ACS: &bits[i]})
		}
		devices := []PCI{{Addr: "gpu", Kind: GPU, Name: model, Path: []string{"root", "up", "to gpu", "up 2", "down 2"}}, nic}
		return ACS(bridges, devices, DataPaths(devices, nil))
	}
	inline, apart := PCI{Kind: NIC, Path: []string{"root", "up", "to nic"}}, PCI{Kind: NIC, Path: []string{"other"}}
	direct := inline
	direct.DataDirect = true
	expect(t, "data-direct", judge("NVIDIA GB300", direct, 0x1c, 0x19, 0x15), "pass", "pass", "pass")
	expect(t, "kernel's default", judge("Device 31c2", direct, 0x1d, 0x1d, 0x1d), "fail 0x001d", "fail", "fail")
	expect(t, "cleared", judge("NVIDIA GB300", direct, 0, 0, 0), "fail", "fail", "fail")
	expect(t, "own root ports", judge("NVIDIA GH200 480GB", apart, 0x1d, 0x1d, 0), "pass", "pass", "pass")
	expect(t, "without data-direct", judge("NVIDIA GB200", inline, 0, 0x1d, 0), "pass", "warn assumed", "pass")
	expect(t, "in a slot", judge("NVIDIA B200", direct, 0x1c, 0x19, 0x15), "fail", "fail", "fail")
	expect(t, "no GPUDirect", judge("NVIDIA GeForce RTX 5090", inline, 0x1d, 0, 0), "n/a", "pass", "pass")
}
