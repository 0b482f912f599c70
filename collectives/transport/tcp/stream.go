package tcp

import (
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"

	"busbw/collectives/host"
	"busbw/collectives/reduce"
	"busbw/collectives/transport"
)

const (
	// maxBurst limits the bytes sent or received before the other direction is served, so that two ranks sending to
	// each other keep their windows open. Every call ends with the kernel delivering its data, so longer calls are
	// cheaper. A 1 MiB broadcast over loopback took 143 µs with 256 KiB, and 120 µs with 1 MiB.
	maxBurst = 1 << 20
	// maxSharedSpan is the largest span, in bytes, for which both directions share connections.
	maxSharedSpan = 32 << 10
	// carryBytes is the space at the start of the scratch buffer for a partly received element.
	carryBytes = host.CacheLineBytes
)

// txPart is a stripe of an outgoing span.
type txPart struct {
	p    []byte
	span uint64 // index of the span among those sent to the peer
}

// stream is one connection. Its owner, the rank's thread, posts parts to send and receive. Its driver, the same
// thread or a helper, moves the data.
type stream struct {
	fd     int
	peer   *peerConns
	driver *helperThread // nil for the rank's thread

	mu        sync.Mutex // guards queue, first and count
	queue     []txPart   // ring buffer
	first     int
	count     int
	sentBytes int  // bytes of the first part already sent; driver only
	listed    bool // is in Link.sending; owner only

	// At most one part is received at a time. The owner sets receiving, and the driver clears it.
	receiving atomic.Bool
	rx        rxPart
	fail      atomic.Pointer[error] // set by a helper thread
}

// rxPart is a stripe of an incoming span.
type rxPart struct {
	dst, a unsafe.Pointer  // a is the other operand of the reduction, and may be dst
	k      *reduce.Kernels // nil for a plain receive
	size   int
	got    int              // bytes received
	done   int              // bytes combined, in whole elements
	carry  [carryBytes]byte // the got-done bytes of a partial element, if a is dst
}

// post queues a part for sending, and reports whether the queue was empty.
func (s *stream) post(p []byte, span uint64) (only bool) {
	s.mu.Lock()
	if s.count == len(s.queue) {
		ring := make([]txPart, max(8, 2*s.count))
		for i := range s.count {
			ring[i] = s.queue[(s.first+i)&(len(s.queue)-1)]
		}
		s.queue, s.first = ring, 0
	}
	s.queue[(s.first+s.count)&(len(s.queue)-1)] = txPart{p, span}
	s.count++
	only = s.count == 1
	s.mu.Unlock()
	return only
}

// sent reports whether the first n spans have been sent completely.
func (s *stream) sent(n uint64) bool {
	s.mu.Lock()
	done := s.count == 0 || s.queue[s.first].span >= n
	s.mu.Unlock()
	return done
}

// push sends up to maxBurst bytes without blocking. left reports whether data remains.
func (s *stream) push() (moved int, left bool, err error) {
	for moved < maxBurst {
		s.mu.Lock()
		if s.count == 0 {
			s.mu.Unlock()
			return moved, false, nil
		}
		part := s.queue[s.first].p
		s.mu.Unlock()
		ask := min(len(part)-s.sentBytes, maxBurst-moved)
		n, errno := sendSome(s.fd, part[s.sentBytes:s.sentBytes+ask])
		switch {
		case errno == syscall.EAGAIN || errno == syscall.EINTR:
			return moved, true, nil
		case errno != 0:
			return moved, true, s.ioError(errno)
		}
		moved += n
		s.sentBytes += n
		if s.sentBytes == len(part) {
			s.pop()
		} else if n < ask { // the socket is full; save the call that would return EAGAIN
			return moved, true, nil
		}
	}
	return moved, !s.sent(allSpans), nil
}

// allSpans is larger than any span count.
const allSpans = ^uint64(0)

// pop removes the first part from the queue.
func (s *stream) pop() {
	s.sentBytes = 0
	s.mu.Lock()
	s.queue[s.first] = txPart{}
	s.first = (s.first + 1) & (len(s.queue) - 1)
	s.count--
	s.mu.Unlock()
}

// pull receives up to maxBurst bytes of the posted part without blocking.
func (s *stream) pull(scratch []byte) (moved int, err error) {
	if !s.receiving.Load() {
		return 0, nil
	}
	r := &s.rx
	for moved < maxBurst {
		left := min(r.size-r.got, maxBurst-moved)
		to := unsafe.Add(r.dst, r.got)
		if r.k != nil && r.a == r.dst {
			to = unsafe.Pointer(&scratch[carryBytes])
		}
		n, errno := recvSome(s.fd, to, left)
		switch {
		case errno == syscall.EAGAIN || errno == syscall.EINTR:
			return moved, nil
		case errno != 0:
			return moved, s.ioError(errno)
		case n == 0:
			return moved, s.ioError(syscall.ECONNRESET)
		}
		r.got += n
		if r.k != nil {
			r.combine(scratch, n)
		}
		moved += n
		if r.got == r.size {
			s.receiving.Store(false)
			return moved, nil
		}
		if n < left { // the socket is empty; save the call that would return EAGAIN
			return moved, nil
		}
	}
	return moved, nil
}

// combine reduces the elements completed by the last n bytes. Those bytes are in dst or, if dst holds the other
// operand, in scratch after carryBytes.
func (r *rxPart) combine(scratch []byte, n int) {
	elem := r.k.Dtype.Size()
	whole := (r.got - r.done) / elem
	from := unsafe.Add(r.dst, r.done)
	if r.a == r.dst {
		carry := r.got - n - r.done
		copy(scratch[carryBytes-carry:carryBytes], r.carry[:carry])
		from = unsafe.Pointer(&scratch[carryBytes-carry])
		copy(r.carry[:], scratch[carryBytes-carry+whole*elem:carryBytes+n])
	}
	if whole > 0 {
		r.k.Two(unsafe.Add(r.dst, r.done), unsafe.Add(r.a, r.done), from, whole)
	}
	r.done += whole * elem
}

// ioError converts the errno of a failed send or receive to a link error.
func (s *stream) ioError(errno syscall.Errno) error {
	var err error = errno
	if errno == syscall.ECONNRESET || errno == syscall.EPIPE {
		err = transport.ErrPeerClosed
	}
	return s.peer.wrapError(err)
}
