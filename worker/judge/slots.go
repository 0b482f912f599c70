package judge

import (
	"fmt"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

// A card may be in a slot that is built for less than it can use. These rules name that limit. They do not apply to machines
// with a GPU board, whose slots are all built for their devices.

const fasterSlotRemedy = "move the card to a slot that is as fast as its ports"

// isOnBoard reports whether d is a GPU that is not a card.
func (d PCI) isOnBoard() bool {
	return d.Kind == GPU && (d.OnC2C() || !hardware.GPUOf(d.Name).MayBeCard())
}

// slowestLink returns the slowest link between d and the CPU, at the most that both its ends support. by has the devices by
// node and address.
func (d PCI) slowestLink(by map[string]PCI) record.Slot {
	slowest, below := record.Slot{GTs: d.MaxSpeed, Lanes: d.MaxWidth, PCI: d.Addr}, d
	for i := len(d.Path) - 1; i >= 0; i -= 2 { // every second bridge is a downstream port
		link := below.limitedBy(by[d.Node+" "+d.Path[i]])
		isInvented := below.Speed > link.MaxSpeed || below.Width > link.MaxWidth // by a hypervisor
		if gbps := hardware.PCIeGbps(link.MaxSpeed, link.MaxWidth); !isInvented && gbps > 0 && gbps < rawGbps(slowest) {
			slowest.GTs, slowest.Lanes = link.MaxSpeed, link.MaxWidth
		}
		if d.Kind == NIC || i == 0 { // a NIC's traffic may turn in a switch; see SharedLinks
			break
		}
		below = by[d.Node+" "+d.Path[i-1]]
	}
	return slowest
}

func rawGbps(s record.Slot) float64 { return hardware.PCIeGbps(s.GTs, s.Lanes) }

// nameSlotLimit makes the finding about a card's link a warning by design, if the link is sound and the slot limits the card.
func nameSlotLimit(f *record.Finding, d PCI, slot record.Slot) {
	isSlow := d.Speed < slot.GTs && f.Verdict != record.Unknown // an idle card's speed is unknown
	isSound := f.Verdict != record.Fail && !isSlow && d.Width >= slot.Lanes
	if f.Slot == nil || !isSound || rawGbps(slot) <= 0 {
		return
	}
	usable, own := rawGbps(slot)*hardware.PCIeEfficiency, hardware.PCIeGbps(d.MaxSpeed, d.MaxWidth)
	switch {
	case d.Kind == GPU && rawGbps(slot) < own:
		slot.CardShare = rawGbps(slot) / own
		f.Got, f.Slot = "its slot is built for "+formatLink(slot.GTs, slot.Lanes), &slot
		f.Want = "the card's " + formatLink(d.MaxSpeed, d.MaxWidth)
		cost := fmt.Sprintf("copies reach about %.1f GB/s, %.0f %% of what the card can do", usable/8, 100*slot.CardShare)
		warnByDesign(f, cost, "for more, move the card to a faster slot, or check the slot's speed and bifurcation in the BIOS")
	case d.Kind == NIC && rawGbps(slot) < d.CardGbps:
		f.Got = "its ports share one slot of " + formatLink(slot.GTs, slot.Lanes)
		f.Want = fmt.Sprintf("the %s Gb/s of its ports", formatNumber(d.CardGbps))
		remedy := "for the full rate of all ports at once, use a card for each"
		if own >= d.CardGbps {
			remedy = fasterSlotRemedy
		}
		warnByDesign(f, fmt.Sprintf("about %.0f Gb/s usable in total", usable), remedy)
	case d.Kind == NIC && f.Verdict == record.Warn: // its slot is slower than its port
		f.State = record.ByDesign
	}
}

// nameCPULimit replaces the advice about a sound link that is too slow for d, if no slot of the machine can be faster.
func nameCPULimit(f *record.Finding, d PCI) {
	if f.Verdict != record.Warn || f.Slot == nil {
		return
	}
	if isCPULimited := f.Slot.Lanes >= d.MaxWidth && f.Slot.GTs == d.FastestRoot && d.FastestRoot < d.MaxSpeed; !isCPULimited {
		return
	}
	f.Slot.CPULimited = true
	f.Remedy = fmt.Sprintf("check that the BIOS does not limit the PCIe generation; otherwise the CPU does, because no root port "+
		"exceeds Gen%d, and --profile auto has the limits for that", hardware.PCIeGeneration(d.FastestRoot))
}
