package record

// PCIeSpeed returns the GT/s per lane of a PCIe generation, or 0 if there is no such generation.
func PCIeSpeed(generation int) float64 {
	speeds := [...]float64{2.5, 5, 8, 16, 32, 64, 128}
	if generation < 1 || generation > len(speeds) {
		return 0
	}
	return speeds[generation-1]
}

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
