package collectives

import (
	"fmt"
	"slices"
	"sort"

	"busbw/collectives/schedule"
)

// pushes reports whether the local send at step i writes into the receiver's buffer, instead of the receiver
// reading the sender's. Pushing saves a read if the sender has just combined the chunk, or sends it to several
// peers. Both sides call this function, and both then check access.pushable.
func (t *dataflow) pushes(rank, i int) bool {
	s := t.c.Schedule.Step(rank, i)
	if i > 0 {
		prev := t.c.Schedule.Step(rank, i-1)
		if prev.Chunk == s.Chunk && (prev.Kind == schedule.Send || prev.Kind == schedule.Combine && t.team.sameProcess(rank, int(prev.Peer))) {
			return true
		}
	}
	if i+1 < t.c.Schedule.Len(rank) {
		next := t.c.Schedule.Step(rank, i+1)
		return next.Chunk == s.Chunk && next.Kind == schedule.Send
	}
	return false
}

// runLength returns the number of leading accesses that are consecutive steps of the given kind on one chunk.
// Receives count only if they are local.
func (c *compiler) runLength(ts []access, kind schedule.Kind) int {
	n := 1
	for n < len(ts) && ts[n].Kind == kind && ts[n].Chunk == ts[0].Chunk && ts[n].index == ts[n-1].index+1 &&
		(kind == schedule.Send || c.localOf[ts[n].Peer] >= 0) {
		n++
	}
	return n
}

// emitLocalRecvs compiles one Recv, or consecutive Combines of one chunk, from local ranks. It fuses the following
// sends of the result into the same task, and returns the number of accesses consumed.
func (c *compiler) emitLocalRecvs(ts []access) (int, error) {
	n := 1
	if ts[0].Kind == schedule.Combine {
		n = c.runLength(ts, schedule.Combine)
	}
	t := &ts[n-1]
	set := bufferBits(t.loc, c.aliased(t.Chunk))
	to, size := c.ownRef(t.Chunk, t.loc)
	var src []bufferRef
	var rank []int // rank of each source
	if t.Kind == schedule.Combine {
		own, _ := c.ownRef(t.Chunk, ts[0].from)
		src, rank = append(src, own), append(rank, c.me)
	}
	for i := range ts[:n] {
		q := c.peers[int(ts[i].Peer)]
		if q.recvd >= len(q.sends) || q.sends[q.recvd].Chunk != t.Chunk {
			return 0, fmt.Errorf("step %d: rank %d does not send chunk %d", ts[i].index, q.rank, t.Chunk)
		}
		s := &q.sends[q.recvd]
		q.recvd++
		switch {
		case s.slot >= 0:
			c.emit(instr{code: opAwaitEager, local: q.local, peer: int32(q.rank), chunk: t.Chunk, slot: s.slot, steps: c.stepsDone()})
			src = append(src, bufferRef{off: int64(s.slot), local: q.local, where: inEagerSlot})
		case t.Kind == schedule.Recv && s.push && c.isPushed(q, s, t):
			c.awaitPush(q, s, t)
			return 1, nil
		default:
			c.await(q, s.ready, t.Chunk)
			from, _ := c.ref(q.rank, q.local, t.Chunk, s.loc)
			src = append(src, from)
		}
		rank = append(rank, q.rank)
	}
	c.waitForReaders(t.Chunk, set)
	sortByRank(src, rank)
	dst := []bufferRef{to}
	sentNext := n < len(ts) && ts[n].Kind == schedule.Send && ts[n].Chunk == t.Chunk && ts[n].index == t.index+1
	if !sentNext || t.Kind == schedule.Recv && !c.onDevice { // a GPU's links carry both directions at once only within one task
		c.emitTask(t, src, dst, size, int32(t.index+1))
		return n, nil
	}
	sent, err := c.emitSends(ts[n:], &fusedPass{t: t, src: src, dst: dst, size: size})
	return n + sent, err
}

// awaitPush waits for the peer's send s, which writes into our buffer for our receive t. On a device each wait costs
// a driver call and holds up the queue, so for a result that no later step uses, one wait at the end does.
// A long pipeline awaits its first piece in place. That aligns the GPUs, whose reads and writes else compete for links.
func (c *compiler) awaitPush(q *peerAccesses, s, t *access) {
	c.writer[t.Chunk] = -1
	isResult := t.loc == schedule.Out && !t.reread && c.final[t.Chunk].written == int32(t.index+1)
	pieces := int32(c.c.Schedule.Shape().Pieces)
	if aligns := pieces > 4 && t.Chunk%pieces == 0; c.onDevice && isResult && !aligns {
		c.pushedBy[q.local] = int32(s.index + 1)
		return
	}
	c.await(q, int32(s.index+1), t.Chunk)
	if t.reread {
		c.p.code[len(c.p.code)-1].publish, c.p.code[len(c.p.code)-1].steps = true, int32(t.index+1)
	}
}

// isPushed reports whether the peer's send s writes directly into our buffer, for our receive t. The destination
// must be pushable, and the peer must already have received our last send that reads it.
func (c *compiler) isPushed(q *peerAccesses, s, t *access) bool {
	before := sort.Search(len(q.recvs), func(i int) bool { return q.recvs[i].index >= s.index }) // recvs is sorted by step
	return t.pushable && t.lastReader < int32(before)
}

