package collectives

import (
	"fmt"
	"math/bits"
	"slices"
	"unsafe"

	"busbw/collectives/host"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

// Wire is a Link plus the count of spans sent on it. All Ranks that use the same Link must share one Wire.
type Wire struct {
	transport.Link
	sent     []uint64           // by global rank
	expecter transport.Expecter // the link, if it implements Expecter
}

// NewWire wraps one rank's link, in a job with the given number of global ranks.
func NewWire(l transport.Link, ranks int) *Wire {
	e, _ := l.(transport.Expecter)
	return &Wire{Link: l, sent: make([]uint64, ranks), expecter: e}
}

// Rank runs programs as one member of a team. It is used by one goroutine, except that any goroutine may call
// Progress.
type Rank struct {
	_          [128]byte // against false sharing; see paddedSlice
	team       Team
	hub        *Hub
	shared     *teamState
	abort      *transport.Abort
	wire       *Wire
	local      int32 // local rank: the index in shared.ranks
	self       *controlBlock
	base       [schedule.Work + 1]unsafe.Pointer // the buffers of this run
	run        uint64
	seen       []uint64      // by local rank: the latest progress that this rank has read
	spins      int           // polls before the first yield
	begun      uint64        // programs started
	runs       releaseUint64 // copy of begun for Progress
	waitingFor releaseUint64 // 1 + the team rank that a long wait is for, or 0

	tracing *traceRecorder // nil unless Trace is running

	taskSharing
	stealState
	leaderState
	deviceState
	replayState
	_ [128]byte
}

// NewRank returns member t.Me of a team. hub may be nil if no other member is in this process, and wire may be nil
// if all are. Each member calls NewRank itself. A team may be created again later, if all members do so.
func NewRank(t Team, hub *Hub, wire *Wire, abort *transport.Abort) (*Rank, error) {
	if err := t.validate(); err != nil {
		return nil, err
	}
	locals := len(t.locals(t.Me))
	switch {
	case hub == nil && locals > 1:
		return nil, fmt.Errorf("rank %d: %d ranks in its process but no hub", t.Global[t.Me], locals)
	case wire == nil && locals < len(t.Global):
		return nil, fmt.Errorf("rank %d: %d ranks of other processes but no link to them", t.Global[t.Me], len(t.Global)-locals)
	case hub == nil:
		hub = NewHub(1, abort)
	}
	if locals == len(t.Global) {
		wire = nil // unused by this team
	}
	m := hub.join(t)
	me := m.localOf[t.Me]
	r := &Rank{
		team:   t,
		hub:    hub,
		shared: m,
		abort:  abort,
		wire:   wire,
		local:  me,
		self:   &m.ranks[me],
		seen:   paddedSlice[uint64](len(m.ranks)),
	}
	r.run = r.self.progress.Load() >> 32
	r.recorded = m.replayCtl.added.Load()
	r.cpu = uint64(2 + host.PinnedCPU())
	m.cpus[me].Store(r.cpu)
	r.spins = hub.spins
	if hub.Beside && !hub.oversubscribed && wire == nil {
		r.spins = sharedCPUSpins
	}
	r.ownPtrs.grow(2*len(m.ranks) + 2)
	r.helperPtrs.grow(2*len(m.ranks) + 2)
	if leaders := t.leaders(); slices.Contains(leaders, t.Me) {
		r.leaderIndex = slices.Index(leaders, t.Me)
		r.tokens = make([]byte, (1+bits.Len(uint(len(leaders))))*tokenBytes)
		for _, q := range leaders {
			r.leaders = append(r.leaders, t.Global[q])
		}
	}
	return r, nil
}

// globalRank returns the rank number that users see.
func (r *Rank) globalRank() int { return r.team.Global[r.team.Me] }

// Progress is a snapshot of a rank's state, for diagnosing hangs.
type Progress struct {
	Runs    uint64 // programs started
	Step    int    // steps completed in the latest program; -1 if it has finished
	Waiting int    // global rank of the local peer that a long wait is for, or -1
}

// Progress returns the rank's state. It may be called while the rank runs.
func (r *Rank) Progress() Progress {
	p := Progress{Runs: r.runs.Load(), Step: int(int32(uint32(r.self.progress.Load()))), Waiting: -1}
	if q := r.waitingFor.Load(); q > 0 {
		p.Waiting = r.team.Global[q-1]
	}
	return p
}
