package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestWhichPlacesMeet(t *testing.T) {
	const first, second, other = "0000:18:00.0", "0000:18:00.1", "0000:29:00.0"
	port := record.Device{Class: record.NICs, Name: "mlx5_0", Port: 1, PCI: first}
	for device, want := range map[record.Device]string{ // in the link, the slot and the worker
		port: "true true true", {Name: "mlx5_0"}: "true true true", {Name: "mlx5_0", Port: 2}: "false false true",
		{Name: "mlx5_1", Port: 1, PCI: second}: "false true true", {Name: "mlx5_1", Port: 1, PCI: other}: "false false true",
		{PCI: second}: "true true true", {Class: record.NICs, PCI: other}: "false false true",
		{Class: record.NICs}: "true true true", {Class: record.GPUs}: "false false true",
	} {
		for _, d := range [][2]record.Device{{port, device}, {device, port}} {
			meet := func(a, b findingid.Area) bool { return place{d[0], a}.meets(place{d[1], b}) }
			expectValues(t, want+" false",
				meet(findingid.LinkArea, findingid.TrafficAreas), meet(findingid.SlotArea, findingid.SlotArea),
				meet(findingid.WorkerArea, findingid.WorkerArea), meet(findingid.LinkArea, findingid.SlotArea))
		}
	}
	slot := func(name string) place { return place{record.Device{Name: name}, findingid.SlotArea} }
	expectValues(t, "false false", slot("").meets(slot("")), slot("a").meets(slot("b")))
}

// Two findings of a node are one fault if the first explains the second, in whichever order they come.
func TestWhichFindingExplainsWhich(t *testing.T) {
	on := func(d record.Device, id string, related ...record.Device) record.Finding {
		return record.Finding{ID: id, Node: "a", Verdict: record.Fail, Device: d, Related: related}
	}
	warning := func(d record.Device, id string) record.Finding {
		return record.Finding{ID: id, Node: "a", Verdict: record.Warn, Device: d}
	}
	expect := func(faults int, first, second record.Finding) {
		t.Helper()
		for _, found := range [][]record.Finding{{first, second}, {second, first}} {
			in := Input{Nodes: []string{"a", "b", "c"}}
			if all := in.findFaults(in.Nodes, found); len(all) != faults || faults == 1 && all[0].root.finding.ID != first.ID {
				t.Errorf("%d faults, the first from %s; want %d", len(all), all[0].root.finding.ID, faults)
			}
		}
	}
	gpu, nic, none, bridge := gpuOf(0), nicOf(0), record.Device{}, record.Device{PCI: "0000:ff:00.0"}
	slot, nvlink, job := on(gpu, findingid.PCIeLink), on(gpu, findingid.GPUNVLink), warning(gpu, findingid.GPUProcesses)
	hostCopy, peerCopy, loopback := on(gpu, findingid.GPUCopy), on(gpuOf(1), findingid.GPUPeerCopy, gpu), on(nic, findingid.NICLoopback, gpu)
	expect(1, slot, hostCopy)
	expect(2, slot, peerCopy)
	expect(1, slot, loopback)
	expect(2, nvlink, hostCopy)
	expect(1, nvlink, peerCopy)
	expect(2, nvlink, loopback)
	expect(2, hostCopy, peerCopy)
	expect(1, hostCopy, loopback)
	expect(1, job, hostCopy)
	expect(2, job, on(gpu, findingid.GPUCorruption))
	expect(1, on(gpu, findingid.GPUXid), nvlink)
	expect(2, on(none, findingid.GPUXid), nvlink)
	expect(1, on(gpu, findingid.GPUXid), on(none, findingid.Launch))
	expect(1, on(gpu, findingid.GPUMemory), on(gpu, findingid.GPUCompute))
	expect(1, on(gpu, findingid.GPUCompute), on(none, findingid.NodeSpeed))
	expect(1, nvlink, on(record.Device{Class: record.GPUs}, findingid.Limit))
	expect(2, slot, on(record.Device{Class: record.GPUs}, findingid.Limit))
	expect(1, on(nic, findingid.PCIeACS), on(none, findingid.Limit))
	expect(1, slot, on(bridge, findingid.PCIeAER, gpu))
	expect(2, slot, on(bridge, findingid.PCIeAER, gpu, nic))
	expect(1, on(nic, findingid.RDMAPortState), on(nic, findingid.GPUDirect))
	expect(1, on(nic, findingid.RDMACounters), on(nic, findingid.Hardware))
	expect(1, on(none, findingid.PCIeACS), loopback)
	expect(1, warning(nic, findingid.PCIeLink), warning(nic, findingid.NICLoopback))
	expect(2, warning(none, findingid.RDMACounters), warning(nic, findingid.NICLoopback))
	expect(2, warning(nic, findingid.RDMACounters), warning(none, findingid.Limit))
	block := func(nodes ...string) record.Finding {
		return record.Finding{ID: findingid.BlockSpeed, Verdict: record.Warn, Subject: nodes[0], Nodes: nodes}
	}
	expect(1, nvlink, block("a", "b"))
	expect(2, nvlink, block("b", "c"))
	expect(1, block("a", "b"), block("b", "c"))
	expect(2, block("a", "b"), block("c"))
}

