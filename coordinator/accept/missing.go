package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Untested is a required test that a node lacks: it did not run or finish, was not fair, or had no reference.
type Untested struct {
	Test, Why, Remedy string
	Skipped           bool // the node was left out on purpose after its checks, so this is the reason for all that it lacks
}

// of returns u as a finding that keeps a node from passing.
func (u Untested) of(node string) *record.Finding {
	return &record.Finding{ID: findingid.RequiredTest, Verdict: record.Unknown, Node: node, Subject: u.Test, Got: u.Why,
		Want: "a result of every required test", Remedy: u.Remedy}
}

// MinimumRemedy is the step for nodes without a reference. It has no value, because a measured one would pass any cluster.
const MinimumRemedy = "add --min with the GB/s that each pair must reach, such as 90 % of the ordered rate"

// missingTests returns a function that lists what a node of an acceptance lacks, besides what its findings say. The first
// entry is the one to report.
func (in *Input) missingTests(r *Report, faults []*fault) func(*NodeReport) []record.Finding {
	ofAll, busy, hint := r.untestedOnAll(faults), conclusion.BusyCPUsInLoopbacks(in.Results), in.fasterInterface()
	return func(n *NodeReport) (missing []record.Finding) {
		own := in.Untested[n.Node]
		if own.Skipped {
			return []record.Finding{*own.of(n.Node)}
		}
		for _, u := range []Untested{
			ofAll, own, r.fit[n.Node].untested(), in.untestedGPU(n), untimedLoopback(busy, n.Node), in.untestedPorts(n),
		} {
			if u != (Untested{}) {
				missing = append(missing, *u.of(n.Node))
			}
		}
		missing = append(missing, in.slowSlotAlone(n)...)
		switch hasPassedPairs := slices.ContainsFunc(n.Findings, isPassedPairTest); {
		case in.isAlone() && !slices.ContainsFunc(n.Findings, hasStatedRate):
			missing = append(missing, in.noReferenceAlone(n.Node))
		case !in.needsPairs(), slices.ContainsFunc(n.Findings, isOpenPairTest):
		case !hasPassedPairs:
			missing = append(missing, in.uncleared(n.Node))
		case in.lacksReference(n.Node):
			missing = append(missing, *in.noReference().of(n.Node))
		case hint != "" && !in.HasMinimum && !in.Profile.CountsInterfaces(): // the line rate is that of the slower network
			faster := Untested{Test: "its fastest network", Why: hint, Remedy: "test it with --iface, or " + MinimumRemedy}
			missing = append(missing, *faster.of(n.Node))
		}
		return missing
	}
}

func (in *Input) lacksReference(node string) bool {
	return in.Pairs != nil && !in.Pairs.HasReference(node)
}

func (in *Input) noReference() Untested {
	u := Untested{Test: pairsStage, Why: "no limit says how fast they should be", Remedy: MinimumRemedy}
	if in.Pairs.LineGBps > 0 {
		u.Why = fmt.Sprintf("below %g %% of the line rate, which CPUs or a cloud can cause too", 100*pairs.FullShare)
	}
	return u
}

// noReferenceAlone returns what a node lacks that has no pairs, and none of whose rates had a limit. The same test would
// lack it again.
func (in *Input) noReferenceAlone(node string) record.Finding {
	u := Untested{Test: "its speed", Why: "no rate that it has measured has a reference", Remedy: "accept it together with other nodes"}
	for i := range in.Results {
		if r := &in.Results[i]; r.Op == record.HostToDevice && r.LinkReference().Why != "" {
			u.Why = "not judged: " + r.LinkReference().Why
			u.Remedy = "state the rates that were ordered in a profile, and name that with --profile"
		} else if r.Op == record.HostToDevice && r.Bytes < minSteadyBytes {
			u.Why, u.Remedy = "not judged: its copies were too small", "leave out --bytes, and free the memory of its GPUs"
		}
	}
	f := u.of(node)
	f.State = record.ByDesign
	return *f
}

// hasStatedRate reports whether a finding has a rate with a limit which does not follow from other devices.
func hasStatedRate(f record.Finding) bool {
	m := f.Measured
	return m.Unit == "GB/s" && m.Limit > 0 && !m.Relative
}

// isAlone reports whether the acceptance had no second node for a pair.
func (in *Input) isAlone() bool {
	return slices.ContainsFunc(in.Stages, func(s Stage) bool { return s.Name == pairsStage && s.NA })
}

func (in *Input) needsPairs() bool {
	return slices.ContainsFunc(in.Stages, func(s Stage) bool { return s.Name == pairsStage && !s.NA })
}

// uncleared returns the reason of a node that the pair tests neither cleared nor flagged.
func (in *Input) uncleared(node string) record.Finding {
	f := record.Finding{ID: findingid.Pairs, Verdict: record.Unknown, Node: node, Subject: "bandwidth to other nodes",
		Got: "neither cleared nor shown to be slow", Want: "the bandwidth of the other nodes, or a limit",
		Remedy: "specify a profile or --min, and measure longer (--time) when nothing else runs"}
	if in.Pairs != nil {
		f.Got = cmp.Or(in.Pairs.Doubt, "not all of its ports were fast with a healthy partner")
		if in.Pairs.HasOtherTraffic {
			f.Remedy = pairs.TrafficRemedy
		}
	}
	return f
}

// untestedOnAll returns what every node lacks, if anything.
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

// untested returns what a node lacks because the tests do not fully apply to it.
func (f fit) untested() Untested {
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

// untestedPorts returns the test of NCCL over the network, if it broke off in the racks.
func (in *Input) untestedPorts(n *NodeReport) Untested {
	if in.Network.Error == "" || !slices.Contains(in.Network.Trays, n.Node) {
		return Untested{}
	}
	return Untested{Test: networkSubject, Why: in.Network.Error, Remedy: in.Network.remedy()}
}
