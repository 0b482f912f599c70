package nccllog

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

// Each log gets one warning, and none once it has the line that refutes it.
func TestRefutedFindings(t *testing.T) {
	const prefix = "a:7:8 [0] NCCL INFO "
	warnings := func(finished bool, lines ...string) (n int) {
		l := New()
		for i, line := range lines {
			l.Parse([]byte(line), i+1)
		}
		if finished {
			l.SetFinished()
		}
		for _, f := range l.Findings("log", false) {
			if f.Verdict == record.Warn {
				n++
			}
		}
		return n
	}
	for line, refutation := range map[string]string{
		"NCCL_TOPO_FILE set by environment to /p4d.xml":        "NET/OFI Running on P4d platform, Setting NCCL_TOPO_FILE environment variable",
		"NCCL_IB_DISABLE set by environment to 1.":             "Using network AWS Libfabric",
		"NET/IB : GPU Direct RDMA Disabled for HCA 8 'mlx5_8'": "Channel 00/0 : 0[0] -> 1[0] [send] via NET/IB/0(1)/GDRDMA",
	} {
		if alone, both := warnings(true, prefix+line), warnings(true, prefix+line, prefix+refutation); alone != 1 || both != 0 {
			t.Errorf("%s: %d warnings alone, %d with %q", line, alone, both, refutation)
		}
	}
	retry := strings.Replace(prefix, "INFO", "WARN", 1) + "Call to connect returned Connection refused, retrying"
	if open, finished := warnings(false, retry), warnings(true, retry); open != 1 || finished != 0 {
		t.Errorf("a retried connection: %d warnings, and %d if the job finished", open, finished)
	}
}
