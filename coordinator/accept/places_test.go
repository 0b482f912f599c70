package accept

import (
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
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
			meet := func(a, b area) bool { return place{d[0], a}.meets(place{d[1], b}) }
			expectValues(t, want+" false",
				meet(linkArea, trafficAreas), meet(slotArea, slotArea), meet(workerArea, workerArea), meet(linkArea, slotArea))
		}
	}
	slot := func(name string) place { return place{record.Device{Name: name}, slotArea} }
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
	expect := func(want cause, wantConfidence string, c pairs.Culprit, loopback *judgedDevice, checks ...record.Finding) {
		t.Helper()
		var d diagnosis
		c.GBps, d.gbps, d.healthyGbps, d.culprit, d.test, d.checks = 20, 160, 400, &c, loopback, checks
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
		return (&Input{Profile: &Profile{GPUs: &GPUs{NVLinks: links}}}).diagnoseLimit(p) != nil
	}
	expectValues(t, "true false false false", lacksNVLink(1, 49.9), lacksNVLink(1, 50.1), lacksNVLink(0, 49.9), lacksNVLink(1, 0))
	expected := func(r record.Result) float64 { return new(Input).expectedGbps(&judgedDevice{result: &r, peerGBps: 55}) }
	expectValues(t, "440 400", expected(hostToDeviceResult("a", 0, 20)), expected(loopbackResult("a", "x:1", "host", 100, 400)))
}

// The headline of a pair test names a node with a failed check, although its pairs were fast.
func TestFastNodeWithAFailureIsNamed(t *testing.T) {
	in := cluster(6, 1, nil, nil)
	in.Findings = []record.Finding{finding("n4", findingid.RDMACounters, "mlx5_0", "errors")}
	c := ConcludePairs(in)
	expectValues(t, "fail true", c.Verdict, strings.Contains(c.Nodes, "n4"))
}
