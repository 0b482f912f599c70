package judge

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestFabricHealthMask(t *testing.T) {
	for _, c := range []struct {
		mask    uint32
		verdict record.Verdict
		got     string
	}{
		{0x51aa, record.Pass, "completed"},
		{0x2, record.Pass, "completed"}, // an older driver has only the first field
		{0x1a9, record.Fail, "bandwidth is degraded"},
		{0x1a6, record.Warn, "route recovery"},
		{0x19a, record.Fail, "route is unhealthy"},
		{0x16a, record.Warn, "access timeout"},
		{0x5aa, record.Fail, "too few NVLinks"},
		{0x61aa, record.Fail, "no partition is assigned"},
		{0x91aa, record.Warn, "disconnected"},
		{0x1a5, record.Fail, "degraded, route recovery"},
	} {
		gpu := record.GPU{Fabric: &record.Fabric{State: record.FabricCompleted, HealthMask: &c.mask}}
		if f := Fabric([]record.GPU{gpu}, "NVML", "a")[0]; f.Verdict != c.verdict || !strings.Contains(f.Got, c.got) {
			t.Errorf("%#x: %s, %q; want %s, %q", c.mask, f.Verdict, f.Got, c.verdict, c.got)
		}
	}
}

// The values are those of nvml.h. In most fields, 1 is true and 2 is false.
func TestEachFieldOfTheFabricHealthMask(t *testing.T) {
	with := func(mask uint32) []record.Finding {
		return Fabric([]record.GPU{{Fabric: &record.Fabric{State: record.FabricCompleted, HealthMask: &mask}}}, "", "")
	}
	for mask, want := range map[uint32]string{
		0: "pass", 0x100: "pass", 0xf0ff: "pass", 0x900: "pass",
		FabricDegraded: "fail: degraded", FabricRouteRecovery: "warn: route", FabricRouteUnhealthy: "fail: route",
		FabricAccessRecovery: "warn: timeout", FabricUnhealthy: "fail: driver",
		0x200: "fail: GUID", 0x300: "fail: chassis", 0x400: "fail: partition", 0x500: "fail: NVLinks", 0x600: "fail: firmware",
		0x700: "fail: location", 0x800: "fail: state", 0x2000: "fail: partition", 0x8000: "warn: disconnected",
		0x8014: "fail: recovery, unhealthy, disconnected",
	} {
		checkRules(t, "gpu-fabric", []ruleCase{{fmt.Sprintf("%#x", mask), with(mask), want}})
	}
	expectEvidence(t, with(0x1aa), "completed", "0x1aa")
}
