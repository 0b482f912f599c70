package collectives

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"unsafe"

	"busbw/collectives/host"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

// A rank's progress is one word: run<<32 | completed steps. run counts the team's programs and barriers, so it is
// the same on all members, and progress only grows. allStepsDone is the step count of a rank that has finished and
// whose buffers are no longer needed.
const allStepsDone = 1<<32 - 1

func progressAt(run uint64, steps int32) uint64 { return run<<32 | uint64(uint32(steps)) }

// controlBlock is the part of a rank's state that other local ranks access. Each group of fields that one side
// writes and another polls has its own pair of cache lines, because CPUs prefetch lines in pairs.
type controlBlock struct {
	_        [128]byte
	progress releaseUint64 // written by the rank
	// base holds the rank's buffers, indexed by Where. They are valid from when progress enters a run until it
	// reaches allStepsDone.
	base [schedule.Work + 1]unsafe.Pointer
	// arrivals are the rank's arrivals at the last two calls of StartTogether.
	arrivals [2]barrierArrival
	_        [96]byte
	claim    atomic.Uint64 // number of the open task << 32 | one bit per unclaimed block
	helped   atomic.Uint64 // total blocks finished by helpers
	openTask atomic.Pointer[task]
	_        [128]byte
	steal    stealLock

	_     [144]byte
	eager [2][eagerSlots]eagerSlot

	// These fields belong to the rank itself. They are here to survive when its team is created again.
	eagerSent [2]eagerReaders
	starts    uint64     // calls of StartTogether
	dev       Device     // nil for host memory; valid for other ranks whenever base is
	marks     *markTable // marks of dev
	_         [160]byte
}

// paddedSlice returns n words with padding on both sides, for data that one rank writes in every run. Go allocates
// objects of one size next to each other, so false sharing would otherwise vary from process to process.
func paddedSlice[T uint64 | unsafe.Pointer](n int) []T {
	const room = 2 * host.CacheLineBytes / 8
	return make([]T, n+2*room)[room : room+n]
}

// minControlBlocks makes the allocation larger than 32 KiB, which Go aligns to a page. Smaller objects start 8
// bytes after a header.
const minControlBlocks = 4

// Hub is the shared memory through which the ranks of one process communicate. It must be created before any of
// them runs.
type Hub struct {
	Abort *transport.Abort
	// Beside means that ranks of other processes compete for the same CPUs. It must be set before any rank runs.
	Beside         bool
	spins          int  // polls before a waiting rank first yields
	useGosched     bool // yield to goroutines instead of threads
	oversubscribed bool // there are more ranks than CPUs
	sizes          thresholds

	mu    sync.Mutex
	teams map[string]*teamState
}

// teamState is the state shared by the local members of one team.
type teamState struct {
	ranks     []controlBlock  // by local rank
	cpus      []releaseUint64 // by local rank: 2 + its pinned CPU; 1 if unpinned; 0 until it joins
	locals    []int           // team rank of each local rank
	localOf   []int32
	replayCtl replayControl
}

// NewHub returns a hub for the given number of ranks. Each rank's goroutine should be locked to a thread, and
// GOMAXPROCS should be ranks + 2. If it is below ranks, waiting ranks yield through the Go scheduler.
func NewHub(ranks int, abort *transport.Abort) *Hub {
	h := &Hub{Abort: abort, teams: map[string]*teamState{}, sizes: thresholdsFor(host.DefaultL1Bytes)}
	h.useGosched = runtime.GOMAXPROCS(0) < ranks
	// With a core per rank, spinning is cheaper than a system call. With fewer cores, the awaited rank cannot run
	// until this one yields.
	h.spins = 2000
	h.oversubscribed = runtime.NumCPU() < ranks
	if h.oversubscribed {
		h.spins = 10
	}
	return h
}

// sharesCPUs reports whether a rank may have to wait for its CPU.
func (h *Hub) sharesCPUs() bool { return h.oversubscribed || h.Beside }

// join returns the team's shared state, and creates it for the first member. A team that is created again continues
// with its old state.
func (h *Hub) join(t Team) *teamState {
	locals := t.locals(t.Me)
	key := fmt.Sprint(t.Global, locals)
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.teams[key]
	if m == nil {
		m = &teamState{
			ranks:   make([]controlBlock, len(locals), max(len(locals), minControlBlocks)),
			cpus:    make([]releaseUint64, len(locals)),
			locals:  locals,
			localOf: make([]int32, len(t.Global)),
		}
		for i := range m.localOf {
			m.localOf[i] = -1
		}
		for i, q := range locals {
			m.localOf[q] = int32(i)
		}
		h.teams[key] = m
	}
	return m
}

// thresholds are the sizes, in bytes, at which the in-memory strategy changes.
type thresholds struct {
	stream int64 // size S from which results bypass the caches, unless StayCached; no gain below
	share  int64 // task size from which waiting ranks help
	block  int64 // smallest part of a task that a helper claims
	slice  int64 // smallest slice per rank of a sliced broadcast
}

// thresholdsFor derives the thresholds from the size of the L1 data cache. A core copies that much in about the
// time it takes to signal another core. The factors were measured with 32 KiB.
func thresholdsFor(l1 int64) thresholds {
	return thresholds{stream: l1, share: 2 * l1, block: l1, slice: l1 / 4}
}

// FitMachine adapts the hub's thresholds to this machine's caches. It must be called before any rank compiles.
func (h *Hub) FitMachine() { h.sizes = thresholdsFor(host.L1DataBytes()) }
