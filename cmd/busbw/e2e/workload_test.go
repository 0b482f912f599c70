//go:build linux && cgo

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
)

// loggedCalls returns the lines with which one GPU creates a communicator, and makes some calls on it.
func loggedCalls(ranks, nodes int, op string, count, datatype, calls int) string {
	const start = "train0:70:70 [0] NCCL INFO "
	comm := fmt.Sprintf("0x%d0%d", ranks, nodes)
	return fmt.Sprintf("%scomm %s rank 0 nRanks %d nNodes %d localRanks %d localRank 0 MNNVL 0\n", start, comm, ranks, nodes, ranks/nodes) +
		strings.Repeat(fmt.Sprintf("%s%s: opCount 0 sendbuff 0x1 recvbuff 0x2 count %d datatype %d op 0 root 0 comm %s [nranks=%d] stream 0x3\n",
			start, op, count, datatype, comm, ranks), calls)
}

// jobDirectory returns a function that runs busbw beside the directory logs, with the variables of that log still exported.
func jobDirectory(t *testing.T, log string) (dir string, busbw func(want int, args string) string) {
	dir = t.TempDir()
	clitest.WriteFile(t, filepath.Join(dir, "logs", "nccl.train0.70.log"), log)
	return dir, func(want int, args string) string {
		t.Helper()
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		cmd.Dir = dir
		cmd.Env = append(cmd.Env, "NCCL_DEBUG=INFO", "NCCL_DEBUG_SUBSYS=INIT,COLL", "NCCL_DEBUG_FILE="+dir+"/logs/nccl.%h.%p.log", "COLUMNS=200")
		if status := clitest.ExitCode(cmd.Run()); status != want {
			t.Fatalf("%s: exit status %d, expected %d\n%s%s", args, status, want, out, errs)
		}
		t.Logf("$ busbw %s\n%s%s", args, errs, out)
		return out.String() + errs.String()
	}
}

func TestWorkloadIsRefusedBeforeAnyLaunch(t *testing.T) {
	t.Parallel()
	dir, busbw := jobDirectory(t, loggedCalls(16, 2, "AllReduce", 1<<28, 7, 5))
}

// NCCL fails four of the job's five series with NCCL_ALGO=Tree. Each costs a restart in two launches, and the fifth is always measured.
func TestWorkloadWithASettingForSomeOperations(t *testing.T) {
	if testing.Short() {
		t.Skip("a sweep with restarts")
	}
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=22605") {
		return
	}
	log := loggedCalls(2, 1, "AllReduce", 1024, 7, 9) + loggedCalls(2, 1, "AllGather", 4096, 9, 9)
	for _, datatype := range []int{2, 4, 7, 9} {
		log += loggedCalls(2, 1, "AllGather", 1024, datatype, 9)
	}
	dir, busbw := jobDirectory(t, log)
	busbw(exitOK, "sweep --workload logs --local 1x2 -n 2 --env NCCL_ALGO=Tree --launches 4 --aa 0 --output sweep")
	results, _, err := store.ReadFile(filepath.Join(dir, "sweep", "01-ALGO=Tree.jsonl.zst"))
	var measured, failed, untried int
	for _, r := range results {
		switch {
		case r.Error == "":
			measured++
		case r.Ended.IsZero():
			untried++
		default:
			failed++
		}
	}
	if err != nil || measured != 4 || failed != 2*4 || untried != 4*5-2*4 {
		t.Errorf("%d cases were measured, %d failed and %d were not tried (%v); expected 4, 8 and 12", measured, failed, untried, err)
	}
}
