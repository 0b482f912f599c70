package judge

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// verdictsAt gives the expected verdict for values on both sides of each threshold of a rule.
type verdictsAt map[float64]record.Verdict

// A thresholdCase is a rule as a function of one value.
type thresholdCase struct {
	name  string
	judge func(x float64) []record.Finding
	want  verdictsAt
}

func checkThresholds(t *testing.T, cases []thresholdCase) {
	t.Helper()
	for _, c := range cases {
		for x, want := range c.want {
			if found := c.judge(x); worstVerdict(found) != want {
				t.Errorf("%s %g: %s, want %s", c.name, x, worstVerdict(found), want)
			}
		}
	}
}

// failsAbove and warnsAbove describe the rule for a count.
func failsAbove(n float64, within record.Verdict) verdictsAt {
	return verdictsAt{n: within, n + 1: record.Fail}
}
func warnsAbove(n float64) verdictsAt { return verdictsAt{n: record.Pass, n + 1: record.Warn} }

func TestThresholdsOfRisingCounters(t *testing.T) {
	rise := func(id, counter string, gbps float64, interval time.Duration) func(float64) []record.Finding {
		return func(add float64) []record.Finding {
			c := Counters{ID: id, Gbps: gbps, Interval: interval}
			c.Before, c.After = rdma.Counters{counter: 0}, rdma.Counters{counter: uint64(add)}
			return ErrorCounters([]Counters{c})
		}
	}
	const long, short = 1001 * time.Second, 2 * time.Second // in the former, 400 Gb/s are 400.4e12 bits
	checkThresholds(t, []thresholdCase{
		{"corrupt packets", rise("", "port_rcv_errors", 400, long), failsAbove(400, record.Warn)},
		{"corrupt frames", rise("", "rx_crc_errors_phy", 100, long), failsAbove(100, record.Warn)},
		{"corrupt packets at an unknown rate", rise("", "port_rcv_errors", 0, long), failsAbove(0, record.Pass)},
		{"symbol errors", rise("", "symbol_error", 400, long), failsAbove(400, record.Warn)},
		{"symbol errors in a short test", rise("", "symbol_error", 400, short), failsAbove(9, record.Warn)},
		{"symbol errors at an unknown rate", rise("", "symbol_error", 0, long), verdictsAt{60_000: record.Warn}},
		{"PCIe replays", rise(findingid.GPUPCIeReplays, pcieReplays, 512, long), warnsAbove(513)},
		{"PCIe replays in less than a minute", rise(findingid.GPUPCIeReplays, pcieReplays, 512, short), warnsAbove(31)},
		{"corrected PCIe errors at an unknown rate", rise(findingid.PCIeAER, aerCorrected, 0, short), warnsAbove(62)},
		{"corrected ECC errors", rise(findingid.GPUMemory, eccCorrected, 0, 3*time.Minute), warnsAbove(30)},
		{"corrected ECC errors in less than a minute", rise(findingid.GPUMemory, eccCorrected, 0, short), warnsAbove(10)},
		{"NVLink CRC errors", rise(findingid.GPUNVLinkErrors, "link 3 crc_data", 0, short), failsAbove(200, record.Warn)},
	})
}

func TestThresholdsOfOldCounts(t *testing.T) {
	among := func(like Counters, counter string, others ...uint64) func(float64) []record.Finding {
		return func(count float64) []record.Finding {
			var all []Counters
			for _, n := range append([]uint64{uint64(count)}, others...) {
				like.Before, like.After = rdma.Counters{counter: n}, rdma.Counters{counter: n}
				all = append(all, like)
			}
			return ErrorCounters(all)
		}
	}
	aer := Counters{ID: findingid.PCIeAER}
	checkThresholds(t, []thresholdCase{
		{"symbol errors", among(Counters{}, "symbol_error", 10, 30, 50), warnsAbove(2*30 + 99)},
		{"symbol errors beside one port", among(Counters{}, "symbol_error", 10), warnsAbove(2*10 + 99)},
		{"link flaps", among(Counters{}, "link_downed", 2, 3, 4), warnsAbove(2*3 + 4)},
		{"link flaps in an hour", among(Counters{Cleared: time.Hour}, "link_downed"), warnsAbove(4)},
		{"link flaps in two days", among(Counters{Cleared: 48 * time.Hour}, "link_downed"), warnsAbove(8)},
		{"uncorrected PCIe errors", among(aer, aerNonFatal, 1, 1), warnsAbove(2)},
		{"fatal PCIe errors", among(aer, aerFatal), failsAbove(0, record.Pass)},
	})
}

