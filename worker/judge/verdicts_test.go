package judge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/rdma"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// expectVerdicts compares lists of findings with want, which has a word for each: the initials of its verdicts, or "-".
func expectVerdicts(t *testing.T, want string, lists ...[]record.Finding) {
	t.Helper()
	words := slices.Repeat([]string{"-"}, len(lists))
	for i, found := range lists {
		for _, f := range found {
			words[i] = strings.TrimPrefix(words[i], "-") + string(f.Verdict[:1])
		}
	}
	if got := strings.Join(words, " "); got != want {
		t.Errorf("verdicts %s, want %s", got, want)
	}
}

// pciAt returns a device on a link of 32 GT/s x16. path has its bridges and its own address: "root/up/down/nic".
func pciAt(kind Kind, path string) PCI {
	all := strings.Split(path, "/")
	last := len(all) - 1
	return PCI{Kind: kind, Addr: all[last], Path: all[:last], Root: last == 0, Speed: 32, MaxSpeed: 32, Width: 16, MaxWidth: 16}
}

// A link is as fast as its slower end supports. The verdicts are those of a switch's two ports and of the card.
func TestVerdictsOfAPCIeChain(t *testing.T) {
	chain := func(change func(up, down, card *PCI)) []record.Finding {
		d := []PCI{pciAt(Bridge, "r"), pciAt(Bridge, "r/u"), pciAt(Bridge, "r/u/d"), pciAt(NIC, "r/u/d/c")}
		d[3].PortGbps = 400
		change(&d[1], &d[2], &d[3])
		return PCIeLinks(d)
	}
	expectVerdicts(t, "fpp", chain(func(up, down, _ *PCI) { up.Speed, down.MaxSpeed = 16, 16 }))
	expectVerdicts(t, "pff", chain(func(_, down, card *PCI) { down.Width, card.Width = 8, 8 }))
	expectVerdicts(t, "ppp", chain(func(_, down, card *PCI) { down.Width, card.Width, card.MaxWidth = 8, 8, 8 }))
	expectVerdicts(t, "ppp", chain(func(_, down, card *PCI) { down.Speed, card.Speed, card.MaxSpeed = 16, 16, 16 }))
	expectVerdicts(t, "ppw", chain(func(_, down, card *PCI) { down.MaxWidth, card.Width, card.PortGbps = 8, 8, 253 }))
	expectVerdicts(t, "ppp", chain(func(_, down, card *PCI) { down.MaxSpeed, card.Speed, card.PortGbps = 16, 16, 251 }))
	expectVerdicts(t, "fuu", chain(func(up, down, card *PCI) { up.Speed, down.Speed, card.Speed, card.Kind = 5, 5, 5, GPU }))
	expectVerdicts(t, "ppu", chain(func(_, _, card *PCI) { card.MaxWidth = 0 }))
	expectVerdicts(t, "ppf", chain(func(_, _, card *PCI) { card.MaxSpeed, card.Width = 0, 8 }))
	expectVerdicts(t, "pf", chain(func(up, down, card *PCI) { up.MaxWidth, down.Addr, card.Width = 8, "unread", 8 }))
	slot := chain(func(_, _, card *PCI) { card.Width = 1 })[2].Slot
	if slot == nil || slot.GTs != 32 || slot.Lanes != 1 || chain(func(_, _, card *PCI) { card.Speed = 0 })[2].Slot != nil {
		t.Errorf("slot %+v, want 32 GT/s x1, and none without a speed", slot)
	}
}

