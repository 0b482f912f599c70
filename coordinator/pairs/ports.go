package pairs

import (
	"fmt"
	"slices"

	"busbw/reports/record"
	"busbw/reports/straggler"
)

// flagPorts flags slow nodes and NICs.
func (c *locator) flagPorts() {
	byNode := map[int]map[int][]int{} // slow units by node and rail
	for _, u := range c.unexplained(bad) {
		n, r, _ := c.t.splitUnit(u)
		if byNode[n] == nil {
			byNode[n] = map[int][]int{}
		}
		byNode[n][r] = append(byNode[n][r], u)
	}
	var alone []int // units of nodes that may be alone in their group
	defer func() { c.flagLoneMembers(alone) }()
	for n := range c.t.Nodes {
		slow := byNode[n]
		if len(slow) == 0 {
			continue
		}
		if us := c.possibleLoneMember(n); us != nil {
			alone = append(alone, us...)
			continue
		}
		if whole, units, s := c.wholeNode(n, slow); whole {
			c.flag(c.portCulprit(Node, n, nil, s, units), units)
			continue
		}
		for r := range c.t.Rails {
			us := slow[r]
			if len(us) == 0 {
				continue
			}
			rails := []int{r}
			if c.t.Rails == 1 {
				rails = nil
			}
			kind := Port
			if c.t.OneMachine || c.t.GPUs {
				kind = Node // there is no NIC or cable to blame
			}
			c.flag(c.portCulprit(kind, n, rails, c.sideOf(us), us), us)
		}
	}
}

// wholeNode reports whether all rails of node n are slow on the same side, and returns their units and that side
// ("" for both). A node with one rail is flagged as a whole only if both directions are slow.
func (c *locator) wholeNode(n int, slow map[int][]int) (bool, []int, string) {
	var units []int
	measured, flagged := 0, map[side]int{}
	for r := range c.t.Rails {
		seen := false
		for _, s := range sidesOf(c.lv.Direction) {
			u := c.t.unit(n, r, s)
			seen = seen || c.state[u] != unmeasured
			if (c.state[u] == bad || c.state[u] == suspect) && !c.explained[u] {
				units = append(units, u)
				flagged[s]++
			}
		}
		if seen {
			measured++
		}
	}
	for s, k := range flagged {
		if k == measured && len(slow) >= (measured+1)/2 && (measured > 1 || len(flagged) == len(sidesOf(c.lv.Direction))) {
			if len(flagged) == len(sidesOf(c.lv.Direction)) && (c.lv.Direction == OneWay || !c.hasOneWaySamples()) {
				return true, units, ""
			}
			return true, units, s.String()
		}
	}
	return false, nil, ""
}

// sideOf returns the slow side of a port, or "" if both are slow.
func (c *locator) sideOf(us []int) string {
	_, _, s := c.t.splitUnit(us[0])
	if len(us) > 1 || (s == duplex && !c.hasOneWaySamples()) {
		return ""
	}
	return s.String()
}

// hasOneWaySamples reports whether the table has unidirectional samples.
func (c *locator) hasOneWaySamples() bool {
	return slices.ContainsFunc(c.t.Bandwidth, func(s Sample) bool { return s.Direction == OneWay })
}

// withGoodPartners returns the observations of the units with good partners. These are the evidence against the
// units.
func (c *locator) withGoodPartners(us []int) (ms []observation) {
	for _, u := range us {
		for _, m := range c.observed[u] {
			if c.state[m.partner] == good {
				ms = append(ms, m)
			}
		}
	}
	return ms
}

// medianOf returns the median bandwidth of the units.
func (c *locator) medianOf(us []int) float64 {
	var vs []float64
	for _, u := range us {
		for _, m := range c.observed[u] {
			vs = append(vs, m.value)
		}
	}
	return median(vs)
}

