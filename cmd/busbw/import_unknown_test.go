package main

import (
	"strings"
	"testing"
)

func TestAnUnknownFailureLeadsToTheSelftestOfItsNode(t *testing.T) {
	whole := allReduceLog(loggedH100, 300, "Using network IB", "Using network IB")
	header, _, _ := strings.Cut(whole, "n0:100:9")
	const (
		warning     = "n1:108:9 [0] misc/a.cc:74 NCCL WARN Something new\n"
		ncclFailure = "n0: Test NCCL failure common.cu:1119 'unhandled system error'\n"
		killed      = "srun: error: n1: task 8: Killed\n"
	)
	for name, c := range map[string]struct {
		log, step    string
		asksForDebug bool
	}{
		"of NCCL":           {header + ncclFailure, "busbw selftest # on n0", true},
		"with debug lines":  {header + warning + ncclFailure, "busbw selftest # on n1", false},
		"of CUDA":           {header + "n1: Test CUDA failure common.cu:502 'something new'\n", "busbw selftest # on n1", false},
		"of the launcher":   {header + killed, "busbw selftest # on n1", false},
		"a crash":           {header + "[n1:108] Signal: Segmentation fault (11)\n", "busbw selftest # on n1", false},
		"a timeout":         {header + "n1: Test timeout (60s) common.cu:1\n", "busbw selftest # on n1", false},
		"a time limit":      {header + "slurmstepd: error: *** JOB 1 ON n0 CANCELLED AT 1 DUE TO TIME LIMIT ***\n", "the network", false},
		"without a node":    {header + "MPI_ABORT was invoked\n", "busbw selftest # on the nodes", false},
		"after wrong data":  {warning + strings.Replace(whole, ": 0 OK", ": 2 FAILED", 1) + killed, "NCCL_PROTO=^LL128", true},
		"of a training job": {warning + "ncclSystemError: System call failed\n", "busbw selftest # on n1", false},
	} {
		next := importedRows(t, writeLog(t, c.log), "", nil, errFound)["next"]
		if !strings.Contains(next, c.step) || strings.Contains(next, "NCCL_DEBUG") != c.asksForDebug {
			t.Errorf("%s: next is %q", name, next)
		}
	}
}
