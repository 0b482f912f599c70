package verdict

import (
	"cmp"
	"path/filepath"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// NodeEvidence is what the inputs of a report show about single nodes.
type NodeEvidence struct {
	Known    nodename.Index // gives each node one name
	Findings []record.Finding
	Statuses []accept.NodeStatus

	measured, checked []string // the nodes that results or tables name, and those with tool output
	isCharged         bool     // see IsCharged

	onlyNode string // of the only acceptance, if that has no other
	fabric   conclusion.Conclusion
}

// NewNodeEvidence returns one that knows the nodes of some inputs.
func NewNodeEvidence(loaded *imports.Loaded, tables []PairTable) *NodeEvidence {
	e := new(NodeEvidence)
	e.Known, e.measured = knownNodes(loaded, tables)
	if accepted := loaded.Attachments.Accepted; len(accepted) == 1 && len(accepted[0].Nodes) == 1 {
		e.onlyNode = accepted[0].Nodes[0].Node
	}
	return e
}

// NodeOfFile returns the node of a file whose content names none, or "".
func (e *NodeEvidence) NodeOfFile(path string) string {
	return cmp.Or(e.Known.InPath(path), e.onlyNode)
}

// knownNodes returns the nodes that acceptances, results and pair tables name. Tool output is matched with them. measured are
// those of no acceptance.
func knownNodes(loaded *imports.Loaded, tables []PairTable) (known nodename.Index, measured []string) {
	known = nodename.NewIndex(nil)
	add := func(names []string, hostNames map[string]string) {
		for _, n := range nodename.Named(names, hostNames) {
			if !known.Has(nodename.Node{Name: n.Name}) {
				known.Add(n)
				measured = append(measured, n.Name)
			}
		}
	}
	for _, a := range sliceutil.Pointers(loaded.Attachments.Accepted) {
		for _, n := range nodename.Named(sliceutil.Map(a.Nodes, func(n conclusion.NodeVerdict) string { return n.Node }), a.Details.HostNames) {
			known.Add(n)
		}
	}
	nodes := record.NodesOf(loaded.Results)
	add(sliceutil.Map(nodes, func(n nodename.Node) string { return n.Name }), nodename.HostNames(nodes))
	for _, e := range tables {
		if !e.Table.GPUs {
			add(e.Nodes, nil)
		}
	}
	return known, measured
}

func (e *NodeEvidence) nameOf(node string) string {
	name, _ := e.Known.Find(nodename.Node{Name: node})
	return cmp.Or(name, node)
}

// Add adds findings, and the statuses that they give.
func (e *NodeEvidence) Add(found []record.Finding, statuses []accept.NodeStatus) {
	for _, f := range found {
		f.Node = e.nameOf(f.Node)
		e.Findings = append(e.Findings, f)
	}
	for _, s := range statuses {
		s.Node = e.nameOf(s.Node)
		e.Statuses = append(e.Statuses, s)
		e.isCharged = e.isCharged || s.Status != accept.Passed
	}
}

// addMiss adds a failure that keeps its nodes from passing. It blames none, because other software or a partner may be the cause.
func (e *NodeEvidence) addMiss(f record.Finding, nodes ...string) {
	for _, f.Node = range sliceutil.Distinct(nodes) {
		if f.Node != "" {
			e.Add([]record.Finding{f}, []accept.NodeStatus{{Node: f.Node, Status: accept.Unverified}})
		}
	}
}

// AddTables adds pair tables. One of GPUs is of the node that its path names.
func (e *NodeEvidence) AddTables(tables []PairTable) {
	for _, t := range sliceutil.Pointers(tables) {
		switch {
		case !t.Table.GPUs:
			// A table that is too small to clear a node says nothing against it.
			isAgainst := func(f record.Finding) bool {
				return f.Node != "" && (f.Verdict == record.Fail || f.Verdict == record.Warn)
			}
			if found := sliceutil.Filter(t.AllFindings(), isAgainst); len(found) > 0 {
				e.Add(found, t.PairStatuses())
			}
		case t.End.Failed():
			f := record.Finding{ID: findingid.Pairs, Verdict: record.Fail, Subject: t.Name, Got: cmp.Or(t.End.Behind, t.End.Reason())}
			e.addMiss(f, e.NodeOfFile(t.File))
		}
	}
}

// AddLimits adds the limits of a profile that results have missed.
func (e *NodeEvidence) AddLimits(l Limits) {
	for _, f := range l.Findings {
		if f.Verdict == record.Fail || conclusion.IsExcused(f) {
			e.addMiss(f, append(slices.Clip(f.Nodes), f.Node)...)
		}
	}
}

// AddFailedJob adds a file whose job failed or had wrong data. hosts are those of its tests.
func (e *NodeEvidence) AddFailedJob(path, why string, hosts []string) {
	f := record.Finding{ID: findingid.TestFailure, Verdict: record.Fail, Subject: filepath.Base(path), Got: why}
	e.addMiss(f, append(hosts, e.Known.InPath(path))...)
}

// AddUnfinished leaves unverified the nodes of a file whose tests did not end, or cannot be read.
func (e *NodeEvidence) AddUnfinished(path string, text *imports.Text, records []record.Result) {
	var ends imports.Ends
	ends.Add(text)
	results := record.WithoutRetried(record.WithoutIncidents(records))
	isCut := ends.CutTests(results) > 0 || ends.HasUnfinishedRun(results)
	if !isCut && ends.Unreadable() == nil && missingResults(results) == "" {
		return
	}
	hosts := []string{e.Known.InPath(path)}
	for _, r := range sliceutil.Pointers(results) {
		hosts = append(hosts, r.Hosts...)
	}
	e.addMiss(record.Finding{ID: findingid.RequiredTest, Verdict: record.Unknown, Subject: filepath.Base(path), Got: "incomplete"}, hosts...)
}

// IsCharged reports whether an input other than tool output keeps some node from passing.
func (e *NodeEvidence) IsCharged() bool { return e.isCharged }

// WithholdPasses leaves unverified the nodes that pass.
func (e *NodeEvidence) WithholdPasses() {
	for _, s := range sliceutil.Pointers(e.Statuses) {
		if s.Status == accept.Passed {
			s.Status = accept.Unverified
		}
	}
}

// Describe returns the status of each node that any input gives one, as a line.
func (e *NodeEvidence) Describe() string {
	return accept.DescribeStatuses(accept.WorstStatuses(e.Statuses))
}

// AddChecks adds the findings of checks. If none names a node, all are of the node unnamed. p may be nil.
func (e *NodeEvidence) AddChecks(found []record.Finding, unnamed string, p *profile.Profile) {
	if !slices.ContainsFunc(found, func(f record.Finding) bool { return f.Node != "" }) {
		for i := range found {
			found[i].Node = unnamed
		}
	}
	e.Add(found, accept.CheckStatuses(found, p, nil))
}

// AddToolOutput adds the statuses that tool output gives its nodes.
func (e *NodeEvidence) AddToolOutput(statuses []accept.NodeStatus) {
	for _, s := range statuses {
		s.Node = e.nameOf(s.Node)
		e.Statuses = append(e.Statuses, s)
		if s.Node == "" {
			continue
		}
		e.checked = append(e.checked, s.Node)
		if node := (nodename.Node{Name: s.Node}); !e.Known.Has(node) {
			e.Known.Add(node)
		}
	}
}

// MarkLacking keeps the nodes from passing that have only measurements or only tool output, if most nodes have both.
func (e *NodeEvidence) MarkLacking(c *conclusion.Conclusion) {
	unmeasured, unchecked := notAmong(e.checked, e.measured), notAmong(e.measured, e.checked)
	if hasBoth := len(e.checked) - len(unmeasured); hasBoth <= len(unmeasured)+len(unchecked) {
		return
	}
	mark := func(nodes []string, what string) {
		if len(nodes) == 0 {
			return
		}
		e.addMiss(record.Finding{ID: findingid.RequiredTest, Verdict: record.Unknown, Got: "no " + what}, nodes...)
		c.MarkIncomplete("no " + what + " of " + textfmt.Printable(textfmt.Hostlist(nodes)) + ", unlike most nodes")
		c.Propose(conclusion.StepUndecided, "add the missing files, or report on the measurements and the tool output separately")
	}
	mark(unmeasured, "measurement")
	mark(unchecked, "tool output")
}

// notAmong returns the nodes that others lacks.
func notAmong(nodes, others []string) []string {
	known := nodename.NewIndex(nodename.Named(others, nil))
	return sliceutil.Filter(nodes, func(name string) bool { return !known.Has(nodename.Node{Name: name}) })
}

// AddFabric adds the findings of a fabric's tools, which are about no node, wherever those ran.
func (e *NodeEvidence) AddFabric(found []record.Finding) {
	for _, f := range found {
		f.Node = ""
		e.Findings = append(e.Findings, f)
	}
	e.fabric = conclusion.FromFindings(found, "")
}

// Amendment returns what other inputs add to an acceptance. ofAll is the conclusion of the acceptance and of those inputs that are
// not tool output.
func Amendment(stored *conclusion.Acceptance, ofAll *conclusion.Conclusion, nodes *NodeEvidence, files []string) accept.Amendment {
	a := accept.Amendment{Files: files, Findings: nodes.Findings, Statuses: nodes.Statuses}
	if !ofAll.OK() {
		a.Cause, a.Step = ofAll.Behind, ofAll.Next
	}
	for _, r := range ofAll.Reasons {
		if slices.Contains(stored.Conclusion.Reasons, r) || r.Kind == conclusion.Summary {
			continue
		}
		if r.Kind == conclusion.Failure || r.Kind == conclusion.Miss { // it may count nodes too
			r.Text = "in the other files, " + r.Text
		}
		a.Outcome = append(a.Outcome, r)
	}
	if nodes.fabric.Verdict == record.Unknown {
		a.Outcome = append(a.Outcome, conclusion.Reason{Kind: conclusion.Gap, Text: "the fabric: " + nodes.fabric.Reason()})
	}
	return a
}
