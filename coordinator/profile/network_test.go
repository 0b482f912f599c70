package profile

import (
	"testing"

	"busbw/reports/record"
)

func expectSameNetwork(t *testing.T, rule string, got, want record.Network) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\ngot  %+v\nwant %+v", rule, got, want)
	}
}

func TestSpellingsOfANetwork(t *testing.T) {
	for text, want := range map[string]record.Network{
		"1x1": {Ports: 1, Gbps: 1}, "64x99999": {Ports: 64, Gbps: 99999}, "8×400G-IB": {Ports: 8, Gbps: 400, Link: "InfiniBand"},
		"4x2.5-roce": {Ports: 4, Gbps: 2.5, Link: "Ethernet"}, "32x100-efa": {Ports: 32, Gbps: 100, Link: "EFA"},
	} {
		got, err := ParseNetwork(text)
		expectThat(t, text, "<nil>", err)
		expectSameNetwork(t, text, got, want)
		expectSameNetwork(t, text+" in a profile", nicsOf(want, "").network(), want)
	}
	for _, text := range []string{"", "8", "0x400", "65x400", "8x0.99", "8x100000", "8xnan", "8x400-", "8x400-tcp"} {
		_, err := ParseNetwork(text)
		expectThat(t, text+" is refused", "true", err != nil)
	}
	efa := nicsOf(record.Network{Link: efaLink}, "")
	expectThat(t, "EFA is not a link layer", "efa", efa.Link, efa.Fabric)
}

// PCIe 5 x16 has 504 Gb/s, of which 447 are data.
func TestNetworkOfFourEqualNICs(t *testing.T) {
	for _, c := range []struct {
		rule string
		nic  record.NIC // of 400 Gb/s
		want record.Network
	}{
		{"plain", record.NIC{Layer: "Ethernet", AdapterGbps: 400}, record.Network{Ports: 4, Gbps: 400, Link: "Ethernet", Cards: 4}},
		{"chip and PCIe", record.NIC{MaxGbps: 800, PathGbps: 252, PCIeGen: new(5), PCIeWidth: new(16)},
			record.Network{Ports: 4, Gbps: 400, Cards: 4, MaxGbps: 800, PathGbps: 223, HostGbps: 447}},
		{"planes of one card", record.NIC{AdapterGbps: 800, PCI: "0000:01:00.0"},
			record.Network{Ports: 2, Gbps: 800, LinkGbps: 400, Planes: true, Cards: 1}},
		{"planes of each device", record.NIC{AdapterGbps: 400, Links: []float64{100, 200, 100}},
			record.Network{Ports: 4, Gbps: 400, LinkGbps: 200, Planes: true, Cards: 4}},
		{"bonds", record.NIC{Layer: "Ethernet", Links: []float64{200, 200}},
			record.Network{Ports: 4, Gbps: 400, LinkGbps: 200, Link: "Ethernet", Cards: 4}},
		{"two InfiniBand ports each", record.NIC{Layer: "InfiniBand", Links: []float64{200, 200}},
			record.Network{Ports: 8, Gbps: 200, Link: "InfiniBand", Cards: 4}},
		{"EFA", record.NIC{Layer: "Unknown"}, record.Network{Ports: 4, Gbps: 400, Link: "EFA", Cards: 4}},
	} {
		node := withNICs(board("", 0, 4, 400), func(x *record.NIC) {
			c.nic.Name, c.nic.RDMA, c.nic.Up, c.nic.Gbps = x.Name, true, x.Up, x.Gbps
			*x = c.nic
		})
		expectSameNetwork(t, c.rule, networkOf(&node, nil), c.want)
	}
}

func TestPortsOfMostNodes(t *testing.T) {
	for _, c := range []struct{ rule, nodes, want string }{ // ports, their rate, and those down on all nodes
		{"no nodes", "", "0 0 []"},
		{"storage ports and stand-ins do not count", "osuu", "2 400 []"},
		{"a dead and a slow port lower nothing", "dhu", "3 400 []"},
		{"most ports are slow", "huh", "3 200 []"},
		{"ports without a rate", "zzu", "3 400 []"},
		{"half of a single node's ports are uncabled", "duduo", "2 400 [0 2]"},
		{"one port of two is no pattern", "du", "2 400 []"},
		{"unless two nodes agree", "du du", "1 400 [0]"},
		{"down on all nodes", "dduuu duuuu", "4 400 [0]"},
		{"the better half", "uu hhh", "2 400 []"},
		{"the majority", "hh uu hh", "2 200 []"},
		{"nodes without ports do not count", "o o u", "1 400 []"},
	} {
		found := FoundInTopologies(nodesWithPorts(c.nodes))
		expectThat(t, c.rule, c.want, found.Network.Ports, found.Network.Gbps, found.down)
	}
	expectSameNetwork(t, "each path has its own median, and an unknown one is fast", typicalNetwork([]record.Network{
		{Ports: 2, Gbps: 400}, {Ports: 1, Gbps: 400, PathGbps: 300, HostGbps: 50}, {Ports: 3, Gbps: 400, PathGbps: 100, HostGbps: 70},
	}), record.Network{Ports: 2, Gbps: 400, PathGbps: 300, HostGbps: 70})
}

