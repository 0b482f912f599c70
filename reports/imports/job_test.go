package imports

import (
	"strings"
	"testing"
)

func TestEachReasonOfAFailedJobIsListed(t *testing.T) {
	const (
		header = "# nThread 1 nGpus 1 minBytes 8 maxBytes 8 step: 2(factor) warmup iters: 5 iters: 20 validation: 1\n" +
			"# Rank 0 Pid 7 on gpu01 device 0 [0x01] H100\n"
		row       = "8 2 float sum -1 8.00 0.00 0.00 0 8.00 0.00 0.00 0\n"
		wrongRow  = "8 2 float sum -1 8.00 0.00 0.00 2 8.00 0.00 0.00 0\n"
		summary   = "# Out of bounds values : 0 OK\n# Avg bus bandwidth    : 0\n"
		failed    = "# Out of bounds values : 2 FAILED\n# Avg bus bandwidth    : 0\n"
		cancelled = "slurmstepd: error: *** JOB 1 ON gpu01 CANCELLED AT 2026-09-01T10:00:00 DUE TO TIME LIMIT ***\n"
	)
	for name, c := range map[string]struct {
		log             string
		bad, unfinished bool
	}{
		"healthy":                    {header + row + summary, false, false},
		"only a row is wrong":        {header + wrongRow + summary, true, false},
		"a wrong row, then a cut":    {header + wrongRow, true, false},
		"only the summary is wrong":  {header + row + failed, true, false},
		"cancelled":                  {"gpu01:7:8 [0] NCCL INFO comm 0x1 rank 0 nranks 2 - Init COMPLETE\n" + cancelled, false, true},
		"cancelled after wrong data": {header + row + failed + cancelled, true, true},
	} {
		job, err := ReadJob(strings.NewReader(c.log))
		if err != nil || job.Failed != (c.bad || c.unfinished) || (job.BadResults != nil) != c.bad || (job.Unfinished != nil) != c.unfinished {
			t.Errorf("%s: %+v, %v", name, job, err)
		}
	}
}