func setNumber[T int | int64 | uint64 | float64](field **T, x float64) { *field = new(T(x)) }

func TestThresholdsOfGPUs(t *testing.T) {
	gpu := func(rule func([]record.GPU, Origin, string) []record.Finding, set func(*record.GPU, float64)) func(float64) []record.Finding {
		return func(x float64) []record.Finding {
			g := record.GPU{Name: "NVIDIA H100 80GB HBM3"}
			set(&g, x)
			return rule([]record.GPU{g}, "", "")
		}
	}
	clock := func(g *record.GPU, mhz, busy float64) {
		setNumber(&g.ClockMaxMHz, 2000)
		setNumber(&g.ClockMHz, mhz)
		setNumber(&g.UtilisationPct, busy)
	}
	links := func(up int, firstGBps float64) func(*record.GPU) {
		return func(g *record.GPU) {
			for i := range 18 {
				g.NVLinks = append(g.NVLinks, record.NVLink{Link: i, Up: new(i < up), GBps: new(26.562)})
			}
			g.NVLinks[0].GBps = &firstGBps
		}
	}
	nvlinks := func(gpus []record.GPU, from Origin, node string) []record.Finding {
		return NVLinks(gpus, from, node, nil)
	}
	checkThresholds(t, []thresholdCase{
		{"uncorrected ECC errors", gpu(GPUMemory, func(g *record.GPU, x float64) { setNumber(&g.ECCUncorrected, x) }), failsAbove(0, record.Pass)},
		{"remapped rows", gpu(GPUMemory, func(g *record.GPU, x float64) { setNumber(&g.RemappedRows, x) }),
			verdictsAt{10: record.Pass, 11: record.Warn, 512: record.Warn, 513: record.Fail}},
		{"retired pages", gpu(GPUMemory, func(g *record.GPU, x float64) { setNumber(&g.RetiredPages, x) }), failsAbove(59, record.Pass)},
		{"temperature", gpu(GPULoad, func(g *record.GPU, x float64) { setNumber(&g.TemperatureC, x) }), warnsAbove(84)},
		{"clock", gpu(GPULoad, func(g *record.GPU, x float64) { clock(g, x, 100) }), verdictsAt{1499: record.Warn, 1500: record.Pass}},
		{"utilization", gpu(GPULoad, func(g *record.GPU, x float64) { clock(g, 1000, x) }), verdictsAt{49: record.NA, 50: record.Warn}},
		{"power limit", gpu(GPULoad, func(g *record.GPU, x float64) { g.PowerLimitW, g.PowerLimitDefaultW = &x, new(700.0) }),
			verdictsAt{664: record.Warn, 666: record.Pass}},
		{"unreadable values", gpu(GPUFaults, func(g *record.GPU, x float64) { g.Unreadable = int(x) }),
			verdictsAt{0: record.NA, 1: record.Warn, 2: record.Fail}},
		{"NVLinks", gpu(nvlinks, func(g *record.GPU, x float64) { links(int(x), 26.562)(g) }), verdictsAt{17: record.Fail, 18: record.Pass}},
		{"rate of an NVLink", gpu(nvlinks, func(g *record.GPU, x float64) { links(18, x)(g) }), verdictsAt{24.6: record.Fail, 24.8: record.Pass}},
		{"GPUs", func(x float64) []record.Finding {
			return GPUs(slices.Repeat([]record.GPU{{Name: "H100"}}, int(x)), "", "")
		},
			verdictsAt{0: record.NA, 1: record.Pass, 2: record.Pass, 3: record.Warn, 4: record.Pass, 6: record.Pass, 7: record.Warn, 8: record.Pass}},
	})
}

