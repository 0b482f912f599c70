package judge

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

func TestStates(t *testing.T) {
	ib := func(state, phys, lid, sm int) Port {
		return Port{Device: "mlx5_0", Num: 1, Layer: "InfiniBand", State: state, Phys: phys, LID: &lid, SMLID: &sm}
	}
	eth := func(state, phys int) Port {
		return Port{Device: "mlx5_1", Num: 1, Layer: "Ethernet", State: state, Phys: phys, LID: new(0), SMLID: new(0)}
	}
	for _, c := range []struct {
		name string
		port Port
		want string
	}{
		{"up", ib(4, 5, 3, 1), "pass"},
		{"RoCE has no LID", eth(4, 5), "pass"},
		{"polling", ib(1, 2, 0, 0), "fail cable"},
		{"disabled", ib(1, 3, 0, 0), "fail enable"},
		{"the only RoCE interface switched off", eth(1, 3), "fail enable"},
		{"training", ib(1, 4, 0, 0), "fail training"},
		{"recovering", ib(4, 6, 3, 1), "fail retrains"},
		{"no subnet manager", ib(2, 5, 0, 0), "fail no subnet manager"},
		{"no subnet manager, physical state unknown", ib(2, 0, 0xffff, 0), "fail no subnet manager"},
		{"subnet manager gone wrong", ib(2, 5, 0, 7), "fail LID 7"},
		{"armed", ib(3, 5, 3, 1), "warn"},
		{"virtual function", ib(1, 5, 0xffff, 1), "fail virt_enabled"},
		{"down, link up, no subnet manager", ib(1, 5, 5, 0), "fail sminfo"},
		{"RoCE interface down", eth(1, 5), "fail interface"},
		{"physical state unknown", ib(1, 0, 0, 0), "fail the cable or the subnet manager"},
		{"nothing reported", ib(0, 0, 0, 0), "unknown"},
		{"contradiction", ib(4, 2, 3, 1), "unknown contradict"},
	} {
		expect(t, c.name, PortStates([]Port{c.port}), c.want)
		f := PortStates([]Port{c.port})[0]
		if c.port.State == 1 && c.port.Phys == 5 && c.port.Layer == "InfiniBand" && strings.Contains(f.Remedy, "replace the cable") && !strings.Contains(f.Remedy, "do not replace") {
			t.Errorf("%s blames the cable: %s", c.name, f.Remedy)
		}
	}
	// One of several RoCE interfaces may be disabled on purpose.
	expect(t, "an Ethernet port switched off", PortStates([]Port{ib(4, 5, 3, 1), eth(1, 3)}), "pass", "warn")
	// The second port of a working NIC may be left unplugged.
	a, b := ib(4, 5, 3, 1), ib(1, 2, 0, 0)
	a.PCI, b.PCI, b.Device = "0000:3b:00.0", "0000:3b:00.1", "mlx5_1"
	expect(t, "unused port", PortStates([]Port{a, b}), "pass", "warn another port of this NIC is active")
}

