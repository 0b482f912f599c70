package hardware

import (
	"math"
	"slices"
)

// pcieSpeeds lists the GT/s per lane, from generation 1 on.
var pcieSpeeds = []float64{2.5, 5, 8, 16, 32, 64, 128}

// NewestPCIe is the newest generation that listed products have. A link that was not read is taken to be no faster.
const NewestPCIe = 6

// PCIeSpeed returns the GT/s per lane of a PCIe generation, or 0 if there is no such generation.
func PCIeSpeed(generation int) float64 {
	if generation < 1 || generation > len(pcieSpeeds) {
		return 0
	}
	return pcieSpeeds[generation-1]
}

// PCIeGeneration returns the generation with a speed in GT/s per lane, or 0 if there is none.
func PCIeGeneration(gts float64) int { return slices.Index(pcieSpeeds, gts) + 1 }

// PCIeGbps returns the rate of a link per direction in Gb/s, after line coding. The coding is 8b/10b up to 5 GT/s,
// 128b/130b up to 32 GT/s, and above that 256-byte flits with 14 bytes of overhead (PCIe base specification).
func PCIeGbps(gts float64, lanes int) float64 {
	coding := 128.0 / 130
	switch {
	case gts <= 5:
		coding = 0.8
	case gts > 32:
		coding = 242.0 / 256
	}
	return gts * coding * float64(lanes)
}

// PCIeEfficiency is the share of that rate that carries data: 256-byte packets have 24 bytes of overhead, and flow
// control and acknowledgments take 3 %.
const PCIeEfficiency = 256.0 / 280 * 0.97

// SlotGbps returns the data that a link of a generation and width carries per direction, in whole Gb/s.
func SlotGbps(generation, lanes int) float64 {
	return math.Round(PCIeGbps(PCIeSpeed(generation), lanes) * PCIeEfficiency)
}