func TestThresholdsOfHostAndPCIe(t *testing.T) {
	nic := func(rule func([]PCI) []record.Finding, set func(*PCI, float64)) func(float64) []record.Finding {
		return func(x float64) []record.Finding {
			d := PCI{Addr: "0000:18:00.0", Kind: NIC, Speed: 32, MaxSpeed: 32, Width: 16, MaxWidth: 16, Payload: 256, MaxPayload: 512, ReadReq: 512}
			set(&d, x)
			return rule([]PCI{d})
		}
	}
	gen4 := hardware.PCIeGbps(16, 16)
	declared := func(portGbps float64) []record.Finding {
		return DeclaredLinks([]DeclaredLink{{Kind: NIC, Speed: 16, Width: 16, PortGbps: portGbps}}, "", "")
	}
	checkThresholds(t, []thresholdCase{
		{"locked memory", func(x float64) []record.Finding { return MemlockLimit(Memlock{Bytes: int64(x), Needed: true}) },
			verdictsAt{-1: record.Pass, 0: record.Fail, 512<<20 - 1: record.Fail, 512 << 20: record.Warn, 64<<30 - 1: record.Warn,
				64 << 30: record.Pass}},
		{"shared memory", func(x float64) []record.Finding { return []record.Finding{SharedMemory(int64(x), "", "", "")} },
			verdictsAt{1<<30 - 1: record.Warn, 1 << 30: record.Pass}},
		{"link speed", nic(PCIeLinks, func(d *PCI, x float64) { d.Speed = x }), verdictsAt{0: record.Unknown, 31.6: record.Fail, 31.7: record.Pass}},
		{"link width", nic(PCIeLinks, func(d *PCI, x float64) { d.Width = int(x) }),
			verdictsAt{0: record.Unknown, 1: record.Fail, 15: record.Fail, 16: record.Pass}},
		{"payload", nic(PCIeTransfers, func(d *PCI, x float64) { d.Payload = int(x) }), verdictsAt{0: record.Unknown, 255: record.Warn, 256: record.Pass}},
		{"largest payload", nic(PCIeTransfers, func(d *PCI, x float64) { d.Payload, d.MaxPayload = 128, int(x) }), warnsAbove(255)},
		{"read request", nic(PCIeTransfers, func(d *PCI, x float64) { d.ReadReq = int(x) }),
			verdictsAt{0: record.Unknown, 511: record.Warn, 512: record.Pass}},
		{"port behind a declared link", declared,
			verdictsAt{0: record.Unknown, gen4: record.Pass, gen4 + 1: record.Warn, 2*gen4 - 1: record.Warn, 2 * gen4: record.Fail}},
		{"trial at 50 GB/s", func(x float64) []record.Finding { return Trials([]Trial{{GBps: x, LineRate: 50}}, "", "") },
			verdictsAt{50.9: record.NA, 51.1: record.Fail}},
		{"repeated trial", func(x float64) []record.Finding { return Trials([]Trial{{GBps: 40}, {GBps: x}}, "", "") },
			verdictsAt{37.9: record.Unknown, 38.1: record.Pass, 41.9: record.Pass, 42.1: record.Unknown}},
	})
}

