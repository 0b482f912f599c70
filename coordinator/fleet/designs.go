package fleet

import (
	"fmt"

	"busbw/coordinator/profile"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// A designPart is what a limit by design is about.
type designPart struct {
	id, pci string // pci is "" unless it is a slot
}

func partOf(f *record.Finding) designPart {
	if f.Slot != nil {
		return designPart{f.ID, f.Slot.PCI}
	}
	return designPart{f.ID, ""}
}

// compareDesigns fails each limit by design in found that at least half of the nodes of the same type do not have.
// Nodes that lack a part still count, so that one node's loss does not tip the balance against another.
func (b builds) compareDesigns(found []record.Finding) {
	levels := b.levelsOfLimitedParts(found)
	for i := range found {
		f := &found[i]
		own, isKnown := b.byNode[f.Node]
		if f.State != record.ByDesign || !isKnown {
			continue
		}
		better := 0
		for level, nodes := range levels[partOf(f)] {
			if level > designLevel(f) {
				better += nodes.Count(func(other hardware.Build) bool { return other.Includes(own) })
			}
		}
		all := b.Count(func(other hardware.Build) bool { return other.Includes(own) || own.Includes(other) })
		if 2*better >= all {
			f.Verdict, f.State = record.Fail, ""
			f.Want = fmt.Sprintf("no such limit, as on %d of %d nodes of this type", better, all)
		}
	}
}

// levelsOfLimitedParts counts the nodes at each designLevel, for the parts that have a limit by design on some node.
func (b builds) levelsOfLimitedParts(found []record.Finding) map[designPart]map[float64]hardware.Census {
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
	levels := map[designPart]map[float64]hardware.Census{}
	for part, byNode := range lowest {
		levels[part] = map[float64]hardware.Census{}
		for node, level := range byNode {
			if levels[part][level] == nil {
				levels[part][level] = hardware.Census{}
			}
			if build, isKnown := b.byNode[node]; isKnown {
				levels[part][level].Add(build)
			}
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

// enforce fails the limits by design in found that the profile does not allow. Ports that were ordered must have cables.
func enforce(p *profile.Profile, found []record.Finding) {
	for i := range found {
		switch f := &found[i]; {
		case f.MayBeUncabled && p.NICs != nil && p.NICs.Ordered:
			f.MayBeUncabled = false
		case f.State != record.ByDesign:
		case p.EnforceGPUDirect(f):
		case f.Slot != nil && hardware.SlotGbps(hardware.PCIeGeneration(f.Slot.GTs), f.Slot.Lanes) < p.MinSlotGbps():
			f.Verdict, f.State, f.Want = record.Fail, "", fmt.Sprintf("PCIe Gen%d x%d (profile %s)", p.PCIe.Gen, p.PCIe.Width, p.Name)
		}
	}
}
