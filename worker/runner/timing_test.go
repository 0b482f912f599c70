package runner

import (
	"math"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/schedule"
	"busbw/collectives/waits"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// Processes agree on a start time by this clock, so it must equal the kernel's, including its epoch.
func TestMachineClock(t *testing.T) {
	var at unix.Timespec
	before := machineClock()
	err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &at)
	if now, after := time.Duration(at.Nano()), machineClock(); err != nil || now < before || now > after {
		t.Errorf("CLOCK_MONOTONIC is %v between %v and %v: %v", now, before, after, err)
	}
}

func TestDelaysCount(t *testing.T) {
	for _, c := range []struct{ now, late, want time.Duration }{{1060, 0, 1060}, {1060, 10, 1000},
		{1000 + startTolerance, 0, 1000}, {time.Second, 0, 1000}} {
		if got := timedFrom(1000, c.now, c.late); got != c.want {
			t.Errorf("start at 1µs, goes on at %v, told %v late: timed from %v, want %v", c.now, c.late, got, c.want)
		}
	}
}

func TestHasEnoughCPUs(t *testing.T) {
	r := &runner{hub: new(collectives.Hub), machines: []string{"a", "b", "a"}}
	r.spec.Nodes = []launch.Node{{Ranks: 2}, {Ranks: 8}, {Ranks: 2}}
	if !r.hasEnoughCPUs(4) || r.hasEnoughCPUs(3) {
		t.Errorf("4 ranks on this machine: 4 CPUs are enough %t, 3 are %t", r.hasEnoughCPUs(4), r.hasEnoughCPUs(3))
	}
}

// loneRank prepares a case of one rank, whose barriers are those of others.
func loneRank(t *testing.T, others *pastBarriers, onGPU bool) (*runner, *rank) {
	r := secondNode(t, 1, onGPU)
	replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{2}))
	r.ranks[0].parent = others.serveUntilCleanup(t)
	return r, r.ranks[0]
}

// Each batch has two iterations of three collectives, whose root is 5.
func TestBarriersOfEachMode(t *testing.T) {
	others := &pastBarriers{hours: []int{0}}
	r, k := loneRank(t, others, false)
	k.slots.count = 7
	must(t, k.slots.allocate(false, nil))
	for name, c := range map[string]struct {
		mode  string
		op    schedule.Op
		call  string
		calls int
	}{
		"pipelined: one before the batch": {record.Pipelined, schedule.Broadcast, "barrier -1", 1},
		"blocking: one before the batch":  {record.Blocking, schedule.AllReduce, "barrier -1", 1},
		"a start per iteration":           {record.Barrier, schedule.Reduce, "start -1", 2},
		"a broadcast starts at its root":  {record.Barrier, schedule.Broadcast, "start 5", 2},
		"timed: one per collective":       {record.BarrierTimed, schedule.Scatter, "barrier 5", 6},
	} {
		r.active.Op, r.active.Root, others.calls, k.next = c.op, 5, nil, 0
		runs, began := k.exec.Progress().Runs, machineClock()
		must(t, k.run(r.active, launch.BatchBody{Mode: c.mode, Iterations: 2, Aggregate: 3}, r.abort))
		if took := (machineClock() - began).Seconds(); slices.Min(k.seconds) <= 0 || 3*(k.seconds[0]+k.seconds[1]) > took {
			t.Errorf("%s: samples of %g in %g s", name, k.seconds, took)
		}
		expectKnown(t, name, others.calls, slices.Repeat([]string{c.call}, c.calls))
		expectKnown(t, name+": collectives, slots and starts",
			[]int{int(k.exec.Progress().Runs - runs), k.next, len(k.starts)}, []int{6, 6, 0})
		if math.Abs(2*k.cpuSeconds-k.seconds[0]-k.seconds[1]) > 1e-12 {
			t.Errorf("%s: CPU time %g, want the mean of %g", name, k.cpuSeconds, k.seconds)
		}
	}
}

func TestStartsAreOnTheClockOfTheFirstRank(t *testing.T) {
	others := &pastBarriers{hours: []int{5}}
	r, k := loneRank(t, others, false)
	for name, c := range map[string]struct {
		multiMachine           bool
		offset, wantOffset     float64
		iterations, wantStarts int
	}{
		"one machine has one clock":    {false, 7200, 0, 3, 3},
		"several machines":             {true, 7200, 7200, 3, 3},
		"not the first of its process": {true, 0, 0, 3, 0},
		"at most 256":                  {false, 0, 0, 257, 256},
	} {
		k.multiMachine, others.offset = c.multiMachine, c.offset
		earliest := machineClock().Seconds() + c.wantOffset
		must(t, k.run(r.active,
			launch.BatchBody{Mode: record.Blocking, Iterations: c.iterations, Aggregate: 1, Starts: true}, r.abort))
		latest := machineClock().Seconds() + c.wantOffset
		expectKnown(t, name, len(k.starts), c.wantStarts)
		for i, s := range k.starts {
			followsAtOnce := i == 0 || math.Abs(s-k.starts[i-1]-k.seconds[i-1]) < 5e-8
			if s < earliest || s > latest || !followsAtOnce {
				t.Fatalf("%s: start %d is %f, in a batch from %f to %f", name, i, s, earliest, latest)
			}
		}
	}
	k.multiMachine, others.offset = true, 0
	must(t, k.run(r.active, launch.BatchBody{Mode: record.Barrier, Iterations: 1, Aggregate: 1, Starts: true}, r.abort))
	expectKnown(t, "an agreed start needs no offset", wholeHours(k.starts...), []int{5})
}

func TestToleranceOfAStart(t *testing.T) {
	expectKnown(t, "noticed within 250 ns", timedFrom(1000, 1249, 0), 1249)
	expectKnown(t, "noticed later", timedFrom(1000, 1250, 0), 1000)
	expectKnown(t, "told late", timedFrom(1000, 1001, 1), 1000)
}

// Choosing the buffers lies between two timed barriers, and belongs to neither iteration.
func TestTimedBarrierStartsItsOwnClock(t *testing.T) {
	r, k := loneRank(t, &pastBarriers{}, false)
	k.parent, k.waits = nil, new(waits.Meter) // the meter of an earlier case
	must(t, k.run(r.active, launch.BatchBody{Mode: record.BarrierTimed, Iterations: 256, Aggregate: 1, Starts: true}, r.abort))
	untimed := k.starts[255] - k.starts[0]
	for _, s := range k.seconds[:255] {
		untimed -= s
	}
	if untimed < 255e-9 { // reading the clock takes more than 1 ns
		t.Errorf("%g s between the iterations", untimed)
	}
	expectKnown(t, "meter in host memory", k.waits, nil)
}
