package imports

import (
	"fmt"
	"testing"
)

func TestAnImportRecordsWhetherEachIterationWasTimed(t *testing.T) {
	const (
		banner = "# nThread 2 nGpus 1 minBytes 8 maxBytes 8 step: 8(factor) warmup iters: 1 iters: 20 agg iters: 1 validation: 0 graph: 0\n"
		line   = "# Per-Iteration Report: CUDA event timing; i_* uses max over process rows\n"
		header = "#  size  count  type  redop  root  time  algbw  busbw  #wrong%[1]s  time  algbw  busbw  #wrong%[1]s\n"
		row    = "  8  2  float  sum  -1  9.02  0.00  0.00  N/A%[1]s  9.03  0.00  0.00  N/A%[1]s\n"
		origin = "# busbw 0.13: engine nccl, algorithm nccl, scope global, link nccl, pipelined, 1 x 4 ranks; times: mean of all ranks"
	)
	plain := fmt.Sprintf(header, "") + fmt.Sprintf(row, "")
	columns := fmt.Sprintf(header, "  i_min  i_max  i_p99  i_cv%") + fmt.Sprintf(row, "  8.50  12.6  12.6  10.44")
	report := func(flag, perIteration, busbw string) string {
		return fmt.Sprintf(`{"version":3,"args":["all_reduce_perf",%q,"a.json"],"config":{"iterations":20,"per_iter_timing":%q,"busbw":%q},
			"results":[{"size":8,"count":2,"type":"float","redop":"sum","out_of_place":{"time":9.02}}]}`, flag, perIteration, busbw)
	}
	for name, c := range map[string]struct {
		text string
		want bool
	}{
		"a plain log":      {banner + plain, false},
		"the line":         {banner + line + plain, true},
		"the columns":      {banner + columns, true},
		"a plain report":   {report("-J", "false", ""), false},
		"a report of -I 1": {report("-J", "true", ""), true},
		"busbw's -J":       {report("-J", "false", origin), true},
		"busbw's --format": {report("--output", "false", origin), false},
	} {
		_, results := importText(t, c.text)
		if len(results) == 0 || results[0].Stated.TimedEach != c.want {
			t.Errorf("%s: %d results; want one whose TimedEach is %t", name, len(results), c.want)
		}
	}
}