// The slow link of an idle GPU fails only for a module. If its form is unknown, it warns if most of its model are idle and faster.
func TestVerdictsOfASlowGPULink(t *testing.T) {
	beside := func(model string, peers ...PCI) []record.Finding {
		all := append([]PCI{{Name: model, Speed: 2.5}}, peers...)
		for i := range all {
			all[i].Kind, all[i].Addr, all[i].MaxSpeed, all[i].Width, all[i].MaxWidth = GPU, fmt.Sprint(i), 32, 16, 16
		}
		return PCIeLinks(all)[:1]
	}
	const card, module = "H20", "H200"
	idle, busy := PCI{Name: card, Speed: 32, Busy: new(false)}, PCI{Name: card, Speed: 32, Busy: new(true)}
	expectVerdicts(t, "w u w u", beside(card, idle), beside(card, idle, busy), beside(card, idle, idle, busy), beside("L4", idle))
	expectVerdicts(t, "u w", beside(card, PCI{Name: card, Speed: 32}), beside("A800-SXM4"))
	slow := PCI{Name: module, Speed: 2.5}
	expectVerdicts(t, "w f", beside(module, slow), beside(module, slow, PCI{Name: module, Speed: 32}))
}

func TestKnownDataPaths(t *testing.T) {
	devices := []PCI{pciAt(GPU, "r/u/d0/g0"), pciAt(NIC, "r/u/d1/n0"), pciAt(GPU, "s/v/e0/g1"), pciAt(NIC, "s/v/e1/n1"),
		pciAt(GPU, "t/g2"), pciAt(NIC, "q/n2")}
	var got []string
	for _, p := range DataPaths(devices, func(a, _ PCI) bool { return a.Addr == "g0" }) {
		got = append(got, p.GPU.Addr+p.Switch+p.Peer.Addr)
	}
	if want := "g1g2 g0un0 g0n2 g1vn1 g1n2 g2n0 g2n1 g2n2"; strings.Join(got, " ") != want {
		t.Errorf("paths %s, want %s", got, want)
	}
	shared := func(gbps float64, gpu string) []record.Finding { // the link carries 504 Gb/s
		d := []PCI{pciAt(NIC, "r/u/d0/0000:01:00.0"), pciAt(NIC, "r/u/d1/0000:02:00.0"), pciAt(GPU, gpu), pciAt(Bridge, "r/u")}
		d[0].PortGbps, d[1].PortGbps = 400, gbps
		return SharedLinks(d, DataPaths(d, nil))
	}
	expectVerdicts(t, "- w p", shared(104, "s/g"), shared(105, "s/g"), shared(400, "r/u/d2/g"))
	alone := []PCI{pciAt(NIC, "r/u/d0/0000:01:00.0"), pciAt(Other, "r/u/d1/0000:02:00.0"), pciAt(Bridge, "r/u")}
	alone[0].PortGbps = 800
	expectVerdicts(t, "-", SharedLinks(alone, nil))
	declared := []DeclaredLink{{Kind: GPU, Speed: 5, Width: 16}, {Kind: GPU, Speed: 32, Width: 8}, {Kind: GPU, Name: "x", Speed: 5, Width: 8},
		{Kind: GPU}, {Kind: NIC, Speed: 32, Width: 16, PortGbps: 400}, {Kind: NIC, Speed: 16, Width: 16, PortGbps: 400}}
	expectVerdicts(t, "pfpupf", DeclaredLinks(declared, "", ""))
}

