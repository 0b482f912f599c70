// Package ibsimtest tests busbw on the live output of opensm and infiniband-diags, which run on a fabric that ibsim
// simulates. The tests need root and BUSBW_IBSIM=1: make test-ibsim.
package ibsimtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

const packages = "ibsim-utils libumad2sim0 opensm infiniband-diags"

// timeout bounds each wait. It only ends a test that hangs.
const timeout = time.Minute

// need returns the library that redirects libibumad to ibsim. It skips the test unless BUSBW_IBSIM is set.
func need(t *testing.T) (library string) {
	t.Helper()
	if os.Getenv("BUSBW_IBSIM") == "" {
		t.Skip("set BUSBW_IBSIM=1 to simulate an InfiniBand fabric")
	}
	// If the library failed to load, opensm would reconfigure the real subnet. A network namespace does not prevent that.
	if _, err := os.Stat("/dev/infiniband"); err == nil {
		t.Skip("this machine has RDMA devices")
	}
	for _, pattern := range []string{"/usr/lib/umad2sim/libumad2sim.so", "/usr/lib/*/umad2sim/libumad2sim.so"} {
		if found, _ := filepath.Glob(pattern); len(found) > 0 { // the patterns are valid
			return found[0]
		}
	}
	t.Fatalf("libumad2sim.so is missing: apt-get install %s", packages)
	return ""
}

// simulator is a running ibsim. Its sockets are abstract, so its network namespace hides them from all other programs.
type simulator struct {
	t       *testing.T
	dir     string
	library string
	console io.Writer
	marks   int
	pid     int // of ibsim
}

// startSimulator moves the test's thread to a new network namespace, and starts ibsim there. The thread is never
// unlocked, so it ends with the test. All methods must be called from the test's goroutine.
func startSimulator(t *testing.T, library string, f fabric) *simulator {
	t.Helper()
	runtime.LockOSThread()
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Fatalf("creating a network namespace needs root: %v", err)
	}
	s := &simulator{t: t, dir: t.TempDir(), library: library}
	cmd := exec.Command("stdbuf", "-oL", "ibsim", "-s", s.save("net", f.netFile()))
	console, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	s.console = console
	s.start(cmd, "ibsim.log")
	s.pid = cmd.Process.Pid
	s.sync()
	return s
}

// start runs a program until the test ends.
func (s *simulator) start(cmd *exec.Cmd, logName string) {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.dir, logName))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		s.t.Fatalf("%v: apt-get install %s", err, packages)
	}
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // reports the signal
	})
}

// await waits until a log contains text.
func (s *simulator) await(logName, text string) {
	s.t.Helper()
	var log []byte
	const pause = 20 * time.Millisecond
	for range timeout / pause {
		log, _ = os.ReadFile(filepath.Join(s.dir, logName)) // it may not exist yet
		if bytes.Contains(log, []byte(text)) {
			return
		}
		_ = syscall.Nanosleep(new(syscall.NsecToTimespec(pause.Nanoseconds())), nil) // time.Sleep would not wait on a simulated clock
	}
	s.t.Fatalf("%s lacks %q after %s:\n%s", logName, text, timeout, log[max(0, len(log)-2000):])
}

// command sends a line to ibsim's console.
func (s *simulator) command(format string, args ...any) {
	s.t.Helper()
	if _, err := fmt.Fprintf(s.console, format+"\n", args...); err != nil {
		s.t.Fatal(err)
	}
}

// sync waits until ibsim has executed all commands. It echoes comments.
func (s *simulator) sync() {
	s.t.Helper()
	s.marks++
	mark := fmt.Sprintf("# mark %d.", s.marks)
	s.command("%s", mark)
	s.await("ibsim.log", mark)
}

func (s *simulator) setCounter(p port, counter string, value int) {
	s.t.Helper()
	s.command("PerformanceSet %q[%d] PortCounters.%s=%d", p.device.id(), p.number, counter, value)
	s.sync()
}

// The attributes whose queries a switch can drop.
const (
	nodeInfo     = 0x11 // of the discovery
	portCounters = 0x12
)

// drop makes a switch drop a share of the queries for an attribute.
func (s *simulator) drop(d device, attribute, percent int) {
	s.t.Helper()
	s.command("Error %q %d %d", d.id(), percent, attribute)
	s.sync()
}

// client returns a command that is attached to the simulated fabric.
func (s *simulator) client(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = s.dir // the library creates a fake sysfs here
	cmd.Env = []string{"LD_PRELOAD=" + s.library, "OSM_CACHE_DIR=" + s.dir, "OSM_TMP_DIR=" + s.dir}
	return cmd
}

// startSubnetManager returns when opensm has configured the subnet. It keeps running, because ibqueryerrors queries it.
func (s *simulator) startSubnetManager() {
	s.t.Helper()
	const flushLog = "-d2"
	s.start(s.client(context.Background(), "opensm", flushLog, "-f", filepath.Join(s.dir, "opensm.log")), "opensm.out")
	s.await("opensm.log", "SUBNET UP")
}

// run returns the output of a tool of infiniband-diags.
func (s *simulator) run(command string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	var stderr strings.Builder
	try := func() ([]byte, error) {
		cmd := s.client(ctx, strings.Fields(command)...)
		cmd.Stderr = &stderr
		return cmd.Output()
	}
	out, err := try()
	var exit *exec.ExitError
	// On ibsim and a busy machine, about one in 25 runs of ibqueryerrors 44 ends with SIGSEGV.
	for repeats := 0; repeats < 3 && errors.As(err, &exit) && !exit.Exited(); repeats++ {
		s.t.Logf("%s: %v; it is repeated", command, err)
		out, err = try()
	}
	foundErrors := errors.As(err, &exit) && exit.ExitCode() == 1 && strings.HasPrefix(command, "ibqueryerrors")
	if err != nil && !foundErrors || len(out) == 0 {
		s.t.Fatalf("%s: %v\n%s", command, err, stderr.String())
	}
	// Every simulated port claims to support 12 lanes, which no HDR device does. This is the only edit.
	return strings.ReplaceAll(string(out), "Could be 12X ", "")
}

// save writes a file and returns its path.
func (s *simulator) save(name, text string) string {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	return path
}
