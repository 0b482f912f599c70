package collectives

import (
	"fmt"
)

// post writes a letter.
func (r *Rank) post(in *instr) {
	l := &r.self.letters[r.run&1][in.letter]
	copy(l.data[:], r.bytes(in.at, in.size))
	l.run.Store(r.run)
}

// awaitReaders waits until the letters of the run before the last, which this run
// overwrites, have been read. They nearly always have, and the rank knows it.
func (r *Rank) awaitReaders(p *Program) error {
	m := &r.self.posted[r.run&1]
	for _, q := range m.readers {
		if r.seen[q] >= moment(m.run, -1) {
			continue
		}
		if err := r.awaitWord(q, moment(m.run, -1)); err != nil {
			return fmt.Errorf("letters of an earlier run: %w", err)
		}
	}
	m.run, m.readers = r.run, p.readers
	return nil
}

// awaitLetter returns when the rank of the cell has written that letter of this
// run. The letter proves that the rank had finished the runs before.
func (r *Rank) awaitLetter(q, number int32) error {
	l := &r.meet.cells[q].letters[r.run&1][number]
	for i := 0; l.run.Load() != r.run; i++ {
		if i < r.spins {
			continue
		}
		w := pause{r: r, q: q}
		for l.run.Load() != r.run {
			if r.stepMeanwhile() {
				continue
			}
			if err := w.next(); err != nil {
				return err
			}
		}
		r.await.Store(0)
		break
	}
	r.seen[q] = max(r.seen[q], r.run<<32-1)
	return nil
}
