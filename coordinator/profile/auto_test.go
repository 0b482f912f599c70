package profile

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// h100Board returns the GPUs of an HGX H100.
func h100Board() gpuSet { return gpuSet{model: h100Model, count: 8, nvlinks: 18, up: 18} }

func TestAutoOnAKnownBoard(t *testing.T) {
	p := NewAuto().fromHardware(Found{gpus: h100Board(), Network: record.Network{Ports: 4, Gbps: 200, Link: naming.Ethernet}})
	expectThat(t, "the board's facts", "8 18 450 12", p.GPUs.Count, p.GPUs.NVLinks, p.GPUs.NVLinkGBps, p.SourceNodes)
	expectThat(t, "the ports as found", "4 200 Ethernet <nil> true 0",
		p.NICs.Count, p.NICs.Gbps, p.NICs.Link, p.PCIe, p.AsFound, *p.WarnPercent)
	expectThat(t, "90 % of a port, also from GPU memory", "22.5", p.PairLimits("verbs", "cuda", 1<<30).GBps)
	expectThat(t, "only the empty profile waits", "true false false", NewAuto().IsAuto(), p.IsAuto(), (*Profile)(nil).IsAuto())
}

func TestAutoOnEFAHasNoLimitForVerbs(t *testing.T) {
	p := NewAuto().fromHardware(Found{gpus: h100Board(), Network: record.Network{Ports: 32, Gbps: 100, Link: efaLink}})
	expectThat(t, "22.5 % of 50 GB/s on NCCL", "0 11.25",
		p.PairLimits("verbs", "cuda", 1<<30).GBps, p.PairLimits(record.LinkNCCL, "cuda", 1<<30).GBps)
}

func TestAutoTakesTheUsualPortsForALog(t *testing.T) {
	p := NewAuto().fromHardware(Found{gpus: gpuSet{model: h100Model}})
	expectThat(t, "of any link layer, and not EFA", "8 400 &{5 16}", p.NICs.Count, p.NICs.Gbps, p.NICs.Link, p.NICs.Fabric, p.PCIe)
}

func TestAutoOnABoardWithoutPorts(t *testing.T) {
	p := NewAuto().fromHardware(Found{gpus: h100Board()})
	expectThat(t, "four collectives in the node, and the copies", "<nil> 5", p.NICs, len(p.Limits))
}

func TestAutoOnOtherGPUs(t *testing.T) {
	found := Found{gpus: gpuSet{model: "X (1)", count: 1, nvlinks: 6, up: 4},
		Network: record.Network{Ports: 1, Gbps: 200, Link: "Ethernet"}}
	p := NewAuto().fromHardware(found)
	expectThat(t, "the hardware as found", `1 X \(1\) 4 Ethernet`, p.GPUs.Count, p.GPUs.Product, p.GPUs.NVLinks, p.NICs.Link)
	expectThat(t, "NICs behind the CPU count from host memory", "[pair/host:180]", limitValues(p))
}

func TestAutoOnOtherGPUsBesideTheirNICs(t *testing.T) {
	found := Found{gpus: gpuSet{model: "NVIDIA L40S", count: 8, nearNICs: true}, Network: record.Network{Ports: 2, Gbps: 200}}
	p := NewAuto().WithNetwork(record.Network{Ports: 4, Gbps: 400}).fromHardware(found)
	expectThat(t, "the ordered ports count, from any memory", "4 [pair/:360]", p.NICs.Count, limitValues(p))
}

func TestAutoWithOnlyTheRateOfAPort(t *testing.T) {
	p := NewAuto().fromHardware(Found{Network: record.Network{Gbps: 100}})
	expectThat(t, "one such port", "<nil> 1 [pair/:90]", p.GPUs, p.NICs.Count, limitValues(p))
}

func TestWhichGPUsAProfileIsFor(t *testing.T) {
	hgx := &Profile{GPUs: &GPUs{Count: 8, Product: "H200", NVLinks: 18, NVLinkGBps: 450}}
	cards := &Profile{GPUs: &GPUs{Count: 8, Product: "H200", NVLinks: 18}}
	for _, c := range []struct {
		rule, want string // for the board, and for cards
		gpus       gpuSet
	}{
		{"only the model is known", "true true", gpuSet{model: "H200"}},
		{"all is equal", "true true", gpuSet{model: "H200", count: 8, nvlinks: 18}},
		{"more links", "true true", gpuSet{model: "H200", nvlinks: 19}},
		{"fewer links", "false false", gpuSet{model: "H200", nvlinks: 17}},
		{"fewer GPUs", "false false", gpuSet{model: "H200", count: 1}},
		{"more GPUs", "false false", gpuSet{model: "H200", count: 9}},
		{"another model", "false false", gpuSet{model: "H20"}},
		{"a card by its name", "false true", gpuSet{model: "H200 NVL"}},
		{"a card by its bridges", "false true", gpuSet{model: "H200", withoutSwitch: true}},
	} {
		expectThat(t, c.rule, c.want, hgx.hasGPUs(c.gpus), cards.hasGPUs(c.gpus))
	}
}

// fittingTray returns the profile for a GB200 tray, which needs 4 × 400 Gb/s of InfiniBand or Ethernet.
func fittingTray(n record.Network) string {
	return Fitting(Found{gpus: gpuSet{model: "NVIDIA GB200", count: 4}, Network: n})
}

func TestFittingAcceptsTheLeastNetwork(t *testing.T) {
	expectThat(t, "either link layer", "gb200-nvl72", fittingTray(record.Network{Ports: 4, Gbps: 400, Link: naming.Ethernet}))
	expectThat(t, "each fast plane is a port", "gb200-nvl72", fittingTray(record.Network{Ports: 2, Gbps: 800, LinkGbps: 400}))
	expectThat(t, "EFA", "aws-p5-efa", Fitting(Found{gpus: h100Board(), Network: record.Network{Ports: 32, Gbps: 100, Link: efaLink}}))
}

