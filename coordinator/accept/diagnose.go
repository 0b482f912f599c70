package accept

import (
	"fmt"
	"slices"
	"strings"

	"busbw/collectives"
	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/straggler"
	"busbw/reports/textfmt"
)

// Diagnosis is the most likely cause of a slow measurement.
type Diagnosis = record.Diagnosis

// UnknownCause is the Cause of a diagnosis that found no explanation.
const UnknownCause = "unknown: no finding explains it"

// Names of the rules that explain culprits of the pair tests.
const (
	slowPort = "slow-port"
	allAlike = "all-alike"
)

// Names of the rules whose diagnoses become part of a Cause.
const (
	slowDevice   = "slow-device"
	nvlinkUnused = "nvlink-unused"
)

// These match a measured rate to a cause. Package straggler decides whether it is slow.
const (
	// A port at half of its rate carries this share of the full rate, after headers and noise.
	minHalfRateShare, maxHalfRateShare = 0.4, 0.55
	// maxShareWithoutNVLink is about what PCIe leaves of a node's NVLink bandwidth.
	maxShareWithoutNVLink = 1.0 / 8
	// lineRateTolerance is the factor by which timing errors may lift a bandwidth above the line rate.
	lineRateTolerance = 1.02
)

// rule derives diagnoses from the evidence. Its name becomes their ID.
type rule struct {
	name string
	run  func(*Input) []Diagnosis
}

// rules returns all rules, in the order of their diagnoses.
func rules() []rule {
	return []rule{
		{slowPort, (*Input).slowPorts},
		{slowDevice, (*Input).slowDevices},
		{allAlike, (*Input).allAlike},
		{"gdr", (*Input).slowGPUDirect},
		{"gdr", (*Input).sharedGPUDirect},
		{nvlinkUnused, (*Input).nvlinkUnused},
		{"slow-rank", (*Input).slowRank},
		{"impossible", (*Input).aboveLineRate},
	}
}

// Diagnose applies all rules to the findings and measurements. It is a pure function.
func Diagnose(in Input) (out []Diagnosis) {
	for _, r := range rules() {
		for _, d := range r.run(&in) {
			d.ID = r.name
			out = append(out, d)
		}
	}
	return out
}

// problems returns a node's failures and warnings that have one of the ids.
func (in *Input) problems(node string, ids ...string) (out []record.Finding) {
	for _, f := range in.index().problems[node] {
		if slices.Contains(ids, f.ID) {
			out = append(out, f)
		}
	}
	return out
}

// formatEvidence formats a finding as a reason for a diagnosis.
func formatEvidence(f record.Finding) string {
	s := fmt.Sprintf("%s: %s: %s", f.ID, f.Subject, f.Got)
	if f.Want != "" {
		s += ", expected " + f.Want
	}
	for _, e := range f.Evidence[:min(1, len(f.Evidence))] {
		s += fmt.Sprintf(" (%s: %s)", e.From, e.Value)
	}
	return s
}

// minConfidence returns the lower of two confidence levels. A cause is never more certain than its effect.
func minConfidence(a, b string) string {
	degrees := []string{record.ConfidenceLow, record.ConfidenceMedium, record.ConfidenceHigh}
	return degrees[max(0, min(slices.Index(degrees, a), slices.Index(degrees, b)))]
}

// Explain diagnoses the input, and attaches the cause and remedy to each culprit of the pair tests, so that each
// fault is explained once. left holds the diagnoses that belong to no culprit.
func Explain(in *Input) (all, left []Diagnosis) {
	all = Diagnose(*in)
	if in.Pairs == nil {
		return all, all
	}
	r := *in.Pairs // do not modify the caller's report
	r.Culprits = slices.Clone(r.Culprits)
	in.Pairs = &r
	for i := range all {
		d, of := &all[i], false
		for k := range r.Culprits {
			if c := &r.Culprits[k]; explains(d, c) {
				of = true
				annotate(d, c)
			}
		}
		if !of {
			left = append(left, *d)
		}
	}
	return all, left
}

// explains reports whether a diagnosis is about a culprit.
func explains(d *Diagnosis, c *pairs.Culprit) bool {
	if d.ID == allAlike {
		return c.Kind == pairs.All
	}
	return d.ID == slowPort && len(c.Nodes) == 1 && d.Node == c.Nodes[0] && d.Subject == c.Subject()
}

