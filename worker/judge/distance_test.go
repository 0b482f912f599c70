package judge

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// topologyOf returns a node with a GPU for each row, which has its distances to the NICs.
func topologyOf(rows ...string) (t record.Topology) {
	for i, row := range rows {
		t.GPUs = append(t.GPUs, record.GPU{Index: i, PCI: fmt.Sprint("g", i)})
		t.Paths = append(t.Paths, append(make([]string, len(rows)), strings.Fields(row)...))
	}
	for i := range strings.Fields(rows[0]) {
		t.NICs = append(t.NICs, record.NIC{Name: fmt.Sprint("nic", i), RDMA: true, Up: new(true), Gbps: new(400.0)})
	}
	return t
}

func TestDistanceToTheNearestNIC(t *testing.T) {
	type node = record.Topology
	of := func(n node) []record.Finding { return NICDistances(n, nil, "", "a", false) }
	far := func(change func(*node)) []record.Finding {
		return of(changed(topologyOf("SYS PIX", "NODE SYS"), change))
	}
	behind := func(gpu string, n node) []record.Finding {
		return NICDistances(n, map[string]bool{gpu: true}, "", "", false)
	}
	rated := func(gbps ...float64) []record.Finding {
		n := topologyOf("PIX PXB SYS SYS", "SYS SYS SYS SYS")
		for i := range gbps {
			n.NICs[i].Gbps = &gbps[i]
		}
		return of(n)
	}
	checkRules(t, "gpu-nic-distance", []ruleCase{
		{"no NIC", of(topologyOf("")), ""},
		{"all of the nearest", of(topologyOf("SYS PXB ? PXB PHB")), "pass: PXB, nic1, nic3, PIX, !nic0, !nic2, !nic4"},
		{"a known distance is nearer", of(topologyOf("? SYS")), "pass: SYS, nic1, other GPU, !nic0"},
		{"an unknown distance", of(topologyOf("?")), "unknown: !virtual"},
		{"a virtual machine", NICDistances(topologyOf("PIX"), nil, "", "", true), "unknown: virtual"},
		{"only a GPU behind a switch can be nearer", behind("g1", topologyOf("PHB", "PHB")), "pass: not behind | warn: PHB"},
		{"farther than another GPU", far(func(*node) {}), "pass: PIX, nic1 | warn: NODE, nic0, move"},
		{"without C2C", far(func(n *node) { n.GPUs[1].C2C = new(false) }), "pass | warn: move"},
		{"with C2C", far(func(n *node) { n.GPUs[1].C2C = new(true) }), "pass | warn: C2C, !move"},
		{"no GPUDirect", far(func(n *node) { n.GPUs[1].Name = "GeForce" }), "pass | n/a: GPUDirect"},
		{"hidden devices", far(func(n *node) { n.Hidden = make([]record.HiddenDevice, 1) }), "pass | n/a: process"},
		{"the far NIC has no RDMA", far(func(n *node) { n.NICs[0].RDMA = false }), "pass | n/a: SYS, nic1, fewer NICs"},
		{"it is down", far(func(n *node) { n.NICs[0].Up = new(false) }), "pass | n/a: NODE, nic0"},
		{"its state is unknown", far(func(n *node) { n.NICs[0].Up = nil }), "pass | warn"},
		{"no rate is known", far(func(n *node) { n.NICs[0].Gbps, n.NICs[1].Gbps = nil, nil }), "pass | warn"},
		{"all far NICs are slower", rated(200, 400, 100, 25), "pass | n/a"},
		{"one is as fast as a near one", rated(200, 400, 200, 25), "pass | warn"},
	})
	expectPart(t, of(topologyOf("PIX", "PXB"))[1:], "a", "GPU 1", record.Device{Name: "GPU 1", PCI: "g1"})
	expectEvidence(t, of(topologyOf("PIX")), "PIX")
}
