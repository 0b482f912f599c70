package plan

import (
	"errors"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/plan/ncclmodel"
	"busbw/reports/record"
)

// eightTrays returns an all_reduce on 8 nodes of 4 GPUs that reaches a bus bandwidth in GB/s.
func eightTrays(gpu string, busbw float64) (all []record.Result) {
	for bytes := int64(1 << 20); bytes <= 8<<30; bytes *= 4 {
		r := ncclResult(schedule.AllReduce, 8, 4, bytes, 60e-6+float64(bytes)*2*31/32/(busbw*1e9))
		r.Effective = map[string]string{record.GPUModel: gpu}
		all = append(all, r)
	}
	return all
}

func TestNoNetworkIsInventedForAnUnlistedGPU(t *testing.T) {
	for _, c := range []struct {
		gpu                 string
		busbw               float64
		domain              int
		isUnlisted, refuses bool
	}{
		{"NVIDIA GB200", 850, 72, false, true},
		{"NVIDIA Graphics Device", 850, 32, true, true},
		{"NVIDIA Graphics Device", 600, 32, true, true},
		{"NVIDIA Graphics Device", 380, 4, true, false}, // 800 Gb/s for each GPU
		{"NVIDIA H200", 190, 4, false, false},
		{"Tesla V100-SXM2-32GB", 20, 4, false, false},
	} {
		f := mustFitNCCL(t, eightTrays(c.gpu, c.busbw), nil)
		_, err := f.predict(schedule.AllReduce, 8<<30, 72, ncclmodel.Group{})
		saysUnlisted := strings.Contains(strings.Join(f.assumed, " "), "unlisted")
		if f.machine.NVLink.Domain != c.domain || saysUnlisted != c.isUnlisted || errors.Is(err, ErrRequest) != c.refuses {
			t.Errorf("%s at %g GB/s: domains of %d GPUs, want %d; assumed %q; 72 nodes: %v", c.gpu, c.busbw, f.machine.NVLink.Domain,
				c.domain, f.assumed, err)
		}
	}
}
