package plan

import (
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

// rails returns, for each NIC of an NVLink domain, the first rank on it. The native engine's rings and trees have a
// channel for each.
func (m *Machine) rails(nodes int) (rails []int) {
	if m.onePath(nodes) {
		return nil
	}
	ports := min(m.NICs, m.GPUs)
	for r := range min(m.NVLink.Domain, nodes*m.GPUs) {
		firstOnNIC := r == 0 || r*ports/m.GPUs != (r-1)*ports/m.GPUs
		if firstOnNIC && (m.maxRails == 0 || len(rails) < m.maxRails) {
			rails = append(rails, r)
		}
	}
	return rails
}

// measuredNICs returns how many NICs the ranks of a measured node had. It is 1 if the results do not show that.
func measuredNICs(results []record.Result) int {
	nics := 1
	for i := range results {
		switch r := &results[i]; {
		case r.NICs != nil:
			nics = max(nics, r.NICs.Available)
		case r.Verbs != nil && r.Nodes > 0:
			ofNode := r.Verbs.Rails[:len(r.Verbs.Rails)/r.Nodes]
			nics = max(nics, len(slices.Compact(slices.Sorted(slices.Values(ofNode)))))
		}
	}
	return nics
}

// railsOf returns the number of rings or trees that a result had.
func railsOf(r *record.Result) int {
	if r.NICs == nil {
		return 1
	}
	return max(1, r.NICs.Rails)
}

// hasOtherSchedule reports whether a result is of an earlier release's ring or tree through all ranks, where the machine
// would run one for each NIC.
func (m *Machine) hasOtherSchedule(r *record.Result, p *point) bool {
	earlier := r.Engine == record.NativeEngine && r.Schedules == 0 && r.Scope == record.GlobalScope
	return earlier && r.Nodes > 1 && schedule.TakesRails(p.op, p.algorithm) && len(m.rails(r.Nodes)) > 1
}

// ranOnDevices reports whether a result had the piece sizes of GPUs.
func ranOnDevices(r *record.Result) bool { return r.Schedules > 0 && r.Memory != record.MemoryHost }
