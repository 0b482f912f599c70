package judge

import (
	"net/netip"
	"slices"
	"testing"

	"busbw/reports/hardware/naming"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

func TestAmbiguousRoutes(t *testing.T) {
	of := func(routes ...Route) []record.Finding { return Routes(routes, "", "a") }
	up := func(iface, metric string) Route {
		return Route{Net: "net", Iface: iface, Metric: metric, Line: "dev " + iface}
	}
	down := func(iface, metric string) Route { return changed(up(iface, metric), func(r *Route) { r.Down = true }) }
	dead, tie := of(down("eth0", "5"), up("eth1", "9")), of(up("eth0", "5"), up("eth1", "5"))
	checkRules(t, "routes", []ruleCase{
		{"equal metrics", tie, "warn: eth0, eth1, 5"},
		{"different metrics", of(up("eth0", "5"), up("eth1", "9")), "pass"},
		{"different networks", of(down("eth0", "5"), Route{Net: "other", Iface: "eth1", Metric: "5"}), "pass"},
		{"one interface twice", of(up("eth0", "5"), up("eth0", "5")), "pass"},
		{"the preferred has no carrier", dead, "warn: eth0, carrier, eth1, eth0"},
		{"a later one has none", of(up("eth0", "5"), down("eth1", "7"), up("eth2", "9")), "pass"},
		{"neither has one", of(down("eth0", "5"), down("eth1", "9")), "pass"},
		{"a tie warns once", of(down("eth0", "5"), up("eth1", "5")), "warn: arbitrary"},
	})
	expectPart(t, slices.Concat(dead, tie), "a", "network net", record.Device{})
	expectPart(t, of(), "a", "IPv4 routes", record.Device{})
	expectEvidence(t, slices.Concat(dead, tie), "dev eth0", "dev eth1")
}

func TestInterfacesOfPorts(t *testing.T) {
	of := func(ports []Port, all ...Netdev) []record.Finding { return Netdevs(all, ports) }
	ibDown := Netdev{Node: "a", Device: "mlx5_2", Num: 1, Iface: "ib2", Layer: naming.InfiniBand}
	ib := Netdev{Node: "a", Device: "mlx5_0", Num: 1, Iface: "ib0", Layer: naming.InfiniBand, Up: true}
	ethDown := changed(ibDown, func(n *Netdev) { n.Layer, n.Iface = naming.Ethernet, "eth2" })
	eth := changed(ib, func(n *Netdev) { n.Layer = naming.Ethernet })
	active := activePort(400)
	remote := changed(active, func(p *Port) { p.Node = "b" })
	parent := changed(active, func(p *Port) { p.Device = "mlx5_0" })
	function := changed(active, func(p *Port) { p.State, p.Virtual = stateDown, true })
	checkRules(t, "rdma-interface", []ruleCase{
		{"no IPoIB", of(nil, ibDown, eth), "n/a: ib2 | pass"},
		{"down unlike the others", of(nil, ib, ibDown, ib), "pass: ib0 | warn: ib2, 2, ibstat mlx5_2 | pass"},
		{"its port is active", of([]Port{active}, ibDown, ib), "n/a | pass"},
		{"only that of another node is", of([]Port{remote, function}, ibDown, ib), "warn | pass"},
		{"an idle virtual function", of([]Port{parent, function}, ibDown, ib), "n/a: virtual | pass"},
		{"RoCE needs the interface", of([]Port{active}, ethDown), "warn: set eth2 up"},
		{"unused Ethernet ports", of(nil, ethDown, ethDown, ib, ib, ib), "n/a | n/a | pass | pass | pass"},
		{"Ethernet is in use", of(nil, ethDown, eth, ib, ib, ib), "warn | pass | pass | pass | pass"},
	})
	expectPart(t, of(nil, ibDown), "a", "mlx5_2 port 1", record.Device{})
}

func TestAddressesThatPeersCannotReach(t *testing.T) {
	good, loopback := nccllog.Address{Iface: "eth0", Addr: netip.MustParseAddr("192.0.2.7")}, nccllog.Address{Iface: "lo", Addr: netip.IPv6Loopback()}
	announced := func(all ...nccllog.Address) []record.Finding { return Interfaces(all, "a", "") }
	checkRules(t, "interface", []ruleCase{
		{"none", announced(), ""},
		{"a good one", announced(good), "pass: eth0, 192.0.2.7"},
		{"a bad one", announced(loopback), "fail: ::1, loopback, !such as"},
		{"the good one is advised", announced(good, loopback), "fail: ::1, eth0, 192.0.2.7"},
	})
	named := func(host string, at ...netip.Addr) []record.Finding {
		return []record.Finding{HostName(host, at, "a", "")}
	}
	checkRules(t, "host-name", []ruleCase{
		{"no name", named("", loopback.Addr), "unknown"},
		{"no entry", named("gpu1"), "n/a"},
		{"a network address", named("gpu1", good.Addr), "pass: 192.0.2.7"},
		{"also a loopback address", named("gpu1", loopback.Addr, good.Addr), "warn: ::1, 192.0.2.7, loopback"},
	})
	expectPart(t, announced(good, loopback), "a", "lo", record.Device{})
	expectPart(t, named("gpu1"), "a", "host name gpu1", record.Device{})
	expectEvidence(t, slices.Concat(announced(loopback), named("gpu1", loopback.Addr)), "lo=::1", "gpu1 → ::1")
}
