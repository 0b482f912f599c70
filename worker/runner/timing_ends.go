package runner

import (
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
)

// stampInterval is the number of iterations between two of the stamps that keep timeEnds within maxQueued. A stamp
// delays the stream by about 2.5 µs, so they are as rare as that bound allows without letting the GPU run out of work.
const stampInterval = maxQueued / 2

// timeEnds times a batch on NCCL as nccl-tests does (src/common.cu, BenchTime): by the host's clock, from the barrier
// before the first call until the stream is idle.
func (k *rank) timeEnds(c *activeCase, b launch.BatchBody, abort *transport.Abort) error {
	if err := k.gpuCtx.ReserveStamps(2); err != nil {
		return k.gpuError(abort, err)
	}
	if b.LeadIn { // the GPU has been idle since the last command
		if err := k.runIteration(c, abort, k.nextBuffers(), 1); err != nil {
			return err
		}
	}
	if err := k.barriers().Barrier(); err != nil {
		return err
	}
	start := k.hostClock()
	for i := range b.Iterations {
		if err := k.boundQueue(c, abort, i, b.Iterations); err != nil {
			return err
		}
		if err := k.queueIteration(c, abort, k.nextBuffers(), b.Aggregate); err != nil {
			return err
		}
	}
	queued := k.hostClock()
	if err := k.wait(c, abort); err != nil {
		return err
	}
	n := float64(b.Iterations * b.Aggregate)
	k.seconds[0], k.cpuSeconds = (k.hostClock()-start).Seconds()/n, (queued-start).Seconds()/n
	return nil
}

// boundQueue is called before iteration i of total, and keeps the rank at most maxQueued iterations ahead of its GPU.
// With a full queue it would block inside NCCL, where it notices neither an error nor the end of the run.
func (k *rank) boundQueue(c *activeCase, abort *transport.Abort, i, total int) error {
	if i == 0 || i%stampInterval != 0 {
		return nil
	}
	stamp := i / stampInterval
	if isAwaited := i+stampInterval < total; isAwaited {
		if err := k.gpuCtx.Stamp(stamp); err != nil {
			return k.gpuError(abort, err)
		}
	}
	if stamp == 1 {
		return nil
	}
	if err := k.awaitStamp(c, abort, stamp-1); err != nil {
		return err
	}
	k.finished.Store(k.arrived.Load() - stampInterval) // so that a slow batch is not taken for a hang
	return nil
}
