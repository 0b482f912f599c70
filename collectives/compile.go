package collectives

import (
	"fmt"

	"busbw/collectives/reduce"
)

// Compile compiles the case for this rank. Its time and memory are proportional to the steps of this rank and its
// local peers, so it should not be timed. All members must compile equal cases and run the programs in the same
// order.
func (r *Rank) Compile(c Case) (*Program, error) {
	p, err := r.compile(c)
	if err != nil {
		return nil, fmt.Errorf("rank %d: compile %s of %d × %s: %w", r.team.Global[r.team.Me], c.Op, c.Count, c.Dtype, err)
	}
	r.ownPtrs.grow(p.maxOperands)
	return p, nil
}

const (
	maxTaskBlocks = 32   // one for each bit of controlBlock.claim's lower half
	pageBytes     = 4096 // task blocks are whole pages
)

// peerAccesses holds the steps that a peer has with the compiling rank.
type peerAccesses struct {
	rank         int
	local        int32 // local rank; -1 in another process
	sends, recvs []access
	sent, recvd  int // our steps compiled so far: our n-th send matches recvs[n]
}

// pendingSend is a send that may still be reading a chunk.
type pendingSend struct {
	q    *peerAccesses
	bits uint8
	want int32  // local peer: its step count once it has read the chunk
	n    uint64 // remote peer: our sends to it, including this one
}

// compiler holds the state for compiling one program.
type compiler struct {
	dataflow
	p             *Program
	me            int
	local         int32
	localOf       []int32 // local rank of each team rank, or -1
	peers         map[int]*peerAccesses
	pending       map[int32][]pendingSend // by chunk
	awaited       []int32                 // by local rank: the step count already awaited, or -1
	final         []chunkState
	copied        []bool // by chunk: a task also makes the local copy from In to Out
	writer        []int  // by chunk: the instruction that last wrote it, or -1
	combiner      []int  // by chunk: the instruction that last combined it, or -1
	partial       []bool // by chunk: the combined value was sent on to be combined further
	eagerSent     [eagerSlots]bool
	linkSends     map[int]uint64
	firstBlocking int // index of the first instruction that may block, or -1
	sizes         thresholds
	helpers       bool // waiting ranks may help with tasks
	onDevice      bool
	pushedBy      []int32 // by local rank: its step count once it has written all results that only the epilogue awaits
	segments      bool    // the device takes tasks with several segments
	batch         int     // the current one; see markBatch
	batchStarts   []int   // the first instruction of each
}

func (r *Rank) compile(c Case) (*Program, error) {
	if err := c.validate(len(r.team.Global)); err != nil {
		return nil, err
	}
	p := &Program{c: c, ranks: len(r.team.Global), replies: r.repliesAfter(&c)}
	if c.Op.Reduces() {
		p.kernels = reduce.For(c.Dtype, c.Redop)
	}
	chunks := c.Schedule.Shape().Chunks()
	b := &compiler{
		dataflow:      dataflow{c: &p.c, team: &r.team, eager: c.fitsEager() && r.dev == nil},
		p:             p,
		me:            r.team.Me,
		local:         r.local,
		localOf:       r.shared.localOf,
		peers:         map[int]*peerAccesses{},
		pending:       map[int32][]pendingSend{},
		awaited:       make([]int32, len(r.shared.ranks)),
		copied:        make([]bool, chunks),
		writer:        make([]int, chunks),
		combiner:      make([]int, chunks),
		partial:       make([]bool, chunks),
		linkSends:     map[int]uint64{},
		firstBlocking: -1,
		sizes:         r.hub.sizes,
		helpers:       len(r.shared.ranks) > 1 && r.dev == nil,
		onDevice:      r.dev != nil,
		pushedBy:      make([]int32, len(r.shared.ranks)),
		segments:      r.segmented != nil,
	}
	for i := range b.awaited {
		b.awaited[i] = -1
	}
	for i := range b.writer {
		b.writer[i], b.combiner[i] = -1, -1
	}
	if err := b.tracePeers(); err != nil {
		return nil, err
	}
	if r.slicesBroadcast(&c) {
		b.emitSlicedBroadcast()
	} else if r.slicesOnDevices(&c) {
		b.emitDeviceSlices()
	} else if err := b.build(); err != nil {
		return nil, err
	}
	p.forwards = p.forwardsAfterWait()
	if r.dev == nil && (!p.forwards || !r.hub.oversubscribed && !r.hub.Beside) { // otherwise other ranks may have to steal its steps
		p.fast = p.findFastPath()
	}
	if c.Schedule.Shape().Line {
		p.linkNextChunks()
	}
	if r.wire != nil && r.wire.expecter != nil && len(r.shared.ranks) == 1 && r.dev == nil {
		p.preposted = p.findPreposted()
	}
	return p, nil
}

