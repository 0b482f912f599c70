package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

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

// decide gives each node of an acceptance its status, and the set its verdict, from which all outputs follow.
func (in *Input) decide(r *Report, faults []*fault) {
	c, missing, inBlocks := in.takeCensus(r), in.missingTests(r, faults), in.missesInBlocks()
	own := c.ownFaults(faults)
	r.shared = *c.shared
	for _, n := range slices.Concat(sliceutil.Pointers(r.Nodes), sliceutil.Pointers(r.Partners)) {
		e := evidenceIn(n.Findings)
		e.ownFault, e.misses, e.missing = own[n.Node], append(e.misses, inBlocks[n.Node]...), append(missing(n), e.missing...)
		n.setStatus(statusOf(e))
	}
	r.Coverage, r.showsLineRate, r.lacksNCCL = in.coverage(r), in.hasOnlyLineRate(), in.LacksNCCL
	r.Verdict = r.overallVerdict()
	r.Gaps = r.gaps()
}

// setStatus also sets the verdict, which is pass or warn exactly if the status is Passed. A node without a failure gets the
// reason as an unknown finding, unless it has that already.
func (n *NodeReport) setStatus(status Status, reason *record.Finding) {
	has := func(v record.Verdict) bool {
		return slices.ContainsFunc(n.Findings, func(f record.Finding) bool { return f.Verdict == v })
	}
	n.Status = status
	switch {
	case has(record.Fail):
		n.Verdict = record.Fail
	case status != Passed:
		n.Verdict = record.Unknown
		if reason.Verdict != record.Unknown {
			reason = Untested{Test: reason.Subject, Why: "below its limit, but the cause may be outside the node", Remedy: reason.Remedy}.of(n.Node)
		}
		isReason := func(f record.Finding) bool {
			return f.ID == reason.ID && f.Subject == reason.Subject && f.Got == reason.Got
		}
		if !slices.ContainsFunc(n.Findings, isReason) {
			n.Findings = append(n.Findings, *reason)
			n.Findings[len(n.Findings)-1].Node = n.Node
		}
	case has(record.Warn):
		n.Verdict = record.Warn
	default:
		n.Verdict = record.Pass
	}
}

// missesInBlocks returns, by node, the limit of a collective between nodes that it has missed with all partners. Its smallest
// blocks speak for a node. If one of them reaches all limits, a larger block that misses one counts against the fabric.
func (in *Input) missesInBlocks() map[string][]record.Finding {
	var overNetwork []Block
	for _, peers := range in.networkSizes() {
		for _, o := range sliceutil.Pointers(peers.blocks) {
			f := peers.judge(o)
			overNetwork = append(overNetwork, Block{Hosts: o.Hosts, Failed: isMiss(&f), Measured: f.Measured})
		}
	}
	misses := map[string][]record.Finding{}
	for _, blocks := range [][]Block{in.blocks, overNetwork} {
		smallest, hasReached := map[string]*Block{}, map[string]bool{} // by node
		sets := sliceutil.GroupBy(blocks, func(b Block) collectiveKey { return newCollectiveKey("", b.Hosts) })
		slices.SortStableFunc(sets, func(a, b []Block) int { return len(a[0].Hosts) - len(b[0].Hosts) })
		for _, set := range sets {
			missed := slices.IndexFunc(set, func(b Block) bool { return b.Failed })
			for _, node := range set[0].Hosts {
				smallest[node] = cmp.Or(smallest[node], &set[max(0, missed)])
				hasReached[node] = hasReached[node] || missed < 0 && len(set[0].Hosts) == len(smallest[node].Hosts)
			}
		}
		for node, b := range smallest {
			if !hasReached[node] {
				misses[node] = append(misses[node], record.Finding{Verdict: record.Fail, Subject: b.Measured.Heading})
			}
		}
	}
	return misses
}

// openMiss returns the first missed limit of an uplink, a path or a group that has not failed the set, or nil. A block that is only
// slower than others may have shared an uplink with them, so it counts against its nodes alone.
func (r *Report) openMiss() *record.Finding {
	isOpen := func(f record.Finding) bool {
		return f.Verdict != record.Fail && f.ID != findingid.BlockSpeed && isMiss(&f)
	}
	if i := slices.IndexFunc(r.Set, isOpen); i >= 0 {
		return &r.Set[i]
	}
	return nil
}

// overallVerdict returns the verdict of the set: the worst of its nodes and shared parts. It is at best unknown if a
// stage was not completed or a shared part has missed a limit, and at best a warning if a limit was not judged.
func (r *Report) overallVerdict() record.Verdict {
	var vs []record.Verdict
	for _, n := range r.Nodes {
		vs = append(vs, n.Verdict)
	}
	if r.hasSkippedStage() || len(r.Nodes) == 0 || r.openMiss() != nil {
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
