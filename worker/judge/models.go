package judge

import (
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

// LacksGPUDirect reports whether a GPU model has no GPUDirect RDMA by design (NVIDIA/gdrcopy issue 211 for GeForce).
func LacksGPUDirect(model string) bool {
	return strings.Contains(model, "GeForce") || strings.Contains(model, "TITAN")
}
