package pairs

import (
	"fmt"
	"maps"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// flagPorts flags slow nodes and NICs.
func (l *locator) flagPorts() {
	byNode := map[int]map[int][]int{} // slow units by node and rail
	for _, u := range l.unexplained(bad) {
		n, r, _ := l.t.splitUnit(u)
		if byNode[n] == nil {
			byNode[n] = map[int][]int{}
		}
		byNode[n][r] = append(byNode[n][r], u)
	}
	var alone []int // units of nodes that may be alone in their group
	defer func() { l.flagLoneMembers(alone) }()
	for n := range l.t.Nodes {
		slow := byNode[n]
		if len(slow) == 0 {
			continue
		}
		if us := l.possibleLoneMember(n); us != nil {
			alone = append(alone, us...)
			continue
		}
		if whole, units, s := l.wholeNode(n, slow); whole && l.t.onlyRails == nil {
			node := l.portCulprit(Node, n, nil, s, units)
			l.flag(node, units)
			// A port that is much slower still has a fault of its own, which would outlast the repair of the node.
			maps.DeleteFunc(slow, func(_ int, us []int) bool { return !l.isFarBelow(us, node.GBps) })
		}
		for r := range l.t.Rails {
			if len(slow[r]) == 0 {
				continue
			}
			us := l.withOtherSide(slow[r])
			l.flag(l.portCulprit(l.t.portKind(), n, l.t.railsOf(r), l.sideOf(us), us), us)
		}
	}
}

// portKind returns the kind of culprit that a slow port is.
func (t *Table) portKind() Kind {
	if t.OneMachine || t.GPUs {
		return Node // there is no NIC or cable to blame
	}
	return Port
}

// isFarBelow reports whether the units of one of three or more rails are much slower than gbps, even with their best partner.
func (l *locator) isFarBelow(us []int, gbps float64) bool {
	isNear := func(m observation) bool { return !straggler.SinglePair.Slow(m.value, gbps) }
	return l.t.Rails > 2 && !slices.ContainsFunc(l.withGoodPartners(us), isNear)
}

// withOtherSide adds the other side to the slow units of a port if it is as slow, and only just on the other side of the threshold.
func (l *locator) withOtherSide(us []int) []int {
	n, r, s := l.t.splitUnit(us[0])
	other := l.t.unit(n, r, s.opposite())
	isOpen := len(us) == 1 && other != us[0] && l.state[other] == good && !l.explained[other]
	if !isOpen || l.medianOf([]int{other}) > (1+maxSideGap)*min(l.medianOf(us), l.slow()) {
		return us
	}
	return []int{min(us[0], other), max(us[0], other)}
}

// maxSideGap is the share by which the two sides of a port differ through noise (our choice).
const maxSideGap = 0.01

// wholeNode reports whether all rails of node n are slow on the same side, and returns their units and that side
// ("" for both). A node with one rail is flagged as a whole only if both directions are slow.
func (l *locator) wholeNode(n int, slow map[int][]int) (bool, []int, string) {
	var units []int
	measured, flagged := 0, map[side]int{}
	for r := range l.t.Rails {
		seen := false
		for _, s := range sidesOf(l.lv.Direction) {
			u := l.t.unit(n, r, s)
			seen = seen || l.state[u] != unmeasured
			if (l.state[u] == bad || l.state[u] == suspect) && !l.explained[u] {
				units = append(units, u)
				flagged[s]++
			}
		}
		if seen {
			measured++
		}
	}
	for s, k := range flagged {
		if k == measured && isAtLeastHalf(len(slow), measured) && (measured > 1 || len(flagged) == len(sidesOf(l.lv.Direction))) {
			if len(flagged) == len(sidesOf(l.lv.Direction)) && (l.lv.Direction == OneWay || !l.hasOneWaySamples()) {
				return true, units, ""
			}
			return true, units, s.String()
		}
	}
	return false, nil, ""
}

// sideOf returns the slow side of a port, or "" if both are slow.
func (l *locator) sideOf(us []int) string {
	_, _, s := l.t.splitUnit(us[0])
	if len(us) > 1 || (s == duplex && !l.hasOneWaySamples()) {
		return ""
	}
	return s.String()
}

// hasOneWaySamples reports whether the table has unidirectional samples.
func (l *locator) hasOneWaySamples() bool {
	return slices.ContainsFunc(l.t.Bandwidth, func(s Sample) bool { return s.Direction == OneWay })
}

// withGoodPartners returns the observations of the units with good partners. These are the evidence against the
// units.
func (l *locator) withGoodPartners(us []int) []observation {
	return sliceutil.Filter(l.observationsOf(us), func(m observation) bool { return l.state[m.partner] == good })
}

func (l *locator) observationsOf(us []int) []observation {
	return slices.Concat(sliceutil.Map(us, func(u int) []observation { return l.observed[u] })...)
}

// medianOf returns the median bandwidth of the units.
func (l *locator) medianOf(us []int) float64 {
	return median(sliceutil.Map(l.observationsOf(us), func(m observation) float64 { return m.value }))
}

// portCulprit builds the culprit for slow ports of a node, with the evidence: how slow they are, with how many good
// partners, whether also alone, and their latency.
func (l *locator) portCulprit(k Kind, node int, rails []int, side string, us []int) Culprit {
	cu := Culprit{Kind: k, Nodes: []string{l.t.Nodes[node]}, Rails: rails, Side: side,
		Verdict: record.Fail, Confidence: record.ConfidenceMedium}
	ms := l.withGoodPartners(us)
	var vs []float64
	partners := map[int]bool{}
	var alone tally
	for _, m := range ms {
		vs = append(vs, m.value)
		n, _, _ := l.t.splitUnit(int(m.partner))
		partners[n] = true
		if m.alone {
			alone = alone.plus(m.value < l.slow())
		}
	}
	slices.Sort(vs)
	cu.GBps = median(vs)
	what := "it"
	if k == Node && l.t.Rails > 1 && len(rails) == 0 {
		what = "each of its rails"
	}
	got, _ := formatDistinct(cu.GBps, l.lv.Slow)
	cu.Why = append(cu.Why,
		fmt.Sprintf("%s reaches %s (%.0f %% of the typical %s) with %d partners that are fast with other nodes; slow means %s",
			what, got, 100*cu.GBps/l.lv.Typical, formatGBps(l.lv.Typical), len(partners), l.lv.Reasoning))
	cu.Steady = len(partners) > 1 && isSteady(vs) && vs[0] > FailedGBps
	if cu.Steady {
		cu.Why = append(cu.Why, "the same bandwidth with every partner, within 3 %: a fixed bottleneck, not congestion")
	}
	if k == Node && l.t.Rails == 1 && !l.t.OneMachine && !l.t.GPUs {
		cu.Why = append(cu.Why, "only one rail was measured, so pair tests cannot tell the node from its NIC")
	}
	switch {
	case alone.all > 0 && alone.slow == 0:
		cu.Verdict = record.Warn
		cu.Why = append(cu.Why, "it is slow only while other pairs run: congestion, or a resource that its rails share")
	case alone.slow > 0 || len(partners) >= minPattern || straggler.SinglePair.Slow(cu.GBps, l.lv.Typical):
		cu.Confidence = record.ConfidenceHigh
	}
	if alone.slow > 0 {
		cu.Why = append(cu.Why, "also slow when measured alone")
	}
	var late string
	cu.Latency, late = l.latencyEvidence(node, rails)
	if late != "" {
		cu.Why = append(cu.Why, late)
	}
	return cu
}

// latencyEvidence reports whether the latency of a slow port is high too, with a sentence for the report.
func (l *locator) latencyEvidence(node int, rails []int) (Latency, string) {
	isOwn := func(s Sample) bool {
		return (s.A == node || s.B == node) && (len(rails) == 0 || slices.Contains(rails, s.Rail))
	}
	mine, all := valuesOf(sliceutil.Filter(l.t.Latency, isOwn)), valuesOf(l.t.Latency)
	if len(mine) == 0 {
		return "", ""
	}
	typical, own := median(all), median(mine)
	if straggler.PairLatency.Noise(all, typical) > maxTrustedMargin*typical {
		return "", "" // too noisy to tell
	}
	if l.t.OneMachine {
		return "", fmt.Sprintf("latency is %.1f µs (typical: %.1f µs)", own*1e6, typical*1e6)
	}
	if straggler.PairLatency.Slow(own, typical) {
		return Late, fmt.Sprintf("latency is also high, %.1f µs (typical: %.1f µs), as with a bad cable", own*1e6, typical*1e6)
	}
	return Normal, fmt.Sprintf("latency is normal, %.1f µs (typical: %.1f µs), so there is no sign of retransmissions", own*1e6,
		typical*1e6)
}

// flagUndecided flags slow ports that cannot be told from their partners, because they had at most one good
// partner.
func (l *locator) flagUndecided() {
	for left := l.unexplained(unexplainedSlow, suspect); len(left) > 0; left = l.unexplained(unexplainedSlow, suspect) {
		// Units connected by slow observations form one culprit.
		in := map[int]bool{left[0]: true}
		todo := []int{left[0]}
		var ends []int // good partners of a suspect; the path to them may be the cause
		for len(todo) > 0 {
			u := todo[0]
			todo = todo[1:]
			for _, m := range l.observed[u] {
				switch p := int(m.partner); {
				case m.value >= l.slow() || in[p] || l.explained[p]:
				case l.state[p] == good && l.state[u] == suspect:
					ends = append(ends, p)
				case l.state[p] != good && l.state[p] != bad:
					in[p] = true
					todo = append(todo, p)
				}
			}
			if n, r, _ := l.t.splitUnit(u); l.lv.Direction == OneWay { // the other side of the same port
				for _, s := range []side{sends, receives} {
					if o := l.t.unit(n, r, s); !in[o] && !l.explained[o] && (l.state[o] == unexplainedSlow || l.state[o] == suspect) {
						in[o] = true
						todo = append(todo, o)
					}
				}
			}
		}
		us := slices.Sorted(maps.Keys(in))
		hasFaultyPartner := func(m observation) bool { return l.state[m.partner] == bad || l.byLeafSwitch[int(m.partner)] }
		if sliceutil.All(l.observationsOf(us), hasFaultyPartner) {
			for _, u := range us {
				l.explained[u] = true
			}
			l.report.Next = append(l.report.Next, l.probesWithNewPartners(us)...)
			continue
		}
		cu := Culprit{Kind: Undecided, Verdict: record.Warn, Confidence: record.ConfidenceLow, GBps: l.medianOf(us)}
		ns := l.nodesOf(us)
		cu.Nodes = namesOf(l.t.Nodes, ns)
		for _, u := range us {
			_, r, _ := l.t.splitUnit(u)
			cu.Rails = l.t.railsOf(append(cu.Rails, r)...)
		}
		why := "slow together, and neither was tested with a known good partner: the cause is one of them, both, or their path"
		if len(ends) > 0 {
			n, _, _ := l.t.splitUnit(ends[0])
			why = fmt.Sprintf("slow with its only good partner, %s: the cause is this node or the path between them", l.t.Nodes[n])
		} else if len(ns) == 1 {
			why = "slow in all its measurements"
		}
		cu.Why = append(cu.Why, why, "slow means "+l.lv.Reasoning)
		cu.Try = l.probesWithNewPartners(us)
		if len(cu.Try) == 0 {
			cu.Try = l.repeatProbes(us)
		}
		l.flag(cu, us)
	}
}
