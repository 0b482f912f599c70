package judge

import (
	"fmt"
	"strings"

	"busbw/reports/record"
)

// fabricHealthField is a field of NVML's fabric health mask (nvml.h, NVML_GPU_FABRIC_HEALTH_MASK_*). In each, 0 means
// not supported.
type fabricHealthField struct {
	shift, mask uint32
	verdict     record.Verdict
	faults      map[uint32]string // by the field's value
}

// Values of the mask for the faults that nvidia-smi -q names.
const (
	FabricDegraded       = 1 << 0
	FabricRouteRecovery  = 1 << 2
	FabricRouteUnhealthy = 1 << 4
	FabricAccessRecovery = 1 << 6
	FabricUnhealthy      = 1 << 30 // its summary; NVML does not use this bit
)

// fabricHealthFields returns the fields. States from which the fabric recovers by itself are warnings.
func fabricHealthFields() []fabricHealthField {
	return []fabricHealthField{
		{0, 0x3, record.Fail, map[uint32]string{1: "bandwidth is degraded"}},
		{2, 0x3, record.Warn, map[uint32]string{1: "route recovery is in progress"}},
		{4, 0x3, record.Fail, map[uint32]string{1: "a route is unhealthy"}},
		{6, 0x3, record.Warn, map[uint32]string{1: "recovery from an access timeout is in progress"}},
		{8, 0xf, record.Fail, map[uint32]string{2: "incorrect system GUID", 3: "incorrect chassis serial number", 4: "no partition",
			5: "too few NVLinks", 6: "incompatible GPU firmware", 7: "invalid location", 8: "invalid GPU state"}},
		{12, 0x3, record.Fail, map[uint32]string{2: "no partition is assigned"}},
		{14, 0x3, record.Warn, map[uint32]string{2: "the global fabric manager is disconnected"}},
		{30, 0x1, record.Fail, map[uint32]string{1: "the driver calls it unhealthy"}},
	}
}

// judgeFabricHealth adds the faults in a health mask, which may be nil, to the finding of a registered GPU.
func judgeFabricHealth(f *record.Finding, mask *uint32, from Origin) {
	if mask == nil {
		return
	}
	f.Evidence = append(f.Evidence, from.evidence("fabric health mask", fmt.Sprintf("%#x", *mask)))
	var faults []string
	for _, field := range fabricHealthFields() {
		if fault, ok := field.faults[*mask>>field.shift&field.mask]; ok {
			faults = append(faults, fault)
			if f.Verdict != record.Fail {
				f.Verdict = field.verdict
			}
		}
	}
	if len(faults) > 0 {
		f.Got, f.Want = "registered, with a fault: "+strings.Join(faults, ", "), "no fault in the fabric health mask"
		f.Remedy = "check the GPU's links (nvidia-smi nvlink -s; nvidia-smi -q, Fabric), the NVLink switches and the fabric manager's log"
	}
}
