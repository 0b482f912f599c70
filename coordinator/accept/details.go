package accept

import (
	"busbw/coordinator/pairs"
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

// failures returns the causes of the failures.
func (in *Input) failures(r *Report) (out []record.Failure) {
	retest := in.newRetester(r.Nodes, r.Set)
	for i := range r.Causes {
		c := &r.Causes[i]
		if c.Verdict != record.Fail {
			continue
		}
		p := c.root
		f := record.Failure{ID: c.ID, Part: p.subject(), Got: p.finding.Got, Want: p.finding.Want, Symptoms: c.Symptoms}
		if p.finding.Node != "" || (p.culprit != nil && p.culprit.Kind != pairs.Path) { // they failed, and are no mere suspects
			f.Nodes = c.Nodes
		}
		if name := p.nameBesideSubject(); name != "" {
			f.Part += " (" + name + ")"
		}
		f.Command = retest.ofFailure(c.ID, f.Nodes)
		out = append(out, f)
	}
	return out
}

// AdaptCommands rewrites every command that the report suggests, for example to prefix a launcher.
func (r *Report) AdaptCommands(adapt func(command string) string) {
	r.Conclusion.Next = adapt(r.Conclusion.Next)
	for i := range r.Failures {
		r.Failures[i].Command = adapt(r.Failures[i].Command)
	}
}
