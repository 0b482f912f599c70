package pairs

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// A course is how a unit has fared over time. Its lists hold no more than minWitnesses nodes.
type course struct {
	fastWith  []int
	slowSince []int // the partners with which it has been slow since it was last fast
	lastFast  int   // see Sample.Test
}

// wasFast reports whether the unit has reached its limit with two partners.
func (c *course) wasFast() bool { return len(c.fastWith) >= minWitnesses }

// staysSlow reports whether the unit has been slow with everyone since it was last fast, or from the start.
func (c *course) staysSlow() bool { return len(c.slowSince) >= minWitnesses }

func withWitness(nodes []int, node int) []int {
	if len(nodes) == minWitnesses || slices.Contains(nodes, node) {
		return nodes
	}
	return append(nodes, node)
}

// courses returns the course of each unit. The table must be in the order of time.
func (t *Table) courses(isSlow func(Sample) bool) []course {
	courses := make([]course, len(t.Nodes)*t.Rails*int(numSides))
	for _, s := range t.Bandwidth {
		slow, partners := isSlow(s), [2]int{s.B, s.A}
		for end, u := range t.units(s) {
			if c := &courses[u]; slow {
				c.slowSince = withWitness(c.slowSince, partners[end])
			} else {
				c.fastWith, c.slowSince, c.lastFast = withWitness(c.fastWith, partners[end]), c.slowSince[:0], s.Test
			}
		}
	}
	return courses
}

// classify returns the state of each unit. One that was fast with two partners is not constantly slow, however many others outvote
// them, unless it has been slow with everyone since. Imported tables do not show that, so there the vote stands.
func (l *locator) classify() []state {
	states := classifyUnits(l.observed, l.slow())
	if !slices.Contains(states, bad) || !l.t.canShowUnsteady() {
		return states
	}
	courses := l.t.courses(func(s Sample) bool { return s.Value < l.slow() })
	for u, c := range courses {
		if states[u] == bad && c.wasFast() && !c.staysSlow() && !l.isAtTheLimit(u) {
			states[u] = good
		}
	}
	return states
}

// isAtTheLimit reports whether a unit's fast tests are like its slow ones, so that only noise has lifted them.
func (l *locator) isAtTheLimit(u int) bool {
	typical := l.medianOf([]int{u})
	return !slices.ContainsFunc(l.observed[u], func(m observation) bool { return straggler.PairBandwidth.Slow(typical, m.value) })
}

// doubtPortsThatWereFast leaves only a warning for such ports beside slow links. The confirmations repeat only slow paths, so a
// healthy port can seem to have been slow with everyone since.
func (t *Table) doubtPortsThatWereFast(r *Report) {
	if !r.HasSlowLinks() {
		return
	}
	for _, c := range sliceutil.Pointers(r.Culprits) {
		if c.failsWithoutTrial() && t.wasFastThroughout(c) {
			c.weaken(slowLinksExplain)
		}
	}
}

// wasFastThroughout reports whether each unit of a port or node has met its limit with two partners, and not only through noise.
func (t *Table) wasFastThroughout(c *Culprit) bool {
	node := slices.Index(t.Nodes, c.Nodes[0])
	courses := t.courses(func(s Sample) bool { return s.Value < c.Want || !straggler.PairBandwidth.Slow(c.GBps, s.Value) })
	covered := sliceutil.Filter(t.Bandwidth, func(s Sample) bool { return c.Covers(t, s) })
	return covered != nil && sliceutil.All(covered, func(s Sample) bool {
		return courses[t.units(s)[stats.Bit(s.A != node)]].wasFast()
	})
}