func TestRates(t *testing.T) {
	port := func(gbps float64, width int) Port {
		return Port{Device: "mlx5_0", Num: 1, Layer: "InfiniBand", Type: "MT4129", State: 4, Phys: 5, Gbps: gbps, Width: width}
	}
	down := port(10, 4)
	down.State = 1
	none := port(0, 0)
	expect(t, "alone", PortRates([]Port{port(400, 4)}, 0), "pass")
	expect(t, "made for less", PortRates([]Port{port(200, 2)}, 0), "pass")
	expect(t, "stale", PortRates([]Port{down}, 400), "n/a")
	expect(t, "not reported", PortRates([]Port{none}, 400), "unknown")
	expect(t, "one of four", PortRates([]Port{port(400, 4), port(400, 4), port(200, 4), port(400, 4)}, 0), "pass", "pass", "fail", "pass")
	expect(t, "one of two", PortRates([]Port{port(400, 4), port(200, 4)}, 0), "pass", "warn")
	expect(t, "one lane", PortRates([]Port{port(100, 1)}, 0), "fail lanes")
	expect(t, "lowest speed", PortRates([]Port{port(10, 4)}, 0), "fail fell back")
	expect(t, "profile", PortRates([]Port{port(200, 4)}, 400), "fail")
	unknown := port(10, 4)
	unknown.Type = ""
	expect(t, "lowest speed of an unknown card", PortRates([]Port{unknown}, 0), "warn")
	expect(t, "quarter", PortRates([]Port{port(100, 4)}, 0), "warn")
	// On RoCE the lane count is often wrong, and is ignored.
	e := port(100, 1)
	e.Layer, e.Type = "Ethernet", "MT4125"
	expect(t, "RoCE", PortRates([]Port{e}, 0), "pass")
	expect(t, "a port for storage, beside those of the profile", PortRates([]Port{port(400, 4), port(200, 2), e}, 400), "pass", "fail", "pass")
	expect(t, "no port has what the profile wants", PortRates([]Port{port(200, 4), e}, 400), "fail", "fail")
}

func TestMTU(t *testing.T) {
	p := Port{Device: "mlx5_0", Num: 1, Layer: "Ethernet", State: 4, Netdev: "eth2"}
	for mtu, want := range map[int]string{9000: "pass", 4200: "pass", 1500: "warn 1024 B: only 92.6", 0: "unknown"} {
		p.NetMTU = mtu
		expect(t, "interface MTU", MTUs([]Port{p}), want)
	}
	p.Layer, p.MTU = "InfiniBand", 2048
	expect(t, "InfiniBand 2048", MTUs([]Port{p}), "pass 98.7")
}

func TestPKeys(t *testing.T) {
	table := func(chosen int, keys ...uint16) PKeys {
		p := PKeys{Subject: "mlx5_0 port 1", Keys: map[int]uint16{}, Chosen: chosen}
		for i, k := range keys {
			p.Keys[i] = k
		}
		return p
	}
	expect(t, "default", PKeyTable(table(-1, 0xffff, 0)), "pass")
	expect(t, "limited", PKeyTable(table(-1, 0x7fff, 0)), "fail limited")
	expect(t, "second row", PKeyTable(table(-1, 0x7fff, 0x8001)), "warn NCCL_IB_PKEY=1")
	expect(t, "empty first row", PKeyTable(table(-1, 0, 0x8001)), "warn NCCL_IB_PKEY=1")
	expect(t, "index chosen", PKeyTable(table(1, 0x7fff, 0x8001)), "pass")
	expect(t, "empty", PKeyTable(table(-1)), "unknown")
	tenant := table(0, 0x7fff, 0x8012)
	for value, want := range map[string]string{"0x8012": "pass index 1", "18": "pass index 1", "0xffff": "fail limited",
		"0x8013": "fail NCCL_IB_PKEY_VALUE=0x8012", "-1": "warn NCCL_IB_PKEY=1"} {
		tenant.Value = value
		expect(t, "key "+value, PKeyTable(tenant), want)
	}
}

func onePort(c Counters) []record.Finding { return ErrorCounters([]Counters{c}) }

