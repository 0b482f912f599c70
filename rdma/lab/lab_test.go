// Package lab tests RDMA on emulated machines with Soft-RoCE devices (see run.sh). The tests take minutes, so they
// need BUSBW_LAB=1: make test-rdma.
package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
)

// need skips the test if the laboratory cannot run here. In CI it fails instead.
func need(t *testing.T) {
	t.Helper()
	switch {
	case os.Getenv("BUSBW_LAB") == "":
		t.Skip("set BUSBW_LAB=1 to boot emulated machines")
	case runtime.GOARCH != "amd64" || runtime.GOOS != "linux":
		t.Skip("the laboratory emulates x86-64 machines with this machine's own programs: linux/amd64 only")
	}
	missing, err := exec.Command("./run.sh", "--missing").Output()
	if err != nil {
		t.Fatal(err)
	}
	if len(missing) > 0 {
		skiptest.Missing(t, "not installed here (rdma/lab/run.sh --install): %s", strings.Join(strings.Fields(string(missing)), " "))
	}
}

// built is the directory of the programs that run on the machines. TestMain creates and removes it.
var built string

func TestMain(m *testing.M) {
	hosttest.Isolate(m, hosttest.Machine)
	skiptest.NeverCache()
	var err error
	if built, err = os.MkdirTemp("", "busbw-lab"); err != nil {
		panic(err)
	}
	rc := m.Run()
	os.RemoveAll(built)
	os.Exit(rc)
}

// binaries builds, once for all tests, busbw, the node program, and the tests of
// package rdma.
var binaries = sync.OnceValue(func() error {
	for _, args := range [][]string{
		{"test", "-c", "-o", filepath.Join(built, "rdma.test"), "busbw/rdma"}, {"build", "-o", filepath.Join(built, "node"), "busbw/rdma/lab/node"},
		{"build", "-tags=quicklimits", "-ldflags", "-s -w", "-o", filepath.Join(built, "busbw"), "busbw/cmd/busbw"},
	} {
		cmd := exec.Command("go", args...)
		cmd.Env = append(os.Environ(), "CGO_ENABLED=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, out)
		}
	}
	return nil
})

