package nodetest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"busbw/reports/testkit/hosttest"
	"busbw/worker/gpu/gputest"
)

// start starts a worker on each machine, all on loopback, and returns the flags that join them.
func start(t *testing.T, ms ...*Machine) []string { return startWith(t, nil, ms...) }

// withPacedNCCL gives the fake NCCL of each machine a rate between machines. An acceptance compares NCCL's pairs with each other,
// so the load on the CPUs must not set their speed. The rate suits only small messages, and the timing model needs none.
func withPacedNCCL(ms ...*Machine) []*Machine {
	for _, m := range ms {
		m.CUDA = append(m.CUDA, "FAKENCCL_MBPS=8")
	}
	return ms
}

// startWith is like start, with extra flags for each worker.
func startWith(t *testing.T, flags []string, ms ...*Machine) []string {
	t.Helper()
	return startFrom(t, built, t.TempDir(), flags, ms...)
}

// startFrom is like startWith. built holds the program and its libraries, and network is the directory of the fake
// fabric.
func startFrom(t *testing.T, built, network string, flags []string, ms ...*Machine) []string {
	t.Helper()
	join, _ := startWorkers(t, built, network, flags, ms...)
	return join
}

// startWorkers is like startFrom, and also returns the workers.
func startWorkers(t *testing.T, built, network string, flags []string, ms ...*Machine) (join []string, workers []*worker) {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	join = []string{"--secret-file", key, "--bind", "127.0.0.1:0", "--join"}
	for i, m := range ms {
		dir := t.TempDir()
		gputest.Watch(t, dir+"/lib")
		m.Net = network
		if err := m.Write(dir, built); err != nil {
			t.Fatal(err)
		}
		at := hosttest.FreeAddress(t)
		args := []string{built + "/busbw", "worker", "--secret-file", key, "--bind", at, "--name", m.Host}
		if len(m.gpus) != 1 {
			args = append(args, "--ranks", "2")
		}
		if i > 0 {
			args = append(args, "--join", join[len(join)-1])
		} else {
			join = append(join, at)
		}
		w := &worker{Machine: m, dir: dir, args: append(args, flags...)}
		w.start(t)
		workers = append(workers, w)
	}
	return join, workers
}

// A worker runs on a machine that is installed in dir.
type worker struct {
	*Machine
	dir  string
	args []string
	stop func() // the end of the test calls it too
}

func (w *worker) start(t *testing.T) {
	t.Helper()
	cmd := Command(w.dir, w.Machine, w.args...)
	cmd.Dir = w.dir
	var errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &errs, &errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop := sync.OnceFunc(func() {
		cmd.Process.Signal(os.Interrupt)
		end := time.AfterFunc(20*time.Second, func() { cmd.Process.Kill() })
		cmd.Wait() // the exit status does not matter
		end.Stop()
	})
	w.stop = stop
	t.Cleanup(func() {
		if stop(); t.Failed() {
			t.Logf("worker of %s: %s", w.Host, &errs)
		}
	})
}

// beforeTimeout returns a context that ends shortly before the test binary times out. A command that hangs then fails
// its test with its output, and the workers are stopped.
func beforeTimeout(t *testing.T) context.Context {
	deadline, ok := t.Deadline()
	if !ok {
		return t.Context()
	}
	ctx, cancel := context.WithDeadline(t.Context(), deadline.Add(-30*time.Second))
	t.Cleanup(cancel)
	return ctx
}

// outside runs busbw in dir on the real host, not on a fake machine.
func outside(t *testing.T, dir string, args ...string) (code int, out, errs string) {
	t.Helper()
	return outsideWith(t, dir, nil, args...)
}

// outsideWith is like outside, with extra environment variables.
func outsideWith(t *testing.T, dir string, env []string, args ...string) (code int, out, errs string) {
	t.Helper()
	cmd := exec.CommandContext(beforeTimeout(t), built+"/busbw", args...)
	cmd.Dir, cmd.Env = dir, append([]string{"PATH=" + os.Getenv("PATH"), "NO_COLOR=1", "HOME=" + dir}, env...)
	var o, e bytes.Buffer
	cmd.Stdout, cmd.Stderr = &o, &e
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), o.String(), e.String()
}
