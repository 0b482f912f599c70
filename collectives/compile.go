package collectives

import (
	"fmt"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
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
	if mayBeStolen := p.forwards && r.hub.sharesCPUs(); r.dev == nil && !mayBeStolen {
		p.fast = p.findFastPath()
	}
	if c.Schedule.Shape().Line {
		p.linkNextChunks()
	}
	if linkPreposts := r.wire != nil && r.wire.expecter != nil; linkPreposts && len(r.shared.ranks) == 1 && r.dev == nil {
		p.preposted = p.findPreposted()
	}
	return p, nil
}

// tracePeers computes the accesses of every peer of this rank.
func (c *compiler) tracePeers() error {
	s := c.c.Schedule
	c.p.eagerOnly = true
	for i := range s.Len(c.me) {
		t := s.Step(c.me, i)
		q := int(t.Peer)
		peerExists := q >= 0 && q < c.p.ranks && q != c.me
		chunkExists := t.Chunk >= 0 && int(t.Chunk) < len(c.writer)
		if !peerExists || !chunkExists {
			return fmt.Errorf("step %d: peer %d chunk %d does not exist", i, t.Peer, t.Chunk)
		}
		if c.peers[q] != nil {
			continue
		}
		p := &peerAccesses{rank: q, local: c.localOf[q]}
		c.peers[q] = p
		// For a remote peer it only matters whether it combines, and only for avg, where the last combination
		// divides.
		if p.local < 0 && c.c.Redop != reduce.Avg {
			continue
		}
		accesses, _ := c.trace(q, c.me)
		for _, t := range accesses {
			if t.Kind == schedule.Send {
				p.sends = append(p.sends, t)
				c.p.eagerOnly = c.p.eagerOnly && (p.local < 0 || t.slot >= 0)
			} else {
				p.recvs = append(p.recvs, t)
			}
		}
	}
	return nil
}

// build compiles the rank's own steps, fusing those that form one pass over memory.
func (c *compiler) build() error {
	accesses, final := c.trace(c.me, -1)
	c.final = final
	for i := range accesses {
		t := &accesses[i]
		if t.Kind == schedule.Send && c.localOf[t.Peer] >= 0 && t.slot < 0 {
			c.p.eagerOnly = false
		}
		_, size := c.ownRef(t.Chunk, t.loc)
		c.p.sharesTasks = c.p.sharesTasks || size >= c.sizes.share && c.helpers
	}
	for i := 0; i < len(accesses); {
		var n int
		var err error
		c.markBatch(&accesses[i])
		switch t := &accesses[i]; {
		case t.Kind == schedule.Send:
			n, err = c.emitSends(accesses[i:], nil)
		case c.localOf[t.Peer] < 0:
			n = 1
			c.emitLinkRecv(t)
		default:
			n, err = c.emitLocalRecvs(accesses[i:])
		}
		if err != nil {
			return err
		}
		i += n
	}
	end := len(c.p.code)
	c.emitEpilogue()
	c.markAverages()
	c.fuseBatches(end)
	c.emitLocalCopies()
	return nil
}

// emit appends an instruction.
func (c *compiler) emit(in instr) {
	if c.firstBlocking < 0 && in.code != opLinkSend && in.code != opSendEager {
		c.firstBlocking = len(c.p.code)
	}
	c.p.code = append(c.p.code, in)
}

// ref returns the location and size of a chunk in buffer w of a local rank.
func (c *compiler) ref(rank int, local int32, chunk int32, w schedule.Where) (bufferRef, int64) {
	in, out := c.c.place(rank, int(chunk))
	size := int64(c.c.Dtype.Size())
	span := out
	switch {
	case w == schedule.In:
		span = in
	case w == schedule.Work && out.Where != schedule.Work: // a result that pickScratch redirected
		off, _ := c.c.Schedule.Shape().Span(c.c.Op, int(chunk), c.c.Count, c.c.Dtype.Size())
		span.Off = int(off)
	}
	s := bufferRef{off: int64(span.Off) * size, local: local, where: w}
	n := int64(span.Len) * size
	if local == c.local {
		c.p.need[w] = max(c.p.need[w], s.off+n)
	}
	return s, n
}

