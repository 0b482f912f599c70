package accept

import (
	"strings"

	"busbw/reports"
	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// details returns what a vendor needs besides the verdicts.
func (in *Input) details(r *Report) record.Details {
	nodes := record.NodeInventories{}
	for _, t := range in.Topologies {
		nodes.Add(t.Node, t.Inventory)
	}
	return record.Details{
		Inventory: nodes.Inventory(in.Results), NodeTable: in.nodeTable(r), Failures: in.failures(r), Uplinks: in.uplinks(),
	}
}

// uplinks returns what the pair tests found out about shared uplinks, or nil.
func (in *Input) uplinks() *record.Uplinks {
	if in.Pairs == nil || in.Pairs.Sharing == nil {
		return nil
	}
	s := in.Pairs.Sharing
	u := &record.Uplinks{
		Ratio: s.Ratio, MaxRatio: s.Expected, AloneGBps: s.AloneGBps, TogetherGBps: s.TogetherGBps, BisectionGBps: s.BisectionGBps,
	}
	for _, g := range s.Groups {
		u.Groups = append(u.Groups, record.UplinkGroup{Leaf: g.Leaf, Nodes: g.Nodes, UplinkGBps: g.UplinkGBps, Ratio: g.Ratio})
	}
	return u
}

// failures returns the failed findings. One that several nodes have is listed once.
func (in *Input) failures(r *Report) (out []record.Failure) {
	failed := r.findingsWith(reports.Fail)
	ports, retest := in.culpritPorts(), in.newRetester(r.Nodes, r.Set)
	for _, g := range conclusion.GroupFindings(failed) {
		part := g.Subject
		if port := ports[g.Subject]; g.ID == findingid.Pairs && port != "" {
			part += " (" + port + ")"
		}
		if len(g.Nodes) == 1 { // the node is named separately
			part = strings.Replace(part, " "+g.Node+" rail ", " of rail ", 1)
		}
		command := retest.ofFailure(g.ID, g.Nodes)
		out = append(out, record.Failure{ID: g.ID, Nodes: g.Nodes, Part: part, Got: g.Got, Want: g.Want, Command: command})
	}
	return out
}

// culpritPorts returns the device names of the slow ports, by the subject of their findings.
func (in *Input) culpritPorts() map[string]string {
	ports := map[string]string{}
	if in.Pairs == nil {
		return ports
	}
	findings := in.Pairs.Findings()
	for i, c := range in.Pairs.Culprits {
		if len(c.Nodes) == 1 && len(c.Rails) == 1 {
			ports[findings[i].Subject] = in.portName(c.Nodes[0], c.Rails[0])
		}
	}
	return ports
}

// AdaptCommands rewrites every command that the report suggests, for example to prefix a launcher.
func (r *Report) AdaptCommands(adapt func(command string) string) {
	r.Conclusion.Next = adapt(r.Conclusion.Next)
	for i := range r.Failures {
		r.Failures[i].Command = adapt(r.Failures[i].Command)
	}
}
