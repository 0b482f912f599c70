package pairs

import (
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
)

// Probe is a proposed measurement.
type Probe struct {
	A         int       `json:"a"`
	B         int       `json:"b"`
	Rail      int       `json:"rail"`
	Direction Direction `json:"way"`  // from A to B, or both directions
	Name      string    `json:"text"` // for display
	repeat    bool      // run it until it has run alone as often as a confirmation needs
}

func (t *Table) probe(a, b, rail int, w Direction) Probe {
	link := " with "
	if w == OneWay {
		link = " → "
	}
	s := t.Nodes[a] + link + t.Nodes[b]
	if t.Rails > 1 {
		s += fmt.Sprintf(" rail %d", rail)
	}
	return Probe{A: a, B: b, Rail: rail, Direction: w, Name: s}
}

// maxProbes is the most measurements that a report proposes. More suspects cannot be settled pair by pair.
const maxProbes = 64

// proposeConfirmations proposes two measurements, each alone, for every slow port: the port with a good partner,
// and that partner with another good port as a control. A port with few good partners is repeated as often as a path.
func (l *locator) proposeConfirmations() {
	leafNodes := map[int]bool{} // a few nodes represent a slow leaf
	for u := range l.state {
		if l.state[u] != bad {
			continue
		}
		if l.byLeafSwitch[u] {
			n, _, _ := l.t.splitUnit(u)
			if !leafNodes[n] && len(leafNodes) >= minGapPairs {
				continue
			}
			leafNodes[n] = true
		}
		evidence := l.withGoodPartners([]int{u})
		partners := sliceutil.Distinct(sliceutil.Map(evidence, func(m observation) int { return int(m.partner) }))
		hasFewPartners := len(partners) < minPattern
		isConfirmed := !hasFewPartners && slices.ContainsFunc(evidence, func(m observation) bool { return m.alone })
		if isConfirmed || len(partners) == 0 {
			continue
		}
		n, r, s := l.t.splitUnit(u)
		partner, _, _ := l.t.splitUnit(slices.Min(partners))
		again := l.probeOfSide(n, partner, r, s)
		again.repeat = hasFewPartners
		l.report.Next = append(l.report.Next, again)
		for o := range l.t.Nodes {
			if o != n && o != partner && l.state[l.t.unit(o, r, s)] == good && l.gap(o, partner, r) == nil {
				l.report.Next = append(l.report.Next, l.probeOfSide(o, partner, r, s)) // the control
				break
			}
		}
	}
}

// probeOfSide returns the measurement of one side of a node's port with a partner.
func (l *locator) probeOfSide(node, partner, rail int, s side) Probe {
	if s == receives {
		node, partner = partner, node
	}
	return l.t.probe(node, partner, rail, l.lv.Direction)
}

// dedupProbes collects the culprits' probes in r.Next, and removes duplicates and those that have already run.
func (r *Report) dedupProbes(t *Table) {
	for _, cu := range r.Culprits {
		r.Next = append(r.Next, cu.Try...)
	}
	timesAlone := map[Probe]int{}
	for _, s := range t.Bandwidth {
		if s.Alone {
			timesAlone[Probe{A: s.A, B: s.B, Rail: s.Rail, Direction: s.Direction}]++
			if s.Direction == Both {
				timesAlone[Probe{A: s.B, B: s.A, Rail: s.Rail, Direction: s.Direction}]++
			}
		}
	}
	var next []Probe
	proposed := map[Probe]bool{}
	for _, p := range r.Next {
		k := Probe{A: p.A, B: p.B, Rail: p.Rail, Direction: p.Direction}
		isNeeded := timesAlone[k] == 0 || p.repeat && timesAlone[k] < confirmations
		if isNeeded && !proposed[k] && len(next) < maxProbes {
			proposed[k] = true
			next = append(next, p)
		}
	}
	r.Next = next
}

// probesWithNewPartners proposes, for each port among the units, a good partner that it has not had yet. It prefers
// partners with the fewest slow pairs.
func (l *locator) probesWithNewPartners(us []int) (try []Probe) {
	used := map[int]bool{}
	ports := map[port]bool{}
	for _, u := range us {
		n, r, s := l.t.splitUnit(u)
		if ports[port{n, r}] && s != receives {
			continue
		}
		ports[port{n, r}] = true
		best, least := -1, 0
		for p := range l.t.Nodes {
			v := l.t.unit(p, r, s.opposite())
			if p == n || l.state[v] != good || l.gap(n, p, r) != nil || slices.ContainsFunc(l.observed[u], func(m observation) bool {
				return int(m.partner) == v
			}) {
				continue
			}
			slow := sliceutil.Count(l.observed[v], func(m observation) bool { return m.value < l.slow() })
			if used[p] {
				slow += 1 << 20 // prefer an unused partner, so that the probes can run at once
			}
			if best < 0 || slow < least {
				best, least = p, slow
			}
		}
		if best < 0 {
			continue
		}
		used[best] = true
		try = append(try, l.probeOfSide(n, best, r, s))
	}
	return try
}

// repeatProbes proposes to repeat the slow pairs of the units alone. It is used when no new partner is left.
func (l *locator) repeatProbes(us []int) (try []Probe) {
	for _, u := range us {
		n, r, s := l.t.splitUnit(u)
		for _, m := range l.observed[u] {
			p, _, _ := l.t.splitUnit(int(m.partner))
			if m.value < l.slow() && s != receives && len(try) < 4 {
				again := l.t.probe(n, p, r, l.lv.Direction)
				again.repeat = m.alone
				try = append(try, again)
			}
		}
	}
	return try
}

// proposeWithinLeaves proposes a partner on the same leaf for each port that has had none.
func (l *locator) proposeWithinLeaves() {
	for _, p := range slices.Concat(l.earlier, l.partitions) {
		if !p.fromLeaves {
			continue
		}
		for _, ns := range p.members {
			for i, n := range ns {
				for r := range l.t.Rails {
					for _, s := range sidesOf(l.lv.Direction) {
						if l.state[l.t.unit(n, r, s)] == unmeasured && (p.rail < 0 || p.rail == r) && len(ns) > 1 {
							l.report.Next = append(l.report.Next, l.probeOfSide(n, ns[(i+1)%len(ns)], r, s))
						}
					}
				}
			}
		}
	}
}

// proposeMeetingsAlone is proposeMeetings on a fabric with shared links, where a round would slow itself. Each slow port meets
// another of its rail once, in both directions.
func (l *locator) proposeMeetingsAlone() {
	isBad := func(m observation) bool { return l.state[m.partner] == bad }
	for rail := range l.t.Rails {
		var nodes []int
		for n := range l.t.Nodes {
			if u := l.t.unit(n, rail, sends); l.state[u] == bad && !slices.ContainsFunc(l.observed[u], isBad) {
				nodes = append(nodes, n)
			}
		}
		for _, p := range match(nodes, func(_, _ int) bool { return true }) {
			l.report.Next = append(l.report.Next, l.t.probe(p[0], p[1], rail, OneWay), l.t.probe(p[1], p[0], rail, OneWay))
		}
	}
}
