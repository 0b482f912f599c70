package fleet

import (
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// savedInventory compares the GPUs that saved output lists with the profile. The list may be an excerpt, or come from a container,
// so too few GPUs fail only if differences also fail the node beside the others. Ports are not counted, because saved output
// does not show which of them carry data.
func (in *Input) savedInventory(differences []record.Finding) (out []record.Finding) {
	var listed []record.Topology
	for _, n := range in.Nodes {
		if len(n.ListedGPUs) > 0 {
			gpus := sliceutil.Map(n.ListedGPUs, func(name string) record.GPU { return record.GPU{Name: name} })
			listed = append(listed, record.Topology{Node: n.Node, GPUs: gpus})
		}
	}
	if listed == nil {
		return nil
	}
	p := in.Profile.For(profile.FoundInChecks(listed, in.Nodes))
	if p.GPUs == nil {
		return nil
	}
	isApart := nodesWith(differences, failsGPUCount)
	for _, t := range listed {
		found, _ := p.Hardware(t)
		f := found[0] // the one about the GPUs
		f.Evidence = []record.Evidence{{From: "nvidia-smi", Value: f.Got}}
		if f.Verdict == record.Fail && !isApart[t.Node] {
			f.Verdict, f.Remedy = record.Unknown, "if the output shows all GPUs of the node, "+f.Remedy
		}
		if f.Verdict != record.Pass {
			out = append(out, f)
		}
	}
	return out
}