func TestFittingNeedsTheNumberOfPorts(t *testing.T) {
	expectThat(t, "slow planes are one port", Auto, fittingTray(record.Network{Ports: 3, Gbps: 400, LinkGbps: 200}))
	expectThat(t, "two fast planes are two", Auto, fittingTray(record.Network{Ports: 1, Gbps: 800, LinkGbps: 400}))
}

func TestFittingNeedsTheKindOfPorts(t *testing.T) {
	expectThat(t, "their rate", Auto, fittingTray(record.Network{Ports: 8, Gbps: 399}))
	expectThat(t, "EFA is not either link layer", Auto, fittingTray(record.Network{Ports: 4, Gbps: 400, Link: efaLink}))
}

func TestFittingNeedsTheLinkLayer(t *testing.T) {
	found := Found{gpus: gpuSet{model: "NVIDIA H200"}, Network: record.Network{Ports: 8, Gbps: 400, Link: naming.Ethernet}}
	expectThat(t, "RoCE", "hgx-h200-roce", Fitting(found))
}

func TestFittingWithOneKindOfDevice(t *testing.T) {
	expectThat(t, "GPUs without limits", "", Fitting(Found{gpus: gpuSet{model: "NVIDIA L40S", count: 8}}))
	expectThat(t, "a known board", Auto, Fitting(Found{gpus: h100Board()}))
	expectThat(t, "only ports", Auto, Fitting(Found{Network: record.Network{Ports: 1, Gbps: 100}}))
}

func TestFittingWithoutDevices(t *testing.T) { expectThat(t, "no profile", "", Fitting(Found{})) }

func TestWarningsAboutTheHardwareOfAllNodes(t *testing.T) {
	for _, c := range []struct {
		rule             string
		path, chip       float64 // Gb/s of a card that has two ports of 200
		asFound, ordered bool
		assumed          string
		down             []string
		want             int
	}{
		{rule: "nothing is known"},
		{rule: "path and chip have the rate of the ports", path: 400, chip: 400},
		{rule: "a slower path, even as ordered", path: 399, ordered: true, want: 1},
		{rule: "a faster chip", chip: 401, want: 1},
		{rule: "a faster chip, as ordered", chip: 800, ordered: true},
		{rule: "a faster chip with a path for it", path: 800, chip: 800, want: 1},
		{rule: "a faster chip without such a path", path: 799, chip: 800},
		{rule: "the same, as found", path: 799, chip: 800, asFound: true, want: 1},
		{rule: "the same, in a profile for several rates", path: 799, chip: 800, assumed: "8x400", want: 1},
		{rule: "as found, and all ports are up", asFound: true},
		{rule: "as found, and a port is down", asFound: true, down: []string{"x"}, want: 1},
		{rule: "an order counts the ports", asFound: true, ordered: true, down: []string{"x"}},
		{rule: "so does a stated profile", down: []string{"x"}},
		{rule: "two problems", path: 200, asFound: true, down: []string{"x"}, want: 2},
	} {
		p := &Profile{AsFound: c.asFound, NICs: &NICs{Count: 6, Gbps: 200, Ordered: c.ordered, Assumed: c.assumed},
			Limits: []Limit{{}, {Percent: Share{Port: 90}}},
			found:  Found{down: c.down, Network: record.Network{Ports: 6, Gbps: 200, Cards: 3, PathGbps: c.path, MaxGbps: c.chip}}}
		expectThat(t, c.rule, strings.TrimSpace(strings.Repeat(":warn ", c.want)), foundAs(findingid.Hardware, p.HardwareWarnings()...))
	}
	p := &Profile{NICs: &NICs{}, Limits: []Limit{{}}, found: Found{Network: record.Network{Ports: 1, Gbps: 400, Cards: 1, PathGbps: 200}}}
	expectThat(t, "no limit follows the ports", "[]", p.HardwareWarnings())
	p.Limits[0].Percent.Network, p.found.Network.Cards = 75, 0
	expectThat(t, "unknown cards, or no NICs", "[] [] []",
		p.HardwareWarnings(), new(Profile).HardwareWarnings(), (*Profile)(nil).HardwareWarnings())
}

func TestEachMissingKindOfLimitIsUnknown(t *testing.T) {
	all := []Limit{{Scope: record.GlobalScope}, {Test: PairTest}, {Test: LatencyTest}}
	missing := func(p Profile) string { return foundAs(findingid.Hardware, p.missingLimits()...) }
	for i, l := range all {
		others := slices.Delete(slices.Clone(all), i, i+1)
		expectThat(t, "without "+l.Describe(), ":unknown", missing(Profile{AsFound: true, GPUs: &GPUs{}, Limits: others}))
	}
	expectThat(t, "all kinds", "", missing(Profile{AsFound: true, GPUs: &GPUs{}, Limits: all}))
	expectThat(t, "a stated profile", "", missing(Profile{}), new(Profile).Origin(), (*Profile)(nil).Origin())
}

func TestAutoHoldsSoftRoCEToNoLineRate(t *testing.T) {
	node := board("", 0, 1, 25)
	expectThat(t, "an adapter", "[pair/:22.5]", limitValues(NewAuto().For(FoundInTopologies([]record.Topology{node, node}))))
	node.NICs[0].Name = "rxe0"
	expectThat(t, "the CPU sets its rate", "[]", limitValues(NewAuto().For(FoundInTopologies([]record.Topology{node, node}))))
}
