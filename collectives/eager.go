package collectives

const (
	eagerBytes = 56 // fills a cache line together with the run number
	eagerSlots = 64 // per program; consecutive runs alternate between two sets
)

// eagerSlot carries a chunk so small that copying it is cheaper than waiting for the receiver to read it in place.
type eagerSlot struct {
	run  releaseUint64
	data [eagerBytes]byte
}

// eagerReaders lists the local ranks that were sent eager messages in a run.
type eagerReaders struct {
	run     uint64
	readers []int32
}

// sendEager copies a chunk into its eager slot and publishes it.
func (r *Rank) sendEager(in *instr) {
	s := &r.self.eager[r.run&1][in.slot]
	copy(s.data[:], r.bytes(in.at, in.size))
	s.run.Store(r.run)
}

// awaitReaders waits until the eager slots that this run overwrites, last used two runs ago, have been read.
// Usually r.seen already proves that.
func (r *Rank) awaitReaders(p *Program) error {
	m := &r.self.eagerSent[r.run&1]
	for _, q := range m.readers {
		if r.seen[q] >= progressAt(m.run, -1) {
			continue
		}
		if err := r.awaitProgress(q, progressAt(m.run, -1)); err != nil {
			return r.errorIn("eager messages of an earlier run", err)
		}
	}
	m.run, m.readers = r.run, p.eagerReaders
	return nil
}

// awaitEager waits until local rank q has written the eager slot in this run. That also proves that q has finished
// all earlier runs.
func (r *Rank) awaitEager(q, slot int32) error {
	s := &r.shared.ranks[q].eager[r.run&1][slot]
	for i := 0; s.run.Load() != r.run; i++ {
		if i < r.spins {
			continue
		}
		w := backoff{r: r, q: q}
		for s.run.Load() != r.run {
			if r.stealWhileWaiting() {
				continue
			}
			if err := w.wait(); err != nil {
				return err
			}
		}
		r.waitingFor.Store(0)
		break
	}
	r.seen[q] = max(r.seen[q], r.run<<32-1)
	return nil
}