func (c *compiler) ownRef(chunk int32, w schedule.Where) (bufferRef, int64) {
	return c.ref(c.me, c.local, chunk, w)
}

// await emits a wait until the peer has done want steps, unless an earlier wait covers it.
func (c *compiler) await(q *peerAccesses, want, chunk int32) {
	if c.awaited[q.local] >= want {
		return
	}
	c.awaited[q.local] = want
	c.emit(instr{code: opAwaitSteps, local: q.local, peer: int32(q.rank), chunk: chunk, want: want, steps: c.stepsDone()})
}

// stepsDone returns the number of steps completed by the instructions emitted so far.
func (c *compiler) stepsDone() int32 {
	if n := len(c.p.code); n > 0 {
		return c.p.code[n-1].steps
	}
	return 0
}

// waitForReaders emits waits for all pending sends that read the chunk in the given set of buffers.
func (c *compiler) waitForReaders(chunk int32, set uint8) {
	keep := c.pending[chunk][:0]
	for _, l := range c.pending[chunk] {
		switch {
		case l.bits&set == 0:
			keep = append(keep, l)
		case l.q.local >= 0:
			c.await(l.q, l.want, chunk)
		default:
			c.emit(instr{code: opLinkWaitSent, peer: int32(l.q.rank), chunk: chunk, n: c.linkSends[l.q.rank] - l.n, steps: c.stepsDone()})
		}
	}
	c.pending[chunk] = keep
}

// aliased reports whether the chunk's input and result are the same memory.
func (c *compiler) aliased(chunk int32) bool {
	in, out := c.c.place(c.me, int(chunk))
	return c.c.InPlace && in.Where == schedule.In && out.Where == schedule.Out
}

// emitTask emits one pass over memory. t is the access that it performs, or nil for a plain copy.
func (c *compiler) emitTask(t *access, src, dst []bufferRef, size int64, steps int32) {
	p := c.p
	k := task{p: p, src: int32(len(p.refs)), dst: int32(len(p.refs) + len(src)), size: size}
	p.refs = append(append(p.refs, src...), dst...)
	k.end = int32(len(p.refs))
	p.maxOperands = max(p.maxOperands, len(src)+len(dst))
	total := c.c.Count * int64(c.c.Dtype.Size())
	k.stream = total >= c.sizes.stream && !(c.c.InPlace && len(src) > 1) // in place, a destination is also a source and so already cached
	if c.helpers && size >= c.sizes.share {
		k.block = roundUp(max(c.sizes.block, (size+maxTaskBlocks-1)/maxTaskBlocks), pageBytes)
	}
	p.tasks = append(p.tasks, k)
	if t != nil {
		c.writer[t.Chunk] = len(p.code)
		if t.Kind == schedule.Combine {
			c.combiner[t.Chunk], c.partial[t.Chunk] = len(p.code), false
		}
	}
	in := instr{code: opTask, publish: true, peer: -1, chunk: -1, task: int32(len(p.tasks) - 1), steps: steps}
	if t != nil {
		in.chunk = t.Chunk
	}
	c.emit(in)
}

// keepCached disables non-temporal stores for the task that wrote the chunk, because it will be read again.
func (c *compiler) keepCached(chunk int32) {
	if w := c.writer[chunk]; w >= 0 && c.p.code[w].code == opTask {
		c.p.tasks[c.p.code[w].task].stream = false
	}
}

