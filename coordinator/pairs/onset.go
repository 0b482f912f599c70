package pairs

import (
	"slices"

	"busbw/reports"
)

// onsetShare is the share of a port's earlier bandwidth below which it has slowed down. It is far outside the noise of RDMA.
const onsetShare = 0.8

// SlowedMidway returns a node whose port slowed down during the tests and stayed slow, if the report leaves a node in
// doubt. Earlier and later rounds then contradict each other, and only repeating all of them tells. It returns ""
// if there is none, or if the nodes share a machine, whose other load explains it.
func (r *Report) SlowedMidway(t *Table) string {
	if t.OneMachine || !r.leavesDoubt(t) {
		return ""
	}
	type port struct{ node, rail int }
	type course struct {
		best     float64
		partners []int // with which it has been slow since it was last fast
	}
	courses := map[port]course{}
	for _, s := range t.Bandwidth {
		if s.Direction != OneWay {
			continue
		}
		for _, ends := range [][2]int{{s.A, s.B}, {s.B, s.A}} {
			at, partner := port{ends[0], s.Rail}, ends[1]
			c := courses[at]
			if s.Value >= onsetShare*c.best {
				c = course{best: max(c.best, s.Value)}
			} else if !slices.Contains(c.partners, partner) {
				c.partners = append(c.partners, partner)
			}
			courses[at] = c
		}
	}
	for node, name := range t.Nodes {
		for rail := range t.Rails {
			if len(courses[port{node, rail}].partners) > 1 {
				return name
			}
		}
	}
	return ""
}

// leavesDoubt reports whether a node has neither passed nor failed, or a part is only suspected.
func (r *Report) leavesDoubt(t *Table) bool {
	decided := map[string]bool{}
	for _, name := range r.Good {
		decided[name] = true
	}
	for _, c := range r.Culprits {
		if c.Verdict != reports.Fail || c.Kind == Path {
			return true
		}
		for _, name := range c.Nodes {
			decided[name] = true
		}
	}
	return len(decided) < len(t.Nodes)
}
