package collectives

import "busbw/collectives/schedule"

// access describes what one step does to its rank's memory. It follows from the schedule alone, so every rank can
// compute it for its peers, and nothing is exchanged at run time.
type access struct {
	schedule.Step
	index      int            // of the step in its rank's schedule
	loc        schedule.Where // Send: the buffer read; Recv, Combine: the buffer written
	from       schedule.Where // Combine: the buffer of the rank's own operand
	ready      int32          // Send: the steps that must be done before the chunk may be read
	slot       int32          // Send to a local rank: its eager slot, or -1
	push       bool           // Send: the sender writes into the receiver's buffer (see pushes)
	pushable   bool           // Recv: no earlier step conflicts with a push at the start of the run
	lastReader int32          // Recv: the last earlier send to the peer that reads the destination, or -1
	reread     bool           // Recv: a later step reads the chunk
}

// chunkState is the state of one rank's copy of a chunk during the analysis.
type chunkState struct {
	loc        schedule.Where
	pending    uint8 // bit w is set if a send may still be reading the chunk in buffer w
	busy       bool  // an earlier step conflicts with a push
	written    int32 // steps done after the last write; 0 if never written
	slot       int32 // its eager slot, or -1
	recv       int32 // index of its last Recv in the accesses, or -1
	reader     int32 // the peer whose sends read the destination; -1 for none, -2 for several
	lastReader int32
}

// dataflow derives a rank's memory accesses from the schedule.
type dataflow struct {
	c     *Case
	team  *Team
	eager bool
}

// countEagerSlots returns the eager slots that rank would need: one for each version of a chunk that it sends to
// local ranks.
func (t *dataflow) countEagerSlots(rank int) int {
	n := 0
	sent := make([]bool, t.c.Schedule.Shape().Chunks())
	for i := range t.c.Schedule.Len(rank) {
		s := t.c.Schedule.Step(rank, i)
		switch {
		case s.Kind != schedule.Send:
			sent[s.Chunk] = false
		case !sent[s.Chunk] && t.team.sameProcess(rank, int(s.Peer)):
			sent[s.Chunk] = true
			n++
		}
	}
	return n
}

// trace returns, in order, the accesses of rank's steps with peer, or with all peers if peer is negative. It also
// returns the final state of each chunk.
func (t *dataflow) trace(rank, peer int) (accesses []access, final []chunkState) {
	eager := t.eager && t.countEagerSlots(rank) <= eagerSlots
	slots := int32(0)
	state := make([]chunkState, t.c.Schedule.Shape().Chunks())
	for i := range state {
		state[i] = chunkState{loc: schedule.In, slot: -1, recv: -1, reader: -1, lastReader: -1}
	}
	sends := make([]int32, len(t.team.Global)) // so far, by peer
	for i := range t.c.Schedule.Len(rank) {
		s := t.c.Schedule.Step(rank, i)
		st := &state[s.Chunk]
		in, out := t.c.place(rank, int(s.Chunk))
		if out.Len == 0 {
			continue // empty chunks are not sent
		}
		alias := t.c.InPlace && in.Where == schedule.In && out.Where == schedule.Out
		x := access{Step: s, index: i, slot: -1, lastReader: -1}
		mine := peer < 0 || int(s.Peer) == peer
		if s.Kind == schedule.Send {
			x.loc, x.ready = st.loc, st.written
			if st.recv >= 0 {
				accesses[st.recv].reread = true
			}
			if local := t.team.sameProcess(rank, int(s.Peer)); local && eager {
				if st.slot < 0 {
					st.slot = slots
					slots++
				}
				x.slot = st.slot
			} else {
				st.pending |= bufferBits(st.loc, alias)
				x.push = local && t.pushes(rank, i)
				if bufferBits(st.loc, alias)&bufferBits(out.Where, alias) != 0 {
					if st.reader == -1 || st.reader == s.Peer {
						st.reader, st.lastReader = s.Peer, sends[s.Peer]
					} else {
						st.reader = -2
					}
				}
			}
			sends[s.Peer]++
			if mine {
				accesses = append(accesses, x)
			}
			continue
		}
		x.loc = out.Where
		if s.Kind == schedule.Combine {
			x.from = st.loc
			x.loc = pickScratch(st.pending, st.loc, out.Where, alias)
		}
		x.pushable = !st.busy && (st.reader == -1 || st.reader == s.Peer)
		x.lastReader = st.lastReader
		st.loc, st.slot, st.busy, st.written, st.recv = x.loc, -1, true, int32(i+1), -1
		st.pending &^= bufferBits(x.loc, alias)
		if mine {
			if s.Kind == schedule.Recv {
				st.recv = int32(len(accesses))
			}
			accesses = append(accesses, x)
		}
	}
	return accesses, state
}

// bufferBits returns the set of buffers that a write to w changes. If the chunk is aliased, In and Out are the same
// memory.
func bufferBits(w schedule.Where, alias bool) uint8 {
	if alias && (w == schedule.In || w == schedule.Out) {
		return 1<<schedule.In | 1<<schedule.Out
	}
	return 1 << w
}

// pickScratch returns the buffer that a Combine writes. Two ranks that exchange the chunk they are about to combine
// would deadlock, each waiting for the other to read it. So if a send of the chunk is pending, the result goes to
// Work instead.
func pickScratch(pending uint8, from, home schedule.Where, alias bool) schedule.Where {
	switch {
	case home != schedule.Out || pending&bufferBits(schedule.Out, alias) == 0:
		return home
	case pending&bufferBits(schedule.Work, alias) == 0 || from == schedule.Out:
		return schedule.Work
	}
	return home
}
