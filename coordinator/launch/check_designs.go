package launch

import (
	"fmt"

	"busbw/reports/findingid"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

const memlockFact = "locked memory limit"

// A nodeType is equal for nodes that should be built alike.
type nodeType struct{ cpu, gpus, nics string }

func (n NodeFacts) nodeType() nodeType {
	return nodeType{n.Facts["CPU"], n.Facts["GPUs"], n.Facts["RDMA devices"]}
}

// A designPart is what a limit by design is about, on all nodes of one type.
type designPart struct {
	nodeType
	id, pci string // pci is "" unless it is a slot
}

// CompareDesigns fails each limit by design in found that at least half of the nodes of the same type do not have.
//
// It also withdraws the locked memory of nodes with such a limit from CompareFacts. A share of the RAM differs by some kB
// between identical machines.
func CompareDesigns(found []record.Finding, nodes []NodeFacts) {
	facts, types, total := map[string]map[string]string{}, map[string]nodeType{}, map[nodeType]int{}
	for _, n := range nodes {
		t := n.nodeType()
		facts[n.Node], types[n.Node] = n.Facts, t
		total[t]++
	}
	partOf := func(f *record.Finding) designPart {
		if f.Slot != nil {
			return designPart{types[f.Node], f.ID, f.Slot.PCI}
		}
		return designPart{types[f.Node], f.ID, ""}
	}
	levels := levelsOfLimitedParts(found, partOf)
	for i := range found {
		f := &found[i]
		if f.State != record.ByDesign {
			continue
		}
		if f.ID == findingid.Memlock && facts[f.Node] != nil {
			facts[f.Node][memlockFact] = record.NotCompared
		}
		better, all := 0, total[types[f.Node]]
		for level, n := range levels[partOf(f)] {
			if level > designLevel(f) {
				better += n
			}
		}
		if better > 0 && 2*better >= all {
			f.Verdict, f.State = record.Fail, ""
			f.Want = fmt.Sprintf("no such limit, as on %d of %d nodes of this type", better, all)
		}
	}
}

// minAlikeDesktops is how many nodes without RDMA devices must be alike to show what another should have. It is our choice.
const minAlikeDesktops = 3

// ExcuseMixedCards lowers a difference of GPUs in found to a warning, on nodes that have cards and no RDMA devices. Such machines
// are often built one by one. A node still fails if enough others with its CPU agree on other GPUs.
func ExcuseMixedCards(found []record.Finding, nodes []NodeFacts) []record.Finding {
	types, total, mostAlike := map[string]nodeType{}, map[nodeType]int{}, map[string]int{}
	for _, n := range nodes {
		t := n.nodeType()
		if hasRDMA := t.nics != "" && t.nics != record.NotCompared; !hardware.GPUOf(t.gpus).MayDifferByDesign(hasRDMA) {
			return found
		}
		types[n.Node] = t
		total[t]++
		mostAlike[t.cpu] = max(mostAlike[t.cpu], total[t])
	}
	for i := range found {
		f, t := &found[i], types[found[i].Node]
		isOddOneOut := mostAlike[t.cpu] >= minAlikeDesktops && total[t] < mostAlike[t.cpu]
		if f.Verdict == record.Fail && f.Device.Class == record.GPUs && !isOddOneOut {
			f.Verdict = record.Warn
		}
	}
	return found
}

// levelsOfLimitedParts counts the nodes at each designLevel, for the parts that have a limit by design on some node.
func levelsOfLimitedParts(found []record.Finding, partOf func(*record.Finding) designPart) map[designPart]map[float64]int {
	lowest := map[designPart]map[string]float64{} // by node
	for i := range found {
		if f := &found[i]; f.State == record.ByDesign {
			lowest[partOf(f)] = map[string]float64{}
		}
	}
	for i := range found {
		f := &found[i]
		byNode := lowest[partOf(f)]
		if level, seen := byNode[f.Node]; byNode != nil && (!seen || designLevel(f) < level) {
			byNode[f.Node] = designLevel(f)
		}
	}
	levels := map[designPart]map[float64]int{}
	for part, byNode := range lowest {
		levels[part] = map[float64]int{}
		for _, level := range byNode {
			levels[part][level]++
		}
	}
	return levels
}

// designLevel orders the findings about one part by what they show that it can do.
func designLevel(f *record.Finding) float64 {
	const unlimited = 1e9
	switch {
	case f.Slot != nil && f.Verdict == record.Unknown: // an idle GPU, whose slot would be named if it were a limit
		return unlimited
	case f.Slot != nil:
		return hardware.PCIeGbps(f.Slot.GTs, f.Slot.Lanes)
	case f.Verdict == record.Pass:
		return unlimited
	}
	return 0
}
