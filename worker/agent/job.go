package agent

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

const (
	killDelay        = 2 * time.Second  // from SIGTERM to SIGKILL
	firstReadTimeout = 15 * time.Second // for the owner to start reading events
	frozenTimeout    = 2 * time.Second  // a runner that a signal stops for this long is lost
	stackTimeout     = time.Second / 2  // from SIGQUIT to SIGKILL
)

// maxDiagnosisBytes is enough for the lines that NCCL logs while eight ranks start.
const maxDiagnosisBytes = 512 << 10

// A job is a runner process and its owner.
type job struct {
	id          string
	node        int
	owner       cluster.Fingerprint
	ownerName   string
	coordinator string          // the owner's member ID
	accepted    launch.Accepted // the response to the spec
	since       time.Time
	heartbeat   time.Duration // interval between EventAlive events
	command     string        // the busbw subcommand
	yields      bool          // any other job may preempt it

	cmd        *exec.Cmd
	stderr     launch.Tail
	log        *launch.Tail // with Spec.Diagnose: more of stderr
	events     chan launch.Event
	done       chan struct{} // closed once the runner has exited and its last event is queued
	endErr     error         // this field and the next two are valid once done is closed
	firstError string        // the first failure that its ranks reported
	children   []int         // the processes that it started

	stdinMu    sync.Mutex
	stdin      io.WriteCloser
	lastSeq    uint64
	hasReader  atomic.Bool
	inCommand  atomic.Bool  // the runner has not answered the last command
	ownerSeen  atomic.Int64 // the job's age at the owner's last request, in ns: unlike Unix time, it is monotonic
	stopReason atomic.Pointer[stopReason]
}

// startJob starts a runner and sends it the spec.
func startJob(id string, o Options, p launch.Spec) (*job, error) {
	j := &job{id: id, node: p.Node, coordinator: p.Coordinator, since: time.Now(), heartbeat: p.HeartbeatInterval(),
		events: make(chan launch.Event, 64), done: make(chan struct{})}
	j.touchOwner()
	j.cmd = exec.Command(o.Runner[0], o.Runner[1:]...)
	if j.cmd.Path == ownProgram {
		j.cmd.Args[0] = os.Args[0] // for ps and nvidia-smi
	}
	j.cmd.Env, j.cmd.Dir = runnerEnvironment(p), o.TrustedDirs.workDir()
	j.cmd.Stderr, j.cmd.WaitDelay = &j.stderr, time.Second
	if p.Diagnose {
		j.log = &launch.Tail{Size: maxDiagnosisBytes}
		j.cmd.Stderr = io.MultiWriter(&j.stderr, j.log)
	}
	stdin, err := j.cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("runner: %w", err)
	}
	j.stdin = stdin
	stdout, err := j.cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("runner: %w", err)
	}
	plan, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("runner: %w", err)
	}
	n := launch.NewSpawner()
	if err := n.Start(j.cmd); err != nil {
		n.Close()
		return nil, fmt.Errorf("runner: %w", err)
	}
	go func() {
		j.relayEvents(stdout)
		n.Close()
	}()
	go j.watch(p.OwnerTimeout())
	j.stdinMu.Lock()
	go func() {
		defer j.stdinMu.Unlock()
		// The spec may exceed the pipe's 64 KiB. If the runner dies meanwhile, relayEvents notices.
		_, _ = j.stdin.Write(append(plan, '\n'))
	}()
	return j, nil
}

// send writes a command to the runner as one line. It ignores duplicates, which are retries after a lost response.
func (j *job) send(c launch.Command) error {
	line, err := json.Marshal(c)
	if err == nil {
		j.stdinMu.Lock()
		defer j.stdinMu.Unlock()
		if c.Seq <= j.lastSeq {
			return nil
		}
		j.lastSeq = c.Seq
		j.inCommand.Store(true)
		_, err = j.stdin.Write(append(line, '\n'))
	}
	if err != nil {
		return fmt.Errorf("the runner no longer accepts commands: %w", err)
	}
	return nil
}

// relayEvents forwards the runner's events until it exits, and then reports how it ended.
func (j *job) relayEvents(stdout io.Reader) {
	defer close(j.done)
	lines := bufio.NewScanner(stdout)
	lines.Buffer(make([]byte, 64<<10), launch.MaxEvent)
	var garbage error
	for lines.Scan() {
		var e launch.Event
		if garbage = json.Unmarshal(lines.Bytes(), &e); garbage != nil {
			garbage = fmt.Errorf("its runner wrote an invalid event: %.100q", lines.Bytes())
			break
		}
		if e.Child > 0 && len(j.children) < cluster.MaxRanks {
			j.children = append(j.children, e.Child)
			continue
		}
		if e.Seq > 0 {
			j.inCommand.Store(false)
		}
		if e.Error != nil && j.stopReason.Load() != nil {
			continue // a consequence of the stop, whose reason is reported at the end
		}
		if e.Error != nil && !e.Error.Consequence && j.firstError == "" { // on Ctrl-C, some peer always closes first
			j.firstError = cmp.Or(e.Error.Chain, e.Error.Text)
		}
		e.Node = j.node
		j.emit(e)
	}
	if garbage == nil && lines.Err() != nil {
		garbage = fmt.Errorf("its runner's events cannot be read: %w", lines.Err())
	}
	if garbage != nil {
		_ = j.cmd.Process.Kill()
	}
	err := j.cmd.Wait()
	if why := j.stopReason.Load(); why != nil {
		garbage = fmt.Errorf("its runner was stopped: %s", why.text)
	}
	if garbage == nil {
		garbage = launch.DescribeExit("its runner", err, &j.stderr, j.cmd.Env)
	}
	j.endErr = garbage
	j.reportLost(garbage)
}

