package accept

import (
	"fmt"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/findingid"
	"busbw/reports/findingmerge"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// ownFault returns the first failure that only the node can explain, or nil.
func (c *census) ownFault(n *NodeReport) *record.Finding {
	for i := range n.Findings {
		if f := &n.Findings[i]; f.Verdict == record.Fail && c.isOwnFault(n, f) {
			return f
		}
	}
	return nil
}

// isOwnFault reports whether only the node can explain the failure f.
func (c *census) isOwnFault(n *NodeReport, f *record.Finding) bool {
	id := findingid.Of(f.ID)
	switch {
	case id.Basis == findingid.Circumstantial:
		return false
	case id.Kind == findingid.Fabric:
		return c.isOwnLink(n, f)
	case id.Kind != findingid.Node: // also an id of a later release
		return false
	case id.Basis == findingid.Measured:
		return c.isSlowItself(n, f)
	case id.Basis == findingid.Counted && c.hasProfile:
		return c.fit[n.Node] != otherType && c.ofType.isRare(f.ID)
	case f.ID == findingid.GPUDriver && f.Device == record.Device{} && c.fit[n.Node] != unusableDevices:
		return false // any container with other libraries makes the driver complain
	}
	alike := c.tested.failures[f.ID]
	return alike == 1 || alike < c.tested.nodes // what all nodes have comes from their image or firmware
}

// isOwnLink reports whether a failure of the fabric is in the node's own link to it.
func (c *census) isOwnLink(n *NodeReport, f *record.Finding) bool {
	switch {
	case f.State == record.PortInit && c.tested.nodes == 1: // no other node shows that a subnet manager runs
		return false
	case f.ID == findingid.RDMACounters && slices.ContainsFunc(n.Findings, IsBusy): // they also rise when a job's peer fails
		return false
	}
	return !c.central[symptomOf(f)]
}

// isSlowItself reports whether neither the limit, nor the set-up, nor a switch explains a failed test.
func (c *census) isSlowItself(n *NodeReport, f *record.Finding) bool {
	switch {
	case c.shared.has(f), c.fit[n.Node] != measurable, slices.ContainsFunc(n.Findings, c.distortsTests):
		return false
	case f.ID == findingid.Pairs && len(f.Nodes) > 0: // they are slow together, as behind one leaf switch
		return false
	case f.ID == findingid.Pairs && c.shared.mostFailed(f) && c.shared.paired < ComparedNodes: // only a comparison sets it apart
		return false
	case f.ID == findingid.GPUDirect && c.tested.nodes == 1: // it has no limit that could be wrong
		return true
	}
	return c.anyPassed && c.measured.isRare(f.ID)
}

// IsBusy reports whether a finding says that other processes use a GPU.
func IsBusy(f record.Finding) bool {
	return f.ID == findingid.GPUProcesses && f.Verdict == record.Warn
}

// distortsTests reports whether a finding explains why a healthy node would be slower than the others.
func (c *census) distortsTests(f record.Finding) bool {
	return IsBusy(f) || c.shared.setsApart(f) && findingid.Of(f.ID).Kind == findingid.Setup
}

// CheckStatuses returns the status of each node after its checks alone, by the rules of an acceptance. If no finding
// names a node, all are about one. p may be nil; topologies are those that were compared with it.
func CheckStatuses(findings []record.Finding, p *profile.Profile, topologies []record.Topology) (out []NodeStatus) {
	in := Input{Findings: findings}
	r := &Report{fit: in.fits()}
	for _, t := range topologies {
		r.Profile = p.Name
		if !p.IsFor(t) {
			r.fit[t.Node] = otherType
		}
	}
	unnamed := !slices.ContainsFunc(findings, func(f record.Finding) bool { return f.Node != "" })
	index := map[string]int{}
	for _, f := range findings {
		if f.Node == "" && !unnamed {
			continue
		}
		if _, seen := index[f.Node]; !seen {
			index[f.Node] = len(r.Nodes)
			r.Nodes = append(r.Nodes, NodeReport{Node: f.Node})
		}
		n := &r.Nodes[index[f.Node]]
		n.Findings = append(n.Findings, f)
	}
	for i := range r.Nodes {
		r.Nodes[i].Verdict = nodeVerdict(r.Nodes[i].Findings)
	}
	c := in.takeCensus(r)
	for i := range r.Nodes {
		out = append(out, c.checkStatus(&r.Nodes[i]))
	}
	return out
}

func (c *census) checkStatus(n *NodeReport) NodeStatus {
	if f := c.ownFault(n); f != nil {
		return NodeStatus{Node: n.Node, Status: Failed, Reason: textfmt.OneLine(f.Subject + ": " + f.Got)}
	}
	switch {
	case n.Verdict == record.Fail, n.Verdict == record.Unknown:
		return NodeStatus{Node: n.Node, Status: Unverified, Reason: n.shortReason()}
	case c.fit[n.Node] != measurable:
		return NodeStatus{Node: n.Node, Status: Unverified, Reason: "its RDMA devices could not be used"}
	}
	return NodeStatus{Node: n.Node, Status: Passed}
}

// shortReason returns the first finding behind the verdict of a node that did not pass, and counts the others.
func (n *NodeReport) shortReason() string {
	all := findingmerge.Findings(slices.DeleteFunc(slices.Clone(n.Findings), func(f record.Finding) bool { return f.Verdict != n.Verdict }))
	if len(all) == 0 {
		return "nothing was measured"
	}
	why := all[0].Subject + ": " + all[0].Got
	if more := len(all) - 1; more > 0 {
		why += fmt.Sprintf("; and %d more", more)
	}
	return textfmt.OneLine(why)
}
