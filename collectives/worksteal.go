package collectives

import (
	"busbw/collectives/host"
)

// With more ranks than CPUs, the rank that could continue is rarely running, and each hop of a ring would cost a
// context switch. So ranks steal work: a waiting rank executes the ready steps of others. A rank's program still
// starts when its own thread calls Run, and ends when that thread sees it done.
//
// Each CPU is a lane, and normally executes the steps of the ranks pinned to it. If chunks pass along a chain, as
// in a ring, a lane instead executes all ranks' steps on its share of the chunks. A chunk then stays in one CPU's
// cache: a ring of 4 ranks and 64 KiB on 2 CPUs takes 12 µs instead of 22.

// States of a stealLock.
const (
	stealIdle uint64 = iota // the rank is not running a program
	stealOpen               // any thread may take the lock
	stealDone               // all steps are done
	stealHeld               // held; the holder's lane is added to this value
)

// uncontendedSpins is the number of polls before a rank yields, if no other rank needs its CPU.
//
// ownLaneSpins is the number of polls after which it also takes steps of other lanes. That is long, because moving
// a chunk between distant CPUs costs 100 µs, and ranks waiting in a barrier still serve their lane.
const (
	uncontendedSpins = 1000
	ownLaneSpins     = 10000
)

// stealState is a rank's state for work stealing.
type stealState struct {
	cpu         uint64   // encoded as in teamState.cpus
	lane, lanes int      // index of this rank's CPU among those of the local ranks, and their number
	laneKnown   bool     // all local ranks have joined, so lane and lanes are final
	program     *Program // the running program
	next        int      // its next instruction
}

// stealLock is held by the thread that executes this rank's steps, which may be another rank's thread. Only the
// holder accesses the Rank's program, next, seen and ownPtrs.
type stealLock struct {
	state releaseUint64
	rank  *Rank
	// What the next instruction needs, as of the last unlock: local rank waitsOn must reach progress want, or write
	// the eager slot (eagerSlots × run + number). lane is 1 + the lane that should execute it.
	waitsOn, want, slot, lane releaseUint64
}

// tryLock takes the lock if it is open and the next instruction looks ready. Checking with loads first avoids
// taking cache lines from other CPUs.
func (r *Rank) tryLock(s *stealLock, anyLane bool) bool {
	if s.state.Load() != stealOpen {
		return false
	}
	if c := s.lane.Load(); !anyLane && c != uint64(r.lane+1) {
		return false
	}
	if c := &r.shared.ranks[s.waitsOn.Load()]; c.progress.Load() < s.want.Load() {
		return false
	} else if l := s.slot.Load(); l > 0 && c.eager[l/eagerSlots&1][l%eagerSlots].run.Load() != l/eagerSlots {
		return false
	}
	return s.state.CompareAndSwap(stealOpen, stealHeld+uint64(r.lane))
}

// stealsWork reports whether this team uses work stealing.
func (r *Rank) stealsWork() bool {
	if !r.hub.oversubscribed || r.dev != nil || len(r.shared.ranks) < len(r.team.Global) {
		return false
	}
	if !r.laneKnown {
		r.lane, r.lanes, r.laneKnown = r.shared.lane(r.cpu)
	}
	return true
}

// runStealing runs the program with work stealing: other ranks may execute its steps, and it executes theirs while
// it waits.
func (r *Rank) runStealing(p *Program) error {
	s := &r.self.steal
	r.program, r.next = p, 0
	s.rank = r
	r.unlock(s)
	w, polls := backoff{r: r, q: r.local}, 0
	for s.state.Load() != stealDone {
		moved, wanted := r.stealSteps(polls >= ownLaneSpins)
		switch {
		case moved:
			polls = 0
			continue
		case !wanted && polls < uncontendedSpins:
			polls++
			continue
		}
		polls += 10 // a yield takes as long as several polls
		w.q = int32(s.waitsOn.Load())
		if err := w.wait(); err != nil {
			// No thread may use the buffers after Run returns.
			for s.state.Load() != stealDone && !s.state.CompareAndSwap(stealOpen, stealIdle) {
				host.Yield()
			}
			s.state.Store(stealIdle)
			if r.next < len(p.code) { // another thread may have finished the program meanwhile
				err = p.wrapError(r, &p.code[r.next], err)
			}
			return err
		}
	}
	s.state.Store(stealIdle)
	r.waitingFor.Store(0)
	return nil
}

