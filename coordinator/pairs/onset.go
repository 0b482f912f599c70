package pairs

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// onsetShare is the share of a port's earlier bandwidth below which it has slowed down (our choice). It is far outside the noise
// of RDMA.
const onsetShare = 0.8

// SlowedMidway returns the nodes with a port that was fast and then stayed slow, if the report leaves a node in doubt.
// Earlier and later rounds then contradict each other, and only repeating all of them tells. It returns nil if the
// nodes share a machine, or the network has other traffic, which explains it; or if a port is unsteady: a new start
// would discard that evidence.
func (r *Report) SlowedMidway(t *Table) (nodes []string) {
	if t.OneMachine || r.HasUnsteady() || r.HasOtherTraffic {
		return nil
	}
	if len(r.Culprits) == 0 && !r.leavesDoubt(t) {
		return nil
	}
	type port struct {
		node, rail int
		direction  Direction
	}
	type history struct {
		best     [numSides]float64 // a port that always sends slowly has not slowed down
		partners []int             // with which it has been slow since it was last fast
	}
	onPath := map[string]bool{}  // a port that slows down in the last round looks like a slow path
	slow := map[string]float64{} // by node: the threshold by which it is slow with some partners, however small the loss
	for _, c := range r.Culprits {
		for _, name := range c.Nodes {
			onPath[name] = onPath[name] || c.Kind == Path
			if c.Kind == Path || c.Kind == Port && c.Verdict == record.Warn {
				slow[name] = max(slow[name], c.Want)
			}
		}
	}
	courses := map[port]history{}
	for _, s := range t.Bandwidth {
		for end, ends := range [][2]int{{s.A, s.B}, {s.B, s.A}} {
			at, partner := port{ends[0], s.Rail, s.Direction}, ends[1]
			_, _, side := t.splitUnit(t.units(s)[end])
			c := courses[at]
			threshold, best := slow[t.Nodes[at.node]], c.best[side]
			if hasCrossed := s.Value < threshold && best >= threshold; s.Value >= onsetShare*best && !hasCrossed {
				c.best[side], c.partners = max(best, s.Value), nil
			} else if !slices.Contains(c.partners, partner) {
				c.partners = append(c.partners, partner)
			}
			courses[at] = c
		}
	}
	for at, c := range courses {
		if name := t.Nodes[at.node]; len(c.partners) > 1 || len(c.partners) == 1 && onPath[name] {
			nodes = append(nodes, name)
		}
	}
	slices.Sort(nodes)
	if nodes = slices.Compact(nodes); !r.leavesDoubt(t) && !r.haveFailedTogether(nodes) {
		return nil
	}
	return nodes
}

// haveFailedTogether reports whether several of the nodes that slowed down fail. They may share an uplink, and have not met since.
func (r *Report) haveFailedTogether(slowed []string) bool {
	fails := func(node string) bool {
		return slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.isInOneNode() && c.Nodes[0] == node })
	}
	return sliceutil.Count(slowed, fails) >= minWitnesses
}

// leavesDoubt reports whether a node has neither passed nor failed, or a part is only suspected.
func (r *Report) leavesDoubt(t *Table) bool {
	decided := map[string]bool{}
	for _, name := range r.Good() {
		decided[name] = true
	}
	for _, c := range r.Culprits {
		if c.Verdict != record.Fail || c.Kind == Path {
			return true
		}
		for _, name := range c.Nodes {
			decided[name] = true
		}
	}
	return len(decided) < len(t.Nodes)
}
