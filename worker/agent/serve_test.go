package agent

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
)

func testLogger(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// startLocal starts a cluster of worker processes, and checks at the end that none is left. TestMain checks for
// goroutines.
func startLocal(t *testing.T, nodes int) *launch.Local {
	t.Helper()
	l, err := launch.StartLocal(t.Context(), launch.LocalOptions{Nodes: nodes, Ranks: 2, Version: "test", Log: testLogger(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		pids := l.Pids()
		for _, pid := range pids {
			pids = append(pids, children(pid)...)
		}
		logs := l.Logs()
		if err := l.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
		if t.Failed() {
			t.Log(logs)
		}
		for _, pid := range pids {
			if !waitGone(pid) {
				t.Errorf("process %d is still there", pid)
			}
		}
	})
	return l
}

// children returns the child processes of pid.
func children(pid int) (out []int) {
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, t := range tasks {
		b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, t.Name()))
		for _, f := range strings.Fields(string(b)) {
			n, _ := strconv.Atoi(f)
			out = append(out, n)
		}
	}
	return out
}

func waitGone(pid int) bool {
	for deadline := time.Now().Add(timeLimit(3 * time.Second)); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if s := processState(pid); s == 0 || s == 'Z' {
			return true
		}
	}
	return false
}

// mustLaunch starts a job on all workers.
func mustLaunch(t *testing.T, l *launch.Local, run string) *launch.Session {
	t.Helper()
	s, err := tryLaunch(t, &l.Client, l.Started, run)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func tryLaunch(t *testing.T, c *launch.Client, ms []cluster.Member, run string) (*launch.Session, error) {
	t.Helper()
	nodes, err := launch.Nodes(ms, 0)
	if err != nil {
		t.Fatal(err)
	}
	return c.Start(t.Context(), ms, launch.Spec{Run: run, Nodes: nodes,
		Settings: map[string]string{"NCCL_ALGO": "Ring", "NCCL_BUFFSIZE": "", "LD_PRELOAD": "x"}})
}

// act sends fakeRunner an action for each node.
func act(s *launch.Session, act map[int]string, limit time.Duration) ([]json.RawMessage, error) {
	return s.Do(context.Background(), "batch", func(int) any { return act }, limit)
}

func TestLaunch(t *testing.T) {
	t.Setenv("NCCL_DEBUG", "INFO")
	t.Setenv("BUSBW_TEST_TOKEN", "hidden")
	l := startLocal(t, 3)
	s := mustLaunch(t, l, "run1")
	for range 20 {
		got, err := act(s, nil, timeLimit(5*time.Second))
		if err != nil || string(slices.Concat(got[0], got[1], got[2])) != "012" {
			t.Fatalf("answers %s, %v; want 0 1 2", got, err)
		}
	}
	got, err := act(s, map[int]string{0: "plan", 1: "env", 2: "big"}, timeLimit(10*time.Second))
	if err != nil {
		t.Fatal(err)
	}
	var plan launch.Spec
	if err := json.Unmarshal(got[0], &plan); err != nil || plan.Node != 0 || len(plan.Nodes) != 3 ||
		plan.Nodes[2].Host != "local2" || plan.Nodes[0].Addr != "127.0.0.1" {
		t.Errorf("plan of node 0: %+v, %v", plan, err)
	}
	if env := string(got[1]); !strings.Contains(env, "NCCL_ALGO=Ring") || !strings.Contains(env, "PATH=") ||
		strings.Contains(env, "NCCL_DEBUG") ||
		strings.Contains(env, "BUSBW_TEST_TOKEN") || strings.Contains(env, "LD_PRELOAD") || strings.Contains(env, "BUFFSIZE") {
		t.Errorf("environment of a runner: %s", env)
	}
	if len(got[2]) != 4<<20+2 {
		t.Errorf("a large answer came with %d bytes", len(got[2]))
	}
	info, err := l.NodeInfo(t.Context(), l.Started[1])
	if err != nil || info.Busy == nil || info.Busy.Job != "run1-0" || info.Host != "local1" {
		t.Errorf("node info %+v, %v", info, err)
	}
	if top, err := l.Topology(t.Context(), l.Started[2]); err != nil || top.Node != "local2" ||
		len(top.Paths) != len(top.GPUs)+len(top.NICs) {
		t.Errorf("topology %+v, %v", top, err)
	}
}

func TestBusy(t *testing.T) {
	t.Parallel()
	l := startLocal(t, 2)
	s := mustLaunch(t, l, "first")
	_, err := tryLaunch(t, &l.Client, l.Started, "second")
	if err == nil || !strings.Contains(err.Error(), "busy with job first-0 of ") ||
		!strings.Contains(err.Error(), " since ") || !strings.Contains(err.Error(), "node 0 (local0)") {
		t.Fatalf("second job: %v", err)
	}
	if _, err := act(s, nil, timeLimit(5*time.Second)); err != nil {
		t.Fatalf("the first job suffered: %v", err)
	}
	s.Close()
	for _, m := range l.Started {
		if info, err := l.NodeInfo(t.Context(), m); err != nil || info.Busy != nil && info.Busy.Job != "" {
			t.Errorf("after Close, %s still has a job: %v, %v", m, info.Busy, err)
		}
	}
	mustLaunch(t, l, "third")
}

// TestFaults breaks a launch in every way. It expects one timely error, and workers that accept the next job.
func TestFaults(t *testing.T) {
	t.Parallel()
	l := startLocal(t, 2)
	for _, c := range []struct {
		name  string
		act   map[int]string
		limit time.Duration // the command's timeout
		soon  time.Duration // bound on the time until the error
		want  []string
	}{
		{"crash", map[int]string{0: "shut", 1: "die out of luck"}, time.Minute, 5 * time.Second,
			[]string{"node 1 (local1): its runner failed: exit status 1",
				"out of luck", "while measuring"}},
		{"panic", map[int]string{1: "panic at the disco"}, time.Minute, 5 * time.Second,
			[]string{"node 1 (local1)", "its runner crashed: panic: at the disco"}},
		{"killed", map[int]string{0: "kill"}, time.Minute, 5 * time.Second, []string{"node 0 (local0): its runner was killed by signal 9"}},
		{"frozen", map[int]string{0: "freeze"}, time.Minute, 8 * time.Second, []string{"node 0 (local0): its runner is stopped"}},
		{"error", map[int]string{0: "shut", 1: "fail reduce from 0 chunk 5: bad data"}, time.Minute, 5 * time.Second,
			[]string{"node 1 (local1), rank 2 with peer rank 0 on node 0 (local0) over tcp: reduce from 0 chunk 5: bad data"}},
		{"only consequences", map[int]string{0: "shut", 1: "hang"}, time.Minute, 6 * time.Second,
			[]string{"node 0 (local0), rank 0 with peer rank 2", "suspect is node 1 (local1)"}},
		{"garbage", map[int]string{1: "garbage"}, time.Minute, 5 * time.Second,
			[]string{"node 1 (local1): its runner wrote an invalid event", "this is not an event"}},
		{"slow", map[int]string{1: "progress"}, time.Second, 5 * time.Second,
			[]string{"node 1 (local1), rank 2", `no answer to "batch" within 1s`,
				"all other nodes answered", "rank 2 had completed 7 iterations and 3 steps of the next"}},
		{"deaf", map[int]string{0: "deaf"}, time.Second, 5 * time.Second, []string{`node 0 (local0)`, `no answer to "batch" within 1s`}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if testing.Short() && c.limit < time.Minute {
				t.Skip("the runners must react within the command's timeout")
			}
			s := mustLaunch(t, l, "x")
			if _, err := act(s, nil, time.Minute); err != nil { // the runners are up
				t.Fatal(err)
			}
			began := time.Now()
			_, err := act(s, c.act, c.limit)
			var f *launch.Failure
			if !errors.As(err, &f) {
				t.Fatalf("got %v, want a Failure", err)
			}
			t.Logf("%v: %v", time.Since(began).Round(time.Millisecond), err)
			if d := time.Since(began); d > timeLimit(c.soon) {
				t.Errorf("the verdict took %s", d)
			}
			for _, w := range c.want {
				if !strings.Contains(err.Error(), w) {
					t.Errorf("no %q in it", w)
				}
			}
			if strings.Contains(err.Error(), "\n") {
				t.Error("more than one line")
			}
			if _, again := act(s, nil, time.Second); again == nil || again.Error() != err.Error() {
				t.Errorf("asked again: %v", again)
			}
			s.Close()
			if s, err = tryLaunch(t, &l.Client, l.Started, "after"); err != nil {
				t.Fatalf("the workers take no job after it: %v", err)
			}
			if _, err := act(s, nil, timeLimit(5*time.Second)); err != nil {
				t.Error(err)
			}
			s.Close()
		})
	}
}

