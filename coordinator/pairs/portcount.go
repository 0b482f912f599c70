package pairs

import (
	"fmt"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// adoptPorts keeps what a test says about the nodes' ports.
func (t *Table) adoptPorts(r *record.Result) {
	if r.Verbs != nil && len(r.Hosts) > 0 && len(r.Verbs.Rails)%len(r.Hosts) == 0 {
		t.ports, t.substitutes = r.Verbs.Rails, t.substitutesOf(r)
	}
	if r.PairPorts != nil {
		t.portCounts = *r.PairPorts
	}
}

// Ports returns how many ports of a typical node were measured. It is less than Rails if GPUs took turns on a port.
func (t *Table) Ports() int {
	if t.portCounts.Count > 0 {
		return min(t.portCounts.Count, t.Rails)
	}
	return t.Rails
}

// SharesPorts reports whether some ranks share a port. t may be nil.
func (t *Table) SharesPorts() bool { return t != nil && t.portCounts.Shared }

// untestedPorts counts the ports that no rail has used, as when a node has fewer ranks than the others have ports.
func (t *Table) untestedPorts() []string {
	all := t.portCounts.Count
	if all <= t.Rails || len(t.substitutes) > 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d of the %d ports of each node, because the pairs ran on %s",
		all-t.Rails, all, textfmt.Count(t.Rails, "rail"))}
}

// flagFewerPorts names the nodes that may have lost a port. Their other ports are fast, so no pair shows that.
// A node fails only if most nodes are of its type and have more.
func (t *Table) flagFewerPorts(r *Report) {
	verdicts := map[string]record.Verdict{}
	for _, node := range t.portCounts.Fewer {
		verdicts[node] = record.Warn
	}
	for _, node := range t.portCounts.Lacking {
		verdicts[node] = record.Fail
	}
	for _, node := range t.Nodes {
		verdict, hasFewer := verdicts[node]
		if !hasFewer {
			continue
		}
		r.Fabric = append(r.Fabric, record.Finding{
			ID: findingid.NodesEqual, Verdict: verdict, Node: node, Subject: "ports in use", Device: record.Device{Class: record.NICs},
			Got:    fmt.Sprintf("the ranks of %s share fewer ports than those of other nodes", textfmt.SanitizeNode(node)),
			Want:   textfmt.Count(t.portCounts.Count, "port"),
			Remedy: "run busbw check on it to find the missing port; if it was built that way, test it with nodes of its own type",
		})
	}
}

// lackingPorts returns the nodes that flagFewerPorts has failed.
func (r *Report) lackingPorts() (nodes []string) {
	for _, f := range r.Fabric {
		if f.ID == findingid.NodesEqual && f.Verdict == record.Fail {
			nodes = append(nodes, f.Node)
		}
	}
	return nodes
}