// fusedPass is a task under construction, to which following sends may add destinations.
type fusedPass struct {
	t        *access
	src, dst []bufferRef
	size     int64
}

// emitSends compiles consecutive sends of one chunk, and returns the number of accesses consumed. Pushed sends form
// one task, fused with the preceding combination if there is one. The others are posted to the link or an eager
// slot, or left for the receiver to read.
func (c *compiler) emitSends(ts []access, before *fusedPass) (int, error) {
	n := c.runLength(ts, schedule.Send)
	steps := int32(ts[n-1].index + 1)
	chunk := ts[0].Chunk
	if before == nil {
		from, size := c.ownRef(chunk, ts[0].loc)
		before = &fusedPass{src: []bufferRef{from}, size: size}
	}
	if before.t == nil {
		c.keepCached(chunk)
	}
	final, partial := true, false
	var later []instr
	var pushed []*peerAccesses
	for i := range ts[:n] {
		t := &ts[i]
		q := c.peers[int(t.Peer)]
		to := &access{}
		if q.local >= 0 || q.recvs != nil {
			if q.sent >= len(q.recvs) || q.recvs[q.sent].Chunk != chunk {
				return 0, fmt.Errorf("step %d: rank %d does not receive chunk %d", t.index, q.rank, chunk)
			}
			to = &q.recvs[q.sent]
			q.sent++
		}
		partial = partial || to.Kind == schedule.Combine
		at, size := c.ownRef(chunk, t.loc)
		send := pendingSend{q: q, bits: bufferBits(t.loc, c.aliased(chunk)), want: int32(to.index + 1)}
		switch {
		case q.local < 0:
			c.linkSends[q.rank]++
			send.n = c.linkSends[q.rank]
			later = append(later, instr{
				code:    opLinkSend,
				publish: true,
				peer:    t.Peer,
				chunk:   chunk,
				at:      at,
				size:    size,
				steps:   int32(t.index + 1),
			})
			c.pending[chunk] = append(c.pending[chunk], send)
			final = false
		case t.slot >= 0:
			if !c.eagerSent[t.slot] { // write it only once: an earlier receiver may be reading it
				later = append(later, instr{code: opSendEager, peer: -1, chunk: chunk, slot: t.slot, at: at, size: size, steps: steps})
				c.eagerSent[t.slot] = true
			}
			c.addEagerReader(q.local)
		case t.push && to.Kind == schedule.Recv && to.pushable && to.lastReader < int32(q.recvd):
			ref, _ := c.ref(q.rank, q.local, chunk, to.loc)
			before.dst = append(before.dst, ref)
			pushed = append(pushed, q)
			final = final && !to.reread
		default:
			c.pending[chunk] = append(c.pending[chunk], send)
			final = false
		}
	}
	if before.t == nil {
		for i := range later {
			later[i].publish = pushed == nil // otherwise these steps are not complete until the push
		}
		c.emitAll(later) // post first, so that the link works during the copy
		later = nil
	}
	for _, q := range pushed {
		c.await(q, 0, chunk)
	}
	if before.t == nil && pushed != nil {
		c.fuseLocalCopy(chunk, before)
	}
	if before.dst != nil {
		c.emitTask(before.t, before.src, before.dst, before.size, steps)
		c.p.tasks[len(c.p.tasks)-1].stream = c.p.tasks[len(c.p.tasks)-1].stream && final
	}
	for i := range later {
		later[i].steps = steps // the task has published them, and progress must not go back
	}
	c.emitAll(later)
	if partial {
		c.partial[chunk] = c.writer[chunk] == c.combiner[chunk]
	}
	return n, nil
}

func (c *compiler) emitAll(list []instr) {
	for _, in := range list {
		c.emit(in)
	}
}

// addEagerReader records that a local rank reads this rank's eager slots.
func (c *compiler) addEagerReader(local int32) {
	c.p.sendsEager = true
	if !slices.Contains(c.p.eagerReaders, local) {
		c.p.eagerReaders = append(c.p.eagerReaders, local)
	}
}

// fuseLocalCopy makes a task that pushes this rank's input also write this rank's own result.
func (c *compiler) fuseLocalCopy(chunk int32, p *fusedPass) {
	in, out := c.c.place(c.me, int(chunk))
	if c.final[chunk].written == 0 && in.Where == schedule.In && out.Where == schedule.Out && !c.aliased(chunk) && !c.copied[chunk] {
		c.copied[chunk] = true
		own, _ := c.ownRef(chunk, schedule.Out)
		p.dst = append(p.dst, own)
	}
}

// sortByRank orders the sources by rank, so that all ranks that combine the same sources get bit-identical results.
func sortByRank(src []bufferRef, rank []int) {
	for i := 1; i < len(src); i++ {
		for j := i; j > 0 && rank[j] < rank[j-1]; j-- {
			src[j], src[j-1] = src[j-1], src[j]
			rank[j], rank[j-1] = rank[j-1], rank[j]
		}
	}
}