func TestCounters(t *testing.T) {
	c := func(before, after rdma.Counters) Counters {
		return Counters{Subject: "mlx5_0 port 1", Before: before, After: after, Interval: time.Second, Gbps: 400}
	}
	old := rdma.Counters{"link_downed": 25, "symbol_error": 3, "port_xmit_wait": 7}
	expect(t, "history", onePort(c(old, old)), "pass older counts")
	expect(t, "one reading", onePort(c(old, nil)), "unknown reboots")
	expect(t, "one clean reading", onePort(c(rdma.Counters{"link_downed": 0, "port_xmit_wait": 9}, nil)), "pass congestion")
	expect(t, "flap", onePort(c(old, rdma.Counters{"link_downed": 26})), "fail +1")
	expect(t, "symbol", onePort(c(old, rdma.Counters{"symbol_error": 4})), "warn")
	expect(t, "many symbols", onePort(c(old, rdma.Counters{"symbol_error": 4000})), "fail 1e-12")
	expect(t, "congestion", onePort(c(old, rdma.Counters{"port_xmit_wait": 70000})), "pass", "pass congestion")
	expect(t, "saturated", onePort(c(rdma.Counters{"link_downed": 255}, rdma.Counters{"link_downed": 255})), "pass", "unknown saturated")
	expect(t, "elsewhere", onePort(c(rdma.Counters{"port_rcv_remote_physical_errors": 0}, rdma.Counters{"port_rcv_remote_physical_errors": 5})), "pass", "pass elsewhere")
	roce := c(rdma.Counters{"hw_counters/packet_seq_err": 0}, rdma.Counters{"hw_counters/packet_seq_err": 5})
	expect(t, "loss", onePort(roce), "fail")
	roce.Ethernet = true
	expect(t, "loss on RoCE", onePort(roce), "warn")
	expect(t, "none", onePort(c(nil, nil)), "unknown")
}

func TestCable(t *testing.T) {
	m := Module{State: "Active", Phys: "LinkUp", Speed: "IB-NDR", Gbps: 400, Width: "4x", Enabled: []string{"NDR", "HDR"}, Cable: []string{"NDR", "HDR"}, Opcode: "0",
		Technology: "Copper cable, passive, unequalized", Temperature: new(0.0), LossOfSignal: []int{1, 0, 1, 1}}
	expect(t, "passive copper has no electronics", judgeModule(m), "pass")
	m.Technology = "850 nm VCSEL"
	expect(t, "light lost", judgeModule(m), "warn loss of signal")
	m.LossOfSignal, m.Speed, m.Gbps = nil, "IB-HDR", 200
	expect(t, "slower than both can", judgeModule(m), "fail NDR")
	m.Cable = []string{"HDR", "EDR"}
	expect(t, "cable made for it", judgeModule(m), "pass")
	m.EffectiveBER = new(1e-9)
	expect(t, "bit errors", judgeModule(m), "fail 1e-12")
	down := Module{State: "Polling", Phys: "ETH_AN_FSM_ENABLE", Opcode: "2", Advice: "Negotiation failure"}
	expect(t, "down", judgeModule(down), "fail Negotiation")
}

func TestTemperatures(t *testing.T) {
	for _, c := range []struct {
		now, limit float64
		want       record.Verdict
	}{{45, 105, record.Pass}, {101, 105, record.Warn}, {105, 105, record.Fail}, {71, 0, record.NA}, {0, 70, record.Pass}} {
		if f := Temperatures([]Sensor{{Subject: "NIC x Module0", C: c.now, CriticalC: c.limit}}, ""); f[0].Verdict != c.want {
			t.Errorf("%g of %g: %+v", c.now, c.limit, f[0])
		}
	}
}

func TestUnusedPorts(t *testing.T) {
	port := func(device, layer string, state, phys int) Port {
		return Port{Device: device, Num: 1, Layer: layer, State: state, Phys: phys}
	}
	up := []Port{
		port("mlx5_0", "InfiniBand", stateActive, physLinkUp),
		port("mlx5_1", "InfiniBand", stateActive, physLinkUp),
		port("mlx5_2", "InfiniBand", stateActive, physLinkUp),
	}
	unplugged := port("mlx5_3", "Ethernet", stateDown, physPolling)
	virtual := port("mlx5_4", "InfiniBand", stateDown, physLinkUp)
	virtual.Virtual = true
	withGUID := virtual
	withGUID.GUID = "0x1070fd0300a1b2c3"
	for _, c := range []struct {
		name  string
		ports []Port
		want  []string
	}{
		{"the only port of its type", []Port{unplugged}, []string{"warn may be unused"}},
		{"a whole type is down", []Port{unplugged, unplugged}, []string{"n/a assumed unused", "n/a assumed unused"}},
		{"disabled InfiniBand", []Port{port("mlx5_3", "InfiniBand", stateDown, physDisabled)}, []string{"n/a disabled"}},
		{"idle virtual function", []Port{virtual}, []string{"n/a assumed idle"}},
		{"virtual function with a GUID", []Port{withGUID}, []string{"fail subnet manager"}},
	} {
		expect(t, c.name, PortStates(slices.Concat(up, c.ports))[len(up):], c.want...)
	}
}

