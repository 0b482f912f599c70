package accept

import (
	"fmt"
	"math"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

// The thresholds are our choice.
const (
	// gbit is 1 Gb/s in GB/s.
	gbit = 1.0 / 8
	// slotTolerance is the share by which a slot's payload rate varies with payload size and read requests.
	slotTolerance = 0.07
	// minSlotHeadroom is how many times faster than a slot the healthy devices must be, or it may be their slot too.
	minSlotHeadroom = 1.2
	// minGuessedSlotGBps keeps a rate alone from suggesting a slot so slow that hardly any NIC is in one.
	minGuessedSlotGBps = 50 * gbit
)

// pcieSlot is a PCIe link and its RDMA payload rate in GB/s.
type pcieSlot struct {
	name  string
	gts   float64
	lanes int
	gbps  float64
}

// pcieSlots returns the slots that RDMA NICs are found in.
func pcieSlots() (all []pcieSlot) {
	for gen := 3; gen <= hardware.NewestPCIe; gen++ {
		for _, lanes := range []int{4, 8, 16} {
			all = append(all, pcieSlot{fmt.Sprintf("Gen%d x%d", gen, lanes), hardware.PCIeSpeed(gen), lanes, hardware.SlotGbps(gen, lanes) * gbit})
		}
	}
	return all
}

// matchesSlot reports whether a rate is close to a slot's payload rate.
func matchesSlot(gbps, slot float64) bool { return math.Abs(gbps-slot) <= slotTolerance*slot }

// slotOf returns the slot of a pcie-link finding.
func slotOf(f record.Finding) (pcieSlot, bool) {
	if f.Slot == nil {
		return pcieSlot{}, false
	}
	for _, s := range pcieSlots() {
		if s.gts == f.Slot.GTs && s.lanes == f.Slot.Lanes {
			return s, true
		}
	}
	return pcieSlot{}, false
}

// slotsMatching returns the slots whose payload rate matches gbps and is well below that of healthy devices. The newest
// generation counts only if those are too fast for the one before.
func slotsMatching(gbps, healthyGBps float64) (out []pcieSlot) {
	fastestGTs := hardware.PCIeSpeed(hardware.NewestPCIe)
	if healthyGBps <= (1+slotTolerance)*hardware.SlotGbps(hardware.NewestPCIe-1, 16)*gbit {
		fastestGTs = hardware.PCIeSpeed(hardware.NewestPCIe - 1)
	}
	for _, s := range pcieSlots() {
		if s.gts <= fastestGTs && s.gbps >= minGuessedSlotGBps && matchesSlot(gbps, s.gbps) && healthyGBps > minSlotHeadroom*s.gbps {
			out = append(out, s)
		}
	}
	return out
}
