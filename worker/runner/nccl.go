package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"unsafe"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/worker/gpu"
	"busbw/worker/nccl"
)

// ncclEngine is the state of the NCCL library in this process.
type ncclEngine struct {
	library nccl.Library // Version is 0 until it is loaded
	log     ncclLog
	tuner   *os.File // Spec.Tuner; it stays open, because the plugin reads it for each communicator
	key     string   // identifies the current communicators
	hasLeft bool     // they are destroyed; their IDs cannot be used again
	notes   []string // of takeOverConfFiles
	masked  []string // likewise

	trial      net.Listener // see listenLikeNCCL; may be nil
	trialIface string
}

// openNCCL loads NCCL and creates the unique IDs of the groups whose first rank is local.
func (r *runner) openNCCL(b launch.NCCLBody) (any, error) {
	if len(b.Groups) > r.totalRanks() {
		return nil, fmt.Errorf("%d groups of %d ranks", len(b.Groups), r.totalRanks())
	}
	if err := giveInterface(b.Iface); err != nil {
		return nil, fmt.Errorf("interface %q for NCCL: %w", b.Iface, err)
	}
	if err := r.loadNCCL(); err != nil {
		if b.Probe {
			return launch.NCCLReply{None: err.Error(), Absent: errors.Is(err, nccl.ErrAbsent)}, nil
		}
		return nil, fmt.Errorf("engine nccl: %w", err)
	}
	reply := launch.NCCLReply{Version: r.nccl.library.String(), IDs: make([][]byte, len(b.Groups)), Notes: r.nccl.notes}
	if err := nccl.Offers(r.nccl.library.Version, r.minCompute(), 1, schedule.AllReduce, reduce.F8E4M3, reduce.Sum); err != nil {
		reply.NoFP8 = err.Error()
	}
	for i, g := range b.Groups {
		if len(g) == 0 || !r.holds(g[0]) {
			continue
		}
		if err := r.nccl.unsetMasked(); err != nil {
			return nil, err
		}
		id, err := nccl.NewID()
		if err != nil {
			return nil, err
		}
		reply.IDs[i] = id[:]
	}
	return reply, nil
}

// minCompute returns the lowest compute capability of the ranks' GPUs.
func (r *runner) minCompute() int {
	return slices.MinFunc(r.gpus.own, func(a, b gpu.Info) int { return a.Compute() - b.Compute() }).Compute()
}

// loadNCCL sets up NCCL's environment and log, and then loads the library, unless that was done before.
func (r *runner) loadNCCL() (err error) {
	if r.gpus.own == nil {
		return errors.New("no GPUs were found here")
	}
	if r.nccl.library.Version != 0 {
		return nil
	}
	if err := r.openOwnLog(); err != nil {
		return err
	}
	if r.spec.Tuner != "" {
		if err := r.useTuner(); err != nil {
			return err
		}
	}
	if r.nccl.library, err = nccl.Open(settings.LibraryFile(r.spec.NCCL[settings.LibraryName])); err != nil {
		return err
	}
	jobFiles := ncclenv.ConfFiles(r.spec.NCCL[ncclenv.ConfFileName], os.Getenv("HOME"))
	r.nccl.notes, r.nccl.masked = takeOverConfFiles(r.spec.NCCL, jobFiles, unavoidableConfFiles(r.nccl.library.Version))
	return nil
}

// openOwnLog opens the log of a process that runs NCCL itself, and begins its copies.
func (r *runner) openOwnLog() error {
	l := &r.nccl.log
	if err := l.open(&r.spec, r.relayLog); err != nil || l.stopCopies != nil {
		return err
	}
	l.showUser(l.file)
	if r.spec.Diagnose {
		l.stopCopies = append(l.stopCopies, (&logCopy{from: l.file, to: writeTo(os.Stderr)}).follow())
	}
	return nil
}

