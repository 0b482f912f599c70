package runner

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"busbw/coordinator/launch"
)

const (
	abortCheckInterval = 50 * time.Millisecond
	causeDelay         = 300 * time.Millisecond  // a child's error about its peer waits this long for the peer's own
	childKillDelay     = 1500 * time.Millisecond // less than the worker gives the runner
	childStackDelay    = 300 * time.Millisecond  // from SIGQUIT to SIGKILL
	frozenHeartbeats   = 4                       // a child that a signal stops for so many is lost
)

// children are the processes that run a node's ranks on NCCL, one for each.
type children struct {
	all      []*child // by local rank
	spawner  *launch.Spawner
	onlyNCCL bool // no case runs in the runner, so it needs no CUDA context
	hasAddrs bool // they know the nodes' addresses and machines
	hasTimed bool // the current case has run a batch
}

// A child is the runner's view of such a process.
type child struct {
	rank    *rank
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	stderr  launch.Tail
	log     *os.File // NCCL's
	barrier *sharedBarrier
	replies chan json.RawMessage
	done    chan struct{} // closed when it has exited

	busy        atomic.Bool // it has not answered the last command
	retransmits atomic.Pointer[[]launch.Retransmits]
	frozen      int // consecutive heartbeats at which it was stopped
}

// A childError is a child's failure, as the coordinator will see it.
type childError struct{ launch.Fault }

func (e *childError) Error() string { return e.Text }

// startChildren starts a process for each rank.
func (r *runner) startChildren(b launch.ProcessesBody) (any, error) {
	if r.gpus.own == nil || r.active != nil || r.children.Load() != nil {
		return nil, errors.New("processes for the ranks start once, on GPUs, and before the first case")
	}
	if err := r.nccl.log.open(&r.spec, r.relayLog); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(r.nccl.log.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return nil, fmt.Errorf("NCCL's log: %w", err)
	}
	defer log.Close()
	cs := &children{spawner: launch.NewSpawner(), onlyNCCL: b.OnlyNCCL}
	for _, k := range r.ranks {
		var c *child
		if c, err = r.startChild(k, cs.spawner, log); err != nil {
			err = fmt.Errorf("rank %d: start its process: %w", k.global, err)
			break
		}
		cs.all = append(cs.all, c)
	}
	r.children.Store(cs)
	if err != nil {
		return nil, err
	}
	for i, c := range cs.all {
		c.send(kindAssign, assignment{GPU: r.gpus.own[i].UUID, Place: c.rank.place, Interfaces: r.net.names}, r.spec)
	}
	_, err = awaitReplies[struct{}](r, cs.all)
	return struct{}{}, err
}

func (r *runner) startChild(k *rank, spawner *launch.Spawner, nodeLog *os.File) (*child, error) {
	page, err := memoryFile("busbw-barriers")
	if err != nil {
		return nil, err
	}
	defer page.Close()
	c := &child{rank: k, replies: make(chan json.RawMessage, 1), done: make(chan struct{})}
	if c.barrier, err = mapBarrier(page, r.abort); err != nil {
		return nil, err
	}
	if c.log, _, err = newLogFile(); err != nil {
		return nil, err
	}
	r.nccl.log.showUser(c.log)
	c.cmd = &exec.Cmd{
		Path: "/proc/self/exe", Args: os.Args, // this very build, even after an upgrade
		Env:        append([]string{fmt.Sprint(childVariable, "=", k.global-r.first)}, os.Environ()...),
		ExtraFiles: []*os.File{page, nodeLog, c.log}, Stderr: io.MultiWriter(&c.stderr, os.Stderr), WaitDelay: time.Second,
	}
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	events, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := spawner.Start(c.cmd); err != nil {
		return nil, err
	}
	r.send(launch.Event{Node: r.spec.Node, Kind: launch.EventHeartbeat, Child: c.cmd.Process.Pid})
	go r.follow(c, events)
	return c, nil
}

// send writes a command, after the lines of before. It does not wait, because a child that hangs does not read.
func (c *child) send(kind string, body any, before ...any) {
	text, _ := json.Marshal(body) // plain data
	c.busy.Store(true)
	go func() {
		for _, line := range append(before, launch.Command{Seq: 1, Kind: kind, Body: text}) {
			_ = json.NewEncoder(c.stdin).Encode(line) // follow reports the child's end
		}
	}()
}

