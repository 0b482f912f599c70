package runner

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
	"busbw/worker/topo"
)

func TestRanksOfAProcess(t *testing.T) {
	for local, want := range map[string]string{"": "3 4 false", "0": "3 1 true", "2": "5 1 true"} {
		t.Setenv(childVariable, local)
		r := emptyNode(t, 1, 3, 4, 2)
		from, n := r.ownRanks()
		expectPrinted(t, "local rank "+local, want, from, n, r.isChild)
		expectPrinted(t, "the node holds ranks 3 to 6", "false true true false", r.holds(2), r.holds(3), r.holds(6), r.holds(7))
	}
}

func TestPollingNeedsTwoCPUsPerRank(t *testing.T) {
	r := emptyNode(t, 0, 1)
	r.spec.Nodes[0].Ranks = runtime.NumCPU() / 2
	expectPrinted(t, "no case", "0s", r.spinFor(time.Second))
	r.active = &activeCase{}
	expectPrinted(t, "just enough", "1s", r.spinFor(time.Second))
	r.spec.Nodes[0].Ranks++
	expectPrinted(t, "one rank more", "0s", r.spinFor(time.Second))
}

// After each command, a child's lines are in its node's log.
func TestChildPassesOnItsLog(t *testing.T) {
	setNCCLLogEnv(t, "", "", "")
	var whole, own ncclLog
	memoryNCCLLog(t, &whole)
	memoryNCCLLog(t, &own)
	r := emptyNode(t, 0, 1)
	r.isChild = true
	r.nccl.log.openAsPartOf(whole.file, own.file)
	must(t, os.WriteFile(os.Getenv(debugFileName), []byte("line\n"), 0o600))
	dispatchedReply(t, r, kindFree, nil)
	expectPrinted(t, "bytes", "5", whole.size())
}

func TestChildEndsTheBarriersOfABatch(t *testing.T) {
	r := emptyNode(t, 0, 1)
	r.isChild, r.active, r.spec.Nodes[0].Ranks = true, &activeCase{}, 0 // so any machine has enough CPUs
	parent := &sharedBarrier{barrierPage: &barrierPage{}, abort: r.abort}
	r.ranks[0].parent = parent
	r.abort.Set(io.EOF)                                                      // nobody answers
	for iterations, want := range []string{"0 false false", "1 true true"} { // a batch of 0 fails
		body, _ := json.Marshal(launch.BatchBody{Iterations: iterations, Aggregate: 1, Mode: record.Blocking, Skip: true})
		_, err := r.dispatch(t.Context(), launch.Command{Kind: launch.KindBatch, Body: body})
		expectPrinted(t, "calls", want+" 1h0m0s", parent.asked.Load(), parent.call == callEnd, errors.Is(err, io.EOF), parent.spin)
	}
}

func TestChildTakesItsAssignment(t *testing.T) {
	skipFakesWithoutCgo(t)
	setNCCLLogEnv(t, "", "", "")
	var whole, own ncclLog
	memoryNCCLLog(t, &whole)
	memoryNCCLLog(t, &own)
	page, err := memoryFile("barriers")
	must(t, err)
	defer page.Close()
	cmd := exec.Command(os.Args[0])
	cmd.ExtraFiles = []*os.File{page, whole.file, own.file}
	if !gputest.OnFakeBy(t, cmd, "../gpu", "FAKECUDA_DEVICES=3") {
		expectPrinted(t, "the child's line is in its node's log", "5", whole.size())
		return
	}
	node, r := emptyNode(t, 0, 3), emptyNode(t, 0, 1)
	b := assignment{GPU: node.findGPUs().IDs[1], Place: topo.Place{CPUs: []int{4, 5}, Turn: 1}, Interfaces: []string{"eth3"}}
	r.isChild = true
	must(t, os.WriteFile("/proc/self/comm", []byte("exe"), 0))
	os.Args[0] = "/opt/busbw"
	dispatchedReply(t, r, kindAssign, b)
	expectWhole(t, "GPU, place and interfaces", []any{r.gpus.own, r.ranks[0].place, r.net.names},
		[]any{node.gpus.own[1:2], b.Place, b.Interfaces})
	_, err = r.net.read("eth3")
	expectWhole(t, "the runner reads the interface's counters", err, errors.ErrUnsupported)
	name, _ := os.ReadFile("/proc/self/comm")
	expectWhole(t, "its name in ps", string(name), "busbw\n")
	flags, _ := unix.FcntlInt(4, unix.F_GETFD, 0)
	expectWhole(t, "other programs do not inherit the log", flags, unix.FD_CLOEXEC)
	must(t, os.WriteFile(os.Getenv(debugFileName), []byte("line\n"), 0o600))
	r.nccl.log.close()
}
