package nodetest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
)

// built is the directory of the program and the fake libraries, which are built once.
var built string

// plentyMiB is enough available memory for busbw to size its buffers as on a real node.
const plentyMiB = 1 << 20

// tmpfsVariable tells the test binary that it has its own mount namespace, and where to mount a tmpfs.
const tmpfsVariable = "BUSBW_TMPFS"

// These tests are slow and need root, so only make test-nodes runs them.
func TestMain(m *testing.M) {
	Enter()
	skiptest.NeverCache()
	if os.Getenv("BUSBW_NODES") == "" {
		skiptest.AllBut(m, "TestHooksMatchTheSources", "make test-nodes runs the tests on fake machines")
	}
	hosttest.Isolate(m, hosttest.Machine)
	var code int
	var err error
	if dir := os.Getenv(tmpfsVariable); dir == "" {
		code, err = rerunInMountNamespace()
	} else {
		code, err = runOnTmpfs(m, dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// rerunInMountNamespace runs the test binary again in a mount namespace, so that its tmpfs cannot outlive it.
func rerunInMountNamespace() (code int, err error) {
	dir, err := os.MkdirTemp("", "busbw-nodes-")
	if err != nil {
		return 0, err
	}
	defer os.Remove(dir)
	runtime.LockOSThread() // Pdeathsig follows the parent thread
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env = append(os.Environ(), tmpfsVariable+"="+dir)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, fmt.Errorf("create a mount namespace, which needs root: %w", err)
	}
	return cmd.ProcessState.ExitCode(), nil
}

// runOnTmpfs runs the tests with their temporary files in memory. Each machine has thousands of files, which take
// twice as long to create and remove on a disk.
func runOnTmpfs(m *testing.M, dir string) (code int, err error) {
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		return 0, fmt.Errorf("mount a tmpfs on %s: %w", dir, err)
	}
	if err := os.Setenv("TMPDIR", dir); err != nil {
		return 0, err
	}
	built = os.Getenv("BUSBW_BUILT") // reuses an earlier build
	if built == "" {
		if built, err = os.MkdirTemp("", "built-"); err != nil {
			return 0, err
		}
		if err := Build("../..", built); err != nil {
			return 0, err
		}
	}
	return m.Run(), nil
}

// run runs busbw on a machine.
func run(t *testing.T, m *Machine, args ...string) (code int, out, errs string) {
	t.Helper()
	return runIn(t, install(t, m), m, args...)
}

// install writes a machine to a temporary directory, which it returns.
func install(t *testing.T, m *Machine) string {
	t.Helper()
	dir := t.TempDir()
	gputest.Watch(t, dir+"/lib")
	if err := m.Write(dir, built); err != nil {
		t.Fatal(err)
	}
	return dir
}

// runIn runs busbw on the machine that is installed in dir.
func runIn(t *testing.T, dir string, m *Machine, args ...string) (code int, out, errs string) {
	t.Helper()
	cmd := Command(dir, m, append([]string{built + "/busbw"}, args...)...)
	cmd.Dir = dir
	var o, e bytes.Buffer
	cmd.Stdout, cmd.Stderr = &o, &e
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), o.String(), e.String()
}

// problems returns the warnings and failures in the JSON output of busbw check.
func problems(t *testing.T, out string) (bad []record.Finding) {
	t.Helper()
	var r struct{ Findings []record.Finding }
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, f := range r.Findings {
		if f.Verdict == record.Warn || f.Verdict == record.Fail {
			bad = append(bad, f)
		}
	}
	return bad
}

func platform(name string) *Platform {
	for _, p := range slices.Concat(Platforms(), FieldPlatforms(), SmallPlatforms()) {
		if p.Name == name {
			return p
		}
	}
	panic("no platform " + name)
}

// A healthy machine passes without warnings or anomalies.
func TestHealthy(t *testing.T) {
	for _, p := range append(Platforms(), FieldPlatforms()...) {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			m := New(p, 1)
			dir := install(t, m)
			code, out, errs := runIn(t, dir, m, "check", "--format", "json")
			if code != 0 {
				t.Errorf("check: exit %d %s", code, errs)
			}
			for _, f := range problems(t, out) {
				t.Errorf("%+v", f)
			}
			if code, out, errs := runIn(t, dir, m, "topo"); code != 0 || strings.Contains(out, "anomalies:") {
				t.Errorf("topo: exit %d %s\n%s", code, errs, out)
			}
		})
	}
}