// An uplink of 63 GB/s is PCIe 5 x16, with 447 Gb/s of data.
func TestPathOfANICToHostMemory(t *testing.T) {
	data := []record.NIC{{Name: "a", PCI: "01:00.0"}, {Name: "a2", PCI: "01:00.1"}, {Name: "b", PCI: "02:00.0"},
		{Name: "c", PCI: "03:00.0"}}
	path := func(gen, width *int, toGPU float64, shared ...record.SharedPCIePort) float64 {
		gbps, _ := hostPath(&record.Topology{Shared: shared}, record.NIC{Name: "a", PCIeGen: gen, PCIeWidth: width, PathGbps: toGPU}, data)
		return gbps
	}
	uplink := func(gbps *float64, devices ...string) record.SharedPCIePort {
		return record.SharedPCIePort{GBps: gbps, Devices: devices}
	}
	expectThat(t, "an unknown link", "0 0", path(nil, new(16), 504), path(new(5), nil, 504))
	expectThat(t, "a slow link counts only on a known path", "224 0 447",
		path(new(4), new(16), 252), path(new(4), new(16), 0), path(new(5), new(16), 0))
	expectThat(t, "two cards share an uplink", "223",
		path(new(5), new(16), 504, uplink(nil, "a"), uplink(new(1.0), "c"), uplink(new(63.0), "GPU0", "a", "a2", "b")))
	expectThat(t, "a faster uplink adds nothing", "224", path(new(5), new(8), 252, uplink(new(63.0), "a")))
	expectThat(t, "nor does a slightly faster one", "224", path(new(5), new(8), 252, uplink(new(32.0), "a")))
}

func TestGPUsOfMostNodes(t *testing.T) {
	changed := func(change func(*record.Topology)) record.Topology {
		node := board("H", 3, 0, 0)
		change(&node)
		return node
	}
	gpus := func(nodes ...record.Topology) gpuSet { return FoundInTopologies(nodes).gpus }
	healthy, other := board("H", 3, 0, 0), board("X", 1, 0, 0)
	fewLinks := changed(func(n *record.Topology) { n.GPUs[2].NVLinks = []record.NVLink{{}, {Up: new(false)}, {Up: new(true)}} })
	// The fields are the model, the count, links, links that are up, withoutSwitch and nearNICs.
	expectThat(t, "the most common model", "{H 3 18 18 false true}", gpus(other, healthy, healthy, other))
	expectThat(t, "nodes without GPUs do not count", "{X 1 18 18 false true}", gpus(record.Topology{}, record.Topology{}, other))
	expectThat(t, "more links are better", "{H 3 18 18 false true}", gpus(healthy, fewLinks))
	expectThat(t, "more GPUs are better still", "{H 3 18 1 false true}", gpus(fewLinks, board("H", 2, 0, 0)))
	for _, c := range []struct {
		rule, want string
		change     func(*record.Topology)
	}{
		{"a bridge", "true true", func(n *record.Topology) { n.GPUs[0].NVLinks[0].RemoteKind = record.ToGPU }},
		{"a NIC behind two switches", "false true", func(n *record.Topology) { n.Use[1].Path = "PXB" }},
		{"a NIC behind the CPU", "false false", func(n *record.Topology) { n.Use[1].Path = "PHB" }},
		{"a GPU without a NIC", "false false", func(n *record.Topology) { n.Use = n.Use[1:] }},
		{"another vendor", "false false", func(n *record.Topology) { n.GPUs[0].Vendor = "" }},
	} {
		set := gpus(changed(c.change))
		expectThat(t, c.rule, c.want, set.withoutSwitch, set.nearNICs)
	}
}

func TestHardwareThatResultsRecord(t *testing.T) {
	pair := twoRails(40, 40)
	for lineGbps, want := range map[float64]float64{375: 375, 376: 400, 400: 400, 24: 25} {
		pair.Limit = &record.Limit{Name: record.LineRateLimit, GBps: lineGbps / 8}
		expectSameNetwork(t, "a line rate is rounded up to 25 Gb/s", FoundInResults([]record.Result{pair}).Network, record.Network{Gbps: want})
	}
	on := func(model string, ports int) record.Result {
		return record.Result{Op: "all_reduce", Config: map[string]string{"gpu": model}, Network: record.Network{Ports: ports, Gbps: 800}}
	}
	found := FoundInResults([]record.Result{{}, on("H", 1), on("X", 2), pair})
	expectThat(t, "the first record counts", "1 800 H true", found.Network.Ports, found.Network.Gbps, found.gpus.model, found.gpus.nearNICs)
	expectSameNetwork(t, "no record", FoundInResults(nil).Network, record.Network{})
}
