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
	clitest.WriteFile(t, filepath.Join(dir, "plain.log"), loggedCalls(16, 2, "AllReduce", 1, 7, 0))
	for _, c := range []struct {
		args   string
		status int
		want   string
	}{
		{"run --workload logs --local 1x2", exitUsage, "need 2 nodes with 8 GPUs"},
		{"sweep --workload logs --local 1x2 --env NCCL_PROTO=LL", exitUsage, "need 2 nodes with 8 GPUs"},
		{"run --workload plain.log logs --local 1x2", exitUsage, "need 2 nodes with 8 GPUs"}, // as a shell expands a pattern
		{"sweep --workload logs --workload plain.log plain.log --local 1x2 --env NCCL_PROTO=LL", exitUsage, "need 2 nodes with 8 GPUs"},
		{"run --workload logs --sizes 1M --split DIV2", exitUsage, "omit --sizes, --split"},
		{"sweep --workload logs --engine native --env NCCL_ALGO=Ring", exitUsage, "omit --engine native"},
		{"run --workload logs --inplace both", exitUsage, "--inplace"},
		{"run --workload plain.log", 1, "NCCL_DEBUG_SUBSYS=INIT,ENV,COLL"},
	} {
		if said := busbw(c.status, c.args); !strings.Contains(said, c.want) {
			t.Errorf("%s: expected %q", c.args, c.want)
		}
	}
}

func TestWorkloadOnNCCL(t *testing.T) {
	if testing.Short() {
		t.Skip("a run and a sweep")
	}
	t.Parallel()
	if !onNCCL(t, "FAKECUDA_MEM=256") {
		return
	}
	dir, busbw := jobDirectory(t, loggedCalls(2, 1, "AllReduce", 1001, 4, 40)+loggedCalls(3, 2, "AllGather", 7, 9, 30)+
		loggedCalls(4, 2, "AllReduce", 1<<28, 7, 2)+loggedCalls(4, 2, "Broadcast", 1<<27, 7, 1)+loggedCalls(2, 2, "Send", 1<<20, 7, 9))
	said := busbw(exitOK, "run --workload logs --local 2x2 -n 2")
	var got []string
	for _, r := range clitest.Results(t, dir) {
		got = append(got, fmt.Sprint(r.Op, " ", r.Dtype, " ", r.Bytes, r.Groups, r.Ranks, r.Logged.Calls, *r.Wrong, " ", r.Mode))
	}
	want := []string{"all_gather bfloat16 42 1 3 30 0 pipelined", "all_reduce int64 8008 2 2 40 0 pipelined"}
	if !slices.Equal(got, want) || !strings.Contains(said, "of the logged collectives'") || !strings.Contains(said, "79 % in cases without") {
		t.Errorf("measured %q, expected %q", got, want)
	}
	if !strings.Contains(said, "busbw sweep --local 2x2 --workload logs\n") {
		t.Error("the next step is no sweep of the same job")
	}
	if strings.Contains(said, "to compare") || strings.Contains(said, "nccl-tests") {
		t.Error("a workload cannot be compared with nccl-tests")
	}

	const sweep = "sweep --workload logs --local 2x2 -n 2 --env NCCL_PROTO=LL --launches 2 --aa 0 --output sweep"
	busbw(exitOK, sweep)
	if files, err := os.ReadDir(filepath.Join(dir, "logs")); err != nil || len(files) != 1 {
		t.Errorf("the ranks wrote among the logs: %v, %v", files, err)
	}
	busbw(exitOK, "sweep --resume sweep --workload logs")
	clitest.WriteFile(t, filepath.Join(dir, "other.log"), loggedCalls(2, 1, "AllReduce", 1001, 4, 40))
	busbw(exitUsage, "sweep --resume sweep --workload other.log")
	variant, _ := filepath.Glob(filepath.Join(dir, "sweep", "01-*"))
	for _, path := range append(variant, filepath.Join(dir, "logs")) {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	busbw(exitOK, "sweep --resume sweep")
	if said := busbw(exitOK, "report sweep"); !strings.Contains(said, "all 4 launches") || !strings.Contains(said, "calls × time") {
		t.Error("the resumed sweep is not complete, or has lost its weights")
	}
}

// srun exports the variables of the job's log to every task, and so to its worker.
func TestTasksDoNotLogAWorkload(t *testing.T) {
	t.Parallel()
	if !onNCCL(t) {
		return
	}
	dir, _ := jobDirectory(t, loggedCalls(2, 2, "AllReduce", 1024, 7, 9))
	logs := filepath.Join(dir, "logs")
	exported := " HOME=" + privateHome(t) + " NCCL_DEBUG=INFO NCCL_DEBUG_SUBSYS=INIT,ENV,COLL NCCL_DEBUG_FILE=" + logs + "/nccl.%h.%p.log"
	args := []string{"run", "--workload", logs, "--ranks=1", "-n2"}
	// Nodes with one address divide the GPUs among them. They meet at the port of their job.
	first, other := startTask(t, 0, "0", slurmTask(0)+exported, args...), startTask(t, 0, "0", slurmTask(2)+exported, args...)
	expectExit(t, first, exitOK)
	expectExit(t, other, exitOK)
	if config := clitest.Results(t, first.Dir)[0].Config; config["NCCL_DEBUG_FILE"]+config["NCCL_DEBUG_SUBSYS"] != "" {
		t.Errorf("the ranks ran with %v", config)
	}
}

// The job's variables reach NCCL, unless the user has their own, or a resumed run began without them.
func TestRunOfAWorkloadHasItsVariables(t *testing.T) {
	if testing.Short() {
		t.Skip("three runs")
	}
	t.Parallel()
	if !onNCCL(t, "NCCL_MAX_CTAS=8") {
		return
	}
	log := loggedCalls(2, 1, "AllReduce", 1024, 7, 9)
	for _, setting := range []string{"NCCL_BUFFSIZE=65536.", "NCCL_MAX_CTAS=2.", "NCCL_NET_PLUGIN=/tmp/a.so"} {
		log += "train0:70:70 [0] NCCL INFO " + strings.Replace(setting, "=", " set by environment to ", 1) + "\n"
	}
	dir, busbw := jobDirectory(t, log)
	busbw(exitOK, "run --workload logs --local 1x2 -n 2")
	r := clitest.Results(t, dir)[0]
	if r.Effective["NCCL_BUFFSIZE"] != "65536" || r.Effective["NCCL_MAX_CTAS"] != "8" || r.Config["NCCL_NET_PLUGIN"] != "" {
		t.Errorf("NCCL was given %v, and has read %v", r.Config, r.Effective)
	}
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
