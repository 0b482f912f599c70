package runner

import (
	"time"
	_ "unsafe" // for go:linkname

	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// machineClock reads CLOCK_MONOTONIC, which all processes of a machine share. Package time reads the same
// clock but hides its epoch, and unix.ClockGettime is a system call. Go keeps this symbol stable (go.dev/issue/67401).
//
//go:linkname machineClock runtime.nanotime
func machineClock() time.Duration

// startTolerance is how long a rank may take to notice the agreed start time: a few clock reads.
const startTolerance = 250 * time.Nanosecond

// timedFrom returns the start of an iteration for a rank that proceeds at now. The time to notice the start is not
// part of the collective, and would be a fifth of the shortest one. Any other delay counts.
func timedFrom(start, now, late time.Duration) time.Duration {
	if late == 0 && now-start < startTolerance {
		return now
	}
	return start
}

// run times a batch on the rank's thread. It allocates only before timing.
func (k *rank) run(c *activeCase, b launch.BatchBody, abort *transport.Abort) error {
	if err := k.recordGraphs(c); err != nil {
		return err
	}
	k.seconds, k.starts = make([]float64, b.Samples()), nil
	k.waits = nil
	if c.timesWaits() {
		k.waits = k.gpuCtx.Waits()
		k.waits.Reset(machineClock)
	}
	if c.onGPUs && b.Mode == record.Pipelined {
		return k.runQueued(c, b, abort)
	}
	offset := 0.0
	if b.Starts {
		var err error
		if offset, err = k.recordStarts(b); err != nil {
			return err
		}
	}
	if b.Mode == record.Pipelined || b.Mode == record.Blocking {
		if err := k.barriers().Barrier(); err != nil {
			return err
		}
	}
	first := -1
	if c.Op == schedule.Broadcast || c.Op == schedule.Scatter {
		first = c.Root // the others wait for the root's data
	}
	n := c.collectivesPerSample(b)
	each := 1 / float64(n)
	t1 := machineClock()
	for i := range k.seconds {
		t0, began, buffers := t1, 0.0, k.nextBuffers() // choosing buffers is not part of the collective
		switch b.Mode {
		case record.Barrier:
			start, late, err := k.barriers().StartTogether(first)
			if err != nil {
				return err
			}
			began = late.Seconds()
			t0 = timedFrom(start, machineClock(), late)
		case record.BarrierTimed:
			t0 = machineClock()
			for range n { // nccl-tests has one for each collective, all before the group is launched
				if err := k.barriers().BarrierFrom(first); err != nil {
					return err
				}
			}
		}
		k.waits.Start()
		if err := k.runIteration(c, abort, buffers, n); err != nil {
			return err
		}
		t1 = machineClock()
		k.waits.Stop(t1)
		if i < len(k.starts) {
			if b.Mode != record.Barrier {
				began = offset + t0.Seconds()
			}
			k.starts[i] = began
		}
		k.seconds[i] = (t1 - t0).Seconds() * each
	}
	k.cpuSeconds = 0 // the thread is busy until each iteration is complete
	for _, s := range k.seconds {
		k.cpuSeconds += s / float64(b.Iterations)
	}
	return nil
}

// timesWaits reports whether the ranks record what they wait for. NCCL waits inside its kernels.
func (c *activeCase) timesWaits() bool { return c.onGPUs && !c.nccl }

// collectivesPerSample returns the number of collectives that one sample of the batch covers.
func (c *activeCase) collectivesPerSample(b launch.BatchBody) int {
	if b.Replay {
		return c.captured * b.Aggregate
	}
	return b.Aggregate
}

// recordStarts makes the rank record its start times, and returns how far its clock is behind that of the group's
// first rank. With an agreed start no offset is needed. Otherwise, in a group that spans machines, only the group's
// first rank in this process records them.
func (k *rank) recordStarts(b launch.BatchBody) (offset float64, err error) {
	reported := true
	if k.multiMachine && b.Mode != record.Barrier {
		if offset, reported, err = k.barriers().ClockOffset(func() float64 { return machineClock().Seconds() }); err != nil {
			return 0, err
		}
	}
	if reported {
		k.starts = make([]float64, min(b.Iterations, maxStarts))
	}
	return offset, nil
}

// recordGraphs makes the native engine record and launch the CUDA graphs of all buffer sets, once per case. That takes
// far longer than a replay and waits for the GPU, so it must precede the timed iterations.
func (k *rank) recordGraphs(c *activeCase) error {
	if k.recorded || c.nccl || !k.exec.Replaying() {
		return nil
	}
	k.recorded = true
	for range c.graphSets { // a rank may have fewer sets, but all must run equally often
		if err := k.exec.Run(k.program, k.nextBuffers()); err != nil {
			return err
		}
	}
	return nil
}
