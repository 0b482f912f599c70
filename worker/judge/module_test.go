package judge

import (
	"strings"
	"testing"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

func TestRatesOfNamedSpeeds(t *testing.T) {
	for name, want := range map[string]float64{
		"SDR": 10, "DDR": 20, "QDR": 40, "FDR10": 40, "FDR": 56, "EDR": 100, "hdr": 200, "NDR": 400, "XDR": 800,
		"400G_4X": 400, "25GbE": 25, "1G": 1, "99999G": 99999, "100000G": 0, "-1G": 0, "NaNG": 0, "100": 0, "GDR": 0, "": 0,
	} {
		if got := parseSpeed(name); got != want {
			t.Errorf("%q: %g Gb/s, want %g", name, got, want)
		}
	}
	if name, gbps := fastestSpeed([]string{"25G", "100G_2X", "100G_4X", "50G"}); name != "100G_2X" || gbps != 100 {
		t.Errorf("the fastest is %s with %g Gb/s, want the first with 100", name, gbps)
	}
}

// opticalModule returns a healthy link of 400 Gb/s with changes.
func opticalModule(changes ...func(*Module)) Module {
	m := Module{Node: "a", Subject: "port", State: "Active", Phys: "LinkUp", Layer: naming.InfiniBand, Gbps: 400, Width: "4x",
		Technology: "850 nm VCSEL"}
	for _, change := range changes {
		change(&m)
	}
	return m
}

func moduleState(state, phys string) func(*Module) {
	return func(m *Module) { m.State, m.Phys = state, phys }
}
func moduleRate(gbps float64, width string) func(*Module) {
	return func(m *Module) { m.Gbps, m.Width = gbps, width }
}
func moduleStatus(opcode, advice string) func(*Module) {
	return func(m *Module) { m.Opcode, m.Advice = opcode, advice }
}
func moduleOnEthernet(m *Module) { m.Layer = naming.Ethernet }

func moduleSpeeds(enabled, cable string) func(*Module) {
	return func(m *Module) { m.Enabled, m.Cable = strings.Fields(enabled), strings.Fields(cable) }
}

func TestLinkOfAModule(t *testing.T) {
	of := func(changes ...func(*Module)) []record.Finding { return judgeModule(opticalModule(changes...)) }
	state, rate, status, speeds := moduleState, moduleRate, moduleStatus, moduleSpeeds
	ber := func(m *Module) { m.EffectiveBER, m.SymbolBER = new(3e-14), new(2e-9) }
	checkRules(t, "rdma-module", []ruleCase{
		{"healthy", of(status("0", "No issue was observed")), "pass: Active, LinkUp, 4x"},
		{"only the state", of(state("Active", "")), "pass: Active"},
		{"only the physical state", of(state("", "LinkUp")), "pass: LinkUp"},
		{"an active port is not disabled", of(state("Active", "Disabled")), "pass"},
		{"no state", of(state("", ""), func(m *Module) { m.Temperature = new(90.0) }), "unknown: !90"},
		{"only error rates", of(state("", ""), ber), "fail: no link state, effective, 3e-14, 1e-15, symbol, 2e-09, 1e-12"},
		{"only gauges", of(state("", ""), func(m *Module) { m.Gauges = []Gauge{{}} }), "pass"},
		{"down", of(state("Polling", ""), ber), "fail: not up, seated"},
		{"physically down", of(state("", "Polling"), ber), "fail: not up"},
		{"the rate of such a link is stale", of(state("Down", ""), rate(10, "1x")), "fail: !lane"},
		{"not activated", of(state("Init", "LinkUp")), "fail: subnet manager"},
		{"disabled", of(state("Disable", ""), status("1", "Port is closed")), "warn: administrator, !closed"},
		{"disabled without a cable", of(state("", "Disabled"), status("1024", "Cable is unplugged")), "warn: plug in"},
		{"enabled without a cable", of(state("Down", ""), status("", "Cable is unplugged")), "fail"},
		{"an opcode while up", of(status("15", "")), "warn: 15, reseat"},
		{"an opcode while down is the cause", of(state("Down", ""), status("2", "Check FEC")), "fail: FEC, not up, FEC, !seated"},
		{"a bad signal", of(status("0", "Bad signal integrity.")), "warn: signal, reseat"},
		{"it is not a cause without an opcode", of(state("Init", "LinkUp"), status("0", "Bad signal")), "fail: subnet manager"},

		{"99 % of the enabled speed", of(speeds("NDR", ""), rate(396, "4x")), "pass"},
		{"slower than the port", of(speeds("HDR NDR EDR", ""), rate(200, "4x")), "fail: NDR, NDR, !both"},
		{"slower than port and cable", of(speeds("NDR HDR", "XDR HDR"), rate(100, "4x")), "fail: HDR, both, HDR"},
		{"as fast as the cable", of(speeds("NDR HDR", "HDR"), rate(200, "4x")), "pass"},
		{"no common speed", of(speeds("FDR", "FDR10"), rate(40, "4x")), "pass"},
		{"slower on Ethernet", of(moduleOnEthernet, speeds("10G", "10G"), rate(1, "1x")), "warn: 10G, both"},
		{"99 % of a split cable", of(speeds("NDR", ""), rate(198, "2x")), "pass"},
		{"one lane", of(rate(100, "1x")), "fail: lane"},
	})
	expectPart(t, of(), "a", "port", record.Device{})
	expectEvidence(t, of(ber, status("15", "")), "Active", "VCSEL", "15", "3e-14", "2e-09")
	expectEvidence(t, of(ber, state("", ""), func(m *Module) { m.Technology = "" }), "not reported", "3e-14", "2e-09")
}

func TestElectronicsOfAModule(t *testing.T) {
	of := func(changes ...func(*Module)) []record.Finding { return judgeModule(opticalModule(changes...)) }
	kind := func(technology string) func(*Module) { return func(m *Module) { m.Technology = technology } }
	gauge := func(name string, lanes ...float64) func(*Module) {
		return func(m *Module) { m.Gauges = append(m.Gauges, Gauge{Name: name, Lanes: lanes, Low: -8, High: 70}) }
	}
	hot := func(m *Module) { m.Temperature = new(76.0) }
	dark := func(m *Module) { m.LossOfSignal = []int{0, 1, 0, 1} }
	checkRules(t, "rdma-module", []ruleCase{
		{"hot and dark", of(hot, dark), "warn: 76, lane 2, 4, airflow"},
		{"dark, and not known to be up", of(dark, moduleState("", ""), gauge("Rx", 0)), "fail: lane 2"},
		{"copper has no electronics", of(hot, dark, kind("Copper cable")), "pass"},
		{"nor has a passive cable", of(hot, dark, kind("Passive")), "pass"},
		{"an unknown cable may be copper", of(hot, dark, kind("")), "warn: 76, !lane"},
		{"a weak lane", of(gauge("Tx", 0), gauge("Rx", 0, -9)), "warn: Rx, -9, lane 2, -8, 70, reseat, !Tx"},
		{"unused lanes may be dark", of(gauge("Rx", 0, 0, -40, -40), moduleRate(200, "2x")), "pass"},
		{"but no used one", of(gauge("Rx", 0, -40, -40, -40), moduleRate(200, "2x")), "warn"},
		{"one lane is used", of(gauge("Rx", 0, -40), moduleRate(25, "1x"), moduleOnEthernet), "pass"},
		{"an unknown width", of(gauge("Rx", 0, -40), moduleRate(200, "")), "warn"},
		{"a disabled port is dark", of(gauge("Rx", -40), moduleState("Disable", "")), "warn: !Rx"},
		{"above its own limit", of(gauge("Temperature", 75)), "warn: 75, 70, airflow, !lane"},
		{"heat is reported once", of(hot, gauge("Temperature", 76), gauge("Bias", 80)), "warn: Bias, 80, 76, !Temperature"},
	})
	sensor := func(c, critical float64) []record.Finding {
		return Temperatures([]Sensor{{Subject: "NIC", Device: record.Device{PCI: "n2"}, C: c, CriticalC: critical}}, "a")
	}
	checkRules(t, "nic-temperature", []ruleCase{
		{"no limit", sensor(120, 0), "n/a: 120"},
		{"cool", sensor(60, 105), "pass: 60, 105"},
		{"near the limit", sensor(101, 105), "warn: 101, 105"},
		{"above it", sensor(107, 105), "fail: 107, 105"},
	})
	expectPart(t, sensor(60, 105), "a", "NIC", record.Device{PCI: "n2"})
}

func TestModulesAgainstEachOther(t *testing.T) {
	of := func(gbps float64, all ...Module) []record.Finding { return Modules(all, gbps) }
	first := func(all ...Module) []record.Finding { return Modules(all, 0)[:1] }
	m, rate := opticalModule, moduleRate
	off, down, slow := moduleState("Disable", ""), moduleState("Down", ""), rate(200, "4x")
	hdr, ndr := moduleSpeeds("HDR", ""), moduleSpeeds("NDR", "")
	ok, split := m(), m(rate(200, "2x"))
	unlinked := m(moduleState("Active", ""))
	stateless := m(hdr, moduleState("", ""), func(m *Module) { m.EffectiveBER = new(1e-9) })
	checkRules(t, "rdma-module", []ruleCase{
		{"disabled beside a working port", of(0, ok, m(off)), "pass | n/a: not in use"},
		{"only another node works", first(m(off), m(func(m *Module) { m.Node = "b" })), "warn"},
		{"unplugged", first(m(off, moduleStatus("", "unplugged")), ok), "warn"},
		{"disabled on Ethernet", first(m(off, moduleOnEthernet), ok), "warn"},
		{"down", first(m(down), ok, ok), "fail"},
		{"an unused type", first(m(down, hdr), m(down, hdr), ok, ok, unlinked), "n/a"},
		{"a type with a link is in use", first(m(moduleState("Init", "LinkUp"), hdr), ok, ok), "fail"},
		{"errors without a state", first(stateless, ok, ok), "fail"},
		{"slower than expected", of(400, m(slow)), "fail: 200, 400"},
		{"slower than most", first(m(slow), ok, ok), "fail: 200, 400, 2 of 3"},
		{"slower than one", first(m(slow), ok), "warn: 200, 400, 1 of 2"},
		{"the faster one is down", first(m(slow), m(down)), "pass"},
		{"other speeds are enabled", first(m(slow, hdr), m(ndr)), "pass"},
		{"a failure is reported once", of(400, m(slow, ndr)), "fail: NDR, !400"},
		{"also beside a faster port", first(m(slow, ndr), m(ndr)), "fail: NDR, !400"},
		{"one lane is reported once", of(50, m(rate(100, "1x")), ok), "fail: !400 | pass"},
		{"one lane of Ethernet", of(100, m(rate(25, "1x"), moduleOnEthernet)), "fail: 25, 100"},
		{"two lanes", of(0, split, m(slow)), "warn: 2 of 4, 4x | pass"},
		{"as expected", of(200, split), "pass"},
		{"like another port", of(0, split, split), "pass | pass"},
		{"on Ethernet", first(m(rate(200, "2x"), moduleOnEthernet)), "pass"},
	})
	counted := func(reading rdma.Counters, cleared time.Duration) Module {
		return m(func(m *Module) { m.Counters, m.Cleared = reading, cleared })
	}
	four, five := rdma.Counters{"link_downed": 4}, rdma.Counters{"link_downed": 5}
	steady := counted(rdma.Counters{"link_downed": 0}, 0)
	checkRules(t, "rdma-counters", []ruleCase{
		{"five flaps in an hour", of(0, ok, counted(four, time.Hour), counted(five, time.Hour))[3:], "pass: 4 | warn: 5, 1.0"},
		{"unlike a peer", of(0, counted(five, 0), steady)[2:], "warn | pass: 0"},
		{"Ethernet is not a peer", of(0, counted(five, 0), changed(steady, moduleOnEthernet))[2:], "unknown | pass"},
		{"a recovery", of(0, counted(rdma.Counters{"link_error_recovery": 1}, 0))[1:], "unknown"},
	})
	expectPart(t, of(0, steady), "a", "port", record.Device{})
}

func TestHalfWidthOfSavedPorts(t *testing.T) {
	of := func(ports ...Port) []record.Finding {
		found := PortRates(ports, 0)
		HalfWidth(ports, found)
		return found
	}
	half := changed(activePort(200), func(p *Port) { p.Width = 2 })
	checkRules(t, "rdma-port-rate", []ruleCase{
		{"the only one", of(activePort(200), half), "pass | warn: 2 of 4, --rate"},
		{"two of a type", of(half, half), "pass | pass"},
		{"one of each type", of(half, changed(half, func(p *Port) { p.Board = "x" })), "warn | warn"},
		{"a failure remains", of(half, activePort(400), activePort(400)), "fail | pass | pass"},
	})
}
