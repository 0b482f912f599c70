package profile

import (
	"fmt"

	"busbw/reports/findingid"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// MinSlotGbps returns the data rate that the profile, which may be nil, demands of each PCIe slot, or 0.
func (p *Profile) MinSlotGbps() float64 {
	if p == nil || p.AsFound || p.PCIe == nil {
		return 0
	}
	return hardware.SlotGbps(p.PCIe.Gen, p.PCIe.Width)
}

// demandsGPUDirect reports whether the profile states GPUs, and does not say that their ports are tested from host memory.
func (p *Profile) demandsGPUDirect() bool {
	return p != nil && !p.AsFound && p.GPUs != nil && !p.PairsInHostMemory()
}

// Enforce fails the limits by design in found that the profile, which may be nil, does not allow.
func (p *Profile) Enforce(found []record.Finding) {
	for i := range found {
		switch f := &found[i]; {
		case f.State != record.ByDesign:
		case f.ID == findingid.GPUDirect && p.demandsGPUDirect():
			f.Verdict, f.State, f.Want = record.Fail, "", fmt.Sprintf("GPUDirect RDMA (profile %s)", p.Name)
		case f.Slot != nil && hardware.SlotGbps(hardware.PCIeGeneration(f.Slot.GTs), f.Slot.Lanes) < p.MinSlotGbps():
			f.Verdict, f.State, f.Want = record.Fail, "", fmt.Sprintf("PCIe Gen%d x%d (profile %s)", p.PCIe.Gen, p.PCIe.Width, p.Name)
		}
	}
}