// A port reaches 160 of 400 Gb/s, which is the rate of no slot. Its loopback comes before its checks.
func TestOrderOfTheRulesForAPort(t *testing.T) {
	slow := &judgedDevice{gbps: 20, finding: record.Finding{Verdict: record.Fail}}
	fast := &judgedDevice{gbps: 49, finding: record.Finding{Verdict: record.Pass}}
	between := &judgedDevice{gbps: 30, finding: record.Finding{Verdict: record.Fail}}
	slot, rate := finding("", findingid.PCIeLink, "", "32 GT/s x8"), finding("", findingid.RDMAPortRate, "", "")
	counters, numa := finding("", findingid.RDMACounters, "", ""), finding("", findingid.NUMA, "", "")
	unread, idle := finding("", findingid.PCIeLink, "", ""), finding("", findingid.PCIeLink, "", "Gen3 x8")
	expect := func(want reason, wantConfidence string, c pairs.Culprit, loopback *judgedDevice, checks ...record.Finding) {
		t.Helper()
		var d diagnosis
		c.GBps, d.gbps, d.healthyGBps, d.culprit, d.test, d.checks = 20, 20, 50, &c, loopback, checks
		if got, confidence, _ := d.causeOfPort(); got != want || confidence != wantConfidence {
			t.Errorf("cause %d with %s confidence, want %d with %s", got, confidence, want, wantConfidence)
		}
	}
	plain, late := pairs.Culprit{}, pairs.Culprit{Latency: pairs.Late}
	expect(insideNode, medium, late, slow, rate)
	expect(tuning, medium, plain, slow, numa)
	expect(slotAndMore, medium, plain, slow, numa, slot)
	expect(slotAndMore, medium, plain, between, rate, slot, unread)
	expect(slotDegraded, medium, plain, nil, unread)
	expect(portRate, high, plain, fast, slot, counters, rate)
	expect(cableWithErrors, high, late, nil, numa, counters)
	expect(cableWithErrors, medium, plain, nil, counters)
	expect(tuning, medium, late, nil, numa)
	expect(cableWithLatency, medium, late, fast)
	expect(cableByLoopback, medium, plain, fast, numa)
	expect(sendingSide, low, pairs.Culprit{Side: pairs.Sending}, fast)
	expect(receivingSide, low, pairs.Culprit{Side: pairs.Receiving}, nil)
	expect(unknownCause, low, plain, between, idle)
}

// Only a profile with NVLinks can lack them. A device without a line rate should be as fast as its peers.
func TestKnownExpectationsOfADiagnosis(t *testing.T) {
	lacksNVLink := func(links int, gbps float64) bool {
		p := &problem{places: []place{{Device: record.Device{Class: record.GPUs}}}}
		p.finding = record.Finding{ID: findingid.Limit, Measured: record.Measured{Value: gbps, Limit: 400}}
		return (&Input{Profile: &profile.Profile{GPUs: &profile.GPUs{NVLinks: links}}}).diagnoseLimit(p) != nil
	}
	expectValues(t, "true false false false", lacksNVLink(1, 49.9), lacksNVLink(1, 50.1), lacksNVLink(0, 49.9), lacksNVLink(1, 0))
	expected := func(r record.Result) float64 {
		return 8 * new(Input).expectedGBps(&judgedDevice{result: &r, peerGBps: 55})
	}
	expectValues(t, "440 400", expected(hostToDeviceResult("a", 0, 20)), expected(loopbackResult("a", "x:1", "host", 100, 400)))
}

// The headline of a pair test names a node with a failed check, although its pairs were fast.
func TestFastNodeWithAFailureIsNamed(t *testing.T) {
	in := cluster(6, 1, nil, nil)
	in.Findings = []record.Finding{finding("n4", findingid.RDMACounters, "mlx5_0", "errors")}
	c := ConcludePairs(in)
	expectValues(t, "fail true", c.Verdict, strings.Contains(c.Nodes, "n4"))
}