func TestHalfWidth(t *testing.T) {
	half := Port{Device: "mlx5_0", Layer: "InfiniBand", State: stateActive, Gbps: 200, Width: 2}
	judge := func(ports ...Port) []record.Finding {
		found := PortRates(ports, 0)
		HalfWidth(ports, found)
		return found
	}
	expect(t, "one port", judge(half), "warn 2 of 4 lanes")
	expect(t, "two equal ports", judge(half, half), "pass", "pass")
}

func TestLinkFlaps(t *testing.T) {
	downs := func(n uint64, cleared time.Duration) Counters {
		return Counters{Before: rdma.Counters{"link_downed": n}, Cleared: cleared}
	}
	expect(t, "reboots", ErrorCounters([]Counters{downs(9, 0), downs(9, 0), downs(9, 0)}), "unknown", "unknown", "unknown")
	expect(t, "one of three", ErrorCounters([]Counters{downs(2, 0), downs(2, 0), downs(9, 0)}), "unknown", "unknown", "warn 9 times")
	expect(t, "within a day", ErrorCounters([]Counters{downs(5, 24*time.Hour)}), "warn 24.0 h")
	expect(t, "within a month", ErrorCounters([]Counters{downs(5, 720*time.Hour)}), "unknown")
}

func TestModules(t *testing.T) {
	healthy := Module{State: "Active", Layer: "InfiniBand", Gbps: 400, Width: "4x", Enabled: []string{"NDR"}}
	power := func(lanes ...float64) []Gauge { return []Gauge{{Name: "Rx Power", Lanes: lanes, Low: -8, High: 4}} }
	for _, c := range []struct {
		name   string
		change func(*Module)
		want   string
	}{
		{"healthy", func(*Module) {}, "pass"},
		{"disabled", func(m *Module) { m.State = "Disable" }, "n/a not in use"},
		{"unplugged", func(m *Module) { m.State, m.Advice = "Disable", "Cable is unplugged." }, "warn no cable"},
		{"not active", func(m *Module) { m.State, m.Phys = "Init", "LinkUp" }, "fail subnet manager"},
		{"one lane", func(m *Module) { m.Width, m.Gbps = "1x", 100 }, "fail only one lane"},
		{"two lanes", func(m *Module) { m.Width, m.Gbps = "2x", 200 }, "warn below the expected rate"},
		{"hot", func(m *Module) { m.Temperature = new(80.0) }, "warn airflow"},
		{"a dark lane", func(m *Module) { m.Gauges = power(1, -40, 1, 1) }, "warn -40 on lane 2"},
		{"just above the BER limit", func(m *Module) { m.EffectiveBER = new(1.04e-12) }, "fail 1.04e-12 is above 1e-12"},
		{"no state", func(m *Module) { m.State = "" }, "unknown"},
	} {
		m := healthy
		c.change(&m)
		expect(t, c.name, Modules([]Module{healthy, m}, 0), "pass", c.want)
	}
}

