package collectives

import (
	"fmt"
	"math/bits"
	"runtime"
	"syscall"
	"time"

	"busbw/collectives/reduce"
)

// sharing is what a rank needs to share the blocks of large tasks.
type sharing struct {
	jobs  uint32 // shared tasks so far
	help  bool   // others' tasks are worth helping with
	hands hands  // for its program's tasks
	aside hands  // for blocks of others' tasks
}

// awaitWord returns when the rank of the cell has come as far as want.
func (r *Rank) awaitWord(q int32, want uint64) error {
	if r.seen[q] >= want {
		return nil
	}
	c := &r.meet.cells[q]
	for range r.spins {
		if w := c.word.Load(); w >= want {
			r.seen[q] = w
			return nil
		}
		if r.help && uint32(c.claim.Load()) != 0 {
			r.assist(c, q)
		}
	}
	w := pause{r: r, q: q}
	for {
		if w := c.word.Load(); w >= want {
			r.seen[q] = w
			r.await.Store(0)
			return nil
		}
		if r.help && uint32(c.claim.Load()) != 0 {
			r.assist(c, q)
			continue
		}
		if r.stepMeanwhile() {
			continue
		}
		if err := w.next(); err != nil {
			return err
		}
	}
}

// pause is one long wait.
type pause struct {
	r     *Rank
	q     int32
	count int
	since time.Time
	sleep time.Duration
}

// spinsBeside is how often a rank looks before it gives way where ranks of other
// processes want the processors, but each of its team has one of its own: some 40 µs.
// Those that give way sooner seldom have their processors at the same time.
const spinsBeside = 40000

// How a long wait goes on: it gives way to other threads at once, and sleeps
// once it has lasted so long that the waker will not be measured by it.
const (
	yieldFor  = 100 * time.Millisecond
	sleepMost = time.Millisecond
	// yieldBeside and napBeside are the same where ranks of other processes want
	// the processors: each terminal, service and container is a scheduling group
	// (sched_autogroup, cgroups), and a yield gives way within its own only.
	yieldBeside = 300 * time.Microsecond
	napBeside   = 100 * time.Microsecond
)

// next gives way once. It fails when the run is aborted or the wire fails.
func (w *pause) next() error {
	r := w.r
	if err := r.abort.Err(); err != nil {
		return fmt.Errorf("%w: %v", ErrAborted, err)
	}
	if r.wire != nil && w.count%4 == 0 {
		if err := r.wire.Poll(); err != nil {
			return fmt.Errorf("while waiting for rank %d: %w", r.team.Global[r.meet.locals[w.q]], err)
		}
	}
	patience, most := yieldFor, sleepMost
	if r.hub.Beside {
		patience, most = yieldBeside, napBeside
	}
	if w.sleep > 0 {
		time.Sleep(w.sleep)
		w.sleep = min(2*w.sleep, most)
		return nil
	}
	w.count++
	if r.hub.gosch || w.count%64 == 0 {
		runtime.Gosched()
	} else {
		syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0)
	}
	if w.count%256 == 0 {
		switch {
		case w.since.IsZero():
			w.since = time.Now()
		case time.Since(w.since) > patience:
			w.sleep = 20 * time.Microsecond
			r.await.Store(uint64(r.meet.locals[w.q]) + 1)
		}
	}
	return nil
}

// blockSpins is how often the owner of a task looks whether a helper has done its
// block before it gives way: the helper is at it, and it takes a few µs.
const blockSpins = 2000

// perform does a task, together with those who wait for it if it is large.
func (r *Rank) perform(t *task) error {
	if t.size <= letterBytes && t.end-t.src == 2 { // one source and one destination: the way to a kernel would take longer than the copy
		at := r.places(&r.hands, t, 0)
		reduce.Copy(at[1], at[0], int(t.size), false)
		return nil
	}
	if t.block == 0 || !r.help {
		r.copyPart(&r.hands, t, 0, t.size)
		return nil
	}
	c := r.self
	blocks := int((t.size + t.block - 1) / t.block)
	before := c.taken.Load()
	r.jobs++
	// Each store waits until the line is back from those who look for work: so there is mostly one, and the first blocks are not offered.
	if c.work.Load() != t {
		c.work.Store(t)
	}
	mine := r.portion(blocks)
	c.claim.Store(uint64(r.jobs)<<32 | (1<<blocks - 1<<mine))
	r.copyPart(&r.hands, t, 0, min(int64(mine)*t.block, t.size))
	mine += r.takeBlocks(&r.hands, c, t, 0)
	w := pause{r: r, q: r.me}
	for i := 0; c.taken.Load()-before != uint64(blocks-mine); i++ {
		if i > blockSpins {
			if err := w.next(); err != nil {
				return err
			}
		}
	}
	return nil
}

// portion is how many of so many open blocks a rank takes at once: most of its fair share. Each claim
// fetches a cache line from another processor, and the last are small, so that all end together.
func (r *Rank) portion(open int) int { return max(1, 3*open/(4*len(r.meet.cells))) }

// takeBlocks does blocks of the cell's open task until all are taken, looking from
// block first on. It says how many it has done.
func (r *Rank) takeBlocks(h *hands, c *cell, t *task, first int) (done int) {
	for {
		v := c.claim.Load()
		open := uint32(v)
		if open == 0 || c.work.Load() != t {
			return done
		}
		b := (bits.TrailingZeros32(bits.RotateLeft32(open, -first)) + first) % maxBlocks
		n := min(r.portion(bits.OnesCount32(open)), bits.TrailingZeros32(^(open >> b)))
		rest := v &^ ((1<<n - 1) << b)
		// The number in the claim's upper half makes this fail if the task has
		// been finished, and another begun, since the claim was read.
		if c.claim.CompareAndSwap(v, rest) {
			r.copyPart(h, t, int64(b)*t.block, min(int64(b+n)*t.block, t.size))
			if done += n; uint32(rest) == 0 {
				return done
			}
		}
	}
}

// assist takes blocks of the open task of the cell that this rank waits for,
// from its own share of them on. It says whether there were any.
func (r *Rank) assist(c *cell, q int32) (some bool) {
	t := c.work.Load()
	if t == nil || t.block == 0 {
		return false
	}
	n := len(r.meet.cells)
	blocks := int((t.size + t.block - 1) / t.block)
	first := (int(r.me-q) + n) % n * blocks / n
	done := r.takeBlocks(&r.aside, c, t, first)
	if done > 0 {
		c.taken.Add(uint64(done))
	}
	return done > 0
}
