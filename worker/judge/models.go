package judge

import (
	"slices"
	"strings"

	"busbw/reports/lazyregexp"
)

// c2cModel matches the names and PCI device ids of GPUs that NVLink-C2C attaches to a Grace CPU.
var c2cModel = lazyregexp.New(`\b(?:GH200|GB200|GB300|GB10|(?:0x)?(?:2342|2348|2941|31c2))\b`)

// isSXM reports whether a GPU model is a module on a baseboard.
func isSXM(model string) bool {
	wired, of, _, known := Wiring(model)
	return strings.Contains(model, "SXM") || known && wired > 0 && wired == of
}

// LacksGPUDirect reports whether a GPU model has no GPUDirect RDMA by design (NVIDIA/gdrcopy issue 211 for GeForce; NVIDIA's
// developer forum, topic 348787, for the GB10 of a DGX Spark).
func LacksGPUDirect(model string) bool {
	return strings.Contains(model, "GeForce") || strings.Contains(model, "TITAN") || isGB10(model)
}

// isGB10 reports whether a GPU is part of the chip of a DGX Spark. Its PCIe link is a placeholder.
func isGB10(model string) bool { return slices.Contains(strings.Fields(model), "GB10") }
