package profile

import (
	"fmt"

	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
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

// EnforceGPUDirect fails f if it is a warning that nodes lack GPUDirect RDMA, and the profile demands that. It reports whether it has.
func (p *Profile) EnforceGPUDirect(f *record.Finding) bool {
	isLack := f.State == record.ByDesign && (f.ID == findingid.GPUDirect || f.ID == findingid.NCCLGDR)
	if !isLack || !p.demandsGPUDirect() {
		return false
	}
	f.Verdict, f.State, f.Want = record.Fail, "", fmt.Sprintf("GPUDirect RDMA (profile %s)", p.Name)
	return true
}
