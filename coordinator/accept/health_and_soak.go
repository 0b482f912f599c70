package accept

import (
	"maps"
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// SoakStage is the name of the stage that --soak adds.
const SoakStage = "soak"

func isHealthCheck(id string) bool { return findingid.Of(id).Role == findingid.Check }

// nodesByVerdict collects the node of each finding: "" if it has none.
type nodesByVerdict map[record.Verdict][]string

// outcome returns the first of the verdicts that occurs, or else unknown.
func (nodes nodesByVerdict) outcome(verdicts ...record.Verdict) record.Outcome {
	for _, v := range verdicts {
		switch {
		case len(nodes[v]) == 0:
		case v == record.Pass:
			return record.Outcome{Verdict: v}
		default:
			return record.Outcome{Verdict: v, Nodes: slices.DeleteFunc(union(nodes[v], nil), func(n string) bool { return n == "" })}
		}
	}
	return record.Outcome{Verdict: record.Unknown}
}

// healthResult sums up the checks. As for a node, those that could not be made do not outweigh those that passed.
func (in *Input) healthResult() *record.HealthResult {
	h, nodes, ids := &record.HealthResult{}, nodesByVerdict{}, map[string]bool{}
	for i := range in.Findings {
		switch f := &in.Findings[i]; {
		case !isHealthCheck(f.ID), f.Verdict == record.NA, slices.Contains(in.Partners, f.Node):
		case f.Verdict == record.Unknown:
			h.Unknown++
		default:
			h.Judged++
			nodes[f.Verdict], ids[f.ID] = append(nodes[f.Verdict], f.Node), true
		}
	}
	h.Outcome = nodes.outcome(record.Fail, record.Warn, record.Pass)
	h.Failed, h.IDs = len(nodes[record.Fail]), slices.Sorted(maps.Keys(ids))
	return h
}

// BeginSoak records which nodes take part in the soak, and how many troubles each has had so far.
func (in *Input) BeginSoak(nodes []string) {
	troubles := in.troubles()
	in.beforeSoak = map[string]int{}
	for _, node := range nodes {
		in.beforeSoak[node] = len(troubles[node])
	}
}

// troubles returns, by node, the verdicts of its failures and of the tests that broke off.
func (in *Input) troubles() map[string][]record.Verdict {
	byNode := map[string][]record.Verdict{}
	for _, f := range in.withNarrowLinksJudged() {
		if f.Verdict == record.Fail || BrokeOff(f) {
			byNode[f.Node] = append(byNode[f.Node], f.Verdict)
		}
	}
	return byNode
}

// sinceSoak returns the nodes of the soak that had new trouble in or after it, with its worst verdict.
func (in *Input) sinceSoak() map[string]record.Verdict {
	worst, troubles := map[string]record.Verdict{}, in.troubles()
	for node, before := range in.beforeSoak {
		if all := troubles[node]; len(all) > before {
			worst[node] = slices.MinFunc(all[before:], compareVerdicts)
		}
	}
	return worst
}

// soakResult returns nil if no soak was requested.
func (in *Input) soakResult() *record.SoakResult {
	stage := slices.IndexFunc(in.Stages, func(s Stage) bool { return s.Name == SoakStage })
	if stage < 0 {
		return nil
	}
	s, nodes := &record.SoakResult{RequestedSeconds: in.Soak.Seconds()}, nodesByVerdict{}
	add := func(v record.Verdict, node string) {
		if !slices.Contains(in.Partners, node) {
			nodes[v] = append(nodes[v], node)
		}
	}
	for node := range in.beforeSoak {
		s.Tested += stats.Bit(!slices.Contains(in.Partners, node))
	}
	if !in.Stages[stage].Ran || s.Tested == 0 {
		add(record.Unknown, "")
	}
	for i := range in.Findings {
		if f := &in.Findings[i]; findingid.Of(f.ID).Role == findingid.SoakTest {
			add(f.Verdict, f.Node)
		}
	}
	for node, v := range in.sinceSoak() {
		add(v, node)
	}
	s.Outcome = nodes.outcome(record.Fail, record.Unknown, record.Warn, record.Pass)
	return s
}
