package fleet

import (
	"fmt"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const (
	stateGPUs  = "check the kernel log (Xid 79) and lspci for a lost GPU; if the node was built so, accept it with a profile of its own"
	statePorts = "check the cables and switch ports; if the node was built so, state its data ports with --network"
)

// doubts returns what keeps a node from passing an acceptance, because its hardware is either faulty or built so, and nobody has
// stated which. No test shows that: limits as found follow the hardware. A node with a failure needs no further reason.
func (in *Input) doubts(found []record.Finding, b builds) (out []record.Finding) {
	hasFailed := nodesWith(found, func(f record.Finding) bool { return f.Verdict == record.Fail })
	add := func(node, subject, got, remedy string) {
		if !hasFailed[node] {
			out = append(out, record.Finding{ID: findingid.RequiredTest, Verdict: record.Unknown, Node: node, Subject: subject,
				Got: got, Want: "the hardware that was ordered", Remedy: remedy})
		}
	}
	statesGPUs := in.Profile != nil && !in.Profile.AsFound && in.Profile.GPUs != nil
	inDoubt := sliceutil.Filter(found, func(f record.Finding) bool { return f.State == record.InDoubt })
	narrowPorts := sliceutil.Count(inDoubt, func(f record.Finding) bool { return f.ID == findingid.RDMAPortRate })
	for _, f := range inDoubt {
		switch {
		case f.ID == findingid.GPUCount:
			if !statesGPUs {
				add(f.Node, f.Subject, f.Got+", but no board has this number", stateGPUs)
			}
		case in.Profile.StatesNetwork():
		case f.ID != findingid.RDMAPortRate:
			add(f.Node, f.Subject, f.Got, f.Remedy)
		case narrowPorts == 1: // several links do not lose lanes alike
			add(f.Node, f.Subject, f.Got+": it has either lost two lanes or a splitter cable", statePorts)
		}
	}
	uncabled := in.Profile.Uncabled(in.Topologies)
	for _, t := range in.Topologies {
		if names := uncabled.InDoubt(t.Node); names != "" {
			add(t.Node, "data ports", names+" down: either uncabled or dead", profile.UncabledRemedy)
		}
	}
	for _, n := range in.Nodes {
		if own := b.byNode[n.Node]; !statesGPUs && b.mayLackGPUs(own) {
			add(n.Node, gpusFact, fmt.Sprintf("%d, but another node of its type has more", own.GPUs.Total()), stateGPUs)
		}
	}
	return out
}

// mayLackGPUs reports whether a node with the same CPU has all parts of a build, and more GPUs of one of its models.
func (b builds) mayLackGPUs(own hardware.Build) bool {
	return !own.Partial && b.Count(func(other hardware.Build) bool {
		for model, count := range own.GPUs {
			if other.GPUs[model] > count {
				return other.Includes(own)
			}
		}
		return false
	}) > 0
}
