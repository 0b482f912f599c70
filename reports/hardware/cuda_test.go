package hardware

import (
	"slices"
	"testing"

	"busbw/reports/hardware/findingid"
)

func TestLogsAndCodesGiveTheSameCUDAError(t *testing.T) {
	for _, e := range cudaErrors {
		for _, before := range []string{"n1: Test CUDA failure a.cu:1 '", "NCCL WARN Cuda failure 1 '", "RuntimeError: CUDA error: "} {
			if got, _ := CUDAErrorIn(before + e.text); got.Code != e.Code || got.Remedy(GPU{}) == "" {
				t.Errorf("%s%s: %+v", before, e.text, got)
			}
		}
		if _, ok := CUDAErrorIn("malloc: " + e.text); ok == e.IsVague {
			t.Errorf("%q of another program: %t", e.text, ok)
		}
		id := findingid.Of(e.ID)
		blamesNode := id.Kind == findingid.Node && id.Basis != findingid.Circumstantial
		if blamesNode != slices.Contains([]int{100, 101, 214}, e.Code) {
			t.Errorf("error %d has the id %s", e.Code, e.ID)
		}
	}
}
