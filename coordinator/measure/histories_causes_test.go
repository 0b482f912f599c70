package measure

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"busbw/coordinator/accept"
	"busbw/coordinator/fleet"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A blamedPart is a part of a node, or the whole node if part is "".
type blamedPart struct{ node, part string }

// blamedParts returns the parts that the causes of failures name, once for each cause. Those that are like their peers are not blamed.
func blamedParts(r *accept.Report) (parts []blamedPart) {
	for _, c := range r.Causes {
		if c.Verdict != record.Fail || c.Undecided || c.LikePeers {
			continue
		}
		for _, node := range c.Nodes {
			parts = append(parts, blamedPart{node, c.Part})
		}
	}
	return parts
}

// expectCausesInConclusion checks that the closing lines name the part of every failure, and the screen each cause once.
func expectCausesInConclusion(t *testing.T, r *accept.Report) {
	t.Helper()
	for _, c := range r.Causes {
		if c.Verdict != record.Fail || c.Part == "" && !c.Undecided || c.LikePeers {
			continue
		}
		who, said := textfmt.Hostlist(c.Nodes), r.Conclusion.Behind
		if c.Undecided && !strings.Contains(c.Text, who) { // a group of blocks lists its nodes
			who = strings.Join(c.Nodes, " or ")
		}
		one, other, _ := strings.Cut(c.Part, " or ") // the two GPUs of a copy
		namesPart := strings.Contains(said, one) && strings.Contains(said, other)
		if !strings.Contains(said, who) || !namesPart && c.ID != findingid.Pairs {
			t.Errorf("rule 5: the conclusion does not name %s %s: %s", who, c.Part, said)
		}
	}
}

// namesRootCauses is rule 5: each failed node has a cause, each cause is an event, and no fault hides another.
func namesRootCauses(t *testing.T, s *acceptStory) {
	expectCausesInConclusion(t, s.got.Report)
	blamed := blamedParts(s.got.Report)
	for node := range s.Nodes {
		host := simcluster.Host(node)
		own := slices.DeleteFunc(slices.Clone(blamed), func(b blamedPart) bool { return b.node != host })
		isAlike := slices.ContainsFunc(s.got.Causes, func(c accept.Cause) bool { return c.LikePeers && slices.Contains(c.Nodes, host) })
		if slices.Contains(s.got.Quarantined(), host) && len(own) == 0 && !isAlike && !s.mayAllMissTheLimit() {
			t.Errorf("rule 5: %s failed without a cause", host)
		}
		if s.mayAllMissTheLimit() {
			continue
		}
		own = s.tight.withoutSharedMiss(s.got.Report, own)
		events := s.On(node, simcluster.FailedCheck, simcluster.SlowPort, simcluster.SlowNCCL, simcluster.Crash, simcluster.Death,
			simcluster.Restart, simcluster.Partition, simcluster.LinkFault, simcluster.Hang, simcluster.WrongData, simcluster.LateJob)
		if len(events) > 0 && len(own) > len(events) {
			t.Errorf("rule 5: %s has %d faults, but the causes %v", host, len(events), own)
		}
		for _, b := range own {
			if b.part != "" && !slices.ContainsFunc(events, func(e simcluster.Event) bool { return s.mayBeIn(e, b.part) }) {
				t.Errorf("rule 5: %s of %s is healthy, but blamed", b.part, host)
			}
		}
		s.expectFaultsNamed(t, node, own)
	}
}

// mayBeIn reports whether an event is a fault of a part.
func (s *acceptStory) mayBeIn(e simcluster.Event, part string) bool {
	if e.Kind == simcluster.LateJob {
		return part == simcluster.GPU(0).Name
	}
	if e.Kind == simcluster.FailedCheck {
		return part == simcluster.NIC(0).Name
	}
	return e.Kind == simcluster.SlowPort && part == simcluster.NIC(e.Rail).Name
}

// expectFaultsNamed checks that the faults with which a node was delivered are among its causes, if they could be measured.
func (s *acceptStory) expectFaultsNamed(t *testing.T, node int, causes []blamedPart) {
	lost := s.On(node, simcluster.Crash, simcluster.Death, simcluster.Restart, simcluster.Partition, simcluster.LinkFault, simcluster.Hang,
		simcluster.LateJob)
	if !s.canFinish() || len(lost) > 0 || len(s.unaffected()) < s.enough() || slices.Contains(s.NoCUDA, node) {
		return
	}
	slowPorts := s.On(node, simcluster.SlowPort)
	for _, e := range s.clearFaults(node, simcluster.FailedCheck, simcluster.SlowPort) {
		named := slices.ContainsFunc(causes, func(b blamedPart) bool {
			return s.mayBeIn(e, b.part) || (b.part == "" && e.Kind == simcluster.SlowPort && len(slowPorts) >= s.Ranks)
		})
		if e.At == 0 && !named && (e.Kind == simcluster.FailedCheck || s.opts.Engine != record.NCCLEngine) {
			t.Errorf("rule 5: %s is not among the causes %v", e, causes)
		}
	}
}