func TestVerdictsOfGPUStates(t *testing.T) {
	flags := func(is *bool) []record.GPU {
		return []record.GPU{{RemapPending: is}, {RetiredPending: is}, {RepairPending: is}, {RemapFailed: is}, {SRAMExceeded: is},
			{Unrepairable: is}, {ECC: is}, {ECC: is, Name: "GeForce"}, {ECC: is, Name: "RTX"}, {ECC: is, RemapFailed: new(true)}}
	}
	expectVerdicts(t, "ffffffpppf ppppppwppf", GPUMemory(flags(new(true)), "", ""), GPUMemory(flags(new(false)), "", ""))
	expectVerdicts(t, "uuuuuuuuuf", GPUMemory(flags(nil), "", ""))
	for i, g := range slices.Concat(flags(new(false))[:3], flags(new(true))[:3], []record.GPU{{Fault: record.GPULost}}) {
		unreported := NeedsNoAction(g)
		if g.Recovery = record.RecoveryNone; unreported || NeedsNoAction(g) != (i < 3) {
			t.Errorf("GPU %d needs no action: %t, and %t on an old driver", i, NeedsNoAction(g), unreported)
		}
	}
	faults := []record.GPU{{Fault: record.ResetRequired, Unreadable: 1}, {Fault: record.GPULost}, {Recovery: record.RecoveryReboot},
		{Recovery: "drain_p2p"}, {Errors: []string{"x"}}, {}}
	expectVerdicts(t, "fffwu f", GPUFaults(faults, "", ""), GPUFaults(append(faults, record.GPU{Fault: record.DriverMismatch}), "", ""))
	beside := func(g record.GPU) []record.Finding { return GPUs([]record.GPU{{Name: "H100"}, g}, "", "") }
	expectVerdicts(t, "w w p p", beside(record.GPU{Name: "L4", Unreadable: 1}), beside(record.GPU{}), beside(record.GPU{Unreadable: 1}),
		beside(record.GPU{Fault: record.GPULost}))
	expectVerdicts(t, "p pu u", ShareOfGPUs(make([]record.GPU, 7), 1, "", ""), GPUs(make([]record.GPU, 1), "why", ""), GPUs(nil, "why", ""))
	clocks := func(g record.GPU) []record.Finding { return GPUClocks([]record.GPU{g}, "", "") }
	expectVerdicts(t, "un upp uww", clocks(record.GPU{}), clocks(record.GPU{Persistence: new(true), ProcessIDs: []int{}}),
		clocks(record.GPU{Persistence: new(false), ProcessIDs: []int{1}}))
	var racks []record.GPU
	for _, f := range []*record.Fabric{nil, {State: record.FabricNone}, {State: record.FabricInProgress}, {State: record.FabricNotStarted},
		{State: record.FabricCompleted, Status: "timeout"}, {State: record.FabricCompleted}} {
		racks = append(racks, record.GPU{Fabric: f, C2C: new(true)})
	}
	expectVerdicts(t, "nfffp - w p", Fabric(racks, "", ""), IMEX(racks[:5], false, ""), IMEX(racks, false, ""), IMEX(racks, true, ""))
}

func TestVerdictsOfLinksBetweenGPUs(t *testing.T) {
	nvlinks := func(model string, listed int, up ...int) []record.Finding {
		gpus := make([]record.GPU, len(up))
		for i := range gpus {
			gpus[i].Index, gpus[i].Name = i, model
			for link := range listed {
				gpus[i].NVLinks = append(gpus[i].NVLinks, record.NVLink{Link: link, Up: new(link < up[i])})
			}
		}
		return NVLinks(gpus, "", "", map[int]bool{2: true})
	}
	expectVerdicts(t, "f ff pfu", nvlinks("H200", 18, 0, 0), nvlinks("H200", 18, 0, 1), nvlinks("H200", 18, 18, 17, 17))
	expectVerdicts(t, "uf u n n", nvlinks("H200", 17, 17, 16), nvlinks("H200", 0, 0), nvlinks("V100-PCIE", 0, 0), nvlinks("new", 0, 0))
	expectVerdicts(t, "pf pf wfu", nvlinks("H100 NVL", 18, 12, 11), nvlinks("new", 4, 4, 3), nvlinks("H200 NVL", 4, 3, 2, 4))
	for _, bridged := range []string{"H100 PCIe", "H200 NVL", "RTX A6000", "A30", "A40"} {
		expectVerdicts(t, "ww", nvlinks(bridged, 18, 0, 0))
	}
	xgmi := func(links ...int) []record.Finding {
		gpus := []record.GPU{{Vendor: record.NVIDIA}}
		for _, n := range links {
			gpus = append(gpus, record.GPU{Vendor: record.AMD, XGMI: make([]record.XGMI, n)})
		}
		return XGMI(gpus, "")
	}
	expectVerdicts(t, "- pffp pppf", xgmi(0, 0), xgmi(3, 2, 2, 3), xgmi(3, 2, 2, 1))
}

