package launch

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// An adaptiveLimiter limits concurrent requests. It starts low, grows while nodes reply quickly and shrinks when
// they reply slowly. Without it, hundreds of workers on one machine would do TLS handshakes and start processes at
// once, and time out.
type adaptiveLimiter struct {
	// tokens holds one entry per request that may start: the node whose reply released it, or -1.
	tokens   chan int
	inFlight atomic.Int32 // requests in progress
}

const (
	minInFlight = 32 // initial and minimum limit
	fastReply   = 300 * time.Millisecond
	slowReply   = time.Second
)

func newAdaptiveLimiter(n int) *adaptiveLimiter {
	f := &adaptiveLimiter{tokens: make(chan int, minInFlight+2*n)} // as many as release can ever add
	for range minInFlight {
		f.tokens <- -1
	}
	return f
}

// acquire waits until another request may start.
func (f *adaptiveLimiter) acquire() (before int) {
	before = <-f.tokens
	f.inFlight.Add(1)
	return before
}

// release ends a request to a node. node is -1 if it failed.
func (f *adaptiveLimiter) release(node int, took time.Duration) {
	open := f.inFlight.Add(-1)
	if took > slowReply && open >= minInFlight {
		return
	}
	f.tokens <- node
	if took < fastReply && node >= 0 {
		f.tokens <- node
	}
}

// forEachNode calls do for all nodes and returns the error of the lowest-numbered one. The argument before is a
// node for which do has already succeeded, or -1.
func (s *Session) forEachNode(ctx context.Context, overdue time.Duration, do func(ctx context.Context, i, before int) error) error {
	turns, p := newAdaptiveLimiter(len(s.remotes)), newWatchdog(len(s.remotes), overdue)
	defer close(p.done)
	errs := make([]error, len(s.remotes))
	var wg sync.WaitGroup
	for i := range s.remotes {
		before := turns.acquire()
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			ctx, given := context.WithCancelCause(ctx)
			began := time.Now()
			p.start(i, given)
			err := do(ctx, i, before)
			p.finish(i, err == nil)
			if err == nil {
				turns.release(i, time.Since(began))
				return
			}
			turns.release(-1, time.Since(began))
			if g := (*silenceError)(nil); errors.As(err, &g) || errors.Is(err, context.Canceled) && errors.As(context.Cause(ctx), &g) {
				err = fmt.Errorf("%s: %w (stopped, disconnected, or behind a firewall): %w", s.remotes[i].name, ErrSilent, g)
			}
			errs[i] = err
		})
	}
	wg.Wait()
	return JoinNodeErrors(errs)
}

// A watchdog cancels overdue requests. Once half of the nodes have replied, a request may take ten times as long as
// they did, and at least minTimeout, since a machine may be busy.
type watchdog struct {
	minTimeout time.Duration
	nodes      int
	began      time.Time
	done       chan struct{} // closed when all requests have ended

	mu       sync.Mutex
	ticks    int           // counts time only while this process runs, since it may be delayed itself
	answered int           // nodes that have replied
	halfTime time.Duration // time until half had replied; 0 until then
	pending  map[int]pendingCall
}

type pendingCall struct {
	tick   int
	cancel context.CancelCauseFunc
}

const watchdogTick = 100 * time.Millisecond

func newWatchdog(nodes int, least time.Duration) *watchdog {
	p := &watchdog{minTimeout: least, nodes: nodes, began: time.Now(), done: make(chan struct{}), pending: map[int]pendingCall{}}
	go func() {
		tick := time.NewTicker(watchdogTick)
		defer tick.Stop()
		for {
			select {
			case <-p.done:
				return
			case <-tick.C:
				p.cancelOverdue()
			}
		}
	}()
	return p
}

func (p *watchdog) start(i int, give context.CancelCauseFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending[i] = pendingCall{p.ticks, give}
}

func (p *watchdog) finish(i int, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.pending, i)
	if !ok {
		return
	}
	p.answered++
	if p.halfTime == 0 && 2*p.answered >= p.nodes {
		p.halfTime = time.Since(p.began)
	}
}

func (p *watchdog) cancelOverdue() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ticks++
	if p.halfTime == 0 {
		return
	}
	all := max(p.minTimeout, 10*p.halfTime)
	for _, a := range p.pending {
		if time.Duration(p.ticks-a.tick)*watchdogTick > all {
			a.cancel(&silenceError{all, p.halfTime})
		}
	}
}

// ErrSilent means that a launch did not start because one worker did not answer, long after most had.
var ErrSilent = errors.New("its worker does not answer")

// silenceError is the cause with which a watchdog cancels a request.
type silenceError struct{ waited, half time.Duration }

func (s *silenceError) Error() string {
	return fmt.Sprintf("no reply for %s, while half of the nodes answered within %s",
		s.waited.Round(100*time.Millisecond), s.half.Round(time.Millisecond))
}
