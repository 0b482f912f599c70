package plan

import (
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// rails returns, for each NIC of an NVLink domain, the first rank on it. The native engine's rings and trees have a
// channel for each.
func (m *Machine) rails(nodes int) (rails []int) {
	if m.onePath(nodes) || m.throughAllRanks {
		return nil
	}
	ports := min(m.NICs, m.GPUs)
	for r := range min(m.NVLink.Domain, nodes*m.GPUs) {
		firstOnNIC := r == 0 || r*ports/m.GPUs != (r-1)*ports/m.GPUs
		if firstOnNIC && (r == 0 || !m.oneRail) {
			rails = append(rails, r)
		}
	}
	return rails
}

// shownNICs returns how many NICs the ranks of a measured node had, or 0 if the results do not show that.
func shownNICs(results []record.Result) (nics int) {
	for i := range results {
		switch r := &results[i]; {
		case r.NICs != nil:
			nics = max(nics, r.NICs.Available)
		case r.Verbs != nil && r.Nodes > 0:
			ofNode := r.Verbs.Rails[:len(r.Verbs.Rails)/r.Nodes]
			nics = max(nics, len(slices.Compact(slices.Sorted(slices.Values(ofNode)))))
		case r.Schedules > 0 && usesBothPaths(r) && len(r.Seconds) > 0: // it would state several NICs
			nics = max(nics, 1)
		}
	}
	return nics
}

// measuredNICs returns how many NICs the perNode ranks of a measured node had. described may be nil. If nothing says it,
// ranks that used the network together count as sharing one, which keeps the bandwidth of the node. Otherwise it is 0.
func measuredNICs(results []record.Result, described *Cluster, perNode int) int {
	together := func(r record.Result) bool { return usesBothPaths(&r) || r.Scope == record.CrossScope && r.Groups > 1 }
	switch shown, ports := shownNICs(results), pairTestsOf(results).ports; {
	case shown > 0:
		return min(shown, perNode)
	case described != nil:
		return min(described.NICs, perNode)
	case ports > 0:
		return min(ports, perNode)
	case slices.ContainsFunc(results, together):
		return 1
	}
	return 0
}

// usesBothPaths reports whether a result is of the native engine, over several nodes with several ranks.
func usesBothPaths(r *record.Result) bool {
	return r.Engine == record.NativeEngine && r.Scope == record.GlobalScope && r.Nodes > 1 && r.Ranks > r.Nodes
}

// groupsPerNIC returns how many groups of a result of scope cross shared the busiest NIC.
func (m *Measured) groupsPerNIC(r *record.Result) int {
	return (groupsPerNode(r) + m.nics - 1) / m.nics
}

// groupsPerNode returns how many groups of a result of scope cross had a rank on each node.
func groupsPerNode(r *record.Result) int { return max(1, r.Groups/max(1, len(r.Blocks))) }

// nodeTreeVersion is the record.ScheduleVersion since which a tree is one of nodes also with a single NIC.
const nodeTreeVersion = 2

// dependsOnRails reports whether a measurement's schedule is another with rails than without.
func (m *Measured) dependsOnRails(t *timedPoint) bool {
	return usesBothPaths(&t.Result) && schedule.TakesRails(t.point.op, t.point.algorithm) && (m.nics > 1 || t.point.algorithm == "tree")
}

// wentThroughAllRanks reports whether a measurement is of an earlier release's single ring or tree, which ignored the nodes.
func (m *Measured) wentThroughAllRanks(t *timedPoint) bool {
	return m.dependsOnRails(t) && (t.Schedules == 0 || m.nics == 1 && t.Schedules < nodeTreeVersion)
}

// hasOnlyEarlierTrees reports whether trees were measured on a single NIC, and all of them went through all ranks.
func (m *Measured) hasOnlyEarlierTrees(timed []timedPoint) bool {
	trees := sliceutil.Filter(timed, func(t timedPoint) bool { return m.dependsOnRails(&t) })
	return m.nics == 1 && len(trees) > 0 && sliceutil.All(trees, func(t timedPoint) bool { return m.wentThroughAllRanks(&t) })
}

// hasOtherSchedule reports whether a measurement is of a schedule that the machine would not run.
func (m *Machine) hasOtherSchedule(t *timedPoint) bool {
	return m.Measured.wentThroughAllRanks(t) && !m.throughAllRanks
}

// ranOnDevices reports whether a result had the piece sizes of GPUs.
func ranOnDevices(r *record.Result) bool { return r.Schedules > 0 && r.Memory != record.MemoryHost }
