package judge

import (
	"fmt"
	"reflect"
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
		{card, 1, false, "unknown"}, {card, 1, true, "unknown"}, {card, 3, false, "unknown"}, {card, 4, false, "unknown"},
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

// A lane carries 2 Gb/s at 2.5 GT/s, 15.75 at 16 and 31.5 at 32.
func TestLinkOfACardInASlot(t *testing.T) {
	of := func(change func(slot, card *PCI)) []record.Finding {
		slot, card := pciAt(Bridge, "r0"), pciAt(NIC, "r0/c")
		slot.Node, card.Node, card.PortGbps = "a", "a", 400
		change(&slot, &card)
		return PCIeLinks([]PCI{slot, card})
	}
	slowGPU := func(model string, busy *bool) []record.Finding {
		return of(func(_, c *PCI) { c.Kind, c.Name, c.Busy, c.Speed = GPU, model, busy, 16 })
	}
	narrowGPU := func(model string, busy *bool) []record.Finding {
		return of(func(_, c *PCI) { c.Kind, c.Name, c.Busy, c.Width = GPU, model, busy, 8 })
	}
	gen4 := of(func(s, c *PCI) { s.MaxSpeed, c.Speed = 16, 16 })
	checkRules(t, "pcie-link", []ruleCase{
		{"at its maximum", of(func(_, c *PCI) { c.PortGbps = 800 }), "pass: 32 GT/s x16, 32 GT/s x16, !r0"},
		{"99 % of its speed", of(func(_, c *PCI) { c.Speed = 31.68 }), "pass"},
		{"narrow", of(func(_, c *PCI) { c.Width = 8 }), "fail: x8, 252, 224, 400, x16, bifurcation"},
		{"slow, but enough for its ports", of(func(_, c *PCI) { c.Speed, c.PortGbps = 2.5, 32 }),
			"fail: 2.5, 32, 32 GT/s, speed, !ports, !idle"},
		{"a slow slot", gen4, "warn: 252, 400, 16 GT/s x16, r0, move"},
		{"a slot of one lane", of(func(s, c *PCI) { s.MaxWidth, c.Width = 1, 1 }), "warn: x1, 32, x1, r0"},
		{"a slot that just suffices", of(func(s, c *PCI) { s.MaxSpeed, c.Speed, c.PortGbps = 2.5, 2.5, 32 }), "pass"},
		{"a GPU in a slow slot", of(func(s, c *PCI) { s.MaxSpeed, c.Speed, c.Kind = 16, 16, GPU }), "warn: 50 %"},
		{"slower than a slow slot", of(func(s, c *PCI) { s.MaxSpeed, c.Speed = 16, 8 }), "fail: 8 GT/s, 16 GT/s"},
		{"the slot of another node", of(func(s, c *PCI) { s.MaxSpeed, c.Speed, s.Node = 16, 16, "b" }), "fail"},
		{"the slot's own state is not a limit", of(func(s, c *PCI) { s.Speed, s.Width, c.Speed = 16, 8, 16 }), "fail: 32 GT/s x16"},
		{"no width", of(func(_, c *PCI) { c.Width = 0 }), "unknown: virtual, x?"},
		{"no maxima", of(func(_, c *PCI) { c.MaxSpeed, c.MaxWidth = 0, 0 }), "unknown: virtual"},
		{"no highest speed", of(func(_, c *PCI) { c.MaxSpeed = 0 }), "unknown: maximum, !?"},
		{"slow without a highest width", of(func(_, c *PCI) { c.MaxWidth, c.Speed = 0, 16 }), "fail"},
		{"a busy GPU", slowGPU("L4", new(true)), "fail: !idle"},
		{"an idle card", slowGPU("L4", new(false)), "unknown: power, busy"},
		{"an idle card on fewer lanes", narrowGPU("L4", new(false)), "warn: x8, idle, busy, reseat"},
		{"a busy card on fewer lanes", narrowGPU("L4", new(true)), "fail: x8, !idle"},
		{"an idle module on fewer lanes", narrowGPU("H200", new(false)), "fail: x8, !idle"},
		{"a module at full speed", of(func(_, c *PCI) { c.Kind, c.Name = GPU, "H200" }), "pass"},
		{"an idle module", slowGPU("H200", nil), "warn: idle"},
		{"a GPU on C2C", slowGPU("GB200", new(true)), "warn: C2C"},
		{"a DGX Spark", slowGPU("NVIDIA GB10", new(true)), "n/a"},
		{"a data-direct function", of(func(_, c *PCI) { c.Width, c.DataDirect = 8, true }), "warn: C2C"},
		{"data-direct bypasses a slow slot", of(func(s, c *PCI) { s.MaxSpeed, c.Speed, c.DataDirect = 16, 16, true }), "pass"},
	})
	expectPart(t, gen4, "a", "NIC c", record.Device{PCI: "c"})
	expectEvidence(t, gen4, "=16 GT/s x16", "=32 GT/s x16", "=16 GT/s x16")
	none := of(func(_, c *PCI) { c.Width = 0 })[0].Slot
	if !reflect.DeepEqual(gen4[0].Slot, &record.Slot{GTs: 16, Lanes: 16, PCI: "c"}) || none != nil {
		t.Errorf("slots %+v and %+v, want 16 GT/s x16 and none", gen4[0].Slot, none)
	}
}

func TestEachLinkOfATreeIsJudgedOnce(t *testing.T) {
	of := func(devices ...PCI) []record.Finding { return PCIeLinks(devices) }
	nic := func(path string) PCI { return pciAt(NIC, path) }
	remote := func(d PCI) PCI { return changed(d, func(d *PCI) { d.Node = "b" }) }
	narrow := func(d PCI) PCI { return changed(d, func(d *PCI) { d.Width = 1 }) }
	root, up, down := pciAt(Bridge, "r"), pciAt(Bridge, "r/u"), pciAt(Bridge, "r/u/d")
	below := func(port PCI, speed float64, width int) []record.Finding {
		return of(root, up, port, changed(nic("r/u/d/n"), func(d *PCI) { d.MaxSpeed, d.MaxWidth = speed, width }))[1:2]
	}
	nested := []PCI{root, up, narrow(down), changed(narrow(pciAt(Bridge, "r/u/d/v")), func(d *PCI) { d.MaxWidth = 1 }), nic("r/u/d/v/e/n")}
	checkRules(t, "pcie-link", []ruleCase{
		{"a shared switch", of(root, up, down, nic("r/u/d/n"), pciAt(GPU, "r/u/e/g")),
			"pass: bridge u | pass: bridge d | pass: NIC n | pass: GPU g"},
		{"an unlisted bridge", of(root, nic("r/u/d/n")), "pass: NIC n"},
		{"functions of a card", of(nic("3b:00.0"), nic("3b:00.1"), nic("3b:01.0")), "pass: 3b:00.0 | pass: 3b:01.0"},
		{"functions that differ", of(nic("3b:00.0"), narrow(nic("3b:00.1"))), "pass | fail"},
		{"two nodes", of(nic("3b:00.0"), remote(nic("3b:00.0")), nic("n"), remote(nic("n"))), "pass | pass | pass | pass"},
		{"addresses without a function", of(nic("3b:00"), nic("3b:01")), "pass | pass"},
		{"cards without an address", of(narrow(nic("")), changed(nic(""), func(d *PCI) { d.Name = "x" })), "fail | pass"},
		{"a port above a card of one lane", below(narrow(down), 32, 1), "pass"},
		{"the card's width is unknown", below(narrow(down), 32, 0), "fail"},
		{"its speed is unknown", below(down, 0, 16), "pass"},
		{"a port above a narrow switch", of(nested...), "pass | pass | pass | pass"},
	})
	idle := func(addr string, speed float64) PCI {
		return changed(pciAt(GPU, addr), func(d *PCI) { d.Busy, d.Speed = new(false), speed })
	}
	slow, fast := idle("g0", 2.5), idle("g1", 32)
	module := func(d PCI, busy bool) PCI { return changed(d, func(d *PCI) { d.Name, d.Busy = "H200", &busy }) }
	checkRules(t, "pcie-link", []ruleCase{
		{"an idle peer is faster", of(slow, fast), "warn: same model | pass"},
		{"another node is not a peer", of(slow, remote(fast)), "unknown | pass"},
		{"nor is a NIC", of(slow, nic("n"), fast), "warn | pass | pass"},
		{"nor a busy module", of(module(slow, false), module(fast, true)), "warn | pass"},
	})
}

func TestEachACSBit(t *testing.T) {
	of := func(bits uint16) []record.Finding {
		return ACSRedirects([]PCI{{Node: "a", Kind: Bridge, Addr: "b1", ACS: &bits}})
	}
	checkRules(t, "pcie-acs", []ruleCase{
		{"none", of(0), "pass: 0x0000, all off"},
		{"source validation", of(0x01), "warn: SrcValid+"},
		{"requests", of(0x04), "fail: ReqRedir+, setpci -s b1, !SrcValid"},
		{"completions", of(0x08), "fail: CmpltRedir+"},
		{"upstream forwarding", of(0x10), "pass: UpstreamFwd+"},
		{"pci=disable_acs_redir", of(0x11), "pass: SrcValid+, UpstreamFwd+"},
		{"the others", of(0x62), "pass: 0x0062, TransBlk+, EgressCtrl+, DirectTrans+"},
		{"no address", ACSRedirects([]PCI{{ACS: new(uint16(0x1d)), ACSDenied: true}}), "fail: !setpci"},
		{"no register", ACSRedirects([]PCI{{}, {ACSDenied: true}}), "n/a | unknown: root"},
	})
	expectPart(t, of(0), "a", "PCI bridge b1", record.Device{PCI: "b1"})
	expectEvidence(t, of(0x1d), "0x001d")
}

func TestTransferSettingsOfEachKind(t *testing.T) {
	of := func(devices ...PCI) []record.Finding { return PCIeTransfers(devices) }
	card := func(kind Kind, payload, read int, relaxed bool) PCI {
		return PCI{Node: "a", Addr: "c", Kind: kind, Payload: payload, MaxPayload: 1024, ReadReq: read, Relaxed: &relaxed}
	}
	good := card(NIC, 256, 4096, true)
	checkRules(t, "pcie-transfers", []ruleCase{
		{"only cards count", of(PCI{Kind: Bridge}, PCI{Kind: NIC, DataDirect: true}, PCI{Kind: GPU}, good), "unknown: root | pass: 256, 4096"},
		{"a small payload", of(card(GPU, 128, 512, true)), "warn: 128, pcie_bus_perf, 1024"},
		{"small reads", of(card(GPU, 256, 128, true)), "warn: 128, 4096"},
		{"only NICs need relaxed ordering", of(card(NIC, 256, 512, false), card(GPU, 256, 512, false)), "warn: off, PCI_WR_ORDERING | pass"},
		{"no advice beside C2C", of(card(NIC, 128, 512, true), PCI{Kind: GPU, C2C: true}), "warn: C2C, !BIOS | unknown"},
	})
	expectPart(t, of(good), "a", "NIC c", record.Device{PCI: "c"})
	expectEvidence(t, of(good), "4096")
}
