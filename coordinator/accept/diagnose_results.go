package accept

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// lineRateTolerance is the factor by which timing errors may lift a bandwidth above the line rate. It is our choice.
const lineRateTolerance = 1.02

// diagnoseResults returns what the results show by themselves. These diagnoses use no finding, and change no cause.
func (in *Input) diagnoseResults() []record.Diagnosis {
	return slices.Concat(in.slowGPUDirect(), in.slowRank(), in.aboveLineRate())
}

// A memoryTest is a test that may run in host memory and in GPU memory.
type memoryTest struct {
	op, scope, hosts, device string
	bytes                    int64
	ranks                    int
}

// memoryTestOf returns the test of a result, and whether it sends enough over NICs to compare the memories.
func memoryTestOf(r *record.Result) (test memoryTest, ok bool) {
	if r.Scope == record.IntraScope || r.Scope == record.PairScope || len(r.Seconds) == 0 || r.Bytes < 1<<20 {
		return test, false
	}
	return memoryTest{r.Op, r.Scope, strings.Join(r.Hosts, "\n"), r.Config[record.DeviceName], r.Bytes, r.Ranks}, true
}

// slowGPUDirect compares the same test over the same NICs in GPU memory and in host memory.
func (in *Input) slowGPUDirect() (out []record.Diagnosis) {
	inHost := map[memoryTest][]*record.Result{}
	for i := range in.Results {
		if r := &in.Results[i]; !r.InGPU() {
			if test, ok := memoryTestOf(r); ok {
				inHost[test] = append(inHost[test], r)
			}
		}
	}
	for i := range in.Results {
		dev := &in.Results[i]
		test, ok := memoryTestOf(dev)
		if !ok || !dev.InGPU() {
			continue
		}
		for _, host := range inHost[test] {
			slow, fast := stats.Median(dev.Seconds), stats.Median(host.Seconds)
			if !straggler.GPUMemoryTime.Slow(slow, fast) {
				continue
			}
			d := record.Diagnosis{ID: gpuDirect, Subject: "GPUDirect RDMA", Sure: record.ConfidenceMedium,
				Cause: "GPU memory does not reach the NICs directly",
				Because: []string{fmt.Sprintf("%s %s of %s takes %.0f %% longer from GPU memory than from host memory over the same NICs",
					dev.Scope, dev.Op, profile.Size(dev.Bytes), 100*(slow/fast-1))},
				Not: []string{"not the network: host memory is fast over it"},
				Do:  gpuDirectRemedy(in.index().commonSettings)}
			if dev.Scope == record.DeviceScope && len(dev.Hosts) == 1 {
				d.Node = dev.Hosts[0]
			}
			return []record.Diagnosis{d}
		}
	}
	return nil
}

// slowRank finds a single straggler among the ranks of a node. It uses only intra results with an agreed start,
// without a root, on a machine of their own. Otherwise a rank may have waited for others, had a different role, or
// been disturbed by another worker.
func (in *Input) slowRank() (out []record.Diagnosis) {
	seen := map[string]int{} // index in out, by node and rank
	for i := range in.Results {
		r := &in.Results[i]
		byNodeAndRank := r.Scope == record.IntraScope && r.Groups == len(r.Hosts) && len(r.RankP50) == r.Ranks*r.Groups
		ranksAreAlike := !r.OneMachine && r.Start != "" && r.Root == nil
		if !byNodeAndRank || !ranksAreAlike || r.Ranks < 4 || r.Bytes < 1<<20 {
			continue
		}
		for g, node := range r.Hosts {
			p := r.RankP50[g*r.Ranks : (g+1)*r.Ranks]
			mid := straggler.RankTime.Typical(p)
			slow, at := 0, 0
			for k, s := range p {
				if straggler.RankTime.Slow(s, mid) {
					slow, at = slow+1, k
				}
			}
			if slow != 1 || mid <= 0 {
				continue
			}
			who := fmt.Sprintf("rank %d of the node", at)
			why := fmt.Sprintf("%s of %s within the node: "+
				"all ranks start together, and it takes %.2f times as long as the others", r.Op, profile.Size(r.Bytes), p[at]/mid)
			if k, ok := seen[node+who]; ok {
				out[k].Sure = record.ConfidenceMedium
				out[k].Because = append(out[k].Because, why)
				continue
			}
			seen[node+who] = len(out)
			// A single occurrence may be chance.
			out = append(out, record.Diagnosis{ID: slowRank, Node: node, Subject: who,
				Cause: "a straggler: that rank's GPU or CPU core, or its path to the others", Sure: record.ConfidenceLow,
				Because: []string{why},
				Do:      "check that device's clocks, throttling, errors and slot"})
		}
	}
	return out
}

// aboveLineRate finds a pair that is faster than the profile's ports allow.
func (in *Input) aboveLineRate() (out []record.Diagnosis) {
	hasLineRate := in.Profile != nil && in.Profile.NICs != nil && in.Profile.NICs.Gbps != 0
	if !hasLineRate || in.Table == nil || in.link() != record.LinkVerbs {
		return nil
	}
	wire := max(in.Profile.NICs.Gbps/8, in.Table.LineGBps) // the profile's rate is a minimum
	for _, s := range in.Table.Bandwidth {
		if s.Value > lineRateTolerance*wire {
			measured, lineRate := textfmt.Distinct(s.Value, wire)
			return []record.Diagnosis{{ID: aboveLineRate, Subject: in.Table.Nodes[s.A] + " – " + in.Table.Nodes[s.B],
				Cause:   "the bandwidth exceeds the port rate: the profile is for other hardware, or the data did not arrive",
				Sure:    record.ConfidenceHigh,
				Because: []string{fmt.Sprintf("%s GB/s measured, but the profile's ports carry %s", measured, lineRate)},
				Do:      "check the profile and the validation result before trusting any measurement"}}
		}
	}
	return nil
}
