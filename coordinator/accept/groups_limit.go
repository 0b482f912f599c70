package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A limitKey is equal for the parts that miss one limit. All tests of a port's bandwidth count as one.
type limitKey struct {
	test  trialKey
	limit float64
}

func limitKeyOf(f *record.Finding) limitKey {
	if isOfPortBandwidth(f) {
		return limitKey{limit: f.Measured.Limit}
	}
	return limitKey{trialOf(f), f.Measured.Limit}
}

func isOfPortBandwidth(f *record.Finding) bool {
	return f.ID == findingid.NICLoopback || f.ID == findingid.Pairs
}

const likePeersRemedy = "no part needs a repair: compare the settings and firmware with the vendor's, " +
	"or agree on a limit that allows for the differences between healthy parts"

// groupsByLimit returns a group for each limit that parts miss which are like their peers.
func (in *Input) groupsByLimit(rest, _ []*fault) (groups []*faultGroup) {
	byLimit := map[limitKey]*faultGroup{}
	for _, f := range rest {
		if !f.root.likePeers {
			continue
		}
		key := limitKeyOf(&f.root.finding)
		if byLimit[key] == nil {
			byLimit[key] = &faultGroup{remedy: likePeersRemedy}
			groups = append(groups, byLimit[key])
		}
		byLimit[key].members = append(byLimit[key].members, f)
	}
	for _, f := range rest { // another test of the same parts, which none passes or which names only suspects
		namesNoPart := f.root.onMost || f.root.isUndecided() && !f.root.likePeers
		if g := byLimit[limitKeyOf(&f.root.finding)]; g != nil && namesNoPart && f.isAsSlowAs(1) {
			g.members = append(g.members, f)
		}
	}
	for _, g := range groups {
		first, worst := &g.members[0].root.finding, g.worst()
		missed, all, noun := in.countMisses(g.members, worst.Value)
		verbs := "miss %.4g %s by up to %s, and are"
		if missed == 1 {
			verbs = "misses %.4g %s by %s, and is"
		}
		if g.subject = cmp.Or(worst.Heading, worst.Test); isOfPortBandwidth(first) {
			g.subject = "bandwidth"
		}
		g.got = fmt.Sprintf("%d of %s "+verbs+" like the others",
			missed, textfmt.Count(all, noun), worst.Limit, worst.Unit, textfmt.Percent(missOf(worst)))
	}
	return groups
}

// groupsOfBlocks returns a group for each limit that all of several blocks miss alike, for no known reason.
func groupsOfBlocks(rest, _ []*fault) (groups []*faultGroup) {
	byLimit := map[limitKey]*faultGroup{}
	for _, f := range rest {
		block := &f.root.finding
		if f.root.collective != nil || !f.root.likeBlocks {
			continue
		}
		key := limitKeyOf(block)
		if byLimit[key] == nil {
			byLimit[key] = &faultGroup{subject: block.Measured.Heading, remedy: allBlocksRemedy}
			groups = append(groups, byLimit[key])
		}
		byLimit[key].members = append(byLimit[key].members, f)
	}
	groups = slices.DeleteFunc(groups, func(g *faultGroup) bool { return len(g.members) == 1 })
	for _, g := range groups {
		worst := g.worst()
		g.got = fmt.Sprintf("%d blocks miss %.4g %s by up to %s", len(g.members), worst.Limit, worst.Unit, textfmt.Percent(missOf(worst)))
	}
	return groups
}

const allBlocksRemedy = "no block stands out: check the limit, and what all nodes share, such as their settings and the fabric"

// worst returns the slowest measurement of the members.
func (g *faultGroup) worst() record.Measured {
	byRate := func(a, b *fault) int {
		return cmp.Compare(rateOf(a.root.finding.Measured), rateOf(b.root.finding.Measured))
	}
	return slices.MinFunc(g.members, byRate).root.finding.Measured
}

// countMisses counts the parts of faults that miss one limit like their peers, and all such parts. None of the former
// is slower than lowest.
func (in *Input) countMisses(members []*fault, lowest float64) (missed, all int, noun string) {
	first := &members[0].root.finding
	parts := map[nodeDevice]bool{} // whether each misses the limit
	for _, f := range members {
		p := f.root
		switch {
		case p.culprit != nil:
			for _, port := range in.portsBelow(p.culprit) {
				parts[port] = true
			}
			all = len(in.Table.Nodes) * in.Table.Rails
		case p.test == nil:
			return len(in.faultOf(&faultGroup{members: members}).root.finding.Nodes), len(in.Nodes) - len(in.Partners), "node"
		}
	}
	for _, d := range in.index().devices { // one finding may stand for several pairs of GPUs
		if m := d.finding.Measured; limitKeyOf(&d.finding).test == limitKeyOf(first).test && (m.Limit == first.Measured.Limit || m.Relative) {
			part := nodeDevice{d.finding.Node, m.Part}
			parts[part] = parts[part] || !m.Relative && m.Value >= lowest && m.Value < m.Limit
		}
	}
	for _, misses := range parts {
		missed += stats.Bit(misses)
	}
	switch {
	case first.ID == findingid.GPUPeerCopy:
		noun = "GPU pair"
	case isOfPortBandwidth(first) && (in.Table == nil || !in.Table.GPUs):
		noun = "port"
	default:
		noun = "GPU"
	}
	return missed, max(all, len(parts)), noun
}

// portsBelow returns the ports of a culprit that miss its limit. If it names no single part, they are those that miss it with
// all partners.
func (in *Input) portsBelow(c *pairs.Culprit) (ports []nodeDevice) {
	if in.Table == nil {
		return nil
	}
	nodes, misses := c.Nodes, func(_, _ int) bool { return true }
	if c.Kind == pairs.All || c.Kind == pairs.Undecided {
		best, isBelow := bestOfPorts(in.Table, c.Direction), func(gbps float64) bool { return gbps > 0 && gbps < c.Want }
		nodes, misses = in.Table.Nodes, func(i, rail int) bool {
			return (c.Nodes == nil || slices.Contains(c.Nodes, in.Table.Nodes[i])) && slices.ContainsFunc(best[i][2*rail:2*rail+2], isBelow)
		}
	}
	for i, node := range nodes {
		for rail := range in.Table.Rails {
			if (c.Rails == nil || slices.Contains(c.Rails, rail)) && misses(i, rail) {
				ports = append(ports, nodeDevice{node, cmp.Or(in.portName(node, rail), pairs.RailName(rail))})
			}
		}
	}
	return ports
}