// follow handles a child's events, and then its end.
func (r *runner) follow(c *child, events io.Reader) {
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, launch.MaxEvent)
	for lines.Scan() {
		var e launch.Event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			break
		}
		if p := e.Progress; p != nil && len(p.Arrived) == 1 && len(p.Finished) == 1 {
			c.rank.arrived.Store(p.Arrived[0])
			c.rank.finished.Store(p.Finished[0])
		}
		if e.Retransmits != nil {
			c.retransmits.Store(&e.Retransmits)
		}
		switch {
		case e.Kind == launch.EventOK:
			c.busy.Store(false)
			c.replies <- e.Body
		case e.Error != nil && e.Error.Consequence:
			time.AfterFunc(causeDelay, func() { r.fail(&childError{*e.Error}) })
		case e.Error != nil:
			r.fail(&childError{*e.Error})
		}
	}
	kill := time.AfterFunc(childKillDelay, func() { _ = c.cmd.Process.Kill() }) // if only its events have ended
	err := c.cmd.Wait()
	kill.Stop()
	close(c.done)
	r.fail(r.lost(c, launch.DescribeExit("its process", err, &c.stderr, c.cmd.Env).Error()))
}

func (r *runner) lost(c *child, how string) error {
	return &childError{launch.Fault{Node: r.spec.Node, Rank: c.rank.global, Peer: -1, Text: how, Stack: c.stderr.Stack()}}
}

// fail ends the run from outside a command, unless it has ended.
func (r *runner) fail(err error) {
	if r.abort.Set(err) {
		r.send(launch.Event{Node: r.spec.Node, Kind: launch.EventFailed, Error: r.fault(err)})
	}
}

// askChildren sends a command to some children, and returns their replies.
func askChildren[T any](r *runner, some []*child, kind string, body any) ([]T, error) {
	for _, c := range some {
		c.send(kind, body)
	}
	return awaitReplies[T](r, some)
}

// awaitReplies returns at the first failure, because the other children may wait for the one that failed.
func awaitReplies[T any](r *runner, some []*child) ([]T, error) {
	tick := time.NewTicker(abortCheckInterval)
	defer tick.Stop()
	replies := make([]T, len(some))
	for i := 0; i < len(some); {
		select {
		case body := <-some[i].replies:
			if err := json.Unmarshal(body, &replies[i]); err != nil && body != nil {
				return nil, fmt.Errorf("rank %d: reply of its process: %w", some[i].rank.global, err)
			}
			i++
		case <-tick.C:
			if err := r.abort.Err(); err != nil {
				return nil, err
			}
		}
	}
	return replies, nil
}

// watchChildren completes a heartbeat, and ends the run if a child is frozen.
func (r *runner) watchChildren(beat *launch.Event) {
	cs := r.children.Load()
	if cs == nil {
		return
	}
	var alone []*child // those that neither have answered nor wait in a barrier
	for _, c := range cs.all {
		if c.busy.Load() && !c.barrier.waiting() {
			alone = append(alone, c)
		}
		if own := c.retransmits.Load(); own != nil && beat.Retransmits != nil {
			beat.Retransmits = append(beat.Retransmits, *own...)
		}
		if c.frozen++; !c.isStopped() {
			c.frozen = 0
		} else if c.frozen == frozenHeartbeats {
			r.fail(r.lost(c, "its process is stopped (signal SIGSTOP)"))
		}
	}
	if len(alone) == 1 { // a timeout then names it, even if it hangs outside NCCL
		if beat.Progress == nil {
			beat.Progress = &launch.Progress{}
		}
		beat.Progress.Rank = alone[0].rank.global
	}
}

func (c *child) isStopped() bool {
	var info unix.Siginfo
	return unix.Waitid(unix.P_PID, c.cmd.Process.Pid, &info, unix.WSTOPPED|unix.WNOHANG|unix.WNOWAIT, nil) == nil && info.Signo != 0
}

// stopChildren ends the children and waits for them. If the runner is killed instead, the kernel kills them.
func (r *runner) stopChildren() {
	cs := r.children.Load()
	if cs == nil {
		return
	}
	var all sync.WaitGroup
	for _, c := range cs.all {
		all.Go(func() {
			c.stdin.Close()
			if !c.endsWithin(childKillDelay) && r.spec.Diagnose && c.busy.Load() {
				_ = c.cmd.Process.Signal(syscall.SIGQUIT) // Go then prints where it hangs
				c.endsWithin(childStackDelay)
			}
			_ = c.cmd.Process.Kill() // it has usually exited
			<-c.done
		})
	}
	all.Wait()
	cs.spawner.Close()
	r.nccl.log.close()
}

func (c *child) endsWithin(d time.Duration) bool {
	select {
	case <-c.done:
		return true
	case <-time.After(d):
		return false
	}
}