// TestWorkerLost kills or stops the agents themselves.
func TestWorkerLost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		sig  syscall.Signal
		soon time.Duration
		want string

		again string // in the error of the next launch
	}{
		{"killed", syscall.SIGKILL, 3 * time.Second, "its worker ended the connection", "listen any more"},
		{"told to end", syscall.SIGTERM, 4 * time.Second, "its runner was stopped: the worker is stopping", "listen any more"},
		{"stopped", syscall.SIGSTOP, 9 * time.Second, "no heartbeat for", "answer (stopped,"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if testing.Short() && c.sig == syscall.SIGSTOP {
				t.Skip("waits for three timeouts; package launch tests them with a fake clock")
			}
			t.Parallel()
			l := startLocal(t, 2)
			s := mustLaunch(t, l, "x")
			victim := l.Pids()[slices.IndexFunc(l.Started, func(m cluster.Member) bool { return m.Host == "local1" })]
			runners := children(victim)
			if len(runners) != 1 {
				t.Fatalf("worker has %d children", len(runners))
			}
			if _, err := act(s, nil, time.Minute); err != nil { // the runners are up
				t.Fatal(err)
			}
			time.AfterFunc(200*time.Millisecond, func() { syscall.Kill(victim, c.sig) })
			began := time.Now()
			_, err := act(s, map[int]string{0: "hang", 1: "hang"}, time.Minute)
			t.Logf("%v: %v", time.Since(began).Round(time.Millisecond), err)
			if err == nil || !strings.Contains(err.Error(), "node 1 (local1)") ||
				!strings.Contains(err.Error(), c.want) || time.Since(began) > timeLimit(c.soon) {
				t.Errorf("after %s: %v; want %q", time.Since(began), err, c.want)
			}
			if c.sig != syscall.SIGSTOP && !waitGone(runners[0]) {
				t.Error("the runner outlived its worker")
			}
			s.Close()
			began = time.Now()
			_, err = tryLaunch(t, &l.Client, l.Started, "all")
			t.Logf("%v: %v", time.Since(began).Round(time.Millisecond), err)
			if err == nil || !strings.Contains(err.Error(), "node 1 (local1): its worker does not "+c.again) ||
				time.Since(began) > timeLimit(c.soon) {
				t.Errorf("a launch on it, after %s: %v; want %q", time.Since(began), err, c.again)
			}
			// The other worker is still usable.
			rest, err := tryLaunch(t, &l.Client, l.Started[:1], "rest")
			if err != nil {
				t.Fatal(err)
			}
			rest.Close()
		})
	}
}