// tracePeers computes the accesses of every peer of this rank.
func (b *compiler) tracePeers() error {
	s := b.c.Schedule
	b.p.eagerOnly = true
	for i := range s.Len(b.me) {
		t := s.Step(b.me, i)
		q := int(t.Peer)
		if q < 0 || q >= b.p.ranks || q == b.me || t.Chunk < 0 || int(t.Chunk) >= len(b.writer) {
			return fmt.Errorf("step %d: peer %d chunk %d does not exist", i, t.Peer, t.Chunk)
		}
		if b.peers[q] != nil {
			continue
		}
		p := &peerAccesses{rank: q, local: b.localOf[q]}
		b.peers[q] = p
		// For a remote peer it only matters whether it combines, and only for avg, where the last combination
		// divides.
		if p.local < 0 && b.c.Redop != reduce.Avg {
			continue
		}
		accesses, _ := b.trace(q, b.me)
		for _, t := range accesses {
			if t.Kind == Send {
				p.sends = append(p.sends, t)
				b.p.eagerOnly = b.p.eagerOnly && (p.local < 0 || t.slot >= 0)
			} else {
				p.recvs = append(p.recvs, t)
			}
		}
	}
	return nil
}

// build compiles the rank's own steps, fusing those that form one pass over memory.
func (b *compiler) build() error {
	accesses, final := b.trace(b.me, -1)
	b.final = final
	for i := range accesses {
		t := &accesses[i]
		if t.Kind == Send && b.localOf[t.Peer] >= 0 && t.slot < 0 {
			b.p.eagerOnly = false
		}
		_, size := b.ownRef(t.Chunk, t.loc)
		b.p.sharesTasks = b.p.sharesTasks || size >= b.sizes.share && b.helpers
	}
	for i := 0; i < len(accesses); {
		var n int
		var err error
		b.markBatch(&accesses[i])
		switch t := &accesses[i]; {
		case t.Kind == Send:
			n, err = b.emitSends(accesses[i:], nil)
		case b.localOf[t.Peer] < 0:
			n = 1
			b.emitLinkRecv(t)
		default:
			n, err = b.emitLocalRecvs(accesses[i:])
		}
		if err != nil {
			return err
		}
		i += n
	}
	end := len(b.p.code)
	b.emitEpilogue()
	b.markAverages()
	b.fuseBatches(end)
	b.emitLocalCopies()
	return nil
}

// emit appends an instruction.
func (b *compiler) emit(in instr) {
	if b.firstBlocking < 0 && in.code != opLinkSend && in.code != opSendEager {
		b.firstBlocking = len(b.p.code)
	}
	b.p.code = append(b.p.code, in)
}