// with makes a directory with some of the binaries.
func with(t *testing.T, names ...string) string {
	t.Helper()
	if err := binaries(); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range names {
		if err := os.Link(filepath.Join(built, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// fastKernel has options that save a sixth of the time. With norandmaps, QEMU can reuse translated code in each new
// process. The others turn off hardening and self-tests.
const fastKernel = "norandmaps init_on_alloc=0 randomize_kstack_offset=off hardened_usercopy=off cryptomgr.notests audit=0 lsm=capability nowatchdog"

// boot runs a command on each of n machines. It returns their output, and whether all commands succeeded.
func boot(t *testing.T, n int, dir string, env []string, commands ...string) (said []string, ok bool) {
	t.Helper()
	cmd := exec.Command("./run.sh", append([]string{strconv.Itoa(n), dir}, commands...)...)
	// a limit for hangs: a busy host slows the machines many times over
	cmd.Env = append(append(os.Environ(), "TIMEOUT=300", "APPEND="+fastKernel), env...)
	out, err := cmd.CombinedOutput()
	said = strings.Split(string(out), "--- node ")
	if len(said) != n+1 {
		t.Fatalf("%v\n%s", err, out)
	}
	return said[1:], err == nil
}

// The layouts of verbs.h are those of the real header.
func TestLayouts(t *testing.T) {
	need(t)
	if out, err := exec.Command("cc", "-c", "-DBUSBW_HEADER_REQUIRED", "-o", "/dev/null", "../verbs_check.c").CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// All tests of package rdma pass on a machine with an RDMA device. Only those on the fake libibverbs, which need a
// compiler, are skipped. The link suite runs with up to four ranks, and fewer in large cases. busbw check passes;
// after the interface is taken down, it fails the port.
func TestOneMachine(t *testing.T) {
	need(t)
	said, ok := boot(t, 1, with(t, "rdma.test", "busbw"), []string{"MEM=1024", "TIMEOUT=600"},
		"export BUSBW_TEST_ISOLATION=off; "+ // the tests are to use the emulated machine's device
			"./rdma.test -test.v -test.skip 'Conformance|OpenNeedsRC|OnFakeVerbs|UnlikeDevices|Budget|HasDataDirect|EventSeverity' -test.timeout "+
			"250s && ./rdma.test -test.v -test.short -test.run Conformance -test.timeout 480s && "+
			"./busbw check --all && echo WELL $?; ip link set eth0 down; sleep 1; ./busbw check; echo DOWN $?")
	for _, want := range []string{"--- PASS: TestLinkExchange", "--- PASS: TestConformance", "16 MiB of host memory register", "WELL 0", "DOWN 3", "findings    rxe0 port 1: DOWN"} {
		if !ok || !strings.Contains(said[0], want) {
			t.Errorf("no %q", want)
		}
	}
	if strings.Contains(said[0], "--- SKIP") || regexp.MustCompile(`unknown[^\n]{0,8} rdma-`).MatchString(said[0]) {
		t.Error("something was skipped or could not be told")
	}
	if t.Failed() {
		t.Logf("the machine said:\n%s", said[0])
	}
}

// Every operation and algorithm passes validation between machines with two ranks each. Then each link fault ends
// the run in time, with a message that names the cause.
func TestMachines(t *testing.T) {
	need(t)
	const all = "NCCL_IB_TC=41 NCCL_IB_QPS_PER_CONNECTION=2 ./node -id $LAB_id -nodes 2 -ranks 2 collectives; "
	const hold = "./node -id $LAB_id -nodes 2 -limit 60s hold"
	const began = "rm -f h; " + hold + " > h & until grep -qE 'HOLDING|FAILED' h; do usleep 200000; done; sleep 1; "
	one, two := all, all
	faults := []struct {
		name, one, two string // commands of the machines
		want           string // of machine 1, besides FAILED; several are alternatives
	}{
		{"wrong GID", "NCCL_IB_GID_INDEX=0 " + hold, hold, "one is IPv4, the other IPv6"},
		{"empty GID row", "NCCL_IB_GID_INDEX=9 " + hold, hold, "no GID at index 9 (NCCL_IB_GID_INDEX)"},
		{"P_Key beyond the table", "NCCL_IB_PKEY=99 " + hold, hold, "NCCL_IB_PKEY=99 is an index into a table"},
		{"queue pairs differ", "NCCL_IB_QPS_PER_CONNECTION=3 " + hold, hold, "NCCL_IB_QPS_PER_CONNECTION differs"},
		{"no such device", "NCCL_IB_HCA=mlx5 ./node -id 1 hold", "true", "no RDMA port to use: [rxe0:1: not in NCCL_IB_HCA]"},
		{"killed peer", hold, began + "kill -9 $!", "no sign of life|transport retry counter exceeded|remote operation error"},
		{"link down", hold, began + "ip link set eth0 down; until grep FAILED h; do sleep 1; done", "no sign of life|transport retry counter exceeded"},
		{"port down", "ip link set eth0 down; ./node -id 1 hold", "true", "no RDMA port to use: [rxe0:1: down, disabled: no cable"},
	}
	for _, f := range faults {
		one += "echo FAULT " + f.name + "; " + f.one + "; "
		two += f.two + "; "
	}
	said, _ := boot(t, 2, with(t, "node"), nil, one, two)
	for i, s := range said {
		if !strings.Contains(s, "207 cases on 4 ranks, 0 wrong") || !strings.Contains(s, "traffic class 41") {
			t.Errorf("machine %d: not every collective was right over queue pairs with the settings", i+1)
		}
	}
	for _, f := range faults {
		_, part, _ := strings.Cut(said[0], "FAULT "+f.name)
		part, _, _ = strings.Cut(part, "FAULT ")
		_, failed, _ := strings.Cut(part, "FAILED:")
		found := false
		for w := range strings.SplitSeq(f.want, "|") {
			found = found || strings.Contains(failed, w)
		}
		if !found {
			t.Errorf("%s: no %q", f.name, f.want)
		}
	}
	if t.Failed() {
		t.Logf("the machines said:\n%s", strings.Join(said, "\n"))
	}
}