func TestVerdictsOfASubnet(t *testing.T) {
	const hdr, edr = 53.125, 25.78125
	link := func(from, to string, width int, gbps float64) LinkEnd {
		return LinkEnd{From: from, To: to, Switch: from == "leaf" || from == "spine", Width: width, Gbps: gbps, State: "Active"}
	}
	healthy := slices.Repeat([]LinkEnd{link("a x", "leaf", 4, hdr), link("spine", "leaf", 4, hdr), link("leaf", "unlisted", 4, hdr)}, 3)
	more := func(ends ...LinkEnd) []record.Finding { return Subnet(slices.Concat(healthy, ends))[3:] }
	slow, narrow := link("b y", "leaf", 4, edr), link("b y", "leaf", 2, hdr)
	expectVerdicts(t, "f ww ff www", more(slow), more(slow, slow), more(narrow, narrow), more(slow, slow, slow))
	expectVerdicts(t, "w w -", more(link("leaf", "spine", 4, edr)), more(link("leaf", "unlisted", 4, edr)), more(link("leaf", "a x", 4, edr)))
	expectVerdicts(t, "f f -", more(link("leaf", "spine", 1, hdr)), more(link("leaf", "a x", 0, 0)), more(link("leaf", "", 0, 0)))
	expectVerdicts(t, "f n u", more(LinkEnd{From: "b"}), more(LinkEnd{From: "b", Phys: "Disabled"}), more(link("b", "leaf", 4, 0)))
	expectVerdicts(t, "w pp p", Subnet([]LinkEnd{narrow}), Subnet([]LinkEnd{narrow, narrow}), Subnet(healthy[1:3]))
	expectVerdicts(t, "p ppp", Subnet([]LinkEnd{slow, healthy[1]}), Subnet([]LinkEnd{slow, slow, healthy[1]}))
	discovered := func(from string) []record.Finding { // that tool does not show what a port supports
		l := link(from, "leaf", 4, edr)
		l.Origin = "ibnetdiscover"
		return more(l, l)
	}
	expectVerdicts(t, "ff ww ww", discovered("a x"), discovered("a y"), discovered("b x"))
	waiting := func(n, active int) []record.Finding {
		l := healthy[0]
		l.State = "Initialize"
		return Subnet(slices.Concat(slices.Repeat([]LinkEnd{l}, n), slices.Repeat(healthy[1:2], active), []LinkEnd{{Switch: true}}))
	}
	expectVerdicts(t, "ff f fff", waiting(2, 0), waiting(3, 2), waiting(3, 3))
}

// readingOf returns a reading of ten devices in which one link has gone down so often.
func readingOf(downs uint64) FabricReading {
	r := FabricReading{HasSummary: true, Devices: 10, Ports: 100, Thresholds: rdma.Counters{"link_downed": 0}}
	if downs > 0 {
		r.Rows = []FabricRow{{FabricPort: FabricPort{"leaf", "1"}, Counters: rdma.Counters{"link_downed": downs}}}
	}
	return r
}

func TestVerdictsOfFabricReadings(t *testing.T) {
	series := func(readings ...FabricReading) []record.Finding { return FabricCounters(readings) }
	clean, once, twice := readingOf(0), readingOf(1), readingOf(2)
	expectVerdicts(t, "p w p f f u", series(clean), series(readingOf(5)), series(once, once), series(clean, once), series(once, once, twice),
		series(once, clean))
	failed, fewer, tolerant, blind, small := clean, clean, clean, clean, clean
	failed.Failures, fewer.Devices, tolerant.Thresholds, blind.Thresholds, small.Devices = 1, 9, rdma.Counters{"link_downed": 1}, nil, 3
	expectVerdicts(t, "wu w u u", series(failed, once), series(fewer, once), series(clean, fewer), series(clean, small))
	expectVerdicts(t, "p f p p p", series(tolerant, once), series(tolerant, twice), series(once, tolerant),
		series(blind, once), series(once, blind))
}

