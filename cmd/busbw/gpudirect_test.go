package main

import (
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

func TestDisabledGPUDirectHasOneVerdict(t *testing.T) {
	t.Parallel()
	const (
		staged    = "NET/IB : GPU Direct RDMA Disabled for HCA 0 'mlx5_0'|via NET/IB/0"
		requested = "NCCL_NET_GDR_LEVEL set by environment to LOC|" + staged
		far       = "GPU Direct RDMA Disabled for GPU 1b000 / HCA 2 (distance 7 > 4)"
		direct    = "via NET/IB/0/GDRDMA"
		card      = "NVIDIA L40S"
	)
	demanding := "--profile " + writeLog(t, "name: own\ngpus: {count: 8, source: any}\nlimits:\n"+
		"  - {test: all_reduce, scope: global, engine: nccl, bytes: 8GiB, at_least: 1, unit: GB/s, source: any}\n")
	for name, c := range map[string]struct {
		log, flags string
		fails      bool
	}{
		"a baseboard":          {allReduceLog(loggedH100, 7, staged, staged), "", true},
		"one of two hosts":     {allReduceLog(card, 7, staged, direct), "", true},
		"cards with a profile": {allReduceLog(card, 7, staged, staged), demanding, true},
		"cards":                {allReduceLog(card, 7, staged, staged), "", false},
		"GeForce":              {allReduceLog(loggedGeForce, 7, staged, staged), "", false},
		"on request":           {allReduceLog(loggedH100, 7, requested, requested), "", false},
		"NICs that are far":    {allReduceLog(loggedH100, 300, far, far), "", false},
		"one node":             {allReduceLog(loggedH100, 480, strings.Split(staged, "|")[0]), "", false},
	} {
		log := writeLog(t, c.log)
		for _, command := range []string{"check --from", "report"} {
			out, errs, status := clitest.Run(t, strings.Fields(command+" "+log+" "+c.flags)...)
			if (status == exitFound) != c.fails || status == exitUsage || c.fails && !strings.Contains(out, "GPUDirect") {
				t.Errorf("%s: %s has status %d:\n%s%s", name, command, status, out, errs)
			}
		}
	}
}
