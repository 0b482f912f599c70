package collectives

import (
	"errors"
	"fmt"
	"unsafe"

	"busbw/collectives/schedule"
	"busbw/collectives/transport"
)

// Run runs the program once. When it returns nil, the result is complete and the buffers may be reused. An error is
// fatal for all ranks: it is set in Abort, and Run must not be called again.
func (r *Rank) Run(p *Program, b Buffers) error {
	r.run++
	r.begun++
	r.replies = p.replies
	r.runs.Store(r.begun)
	var err error
	in, out := unsafe.Pointer(unsafe.SliceData(b.In)), unsafe.Pointer(unsafe.SliceData(b.Out))
	if !p.fits(&b) || p.overlaps(uintptr(in), uintptr(out)) {
		err = p.bufferError(&b)
	} else {
		r.base[schedule.In], r.base[schedule.Out], r.base[schedule.Work] = in, out, unsafe.Pointer(unsafe.SliceData(b.Work))
		if !p.eagerOnly || p.sharesTasks || r.dev != nil { // otherwise no rank reads base, and the store would delay the eager sends
			r.self.base[schedule.In], r.self.base[schedule.Out], r.self.base[schedule.Work] = in, out, r.base[schedule.Work]
		}
		switch fast := p.usesFastPath() && r.tracing == nil; {
		case fast && p.eagerOnly:
			err = r.runEager(p)
		case fast:
			err = r.runSlice(p)
		case r.maxRecordings > 0:
			err = wrapReplayError(r.runRecorded(p))
		case r.dev != nil:
			err = r.runOnDevice(p)
		default:
			err = r.execute(p)
		}
	}
	if err != nil {
		err = r.errorIn(p.c.Op.String(), err)
		r.abort.Set(err)
		return err
	}
	r.self.progress.Store(progressAt(r.run, -1))
	return nil
}

// fits reports whether the buffers are large enough.
func (p *Program) fits(b *Buffers) bool {
	return int64(len(b.In)) >= p.need[schedule.In] && int64(len(b.Out)) >= p.need[schedule.Out] && int64(len(b.Work)) >= p.need[schedule.Work]
}

// overlaps reports whether In and Out overlap although the case is out of place.
func (p *Program) overlaps(in, out uintptr) bool {
	inBytes, outBytes := uintptr(p.need[schedule.In]), uintptr(p.need[schedule.Out])
	intersect := in < out+outBytes && out < in+inBytes
	return intersect && !p.c.InPlace && min(inBytes, outBytes) > 0
}

// bufferError returns the error for buffers that fail fits or overlaps.
func (p *Program) bufferError(b *Buffers) error {
	for i, have := range [...]int{schedule.In: len(b.In), schedule.Out: len(b.Out), schedule.Work: len(b.Work)} {
		if int64(have) < p.need[i] {
			return fmt.Errorf("%s holds %d bytes, the program needs %d",
				[...]string{schedule.In: "in", schedule.Out: "out", schedule.Work: "work"}[i], have, p.need[i])
		}
	}
	return errors.New("in and out overlap, but the case is not in place")
}

// execute runs the program in the interpreter, with or without work stealing.
func (r *Rank) execute(p *Program) error {
	if p.sendsEager {
		if err := r.awaitReaders(p); err != nil {
			return err
		}
	}
	if !p.eagerOnly {
		r.self.progress.Store(progressAt(r.run, 0))
	}
	r.mark = 0
	stealing := p.forwards && r.tracing == nil && r.stealsWork()
	r.help = p.sharesTasks && !stealing // with work stealing, shared blocks would move chunks between CPUs
	if err := r.prepostReceives(p); err != nil {
		return err
	}
	if stealing {
		return r.runStealing(p)
	}
	return r.interpret(p, p.code)
}

// interpret executes instructions, on the rank's own thread or on one that holds its stealLock.
func (r *Rank) interpret(p *Program, code []instr) error {
	for i := range code {
		in := &code[i]
		var err error
		if r.tracing != nil {
			r.tracing.starts = append(r.tracing.starts, r.tracing.now())
		}
		switch in.code {
		case opTask:
			if r.dev == nil {
				err = r.runTask(&p.tasks[in.task])
			} else {
				err = r.queueTask(&p.tasks[in.task])
			}
		case opAwaitSteps:
			if r.dev == nil {
				err = r.awaitProgress(in.local, progressAt(r.run, in.want))
			} else if err = r.awaitPeer(in.local, progressAt(r.run, in.want)); err == nil {
				err = r.queueWait(in.local, in.want)
			}
		case opAwaitEager:
			err = r.awaitEager(in.local, in.slot)
		case opSendEager:
			r.sendEager(in)
		case opLinkSend:
			peer := r.team.Global[in.peer]
			r.wire.sent[peer]++
			err = r.wire.Send(peer, r.bytes(in.at, in.size))
		case opLinkWaitSent:
			peer := r.team.Global[in.peer]
			err = r.wire.WaitSent(peer, r.wire.sent[peer]-in.n)
		case opLinkRecv:
			err = r.wire.Recv(r.team.Global[in.peer], r.bytes(in.at, in.size))
		case opLinkReduce:
			to := r.bytes(in.at, in.size)
			err = r.wire.Reduce(r.team.Global[in.peer], to, r.bytes(in.a, in.size), p.kernels)
			if err == nil && in.finish {
				err = r.divideByRanks(p, to)
			}
		}
		if err != nil {
			return p.wrapError(r, in, err)
		}
		if in.publish {
			if r.dev != nil {
				if err := r.markDevice(in.steps); err != nil {
					return p.wrapError(r, in, err)
				}
			}
			r.self.progress.Store(progressAt(r.run, in.steps))
		}
	}
	return nil
}

func (r *Rank) pointer(s bufferRef) unsafe.Pointer { return unsafe.Add(r.base[s.where], s.off) }

func (r *Rank) bytes(s bufferRef, size int64) []byte {
	return unsafe.Slice((*byte)(r.pointer(s)), size)
}

// verb describes the instruction in errors and traces.
func (o opcode) verb() string {
	return [...]string{opTask: "combine", opAwaitSteps: "wait for", opAwaitEager: TraceReceive, opSendEager: "send",
		opLinkSend: TraceSend, opLinkWaitSent: TraceSend, opLinkRecv: TraceReceive, opLinkReduce: TraceReduce}[o]
}

// wrapError adds an instruction's step, peer and chunk to its error.
func (p *Program) wrapError(r *Rank, in *instr, err error) error {
	text := fmt.Sprintf("step %d: %s", in.steps, in.code.verb())
	if in.peer >= 0 {
		text += fmt.Sprintf(" rank %d", r.team.Global[in.peer])
	}
	if in.chunk >= 0 {
		text += fmt.Sprintf(" chunk %d", in.chunk)
	}
	return r.errorIn(text, err)
}

// errorIn adds what the rank was doing to an error.
func (r *Rank) errorIn(doing string, err error) error {
	return &transport.RankError{Rank: r.globalRank(), Doing: doing, Err: err}
}
