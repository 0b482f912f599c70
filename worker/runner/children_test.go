package runner

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/collectives/ncclenv"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/worker/gpu"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// emptyNode returns the runner of one node of a launch, on a machine without files. It has only its ranks' threads.
func emptyNode(t *testing.T, node int, ranks ...int) *runner {
	r := &runner{spec: testSpec(nil, ranks...), abort: &transport.Abort{}, root: fstest.MapFS{}, env: ncclenv.From(nil),
		out: json.NewEncoder(io.Discard), cpus: host.AllowedCPUs(), hub: &collectives.Hub{}, machines: make([]string, len(ranks))}
	r.spec.Node, r.first = node, r.firstOf(node)
	for i := range ranks[node] {
		k := &rank{global: r.first + i, me: r.first + i, work: make(chan func())}
		r.ranks = append(r.ranks, k)
		go func() {
			runtime.LockOSThread()
			for f := range k.work {
				f()
			}
		}()
		t.Cleanup(func() { close(k.work) })
	}
	return r
}

// shellChild returns a child whose process exits with 0 at the end of its input, and with 3 on SIGQUIT.
func shellChild(t *testing.T, k *rank) *child {
	c := &child{rank: k, cmd: exec.Command("sh", "-c", "trap 'exit 3' QUIT; echo; read x; exit 0"),
		barrier: &sharedBarrier{barrierPage: &barrierPage{}}, replies: make(chan json.RawMessage, 1), done: make(chan struct{})}
	ready, err := c.cmd.StdoutPipe()
	must(t, err)
	c.stdin, err = c.cmd.StdinPipe()
	must(t, errors.Join(err, c.cmd.Start()))
	t.Cleanup(func() { _, _ = c.cmd.Process.Kill(), c.cmd.Wait() })
	_, err = ready.Read(make([]byte, 1))
	must(t, err)
	return c
}

// blamedByAbort returns the node, rank and peer of the failure that has ended the run.
func blamedByAbort(r *runner) []int {
	if r.abort.Err() == nil {
		return nil
	}
	f := r.fault(r.abort.Err())
	return []int{f.Node, f.Rank, f.Peer}
}

// followedChild follows rank 3 of node 1, in a synctest bubble. emit returns when an event has been handled.
func followedChild(t *testing.T) (r *runner, c *child, emit func(launch.Event)) {
	r = emptyNode(t, 1, 2, 2)
	c = shellChild(t, r.ranks[1])
	c.stdin.Close()
	events, w := io.Pipe()
	go r.follow(c, events)
	t.Cleanup(func() { w.Close(); <-c.done })
	return r, c, func(e launch.Event) {
		must(t, json.NewEncoder(w).Encode(e))
		synctest.Wait()
	}
}

func TestEventsOfAChildAreKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c, emit := followedChild(t)
		c.busy.Store(true)
		again := []launch.Retransmits{{Segments: 90, Retransmitted: 4}}
		emit(launch.Event{Progress: &launch.Progress{Arrived: []int64{7}, Finished: []int64{5}}, Retransmits: again})
		emit(launch.Event{Progress: &launch.Progress{Arrived: []int64{9}}})
		emit(launch.Event{Progress: &launch.Progress{Finished: []int64{9}}})
		expectPrinted(t, "the last complete progress", "7 5 true", c.rank.arrived.Load(), c.rank.finished.Load(), c.busy.Load())
		expectWhole(t, "the last retransmits", c.retransmits.Load(), &again)
		emit(launch.Event{Kind: launch.EventOK, Body: bytes.Repeat([]byte("1"), 70_000)})
		expectPrinted(t, "a long reply", "70000 false []", len(<-c.replies), c.busy.Load(), blamedByAbort(r))
	})
}

func TestCauseInAChildBeatsItsConsequence(t *testing.T) {
	for delay, want := range map[time.Duration]string{299 * time.Millisecond: "[1 2 -1]", 301 * time.Millisecond: "[1 3 2]"} {
		synctest.Test(t, func(t *testing.T) {
			r, _, emit := followedChild(t)
			emit(launch.Event{Error: &launch.Fault{Node: 1, Rank: 3, Peer: 2, Consequence: true}})
			time.Sleep(delay)
			emit(launch.Event{Error: &launch.Fault{Node: 1, Rank: 2, Peer: -1}})
			expectPrinted(t, fmt.Sprint("a cause after ", delay), want, blamedByAbort(r))
		})
	}
}

