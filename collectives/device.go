package collectives

import (
	"errors"
	"fmt"
	"sync/atomic"
	"unsafe"

	"busbw/collectives/reduce"
	"busbw/collectives/waits"
)

// Device executes the tasks of a rank whose buffers are in device (GPU) memory. Work is queued, and the rank
// continues immediately.
//
// A step that is published as done may therefore still be queued. Other ranks' devices wait for its mark (an event)
// before they access the data. The mark is queued before the step is published, so a queue waits only for work that
// is already queued, and cannot deadlock.
type Device interface {
	// Pass queues dst[j] = src[0] op src[1] op … for every j. Operands have the given size, and lie in the
	// buffers of this rank or of a rank that shares its memory. k is nil for a copy. If ranks > 0, the result is
	// divided by it. Pass does not retain the slices.
	Pass(dst, src []unsafe.Pointer, bytes int64, k *reduce.Kernels, ranks int) error
	// Mark records a mark for the step at the current end of the queue. Steps increase within a run, from 0 in a run
	// that Rank.Queue starts. If a mark has been overwritten, a later one replaces it.
	Mark(step int32) error
	// After makes all work queued from now on wait for the other device's mark.
	After(other Device, step int32) error
	// Drain blocks until all queued work is done.
	Drain() error
}

// segmentedDevice is a Device that queues several independent passes at the cost of one.
type segmentedDevice interface {
	// Passes is Pass for each of so many segments. The operands of one segment follow those of the previous one.
	Passes(segments int, dst, src []unsafe.Pointer, bytes int64, k *reduce.Kernels, ranks int) error
}

// deviceState is the state of a rank whose buffers are on a device.
type deviceState struct {
	dev       Device          // nil for host memory
	segmented segmentedDevice // dev, if it is one
	after     []uint64        // by local rank: the latest progress that the queue waits for
	mark      int32           // the last marked step of this run
	// queuing is true in a run that Queue has started: queues need not be empty when it starts or ends.
	queuing bool
	waits   *waits.Meter // nil unless the device has one
}

// markTable holds, at index step % length, the first mark that includes the step. The host queues work far ahead of
// the device, so waiting for that mark instead of the latest keeps the pipeline full.
type markTable [1024]atomic.Int32

// On declares that the rank's buffers are on a device. Buffers then refer to device memory, and the rank's link
// must handle such memory. The team's other local ranks must also be on devices. On must be called before Compile.
func (r *Rank) On(d Device) {
	r.segmented, _ = d.(segmentedDevice)
	r.dev, r.self.dev, r.waits = d, d, meterOf(d)
	r.after = make([]uint64, len(r.shared.ranks))
	if r.self.marks == nil {
		r.self.marks = new(markTable)
	}
}

// Queue is Run without the wait for the device: the run is ordered after earlier ones, and is complete when Wait
// returns. It still waits for other ranks to queue their steps, and for the network. All members must choose Queue
// for the same runs, and call Wait before the next Run or Barrier. In host memory, Queue is Run.
func (r *Rank) Queue(p *Program, b Buffers) error {
	if r.dev == nil {
		return r.Run(p, b)
	}
	if len(r.shared.ranks) > 1 { // peers must not touch the buffers before the earlier runs are done
		if err := r.dev.Mark(0); err != nil {
			return r.failQueue(errors.Join(err, r.dev.Drain()))
		}
	}
	r.queuing = true
	err := r.Run(p, b)
	r.queuing = false
	return err
}

// Wait returns when the runs that Queue has started are complete. An error is fatal, like that of Run.
func (r *Rank) Wait() error {
	if r.dev == nil {
		return nil
	}
	return r.failQueue(r.drain())
}

// failQueue names the rank in an error of its queue, and aborts all ranks.
func (r *Rank) failQueue(err error) error {
	if err == nil {
		return nil
	}
	err = r.errorIn("queued collectives", err)
	r.abort.Set(err)
	return err
}

// queueTask is runTask on a device.
func (r *Rank) queueTask(t *task) error {
	src, dst := t.splitOperands(r.operands(&r.ownPtrs, t, 0))
	k, ranks := t.p.kernels, 0
	if t.finish {
		ranks = t.p.ranks
	}
	if len(src) == max(1, int(t.segments)) {
		k, ranks = nil, 0
	}
	if t.segments > 1 {
		return r.segmented.Passes(int(t.segments), dst, src, t.size, k, ranks)
	}
	return r.dev.Pass(dst, src, t.size, k, ranks)
}

// divideByRanks finishes an average whose last operand came over the link.
func (r *Rank) divideByRanks(p *Program, to []byte) error {
	at := r.ownPtrs[:1]
	at[0] = unsafe.Pointer(unsafe.SliceData(to))
	if r.dev != nil {
		return r.dev.Pass(at, at, int64(len(to)), p.kernels, p.ranks)
	}
	p.kernels.Finish(at[0], len(to)/p.c.Dtype.Size(), p.ranks)
	return nil
}

// markDevice marks the end of the queue with the number of completed steps, for the other local ranks to wait on.
func (r *Rank) markDevice(steps int32) error {
	if steps <= r.mark || len(r.shared.ranks) == 1 {
		return nil
	}
	if err := r.dev.Mark(steps); err != nil {
		return err
	}
	marks := r.self.marks
	for step := max(r.mark, steps-int32(len(marks))) + 1; step <= steps; step++ {
		marks[int(step)%len(marks)].Store(steps)
	}
	r.mark = steps
	return nil
}

// queueWait makes the device queue wait until local rank q has executed want steps, which q has already queued.
// Unless the run is queued, q's queue is empty at its start and end. If q is in a later run, its marks may be of that
// run, which is safe.
func (r *Rank) queueWait(q, want int32) error {
	word := r.seen[q]
	ended := word>>32 != r.run || uint32(word) == allStepsDone
	if !r.queuing && (want == 0 || ended) || r.after[q] >= progressAt(r.run, want) {
		return nil
	}
	other := &r.shared.ranks[q]
	if other.dev == nil {
		return fmt.Errorf("rank %d has no device buffers: %w", r.team.Global[r.shared.locals[q]], errors.ErrUnsupported)
	}
	mark := int32(0)
	if want > 0 {
		mark = other.marks[int(want)%len(other.marks)].Load()
	}
	r.after[q] = progressAt(r.run, mark)
	return r.dev.After(other.dev, mark)
}

// runOnDevice queues the rank's program and, unless the run is queued, waits for it to finish. It always waits after
// an error, so that nothing still uses the buffers.
func (r *Rank) runOnDevice(p *Program) error {
	err := r.execute(p)
	if err == nil && r.queuing {
		r.onOwnQueues = true
		err = r.markDevice(max(r.mark, int32(p.c.Schedule.Len(r.team.Me))) + 1) // covers the steps that have no mark yet
	}
	switch {
	case err != nil:
		return errors.Join(err, r.dev.Drain())
	case r.queuing:
		return nil
	}
	return r.drain()
}

// drain waits for the device, and then lets the link release what the device has read.
func (r *Rank) drain() error {
	err := r.dev.Drain()
	if err == nil && r.wire != nil {
		return r.wire.Poll()
	}
	return err
}
