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
	p       []byte
	span    uint64 // index of the span among those sent to the peer
	large   bool   // has a header
	spliced bool   // needs a receipt; set once it is written
}

// txState is the driver's progress in sending.
type txState struct {
	begun   bool // these three are of the first unwritten part
	header  header
	bytes   int
	awaited int // receipts for written parts
}

// stream is one connection. Its owner, the rank's thread, posts parts to send and receive. Its driver, the same
// thread or a helper, moves the data.
type stream struct {
	fd     int
	peer   *peerConns
	driver *helperThread // nil for the rank's thread
	pipe   *pipe         // the driver's

	mu      sync.Mutex // guards queue, first, count and written
	queue   []txPart   // ring buffer
	first   int
	count   int
	written int // the first parts of the queue, which the socket has accepted
	tx      txState
	listed  bool // is in Link.sending; owner only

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
	header header
	got    int              // bytes received
	done   int              // bytes combined, in whole elements
	carry  [carryBytes]byte // the got-done bytes of a partial element, if a is dst
}

// post queues a part for sending, and reports whether all earlier parts are written.
func (s *stream) post(part txPart) (next bool) {
	s.mu.Lock()
	if s.count == len(s.queue) {
		ring := make([]txPart, max(8, 2*s.count))
		for i := range s.count {
			ring[i] = *s.at(i)
		}
		s.queue, s.first = ring, 0
	}
	*s.at(s.count) = part
	next = s.count == s.written
	s.count++
	s.mu.Unlock()
	return next
}

// at returns the i-th part of the queue. The caller holds mu.
func (s *stream) at(i int) *txPart { return &s.queue[(s.first+i)&(len(s.queue)-1)] }

// sent reports whether the first n spans may be overwritten.
func (s *stream) sent(n uint64) bool {
	s.mu.Lock()
	done := s.count == 0 || s.queue[s.first].span >= n
	s.mu.Unlock()
	return done
}

// allSpans is larger than any span count.
const allSpans = ^uint64(0)

// unwritten returns the first part that the socket has not accepted completely.
func (s *stream) unwritten() (part txPart, ok bool) {
	s.mu.Lock()
	if ok = s.written < s.count; ok {
		part = *s.at(s.written)
	}
	s.mu.Unlock()
	return part, ok
}

// push sends up to maxBurst bytes and takes receipts, without blocking. left reports whether parts remain in the queue.
func (s *stream) push() (moved int, left bool, err error) {
	receipts := 0 // they count as moved, or the caller could sleep although its wait is over
	if s.tx.awaited > 0 {
		if receipts, err = s.recvReceipts(); err != nil {
			return 0, true, err
		}
	}
	moved, err = s.write()
	return receipts + moved, !s.sent(allSpans), err
}

// write gives the socket up to maxBurst bytes.
func (s *stream) write() (moved int, err error) {
	for t := &s.tx; moved < maxBurst; {
		part, ok := s.unwritten()
		if !ok {
			break
		}
		if part.large && !t.begun {
			s.startHeader(len(part.p))
		}
		t.begun = true
		if errno := s.sendHeader(); errno != 0 {
			return moved, s.ioError(errno)
		}
		rest := part.p[t.bytes:min(len(part.p), t.bytes+maxBurst-moved)]
		var n int
		var errno syscall.Errno
		if toSplice := t.header.spliced - t.bytes; toSplice > 0 {
			rest = rest[:min(len(rest), toSplice)]
			n, errno = s.pipe.send(s.fd, rest)
		} else {
			n, errno = sendSome(s.fd, rest, 0)
		}
		if errno != 0 {
			return moved, s.ioError(errno)
		}
		moved += n
		t.bytes += n
		if t.bytes == len(part.p) {
			s.finishPart()
		} else if n < len(rest) { // the socket is full; save the call that would return EAGAIN
			break
		}
	}
	return moved, nil
}

// finishPart notes that the socket has accepted the whole of the current part.
func (s *stream) finishPart() {
	t := &s.tx
	spliced := t.header.spliced > 0
	if spliced {
		t.awaited++
	}
	t.begun, t.bytes, t.header.spliced = false, 0, 0
	s.mu.Lock()
	s.at(s.written).spliced = spliced
	s.written++
	s.mu.Unlock()
	s.popWritten(0)
}

// popWritten removes written parts from the queue, up to the first spliced one for which no receipt is left.
func (s *stream) popWritten(receipts int) {
	s.mu.Lock()
	for s.written > 0 && (receipts > 0 || !s.at(0).spliced) {
		if s.at(0).spliced {
			receipts--
		}
		*s.at(0) = txPart{}
		s.first = (s.first + 1) & (len(s.queue) - 1)
		s.count--
		s.written--
	}
	s.mu.Unlock()
}

// pull receives up to maxBurst bytes of the posted part without blocking.
func (s *stream) pull(scratch []byte) (moved int, err error) {
	if !s.receiving.Load() {
		return 0, nil
	}
	if complete, err := s.recvHeader(); !complete {
		return 0, err
	}
	r := &s.rx
	if r.got < r.size {
		to := unsafe.Add(r.dst, r.got)
		if r.k != nil && r.a == r.dst {
			to = unsafe.Pointer(&scratch[carryBytes])
		}
		if moved, err = s.recv(to, min(r.size-r.got, maxBurst)); err != nil {
			return 0, err
		}
		r.got += moved
	}
	if err := s.sendReceipt(); err != nil {
		return moved, err
	}
	if r.k != nil && moved > 0 {
		r.combine(scratch, moved)
	}
	if r.got == r.size && !r.owesReceipt() {
		s.receiving.Store(false)
	}
	return moved, nil
}

// recv reads up to n bytes, and returns 0 if none have arrived.
func (s *stream) recv(to unsafe.Pointer, n int) (int, error) {
	got, errno := recvSome(s.fd, to, n)
	switch {
	case errno != 0:
		return 0, s.ioError(errno)
	case got == 0:
		return 0, s.ioError(syscall.ECONNRESET)
	}
	return got, nil
}

// sendEvents returns the poll(2) events on which push can continue. Only the driver calls it.
func (s *stream) sendEvents() (events int16) {
	if _, ok := s.unwritten(); ok {
		events |= pollOut
	}
	if s.tx.awaited > 0 {
		events |= pollIn
	}
	return events
}

// recvEvents is sendEvents for pull.
func (s *stream) recvEvents() int16 {
	switch {
	case !s.receiving.Load():
		return 0
	case s.rx.owesReceipt():
		return pollOut
	}
	return pollIn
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

// ioError converts the errno of a failed send or receive to a link error. It is nil if the call can be repeated.
func (s *stream) ioError(errno syscall.Errno) error {
	switch errno {
	case syscall.EAGAIN, syscall.EINTR:
		return nil
	case syscall.ECONNRESET, syscall.EPIPE:
		return s.peer.wrapError(transport.ErrPeerClosed)
	}
	return s.peer.wrapError(errno)
}
