package accept

import (
	"fmt"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const narrowLinkRemedy = "reseat the card and its riser, and check the slot's wiring and its bifurcation in the BIOS"

// withNarrowLinksJudged returns the findings of the input. The checks only warn of a card that uses too few lanes, because it may do
// so while it is idle. That becomes a failure if its copies needed no more lanes either. They may have no limit and no faster peer.
func (in *Input) withNarrowLinksJudged() []record.Finding {
	judged := slices.Clone(in.Findings)
	for i := range judged {
		f := &judged[i]
		gen, isNarrow := in.narrowCard(f)
		if !isNarrow {
			continue
		}
		slot, gbps := *f.Slot, in.fastestHostCopy(f.Node, f.Device)
		slot.GTs = hardware.PCIeSpeed(gen)
		if gbps == 0 || gbps > rawGBps(&slot) {
			continue
		}
		f.Verdict, f.Slot, f.Remedy = record.Fail, &slot, narrowLinkRemedy
		f.Got = fmt.Sprintf("x%d, also under load: its copies reach only %s", slot.Lanes, textfmt.Speed(gbps))
	}
	return judged
}

// narrowCard reports whether f warns that a card uses too few lanes, and returns that card's highest PCIe generation.
func (in *Input) narrowCard(f *record.Finding) (gen int, isNarrow bool) {
	if f.ID != findingid.PCIeLink || f.Verdict != record.Warn || f.Slot == nil || f.State == record.ByDesign {
		return 0, false
	}
	for _, t := range in.Topologies {
		if t.Node != f.Node {
			continue
		}
		for _, g := range t.GPUs {
			if record.GPUDevice(g.Index, g.PCI).Card() == f.Device.Card() && g.PCIeGenMax != nil && g.PCIeWidthMax != nil {
				return *g.PCIeGenMax, hardware.GPUOf(g.Name).IsCard() && f.Slot.Lanes < *g.PCIeWidthMax
			}
		}
	}
	return 0, false
}

// fastestHostCopy returns the best rate of a GPU's large copies from and to the host, or 0 if it has none.
func (in *Input) fastestHostCopy(node string, gpu record.Device) (gbps float64) {
	for i := range in.Results {
		r := &in.Results[i]
		isHostCopy := r.Op == record.HostToDevice || r.Op == record.DeviceToHost
		if !isHostCopy || r.Bytes < minSteadyBytes || !slices.Contains(r.Hosts, node) {
			continue
		}
		if tested, _ := devicesOf(r); tested.Card() == gpu.Card() {
			gbps = max(gbps, profile.DeviceGBps(r))
		}
	}
	return gbps
}
