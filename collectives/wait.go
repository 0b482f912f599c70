package collectives

import (
	"fmt"
	"runtime"
	"time"

	"busbw/collectives/host"
	"busbw/collectives/transport"
)

// awaitProgress waits until the progress of local rank q has reached want.
func (r *Rank) awaitProgress(q int32, want uint64) error {
	if r.seen[q] >= want {
		return nil
	}
	c := &r.shared.ranks[q]
	for range r.spins {
		if w := c.progress.Load(); w >= want {
			r.seen[q] = w
			return nil
		}
		if r.help && uint32(c.claim.Load()) != 0 {
			r.assist(c, q)
		}
	}
	w := backoff{r: r, q: q}
	for {
		if w := c.progress.Load(); w >= want {
			r.seen[q] = w
			r.waitingFor.Store(0)
			return nil
		}
		if r.help && uint32(c.claim.Load()) != 0 {
			r.assist(c, q)
			continue
		}
		if r.stealWhileWaiting() {
			continue
		}
		if err := w.wait(); err != nil {
			return err
		}
	}
}

// backoff is the state of one long wait, for local rank q.
type backoff struct {
	r     *Rank
	q     int32
	count int
	since time.Time
	sleep time.Duration
}

// sharedCPUSpins is the number of polls before the first yield (about 40 µs) when each team member has its own
// CPU, but other processes compete for them. Ranks that yield sooner rarely run at the same time.
const sharedCPUSpins = 40000

// A long wait yields from the start. It begins to sleep once it has lasted so long that the wakeup latency no
// longer affects the measurement.
const (
	yieldFor = 100 * time.Millisecond
	maxSleep = time.Millisecond
	// These apply when ranks of other processes compete for the CPUs. Each terminal, service and container is a
	// scheduling group (sched_autogroup, cgroups), and a yield only helps threads of the same group.
	sharedCPUYieldFor = 300 * time.Microsecond
	sharedCPUMaxSleep = 100 * time.Microsecond
)

// wait yields or sleeps once. It fails if the run is aborted or the link fails.
func (w *backoff) wait() error {
	r := w.r
	if err := r.abort.Err(); err != nil {
		return fmt.Errorf("%w: %v", transport.ErrAborted, err)
	}
	if r.wire != nil && w.count%4 == 0 {
		if err := r.wire.Poll(); err != nil {
			return r.errorIn(fmt.Sprintf("while waiting for rank %d", r.team.Global[r.shared.locals[w.q]]), err)
		}
	}
	patience, sleepLimit := yieldFor, maxSleep
	if r.hub.Beside {
		patience, sleepLimit = sharedCPUYieldFor, sharedCPUMaxSleep
	}
	if w.sleep > 0 {
		time.Sleep(w.sleep)
		w.sleep = min(2*w.sleep, sleepLimit)
		return nil
	}
	w.count++
	if r.hub.useGosched || w.count%64 == 0 {
		runtime.Gosched()
	} else {
		host.Yield()
	}
	if w.count%256 == 0 {
		switch {
		case w.since.IsZero():
			w.since = time.Now()
		case time.Since(w.since) > patience:
			w.sleep = 20 * time.Microsecond
			r.waitingFor.Store(uint64(r.shared.locals[w.q]) + 1)
		}
	}
	return nil
}