// emitLinkRecv compiles a receive from another process.
func (c *compiler) emitLinkRecv(t *access) {
	c.waitForReaders(t.Chunk, bufferBits(t.loc, c.aliased(t.Chunk)))
	to, size := c.ownRef(t.Chunk, t.loc)
	in := instr{code: opLinkRecv, publish: true, peer: t.Peer, chunk: t.Chunk, at: to, size: size, steps: int32(t.index + 1)}
	c.writer[t.Chunk] = len(c.p.code)
	if t.Kind == schedule.Combine {
		in.code = opLinkReduce
		in.a, _ = c.ownRef(t.Chunk, t.from)
		c.combiner[t.Chunk], c.partial[t.Chunk] = len(c.p.code), false
	}
	c.emit(in)
}

// emitEpilogue copies results from scratch space to Out, and waits until no peer uses this rank's buffers.
func (c *compiler) emitEpilogue() {
	steps := int32(c.c.Schedule.Len(c.me))
	for chunk := range c.final {
		if _, out := c.c.place(c.me, chunk); c.final[chunk].loc == schedule.Work && out.Where == schedule.Out && out.Len > 0 {
			c.waitForReaders(int32(chunk), bufferBits(schedule.Out, c.aliased(int32(chunk))))
			from, size := c.ownRef(int32(chunk), schedule.Work)
			to, _ := c.ownRef(int32(chunk), schedule.Out)
			c.emitTask(nil, []bufferRef{from}, []bufferRef{to}, size, steps)
		}
	}
	want := c.pushedBy
	onLink := make([]bool, c.p.ranks)
	for _, sends := range c.pending {
		for _, l := range sends {
			if l.q.local < 0 {
				onLink[l.q.rank] = true
			} else {
				want[l.q.local] = max(want[l.q.local], l.want)
			}
		}
	}
	for q := range c.p.ranks {
		switch local := c.localOf[q]; {
		case onLink[q]:
			c.emit(instr{code: opLinkWaitSent, peer: int32(q), chunk: -1, steps: steps})
		case local >= 0 && want[local] > 0:
			c.await(c.peers[q], want[local], -1)
		}
	}
}

// markAverages makes the last combination of each chunk divide by the number of ranks, if the operator is avg.
func (c *compiler) markAverages() {
	if c.c.Redop != reduce.Avg || !c.c.Op.Reduces() {
		return
	}
	for chunk, at := range c.combiner {
		if at < 0 || c.partial[chunk] {
			continue
		}
		if in := &c.p.code[at]; in.code == opTask {
			c.p.tasks[in.task].finish = true
		} else {
			in.finish = true
		}
	}
}

// emitLocalCopies copies the inputs that are results unchanged. The copies go before the first blocking
// instruction, so that they do not delay the sends that peers wait for.
func (c *compiler) emitLocalCopies() {
	at := c.firstBlocking
	if at < 0 {
		at = len(c.p.code)
	}
	rest := append([]instr(nil), c.p.code[at:]...)
	c.p.code = c.p.code[:at]
	done := int32(0) // the progress published so far, which a copy does not advance
	for _, in := range c.p.code {
		if in.publish {
			done = in.steps
		}
	}
	var from, to bufferRef
	var size int64
	flush := func() {
		if size > 0 {
			c.emitTask(nil, []bufferRef{from}, []bufferRef{to}, size, done)
		}
		size = 0
	}
	for chunk := range c.final {
		in, out := c.c.place(c.me, chunk)
		inBoth := in.Where == schedule.In && out.Where == schedule.Out && out.Len != 0
		isFilled := c.final[chunk].written > 0 || c.copied[chunk]
		if !inBoth || isFilled || c.aliased(int32(chunk)) {
			continue
		}
		f, n := c.ownRef(int32(chunk), schedule.In)
		t, _ := c.ownRef(int32(chunk), schedule.Out)
		if size == 0 || f.off != from.off+size || t.off != to.off+size {
			flush()
			from, to = f, t
		}
		size += n
	}
	flush()
	c.p.code = append(c.p.code, rest...)
}

func roundUp(n, to int64) int64 { return (n + to - 1) / to * to }