func TestVerdictsOfUnreadCounters(t *testing.T) {
	unread := func(name string, add uint64) []record.Finding {
		return Counters{Before: rdma.Counters{name: 5}, After: rdma.Counters{name: 5 + add}}.Unread()
	}
	expectVerdicts(t, "w - - - -", unread("x_err", 1), unread("x_err", 0), unread("x", 1),
		unread("corrected_err", 1), unread("link_downed", 1))
}

func TestVerdictsOfBondsAndPartitions(t *testing.T) {
	members := []rdma.Member{{Up: true, Gbps: 200}, {Up: true, Backup: true, Gbps: 100}, {Gbps: 25}, {Up: true}}
	bond := func(failover bool) []record.Finding {
		return memberStates(Port{State: stateActive, Bond: rdma.Bond{Members: members, Failover: failover}})
	}
	expectVerdicts(t, "pwfp ppwp", bond(false), bond(true))
	if slow, best := slowMember(rdma.Bond{Members: members}); slow != &members[1] || best != 200 {
		t.Errorf("the slow member is %+v, and the best has %g Gb/s", slow, best)
	}
	keys := func(chosen, index int, key uint16) []record.Finding {
		return PKeyTable(PKeys{Chosen: chosen, Keys: map[int]uint16{index: key}})
	}
	expectVerdicts(t, "p f f u", keys(-1, 0, 0x8001), keys(-1, 0, 0x8000), keys(-1, 0, 0x7fff), keys(-1, 0, 0))
	expectVerdicts(t, "u w p n", keys(-1, 1, 0xffff), keys(0, 1, 0xffff), keys(1, 1, 0xffff), PKeyTable(PKeys{Ethernet: true}))
}

// A GPU may be far from the NIC if that serves as many GPUs as are near it.
func TestVerdictsOfDistances(t *testing.T) {
	toNIC := func(paths ...string) []record.Finding {
		node := record.Topology{GPUs: make([]record.GPU, len(paths)), NICs: []record.NIC{{Name: "mlx5_0", RDMA: true}}}
		for _, p := range paths {
			node.Paths = append(node.Paths, append(make([]string, len(paths)), p))
		}
		return NICDistances(node, nil, "", "", false)
	}
	expectVerdicts(t, "pn pn ppw pp u", toNIC("PIX", "PHB"), toNIC("PXB", "SYS"), toNIC("PIX", "PXB", "PHB"), toNIC("PHB", "SYS"),
		toNIC(record.PathUnknown))
}

func TestVerdictsOfGPUDirect(t *testing.T) {
	yes, no := new(true), new(false)
	for want, cases := range map[string][]GPUDirect{
		"p": {{Proved: yes, Module: no}, {Used: true, Staged: true}},
		"w": {{Staged: true}, {Module: yes, Registered: no, DMABuf: yes}},
		"f": {{Proved: no}, {Obstacle: CUDAFailed}, {Module: no, DMABuf: no}, {Module: yes, Registered: no, Staged: true},
			{Used: true, Staged: true, Disabled: []string{"x"}}},
		"u": {{Obstacle: NoCUDA, Module: no}, {Obstacle: PortNotOpened, Module: no}, {Module: yes}, {Module: no, Registered: yes},
			{Module: no, DMABuf: yes, Staged: true}, {Registered: no, Staged: true}},
	} {
		for _, d := range cases {
			expectVerdicts(t, want, GPUDirectRDMA(d))
		}
	}
}

// One lane is a fault, unless it has the expected rate by itself.
func TestVerdictsOfOneLane(t *testing.T) {
	against := func(want float64) []record.Finding {
		return PortRates([]Port{{State: stateActive, Layer: naming.InfiniBand, Width: 1, Gbps: 100}}, want)
	}
	expectVerdicts(t, "f p f", against(0), against(100), against(100.5))
}
