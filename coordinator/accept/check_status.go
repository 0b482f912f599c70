package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/conclusion/findingmerge"
	"busbw/reports/record"
)

// CheckStatuses returns the status of each node after its checks alone, by the rules of an acceptance. If no finding
// names a node, all are about one. p may be nil; topologies are those that were compared with it.
func CheckStatuses(findings []record.Finding, p *profile.Profile, topologies []record.Topology) (out []NodeStatus) {
	in := Input{Findings: findings}
	r := &Report{fit: in.fits()}
	if p != nil {
		r.Profile = p.Name
	}
	for _, t := range topologies {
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
			r.Nodes, in.Nodes = append(r.Nodes, NodeReport{Node: f.Node}), append(in.Nodes, f.Node)
		}
		n := &r.Nodes[index[f.Node]]
		n.Findings = append(n.Findings, f)
	}
	faults := in.findFaults(in.Nodes, findings)
	in.Topologies = topologies
	own := in.takeCensus(r).ownFaults(faults)
	for _, n := range r.Nodes {
		e := evidenceIn(n.Findings)
		e.ownFault = own[n.Node]
		if u := r.fit[n.Node].untested(); u != (Untested{}) {
			e.missing = append(e.missing, *u.of(n.Node))
		}
		e.missing = append(e.missing, sliceutil.Filter(n.Findings, conclusion.IsGap)...)
		status, reason := statusOf(e)
		out = append(out, NodeStatus{Node: n.Node, Status: status, Reason: describeReason(status, reason, e.misses)})
	}
	return out
}

// describeReason returns the reason of a status in one line. It counts the other failures of an unverified node.
func describeReason(status Status, reason *record.Finding, misses []record.Finding) string {
	if reason == nil {
		return ""
	}
	more := ""
	if merged := findingmerge.Findings(misses); status == Unverified && len(merged) > 0 {
		if reason = &merged[0]; len(merged) > 1 {
			more = fmt.Sprintf("; and %d more", len(merged)-1)
		}
	}
	return textfmt.OneLine(reason.Subject + ": " + reason.Got + more)
}

// DescribeStatuses returns the status of one node, or the nodes that have each status.
func DescribeStatuses(all []NodeStatus) string {
	if len(all) == 1 {
		return string(all[0].Status)
	}
	nodes := map[Status][]string{}
	for _, s := range all {
		nodes[s.Status] = append(nodes[s.Status], cmp.Or(s.Node, "unnamed"))
	}
	var clauses []string
	for _, status := range []Status{Failed, Unverified, Passed} {
		if names := nodes[status]; len(names) > 0 {
			clauses = append(clauses, fmt.Sprintf("%s: %s", status, textfmt.Hostlist(names)))
		}
	}
	return strings.Join(clauses, "; ")
}