// ref returns the location and size of a chunk in buffer w of a local rank.
func (b *compiler) ref(rank int, local int32, chunk int32, w Where) (bufferRef, int64) {
	in, out := b.c.place(rank, int(chunk))
	size := int64(b.c.Dtype.Size())
	span := out
	switch {
	case w == In:
		span = in
	case w == Work && out.Where != Work: // a result that pickScratch redirected
		off, _ := b.c.Schedule.Shape().Span(b.c.Op, int(chunk), b.c.Count, b.c.Dtype.Size())
		span.Off = int(off)
	}
	s := bufferRef{off: int64(span.Off) * size, local: local, where: w}
	n := int64(span.Len) * size
	if local == b.local {
		b.p.need[w] = max(b.p.need[w], s.off+n)
	}
	return s, n
}

func (b *compiler) ownRef(chunk int32, w Where) (bufferRef, int64) {
	return b.ref(b.me, b.local, chunk, w)
}

// await emits a wait until the peer has done want steps, unless an earlier wait covers it.
func (b *compiler) await(q *peerAccesses, want, chunk int32) {
	if b.awaited[q.local] >= want {
		return
	}
	b.awaited[q.local] = want
	b.emit(instr{code: opAwaitSteps, local: q.local, peer: int32(q.rank), chunk: chunk, want: want, steps: b.stepsDone()})
}

// stepsDone returns the number of steps completed by the instructions emitted so far.
func (b *compiler) stepsDone() int32 {
	if n := len(b.p.code); n > 0 {
		return b.p.code[n-1].steps
	}
	return 0
}

// waitForReaders emits waits for all pending sends that read the chunk in the given set of buffers.
func (b *compiler) waitForReaders(chunk int32, set uint8) {
	keep := b.pending[chunk][:0]
	for _, l := range b.pending[chunk] {
		switch {
		case l.bits&set == 0:
			keep = append(keep, l)
		case l.q.local >= 0:
			b.await(l.q, l.want, chunk)
		default:
			b.emit(instr{code: opLinkWaitSent, peer: int32(l.q.rank), chunk: chunk, n: b.linkSends[l.q.rank] - l.n, steps: b.stepsDone()})
		}
	}
	b.pending[chunk] = keep
}

// aliased reports whether the chunk's input and result are the same memory.
func (b *compiler) aliased(chunk int32) bool {
	in, out := b.c.place(b.me, int(chunk))
	return b.c.InPlace && in.Where == In && out.Where == Out
}

// emitTask emits one pass over memory. t is the access that it performs, or nil for a plain copy.
func (b *compiler) emitTask(t *access, src, dst []bufferRef, size int64, steps int32) {
	p := b.p
	k := task{p: p, src: int32(len(p.refs)), dst: int32(len(p.refs) + len(src)), size: size}
	p.refs = append(append(p.refs, src...), dst...)
	k.end = int32(len(p.refs))
	p.maxOperands = max(p.maxOperands, len(src)+len(dst))
	total := b.c.Count * int64(b.c.Dtype.Size())
	k.stream = total >= b.sizes.stream && !(b.c.InPlace && len(src) > 1) // in place, a destination is also a source and so already cached
	if b.helpers && size >= b.sizes.share {
		k.block = roundUp(max(b.sizes.block, (size+maxTaskBlocks-1)/maxTaskBlocks), pageBytes)
	}
	p.tasks = append(p.tasks, k)
	if t != nil {
		b.writer[t.Chunk] = len(p.code)
		if t.Kind == Combine {
			b.combiner[t.Chunk], b.partial[t.Chunk] = len(p.code), false
		}
	}
	in := instr{code: opTask, publish: true, peer: -1, chunk: -1, task: int32(len(p.tasks) - 1), steps: steps}
	if t != nil {
		in.chunk = t.Chunk
	}
	b.emit(in)
}

// keepCached disables non-temporal stores for the task that wrote the chunk, because it will be read again.
func (b *compiler) keepCached(chunk int32) {
	if w := b.writer[chunk]; w >= 0 && b.p.code[w].code == opTask {
		b.p.tasks[b.p.code[w].task].stream = false
	}
}