// portCulprit builds the culprit for slow ports of a node, with the evidence: how slow they are, with how many good
// partners, whether also alone, and their latency.
func (c *locator) portCulprit(k Kind, node int, rails []int, side string, us []int) Culprit {
	cu := Culprit{Kind: k, Nodes: []string{c.t.Nodes[node]}, Rails: rails, Side: side,
		Verdict: record.Fail, Confidence: record.ConfidenceMedium}
	ms := c.withGoodPartners(us)
	var vs []float64
	partners := map[int]bool{}
	var alone, aloneSlow int
	for _, m := range ms {
		vs = append(vs, m.value)
		n, _, _ := c.t.splitUnit(int(m.partner))
		partners[n] = true
		if m.alone {
			alone++
			if m.value < c.lv.Slow {
				aloneSlow++
			}
		}
	}
	slices.Sort(vs)
	cu.GBps = median(vs)
	what := "it"
	if k == Node && c.t.Rails > 1 && len(rails) == 0 {
		what = "each of its rails"
	}
	got, _ := formatDistinct(cu.GBps, c.lv.Slow)
	cu.Why = append(cu.Why,
		fmt.Sprintf("%s reaches %s (%.0f %% of the typical %s) with %d partners that are fast with other nodes; slow means %s",
			what, got, 100*cu.GBps/c.lv.Typical, formatGBps(c.lv.Typical), len(partners), c.lv.Reasoning))
	cu.Steady = len(partners) > 1 && isSteady(vs) && vs[0] > FailedGBps
	if cu.Steady {
		cu.Why = append(cu.Why, "the same bandwidth with every partner, within 3 %: a fixed bottleneck, not congestion")
	}
	if k == Node && c.t.Rails == 1 && !c.t.OneMachine && !c.t.GPUs {
		cu.Why = append(cu.Why, "only one rail was measured, so pair tests cannot tell the node from its NIC")
	}
	switch {
	case alone > 0 && aloneSlow == 0:
		cu.Verdict = record.Warn
		cu.Why = append(cu.Why, "it is slow only while other pairs run: congestion, or a resource that its rails share")
	case aloneSlow > 0 || len(partners) >= 3 || straggler.SinglePair.Slow(cu.GBps, c.lv.Typical):
		cu.Confidence = record.ConfidenceHigh
	}
	if aloneSlow > 0 {
		cu.Why = append(cu.Why, "also slow when measured alone")
	}
	var late string
	cu.Latency, late = c.latencyEvidence(node, rails)
	if late != "" {
		cu.Why = append(cu.Why, late)
	}
	return cu
}

// latencyEvidence reports whether the latency of a slow port is high too, with a sentence for the report.
func (c *locator) latencyEvidence(node int, rails []int) (Latency, string) {
	var mine, all []float64
	for _, s := range c.t.Latency {
		all = append(all, s.Value)
		if (s.A == node || s.B == node) && (len(rails) == 0 || slices.Contains(rails, s.Rail)) {
			mine = append(mine, s.Value)
		}
	}
	if len(mine) == 0 {
		return "", ""
	}
	typical, own := median(all), median(mine)
	if straggler.PairLatency.Noise(all, typical) > maxTrustedMargin*typical {
		return "", "" // too noisy to tell
	}
	if c.t.OneMachine {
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
func (c *locator) flagUndecided() {
	left := c.unexplained(unexplainedSlow, suspect)
	for len(left) > 0 {
		// Units connected by slow observations form one culprit.
		in := map[int]bool{left[0]: true}
		todo := []int{left[0]}
		var ends []int // good partners of a suspect; the path to them may be the cause
		for len(todo) > 0 {
			u := todo[0]
			todo = todo[1:]
			for _, m := range c.observed[u] {
				switch p := int(m.partner); {
				case m.value >= c.lv.Slow || in[p] || c.explained[p]:
				case c.state[p] == good && c.state[u] == suspect:
					ends = append(ends, p)
				case c.state[p] != good && c.state[p] != bad:
					in[p] = true
					todo = append(todo, p)
				}
			}
			if n, r, _ := c.t.splitUnit(u); c.lv.Direction == OneWay { // the other side of the same port
				for _, s := range []side{sends, receives} {
					if o := c.t.unit(n, r, s); !in[o] && !c.explained[o] && (c.state[o] == unexplainedSlow || c.state[o] == suspect) {
						in[o] = true
						todo = append(todo, o)
					}
				}
			}
		}
		var us []int
		for u := range in {
			us = append(us, u)
		}
		slices.Sort(us)
		if !slices.ContainsFunc(us, func(u int) bool {
			return slices.ContainsFunc(c.observed[u], func(m observation) bool {
				return c.state[m.partner] != bad && !c.byLeafSwitch[int(m.partner)]
			})
		}) { // faults of its partners explain all its samples
			for _, u := range us {
				c.explained[u] = true
			}
			c.report.Next = append(c.report.Next, c.probesWithNewPartners(us)...)
			left = c.unexplained(unexplainedSlow, suspect)
			continue
		}
		cu := Culprit{Kind: Undecided, Verdict: record.Warn, Confidence: record.ConfidenceLow, GBps: c.medianOf(us)}
		ns := c.nodesOf(us)
		for _, n := range ns {
			cu.Nodes = append(cu.Nodes, c.t.Nodes[n])
		}
		if c.t.Rails > 1 {
			for _, u := range us {
				if _, r, _ := c.t.splitUnit(u); !slices.Contains(cu.Rails, r) {
					cu.Rails = append(cu.Rails, r)
				}
			}
		}
		why := "slow together, and neither was tested with a known good partner: the cause is one of them, both, or their path"
		if len(ends) > 0 {
			n, _, _ := c.t.splitUnit(ends[0])
			why = fmt.Sprintf("slow with its only good partner, %s: the cause is this node or the path between them", c.t.Nodes[n])
		} else if len(ns) == 1 {
			why = "slow in all its measurements"
		}
		cu.Why = append(cu.Why, why, "slow means "+c.lv.Reasoning)
		cu.Try = c.probesWithNewPartners(us)
		if len(cu.Try) == 0 {
			cu.Try = c.repeatProbes(us)
		}
		c.flag(cu, us)
		left = c.unexplained(unexplainedSlow, suspect)
	}
}
