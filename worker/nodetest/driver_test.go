package nodetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// withoutPersistence returns a machine without persistence mode, whose driver has the given files of driver_state.h.
func withoutPersistence(n int, files ...string) *Machine {
	m := New(platform("hgx-h100"), n)
	m.WithoutNCCL, m.NVML = true, append(m.NVML, "persistence=0", "replays=0")
	for _, name := range append(files, "forgets") {
		m.Put("lib/driver/"+name, "")
	}
	m.Put("lib/driver/"+m.Host, "")
	return m
}

// driverDir returns the directory of the driver's state on an installed machine.
func driverDir(t *testing.T, m *Machine) string {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(filepath.Dir(t.TempDir()), "*/lib/driver", m.Host))
	if len(found) != 1 {
		t.Fatalf("the machine is installed in %q", found)
	}
	return filepath.Dir(found[0])
}

// driverClients returns the processes that have the driver open. Any of them would block a GPU reset.
func driverClients(dir string) (pids []int) {
	files, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); target == dir+"/clients" {
			pid, _ := strconv.Atoi(strings.Split(file, "/")[2])
			pids = append(pids, pid)
		}
	}
	return slices.Compact(pids)
}

func awaitTrue(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !isTrue(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited a minute until %s", what)
		}
	}
}

func awaitClosed(t *testing.T, dir string) {
	t.Helper()
	awaitTrue(t, "the driver is closed", func() bool { return len(driverClients(dir)) == 0 })
}

func fileSize(file string) int {
	text, _ := os.ReadFile(file)
	return len(text)
}

