package collectives

import (
	"unsafe"

	"busbw/collectives/reduce"
)

// fastPath runs a program without the interpreter. It applies to programs with at most one task and no link, which
// covers most small collectives in memory. These take little longer than moving one cache line between cores, and
// the interpreter would double that.
//
// There are two forms: all data travels in eager slots, or each rank computes its slice of all results between two
// synchronizations.
type fastPath struct {
	sends, recvs  []instr
	before, after []instr      // waits before and after the task
	task          *task        // nil if the rank only sends
	pass          reduce.Fixed // the task's kernel
	steps         int32        // steps completed by the task
}

// findFastPath returns the program's fast path, or nil if it has none.
func (p *Program) findFastPath() *fastPath {
	code := p.code
	take := func(op opcode) (part []instr) {
		n := 0
		for n < len(code) && code[n].code == op && (op != opAwaitSteps || !code[n].publish) {
			n++
		}
		part, code = code[:n], code[n:]
		return part
	}
	b := &fastPath{sends: take(opSendEager), recvs: take(opAwaitEager), before: take(opAwaitSteps)}
	if len(p.tasks) == 1 {
		for _, in := range take(opTask) {
			b.task, b.steps = &p.tasks[in.task], in.steps
			b.pass = b.task.fixedKernel()
		}
	}
	b.after = take(opAwaitSteps)
	allEager := p.eagerOnly && !p.sharesTasks && len(b.before)+len(b.after) == 0
	awaitsAllRanks := len(b.before) == p.ranks-1 && len(b.after) == p.ranks-1
	hasOnlyTask := b.task != nil && len(b.sends)+len(b.recvs) == 0
	sliced := !p.eagerOnly && hasOnlyTask && awaitsAllRanks
	if len(code) > 0 || !allEager && !sliced {
		return nil
	}
	return b
}

// usesFastPath reports whether to take the fast path. Large results that bypass the caches are faster if waiting
// ranks help.
func (p *Program) usesFastPath() bool {
	if p.fast == nil || p.cached {
		return p.fast != nil
	}
	bypassesCaches := p.fast.task != nil && p.fast.task.stream
	return !p.sharesTasks && !bypassesCaches
}

// runEager runs the fast path of an eagerOnly program. It computes the operand addresses while the messages are in
// flight.
func (r *Rank) runEager(p *Program) error {
	b := p.fast
	if p.sendsEager {
		if err := r.awaitReaders(p); err != nil {
			return err
		}
		for i := range b.sends {
			r.sendEager(&b.sends[i])
		}
	}
	if t := b.task; t != nil {
		at := r.operands(&r.ownPtrs, t, 0)
		for i := range b.recvs {
			in := &b.recvs[i]
			if err := r.awaitEager(in.local, in.slot); err != nil {
				return p.wrapError(r, in, err)
			}
		}
		b.pass(at)
	}
	for i := range b.sends { // readers still hold the cache lines of the next run's slots
		prefetchForWrite(unsafe.Pointer(&r.self.eager[^r.run&1][b.sends[i].slot]))
	}
	return nil
}

// runSlice runs the fast path of any other program. No rank helps with the task: the others have their own, and
// moving a block to another cache costs more than it saves.
func (r *Rank) runSlice(p *Program) error {
	b, progress := p.fast, &r.self.progress
	progress.Store(progressAt(r.run, 0))
	r.help = false
	for i := range b.before {
		in := &b.before[i]
		if err := r.awaitProgress(in.local, progressAt(r.run, in.want)); err != nil {
			return p.wrapError(r, in, err)
		}
	}
	at := r.operands(&r.ownPtrs, b.task, 0)
	prefetchForWrite(unsafe.Pointer(progress))
	done := progressAt(r.run, b.steps) // computed early, because the task evicts the L1 cache
	b.pass(at)
	progress.Store(done)
	for i := range b.after {
		in := &b.after[i]
		if err := r.awaitProgress(in.local, progressAt(r.run, in.want)); err != nil {
			return p.wrapError(r, in, err)
		}
	}
	return nil
}