// emitLinkRecv compiles a receive from another process.
func (b *compiler) emitLinkRecv(t *access) {
	b.waitForReaders(t.Chunk, bufferBits(t.loc, b.aliased(t.Chunk)))
	to, size := b.ownRef(t.Chunk, t.loc)
	in := instr{code: opLinkRecv, publish: true, peer: t.Peer, chunk: t.Chunk, at: to, size: size, steps: int32(t.index + 1)}
	b.writer[t.Chunk] = len(b.p.code)
	if t.Kind == Combine {
		in.code = opLinkReduce
		in.a, _ = b.ownRef(t.Chunk, t.from)
		b.combiner[t.Chunk], b.partial[t.Chunk] = len(b.p.code), false
	}
	b.emit(in)
}

// emitEpilogue copies results from scratch space to Out, and waits until no peer uses this rank's buffers.
func (b *compiler) emitEpilogue() {
	steps := int32(b.c.Schedule.Len(b.me))
	for chunk := range b.final {
		if _, out := b.c.place(b.me, chunk); b.final[chunk].loc == Work && out.Where == Out && out.Len > 0 {
			b.waitForReaders(int32(chunk), bufferBits(Out, b.aliased(int32(chunk))))
			from, size := b.ownRef(int32(chunk), Work)
			to, _ := b.ownRef(int32(chunk), Out)
			b.emitTask(nil, []bufferRef{from}, []bufferRef{to}, size, steps)
		}
	}
	want := b.pushedBy
	onLink := make([]bool, b.p.ranks)
	for _, sends := range b.pending {
		for _, l := range sends {
			if l.q.local < 0 {
				onLink[l.q.rank] = true
			} else {
				want[l.q.local] = max(want[l.q.local], l.want)
			}
		}
	}
	for q := range b.p.ranks {
		switch local := b.localOf[q]; {
		case onLink[q]:
			b.emit(instr{code: opLinkWaitSent, peer: int32(q), chunk: -1, steps: steps})
		case local >= 0 && want[local] > 0:
			b.await(b.peers[q], want[local], -1)
		}
	}
}

// markAverages makes the last combination of each chunk divide by the number of ranks, if the operator is avg.
func (b *compiler) markAverages() {
	if b.c.Redop != reduce.Avg || !b.c.Op.Reduces() {
		return
	}
	for chunk, at := range b.combiner {
		if at < 0 || b.partial[chunk] {
			continue
		}
		if in := &b.p.code[at]; in.code == opTask {
			b.p.tasks[in.task].finish = true
		} else {
			in.finish = true
		}
	}
}

// emitLocalCopies copies the inputs that are results unchanged. The copies go before the first blocking
// instruction, so that they do not delay the sends that peers wait for.
func (b *compiler) emitLocalCopies() {
	at := b.firstBlocking
	if at < 0 {
		at = len(b.p.code)
	}
	rest := append([]instr(nil), b.p.code[at:]...)
	b.p.code = b.p.code[:at]
	done := int32(0) // the progress published so far, which a copy does not advance
	for _, in := range b.p.code {
		if in.publish {
			done = in.steps
		}
	}
	var from, to bufferRef
	var size int64
	flush := func() {
		if size > 0 {
			b.emitTask(nil, []bufferRef{from}, []bufferRef{to}, size, done)
		}
		size = 0
	}
	for chunk := range b.final {
		in, out := b.c.place(b.me, chunk)
		if in.Where != In || out.Where != Out || out.Len == 0 || b.final[chunk].written > 0 || b.copied[chunk] || b.aliased(int32(chunk)) {
			continue
		}
		f, n := b.ownRef(int32(chunk), In)
		t, _ := b.ownRef(int32(chunk), Out)
		if size == 0 || f.off != from.off+size || t.off != to.off+size {
			flush()
			from, to = f, t
		}
		size += n
	}
	flush()
	b.p.code = append(b.p.code, rest...)
}

func roundUp(n, to int64) int64 { return (n + to - 1) / to * to }