// verdictsOf returns the node and verdict of each finding with the id that is not a pass.
func verdictsOf(found []record.Finding, id string) (out []string) {
	for _, f := range found {
		if f.ID == id && f.Verdict != record.Pass {
			out = append(out, strings.TrimSpace(fmt.Sprint(f.Verdict, " ", f.Node)))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func acceptFlags(t *testing.T, dir string, ms ...*Machine) []string {
	writeProfile(t, dir, ms[0].Profile, limitsWithoutNCCL())
	return append(strings.Fields("--nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --watch 10ms --engine native"), start(t, ms...)...)
}

func TestNVLinkErrorsWithoutPersistenceMode(t *testing.T) {
	dir, quiet, noisy := t.TempDir(), withoutPersistence(1), withoutPersistence(2, "noisy")
	flags := acceptFlags(t, dir, quiet, noisy)
	state := driverDir(t, quiet)
	a := runAccept(t, dir, flags)
	if got := verdictsOf(a.findings, findingid.GPUNVLinkErrors); a.code != 3 || !slices.Equal(got, []string{"fail " + noisy.Host}) {
		t.Errorf("exit %d, %q\n%s", a.code, got, a.output)
	}
	if got := verdictsOf(a.findings, findingid.GPUProcesses); got != nil {
		t.Errorf("busbw counts as another job: %q", got)
	}
	if n := fileSize(state + "/starts"); n != 1 || strings.Contains(a.screen, "error counters of GPUs") {
		t.Errorf("the GPUs started %d times\n%s", n, a.screen)
	}
	awaitClosed(t, state)
}

// If the driver does not stay open, the node passes, and the report says what it does not know.
func TestCountersThatMayHaveRestarted(t *testing.T) {
	dir, kept, lost := t.TempDir(), withoutPersistence(1), withoutPersistence(2)
	flags := acceptFlags(t, dir, kept, lost)
	state, killed := driverDir(t, lost), make(chan struct{})
	go func() {
		defer close(killed)
		for fileSize(dir+"/out/results.jsonl.zst") == 0 && t.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		for _, pid := range driverClients(state) {
			if isHold(pid) {
				_ = syscall.Kill(pid, syscall.SIGKILL) // the findings show whether it worked
			}
		}
	}()
	a := runAccept(t, dir, flags)
	<-killed
	want := []string{"unknown " + lost.Host, "warn " + kept.Host, "warn " + lost.Host}
	_, unexamined, _ := strings.Cut(strings.Join(strings.Fields(a.screen), " "), "not examined:")
	got := verdictsOf(a.findings, findingid.GPUPersistence)
	if a.code != 0 || !slices.Equal(got, want) || !strings.Contains(unexamined, "error counters of GPUs on "+lost.Host) {
		t.Errorf("exit %d, %q\n%s", a.code, got, a.output)
	}
	if slices.ContainsFunc(a.findings, func(f record.Finding) bool { return f.Node == lost.Host && f.ID == findingid.GPUNVLinkErrors }) {
		t.Error("its NVLink counters have a verdict")
	}
}

// Nothing keeps the driver open after a process was killed, even if the driver hangs.
func TestTheDriverIsClosedAfterADeath(t *testing.T) {
	killOnceOpen := func(t *testing.T, cmd *exec.Cmd, state string) {
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = cmd.Wait() }() // it was killed
		defer cmd.Process.Kill()
		awaitTrue(t, "the driver is open", func() bool { return len(driverClients(state)) > 0 })
	}
	for _, command := range []string{"accept", "selftest", "check"} {
		t.Run("the coordinator of "+command, func(t *testing.T) {
			m := withoutPersistence(1)
			cmd := exec.Command(built+"/busbw", append([]string{command, "--nodes", "1"}, start(t, m)...)...)
			cmd.Dir = t.TempDir()
			state := driverDir(t, m)
			if command != "selftest" { // its runners would hang too
				if err := os.WriteFile(state+"/hangs", nil, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			killOnceOpen(t, cmd, state)
			awaitClosed(t, state)
		})
	}
	t.Run("the parent", func(t *testing.T) {
		m := withoutPersistence(1, "hangs")
		dir := install(t, m)
		killOnceOpen(t, Command(dir, m, built+"/busbw", "check"), dir+"/lib/driver")
		awaitClosed(t, dir+"/lib/driver")
	})
}

func TestEachCommandStartsTheGPUsOnce(t *testing.T) {
	m := withoutPersistence(1)
	join, state := start(t, m), driverDir(t, m)
	for _, command := range []string{"check --nodes 1 --watch 10ms", "selftest --nodes 1 -e 4K"} {
		before := fileSize(state + "/starts")
		_, out, errs := outside(t, t.TempDir(), append(strings.Fields(command), join...)...)
		if n := fileSize(state+"/starts") - before; n != 1 {
			t.Errorf("%s: %d starts\n%s%s", command, n, out, errs)
		}
		awaitClosed(t, state)
	}
}

// A watch holds the driver from before each test until its last reading, but not in between.
func TestAWatchLeavesTheDriverClosedBetweenTests(t *testing.T) {
	m, dir := withoutPersistence(1), t.TempDir()
	cmd := exec.Command(built+"/busbw", append(strings.Fields("watch --every 1h -b 64K"), start(t, m, withoutPersistence(2))...)...)
	cmd.Dir = dir
	state := driverDir(t, m)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Wait() }() // it was killed
	defer cmd.Process.Kill()
	awaitTrue(t, "the driver is held", func() bool { return slices.ContainsFunc(driverClients(state), isHold) })
	awaitClosed(t, state)
}

func isHold(pid int) bool {
	command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return strings.Contains(string(command), "--hold")
}

func TestTheProbeIsNotAnotherJob(t *testing.T) {
	join := start(t, withoutPersistence(1, "slow_context"))
	_, out, _ := outside(t, t.TempDir(), append(strings.Fields("check --nodes 1 --watch 0s --format json"), join...)...)
	if got := verdictsOf(problems(t, out), findingid.GPUProcesses); got != nil {
		t.Errorf("%q", got)
	}
}

func TestMomentaryStates(t *testing.T) {
	for setting, fails := range map[string]string{
		"3.first_throttle=8":   "",
		"3.throttle=8":         findingid.GPUThrottle,
		"3.first_throttle=72":  findingid.GPUThrottle, // with heat
		"3.first_throttle=136": findingid.GPUThrottle, // with the power brake
		"registration_ms=5000": "",
		"3.training_ms=5000":   "",
	} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			m := withoutPersistence(1)
			m.NVML = append(m.NVML, setting)
			dir := install(t, m)
			_, out, _ := runIn(t, dir, m, "check", "--format", "json", "--watch", "10ms")
			var got []string
			for _, f := range problems(t, out) {
				if f.ID != findingid.GPUPersistence {
					got = append(got, f.ID)
				}
			}
			starts := fileSize(dir + "/lib/driver/starts")
			if strings.Join(got, " ") != fails || starts != 1 || driverClients(dir+"/lib/driver") != nil {
				t.Errorf("%q after %d starts", got, starts)
			}
		})
	}
}
