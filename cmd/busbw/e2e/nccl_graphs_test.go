//go:build linux && cgo

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// The fake NCCL fails a run that frees memory under a communicator that has captured it. Buffers of earlier cases must
// not pile up either: the largest sizes fill the GPUs. And new communicators take seconds, so few are made.
func TestCapturedBuffersOutliveTheirCommunicator(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=22803", "FAKECUDA_MEM=4") {
		return
	}
	const ranks = 2
	for _, c := range skiptest.First(2, []struct {
		flags                     string
		results, maxCommunicators int
	}{
		{"--engine nccl --sizes 4K,8K,16K --inplace both", 6, 1},
		{"--engine native,nccl --sizes 4K --op all_reduce,sendrecv,all_gather", 6, 3},
		{"--engine native,nccl --sizes 4K,8K --op all_reduce,broadcast -t 2", 8, 2},
		{"--engine nccl --sizes 4K,8K --op alltoall,reduce,all_gather --inplace both -t 2", 12, 1},
		{"--engine nccl --sizes 4K,8K --register none,local,symmetric", 6, 6},
		{"--engine nccl --sizes 64K,128K,512K,1M,1280K --inplace both", 10, 4},
	}) {
		line := "run --local 1x2 --scope global -G 1 -z 0 -n 2 -w 1 " + c.flags
		if !strings.Contains(line, "--op") {
			line += " --op all_reduce"
		}
		cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
		log := filepath.Join(t.TempDir(), "nccl.log")
		cmd.Env = append(cmd.Env, "NCCL_DEBUG=INFO", "NCCL_DEBUG_FILE="+log)
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v\n%s%s", c.flags, err, out, errs)
		}
		results := clitest.Results(t, cmd.Dir)
		for _, r := range results {
			if r.Error != "" || r.Engine != record.NativeEngine && r.GraphLaunches != 1 {
				t.Errorf("%s: %s %s of %d B: %d launches, error %q", c.flags, r.Engine, r.Op, r.Bytes, r.GraphLaunches, r.Error)
			}
		}
		text, err := os.ReadFile(log)
		communicators := strings.Count(string(text), " nRanks ") / ranks
		if err != nil || len(results) != c.results || communicators < 1 || communicators > c.maxCommunicators {
			t.Errorf("%s: %d results and %d communicators, expected %d and at most %d: %v",
				c.flags, len(results), communicators, c.results, c.maxCommunicators, err)
		}
	}
}
