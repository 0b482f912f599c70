package accept

import (
	"fmt"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// isWidespread reports whether so many nodes have wrong data that software is the likelier cause. The share is our choice.
func isWidespread(wrong, nodes int) bool { return 2*wrong > nodes }

// isWrongCopy reports whether a device test has wrong data. Only the driver has moved that data, and within one node, so it
// casts no doubt on busbw or on other nodes.
func isWrongCopy(r *record.Result) bool { return r.Scope == record.DeviceScope && r.HasWrongData() }

const wrongCopyRemedy = "check the GPU's ECC and Xid errors and the host's memory, and run dcgmi diag -r 3"

// wrongDataFindings returns the failures of a result with wrong data. That of the set keeps all nodes from passing,
// because the result's times are invalid. A minority with wrong data within the node, where no other takes part, fails.
func wrongDataFindings(r *record.Result, subject string) []record.Finding {
	all := []record.Finding{{ID: findingid.Data, Verdict: record.Fail, Subject: subject,
		Got: fmt.Sprintf("%d wrong elements", *r.Wrong), Want: "none",
		Remedy: "run busbw selftest, which compares busbw with NCCL, and busbw pairs, which validates each pair; " +
			"until then all measurements are invalid"}}
	if r.Scope != record.IntraScope || isWidespread(len(r.WrongNodes), len(r.Hosts)) {
		return all
	}
	for _, node := range r.WrongNodes {
		all[0].Remedy = "accept the other nodes again, without those that have wrong data (--exclude)"
		all = append(all, record.Finding{ID: findingid.Data, Verdict: record.Fail, Node: r.Hosts[node], Subject: subject,
			Got: "wrong data within the node", Want: "none, as on the other nodes",
			Remedy: "run busbw selftest and dcgmi diag -r 3 on it, and check its ECC and Xid errors"})
	}
	return all
}

// ownWrongData describes wrong data that busbw's own code has probably caused, or returns "". That is so if most nodes
// have it on the native engine, and none on NCCL. Only the smallest groups with wrong data count, because one faulty
// node spoils the data of its whole group.
func (in *Input) ownWrongData() string {
	var smallest *record.Result
	for i := range in.Results {
		switch r := &in.Results[i]; {
		case !r.HasWrongData():
		case r.OnNCCL(), isWrongCopy(r):
			return ""
		case smallest == nil || groupNodes(r) < groupNodes(smallest),
			groupNodes(r) == groupNodes(smallest) && len(r.WrongNodes) > len(smallest.WrongNodes):
			smallest = r
		}
	}
	if smallest == nil || in.onlyPairs || !isWidespread(len(smallest.WrongNodes), len(in.Nodes)) {
		return ""
	}
	return fmt.Sprintf("its %s has wrong data on %d of %s", smallest.Op, len(smallest.WrongNodes), textfmt.Count(len(in.Nodes), "node"))
}

// groupNodes returns the number of nodes in a group of a result.
func groupNodes(r *record.Result) int {
	switch {
	case len(r.Pairs) > 0:
		return 2
	case len(r.Blocks) > 0:
		return len(r.Blocks[0])
	}
	return r.NodesPerGroup()
}

// doubtOwnLoad turns wrong results of the compute load into a failure of the set if most GPUs have them. It then
// describes them, and otherwise returns "".
func (in *Input) doubtOwnLoad() string {
	gpus, wrong := 0, 0
	for i := range in.Findings {
		if f := &in.Findings[i]; f.ID == findingid.GPUCorruption {
			gpus++
			if f.Verdict == record.Fail {
				wrong++
			}
		}
	}
	if !isMost(wrong, gpus) {
		return ""
	}
	got := fmt.Sprintf("wrong results on %d of %d GPUs", wrong, gpus)
	in.Findings = slices.DeleteFunc(slices.Clone(in.Findings), func(f record.Finding) bool { return f.ID == findingid.GPUCorruption })
	in.Findings = append(in.Findings, record.Finding{ID: findingid.Data, Verdict: record.Fail, Subject: "results under load",
		Got: got, Want: "none", Remedy: "run busbw selftest, and dcgmi diag -r 3 as a control"})
	return "its compute load has " + got
}
