package judge

import (
	"testing"

	"busbw/reports/record"
)

func TestInactiveNVLinksFailOnlyWithoutMIG(t *testing.T) {
	const numGPUs = 8
	for numMIG := range numGPUs + 1 {
		gpus := make([]record.GPU, numGPUs)
		for i := range gpus {
			mig := i < numMIG
			gpus[i] = record.GPU{Index: i, Name: "NVIDIA H100 80GB HBM3", MIG: &mig}
			for link := range 18 {
				gpus[i].NVLinks = append(gpus[i].NVLinks, record.NVLink{Link: link, Up: new(bool)})
			}
		}
		failed := false
		for _, f := range NVLinks(gpus, "test", "", nil) {
			failed = failed || f.Verdict == record.Fail
		}
		if want := numMIG < numGPUs; failed != want {
			t.Errorf("MIG on %d GPUs: failed is %t, want %t", numMIG, failed, want)
		}
	}
}
