package accept

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// slowSlotShare is the fraction of its card's rate up to which a slot is in doubt (our choice). Healthy machines often have half, with
// a board that is one generation older or with two cards on 16 lanes. A quarter is usually a chipset's x4 slot, or a riser.
const slowSlotShare = 0.25

// slowSlotAlone returns what a single machine lacks if a GPU is in such a slot: a profile which says that this is intended.
// Its copies reach their reference, which is the slot, and no other node shows how it should be built.
func (in *Input) slowSlotAlone(n *NodeReport) []record.Finding {
	if !in.isAlone() || in.Profile.MinSlotGbps() > 0 {
		return nil
	}
	slow := sliceutil.Filter(n.Findings, in.isSlowSlot)
	if len(slow) == 0 {
		return nil
	}
	slowest := slices.MinFunc(slow, func(a, b record.Finding) int { return cmp.Compare(rawGBps(a.Slot), rawGBps(b.Slot)) })
	gen, lanes := hardware.PCIeGeneration(slowest.Slot.GTs), slowest.Slot.Lanes
	f := Untested{
		Test: "the slot of " + slowest.Subject,
		Why:  fmt.Sprintf("PCIe Gen%d x%d gives the card only %.0f %% of its rate", gen, lanes, 100*slowest.Slot.CardShare),
		Remedy: fmt.Sprintf("move the card to a faster slot; if this one is intended, write {name: own, pcie: {gen: %d, width: %d}} "+
			"to own.yaml, and add --profile ./own.yaml", gen, lanes),
	}.of(n.Node)
	f.State = record.ByDesign
	return []record.Finding{*f}
}

// isSlowSlot reports whether a check has found a GPU in a slow slot. Faster copies show that a hypervisor has made that slot up.
func (in *Input) isSlowSlot(f record.Finding) bool {
	if f.ID != findingid.PCIeLink || f.Slot == nil || f.Slot.CardShare == 0 || f.Slot.CardShare > slowSlotShare {
		return false
	}
	hasLimit := slices.ContainsFunc(in.Results, func(r record.Result) bool {
		return r.Op == record.HostToDevice && in.Profile.DeviceLimit(&r) != nil
	})
	return !hasLimit && in.fastestHostCopy(f.Node, f.Device) <= rawGBps(f.Slot)
}

func rawGBps(s *record.Slot) float64 { return hardware.PCIeGbps(s.GTs, s.Lanes) * gbit }