func TestGIDs(t *testing.T) {
	gid := func(index int, addr, version string) rdma.GID {
		return rdma.GID{Index: index, Addr: netip.MustParseAddr(addr), Type: version}
	}
	const v1, v2 = "IB/RoCE v1", "RoCE v2"
	entries := []rdma.GID{gid(0, "fe80::1", v1), gid(1, "fe80::1", v2), gid(2, "::ffff:10.0.0.1", v1), gid(3, "::ffff:10.0.0.1", v2)}
	table := func(chosen int, rows ...rdma.GID) GIDs { return GIDs{Ethernet: true, Rows: rows, Chosen: chosen} }
	for _, c := range []struct {
		name  string
		table GIDs
		want  []string
	}{
		{"InfiniBand", GIDs{}, []string{"n/a"}},
		{"routable", table(-1, entries...), []string{"pass index 3"}},
		{"empty", table(-1), []string{"fail no address"}},
		{"only link-local", table(-1, entries[:2]...), []string{"warn link-local"}},
		{"only v1", table(-1, entries[2]), []string{"warn RoCE v1"}},
		{"best chosen", table(3, entries...), []string{"pass", "pass"}},
		{"link-local chosen", table(1, entries...), []string{"pass", "fail link-local"}},
		{"v1 chosen", table(2, entries...), []string{"pass", "fail RoCE v1"}},
		{"empty entry chosen", table(7, entries...), []string{"pass", "fail index 7 is empty"}},
	} {
		expect(t, c.name, GIDTable(c.table), c.want...)
	}
	ipv6 := table(-1, entries[0], entries[1], gid(2, "fd00::1", v1), gid(3, "fd00::1", v2))
	expect(t, "only IPv6", GIDTable(ipv6), "pass index 3", "warn NCCL_IB_ADDR_FAMILY=AF_INET6")
	values := map[string]string{"NCCL_IB_ADDR_FAMILY": "AF_INET6"}
	ipv6.Setting = func(v ncclenv.Checked) string { return values[v.Name()] }
	expect(t, "only IPv6, corrected", GIDTable(ipv6), "pass index 3")
	values["NCCL_IB_ADDR_RANGE"] = "fd01::/64"
	expect(t, "range without an address", GIDTable(ipv6), "pass index 3", "warn NCCL_IB_GID_INDEX=3")
	shifted := gid(5, "::ffff:10.0.0.2", v2)
	expect(t, "equal", GIDAgreement([]GIDs{table(-1, entries...), table(-1, entries...)}), "pass index 3")
	expect(t, "different", GIDAgreement([]GIDs{table(-1, entries...), table(-1, shifted)}), "warn differs")
	expect(t, "different, with an index set", GIDAgreement([]GIDs{table(3, entries...), table(3, shifted)}), "fail unset")
}

func TestSubnet(t *testing.T) {
	host := func(name string, lid int) LinkEnd {
		return LinkEnd{From: name, To: "leaf", LID: lid, Port: 1, Width: 4, Gbps: 106.25, State: "Active", Phys: "LinkUp"}
	}
	for _, c := range []struct {
		name   string
		change func(*LinkEnd)
		want   []string
	}{
		{"healthy", func(*LinkEnd) {}, []string{"pass 4X NDR, 400 Gb/s"}},
		{"down", func(l *LinkEnd) { l.Width = 0 }, []string{"fail cable"}},
		{"disabled", func(l *LinkEnd) { l.Width, l.Phys = 0, "Disabled" }, []string{"n/a"}},
		{"not configured", func(l *LinkEnd) { l.State = "Initialize" }, []string{"fail subnet manager"}},
		{"slower", func(l *LinkEnd) { l.Gbps = 53.125 }, []string{"fail 200 Gb/s"}},
		{"unknown speed", func(l *LinkEnd) { l.Gbps = 0 }, []string{"unknown"}},
		{"could be faster", func(l *LinkEnd) { l.Could = "Could be 212.5 Gbps" }, []string{"warn"}},
		{"empty switch port", func(l *LinkEnd) { l.Switch, l.To, l.Width = true, "", 0 }, nil},
		{"shared port", func(l *LinkEnd) { l.LID = 1 }, []string{"pass", "pass shown as 2 devices"}},
	} {
		l := host("c", 3)
		c.change(&l)
		expect(t, c.name, Subnet([]LinkEnd{host("a", 1), host("b", 2), l})[2:], c.want...)
	}
	guids := map[string]string{"mlx5_0": "0xa1", "mlx5_1": "0xa1", "mlx5_2": "0x00", "mlx5_3": "0x00"}
	expect(t, "Socket Direct", SharedPorts(guids, ""), "pass 2 devices")
}

