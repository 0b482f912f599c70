// Package clitest builds the busbw program and runs it for tests.
package clitest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
)

// binaryVariable holds the program's path, so that tests that run themselves again do not rebuild it.
const binaryVariable = "BUSBW_TEST_BINARY"

// QuickLimits is a build flag that saves time in each measurement: the limits of the host are measured only roughly.
const QuickLimits = "-tags=quicklimits"

// Main builds the program with buildFlags, runs the tests isolated from this machine, and returns their exit code.
// If BUSBW_TEST_BINARY is set, that program is tested instead.
func Main(m *testing.M, buildFlags ...string) int {
	hosttest.Isolate(m, hosttest.Machine)
	skiptest.NeverCache()
	os.Setenv("LC_ALL", "C.UTF-8") // in other locales, busbw prints ASCII instead of arrows and lines
	if Binary() != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "busbw-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "busbw")
	build := exec.Command("go", slices.Concat([]string{"build", "-ldflags=-w", "-o", path}, buildFlags, []string{"busbw/cmd/busbw"})...)
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build busbw: %v\n%s", err, out)
		return 1
	}
	os.Setenv(binaryVariable, path)
	return m.Run()
}

// Binary returns the path of the program under test.
func Binary() string { return os.Getenv(binaryVariable) }

// Command prepares busbw to run in an empty directory. It is killed after 8 minutes, before go test times out.
func Command(t *testing.T, args ...string) (cmd *exec.Cmd, stdout, stderr *bytes.Buffer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	return command(ctx, t, args)
}

// Service is like Command, for a process that must last as long as the test, such as a worker.
func Service(t *testing.T, args ...string) (cmd *exec.Cmd, stdout, stderr *bytes.Buffer) {
	t.Helper()
	return command(t.Context(), t, args)
}

func command(ctx context.Context, t *testing.T, args []string) (cmd *exec.Cmd, stdout, stderr *bytes.Buffer) {
	t.Helper()
	cmd = exec.CommandContext(ctx, Binary(), args...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "NO_COLOR=1")
	stdout, stderr = &bytes.Buffer{}, &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = 5 * time.Second
	return cmd, stdout, stderr
}

// Run runs busbw in an empty directory, and returns its output and exit code.
func Run(t *testing.T, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	cmd, out, errs := Command(t, args...)
	status = ExitCode(cmd.Run())
	return out.String(), errs.String(), status
}

// ExitCode converts the error of a command to its exit code, or to -1 if it has none.
func ExitCode(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err != nil {
		return -1
	}
	return 0
}

// Results reads the only results file of a command that ran in dir.
func Results(t *testing.T, dir string) []record.Result {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "results", "*"))
	if len(files) != 1 {
		t.Fatalf("%d results files, want one", len(files))
	}
	all, warnings, err := store.ReadFile(files[0])
	if err != nil || len(warnings) > 0 {
		t.Fatalf("%s: %v, warnings %q", files[0], err, warnings)
	}
	return all
}

// StartWorkers starts a cluster of n workers on loopback. It returns the flags that join it, and each worker's log.
func StartWorkers(t *testing.T, n int, flags ...string) (join []string, logs []*launch.Tail) {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	join = []string{"--secret-file", key, "--bind", "127.0.0.1:0"}
	for i := range n {
		log := &launch.Tail{}
		args := append([]string{"worker", "--ranks", "1", "--name", fmt.Sprintf("w%d", i)}, join...)
		cmd, _, _ := Command(t, append(args, flags...)...)
		cmd.Stdout, cmd.Stderr = log, log
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
			if t.Failed() {
				t.Logf("worker %d: %s", i, log)
			}
		})
		WaitForLog(t, log, ", gossip ")
		if i == 0 {
			_, address, _ := strings.Cut(log.String(), ", gossip ")
			address, _, _ = strings.Cut(address, "\n")
			join = append(join, "--join", address)
		}
		logs = append(logs, log)
	}
	return join, logs
}

// WaitForLog waits until log contains text.
func WaitForLog(t *testing.T, log *launch.Tail, text string) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !strings.Contains(log.String(), text) {
		if time.Now().After(deadline) {
			t.Fatalf("no %q in\n%s", text, log)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// WriteFile writes text and a newline to a file, and creates its directory.
func WriteFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// WriteLaunches writes a results file of n launches of two sizes, whose times vary by 1 % around mean seconds.
func WriteLaunches(t *testing.T, path, run string, n int, mean float64, change func(*record.Result)) {
	t.Helper()
	r := rand.New(rand.NewPCG(1, uint64(n)))
	w, err := store.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	for l := range n {
		for _, bytes := range []int64{1 << 10, 1 << 20} {
			res := record.Result{Format: record.Format, Time: time.Now(), Run: run, Launch: l,
				Op: "all_reduce", Algorithm: "ring", Engine: "native", Scope: "global",
				Dtype: "float", Redop: "sum", Ranks: 4, Nodes: 2, Groups: 1, Bytes: bytes, Seconds: []float64{mean * (1 + 0.01*r.NormFloat64())}, Wrong: new(int64(0))}
			if change != nil {
				change(&res)
			}
			if err := w.Write(res); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}
