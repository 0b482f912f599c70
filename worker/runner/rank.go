package runner

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/collectives/waits"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/worker/gpu"
	"busbw/worker/nccl"
	"busbw/worker/topo"
)

// A rank is one participant: a goroutine locked to its own thread, and its state in the current case.
type rank struct {
	global int
	place  topo.Place // CPUs for its thread
	work   chan func()

	link   *tcp.Link         // nil until a peer is in another process
	wire   *collectives.Wire // over link or queue pairs
	queues rdmaState
	end    *streamEnd                // nil unless it has a peer in pair tests
	gpuCtx *gpu.RankContext          // nil until a case uses GPU memory
	comm   atomic.Pointer[nccl.Comm] // set while cases run on NCCL
	cost   costMeter                 // of comm
	// hasCaptured is true once comm has captured a call on the buffers. See buffers_captured.go.
	hasCaptured bool
	// registered holds the functions that deregister its buffers from NCCL.
	registered []func() error
	gpuLink    *gpu.Link // to ranks without peer access; runs over link or queue pairs
	exec       *collectives.Rank
	parent     *sharedBarrier                   // in a child: replaces exec
	current    atomic.Pointer[collectives.Rank] // exec, for the heartbeat
	program    *collectives.Program
	group      int // index of its group in the case, or -1
	me         int // index within the group
	slots      slots
	next       int  // slot of the next run
	recorded   bool // the case's CUDA graphs are recorded

	arrived, finished atomic.Int64 // NCCL calls in this case

	multiMachine bool // the group spans machines, whose clocks differ

	hostClock  func() time.Duration     // see timeEnds
	seconds    []float64                // per sample of the last batch
	cpuSeconds float64                  // per collective of the last batch, before its final wait
	waits      *waits.Meter             // of the last batch; nil in host memory and on NCCL
	events     []collectives.TraceEvent // from the last traced run
	starts     []float64                // in seconds; see launch.BatchReply.Starts
}

// maxStarts is the number of iterations per batch whose start time is reported.
const maxStarts = 256

// newRank starts a rank's thread and pins it to one CPU. oversubscribed means that ranks of other processes compete
// for the CPUs.
func newRank(global int, at topo.Place, cpus unix.CPUSet, oversubscribed bool) *rank {
	k := &rank{global: global, place: at, work: make(chan func())}
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		host.Pin(cpus, at.Turn, at.CPUs...)
		if oversubscribed {
			requestShortSlices()
		}
		for f := range k.work {
			f()
		}
	}()
	return k
}

// activeRanks returns the local ranks that take part in the current case.
func (r *runner) activeRanks() []*rank {
	return sliceutil.Filter(r.ranks, func(k *rank) bool { return k.group >= 0 })
}

// onActiveRanks is onRanks for the ranks of the current case.
func (r *runner) onActiveRanks(f func(*rank) error) error { return r.onRanks(r.activeRanks(), f) }

// onRanks runs f on the threads of the ranks concurrently, and waits for all. If the run was aborted, it returns
// that error, which is the root cause.
func (r *runner) onRanks(ranks []*rank, f func(*rank) error) error {
	errs := make([]error, len(ranks))
	var wg sync.WaitGroup
	for i, k := range ranks {
		wg.Add(1)
		k.work <- func() {
			defer wg.Done()
			errs[i] = f(k)
		}
	}
	wg.Wait()
	if err := r.abort.Err(); err != nil {
		return err
	}
	return cmp.Or(errs...)
}

// onWaitingRanks is onActiveRanks for work in which the ranks wait for each other. An error of one aborts the others,
// which would otherwise wait until the command times out, and hide it.
func (r *runner) onWaitingRanks(f func(*rank) error) error {
	return r.onActiveRanks(func(k *rank) error {
		err := f(k)
		r.abort.Set(err)
		return err
	})
}

// nextBuffers returns the next buffers in the rotation.
func (k *rank) nextBuffers() collectives.Buffers {
	b := k.slots.at(k.next)
	k.next++
	if k.next == k.slots.count {
		k.next = 0
	}
	return b
}

// runIteration runs n collectives on the case's engine, and waits for them once. The first uses b, the others the
// next buffers.
func (k *rank) runIteration(c *activeCase, abort *transport.Abort, b collectives.Buffers, n int) error {
	if n == 1 && !c.nccl {
		return k.exec.Run(k.program, b)
	}
	if err := k.queueIteration(c, abort, b, n); err != nil {
		return err
	}
	return k.wait(c, abort)
}

// queueIteration is runIteration without the wait for the GPU.
func (k *rank) queueIteration(c *activeCase, abort *transport.Abort, b collectives.Buffers, n int) error {
	if c.nccl {
		return k.queueNCCL(c, abort, b, n)
	}
	err := k.exec.Queue(k.program, b)
	for i := 1; i < n && err == nil; i++ {
		err = k.exec.Queue(k.program, k.nextBuffers())
	}
	return err
}