// annotate attaches a diagnosis to its culprit.
func annotate(d *Diagnosis, c *pairs.Culprit) {
	if d.Cause == UnknownCause || c.Wrong { // the causes explain only low bandwidth
		return
	}
	c.Cause, c.CauseConfidence, c.Fix = d.Cause, d.Sure, d.Do
	c.Why = slices.Clip(c.Why)
	if known := 1 + stats.Bit(c.Steady); d.ID == slowPort && len(d.Because) > known { // skip the reasons that the culprit already has
		c.Why = append(c.Why, d.Because[known:]...)
	}
	c.Why = append(c.Why, d.Not...)
}

// allAlike diagnoses the case in which all pairs are equally far below the limit.
func (in *Input) allAlike() (out []Diagnosis) {
	if in.Pairs == nil {
		return nil
	}
	for _, c := range in.Pairs.Culprits {
		if c.Kind != pairs.All {
			continue
		}
		gbps := c.GBps * 8
		d := Diagnosis{Subject: "every pair", Sure: record.ConfidenceLow, Cause: "something that all nodes have in common", Because: c.Why,
			Not: []string{"not a single node, NIC or cable: all are equally slow"},
			Do:  "compare settings, firmware and slots with a cluster that reaches the limit; check that the profile matches this hardware"}
		name := slotsMatching(gbps, c.Want*8)
		link := ""
		if len(in.Results) > 0 {
			link = in.link()
		}
		switch {
		case in.gpuDirectFault(&c, &d):
		case c.OneMachine:
			d.Cause = "the nodes are workers of one machine: they share its CPUs, memory and loopback interface"
			d.Do = "measure between machines, or use a limit for one machine"
		case link == record.LinkTCP && in.Profile == nil:
			d.Cause = "the pairs ran over TCP, which cannot reach a limit meant for RDMA"
			d.Do = "see the run's header for why RDMA was not used; busbw check examines the ports"
		case link == record.LinkTCP && !in.hasPairLimitFor(link):
			d.Cause, d.Sure = "the pairs ran over TCP, but the limit is for RDMA", record.ConfidenceHigh
			d.Do = "see the run's header for why RDMA was not used; busbw check examines the ports"
		case name != "":
			d.Cause, d.Sure = fmt.Sprintf("probably every node's slot: %.0f Gb/s is what %s carries", gbps, name), record.ConfidenceMedium
			d.Do = "read the NICs' current_link_speed and width under load; a wrong BIOS setting would affect all nodes"
		case in.Profile != nil && in.Profile.NICs != nil && gbps < maxHalfRateShare*in.Profile.NICs.Gbps && gbps > minHalfRateShare*in.Profile.NICs.Gbps:
			d.Cause, d.Sure = "half of the port rate on all nodes: a switch or speed setting of the previous generation", record.ConfidenceLow
		}
		d.Sure = minConfidence(d.Sure, c.Confidence)
		return []Diagnosis{d} // both directions have the same cause
	}
	return nil
}

// hasPairLimitFor reports whether the profile has a pair limit for a link.
func (in *Input) hasPairLimitFor(link string) bool {
	return slices.ContainsFunc(in.Profile.Limits,
		func(l Limit) bool { return (l.Test == pairTest || l.Test == bothWaysTest) && l.Link == link })
}

// A memoryTest is a test that may run in host memory and in GPU memory.
type memoryTest struct {
	op, scope, hosts, device string
	bytes                    int64
	ranks                    int
}

// memoryTestOf returns the test of a result, and whether it sends enough over NICs to compare the memories.
func memoryTestOf(r *record.Result) (test memoryTest, ok bool) {
	if r.Scope == record.IntraScope || r.Scope == pairs.Scope || len(r.Seconds) == 0 || r.Bytes < 1<<20 {
		return test, false
	}
	return memoryTest{r.Op, r.Scope, strings.Join(r.Hosts, "\n"), r.Config[record.DeviceName], r.Bytes, r.Ranks}, true
}

// slowGPUDirect compares the same test over the same NICs in GPU memory and in host memory.
func (in *Input) slowGPUDirect() (out []Diagnosis) {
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
			d := Diagnosis{Subject: "GPUDirect RDMA", Sure: record.ConfidenceMedium,
				Cause: "GPU memory does not reach the NICs directly: PCIe distance, ACS, the IOMMU, or no peer memory module",
				Because: []string{fmt.Sprintf("%s %s of %s takes %.0f %% longer from GPU memory than from host memory over the same NICs",
					dev.Scope, dev.Op, Size(dev.Bytes), 100*(slow/fast-1))},
				Not: []string{"not the network: host memory is fast over it"},
				Do:  gpuDirectRemedy}
			if dev.Scope == record.DeviceScope && len(dev.Hosts) == 1 {
				d.Node = dev.Hosts[0]
			}
			for _, f := range in.Findings {
				if (f.Verdict == record.Fail || f.Verdict == record.Warn) &&
					slices.Contains([]string{findingid.GPUDirect, findingid.PCIeACS, findingid.PCIeIOMMU, findingid.GPUNICDistance}, f.ID) {
					d.Sure = record.ConfidenceHigh
					d.Because = append(d.Because, strings.TrimSpace(f.Node+" ")+": "+formatEvidence(f))
				}
			}
			return []Diagnosis{d}
		}
	}
	return nil
}

