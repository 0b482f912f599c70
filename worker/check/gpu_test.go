package check

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

// Without an active port nothing is registered, so a node without nvidia_peermem may well have dma-buf.
func TestGPUDirectWithoutAProbe(t *testing.T) {
	n := parseMachine(t, "sys/class/infiniband/mlx5_0/ports/1/state: 2: INIT\nsys/module/nvidia/version: 580\ngpu {}")
	f := checkGPUDirect(takeSnapshot(n, Options{Probes: []Probe{}}))[0]
	if f.Verdict != record.Unknown || strings.Contains(f.Remedy, "peermem") {
		t.Errorf("%+v", f)
	}
}

func TestCUDAFindsNoGPU(t *testing.T) {
	const gpu = `gpu {"vendor": "nvidia", "pci": "0008:01:00.0", "name": "NVIDIA GB300"}`
	for _, c := range []struct {
		machine string
		noGPU   bool
		want    record.Verdict
	}{{gpu, true, record.Warn}, {gpu, false, record.Pass}, {"", true, record.Unknown}} {
		if found := checkGPUs(takeSnapshot(parseMachine(t, c.machine), Options{NoCUDAGPU: c.noGPU})); record.Worst(found) != c.want {
			t.Errorf("%+v: %+v", c, found)
		}
	}
}
