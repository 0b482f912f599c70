package tcp

import (
	"runtime"
	"sync/atomic"
)

// helperThread is a thread that drives some of a link's streams.
type helperThread struct {
	streams atomic.Pointer[[]*stream] // copy-on-write
	pipe    pipe
	asleep  atomic.Bool
	wakeup  chan struct{} // capacity 1: signalled at least once after the last post
	quit    chan struct{}
	done    chan struct{}
}

func newHelperThread() *helperThread {
	h := &helperThread{wakeup: make(chan struct{}, 1), quit: make(chan struct{}), done: make(chan struct{})}
	h.streams.Store(&[]*stream{})
	go h.run()
	return h
}

// wake wakes the helper if it is parked. The rank's thread calls it after posting work.
func (h *helperThread) wake() {
	if h.asleep.Load() {
		select {
		case h.wakeup <- struct{}{}:
		default:
		}
	}
}

func (h *helperThread) stop() {
	close(h.quit)
	<-h.done
}

func (h *helperThread) run() {
	runtime.LockOSThread()
	defer close(h.done)
	defer h.pipe.close()
	var backoff pollBackoff
	backoff.reset()
	scratch := make([]byte, carryBytes+maxBurst)
	for {
		select {
		case <-h.quit:
			return
		default:
		}
		moved, busy := 0, false
		backoff.fds = backoff.fds[:0]
		for _, s := range *h.streams.Load() {
			m, waits := s.drive(scratch)
			moved += m
			if waits != 0 {
				busy = true
				backoff.fds = append(backoff.fds, pollFD{fd: int32(s.fd), events: waits})
			}
		}
		switch {
		case moved > 0:
			backoff.reset()
		case backoff.spin():
		case busy:
			backoff.sleep(maxSleepWithHelpers)
		default:
			h.park()
			backoff.reset()
		}
	}
}

// park blocks until work is posted. Work posted before asleep is set sends no wakeup, so park checks once more
// after setting it.
func (h *helperThread) park() {
	h.asleep.Store(true)
	defer h.asleep.Store(false)
	for _, s := range *h.streams.Load() {
		if s.fail.Load() == nil && (s.receiving.Load() || !s.sent(allSpans)) {
			return
		}
	}
	select {
	case <-h.wakeup:
	case <-h.quit:
	}
}

// drive sends and receives without blocking, and returns the poll(2) events to wait for. It skips a failed stream,
// whose error the rank's thread reports.
func (s *stream) drive(scratch []byte) (moved int, waits int16) {
	if s.fail.Load() != nil {
		return 0, 0
	}
	out, _, err := s.push()
	in := 0
	if err == nil {
		in, err = s.pull(scratch)
	}
	if err != nil {
		s.fail.Store(new(err)) // copy, so that err does not escape on every call
		return 0, 0
	}
	return out + in, s.sendEvents() | s.recvEvents()
}

// add assigns another stream to the helper.
func (h *helperThread) add(s *stream) {
	all := append(append([]*stream(nil), *h.streams.Load()...), s)
	h.streams.Store(&all)
}