func TestThresholdsOfPorts(t *testing.T) {
	rates := func(kind string, want float64, gbps ...float64) []record.Finding {
		var ports []Port
		for i, g := range gbps {
			ports = append(ports, Port{Device: fmt.Sprint("mlx5_", i), Num: 1, Type: kind, State: stateActive, Layer: naming.InfiniBand, Width: 4, Gbps: g})
		}
		return PortRates(ports, want)
	}
	mtu := func(layer string, set func(*Port, int)) func(float64) []record.Finding {
		return func(x float64) []record.Finding {
			p := Port{State: stateActive, Layer: layer}
			set(&p, int(x))
			return MTUs([]Port{p})
		}
	}
	module := func(set func(*Module, float64)) func(float64) []record.Finding {
		return func(x float64) []record.Finding {
			m := Module{State: "Active", Phys: "LinkUp", Layer: naming.InfiniBand, Gbps: 400, Width: "4x", Enabled: []string{"NDR"}}
			set(&m, x)
			return judgeModule(m)
		}
	}
	ber := verdictsAt{1e-15: record.Pass, 1.05e-15: record.Warn, 1e-12: record.Warn, 1.05e-12: record.Fail}
	checkThresholds(t, []thresholdCase{
		{"rate against 400 Gb/s", func(x float64) []record.Finding { return rates("MT4129", 400, x) }, verdictsAt{395: record.Fail, 397: record.Pass}},
		{"rate beside two ports", func(x float64) []record.Finding { return rates("MT4129", 0, x, 400, 400) },
			verdictsAt{395: record.Fail, 397: record.Pass}},
		{"rate beside one port", func(x float64) []record.Finding { return rates("MT4129", 0, x, 400) }, verdictsAt{395: record.Warn, 397: record.Pass}},
		{"rate of a ConnectX-7", func(x float64) []record.Finding { return rates("MT4129", 0, x) },
			verdictsAt{0: record.Unknown, 10: record.Fail, 11: record.Warn, 102: record.Warn, 103: record.Pass}},
		{"rate of an unknown type", func(x float64) []record.Finding { return rates("", 0, x) }, verdictsAt{10: record.Warn, 11: record.Pass}},
		{"InfiniBand MTU", mtu(naming.InfiniBand, func(p *Port, x int) { p.MTU = x }),
			verdictsAt{0: record.Unknown, 1024: record.Warn, 2048: record.Pass, 4096: record.Pass}},
		{"largest MTU", mtu(naming.Ethernet, func(p *Port, x int) { p.MTU, p.MaxMTU = 2048, x }), warnsAbove(2048)},
		{"interface MTU", mtu(naming.Ethernet, func(p *Port, x int) { p.NetMTU = x }), verdictsAt{4153: record.Warn, 4154: record.Pass}},
		{"effective BER", module(func(m *Module, x float64) { m.EffectiveBER = &x }), ber},
		{"symbol BER", module(func(m *Module, x float64) { m.SymbolBER = &x }), ber},
		{"module temperature", module(func(m *Module, x float64) { m.Temperature = &x }), warnsAbove(75)},
		{"module rate", module(func(m *Module, x float64) { m.Gbps = x }), verdictsAt{0: record.Pass, 395: record.Fail, 397: record.Pass}},
		{"rate of two lanes", module(func(m *Module, x float64) { m.Gbps, m.Width = x, "2x" }), verdictsAt{197: record.Fail, 199: record.Pass}},
		{"gauge", module(func(m *Module, x float64) { m.Gauges = []Gauge{{Lanes: []float64{0, 0, 0, x}, Low: -8, High: 4}} }),
			verdictsAt{-8.1: record.Warn, -8: record.Pass, 4: record.Pass, 4.1: record.Warn}},
		{"sensor", func(x float64) []record.Finding { return Temperatures([]Sensor{{C: x, CriticalC: 105}}, "") },
			verdictsAt{99.9: record.Pass, 100: record.Warn, 104.9: record.Warn, 105: record.Fail}},
	})
}

func TestFlappingInAFabric(t *testing.T) {
	for _, c := range []struct {
		n     uint64
		downs []uint64
		ports int
		want  bool
	}{
		{4, []uint64{4}, 8, false}, {5, []uint64{5}, 8, true}, {5, []uint64{5}, 2, false}, {5, []uint64{5}, 3, true},
		{9, []uint64{9, 9}, 8, true}, {9, []uint64{8, 9, 10}, 8, false}, {9, []uint64{7, 9, 9, 11}, 16, true}, // a cable has two ends
		{8, []uint64{2, 2, 2, 2, 8}, 8, false}, {9, []uint64{2, 2, 2, 2, 9}, 8, true}, {8, []uint64{2, 2, 2, 8}, 8, true},
	} {
		if got := isFlapping(c.n, c.downs, c.ports); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

func TestScopeOfFabricReadings(t *testing.T) {
	reading := func(devices int) indexedReading {
		return indexReading(FabricReading{Devices: devices, HasSummary: true})
	}
	for devices, want := range map[[2]int]bool{{4, 5}: true, {3, 5}: false, {90, 100}: true, {89, 100}: false, {100, 89}: false} {
		if reading(devices[0]).hasScopeOf(reading(devices[1])) != want {
			t.Errorf("readings of %d devices: the same scope is %t", devices, !want)
		}
	}
}
