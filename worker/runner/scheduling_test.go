package runner

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives/host"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// The demoted thread is sysmon, which keeps waking while a rank spins, and ranks keep their policy. The test runs
// in a subprocess, whose threads no other test has changed.
func TestSysmonIsDemoted(t *testing.T) {
	if os.Getenv("BUSBW_TEST_MONITOR") == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "BUSBW_TEST_MONITOR=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	policy := func(thread int) uint32 {
		a, err := unix.SchedGetAttr(thread, 0)
		if err != nil {
			t.Errorf("thread %d: %v", thread, err)
			return 0
		}
		return a.Policy
	}
	r, given := &runner{spec: testSpec(nil, 2), abort: &transport.Abort{}, root: os.DirFS(t.TempDir())}, policy(0)
	if err := r.start(); err != nil {
		t.Fatal(err)
	}
	defer r.stop()
	inherit := func(*rank) error { // as if sysmon had started the rank's thread
		if unix.Gettid() != os.Getpid() { // one of the ranks may be on the main thread
			reschedule(0, unix.SCHED_NORMAL, func(a *unix.SchedAttr) { a.Policy = unix.SCHED_BATCH })
		}
		return nil
	}
	if err := r.onRanks(r.ranks, inherit); err != nil {
		t.Fatal(err)
	}
	demoteSysmon()
	monitor := threadIDs()[sysmonIndex]
	if given == unix.SCHED_NORMAL && policy(monitor) != unix.SCHED_BATCH {
		t.Errorf("thread %d has policy %d", monitor, policy(monitor))
	}
	err := r.onRanks(r.ranks, func(*rank) error {
		if policy(0) != given {
			return fmt.Errorf("the rank has policy %d, not %d", policy(0), given)
		}
		// Go's other threads wait in futex or epoll. Only sysmon calls nanosleep.
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			call, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/syscall", monitor))
			if err != nil || strings.HasPrefix(string(call), fmt.Sprint(unix.SYS_NANOSLEEP, " ")) {
				return err
			}
		}
		return fmt.Errorf("thread %d never sleeps as the monitor does", monitor)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestPinnedCPU(t *testing.T) {
	cpus, last := host.AllowedCPUs(), 1023
	for !cpus.IsSet(last) {
		last--
	}
	runOnCPUs(fmt.Sprint(last), func() {
		pinned := host.PinnedCPU()
		if host.Unpin(cpus); pinned != last || cpus.Count() > 1 && host.PinnedCPU() != -1 {
			t.Errorf("CPU %d while pinned to %d, and %d on any of %d", pinned, last, host.PinnedCPU(), cpus.Count())
		}
	})
}

func TestOnlyThreadsOfAPolicyAreRescheduled(t *testing.T) {
	runOnCPUs("", func() {
		own, err := unix.SchedGetAttr(0, 0)
		if err != nil {
			t.Error(err)
			return
		}
		for policy, want := range map[uint32]bool{own.Policy: true, unix.SCHED_DEADLINE: false} {
			changed := false
			reschedule(0, policy, func(*unix.SchedAttr) { changed = true })
			expectKnown(t, fmt.Sprint("policy ", policy), changed, want)
		}
	})
}

func TestThreadRunsOnTheListedCPU(t *testing.T) {
	cpus, last, got := host.AllowedCPUs(), 1023, -1
	for !cpus.IsSet(last) {
		last--
	}
	runOnCPUs(fmt.Sprint(last), func() { got = host.PinnedCPU() })
	expectKnown(t, "CPU", got, last)
}

func TestMeasurementsDemoteSysmon(t *testing.T) {
	if a, err := unix.SchedGetAttr(os.Getpid(), 0); err != nil || a.Policy != unix.SCHED_NORMAL {
		t.Skip("another scheduling policy")
	}
	r := unopenedNode(t, 1, 0)
	r.active = &activeCase{}
	for kind, body := range map[string]any{
		launch.KindBatch:       launch.BatchBody{Mode: record.Blocking, Iterations: 1, Aggregate: 1},
		launch.KindStreamStart: launch.StreamTest{},
	} {
		threads := threadIDs()
		reschedule(threads[1], unix.SCHED_BATCH, func(a *unix.SchedAttr) { a.Policy = unix.SCHED_NORMAL })
		replyTo[struct{}](t, r, kind, body)
		a, err := unix.SchedGetAttr(threads[1], 0)
		must(t, err)
		expectKnown(t, kind, a.Policy, unix.SCHED_BATCH)
	}
}