// wait returns when all queued collectives are complete.
func (k *rank) wait(c *activeCase, abort *transport.Abort) error {
	if !c.nccl {
		return k.exec.Wait()
	}
	err := k.awaitNCCL(abort, k.gpuCtx.Done)
	if err == nil {
		k.finished.Store(k.arrived.Load())
		k.cost.endCollective()
	}
	return err
}

// runBatch runs and times iterations on all ranks.
func (r *runner) runBatch(b launch.BatchBody) (any, error) {
	if err := r.requireCase(); err != nil {
		return nil, err
	}
	if err := validateBatch(b, r.active); err != nil {
		return nil, err
	}
	if b.Skip {
		return launch.BatchReply{}, nil
	}
	if r.active.nccl { // it connects in its first collective
		r.congestion.avoidBBR(r.active.isPairTest)
	}
	r.collectGarbage()
	demoteSysmon()
	err := r.runMuting(func() error {
		return r.onWaitingRanks(func(k *rank) error { return k.run(r.active, b, r.abort) })
	})
	if err != nil {
		return nil, err
	}
	reply := launch.BatchReply{Seconds: make([]float64, b.Samples()), Agreed: b.Mode == record.Barrier}
	for _, k := range r.ranks {
		if r.active.timesWaits() {
			reply.Waits = append(reply.Waits, k.waits.Times())
		}
		if k.group < 0 {
			reply.RankP50, reply.RankMin, reply.RankMean = append(reply.RankP50, 0), append(reply.RankMin, 0), append(reply.RankMean, 0)
			continue
		}
		if b.Average != record.AverageRank0 || k.group == 0 && k.me == 0 {
			reply.Add(b.Average, k.seconds, 1)
		}
		reply.CPUSeconds = max(reply.CPUSeconds, k.cpuSeconds)
		reply.RankP50 = append(reply.RankP50, stats.Median(k.seconds))
		reply.RankMin = append(reply.RankMin, slices.Min(k.seconds))
		reply.RankMean = append(reply.RankMean, sliceutil.Sum(k.seconds)/float64(len(k.seconds)))
		reply.Starts = addStarts(reply.Starts, k.group, k.starts)
	}
	return reply, nil
}

// gcThreshold is the number of bytes allocated between two garbage collections.
const gcThreshold = 16 << 20

// collectGarbage runs the garbage collector if enough was allocated. Automatic collection is off.
func (r *runner) collectGarbage() {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	if all := s[0].Value.Uint64(); all-r.allocated > gcThreshold {
		runtime.GC()
		r.allocated = all
	}
}

// addStarts merges a rank's starts into those of its group.
func addStarts(all []launch.GroupStarts, group int, starts []float64) []launch.GroupStarts {
	if len(starts) == 0 {
		return all
	}
	for _, g := range all {
		if g.Group == group {
			for i, s := range starts {
				g.First[i], g.Last[i] = min(g.First[i], s), max(g.Last[i], s)
			}
			return all
		}
	}
	return append(all, launch.GroupStarts{Group: group, First: starts, Last: slices.Clone(starts)})
}

// maxTraceEvents limits a node's trace, so that its JSON fits into launch.MaxEvent.
const maxTraceEvents = 400_000

// trace runs the case twice more: once to restore the cache state of the timed runs, and once with tracing.
func (r *runner) trace() (any, error) {
	if err := r.requireCase(); err != nil {
		return nil, err
	}
	for _, k := range r.ranks {
		k.events = nil
	}
	err := r.onActiveRanks(func(k *rank) (err error) {
		if r.gpus.islands != nil {
			return collectives.ErrQueued
		}
		if err = k.exec.Barrier(); err == nil {
			err = k.runIteration(r.active, r.abort, k.nextBuffers(), 1)
		}
		if err == nil {
			k.events, err = k.exec.Trace(k.program, k.slots.at(k.next))
		}
		return err
	})
	if errors.Is(err, collectives.ErrQueued) {
		return launch.TraceReply{Refused: err.Error() + "; --format detail shows what they waited for"}, nil
	}
	if err != nil {
		return nil, err
	}
	var reply launch.TraceReply
	n := 0
	for _, k := range r.activeRanks() {
		n += len(k.events)
		if n > maxTraceEvents {
			return launch.TraceReply{Refused: fmt.Sprintf("more than %d trace events: trace a smaller case", maxTraceEvents)}, nil
		}
		t := launch.TracedRank{Rank: k.global}
		for _, m := range k.events {
			t.Moments = append(t.Moments, record.TraceEvent{What: m.What, Peer: m.Peer, Chunk: m.Chunk, Step: m.Step,
				Bytes: m.Bytes, From: m.From.Seconds(), To: m.To.Seconds()})
		}
		reply.Ranks = append(reply.Ranks, t)
	}
	return reply, nil
}
