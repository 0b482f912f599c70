package fleet

import (
	"cmp"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

func isOfGPUCount(f record.Finding) bool {
	return f.Difference != nil && ruleFor(f.Difference.Fact).name == gpusFact
}

func failsGPUCount(f record.Finding) bool { return isOfGPUCount(f) && f.Verdict == record.Fail }

func (b builds) lacksGPUs(node string) bool {
	return b.ExpectedGPUs(b.byNode[node]) > b.byNode[node].GPUs.Total()
}

// failMissingGPUs adds a failure for each node that lacks GPUs, if no majority has failed it: a node can lose a GPU, but not gain one.
// It spares nodes with the very number that the profile, which may be nil, has ordered.
func (b builds) failMissingGPUs(differences []record.Finding, p *profile.Profile) []record.Finding {
	isDone := nodesWith(differences, failsGPUCount)
	for _, same := range sliceutil.GroupBy(sliceutil.Filter(differences, isOfGPUCount), func(f record.Finding) string { return f.Subject }) {
		f := same[0]
		for _, value := range commonestFirst(f.Difference.Nodes) {
			for _, node := range f.Difference.Nodes[value] {
				own := b.byNode[node]
				isAsOrdered := p != nil && !p.AsFound && p.GPUs != nil && p.GPUs.Count == own.GPUs.Total()
				if isDone[node] || isAsOrdered || !b.lacksGPUs(node) {
					continue
				}
				f.Verdict, f.Node, f.Got, f.Remedy = record.Fail, node, cmp.Or(value, "none"), ruleFor(gpusFact).remedy
				f.Want = textfmt.Count(b.ExpectedGPUs(own), "GPU") + ", as on another node of its type"
				differences, isDone[node] = append(differences, f), true
			}
		}
	}
	return differences
}

// excuseGPUs lowers a difference of GPUs to a warning, if it is no fault of that node.
func (b builds) excuseGPUs(differences []record.Finding) {
	for i := range differences {
		switch f := &differences[i]; {
		case f.Verdict != record.Fail, f.Device.Class != record.GPUs:
		case b.byNode[f.Node].Partial, b.lacksGPUs(f.Node):
		case b.hasWhatMostLack(f):
			f.Verdict, f.Want, f.Remedy = record.Warn, "equal on all nodes", "check the other nodes, which have fewer GPUs"
		case b.mayDifferIn(f):
			f.Verdict = record.Warn
		}
	}
}

func (b builds) hasWhatMostLack(f *record.Finding) bool {
	own, d := b.byNode[f.Node], f.Difference
	usual := d.Nodes[commonestFirst(d.Nodes)[0]][0] // a node of the majority
	return b.lacksGPUs(usual) && own.IsLike(b.byNode[usual]) && own.GPUs.Total() > b.byNode[usual].GPUs.Total()
}

func (b builds) mayDifferIn(f *record.Finding) bool {
	if f.Difference.Fact == linkedGPUsFact { // bridges are optional, as on a live node
		return b.byNode[f.Node].AllGPUs(hardware.GPU.IsCard)
	}
	return b.MayDiffer(b.byNode[f.Node])
}
