package accept

import (
	"maps"
	"slices"

	"busbw/reports/record"
)

// portsBySwitch returns the ports of each switch. Without cables, a leaf is taken as one switch, and as one for each rail.
func (in *Input) portsBySwitch() map[string][]nodeDevice {
	ports, cabled := map[string][]nodeDevice{}, map[nodeDevice]bool{}
	for _, c := range in.Cables {
		name, port := "switch "+c.Switch, nodeDevice{c.Node, c.Device}
		ports[name], cabled[port] = append(ports[name], port), true
	}
	for _, t := range in.Topologies {
		for _, n := range t.NICs {
			if leaf, port := in.Leaves[t.Node], (nodeDevice{t.Node, n.Name}); leaf != "" && n.RDMA && !cabled[port] {
				for _, name := range []string{"leaf " + leaf, "leaf " + leaf + ", rail of " + n.Name} {
					ports[name] = append(ports[name], port)
				}
			}
		}
	}
	return ports
}

// isInNode reports whether a test shows that the problem of one node is not in its cable or switch.
func (in *Input) isInNode(p *problem) bool {
	if p.culprit == nil {
		return p.test != nil
	}
	return in.inHostMemory(p.culprit).isFastInHostMemory() || in.loopbackOf(p.culprit).isAsSlowAs(p.culprit)
}

// groupsBySwitch finds the switches whose tested ports are all down, or all slow.
func (in *Input) groupsBySwitch(rest, all []*fault) (groups []*faultGroup) {
	faulty, candidates := map[nodeDevice]bool{}, map[nodeDevice]*fault{}
	for _, f := range all {
		for _, p := range f.problems() {
			for _, d := range p.devices() {
				faulty[d] = faulty[d] || p.finding.Verdict == record.Fail && !p.likePeers
			}
		}
	}
	for _, f := range rest {
		p := f.root
		if f.mayBeCommon() && !in.isInNode(p) {
			candidates[p.devices()[0]] = f
		}
	}
	works := func(d nodeDevice) bool {
		isPaired := slices.ContainsFunc(in.index().ports[d.node], func(port string) bool { return record.PortDevice(port).Name == d.name })
		return !faulty[d] && (isPaired || in.Table == nil)
	}
	switches := in.portsBySwitch()
	for _, name := range slices.Sorted(maps.Keys(switches)) {
		ports := switches[name]
		isElsewhere := func(d nodeDevice) bool { return !slices.Contains(ports, d) }
		var members []*fault
		for _, d := range ports {
			if f := candidates[d]; f != nil && !slices.ContainsFunc(f.root.devices(), isElsewhere) && !slices.Contains(members, f) {
				members = append(members, f)
			}
		}
		if members, _ = slowAlike(members); members == nil || slices.ContainsFunc(ports, works) {
			continue
		}
		for _, f := range members {
			delete(candidates, f.root.devices()[0])
		}
		groups = append(groups, &faultGroup{members: members, subject: name, got: "all its tested ports " + describeGroup(members),
			cause:  name + ": its ports all fail in the same way, and nothing points to the ports themselves",
			remedy: "check that switch: its power, firmware, port settings and errors; then test again, before you swap any cable"})
	}
	return groups
}