// A partFault is a fault of one part of a simulated node.
type partFault struct {
	kind        partFaultKind
	node, index int
	share       float64 // of its rate that the part reaches
	reported    bool    // the node's checks show it, too
}

type partFaultKind string

const (
	narrowNIC   partFaultKind = "narrow NIC slot"
	narrowGPU   partFaultKind = "narrow GPU slot"
	slowNVLinks partFaultKind = "slow NVLinks"
	badCable    partFaultKind = "bad cable"
	deadPort    partFaultKind = "dead port"
)

func (f partFault) device() record.Device {
	if f.kind == narrowGPU || f.kind == slowNVLinks {
		return simcluster.GPU(f.index)
	}
	return simcluster.NIC(f.index)
}

// plantParts plants faults, and gives the nodes the findings that their checks would have.
func plantParts(sim *simcluster.Cluster, faults ...partFault) {
	sim.SlowParts, sim.SlowPorts = map[simcluster.Part]float64{}, map[simcluster.Port]float64{}
	active := slices.Repeat([]int{sim.Ranks}, sim.Nodes)
	for _, f := range faults {
		d, port := f.device(), simcluster.Port{Node: f.node, Rail: f.index}
		check := record.Finding{Verdict: record.Fail, Node: simcluster.Host(f.node), Device: d, Subject: d.Name}
		switch f.kind {
		case narrowNIC, narrowGPU:
			kind := simcluster.NICSlot
			if f.kind == narrowGPU {
				kind = simcluster.GPUSlot
			}
			sim.SlowParts[simcluster.Part{Kind: kind, Node: f.node, Index: f.index}] = f.share
			check.ID, check.Subject, check.Device = findingid.PCIeLink, "PCI device "+d.PCI, record.Device{PCI: d.PCI}
			check.Got, check.Want = "32 GT/s x8: 252 Gb/s raw, about 224 Gb/s usable", "32 GT/s x16"
			check.Slot, check.Remedy = &record.Slot{GTs: 32, Lanes: 8, PCI: d.PCI}, "reseat the card and its riser"
		case slowNVLinks:
			sim.SlowParts[simcluster.Part{Kind: simcluster.NVLinks, Node: f.node, Index: f.index}] = f.share
			check.ID, check.Got, check.Want, check.Remedy = findingid.GPUNVLink, "9 links are active", "18", "reset the GPU"
		case badCable:
			sim.SlowPorts[port] = f.share
			check.ID, check.Got, check.Remedy = findingid.RDMACounters, "symbol_error +9000", "swap the cable"
		case deadPort:
			sim.DownPorts = append(sim.DownPorts, port)
			active[f.node]--
			check.ID, check.Subject, check.State = findingid.RDMAPortState, d.Name+" port 1", record.PortDown
			check.Got, check.Want = "DOWN, Polling: no link partner", "ACTIVE, LinkUp"
			check.Remedy = "check that the cable or module is seated, and that the remote port is powered and enabled"
		}
		if f.reported || f.kind == deadPort {
			sim.Findings = append(sim.Findings, check)
		}
	}
	var facts []record.NodeFacts
	for node, n := range active {
		facts = append(facts, record.NodeFacts{Node: simcluster.Host(node), Facts: map[string]string{
			"RDMA ports active": fmt.Sprint(n), "RDMA port rates": fmt.Sprint(n, " × 400 Gb/s"),
			"RDMA interface MTU": fmt.Sprint(n, " × 4092"),
		}})
	}
	sim.Findings = fleet.Judge(fleet.Input{Checks: record.Checks{Findings: sim.Findings, Nodes: facts}})
}

// Two slow paths of one GPU are two faults, also if no check shows them.
func TestSlowSlotAndSlowNVLinksOfOneGPU(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 5, 4, "")
		sim.TopologyOf, o.PairTests = sim.FullTopology, quickPairTests()
		plantParts(sim, partFault{narrowGPU, 0, 1, 0.47, false}, partFault{slowNVLinks, 0, 1, 0.4, false})
		expectParts(t, mustAccept(t, sim, o).Report, blamedPart{"gpu000", "GPU 1"}, blamedPart{"gpu000", "GPU 1"})
	})
}