// logEnd waits for the job to end, logs it, and returns the outcome as a metric label.
func (j *job) logEnd(log *slog.Logger) string {
	<-j.done
	args := []any{"job", j.id, "by", j.ownerName, "command", j.command, "lasted", time.Since(j.since).Round(time.Millisecond)}
	if j.stderr.Crash() != "" { // also after a failure or a stop: a driver may crash while the runner cleans up
		log.Warn("runner crashed or hung", "job", j.id, "stderr", j.redact(j.stderr.String()))
	}
	switch {
	case j.firstError != "":
		log.Warn("job failed", append(args, "error", j.firstError)...)
		return "failed"
	case j.stoppedFor(stopByOwner):
		log.Log(context.Background(), j.logLevel(), "job ended", args...)
		return "done"
	}
	if j.yields {
		log.Debug("job preempted", append(args, "why", j.endErr)...)
		return "early"
	}
	log.Warn("job ended early", append(args, "error", j.endErr)...)
	return "early"
}

// logLevel returns the level for the job's start and end. Preemptible jobs run thousands of times a day.
func (j *job) logLevel() slog.Level {
	if j.yields {
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

func (j *job) activity() launch.Activity {
	return launch.Activity{Job: j.id, Command: j.command, By: j.ownerName, Seconds: time.Since(j.since).Seconds()}
}

// redact removes the values of the runner's secret variables from its output.
func (j *job) redact(text string) string { return record.RedactText(text, j.cmd.Env) }

func (j *job) reportLost(why error) {
	f := &launch.Fault{Node: j.node, Rank: -1, Peer: -1, Text: why.Error(), Preempted: j.stoppedFor(stopPreempted),
		Orphaned: j.stoppedFor(stopOrphaned), Aborted: j.stoppedFor(stopAborted)}
	if !j.stopping() {
		f.Stack = j.stderr.Stack()
	}
	j.emit(launch.Event{Node: j.node, Kind: launch.EventLost, Error: f})
}

// emit queues an event for the reader. If the queue is full it blocks, until the job is stopped; then it drops the
// event.
func (j *job) emit(e launch.Event) {
	for {
		select {
		case j.events <- e:
			return
		default:
		}
		if j.stopReason.Load() != nil || j.finished() {
			return
		}
		select {
		case j.events <- e:
			return
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// watch stops the runner if its owner is gone, and reports a frozen runner.
func (j *job) watch(ownerTimeout time.Duration) {
	tick := time.NewTicker(launch.AliveInterval)
	defer tick.Stop()
	var since time.Time // when the runner was first seen frozen
	reported := false
	last := time.Now()
	for {
		select {
		case <-j.done:
			return
		case <-tick.C:
		}
		if gap := time.Since(last); gap > frozenTimeout {
			j.ownerSeen.Add(int64(gap)) // this agent was suspended itself
		}
		last = time.Now()
		timeout := ownerTimeout
		if !j.hasReader.Load() {
			timeout = max(timeout, firstReadTimeout)
		}
		if quiet := time.Since(j.since) - time.Duration(j.ownerSeen.Load()); quiet > timeout {
			j.stop(stopReason{stopOrphaned, fmt.Sprintf("its coordinator was silent for %s", quiet.Round(time.Second))})
			return
		}
		switch {
		case processState(j.cmd.Process.Pid) != 'T':
			since = time.Time{}
		case since.IsZero():
			since = last
		case !reported && last.Sub(since) >= frozenTimeout:
			reported = true
			go j.reportLost(errors.New("its runner is stopped (signal SIGSTOP or a debugger)"))
		}
	}
}

// stop ends the runner and waits for it. It closes its input and sends SIGTERM, then SIGKILL after killDelay.
func (j *job) stop(why stopReason) {
	j.stopReason.CompareAndSwap(nil, &why)
	j.stdin.Close()
	// The runner may have exited already. A stopped one needs SIGCONT to handle the signal.
	_ = j.cmd.Process.Signal(syscall.SIGTERM)
	_ = j.cmd.Process.Signal(syscall.SIGCONT)
	if j.wait(killDelay) {
		return
	}
	if j.log != nil && j.inCommand.Load() {
		_ = j.cmd.Process.Signal(syscall.SIGQUIT) // Go then prints where it hangs
		j.wait(stackTimeout)
	}
	_ = j.cmd.Process.Kill()
	<-j.done
}

func (j *job) wait(d time.Duration) bool {
	select {
	case <-j.done:
		return true
	case <-time.After(d):
		return false
	}
}

func (j *job) finished() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// running reports whether there is a job and its runner has not exited.
func (j *job) running() bool { return j != nil && !j.finished() }

func (j *job) stopping() bool { return j.stopReason.Load() != nil }

func (j *job) claimEvents() bool { return j.hasReader.CompareAndSwap(false, true) }

func (j *job) touchOwner() { j.ownerSeen.Store(int64(time.Since(j.since))) }

// A stopReason tells code and users why a job was stopped.
type stopReason struct {
	kind stopKind
	text string
}

type stopKind int

const (
	stopAborted   stopKind = iota // the owner is gone, or the worker is stopping
	stopByOwner                   // the normal end of a job
	stopPreempted                 // another job needs the node
	stopOrphaned                  // the owner was silent for too long
)

// stoppedFor reports whether the job was stopped for a reason of this kind.
func (j *job) stoppedFor(kind stopKind) bool {
	why := j.stopReason.Load()
	return why != nil && why.kind == kind
}
