package conclusion

import (
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestASizeThatTakesLongerThanTheNext(t *testing.T) {
	const nccl, sweep = record.NCCLEngine, "run busbw sweep --join a --engine nccl --env NCCL_PROTO=LL,LL128,Simple --sizes 65536,131072"
	for name, c := range map[string]struct {
		engine, op string
		bytes      int64
		factors    []float64 // by placement
		want       string
	}{
		"just above":           {nccl, "all_gather", 64 << 10, []float64{1.51}, sweep + " --op all_gather"},
		"just below":           {nccl, "all_reduce", 64 << 10, []float64{1.49}, ""},
		"a smaller size":       {nccl, "all_reduce", 64<<10 - 4, []float64{3}, ""},
		"both placements":      {nccl, "all_reduce", 1 << 20, []float64{3, 2}, "2.0 times as long as 2 MiB"},
		"only out of place":    {nccl, "all_reduce", 1 << 20, []float64{3, 1}, ""},
		"only in place":        {nccl, "all_reduce", 1 << 20, []float64{1, 3}, ""},
		"the native engine":    {record.NativeEngine, "all_reduce", 1 << 20, []float64{3}, ""},
		"without protocols":    {nccl, "alltoall", 1 << 20, []float64{3}, "2 MiB\n"},
		"an unknown operation": {nccl, "unknown", 64 << 10, []float64{3}, sweep + " --scope"},
	} {
		var results []record.Result
		for place, factor := range c.factors {
			for bytes, seconds := range map[int64]float64{c.bytes: factor * 1e-3, 2 * c.bytes: 1e-3} {
				r := recordtest.Sample("global", "nccl", 4, bytes, seconds)
				r.Engine, r.Op, r.InPlace = c.engine, c.op, place == 1
				results = append(results, r)
			}
		}
		got := FromResults(results)
		if got.SweepWith("busbw sweep --join a"); !got.OK() || !strings.Contains(got.Note+"\n", c.want) || c.want == "" && got.Note != "" {
			t.Errorf("%s: %+v, expected the note %q", name, got, c.want)
		}
	}
}

func TestTuningWaitsAfterAMissedLimit(t *testing.T) {
	for verdict, hasNote := range map[record.Verdict]bool{record.Pass: true, record.Fail: false} {
		results := []record.Result{recordtest.Sample("global", "nccl", 4, 1<<20, 3e-3), recordtest.Sample("global", "nccl", 4, 2<<20, 1e-3)}
		results[0].Engine, results[1].Engine = record.NCCLEngine, record.NCCLEngine
		c := FromResults(results)
		c.CheckProfile("site", []record.Finding{{Verdict: verdict}})
		if c.SweepWith("busbw sweep"); (c.Note != "") != hasNote {
			t.Errorf("%s: the note is %q", verdict, c.Note)
		}
	}
}