// joinNCCL makes every active rank join its group's communicator. It has no timeout, because only the coordinator
// knows which ranks are late. refused is the reason if this NCCL cannot run the case.
func (r *runner) joinNCCL(ctx context.Context, c *activeCase, b launch.CaseBody) (refused string, err error) {
	if len(b.NCCL) != len(c.groups) {
		return "", fmt.Errorf("%d ids for %d groups", len(b.NCCL), len(c.groups))
	}
	if err := nccl.Offers(r.nccl.library.Version, r.minCompute(), len(c.groups[0]), c.Op, c.Dtype, c.Redop); err != nil {
		return err.Error(), nil
	}
	if b.Register != "" {
		if err := nccl.Registers(r.nccl.library.Version, b.Register == launch.RegisterSymmetric); err != nil {
			return err.Error(), nil
		}
	}
	key := ncclKey(b)
	if r.nccl.key == key {
		if r.nccl.hasLeft {
			return c.askForCommunicators(), nil
		}
		return "", nil
	}
	if err := cmp.Or(r.leaveNCCL(), r.nccl.unsetMasked()); err != nil {
		return "", err
	}
	r.nccl.key, r.nccl.hasLeft = key, false
	if err := r.nccl.log.markJoin(); err != nil {
		return "", err
	}
	use := nccl.Use{Graphs: c.captured > 0, RingOnly: c.Op == schedule.SendRecv}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return "", r.onActiveRanks(func(k *rank) error {
		id := b.NCCL[k.group]
		if len(id) != nccl.IDBytes {
			return fmt.Errorf("rank %d: an id of %d bytes", k.global, len(id))
		}
		device, cpus := k.gpuCtx.Device, k.place.CPUs
		k.arrived.Add(1)
		k.cost = k.newCostMeter()
		endJoin := k.cost.beginJoin()
		comm, err := nccl.Join(ctx, len(c.groups[k.group]), nccl.ID(id), k.me, use, func() error {
			host.Unpin(r.cpus, cpus...) // NCCL's threads inherit this affinity
			return device.Current()
		})
		if err == nil {
			k.finished.Add(1)
			k.comm.Store(comm)
			endJoin()
		}
		err = k.ncclError(r.abort, err)
		if err != nil {
			cancel(err) // or the others would wait for this rank
		}
		return err
	})
}

// ncclKey identifies the communicators of a case.
func ncclKey(b launch.CaseBody) string { return fmt.Sprint(b.NCCL) }

// leaveNCCL destroys the ranks' communicators.
func (r *runner) leaveNCCL() error {
	r.nccl.hasLeft = true
	return r.onRanks(r.ranks, func(k *rank) error {
		k.hasCaptured = false
		if comm := k.comm.Swap(nil); comm != nil {
			return comm.Close()
		}
		return nil
	})
}

// endNCCL aborts the communicators at process exit, without waiting for other nodes.
func (r *runner) endNCCL() {
	if r.nccl.trial != nil {
		r.nccl.trial.Close()
	}
	if r.nccl.library.Version != 0 {
		r.abortNCCL()
	}
	r.nccl.log.close()
}

// abortNCCL aborts the communicators, so that ranks blocked in NCCL return. Any thread may call it.
func (r *runner) abortNCCL() {
	var all sync.WaitGroup // each may wait for its rank, and that for another
	for _, k := range r.ranks {
		if comm := k.comm.Load(); comm != nil {
			all.Go(func() { _ = comm.Abort() }) // there is nobody left to report to
		}
	}
	all.Wait()
}

// ncclCall returns the group's collective on the given buffers.
func (c groupCase) ncclCall(b collectives.Buffers) nccl.Call {
	return nccl.Call{Op: c.Op, Dtype: c.Dtype, Redop: c.Redop, Root: c.Root, Count: c.Count, In: b.In, Out: b.Out}
}

// queueNCCL queues n collectives as one NCCL group: the first on b, the others on the next buffers.
func (k *rank) queueNCCL(c *activeCase, abort *transport.Abort, b collectives.Buffers, n int) error {
	comm := k.comm.Load()
	if comm == nil {
		return k.ncclError(abort, nccl.ErrGone)
	}
	k.cost.beginCollective()
	own := c.inGroup(k.group)
	call := own.ncclCall(b)
	if n > 1 {
		if err := comm.StartGroup(c.ctx, call); err != nil {
			return k.ncclError(abort, err)
		}
	}
	err := comm.Queue(c.ctx, call, k.gpuCtx.Stream())
	for i := 1; i < n && err == nil; i++ {
		err = comm.Queue(c.ctx, own.ncclCall(k.nextBuffers()), k.gpuCtx.Stream())
	}
	if n > 1 {
		err = cmp.Or(err, comm.EndGroup(c.ctx, call))
	}
	if err == nil {
		k.arrived.Add(1)
	}
	return k.ncclError(abort, err)
}

// captureNCCL returns a CUDA graph of the NCCL calls that queue makes. NCCL cannot end a communicator while a graph
// refers to it, so the caller closes the graph before it replies.
func (k *rank) captureNCCL(abort *transport.Abort, queue func() error) (collectives.Recording, error) {
	if err := k.gpuCtx.Record(k.gpuCtx); err != nil {
		return nil, k.ncclError(abort, fmt.Errorf("-G: %w", err))
	}
	k.hasCaptured = true
	queueErr := queue()
	graph, err := k.gpuCtx.Recording()
	switch {
	case queueErr != nil && err == nil:
		return nil, errors.Join(queueErr, graph.Close())
	case queueErr != nil:
		return nil, queueErr
	case err != nil:
		return nil, k.ncclError(abort, fmt.Errorf("-G: %w", err))
	}
	return graph, nil
}