func expectParts(t *testing.T, r *accept.Report, want ...blamedPart) {
	t.Helper()
	byName := func(a, b blamedPart) int { return strings.Compare(a.node+a.part, b.node+b.part) }
	got := blamedParts(r)
	slices.SortFunc(got, byName)
	slices.SortFunc(want, byName)
	if !slices.Equal(got, want) {
		t.Errorf("rule 5: the causes are %v, expected %v", got, want)
	}
	expectCausesInConclusion(t, r)
}

func screenOf(t *testing.T, r *accept.Report) string {
	t.Helper()
	var screen strings.Builder
	if err := r.WriteTable(&screen, ""); err != nil {
		t.Fatal(err)
	}
	return screen.String()
}

// Three faults on two of four nodes fit one screen, although NCCL is missing and a GPU is in use.
func TestScreenOfThreeFaults(t *testing.T) {
	t.Setenv("COLUMNS", "120")
	synctest.Test(t, func(t *testing.T) {
		sim, o := h100s(t, 4)
		sim.GPUs.NoNCCL = []int{0, 1, 2, 3}
		plantParts(sim, partFault{narrowNIC, 1, 4, 0.57, true}, partFault{slowNVLinks, 1, 3, 0.5, false},
			partFault{kind: deadPort, node: 2, index: 2})
		sim.Findings = append(sim.Findings, record.Finding{
			ID: findingid.GPUProcesses, Verdict: record.Warn, Node: "gpu003", Subject: "GPU 6", Device: simcluster.GPU(6),
			Got: "in use by processes [4711]", Want: "no other processes",
			Remedy: "stop these processes or wait for them; they distort measurements",
		})
		got := mustAccept(t, sim, o)
		expectParts(t, got.Report, blamedPart{"gpu001", "mlx5_4"}, blamedPart{"gpu001", "GPU 3"}, blamedPart{"gpu002", "mlx5_2"})
		screen := screenOf(t, got.Report)
		t.Log("\n" + screen)
		if lines := strings.Count(screen, "\n"); lines > 40 || strings.Contains(screen, "mlx5_3") || len(got.Failures) != 3 {
			t.Errorf("%d lines and %d failures; expected at most 40, 3, and no word of mlx5_3", lines, len(got.Failures))
		}
		if !strings.Contains(strings.Join(got.Failures[2].Symptoms, " "), "rail 2: not measured") {
			t.Error("the rail on the substitute port is not reported")
		}
	})
}

// Without the checks, busbw pairs names a dead port too. Its only partner does not pass, because a rail is untested.
func TestPairsWithADeadPort(t *testing.T) {
	for _, nodes := range []int{2, 6} {
		simulate(t, fmt.Sprint(nodes), func(t *testing.T) {
			sim, o := gpuAcceptance(t, nodes, 4, "")
			sim.DownPorts = []simcluster.Port{{Node: 1, Rail: 2}}
			o.MinGBps, o.MinBothGBps = 40, 40
			got, err := Pairs(t.Context(), setupOn(sim, io.Discard), PairOptions{PairTests: o.PairTests, Output: o.Out + "/pairs.jsonl"})
			if err != nil {
				t.Fatal(err)
			}
			end := accept.ConcludePairs(accept.Input{Nodes: got.Table.Nodes, Table: got.Table, Pairs: got.Report, Results: got.Results})
			if want := "gpu001 mlx5_2:1 is not active, so rail 2 was not measured"; end.Verdict != record.Fail || end.Behind != want {
				t.Errorf("%+v", end)
			}
			if good := len(got.Report.Good()); (nodes == 2 && good != 0) || (nodes > 2 && good != nodes-1) {
				t.Errorf("passed: %v", got.Report.Good())
			}
		})
	}
}

// Three faults on one rail of five nodes are not the fault of its switch: the other two nodes are fast with each other.
func TestThreeFaultsOnOneRail(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 5, 4, "")
		sim.TopologyOf, o.PairTests = sim.FullTopology, quickPairTests()
		o.MinGBps, o.MinBothGBps = 40, 40
		plantParts(sim, partFault{narrowGPU, 0, 3, 0.36, false}, partFault{narrowNIC, 1, 3, 0.28, true}, partFault{badCable, 2, 3, 0.36, true})
		got := mustAccept(t, sim, o)
		expectParts(t, got.Report, blamedPart{"gpu000", "GPU 3"}, blamedPart{"gpu001", "mlx5_3"}, blamedPart{"gpu002", "mlx5_3"})
		if failed := got.Quarantined(); len(failed) != 3 {
			t.Errorf("%v failed", failed)
		}
	})
}
