package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// comparePartitions fails the findings of ports whose partition differs from that of the same port on most nodes: they
// cannot reach those. Rails may have partitions of their own. If no partition prevails, it adds a failure of all nodes.
func comparePartitions(findings []record.Finding) []record.Finding {
	type nodesByPartition map[string][]string
	byPort, all := map[string]nodesByPartition{}, nodesByPartition{} // all has a node once for each of its ports
	var ports []*record.Finding
	for i := range findings {
		if f := &findings[i]; f.ID == findingid.RDMAPKey && f.State != "" {
			port := f.Device.String()
			if byPort[port] == nil {
				byPort[port] = nodesByPartition{}
			}
			byPort[port][f.State], all[f.State] = append(byPort[port][f.State], f.Node), append(all[f.State], f.Node)
			ports = append(ports, f)
		}
	}
	if len(all) < 2 || !slices.ContainsFunc(ports, func(f *record.Finding) bool { return f.Node != ports[0].Node }) {
		return findings
	}
	const remedy = "put the ports into one partition in the subnet manager (partitions.conf), or choose one that all have " +
		"with NCCL_IB_PKEY_VALUE"
	var undecided nodesByPartition
	for _, f := range ports {
		votes := byPort[f.Device.String()]
		if len(votes) == 1 {
			if slices.ContainsFunc(all[f.State], func(node string) bool { return node != f.Node }) {
				continue
			}
			votes = all // no other node has a port of this name
		}
		moreUsed := func(a, b string) int { return cmp.Or(len(votes[b])-len(votes[a]), len(all[b])-len(all[a])) }
		ranked := slices.SortedFunc(maps.Keys(votes), moreUsed)
		switch usual := ranked[0]; {
		case moreUsed(usual, ranked[1]) == 0:
			undecided = votes
		case f.State != usual:
			f.Verdict, f.Got, f.Remedy = record.Fail, fmt.Sprintf("in partition %s, so it cannot reach the other nodes", f.State), remedy
			f.Want = fmt.Sprintf("partition %s, as on most nodes", usual)
		}
	}
	if undecided == nil {
		return findings
	}
	for partition, nodes := range undecided {
		undecided[partition] = slices.Compact(nodes)
	}
	return append(findings, record.Finding{ID: findingid.RDMAPKey, Verdict: record.Fail, Subject: "partitions", Want: "equal on all nodes",
		Got: describeSplit(slices.Sorted(maps.Keys(undecided)), undecided), Device: record.Device{Class: record.NICs}, Remedy: remedy})
}