// awaitNCCL polls until done reports true. The wait also ends if the communicator reports an error or the run is
// aborted. The coordinator detects a hung rank by its missing reply.
func (k *rank) awaitNCCL(abort *transport.Abort, done func() (bool, error)) error {
	comm := k.comm.Load()
	if comm == nil {
		return k.ncclError(abort, nccl.ErrGone)
	}
	for i := 1; ; i++ {
		if yes, err := done(); yes || err != nil {
			return k.ncclError(abort, err)
		}
		if i%faultCheckInterval != 0 {
			continue
		}
		if err := comm.Fault(); err != nil {
			return k.ncclError(abort, err)
		}
		if err := abort.Err(); err != nil {
			return err
		}
	}
}

// faultCheckInterval is the number of stream polls between two checks of the communicator.
const faultCheckInterval = 4096

// ncclError attributes an error to this rank. It marks the error as a consequence if another rank or the run ended
// first.
func (k *rank) ncclError(abort *transport.Abort, err error) error {
	if err == nil {
		return nil
	}
	var e *nccl.Error
	switch {
	case errors.Is(err, nccl.ErrGone):
		err = fmt.Errorf("%w: %w", transport.ErrAborted, err)
	case errors.As(err, &e) && e.Consequence():
		err = fmt.Errorf("%w: %w", transport.ErrPeerClosed, err)
	}
	err = &transport.LinkError{Rank: k.global, Peer: -1, Link: record.LinkNCCL, Err: err}
	abort.Set(err)
	return err
}

// ncclProgress returns how many NCCL calls each local rank has started and completed in this case, including
// joining. The counts are -1 for idle ranks.
func (r *runner) ncclProgress() *launch.Progress {
	p := &launch.Progress{Rank: r.first}
	for i, k := range r.ranks {
		at, done := k.arrived.Load(), k.finished.Load()
		p.Arrived, p.Finished = append(p.Arrived, at), append(p.Finished, done)
		if at < 0 {
			continue
		}
		if slowest := p.Finished[p.Rank-r.first]; i == 0 || slowest < 0 || done < slowest {
			p.Rank, p.Iteration = k.global, int(done)
		}
	}
	return p
}

// resetNCCLCounts resets the call counts for a new case.
func (r *runner) resetNCCLCounts() {
	for _, k := range r.ranks {
		n := int64(0)
		if k.group < 0 {
			n = -1
		}
		k.arrived.Store(n)
		k.finished.Store(n)
	}
}

// allocNCCL allocates GPU memory that NCCL can register.
func allocNCCL(gpuCtx *gpu.RankContext, size int64) (*gpu.Memory, error) {
	if err := gpuCtx.Device.Current(); err != nil {
		return nil, err
	}
	p, err := nccl.Alloc(size)
	if err != nil {
		return nil, err
	}
	return gpuCtx.Adopt(p, size, func() error { return nccl.Free(p) }), nil
}

// registerNCCL registers the case's buffers with its communicators, until unregister.
func (r *runner) registerNCCL(ctx context.Context, b launch.CaseBody) (refused string, err error) {
	err = r.onActiveRanks(func(k *rank) error {
		comm := k.comm.Load()
		if comm == nil {
			return k.ncclError(r.abort, nccl.ErrGone)
		}
		for _, g := range k.slots.regions() {
			if g.size == 0 {
				continue
			}
			release, err := comm.Register(ctx, unsafe.Pointer(unsafe.SliceData(g.Span(0, g.size))), g.size,
				b.Register == launch.RegisterSymmetric)
			if errors.Is(err, nccl.ErrUnregistered) {
				return err
			}
			if err != nil {
				return k.ncclError(r.abort, err)
			}
			k.registered = append(k.registered, release)
		}
		return nil
	})
	if errors.Is(err, nccl.ErrUnregistered) { // all ranks get the same error
		return fmt.Sprintf("--register %s: %v", b.Register, nccl.ErrUnregistered), r.onRanks(r.ranks, (*rank).unregister)
	}
	return "", err
}

// unregister undoes registerNCCL. It must be called before buffers or communicators change.
func (k *rank) unregister() (err error) {
	for _, release := range k.registered {
		err = errors.Join(err, release())
	}
	k.registered = nil
	return err
}
