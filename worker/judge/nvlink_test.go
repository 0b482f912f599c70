package judge

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// gpuWithLinks returns a GPU whose last links are down, and whose first links have these rates.
func gpuWithLinks(model string, up, down int, rates ...float64) record.GPU {
	g := record.GPU{Index: 3, PCI: "g3", Name: model}
	for i := range up + down {
		g.NVLinks = append(g.NVLinks, record.NVLink{Link: i, Up: new(i < up)})
	}
	for i := range rates {
		g.NVLinks[i].GBps = &rates[i]
	}
	return g
}

func expectGPU3(t *testing.T, found []record.Finding, node string) {
	t.Helper()
	expectPart(t, found, node, "GPU 3", record.Device{Name: "GPU 3", PCI: "g3"})
}

func TestNVLinksAgainstModelAndPeers(t *testing.T) {
	of := func(gpus ...record.GPU) []record.Finding { return NVLinks(gpus, "", "a", nil) }
	gpu := gpuWithLinks
	mig := func(g record.GPU) record.GPU { return changed(g, func(g *record.GPU) { g.MIG = new(true) }) }
	dead := gpu("H200", 0, 18)
	stateless := record.GPU{Name: "H200", NVLinks: []record.NVLink{{GBps: new(1.0)}}}
	checkRules(t, "gpu-nvlink", []ruleCase{
		{"all up", of(gpu("H200", 18, 0)), "pass: 18, 18, !inactive"},
		{"one down", of(gpu("H200", 17, 1)), "fail: 17, 17, 6 %, 18, !slow"},
		{"two down and one slow", of(gpu("H200", 16, 2, 25, 12.5)), "fail: 16, 16, 17, 11 %, link 1, 12.5, 18, !link 0"},
		{"all are slow", of(gpu("B200", 18, 0, 25, 25)), "fail: link 0, link 1, 25, 53.125"},
		{"93 % of the model's rate", of(gpu("A100-SXM4", 12, 0, 23.25)), "pass"},
		{"less", of(gpu("A100-SXM4", 12, 0, 23.24)), "fail"},
		{"slower than its other links", of(gpu("new", 3, 0, 47, 50, 46)), "fail: link 2, 46, 50, !link 0"},
		{"a link that is down has no rate", of(gpu("H200 NVL", 1, 1, 25, 0)), "warn: bridges"},
		{"unwired links", of(gpu("H100 NVL", 12, 6)), "pass: 12, 17, 12, 6"},
		{"one of them is listed", of(gpu("H100 NVL", 12, 1)), "pass: design"},
		{"none is listed", of(gpu("H100 NVL", 12, 0)), "pass: !design"},
		{"the loss is of the wired links", of(gpu("H100 NVL", 9, 9)), "fail: 25 %, 12"},
		{"no bridge", of(gpu("H100 NVL", 0, 18), gpu("A40", 0, 4)), "warn: 12 links, bridge | warn: !0 links ("},
		{"no links are listed", of(gpu("H200", 0, 0), gpu("V100-PCIE", 0, 0), gpu("L4", 0, 0)), "unknown: 18 | n/a: reported | n/a: reported"},
		{"a list that is known to be cut off", NVLinks([]record.GPU{gpu("new", 3, 1)}, "", "", map[int]bool{3: true}), "unknown: truncated, 4"},
		{"a link is down in a short list", of(gpu("H200", 5, 1)), "fail"},
		{"a short list", of(gpu("H200", 5, 0)), "unknown: 5, nvidia-smi"},
		{"links without a state are not down", of(stateless, stateless), "unknown | unknown"},
		{"nor are they up", of(record.GPU{Name: "new", NVLinks: stateless.NVLinks}), "unknown: could not be read"},
		{"fewer than a peer", of(gpu("new", 4, 0), gpu("new", 3, 1), gpu("new", 2, 0)), "pass | fail: 3, 3, 4 | pass"},
		{"an unknown model without peers", of(gpu("new", 0, 1)), "unknown: all"},
		{"an unlisted model", of(gpu("new", 4, 0), gpu("new", 3, 1), gpu("H800", 8, 0)), "pass: unlisted | fail: unlisted | pass: !unlisted"},
		{"an unlisted model has lost all", of(gpu("new", 0, 4), gpu("new", 0, 4)), "fail: unlisted"},
		{"one GPU has lost all", of(dead), "fail: GPU 3, all, 100 %"},
		{"beside a healthy one", of(dead, gpu("H200", 18, 0), dead), "fail | pass | fail"},
		{"all have lost all", of(dead, mig(dead), gpu("H200", 0, 0), gpu("H200", 0, 1)), "fail: all GPUs, 2, fabricmanager"},
		{"MIG", of(mig(dead), mig(gpu("H200", 1, 17))), "n/a: MIG | fail"},
	})
	expectGPU3(t, of(dead), "a")
	expectPart(t, of(dead, dead), "a", "all GPUs", record.Device{})
	expectEvidence(t, of(gpu("H200", 18, 0)), "H200", "18")
}

