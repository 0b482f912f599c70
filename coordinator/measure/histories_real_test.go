package measure

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const (
	// severeShare is the share of its rate up to which a slow part is found however few nodes there are.
	severeShare = 0.6
	// clearShare is that up to which it is clearly below five peers: their spread is 3 %, and the margin at most 8 %.
	clearShare = 0.88
	// clearGPUShare is the same for a GPU's slot or NVLinks, whose margin is 10 %.
	clearGPUShare = 0.9 * 0.97
	// measuringLoss is the most by which a simulated test falls short of its slowest part.
	measuringLoss = 0.012
)

// tightLimits lie among the healthy parts. Each is a share of the nominal rate, or 0.
type tightLimits struct{ ports, copies, blocks float64 }

// drawTightLimits gives a quarter of the seeds one such limit.
func drawTightLimits(spread simcluster.Spread) (l tightLimits) {
	r := rand.New(rand.NewPCG(spread.Seed, 11))
	share := 1 - spread.Width*(0.3+0.7*r.Float64())
	switch kind := r.IntN(16); {
	case spread.Width == 0:
	case kind < 2:
		l.ports = share
	case kind == 2:
		l.copies = share
	case kind == 3:
		l.blocks = share - measuringLoss/2
	}
	return l
}

// profileLines returns the limits that only a profile can state.
func (l tightLimits) profileLines() string {
	switch {
	case l.copies > 0:
		return fmt.Sprintf("  - {test: device to host, memory: device, bytes: 1MiB, at_least: %g, unit: GB/s, source: a test}\n",
			l.copies*simcluster.HostCopyRate)
	case l.blocks > 0:
		return fmt.Sprintf("  - {test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, max_nodes: 2, bytes: 1GiB,"+
			" at_least: %g, unit: GB/s, source: a test}\n", l.blocks*simcluster.NCCLRate)
	}
	return ""
}

// lowestShare returns the drawn rate of a node's slowest healthy part of a kind.
func (s *story) lowestShare(node int, kind simcluster.PartKind) float64 {
	lowest := 1.0
	for i := range s.Ranks {
		lowest = min(lowest, s.Spread.Share(simcluster.Part{Kind: kind, Node: node, Index: i}))
	}
	return lowest
}

// mayMissNarrowly reports whether a tight limit may cost a healthy node its pass. A test between nodes also depends on the partner.
func (s *story) mayMissNarrowly(node int) bool {
	return s.tight.ports > 0 || s.tight.blocks > 0 || s.lowestShare(node, simcluster.GPUSlot) < s.tight.copies*1.0001
}

// missesALimit reports whether a part that a node was delivered with is slower than its limit.
func (s *acceptStory) missesALimit(node int) bool {
	port := s.lowestShare(node, simcluster.NICSlot)
	for _, e := range s.On(node, simcluster.SlowPort) {
		if e.At == 0 {
			port = min(port, e.Fraction)
		}
	}
	slowCopies := !slices.Contains(s.NoCUDA, node) && s.lowestShare(node, simcluster.GPUSlot) < s.tight.copies*0.9999
	return port*simcluster.LineRate < s.tests.MinGBps || slowCopies
}

// hasFewPeers reports whether fewer than five nodes are sure to be compared, so that only a limit judges their parts.
func (s *story) hasFewPeers() bool {
	lacksLibrary := func(node int) bool {
		return slices.Contains(s.NoCUDA, node) || s.tight.blocks > 0 && slices.Contains(s.NoNCCL, node)
	}
	return len(slices.DeleteFunc(s.unaffected(), lacksLibrary)) < accept.ComparedNodes
}

// isMarginal reports whether an event slows a part so little that it need not be found.
func (s *story) isMarginal(e simcluster.Event) bool {
	if e.Kind != simcluster.SlowPort && e.Kind != simcluster.SlowNCCL || e.Fraction <= severeShare {
		return false
	}
	missesLimit := e.Kind == simcluster.SlowPort && s.tight.ports == 0 && e.Fraction*simcluster.LineRate < s.tests.MinGBps
	return e.Fraction > clearShare || s.hasFewPeers() && !missesLimit
}

// clearFaults is On without the marginal events.
func (s *story) clearFaults(node int, kinds ...simcluster.EventKind) []simcluster.Event {
	return slices.DeleteFunc(s.On(node, kinds...), s.isMarginal)
}

// Rule 9: the status follows from the causes. Rule 2 adds that a node whose parts are like their peers is never failed.
func statusFollowsTheCauses(t *testing.T, s *acceptStory) { expectStatusOfCauses(t, s.got.Report) }

// expectStatusOfCauses checks that no node passes with a failed part, that every failure has a fix, and that only nodes with
// the status failed are called so.
func expectStatusOfCauses(t *testing.T, r *accept.Report) {
	t.Helper()
	status, failed := map[string]accept.Status{}, 0
	for _, n := range r.Statuses() {
		if status[n.Node] = n.Status; n.Status == accept.Failed {
			failed++
		}
	}
	for _, c := range r.Causes {
		for node := range status {
			namesItsPart := c.Part != "" && slices.Contains(c.Nodes, node) || strings.Contains(c.Text, node+" rail ")
			if c.Verdict == record.Fail && !c.Undecided && namesItsPart && status[node] == accept.Passed {
				t.Errorf("rule 9: %s passes, although a cause is %s", node, c.Text)
			}
		}
	}
	for _, f := range r.Failures {
		if f.Remedy == "" {
			t.Errorf("rule 9: the failure %s of %v has no fix", f.ID, f.Nodes)
		}
	}
	said := 0
	for clause := range strings.SplitSeq(strings.TrimPrefix(r.Conclusion.Nodes, "FAIL: "), "; ") {
		if strings.Contains(clause, "nodes failed") || strings.Contains(clause, "node failed") {
			said = len(status)
			fmt.Sscanf(clause, "%d of", &said)
		}
	}
	if said != failed {
		t.Errorf("rule 9: %d nodes have the status failed, and the headline is %s", failed, r.Conclusion.Nodes)
	}
}

// withoutSharedMiss removes, from the parts of a report's causes, those of a tight limit that no part reaches.
func (l tightLimits) withoutSharedMiss(r *accept.Report, parts []blamedPart) []blamedPart {
	for _, c := range r.Causes {
		isOfTheTest := l.ports > 0 && c.ID == findingid.Pairs || l.copies > 0 && c.ID == findingid.GPUCopy ||
			l.blocks > 0 && c.ID == findingid.Limit
		if c.Verdict != record.Fail || c.LikePeers || !isOfTheTest || len(c.Nodes) < 2 {
			continue
		}
		for _, node := range c.Nodes {
			if at := slices.Index(parts, blamedPart{node, c.Part}); at >= 0 {
				parts = slices.Delete(parts, at, at+1)
			}
		}
	}
	return parts
}
