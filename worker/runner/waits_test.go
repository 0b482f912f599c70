//go:build linux && cgo

package runner

import (
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// The native engine records the ranks' waits in every timing mode, and they lie within the timed iterations.
func TestWaitTimesAreRecorded(t *testing.T) {
	for _, path := range gpuPaths {
		t.Run(path.name, func(t *testing.T) {
			if !onFakeNCCL(t, "FAKECUDA_DEVICES=3") {
				return
			}
			req := ncclRequest(t, path.engine)
			req.NoGraph, req.Iterations, req.Warmup, req.Checks = path.noGraph, 4, 8, 1
			measure := oneCase(t, req, path.nodes)
			for _, req.Mode = range []string{record.Barrier, record.BarrierTimed, record.Blocking, record.Pipelined} {
				for _, req.Aggregate = range skiptest.First(1, []int{3, 1}) {
					r := measure()
					if (r.Waits == nil) != (path.engine == record.NCCLEngine) {
						t.Fatalf("%s, -m %d: waits %+v", req.Mode, req.Aggregate, r.Waits)
					}
					if r.Waits != nil {
						checkWaits(t, r, len(path.nodes) > 1)
					}
				}
			}
		})
	}
}

func checkWaits(t *testing.T, r record.Result, betweenNodes bool) {
	t.Helper()
	median, slowest := r.Waits.Median, r.Waits.Slowest
	if median.Stream+slowest.Stream == 0 || slowest.Driver == 0 || !betweenNodes && slowest.NIC != 0 {
		t.Errorf("%s, -m %d: %+v", r.Mode, r.Aggregate, *r.Waits)
	}
	if r.Mode == record.Pipelined { // its times come from the GPU's clock
		return
	}
	const rounding = 2e-9 // of four times to nanoseconds
	mean := 0.0
	for _, s := range r.Seconds {
		mean += s / float64(len(r.Seconds))
	}
	if total := max(median.Total(), slowest.Total()); total > mean+rounding {
		t.Errorf("%s, -m %d: a rank has %g s, but a collective takes %g s", r.Mode, r.Aggregate, total, mean)
	}
}