func TestRegistrationWithTheFabric(t *testing.T) {
	in := func(state record.FabricState, status record.FabricStatus) []record.Finding {
		return Fabric([]record.GPU{{}, {Index: 3, PCI: "g3", Fabric: &record.Fabric{State: state, Status: status}}}, "", "a")
	}
	ready := &record.Fabric{State: record.FabricCompleted}
	rack := record.GPU{C2C: new(true), Fabric: ready}
	checkRules(t, "gpu-fabric", []ruleCase{
		{"no fabric", in(record.FabricNone, ""), "n/a"},
		{"registered", in(record.FabricCompleted, record.FabricOK), "pass"},
		{"in progress", in(record.FabricInProgress, ""), "fail: repeat the check"},
		{"refused", in(record.FabricCompleted, "timeout"), "fail: timeout, SXid"},
		{"not started", in(record.FabricNotStarted, ""), "fail: fabric manager, reset"},
		{"a state that was not read", in("unknown_error", ""), "unknown"},
		{"no IMEX without C2C", IMEX([]record.GPU{{Fabric: ready}, {Fabric: ready, C2C: new(false)}}, false, ""), ""},
		{"one channel for all GPUs", IMEX([]record.GPU{{}, rack, rack}, false, ""),
			"warn: 2.25, aborts, NCCL_MNNVL_ENABLE=0, nvidia-imex, !uses the network"},
		{"a channel proves nothing", IMEX([]record.GPU{rack}, true, ""), "pass: domain was not tested, !can be shared"},
	})
	expectGPU3(t, in(record.FabricNone, ""), "a")
	expectEvidence(t, in(record.FabricCompleted, "timeout"), "completed timeout")
}

func TestPeersOverNVLinkAndXGMI(t *testing.T) {
	node := record.Topology{GPUs: []record.GPU{{Index: 0}, {Index: 1}, {Index: 2}, {Index: 3, PCI: "g3"}, {Index: 4}}}
	for _, row := range []string{"X SYS SYS SYS SYS", "SYS X NV4 SYS NV2", "SYS NV4 X SYS NODE", "SYS SYS SYS X SYS", "SYS NV2 NODE SYS X"} {
		node.Paths = append(node.Paths, strings.Fields(row))
	}
	found := NVLinkPeers(node, []int{3}, "", "a")
	checkRules(t, "gpu-nvlink", []ruleCase{{"NVLink", found, "pass: GPU 1, 2 | pass: GPU 2, 1 | fail: GPU 3 | pass: GPU 4, 1"}})
	expectGPU3(t, found[2:3], "a")
	expectEvidence(t, found[:1], "SYS X NV4 SYS NV2")
	xgmi := func(links ...int) []record.Finding {
		var gpus []record.GPU
		for i, n := range links {
			gpus = append(gpus, record.GPU{Index: i, Vendor: record.AMD, XGMI: make([]record.XGMI, n)})
		}
		return XGMI(gpus, "")
	}
	checkRules(t, "gpu-xgmi", []ruleCase{
		{"a pair", xgmi(1, 1), "pass: GPU 0, 1 | pass"},
		{"both ends of a link", xgmi(3, 3, 2, 2), "pass | pass | fail: GPU 2, 2, 3 | fail"},
		{"a GPU that is cut off", xgmi(2, 0, 2, 2), "pass | fail: GPU 1, 0, 2 | pass | pass"},
		{"two separate links", xgmi(4, 3, 3, 3, 3), "pass | fail | fail | fail | fail"},
		{"two links of one GPU", xgmi(3, 1, 2, 2), "pass | fail | pass | pass"},
	})
	expectEvidence(t, xgmi(1, 1), "1", "1")
}

func TestUnreadNVLinkIsNotLost(t *testing.T) {
	for want, second := range map[record.Verdict]bool{record.Unknown: true, record.Fail: false} {
		g := record.GPU{Name: "NVIDIA H200", NVLinks: slices.Repeat([]record.NVLink{{Up: new(true)}}, 18)}
		g.NVLinks[0].Up, g.NVLinks[1].Up = nil, &second
		if got := NVLinks([]record.GPU{g}, "", "a", nil)[0]; got.Verdict != want {
			t.Errorf("%s: %s, expected %s", got.Got, got.Verdict, want)
		}
	}
}