// outlineOfPlaces returns "DEVICE/CLASS/AREAS" for each place. A class or an area is its first letter.
func outlineOfPlaces(places []place) string {
	var words []string
	for _, p := range places {
		word := p.String() + "/" + map[record.DeviceClass]string{record.GPUs: "g", record.NICs: "n"}[p.Class] + "/"
		for i, a := range []findingid.Area{findingid.SlotArea, findingid.LinkArea, findingid.PathArea, findingid.ChipArea,
			findingid.InventoryArea, findingid.WorkerArea} {
			if p.area&a != 0 {
				word += "slpciw"[i : i+1]
			}
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestWhatEachFindingIsAbout(t *testing.T) {
	expect := func(d findingid.Depth, want string, ids ...string) {
		t.Helper()
		for _, id := range ids {
			p := locatedProblem(failureAt("a", id))
			expectThat(t, id, fmt.Sprint(d, " ", want), p.depth, outlineOfPlaces(p.places))
		}
	}
	expect(findingid.AtEvent, "/g/lciw", findingid.GPUXid, findingid.GPUDriver, findingid.GPURecovery)
	expect(findingid.AtEvent, "/n/lciw", findingid.KernelDeviceStuck, findingid.KernelDeviceTimeout)
	expect(findingid.AtCheck, "//s", findingid.PCIeLink, findingid.PCIeAER, findingid.KernelAER, findingid.KernelAERCorrected,
		findingid.KernelPCIeBandwidth, findingid.GPUPCIeReplays, findingid.PCIeShared)
	expect(findingid.AtCheck, "/n/p", findingid.PCIeACS, findingid.PCIeIOMMU, findingid.PCIeTransfers, findingid.GPUNICDistance,
		findingid.GPUDirect, findingid.NUMA)
	expect(findingid.AtCheck, "/n/piw", findingid.Memlock, findingid.MemlockRegister)
	expect(findingid.AtCheck, "/n/li", findingid.RDMAPortState, findingid.RDMAPortRate, findingid.RDMAMTU, findingid.NetdevMTU,
		findingid.RDMAGID)
	expect(findingid.AtCheck, "/n/l", findingid.RDMACounters, findingid.RDMAPKey, findingid.RDMAGIDIndex, findingid.RDMAModule,
		findingid.KernelModule, findingid.KernelLink, findingid.KernelNoCable)
	expect(findingid.AtCheck, "/g/li", findingid.GPUNVLink, findingid.GPUNVLinkErrors, findingid.GPUXGMI, findingid.GPUFabric)
	expect(findingid.AtCheck, "/g/slc", findingid.GPUProcesses)
	expect(findingid.AtCheck, "//c", findingid.GPUMemory, findingid.NICTemperature)
	expect(findingid.AtCheck, "//", findingid.Governor, findingid.SubnetManager, "of-a-later-release")
	expect(findingid.AtCount, "/g/i", findingid.GPUCount)
	expect(findingid.AtCount, "//i", findingid.Hardware, findingid.NodesEqual, findingid.RDMAGIDEqual)
	expect(findingid.AtGPU, "/g/sc", findingid.GPUCopy)
	expect(findingid.AtDevice, "/g/lc", findingid.GPUPeerCopy)
	expect(findingid.AtDevice, "/g/c", findingid.GPUCompute, findingid.GPUCorruption)
	expect(findingid.AtDevice, "/n/slpc", findingid.NICLoopback)
	expect(findingid.AtNode, "/g/lc", findingid.NodeSpeed)
	expect(findingid.AtNode, "/n/slpc", findingid.Limit, findingid.Soak, findingid.LineRate)
	expect(findingid.AtWorker, "//w", findingid.Member, findingid.NodeAnswer, findingid.Launch)
	var tests, checks []bool
	for _, d := range []findingid.Depth{findingid.AtBridge, findingid.AtCount, findingid.AtGPU, findingid.AtNode, findingid.AtWorker} {
		tests, checks = append(tests, d.IsTest()), append(checks, (&problem{depth: d}).isCheck())
	}
	expectValues(t, "[false false true true false] [true false false false false]", tests, checks)
}

func TestPlacesOfAFinding(t *testing.T) {
	in, nic, gpu := pairedInput(), nicOf(0), gpuOf(0)
	in.Topologies = []record.Topology{
		{Node: "pcie", GPUs: []record.GPU{{Index: 7}}}, {Node: "unread"},
		{Node: "bonds", GPUs: []record.GPU{{}}, Bonds: []record.GPULink{{}}},
		{Node: "links", GPUs: []record.GPU{{}, {NVLinks: []record.NVLink{{}}}}},
	}
	for _, devices := range [][]record.Device{{nicOf(0)}, {nicOf(1), gpuOf(1)}, {nicOf(2), gpu}} {
		r := loopbackResult("a", devices[0].String(), "cuda", 392, 400)
		r.Devices = devices
		in.Results = append(in.Results, r)
	}
	slot := func(d record.Device) record.Finding {
		return record.Finding{ID: findingid.PCIeLink, Device: d, Slot: &record.Slot{PCI: "3b"}}
	}
	for rule, c := range map[string]struct {
		finding record.Finding
		depth   findingid.Depth
		want    string
	}{
		"a slot with its device":    {slot(record.Device{PCI: "4c"}), findingid.AtCheck, "4c//s"},
		"the limit of a port":       {failureAt("a", findingid.Limit, nic), findingid.AtPartner, "mlx5_0:1/n/slpc"},
		"the limit of the GPUs":     {failureAt("a", findingid.Limit, record.Device{Class: record.GPUs}), findingid.AtNode, "/g/lc"},
		"GPUDirect of a port":       {failureAt("a", findingid.GPUDirect, nic), findingid.AtGPU, "mlx5_0:1/n/lp"},
		"the NVLinks of a GPU":      {failureAt("a", findingid.Hardware, gpu), findingid.AtCount, "GPU 0//li"},
		"a bridge":                  {failureAt("a", findingid.PCIeAER, record.Device{PCI: "ff"}, gpu), findingid.AtBridge, "ff//s GPU 0/g/s"},
		"a loopback uses no NVLink": {failureAt("a", findingid.NICLoopback, nic, gpu), findingid.AtDevice, "mlx5_0:1/n/slpc GPU 0/g/spc"},
		"copies over PCIe": {failureAt("pcie", findingid.GPUPeerCopy, gpu, gpuOf(1)), findingid.AtDevice,
			"GPU 0/g/slpc GPU 1/g/slpc"},
		"a check on such a node":       {failureAt("pcie", findingid.GPUNVLink, gpu), findingid.AtCheck, "GPU 0/g/li"},
		"a port of such a node":        {failureAt("pcie", findingid.GPUDirect, nic), findingid.AtGPU, "mlx5_0:1/n/lp"},
		"the topology knows the class": {failureAt("pcie", findingid.PCIeAER, record.Device{Name: "GPU 7"}), findingid.AtCheck, "GPU 7/g/s"},
		"a test without peers":         {failureAt("pcie", findingid.GPUCompute, gpu), findingid.AtDevice, "GPU 0/g/c"},
		"unknown GPUs":                 {failureAt("unread", findingid.NodeSpeed), findingid.AtNode, "/g/lc"},
		"bonded GPUs":                  {failureAt("bonds", findingid.NodeSpeed), findingid.AtNode, "/g/lc"},
		"one NVLink":                   {failureAt("links", findingid.NodeSpeed), findingid.AtNode, "/g/lc"},
		"a far GPU has its ports":      {failureAt("a", findingid.GPUNICDistance, gpu), findingid.AtCheck, "GPU 0/n/p mlx5_2:1/n/p"},
		"if they were tested":          {failureAt("b", findingid.GPUNICDistance, gpu), findingid.AtCheck, "GPU 0/n/p"},
	} {
		p := &problem{finding: c.finding}
		in.locate(p)
		expectThat(t, rule, fmt.Sprint(c.depth, " ", c.want), p.depth, outlineOfPlaces(p.places))
	}
}

// Only rail 1 of node a has a loopback, at 49 GB/s.
func TestPlacesOfACulprit(t *testing.T) {
	for rule, c := range map[string]struct {
		node   string
		change func(*pairs.Culprit)
		inHost float64
		want   string
	}{
		"without a loopback":    {"b", nil, 0, "mlx5_1:1/n/slpc"},
		"fast in loopback":      {"a", nil, 44.9, "mlx5_1:1/n/lc"},
		"and in host memory":    {"a", nil, 45, "mlx5_1:1/n/lpc"},
		"transfers failed":      {"a", func(c *pairs.Culprit) { c.GBps = pairs.FailedGBps }, 0, "mlx5_1:1/n/lpc"},
		"all rails":             {"a", func(c *pairs.Culprit) { c.Rails = nil }, 0, "mlx5_0:1/n/slpc mlx5_1:1/n/lc mlx5_2:1/n/slpc"},
		"a port that is down":   {"a", func(c *pairs.Culprit) { c.Down = "mlx5_7:2" }, 0, "mlx5_7:2/n/li"},
		"an unnamed port":       {"z", nil, 0, "rail 1/n/slpc"},
		"several unnamed ports": {"z", func(c *pairs.Culprit) { c.Rails = []int{1, 2} }, 0, "/n/slpc"},
	} {
		in, culprit := pairedInput(), variantOf(culpritAt14(pairs.Port, c.node, 1), c.change)
		in.Results = append(in.Results, loopbackResult("a", "mlx5_1:1", "host", 392, 400))
		in.index().inHost = []pairs.Sample{{B: 2, Rail: 1, Value: c.inHost}}
		expectThat(t, rule, c.want, outlineOfPlaces(in.portPlaces(c.node, &culprit)))
	}
}
