package bench

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

func TestNoteOnALowCPUQuota(t *testing.T) {
	native, nccl := Case{scope: record.GlobalScope}, Case{nccl: true, scope: record.GlobalScope}
	for name, c := range map[string]struct {
		quotas     []float64 // of nodes with 8 ranks
		oneAddress bool
		of         Case
		want       string
	}{
		"no quota":           {[]float64{0, 0}, false, nccl, ""},
		"just enough":        {[]float64{8, 8}, false, native, ""},
		"two are too low":    {[]float64{0, 7.9, 2.5}, false, native, "on gpu1, gpu2 allows 2.5 of the 8 CPUs"},
		"NCCL between nodes": {[]float64{16, 15}, false, nccl, "on gpu1 allows 15 of the 16 CPUs"},
		"NCCL in each node":  {[]float64{8, 8}, false, Case{nccl: true, scope: record.IntraScope}, ""},
		"NCCL on one node":   {[]float64{8}, false, nccl, ""},
		"a shared cgroup":    {[]float64{8, 8}, true, native, "allows 8 of the 16 CPUs"},
	} {
		b, replies := &Bench{}, []launch.OpenReply{}
		for i, quota := range c.quotas {
			n := launch.Node{Host: fmt.Sprint("gpu", i), Addr: fmt.Sprint("10.0.0.", i), Ranks: 8}
			if c.oneAddress {
				n.Addr = "127.0.0.1"
			}
			b.Nodes, replies = append(b.Nodes, n), append(replies, launch.OpenReply{CPUQuota: quota})
		}
		b.quota = newQuotaNotes(b.Nodes, replies)
		if got := strings.Join(b.quotaNotesOf(c.of), "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, expected %q", name, got, c.want)
		}
	}
}