// The numbers are those of sysfs. States: 1 down, 2 init, 3 armed, 4 and 5 active. Physical states: 1 sleep, 2 polling,
// 3 disabled, 4 training, 5 link up, 6 error recovery, 7 test.
func TestCauseOfEachPortState(t *testing.T) {
	of := func(p Port) []record.Finding { return DataPortStates([]Port{p}) }
	ib := func(state, phys int) []record.Finding {
		return of(Port{Layer: naming.InfiniBand, State: state, Phys: phys})
	}
	roce := func(state, phys int) []record.Finding {
		return of(Port{Layer: naming.Ethernet, State: state, Phys: phys, Netdev: "eth2", LID: new(0), SMLID: new(0)})
	}
	linked := func(state, lid, manager int) []record.Finding {
		return of(Port{Node: "a", Device: "mlx5_2", Num: 1, PCI: "n2", Type: "MT4129", State: state, Phys: 5, LID: &lid, SMLID: &manager})
	}
	checkRules(t, "rdma-port-state", []ruleCase{
		{"active", ib(4, 5), "pass: ACTIVE, LinkUp, ACTIVE"},
		{"active without detail", ib(5, 0), "pass: ACTIVE_DEFER, !unknown"},
		{"nothing is reported", roce(0, 0), "unknown"},
		{"only the link is", ib(0, 5), "unknown: unknown, LinkUp"},
		{"undefined states", ib(6, 8), "unknown: 6, 8"},
		{"a negative state", ib(-1, 5), "unknown: -1"},
		{"active and asleep", ib(4, 1), "unknown: contradict"},
		{"active and training", ib(4, 4), "unknown: contradict"},
		{"active and in a test", ib(4, 7), "unknown"},
		{"active and recovering", ib(4, 6), "fail: retrains"},
		{"asleep", ib(1, 1), "fail: sleep"},
		{"polling", ib(0, 2), "fail: partner"},
		{"disabled", ib(1, 3), "fail: ibportstate"},
		{"training", ib(1, 4), "fail: speeds"},
		{"down without detail", ib(1, 0), "fail: ibstat"},
		{"no subnet manager", ib(2, 0), "fail: opensm"},
		{"its LID is 0", linked(2, 7, 0), "fail: opensm"},
		{"a subnet manager that stopped", linked(2, 7, 1), "fail: LID 1, sweeps"},
		{"armed", linked(3, 7, 1), "warn: minute"},
		{"a virtual port without a LID", linked(1, 0, 0), "fail: virt_enabled"},
		{"with the permissive LID", linked(1, 0xffff, 0), "fail: virt_enabled"},
		{"with a subnet manager", linked(1, 7, 1), "fail: virt_enabled"},
		{"a LID, but no subnet manager", linked(1, 7, 0), "fail: sminfo"},
		{"unknown LIDs", ib(1, 5), "fail: sminfo"},
		{"RoCE is active", roce(4, 5), "pass"},
		{"RoCE is disabled", roce(1, 3), "fail: carrier, set eth2 up"},
		{"RoCE is down without detail", of(Port{Layer: naming.Ethernet, State: 1}), "fail: carrier, !ip link"},
		{"RoCE has only a link", roce(1, 5), "fail: set eth2 up, VLAN"},
	})
	for state, want := range []string{"", "DOWN", "INIT", "ARMED", "ACTIVE"} {
		if got := ib(state, 5)[0].State; got != want {
			t.Errorf("state %d is %q, want %q", state, got, want)
		}
	}
	expectPart(t, linked(4, 7, 1), "a", "mlx5_2 port 1", record.Device{Name: "mlx5_2", Port: 1, PCI: "n2"})
	expectEvidence(t, linked(2, 7, 1), "state=INIT", "phys_state=LinkUp", "lid=7", "sm_lid=1", "MT4129")
	expectEvidence(t, roce(1, 0), "state=DOWN")
}

