package accept

import (
	"math"

	"busbw/reports/record"
)

const (
	// slotTolerance is the share by which a slot's payload rate varies with payload size and read requests.
	slotTolerance = 0.07
	// minSlotHeadroom is how many times faster than a slot the healthy devices must be, or it may be their slot too.
	minSlotHeadroom = 1.2
	// minGuessedSlotGbps keeps a rate alone from suggesting a slot so slow that hardly any NIC is in one.
	minGuessedSlotGbps = 50
)

// pcieSlot is a PCIe link and its RDMA payload rate in Gb/s, after 24 B of overhead per 256 B packet and 3 % for
// link management.
type pcieSlot struct {
	name  string
	gts   float64
	lanes int
	gbps  float64
}

func pcieSlots() []pcieSlot {
	return []pcieSlot{
		{"Gen3 x4", 8, 4, 28}, {"Gen3 x8", 8, 8, 56}, {"Gen3 x16", 8, 16, 112}, {"Gen4 x4", 16, 4, 56},
		{"Gen4 x8", 16, 8, 112}, {"Gen4 x16", 16, 16, 223},
		{"Gen5 x4", 32, 4, 112}, {"Gen5 x8", 32, 8, 223}, {"Gen5 x16", 32, 16, 447},
	}
}

// matchesSlot reports whether a rate is close to a slot's payload rate.
func matchesSlot(gbps, slot float64) bool { return math.Abs(gbps-slot) <= slotTolerance*slot }

// slotOf returns the slot of a pcie-link finding.
func slotOf(f record.Finding) (pcieSlot, bool) {
	for _, s := range pcieSlots() {
		if f.Slot != nil && s.gts == f.Slot.GTs && s.lanes == f.Slot.Lanes {
			return s, true
		}
	}
	return pcieSlot{}, false
}

// slotsMatching returns the slots whose payload rate matches gbps and is well below that of healthy devices.
func slotsMatching(gbps, healthyGbps float64) (out []pcieSlot) {
	for _, s := range pcieSlots() {
		if s.gbps >= minGuessedSlotGbps && matchesSlot(gbps, s.gbps) && healthyGbps > minSlotHeadroom*s.gbps {
			out = append(out, s)
		}
	}
	return out
}
