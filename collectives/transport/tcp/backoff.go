package tcp

import (
	"fmt"
	"time"

	"busbw/collectives/host"
	"busbw/collectives/transport"
)

const (
	// spinFor is how long a wait polls before it sleeps. It exceeds the usual skew between ranks, but is too short
	// for a user to notice.
	spinFor = 200 * time.Microsecond
	// spinForOwnCPU is spinFor on a CPU that no other rank needs. It exceeds the time of a burst, because sleeping
	// and yielding slow messages of 64 KiB and more by up to 4 %.
	spinForOwnCPU = 2 * time.Millisecond
	// pollsPerYield and pollsPerYieldOwnCPU are the numbers of polls between two yields.
	pollsPerYield, pollsPerYieldOwnCPU = 8, 256
	// minSleep is the first sleep of a wait. Data ends a sleep early, but an Abort does not. Sleeps double up to
	// maxSleep, because hundreds of ranks waking every 2 ms would keep a core busy.
	minSleep = 2 * time.Millisecond
	maxSleep = 256 * time.Millisecond
	// maxSleepWithHelpers is maxSleep for links with helper threads, where work from another thread does not end a
	// sleep.
	maxSleepWithHelpers = 32 * time.Millisecond
)

// pollBackoff decides how a thread waits while no data moves. On an idle CPU it polls again immediately. On a
// contended CPU, which it detects by timing its yields, it yields after every poll.
type pollBackoff struct {
	ownCPU    bool // see OwnProcessor
	polls     int
	since     time.Time // time of the first yield; zero before that
	nap       time.Duration
	contended int // remaining polls for which the CPU counts as contended
	fds       []pollFD
}

// OwnProcessor tells the link whether every rank of the machine has its own CPU. If so, waits yield less often.
func (l *Link) OwnProcessor(has bool) { l.backoff.ownCPU = has && len(l.helpers) == 0 }

// reset restarts the backoff after data has moved.
func (r *pollBackoff) reset() { r.polls, r.since, r.nap = 0, time.Time{}, minSleep }

// spin reports whether the thread should poll again rather than sleep. It may yield the CPU.
func (r *pollBackoff) spin() bool {
	r.polls++
	polls, patience := pollsPerYield, spinFor
	if r.ownCPU && r.contended == 0 {
		polls, patience = pollsPerYieldOwnCPU, spinForOwnCPU
	}
	if r.contended == 0 && r.polls%polls != 0 {
		return true
	}
	before := time.Now()
	if r.since.IsZero() {
		r.since = before
	} else if before.Sub(r.since) > patience {
		return false
	}
	host.Yield()
	if time.Since(before) > host.ContendedYield {
		r.contended = 64
	} else if r.contended > 0 {
		r.contended--
	}
	return true
}

// sleep blocks until a descriptor is ready or the current sleep interval ends.
func (r *pollBackoff) sleep(limit time.Duration) {
	if len(r.fds) == 0 { // waiting only for a helper thread
		pollFor(nil, int64(50*time.Microsecond))
		return
	}
	pollFor(r.fds, int64(r.nap))
	r.nap = min(2*r.nap, limit)
}

// pause ends one iteration of a wait for p. It backs off unless data has moved.
func (l *Link) pause(p *peerConns, moved int) error {
	if moved > 0 {
		l.backoff.reset()
		return nil
	}
	if err := l.abort.Err(); err != nil {
		return p.wrapError(fmt.Errorf("%w: %v", transport.ErrAborted, err))
	}
	if l.backoff.spin() {
		return nil
	}
	fds := l.backoff.fds[:0]
	for _, s := range p.streams {
		if s.driver == nil && s.receiving.Load() {
			fds = append(fds, pollFD{fd: int32(s.fd), events: s.recvEvents()})
		}
	}
	for _, s := range l.sending {
		fds = append(fds, pollFD{fd: int32(s.fd), events: s.sendEvents()})
	}
	l.backoff.fds = fds
	limit := maxSleep
	if len(l.helpers) > 0 {
		limit = maxSleepWithHelpers
	}
	l.backoff.sleep(limit)
	return nil
}
