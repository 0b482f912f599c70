package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/worker/gpu"
	"busbw/worker/topo"
)

// A child is a runner with one rank, which runs only NCCL. It reads the commands of its node's runner.

// childVariable holds the local rank of a child.
const childVariable = "BUSBW_LOCAL_RANK"

// The files that a child inherits.
const (
	barrierFD = 3 + iota
	nodeLogFD // NCCL's log of the whole node
	ownLogFD  // NCCL's log of this process, which the runner can read even after a crash
)

// Commands that only children get.
const (
	kindAssign = "assign" // assignment → nothing
	kindFree   = "free"   // nothing → nothing: leave the GPU's memory to the native engine
	kindLeave  = "leave"  // nothing → nothing: destroy the communicator
)

// An assignment gives a child its GPU. The others stay visible, or NCCL would have no peer access.
type assignment struct {
	GPU        string // UUID
	Place      topo.Place
	Interfaces []string // those whose counters the runner reports
}

// ownRanks returns the first rank of this process, and their number.
func (r *runner) ownRanks() (first, n int) {
	first = r.firstOf(r.spec.Node)
	if local, err := strconv.Atoi(os.Getenv(childVariable)); err == nil {
		r.isChild = true
		return first + local, 1
	}
	return first, r.spec.Nodes[r.spec.Node].Ranks
}

// holds reports whether a global rank is in this process.
func (r *runner) holds(rank int) bool { return rank >= r.first && rank < r.first+len(r.ranks) }

// handleAsChild is handle in a child.
func (r *runner) handleAsChild(ctx context.Context, c launch.Command) (any, error) {
	defer func() { r.nccl.log.toNode.update() }()
	k := r.ranks[0]
	switch c.Kind {
	case kindAssign:
		return decodeAndCall(c.Body, r.assign)
	case kindFree:
		return nil, r.freeBuffers()
	case kindLeave:
		if err := r.onRanks(r.ranks, (*rank).unregister); err != nil {
			return nil, err
		}
		return nil, r.leaveNCCL()
	case launch.KindCheck, launch.KindBatch:
		k.parent.spin = r.spinFor(childSpin)
		reply, err := r.handle(ctx, c)
		if err != nil {
			return nil, err
		}
		return reply, k.parent.ask(callEnd, -1)
	}
	return r.handle(ctx, c)
}

func (r *runner) assign(b assignment) (_ any, err error) {
	if comm, err := os.OpenFile("/proc/self/comm", os.O_WRONLY, 0); err == nil { // or ps would show "exe"
		_, _ = comm.WriteString(filepath.Base(os.Args[0]))
		comm.Close()
	}
	unix.CloseOnExec(nodeLogFD)
	unix.CloseOnExec(ownLogFD)
	page, k := os.NewFile(barrierFD, "barriers"), r.ranks[0]
	defer page.Close()
	if k.parent, err = mapBarrier(page, r.abort); err != nil {
		return nil, err
	}
	r.nccl.log.openAsPartOf(os.NewFile(nodeLogFD, "NCCL's log of the node"), os.NewFile(ownLogFD, "NCCL's log"))
	driver, all, err := gpu.OpenAndList()
	if err != nil {
		return nil, fmt.Errorf("rank %d: %w", k.global, err)
	}
	i := slices.IndexFunc(all, func(g gpu.Info) bool { return g.UUID == b.GPU })
	if i < 0 {
		return nil, fmt.Errorf("rank %d: its process does not find GPU %s", k.global, b.GPU)
	}
	k.place = b.Place
	r.gpus = gpuState{driver: driver, own: all[i : i+1], exchange: gpu.NewExchange(r.slotsFor(0).Bytes, r.abort)}
	r.net.names = b.Interfaces // a child counts only the retransmits of its own sockets
	r.net.read = func(string) (rdma.Counters, error) { return nil, errors.ErrUnsupported }
	return nil, nil
}

// openAsPartOf opens a child's log, whose lines go on to that of its node. The runner has set the levels, and serves the user.
func (l *ncclLog) openAsPartOf(node, own *os.File) {
	l.file, l.path, l.toNode = own, pathOfFD(own), &logCopy{from: own, to: writeTo(node)}
	os.Setenv(debugFileName, l.path)
}

// freeBuffers frees the buffers of this process's ranks.
func (r *runner) freeBuffers() error {
	if err := r.onRanks(r.ranks, (*rank).unregister); err != nil {
		return err
	}
	if err := r.leaveIfCaptured(); err != nil {
		return err
	}
	return r.onRanks(r.ranks, func(k *rank) error { return k.slots.free() })
}

// spinFor returns how long an end of a sharedBarrier may poll: not at all, unless every rank has two CPUs.
func (r *runner) spinFor(d time.Duration) time.Duration {
	if r.active == nil || !r.hasEnoughCPUs(runtime.NumCPU()/2) {
		return 0
	}
	return d
}