// nvlinkUnused finds nodes at an eighth of their intra limit or less. A broken link costs at most half, so their
// data takes another path.
func (in *Input) nvlinkUnused() (out []Diagnosis) {
	if in.Profile == nil || in.Profile.GPUs == nil || in.Profile.GPUs.NVLinks == 0 {
		return nil
	}
	for _, l := range in.Profile.Limits {
		op, err := collectives.ParseOp(l.Test)
		if err != nil || l.Scope != record.IntraScope {
			continue
		}
		for i := range in.Results {
			r := &in.Results[i]
			if !l.appliesTo(r) {
				continue
			}
			for g, v := range groupBusbw(r, op) {
				if v <= 0 || v > maxShareWithoutNVLink*l.value() || g >= len(r.Hosts) ||
					slices.ContainsFunc(out, func(d Diagnosis) bool { return d.Node == r.Hosts[g] }) {
					continue
				}
				d := Diagnosis{Node: r.Hosts[g], Subject: "NVLink",
					Cause: "NVLink is not used at all, because of a setting or the topology that NCCL sees",
					Sure:  record.ConfidenceMedium,
					Because: []string{fmt.Sprintf("%s GB/s within the node, expected %g: "+
						"%.0f times too slow, while a faulty link costs at most half", textfmt.PreciseRate(v), l.value(), l.value()/v)},
					Not: []string{"not a faulty link"},
					Do:  "run again without the overrides, and check nvidia-smi topo -m inside the container"}
				for _, name := range []string{"NCCL_TOPO_FILE", "NCCL_P2P_DISABLE", "NCCL_P2P_LEVEL",
					"NCCL_GRAPH_FILE", "NCCL_SHM_DISABLE", "NCCL_NVLS_ENABLE"} {
					if s := r.Config[name]; s != "" {
						d.Sure = record.ConfidenceHigh
						d.Because = append(d.Because, fmt.Sprintf("%s=%s is set", name, s))
					}
				}
				out = append(out, d)
			}
		}
	}
	return out
}

// slowRank finds a single straggler among the ranks of a node. It uses only intra results with an agreed start,
// without a root, on a machine of their own. Otherwise a rank may have waited for others, had a different role, or
// been disturbed by another worker.
func (in *Input) slowRank() (out []Diagnosis) {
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
				"all ranks start together, and it takes %.2f times as long as the others", r.Op, Size(r.Bytes), p[at]/mid)
			if k, ok := seen[node+who]; ok {
				out[k].Sure = record.ConfidenceMedium
				out[k].Because = append(out[k].Because, why)
				continue
			}
			seen[node+who] = len(out)
			// A single occurrence may be chance.
			out = append(out, Diagnosis{Node: node, Subject: who,
				Cause: "a straggler: that rank's GPU or CPU core, or its path to the others", Sure: record.ConfidenceLow,
				Because: []string{why},
				Do:      "check that device's clocks, throttling, errors and slot"})
		}
	}
	return out
}

// aboveLineRate finds a pair that is faster than the profile's ports allow.
func (in *Input) aboveLineRate() (out []Diagnosis) {
	hasLineRate := in.Profile != nil && in.Profile.NICs != nil && in.Profile.NICs.Gbps != 0
	if !hasLineRate || in.Table == nil || in.link() != record.LinkVerbs {
		return nil
	}
	wire := max(in.Profile.NICs.Gbps/8, in.Table.LineGBps) // the profile's rate is a minimum
	for _, s := range in.Table.Bandwidth {
		if s.Value > lineRateTolerance*wire {
			measured, lineRate := textfmt.Distinct(s.Value, wire)
			return []Diagnosis{{Subject: in.Table.Nodes[s.A] + " – " + in.Table.Nodes[s.B],
				Cause:   "the bandwidth exceeds the port rate: the profile is for other hardware, or the data did not arrive",
				Sure:    record.ConfidenceHigh,
				Because: []string{fmt.Sprintf("%s GB/s measured, but the profile's ports carry %s", measured, lineRate)},
				Do:      "check the profile and the validation result before trusting any measurement"}}
		}
	}
	return nil
}
