package runner

import (
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// turn is how long a rank's thread asks to run at a time, the least that Linux grants.
const turn = 100 * time.Microsecond

// takeShortTurns has the scheduler give this thread its share of a processor in many
// short turns. In the usual ones, of 3 ms, each message can wait so long for whatever
// else runs there. Linux before 6.12 ignores it.
func takeShortTurns() { reschedule(0, func(a *unix.SchedAttr) { a.Runtime = uint64(turn) }) }

// calmMonitor keeps Go's monitor thread from interrupting ranks. After each command it wakes every 70 µs,
// for some milliseconds. Where no processor is free, each waking takes one from a rank for 15 µs.
// A thread of SCHED_BATCH waits for the end of a turn instead (sched(7)).
func calmMonitor() {
	if thread := monitorThread(); thread != 0 {
		reschedule(thread, func(a *unix.SchedAttr) { a.Policy = unix.SCHED_BATCH })
	}
}

// monitorThread is the first thread that Go's runtime starts; 0 without /proc. Linux lists threads by age.
func monitorThread() int {
	dir, err := os.Open("/proc/self/task")
	if err != nil {
		return 0
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(2)                              // not os.ReadDir, which sorts
	if len(names) < 2 || names[0] != strconv.Itoa(os.Getpid()) { // else it counts in another PID namespace
		return 0
	}
	thread, _ := strconv.Atoi(names[1]) // 0 if it is no number
	return thread
}

// reschedule changes how a thread is scheduled; 0 is the calling one.
func reschedule(thread int, change func(*unix.SchedAttr)) {
	a, err := unix.SchedGetAttr(thread, 0)
	if err != nil || a.Policy != unix.SCHED_NORMAL {
		return // somebody chose another way to be scheduled
	}
	change(a)
	_ = unix.SchedSetAttr(thread, a, 0) // it works without, only slower
}
