package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// Untested is a required test that did not run on a node.
type Untested struct {
	Test, Why, Remedy string
	Skipped           bool // the node was left out on purpose after its checks, so this is the reason for all that it lacks
}

// Coverage counts the limits of a profile. A report has it only if one that applies was not judged.
type Coverage struct {
	Judged int `json:"judged"`
	Limits int `json:"limits"`
}

func (c Coverage) String() string {
	return fmt.Sprintf("%d of %s judged", c.Judged, textfmt.Count(c.Limits, "limit"))
}

// OK reports whether the acceptance succeeded, which is exit status 0. Every node has then passed.
func (r *Report) OK() bool { return isPassing(r.Verdict) }

func isPassing(v record.Verdict) bool { return v == record.Pass || v == record.Warn }

// decide is the one place that says who passes. It sets the status of each node and the verdict of the set, from which
// all outputs follow. A node that has not failed, but may not go into service, becomes unknown: so its verdict is pass
// or warn exactly if its status is Passed.
func (in *Input) decide(r *Report, faults []*fault) {
	c, ofAll := in.takeCensus(r), r.untestedOnAll(faults)
	own := c.ownFaults(faults)
	r.shared = *c.shared
	busy := conclusion.BusyCPUsInLoopbacks(in.Results)
	for i := range r.Nodes {
		n := &r.Nodes[i]
		u := cmp.Or(in.untested(n.Node, r.fit[n.Node]), in.untestedGPU(n), untimedLoopback(busy, n.Node))
		if !u.Skipped {
			u = cmp.Or(ofAll, u)
		}
		if skipped := u.Skipped && n.Verdict != record.Fail; u != (Untested{}) && (isPassing(n.Verdict) || skipped) {
			n.Verdict = record.Unknown
			n.Findings = append(n.Findings, record.Finding{ID: findingid.RequiredTest, Verdict: record.Unknown, Node: n.Node,
				Subject: u.Test, Got: u.Why, Want: "a result of every required test", Remedy: u.Remedy})
		}
		switch {
		case isPassing(n.Verdict):
			n.Status = Passed
		case own[n.Node] != nil:
			n.Status = Failed
		default:
			n.Status = Unverified
		}
	}
	r.Coverage, r.showsLineRate = in.coverage(r), in.hasOnlyLineRate()
	r.Verdict = r.overallVerdict()
	r.Gaps = r.gaps()
}

// untestedOnAll returns what keeps every node from passing, if anything does.
func (r *Report) untestedOnAll(faults []*fault) Untested {
	if i := slices.IndexFunc(r.Stages, Stage.isIncomplete); i >= 0 {
		return Untested{Test: r.Stages[i].Name, Why: "not completed"}
	}
	for _, fault := range faults {
		isLocated := !fault.root.ofSeveral || fault.group != nil
		for _, p := range fault.problems() {
			f := &p.finding
			isOfSet := f.Verdict == record.Fail && f.Node == "" && len(f.Nodes) == 0
			if isOfSet && (f.ID == findingid.Data || f.ID == findingid.Soak && !isLocated) {
				return Untested{Test: f.Subject, Why: "it failed, and any node may be the cause", Remedy: f.Remedy}
			}
		}
	}
	return Untested{}
}

// untested returns what keeps one node from passing, if anything does.
func (in *Input) untested(node string, f fit) Untested {
	if u, ok := in.Untested[node]; ok {
		return u
	}
	if in.Pairs.HoldsBack(node) {
		return Untested{Test: pairsStage, Why: "it may be slow, but the evidence is weak", Remedy: "test it again with a profile or --min"}
	}
	switch f {
	case unusableDevices:
		return Untested{Test: DeviceStage, Why: "its worker could not use its GPUs or RDMA devices",
			Remedy: "give the worker libcuda.so.1, libibverbs.so.1 and the devices"}
	case otherType:
		return Untested{Test: "profile", Why: "it is for another type of node", Remedy: "accept this node with its own profile"}
	}
	return Untested{}
}

// untimedLoopback returns the test that a node lacks if it is among the busy ones.
func untimedLoopback(busy conclusion.BusyCPUs, node string) Untested {
	if !busy.HoldsBack(node) {
		return Untested{}
	}
	return Untested{Test: DeviceStage, Why: busy.String(), Remedy: conclusion.BusyCPURemedy}
}

// untestedGPU returns the GPU of a node that CUDA has left out, if there is one. The tests have run on its other GPUs.
func (in *Input) untestedGPU(n *NodeReport) Untested {
	for i := range n.Findings {
		if f := &n.Findings[i]; f.Verdict == record.Unknown && f.State == record.CUDAUnavailable && !in.HostMemory {
			return Untested{Test: f.Subject, Why: f.Got, Remedy: f.Remedy}
		}
	}
	return Untested{}
}

// overallVerdict returns the verdict of the set: the worst of its nodes and shared parts. It is at best unknown if a
// stage was not completed, and at best a warning if a limit was not judged.
func (r *Report) overallVerdict() record.Verdict {
	var vs []record.Verdict
	for _, n := range r.Nodes {
		vs = append(vs, n.Verdict)
	}
	if r.hasSkippedStage() || len(r.Nodes) == 0 {
		vs = append(vs, record.Unknown)
	}
	if r.Coverage != nil {
		vs = append(vs, record.Warn)
	}
	for _, f := range r.Set {
		if f.Verdict == record.Fail || f.Verdict == record.Warn {
			vs = append(vs, f.Verdict)
		}
	}
	for _, v := range []record.Verdict{record.Fail, record.Unknown, record.Warn} {
		if slices.Contains(vs, v) {
			return v
		}
	}
	return record.Pass
}

// coverage returns nil if every limit that applies to these nodes was judged.
func (in *Input) coverage(r *Report) *Coverage {
	if in.Profile == nil || !slices.ContainsFunc(r.Set, profile.IsOpenLimit) {
		return nil
	}
	judged, anyOpen := in.forProfile().Coverage()
	if !anyOpen {
		return nil
	}
	return &Coverage{Limits: len(in.Profile.Limits), Judged: judged}
}