func TestDataPortsThatMayBeUncabled(t *testing.T) {
	of := func(ports ...Port) []record.Finding { return DataPortStates(ports) }
	up, down := Port{State: stateActive}, Port{State: stateDown, Phys: physPolling}
	checkRules(t, "rdma-port-state", []ruleCase{
		{"half", of(down, up), "fail: NCCL_IB_HCA | pass"},
		{"less than half", of(down, up, up), "fail: !NCCL_IB_HCA | pass | pass"},
		{"all", of(down, down), "fail: NCCL_IB_DISABLE=1 | fail"},
		{"an idle function has cables", of(down, Port{State: stateDown, Idle: true}), "fail: !NCCL_IB_DISABLE | fail: !NCCL_IB_HCA, !seated"},
		{"an initializing port has a cable", of(down, Port{State: stateInit}), "fail: NCCL_IB_HCA, !NCCL_IB_DISABLE | fail: !NCCL_IB_HCA"},
		{"so has an armed one", of(down, Port{State: stateArmed}), "fail: NCCL_IB_HCA, !NCCL_IB_DISABLE | warn"},
		{"and one with a link", of(down, Port{State: stateDown, Phys: physLinkUp}), "fail: NCCL_IB_HCA, !NCCL_IB_DISABLE | fail"},
		{"an unknown state", of(Port{}, up), "unknown: !NCCL_IB_HCA | pass"},
	})
}

