package judge

import (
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
