package judge

import (
	"slices"
	"testing"

	"busbw/rdma"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// activePort returns a port of a ConnectX-7, which supports 400 Gb/s.
func activePort(gbps float64) Port {
	return Port{Node: "a", Device: "mlx5_2", Num: 1, Type: "MT4129", Layer: naming.InfiniBand, State: stateActive, Width: 4, Gbps: gbps}
}

func TestRateOfAPort(t *testing.T) {
	of := func(want float64, ports ...Port) []record.Finding { return PortRates(ports, want) }
	typed := func(kind string, gbps float64) Port {
		return changed(activePort(gbps), func(p *Port) { p.Type = kind })
	}
	ethernet := func(p Port) Port { return changed(p, func(p *Port) { p.Layer, p.Width = naming.Ethernet, 1 }) }
	planes := func(n int, gbps float64) Port { return changed(activePort(gbps), func(p *Port) { p.Planes = n }) }
	fast, slow := activePort(400), activePort(200)
	down := changed(fast, func(p *Port) { p.State = stateDown })
	manager := changed(fast, func(p *Port) { p.Switches = true })
	bond := changed(slow, func(p *Port) { p.Bond.Members = []rdma.Member{{Up: true}} })
	checkRules(t, "rdma-port-rate", []ruleCase{
		{"the type's maximum", of(0, fast), "pass: 400, 4 lanes, !MT4129"},
		{"within 1 % of it", of(0, activePort(397)), "pass: !MT4129"},
		{"below it", of(0, activePort(396)), "pass: 396, 400, MT4129"},
		{"a quarter of it", of(0, activePort(100)), "warn: 100, 400, MT4129"},
		{"a quarter, as expected", of(100, activePort(100)), "pass: !400"},
		{"99 % of the expected rate", of(400, activePort(396)), "pass"},
		{"less", of(400, activePort(395.9)), "fail: 395.9, 400, cable, !planes"},
		{"unknown lanes", of(0, changed(fast, func(p *Port) { p.Width = 0 })), "pass: !lanes"},
		{"an unknown state", of(400, Port{Gbps: 10}), "unknown: state"},
		{"one lane", of(0, changed(slow, func(p *Port) { p.Width = 1 })), "fail: 1, 3 of 4"},
		{"one lane of Ethernet", of(0, ethernet(slow)), "pass"},
		{"the lowest speed", of(10, typed("MT4099", 10)), "fail: 10, lowest, 56"},
		{"10 Gb/s of Ethernet", of(0, ethernet(activePort(10)), ethernet(typed("", 10))), "warn: quarter | pass"},
		{"the lowest speed of an unknown type", of(0, typed("", 10)), "warn: kernel"},
		{"which is expected", of(10, typed("", 10)), "pass"},
		{"most peers are faster", of(0, fast, activePort(396), slow), "pass | pass | fail: 200, 400, 2 of 3"},
		{"half are faster", of(0, fast, fast, activePort(395), slow), "pass | pass | warn | warn: 200, 400, 2 of 4"},
		{"a port that is down is not a peer", of(0, down, slow), "n/a | pass"},
		{"nor one that manages NVSwitches", of(0, manager, slow), "n/a: NVSwitch | pass"},
		{"nor one without a rate", of(0, activePort(0), fast, fast, slow), "unknown | pass | pass | fail: 2 of 3"},
		{"nor another board", of(0, changed(fast, func(p *Port) { p.Board = "x" }), slow), "pass | pass"},
		{"nor another layer", of(0, ethernet(fast), slow), "pass | pass"},
		{"nor a bond", of(0, fast, bond), "pass | pass"},
		{"nor another mode of bond", of(0, bond, changed(bond, func(p *Port) { p.Bond.Failover, p.Gbps = true, 400 })), "pass | pass"},
		{"another type serves storage", of(400, activePort(396), slow, typed("MT4123", 200)), "pass | fail | pass"},
		{"it is judged without an expected rate", of(400, fast, typed("MT4123", 50)), "pass | warn: 50, 200"},
		{"no type reaches the rate", of(400, activePort(395), typed("MT4123", 200)), "fail | fail"},
		{"a type that is down", of(200, down, typed("MT4123", 200)), "n/a | pass"},
		{"planes add up", of(400, planes(4, 100), typed("MT4123", 200)), "pass: 100, 4 active | pass"},
		{"also to the type's maximum", of(0, planes(4, 100)), "pass: !MT4129"},
		{"a slow plane", of(400, planes(2, 200), planes(2, 100)), "pass | fail: 100, 2, 400, planes"},
		{"one plane is left", of(400, planes(1, 200)), "fail: !planes"},
	})
	expectPart(t, of(0, fast), "a", "mlx5_2 port 1", record.Device{Name: "mlx5_2", Port: 1})
	expectEvidence(t, of(0, fast, typed("", 56)), "400", "MT4129", "56")
}

// The payload's share follows from headers of 26 B on InfiniBand and 82 B on RoCE, of which 58 B count in an interface's MTU.
func TestMTUAndItsCost(t *testing.T) {
	of := func(layer string, active, netdev int) []record.Finding {
		p := changed(activePort(400), func(p *Port) { p.Layer, p.MTU, p.NetMTU, p.Netdev = layer, active, netdev, "eth2" })
		return MTUs([]Port{{State: stateDown}, {State: stateActive, Switches: true}, p})
	}
	const ib, roce = naming.InfiniBand, naming.Ethernet
	checkRules(t, "rdma-mtu", []ruleCase{
		{"the largest", of(ib, 4096, 0), "pass: 4096, !%"},
		{"half on InfiniBand", of(ib, 2048, 0), "pass: 2048, 98.7"},
		{"a quarter", of(ib, 1024, 0), "warn: 1024, 97.5, 4096, mtu=5"},
		{"IPoIB says nothing", of(ib, 0, 2044), "unknown"},
		{"the active MTU decides", of(roce, 2048, 9000), "warn: 2048, 96.2, 4200"},
		{"jumbo frames", of(roce, 0, 9000), "pass: 4096, 4096"},
		{"just room for 2048", of(roce, 0, 2106), "warn: 2048"},
		{"just too little", of(roce, 0, 2105), "warn: 1024, 92.6"},
		{"room for 512", of(roce, 0, 576), "warn: 512, 86.2"},
		{"room for 256", of(roce, 0, 314), "warn: 256, 75.7"},
	})
	expectPart(t, of(ib, 4096, 0), "a", "mlx5_2 port 1", record.Device{Name: "mlx5_2", Port: 1})
	expectEvidence(t, slices.Concat(of(ib, 2048, 0), of(roce, 0, 0), of(roce, 0, 1500)), "active_mtu=2048", "eth2/mtu=1500")
}