func TestPortsThatMayBeDownOnPurpose(t *testing.T) {
	const ib, roce = naming.InfiniBand, naming.Ethernet
	up := Port{Node: "a", Device: "up", Layer: ib, State: stateActive, Phys: physLinkUp}
	down := func(layer string, phys int) Port {
		return Port{Node: "a", Device: "down", Layer: layer, State: stateDown, Phys: phys}
	}
	first := func(ports ...Port) []record.Finding { return PortStates(ports)[:1] }
	at := func(pci string, p Port) Port { return changed(p, func(p *Port) { p.PCI = pci }) }
	card := func(p Port) Port { return changed(p, func(p *Port) { p.Card = "card" }) }
	remote := func(p Port) Port { return changed(p, func(p *Port) { p.Node = "b" }) }
	storage := func(p Port) Port { return changed(p, func(p *Port) { p.Type = "MT4123" }) }
	virtual := func(guid string, p Port) Port { return changed(p, func(p *Port) { p.Virtual, p.GUID = true, guid }) }
	state := func(state int, p Port) Port { return changed(p, func(p *Port) { p.State = state }) }
	upRoCE := changed(up, func(p *Port) { p.Layer = roce })
	disabled, manager := down(ib, physDisabled), changed(up, func(p *Port) { p.Switches = true })
	polling, linked, spare := down(ib, physPolling), down(ib, physLinkUp), storage(down(ib, physPolling))
	checkRules(t, "rdma-port-state", []ruleCase{
		{"beside another NIC", first(polling, up), "fail"},
		{"disabled", first(down(ib, physDisabled), up), "n/a"},
		{"disabled, and 75 % are up", first(disabled, up, up, up), "n/a"},
		{"disabled, and 80 % are up", first(disabled, up, up, up, up), "fail: cable"},
		{"two disabled beside eight that work", first(disabled, disabled, up, up, up, up, up, up, up, up), "n/a"},
		{"one disabled beside eight", first(disabled, up, up, up, up, up, up, up, up), "fail: cable"},
		{"two disabled beside seven", first(disabled, disabled, up, up, up, up, up, up, up), "fail: cable"},
		{"80 % are up, also a port of its NIC", first(at("3b:00.1", disabled), at("3b:00.0", up), up, up, up), "fail"},
		{"disabled, and only NVSwitch ports work", first(disabled, manager, manager, manager, manager), "fail"},
		{"which do not count for its type", first(disabled, up, manager, manager, manager, manager), "n/a"},
		{"nor make a type unused", first(spare, spare, manager, manager, manager, manager), "fail"},
		{"two disabled storage ports", first(storage(disabled), storage(disabled), up, up), "n/a"},
		{"more disabled ports than management ports", first(disabled, disabled, disabled, upRoCE, upRoCE), "warn: cable"},
		{"disabled, and nothing works on its node", first(down(ib, physDisabled), remote(up)), "fail"},
		{"InfiniBand without detail", first(down(ib, physUnknown), up), "fail"},
		{"disabled RoCE", first(down(roce, physDisabled), upRoCE, upRoCE, upRoCE, upRoCE), "warn"},
		{"polling RoCE", first(down(roce, physPolling), upRoCE), "fail"},
		{"RoCE without detail, and 75 % are up", first(down(roce, physUnknown), upRoCE, upRoCE, upRoCE, remote(upRoCE), up), "warn"},
		{"80 % are up", first(down(roce, physUnknown), upRoCE, upRoCE, upRoCE, upRoCE), "fail"},

		{"a second port", first(changed(polling, func(p *Port) { p.Device, p.Num = "up", 2 }), up, up, up, up), "warn: another port"},
		{"a second reading of one port", first(changed(polling, func(p *Port) { p.Device = "up" }), up), "fail"},
		{"a second function", first(at("3b:00.1", polling), at("3b:00.0", up)), "warn"},
		{"another slot", first(at("3b:01.0", polling), at("3b:00.0", up)), "fail"},
		{"an address without a function", first(at("3b:01", polling), at("3b:00", up)), "fail"},
		{"the same slot of another node", first(at("3b:00.1", polling), remote(at("3b:00.0", up))), "fail"},
		{"the same card, and 75 % are up", first(card(polling), card(up), up, up), "warn"},
		{"the same card, and 80 % are up", first(card(polling), card(up), up, up, up), "fail"},
		{"a second port with a link", first(card(linked), card(up)), "fail"},
		{"a second port of unknown state", first(card(Port{Node: "a"}), card(up)), "unknown"},
		{"an active port does not excuse itself", first(state(stateActive, down(ib, physErrorRecovery))), "fail"},

		{"the only one of its type", first(spare, up, up), "warn: only port"},
		{"which warns already", first(down(roce, physDisabled), up, up), "warn: !only port"},
		{"two of an unused type", first(spare, spare, up, up, up), "n/a: unused"},
		{"as many as are up", first(spare, spare, up, up, remote(up)), "fail"},
		{"the type is used on another node", first(spare, up, up, remote(storage(up))), "fail"},
		{"it has a link", first(storage(linked), up, up), "fail"},
		{"its state is unknown", first(Port{Node: "a", Layer: roce}, down(roce, physDisabled), up, up, up), "unknown"},
		{"unused Ethernet", first(down(roce, physDisabled), down(roce, physDisabled), up, up, up), "n/a"},
		{"Ethernet does not excuse InfiniBand", first(polling, upRoCE, upRoCE), "fail"},

		{"a virtual function without a GUID", first(virtual("0x0000", linked), up), "n/a: virtual"},
		{"without a link", first(virtual("0x12", polling), up), "n/a"},
		{"with both", first(virtual("0x12", linked), up), "fail"},
		{"with both on Ethernet", first(virtual("0x12", down(roce, physLinkUp)), upRoCE), "n/a"},
		{"one that initializes", first(virtual("", state(stateInit, linked)), up), "fail"},
		{"no physical port of its network works", first(virtual("", linked), virtual("", up), polling, upRoCE, remote(up)), "fail"},
	})
}