// When a coordinator with a job is killed, the worker stops the runner and accepts the next job. The worker runs in
// this process.
func TestOwnerLost(t *testing.T) {
	path, secret, err := cluster.WriteSecret(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	banner, out := io.Pipe()
	ended := make(chan error, 1)
	loopback := netip.MustParseAddrPort("127.0.0.1:0")
	go func() {
		ended <- Serve(ctx, Options{Secret: secret, Bind: loopback, Ranks: 1, Version: "test", Log: testLogger(t), Out: out})
		out.Close()
	}()
	defer func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("serve: %v", err)
		}
	}()
	line, err := bufio.NewReader(banner).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	_, seed, _ := strings.Cut(strings.TrimSpace(line), "gossip ")
	owner := exec.Command(os.Args[0], "owner", seed, path)
	said, err := owner.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := owner.Start(); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(said).ReadString('\n'); line != "started\n" {
		t.Fatalf("owner said %q, %v", line, err)
	}
	runners := slices.DeleteFunc(children(os.Getpid()), func(pid int) bool { return pid == owner.Process.Pid })
	owner.Process.Kill()
	owner.Wait()
	if len(runners) != 1 || !waitGone(runners[0]) {
		t.Errorf("runners %v outlived their owner, or were none", runners)
	}
	if err := runAsOwner(ctx, seed, path, func() {}); err != nil {
		t.Errorf("next job: %v", err)
	}
}

func TestInterrupt(t *testing.T) {
	t.Parallel()
	l := startLocal(t, 2)
	s := mustLaunch(t, l, "x")
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(100*time.Millisecond, cancel)
	began := time.Now()
	_, err := s.Do(ctx, "batch", func(int) any { return map[int]string{0: "hang", 1: "hang"} }, time.Minute)
	if !errors.Is(err, context.Canceled) || time.Since(began) > timeLimit(time.Second) {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

// A launch that is interrupted during its start leaves no worker busy.
func TestInterruptedStart(t *testing.T) {
	t.Parallel()
	l := startLocal(t, 2)
	nodes, err := launch.Nodes(l.Started, 0)
	if err != nil {
		t.Fatal(err)
	}
	mustLaunch(t, l, "known").Close() // the workers know this coordinator
	step := 1
	if testing.Short() {
		step = 4
	}
	for wait := 0; wait < 20; wait += step {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(wait)*time.Millisecond)
		s, err := l.Start(ctx, l.Started, launch.Spec{Run: fmt.Sprint("cut", wait), Nodes: nodes})
		cancel()
		if err == nil {
			s.Close()
		}
		s, err = tryLaunch(t, &l.Client, l.Started, fmt.Sprint("next", wait))
		if err != nil {
			t.Fatalf("interrupted after %d ms: %v", wait, err)
		}
		s.Close()
	}
}

// timeLimit returns d in the full suite. With -short, which must pass on a busy machine, it only guards against hangs.
func timeLimit(d time.Duration) time.Duration {
	if testing.Short() {
		return 2 * time.Minute
	}
	return d
}