func TestEndOfAChildIsReportedOnce(t *testing.T) {
	r, out := emptyNode(t, 1, 2, 2), new(bytes.Buffer)
	r.out = json.NewEncoder(out)
	c := shellChild(t, r.ranks[1])
	c.stdin.Close()
	r.follow(c, strings.NewReader("no event\n"+`{"kind":"`+launch.EventOK+`"}`))
	r.fail(errors.New("a later failure"))
	var e launch.Event
	must(t, json.Unmarshal(out.Bytes(), &e))
	expectPrinted(t, "the event", launch.EventFailed+" 1 1 3 -1", e.Kind, e.Node, e.Error.Node, e.Error.Rank, e.Error.Peer)
	expectWhole(t, "replies after a broken line", len(c.replies), 0)
}

func TestHeartbeatNamesTheOnlyBusyChild(t *testing.T) {
	r := emptyNode(t, 1, 2, 3)
	cmd := shellChild(t, nil).cmd
	for _, c := range []struct {
		rule, states string // of ranks 2 to 4: idle, busy, or waiting in a barrier
		before, want *launch.Progress
	}{
		{"nobody is busy", "iii", nil, nil},
		{"the others have answered", "ibi", nil, &launch.Progress{Rank: 3}},
		{"the others wait", "wwb", &launch.Progress{Rank: 2, Iteration: 9}, &launch.Progress{Rank: 4, Iteration: 9}},
		{"two are busy", "wbb", &launch.Progress{Rank: 2}, &launch.Progress{Rank: 2}},
	} {
		cs := &children{}
		for i, state := range c.states {
			one := &child{rank: r.ranks[i], cmd: cmd, barrier: &sharedBarrier{barrierPage: &barrierPage{}}}
			one.busy.Store(state != 'i')
			if state == 'w' {
				one.barrier.asked.Add(1)
			}
			cs.all = append(cs.all, one)
		}
		cs.all[1].retransmits.Store(&[]launch.Retransmits{{Segments: 7}})
		r.children.Store(cs)
		beat := launch.Event{Progress: c.before}
		r.watchChildren(&beat)
		expectWhole(t, c.rule, beat, launch.Event{Progress: c.want})
	}
	beat := launch.Event{Retransmits: []launch.Retransmits{{Segments: 5}}}
	r.watchChildren(&beat)
	expectWhole(t, "the children's retransmits go with the runner's", beat.Retransmits, []launch.Retransmits{{Segments: 5}, {Segments: 7}})
}

func TestChildIsLostAfterFourStoppedHeartbeats(t *testing.T) {
	r := emptyNode(t, 1, 2, 2)
	c := shellChild(t, r.ranks[1])
	r.children.Store(&children{all: []*child{c}})
	beats := func(n int, signal syscall.Signal, state int) []int {
		must(t, c.cmd.Process.Signal(signal))
		must(t, unix.Waitid(unix.P_PID, c.cmd.Process.Pid, new(unix.Siginfo), state|unix.WNOWAIT, nil))
		for range n {
			r.watchChildren(&launch.Event{})
		}
		return blamedByAbort(r)
	}
	expectPrinted(t, "three, a break, and four", "[] [] [] [1 3 -1]", beats(3, unix.SIGSTOP, unix.WSTOPPED),
		beats(1, unix.SIGCONT, unix.WCONTINUED), beats(3, unix.SIGSTOP, unix.WSTOPPED), beats(1, unix.SIGSTOP, unix.WSTOPPED))
}

func TestSignalsForAChildThatDoesNotEnd(t *testing.T) {
	const none, quit, kill = 0, 3, -1 // exit codes of shellChild
	for _, c := range []struct {
		rule           string
		diagnose, busy bool
		ms             int
		want           int
	}{
		{"it has 1.5 s", true, true, 1499, none},
		{"then it is killed", false, true, 1500, kill},
		{"an idle one has no stack of interest", true, false, 1500, kill},
		{"a busy one has 0.3 s to print its stack", true, true, 1799, quit},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := emptyNode(t, 0, 1)
			one, input := shellChild(t, r.ranks[0]), &childScript{}
			held := one.stdin
			one.stdin, r.spec.Diagnose = input, c.diagnose
			one.busy.Store(c.busy)
			r.children.Store(&children{all: []*child{one}, spawner: launch.NewSpawner()})
			var returned atomic.Bool
			go func() { r.stopChildren(); returned.Store(true) }()
			time.Sleep(time.Duration(c.ms) * time.Millisecond)
			synctest.Wait()
			_, _ = held.Close(), one.cmd.Wait()
			expectPrinted(t, c.rule, fmt.Sprint(c.want, true, false), one.cmd.ProcessState.ExitCode(), input.closed, returned.Load())
			close(one.done)
		})
	}
}

func TestRepliesOfChildrenAreAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := scriptedChildren(t, 5, nil, 7)
		all := r.children.Load().all
		got, err := askChildren[int](r, all, kindFree, nil)
		expectPrinted(t, "in order, and a reply may be empty", "[5 0 7] <nil> true", got, err, all[1].busy.Load())
		_, err = askChildren[string](r, all[:1], kindFree, nil)
		expectWhole(t, "a reply of another type is an error", err != nil, true)
		r.abort.Set(io.EOF)
		began := time.Now()
		_, err = awaitReplies[int](r, all)
		expectPrinted(t, "a failure ends the wait", "EOF 50ms", err, time.Since(began))
	})
}

func TestChildrenStartOnceAndBeforeACase(t *testing.T) {
	setNCCLLogEnv(t, "", "", "")
	for rule, spoil := range map[string]func(*runner){
		"without GPUs": func(r *runner) { r.gpus.own = nil },
		"after a case": func(r *runner) { r.active = &activeCase{} },
		"again":        func(r *runner) { r.children.Store(&children{}) },
	} {
		r := &runner{gpus: gpuState{own: gpusByOrdinal(0)}}
		spoil(r)
		_, err := r.startChildren(launch.ProcessesBody{})
		expectWhole(t, "refused "+rule, err != nil, true)
	}
}

func TestChildWithoutItsGPUFails(t *testing.T) {
	setNCCLLogEnv(t, "", "", "")
	r, out := emptyNode(t, 1, 2, 1), new(bytes.Buffer)
	r.gpus.own, r.out = []gpu.Info{{UUID: "GPU-missing"}}, json.NewEncoder(out)
	_, err := r.startChildren(launch.ProcessesBody{OnlyNCCL: true})
	r.stopChildren()
	if err == nil || !strings.HasPrefix(err.Error(), "rank 2:") {
		t.Errorf("%v, expected a failure of rank 2", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var e launch.Event
	must(t, json.NewDecoder(out).Decode(&e))
	pid := r.children.Load().all[0].cmd.Process.Pid
	expectWhole(t, "the worker learns the process", e, launch.Event{Node: 1, Kind: launch.EventHeartbeat, Child: pid})
	expectPrinted(t, "only NCCL, whose log is closed", "true", r.leavesGPUsToChildren(), os.Getenv(debugFileName))
}

func TestEachChildRunsItsRankOnItsGPU(t *testing.T) {
	skipFakesWithoutCgo(t)
	if !gputest.OnFake(t, "../gpu", "FAKECUDA_DEVICES=3", gputest.Libraries+nccltest.Library(t, "../nccl")) {
		return
	}
	contexts := filepath.Join(t.TempDir(), "contexts")
	t.Setenv("FAKECUDA_CONTEXTS", contexts)
	r := emptyNode(t, 1, 2, 2) // ranks 2 and 3 have GPUs 2 and 0
	r.addrs = make([]string, 2)
	r.findGPUs()
	_, err := r.startChildren(launch.ProcessesBody{OnlyNCCL: true})
	defer r.stopChildren()
	must(t, err)
	cs, b := r.children.Load(), groupsBody(r, []int{2}, []int{3})
	b.NCCL = dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Groups: b.Groups}).(launch.NCCLReply).IDs
	_, err = r.prepareInChildren(cs, b)
	must(t, err)
	text, _ := os.ReadFile(contexts)
	want := []string{fmt.Sprintln(cs.all[0].cmd.Process.Pid, 2), fmt.Sprintln(cs.all[1].cmd.Process.Pid, 0)}
	slices.Sort(want)
	expectWhole(t, "processes and their GPUs", slices.Sorted(strings.Lines(string(text))), want)
	expectWhole(t, "their logs reach the runner", r.nccl.log.effectiveSettings()["nccl network"], "Socket")
}