// stealWhileWaiting executes the ready steps of this rank's lane, and reports whether there were any.
func (r *Rank) stealWhileWaiting() (moved bool) {
	if r.stealsWork() {
		moved, _ = r.stealSteps(false)
	}
	return moved
}

// stealSteps executes the ready steps of all local ranks, its own first. moved reports whether there were any.
// wanted reports whether another thread needs this CPU, because it has not started or is in the middle of a step.
func (r *Rank) stealSteps(anyLane bool) (moved, wanted bool) {
	n := len(r.shared.ranks)
	for i := range n {
		q := (int(r.local) + n - i) % n // data usually comes from lower ranks
		c := &r.shared.ranks[q]
		if r.tryLock(&c.steal, anyLane) {
			moved = c.steal.rank.advance(r, anyLane) || moved
		}
		if r.shared.cpus[q].Load() == r.cpu {
			at := c.steal.state.Load()
			wanted = wanted || at == stealHeld+uint64(r.lane) || at == stealIdle && c.progress.Load() < progressAt(r.run, -1)
		}
	}
	return moved, wanted
}

// advance executes r's ready steps on the thread of by, unlocks r, and reports whether there were any. It stops at
// a step of another lane, unless anyLane is set.
func (r *Rank) advance(by *Rank, anyLane bool) (moved bool) {
	p := r.program
	for r.next < len(p.code) {
		in := &p.code[r.next]
		if !anyLane && r.laneOf(in) != by.lane || !r.ready(in) {
			break
		}
		if err := r.interpret(p, p.code[r.next:r.next+1]); err != nil {
			r.abort.Set(err) // r's own thread sees the abort
			r.unlock(&r.self.steal)
			return false
		}
		moved = true
		r.next++
	}
	r.unlock(&r.self.steal)
	return moved
}

// unlock releases the lock, or marks the program as done.
func (r *Rank) unlock(s *stealLock) {
	if r.next == len(r.program.code) {
		r.self.progress.Store(progressAt(r.run, -1))
		s.state.Store(stealDone)
		return
	}
	var want, slot uint64
	in := &r.program.code[r.next]
	switch in.code {
	case opAwaitSteps:
		want = progressAt(r.run, in.want)
	case opAwaitEager:
		slot = eagerSlots*r.run + uint64(in.slot)
	}
	s.waitsOn.Store(uint64(in.local))
	s.want.Store(want)
	s.slot.Store(slot)
	s.lane.Store(uint64(r.laneOf(in) + 1))
	s.state.Store(stealOpen)
}

// laneOf returns the lane that should execute an instruction.
func (r *Rank) laneOf(in *instr) int {
	if in.nextChunk == 0 {
		return r.lane
	}
	return int(in.nextChunk) % r.lanes
}

// ready reports whether an instruction can execute without waiting.
func (r *Rank) ready(in *instr) bool {
	switch in.code {
	case opAwaitSteps:
		if want := progressAt(r.run, in.want); r.seen[in.local] < want {
			w := r.shared.ranks[in.local].progress.Load()
			if w < want {
				return false
			}
			r.seen[in.local] = w
		}
	case opAwaitEager:
		if r.shared.ranks[in.local].eager[r.run&1][in.slot].run.Load() != r.run {
			return false
		}
		r.seen[in.local] = max(r.seen[in.local], r.run<<32-1)
	}
	return true
}

// lane returns the index of a CPU among those that the local ranks are pinned to, and their number. final reports
// whether all ranks have joined.
func (m *teamState) lane(cpu uint64) (lane, lanes int, final bool) {
	final = true
	for i := range m.cpus {
		at, first := m.cpus[i].Load(), true
		final = final && at != 0
		for j := range i {
			first = first && m.cpus[j].Load() != at
		}
		if first {
			if at == cpu {
				lane = lanes
			}
			lanes++
		}
	}
	return lane, lanes, final
}
