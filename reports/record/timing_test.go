package record_test

import (
	"testing"

	"busbw/reports/record"
)

func TestUpgradeTiming(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*record.Result)
		mode, wait string
	}{
		"earlier -z 0": {func(*record.Result) {}, record.Blocking, record.WaitPerCollective},
		"earlier -z 3 -m 4": {func(r *record.Result) { r.Mode, r.Aggregate = record.Barrier, 4 },
			record.Barrier, record.WaitPerCollective},
		"earlier -z 3":       {func(r *record.Result) { r.Mode = record.Barrier }, record.Barrier, ""},
		"today's -z 0":       {func(r *record.Result) { r.GPUWait = record.WaitPerBatch }, record.Pipelined, record.WaitPerBatch},
		"host memory":        {func(r *record.Result) { r.Memory = record.MemoryHost }, record.Pipelined, ""},
		"imported":           {func(r *record.Result) { r.Source = record.ImportedSource + "nccl-tests" }, record.Pipelined, ""},
		"a test of the link": {func(r *record.Result) { r.Op = "write_bw" }, record.Pipelined, ""},
	} {
		r := record.Result{Op: "all_reduce", Memory: "cuda", Mode: record.Pipelined, Aggregate: 1, Seconds: []float64{1}, Source: "busbw 1"}
		c.change(&r)
		r.UpgradeTiming()
		if r.Mode != c.mode || r.GPUWait != c.wait {
			t.Errorf("%s: mode %q, wait %q; want %q, %q", name, r.Mode, r.GPUWait, c.mode, c.wait)
		}
	}
}
