package fleet

import (
	"fmt"
	"slices"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestNodesWithPortsDownMakeNoMajority(t *testing.T) {
	type node struct{ active, down int }
	for name, c := range map[string]struct {
		nodes  []node
		failed []string
		splits int // warnings that name no node
	}{
		"one node has a port down":    {[]node{{7, 1}, {8, 0}, {8, 0}}, []string{"n0"}, 0},
		"most have a port down":       {[]node{{7, 1}, {7, 1}, {7, 1}, {8, 0}, {8, 0}}, nil, 1},
		"and one has two":             {[]node{{7, 1}, {7, 1}, {7, 1}, {6, 2}, {8, 0}}, []string{"n3"}, 1},
		"one node has an extra port":  {[]node{{8, 0}, {8, 0}, {9, 0}}, []string{"n2"}, 0},
		"all have an unused port too": {[]node{{8, 1}, {8, 1}, {9, 1}}, []string{"n2"}, 0},
	} {
		var facts []record.NodeFacts
		var findings []record.Finding
		for i, n := range c.nodes {
			host := fmt.Sprint("n", i)
			facts = append(facts, record.NodeFacts{Node: host, Facts: map[string]string{"RDMA ports active": fmt.Sprint(n.active)}})
			for range n.down {
				findings = append(findings, record.Finding{ID: findingid.RDMAPortState, Verdict: record.Fail, Node: host})
			}
		}
		var failed []string
		splits := 0
		for _, f := range discountDownPorts(compareFacts(facts), findings) {
			switch {
			case f.ID == findingid.NodesEqual && f.Verdict == record.Fail:
				failed = append(failed, f.Node)
			case f.Verdict == record.Warn && f.Node == "":
				splits++
			}
		}
		if !slices.Equal(failed, c.failed) || splits != c.splits {
			t.Errorf("%s: %v fail, with %d warnings; want %v and %d", name, failed, splits, c.failed, c.splits)
		}
	}
}

func TestIdleFunctionsExplainFewerActivePorts(t *testing.T) {
	for _, isAnotherDown := range []bool{false, true} {
		var in Input
		for i, active := range []string{"2", "4", "4"} {
			in.Nodes = append(in.Nodes, record.NodeFacts{Node: fmt.Sprint("n", i), Facts: map[string]string{"RDMA ports active": active}})
		}
		idle := record.Finding{ID: findingid.RDMAPortState, Verdict: record.Fail, Node: "n0", State: record.IdleFunction}
		if in.Findings = []record.Finding{idle, idle}; isAnotherDown {
			in.Findings[1].State = record.PortDown
		}
		found := Judge(in)
		at := slices.IndexFunc(found, func(f record.Finding) bool { return f.ID == findingid.NodesEqual && f.Node == "n0" })
		if at < 0 || (found[at].State == record.IdleFunction) == isAnotherDown {
			t.Errorf("another port is down: %t: %+v", isAnotherDown, found)
		}
	}
}
