package cables

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// portName identifies a cable's port within its node.
func (c Cable) portName() string { return fmt.Sprintf("%s port %d", c.Device, c.Port) }

// portLists holds each node's ports that have a link, in map order.
type portLists struct {
	byNode   map[string][]string // by node
	nodes    map[string]int      // number of nodes with each list, by listKey
	usual    []string            // the most frequent list
	complete map[string][]string // by node: the full list, if the node has only part of it
}

func listKey(list []string) string { return strings.Join(list, ", ") }

func newPortLists(cables []Cable) portLists {
	a := portLists{byNode: map[string][]string{}, nodes: map[string]int{}, complete: map[string][]string{}}
	for _, c := range cables {
		if !c.unnamed {
			a.byNode[c.Node] = append(a.byNode[c.Node], c.portName())
		}
	}
	for _, list := range a.byNode {
		a.nodes[listKey(list)]++
	}
	a.usual = a.mostFrequent(func([]string) bool { return true })
	// Identical NICs may be named in two ways in one fabric: HCA-1 and mlx5_0.
	other := a.mostFrequent(func(list []string) bool { return len(list) == len(a.usual) && len(without(list, a.usual)) == len(list) })
	for node, list := range a.byNode {
		for _, whole := range [][]string{a.usual, other} {
			if len(list) < len(whole) && len(without(list, whole)) == 0 {
				a.complete[node] = whole
			}
		}
	}
	return a
}

func (a portLists) mostFrequent(fits func([]string) bool) (most []string) {
	for _, list := range a.byNode {
		if fits(list) && cmp.Or(a.nodes[listKey(list)]-a.nodes[listKey(most)], len(list)-len(most), slices.Compare(most, list)) > 0 {
			most = list
		}
	}
	return most
}

func without(list, these []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(p string) bool { return slices.Contains(these, p) })
}

// rail returns the index of a cable's port within its node. Ports without a link keep their index.
func (a portLists) rail(c Cable) int {
	if whole := a.complete[c.Node]; whole != nil {
		return slices.Index(whole, c.portName())
	}
	return slices.Index(a.byNode[c.Node], c.portName())
}

// Missing finds ports that lack a link that other nodes have. A node with at most half of the usual ports is
// assumed to be of another type, such as storage, unless it is named like the usual nodes. The finding is only a
// warning if several nodes lack the same links, if few ports are left, or if the port may be an unnamed one.
func Missing(cables []Cable) (out []record.Finding) {
	a, hasUnnamed := newPortLists(cables), Unnamed(cables) != nil
	healthy, degraded := a.leaves(cables)
	series := map[string]bool{}
	for node, list := range a.byNode {
		if slices.Equal(list, a.usual) {
			series[textio.NamePattern(node)] = true
		}
	}
	for _, node := range slices.SortedFunc(maps.Keys(a.byNode), textfmt.CompareNatural) {
		list := a.byNode[node]
		if a.complete[node] == nil || 2*len(list) <= len(a.usual) && !series[textio.NamePattern(node)] {
			continue
		}
		lost, most := without(a.complete[node], list), a.nodes[listKey(a.complete[node])]
		f := record.Finding{ID: findingid.FabricLink, Verdict: record.Fail, Node: node, Subject: listKey(lost),
			Got: "no active link", Want: "an active link, to match " + textfmt.Count(most, "other node"),
			Evidence: []record.Evidence{{From: "fabric", Value: node + " has only " + listKey(list)}},
			Remedy:   "check the port on the node (busbw check); reseat or replace the cable or module"}
		if hasUnnamed || most == 1 || a.nodes[listKey(list)] > 1 || len(list) == 1 || 2*len(list) < len(a.usual) {
			f.Verdict = record.Warn
		}
		if leaf := degraded[node]; !healthy[leaf] && a.nodes[listKey(list)] > 2 {
			f.Remedy = "no named node on " + leaf +
				" has all its links: first check whether a whole leaf switch is down or missing from the output; then " + f.Remedy
		}
		out = append(out, f)
	}
	return out
}

// leaves returns the leaf switches that have a fully connected node, and the first leaf switch of each node that
// lacks a link.
func (a portLists) leaves(cables []Cable) (healthy map[string]bool, degraded map[string]string) {
	healthy, degraded = map[string]bool{}, map[string]string{}
	for _, c := range cables {
		if a.complete[c.Node] != nil {
			degraded[c.Node] = cmp.Or(degraded[c.Node], c.Leaf)
		} else if len(a.byNode[c.Node]) >= len(a.usual) {
			healthy[c.Leaf] = true
		}
	}
	return healthy, degraded
}

// Unnamed warns about cables whose NIC is unknown and which therefore have no rail.
func Unnamed(cables []Cable) []record.Finding {
	var at []string
	for _, c := range cables {
		if c.unnamed {
			at = append(at, c.Node+" "+c.Device)
		}
	}
	if at == nil {
		return nil
	}
	remedy := "set the host names and start rdma-ndd, or use --join, which identifies NICs by GUID"
	if slices.ContainsFunc(cables, func(c Cable) bool { return c.unnamed && c.lldp }) {
		remedy = "provide the switch's detailed output (lldpctl, show lldp neighbors detail) or the nodes' lldpctl; " +
			"each node needs lldpd and a unique host name"
	}
	return []record.Finding{{ID: findingid.Cabling, Verdict: record.Warn, Subject: textfmt.Count(len(at), "cable"),
		Got: "not checked: the NIC has no unique name in the fabric", Want: "host and device in each description",
		Evidence: []record.Evidence{{From: "fabric", Value: listKey(at[:min(len(at), 8)])}},
		Remedy:   remedy}}
}
