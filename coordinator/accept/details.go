package accept

import (
	"fmt"
	"strings"

	"busbw/reports"
	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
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
	ports := in.culpritPorts()
	for _, g := range conclusion.GroupFindings(failed) {
		part := g.Subject
		if port := ports[g.Subject]; g.ID == findingid.Pairs && port != "" {
			part += " (" + port + ")"
		}
		if len(g.Nodes) == 1 { // the node is named separately
			part = strings.Replace(part, " "+g.Node+" rail ", " of rail ", 1)
		}
		out = append(out, record.Failure{ID: g.ID, Nodes: g.Nodes, Part: part, Got: g.Got, Want: g.Want, Command: in.reproduce(g)})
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

// maxOnlyNodes is the most nodes that a suggested command names with --only.
const maxOnlyNodes = 4

// reproduce returns the command that repeats the test of a finding.
func (in *Input) reproduce(g conclusion.FindingGroup) string {
	switch g.ID {
	case findingid.Pairs, findingid.NICLoopback, findingid.GPUCopy, findingid.GPUPeerCopy:
		if n := len(g.Nodes); n > 0 && n < len(in.Nodes) && n <= maxOnlyNodes {
			return in.command("pairs") + " --only " + textfmt.ShellQuote(strings.Join(g.Nodes, ","))
		}
		return in.command("pairs")
	case findingid.Soak, findingid.GPUCompute, findingid.GPUCorruption:
		return in.command("accept") // keeps --soak
	case findingid.Limit, findingid.NodeSpeed, findingid.BlockSpeed, findingid.Collective, findingid.NCCL, findingid.Data,
		findingid.Oversubscription, findingid.LineRate, findingid.Hardware, findingid.Launch, findingid.Member, findingid.NodeMissing:
		return in.command("accept")
	case findingid.RDMAPortRate:
		if p := in.Profile; p != nil && p.NICs != nil && p.NICs.Gbps > 0 {
			return fmt.Sprintf("%s --rate %g", in.command("check"), p.NICs.Gbps)
		}
	}
	return in.command("check")
}

// AdaptCommands rewrites every command that the report suggests, for example to prefix a launcher.
func (r *Report) AdaptCommands(adapt func(command string) string) {
	r.Conclusion.Next = adapt(r.Conclusion.Next)
	for i := range r.Failures {
		r.Failures[i].Command = adapt(r.Failures[i].Command)
	}
}
