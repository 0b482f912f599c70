package collectives

import (
	"unsafe"

	"busbw/collectives/reduce"
)

// brief is the parts of a program that has at most one pass and no wire. Most short collectives in memory are such.
// They take little more than a cache line from core to core, and the interpreter would take as long again.
// Either all data goes as letters, or each rank makes its slice of all results between two meetings.
type brief struct {
	posts, letters []instr
	before, after  []instr      // waits for steps
	task           *task        // nil: it only posts
	pass           reduce.Fixed // of the task
	steps          int32        // that are done after it
}

// briefForm finds the parts; nil if the program has another form.
func (p *Program) briefForm() *brief {
	code := p.code
	take := func(op opcode) (part []instr) {
		n := 0
		for n < len(code) && code[n].code == op && (op != awaitSteps || !code[n].mark) {
			n++
		}
		part, code = code[:n], code[n:]
		return part
	}
	b := &brief{posts: take(postLetter), letters: take(awaitLetter), before: take(awaitSteps)}
	if len(p.tasks) == 1 {
		for _, in := range take(doTask) {
			b.task, b.steps = &p.tasks[in.task], in.steps
			b.pass = b.task.fixed()
		}
	}
	b.after = take(awaitSteps)
	byLetters := p.quiet && !p.shared && len(b.before)+len(b.after) == 0
	bySlices := !p.quiet && len(b.posts)+len(b.letters) == 0 && b.task != nil && len(b.before) == p.ranks-1 && len(b.after) == p.ranks-1
	if len(code) > 0 || !byLetters && !bySlices {
		return nil
	}
	return b
}

// runsBrief says whether the brief form serves. Large results that bypass the caches are worth sharing out.
func (p *Program) runsBrief() bool {
	return p.brief != nil && (p.cached || !p.shared && (p.brief.task == nil || !p.brief.task.stream))
}

// runLetters runs a brief program that is quiet. The places of the pass are found while the letters travel.
func (r *Rank) runLetters(p *Program) error {
	b := p.brief
	if p.posts {
		if err := r.awaitReaders(p); err != nil {
			return err
		}
		for i := range b.posts {
			r.post(&b.posts[i])
		}
	}
	if t := b.task; t != nil {
		at := r.places(&r.hands, t, 0)
		for i := range b.letters {
			in := &b.letters[i]
			if err := r.awaitLetter(in.cell, in.letter); err != nil {
				return p.explain(r, in, err)
			}
		}
		b.pass(at)
	}
	for i := range b.posts { // readers still hold the lines of the next run's letters
		reclaim(unsafe.Pointer(&r.self.letters[^r.run&1][b.posts[i].letter]))
	}
	return nil
}

// runSlice runs any other brief program. Nobody helps with its pass: the others have their own,
// and a block that changes caches costs more than it saves.
func (r *Rank) runSlice(p *Program) error {
	b, word := p.brief, &r.self.word
	word.Store(moment(r.run, 0))
	r.help = false
	for i := range b.before {
		in := &b.before[i]
		if err := r.awaitWord(in.cell, moment(r.run, in.want)); err != nil {
			return p.explain(r, in, err)
		}
	}
	at := r.places(&r.hands, b.task, 0)
	reclaim(unsafe.Pointer(word))
	done := moment(r.run, b.steps) // now: the pass empties the first-level cache
	b.pass(at)
	word.Store(done)
	for i := range b.after {
		in := &b.after[i]
		if err := r.awaitWord(in.cell, moment(r.run, in.want)); err != nil {
			return p.explain(r, in, err)
		}
	}
	return nil
}
