package tcp

import (
	"errors"
	"fmt"
	"syscall"
	"unsafe"

	"busbw/collectives/reduce"
	"busbw/collectives/transport"
)

// Link is one rank's transport.Link over TCP. The rank's thread moves the data itself, with non-blocking raw system
// calls. If Config.Threads is above 1, helper threads serve some of the sockets.
type Link struct {
	rank     int
	abort    *transport.Abort
	listener *Listener
	cfg      Config

	peers   []*peerConns // by global rank; nil if not connected
	sending []*stream    // streams of the rank's thread whose queues are not empty
	scratch []byte
	pipe    pipe
	backoff pollBackoff
	helpers []*helperThread
	closed  bool
}

var _ transport.Link = (*Link)(nil)

// peerConns holds a link's connections to one peer.
type peerConns struct {
	me, rank int
	addr     string
	local    bool      // is on this machine
	streams  []*stream // lane by lane
	spans    uint64
	out, in  int // parts sent and received, which select the next stream

	maxOut, maxIn int // largest span in each direction since ackToken, in bytes

	partial postedRecv // posted by TryRecv and not yet complete
}

// A lane is a set of Config.Sockets connections between two ranks.
//
// Small spans share a lane in both directions, so that replies carry the ACKs. Longer ones have a lane per direction,
// because a system call locks the socket and delays incoming packets. Sharing cost 10 % in an exchange of 1 MiB. Large
// parts need a lane whose other direction carries only their receipts.
const (
	sharedLane = iota // small spans, and the lower rank's others unless their parts are large
	higherLane        // the higher rank's other spans
	lowerLane         // the lower rank's spans with large parts
	numLanes
)

// lane returns the streams of a lane.
func (p *peerConns) lane(i int) []*stream {
	sockets := len(p.streams) / numLanes
	return p.streams[i*sockets : (i+1)*sockets]
}

// laneOf returns the lane for a span of n bytes, sent by the lower or the higher rank of the pair.
func laneOf(n int, large, lower bool) int {
	switch {
	case n > maxSharedSpan && !lower:
		return higherLane
	case large:
		return lowerLane
	}
	return sharedLane
}

func (p *peerConns) wrapError(err error) error {
	return &transport.LinkError{Rank: p.me, Peer: p.rank, Link: transport.LinkTCP, Addr: p.addr, Err: err}
}

// peer returns the connections to a rank, or an error if there are none.
func (l *Link) peer(rank int) (*peerConns, error) {
	if rank >= 0 && rank < len(l.peers) && l.peers[rank] != nil {
		return l.peers[rank], nil
	}
	err := errors.New("is not connected")
	if l.closed {
		err = errors.New("the link is closed")
	}
	return nil, &transport.LinkError{Rank: l.rank, Peer: rank, Link: transport.LinkTCP, Err: err}
}

// Send implements transport.Link. If the socket has no backlog, the span is written immediately.
func (l *Link) Send(peer int, p []byte) error {
	to, err := l.peer(peer)
	if err != nil {
		return err
	}
	size, parts := l.cfg.stripe(len(p))
	to.maxOut = max(to.maxOut, len(p))
	large := to.isLarge(size)
	lane := to.lane(laneOf(len(p), large, l.rank < peer))
	for i := range parts {
		s := lane[to.out%len(lane)]
		to.out++
		next := s.post(txPart{p: p[i*size : min((i+1)*size, len(p))], span: to.spans, large: large})
		switch {
		case s.driver != nil:
			s.driver.wake()
		case next:
			if _, left, err := s.push(); err != nil {
				return err
			} else if left && !s.listed {
				s.listed = true
				l.sending = append(l.sending, s)
			}
		}
	}
	to.spans++
	return nil
}

// Recv implements transport.Link.
func (l *Link) Recv(peer int, p []byte) error {
	return l.receive(peer, unsafe.Pointer(unsafe.SliceData(p)), nil, len(p), nil)
}

// Reduce implements transport.Link. It combines the bytes as they arrive.
func (l *Link) Reduce(peer int, dst, a []byte, k *reduce.Kernels) error {
	if len(a) != len(dst) || len(dst)%k.Dtype.Size() != 0 {
		return &transport.LinkError{
			Rank: l.rank,
			Peer: peer,
			Link: transport.LinkTCP,
			Err:  fmt.Errorf("reduce of %d and %d bytes of %s", len(dst), len(a), k.Dtype),
		}
	}
	return l.receive(peer, unsafe.Pointer(unsafe.SliceData(dst)), unsafe.Pointer(unsafe.SliceData(a)), len(dst), k)
}

func (l *Link) receive(peer int, dst, a unsafe.Pointer, n int, k *reduce.Kernels) error {
	from, err := l.peer(peer)
	if err != nil {
		return err
	}
	in := l.postRecv(from, dst, a, n, k)
	l.backoff.reset()
	for {
		moved, open, err := l.pull(in)
		if !open || err != nil {
			return err
		}
		m, err := l.pushAll()
		if err != nil {
			return err
		}
		if err := l.pause(from, moved+m); err != nil {
			return err
		}
	}
}

// postedRecv is a receive in progress on parts streams of a lane, starting at index at.
type postedRecv struct {
	lane      []*stream
	at, parts int
}

// postRecv tells a peer's streams where to put the next n bytes.
func (l *Link) postRecv(from *peerConns, dst, a unsafe.Pointer, n int, k *reduce.Kernels) postedRecv {
	size, parts := l.cfg.stripe(n)
	from.maxIn = max(from.maxIn, n)
	large := from.isLarge(size)
	lane, at := from.lane(laneOf(n, large, from.rank < l.rank)), from.in
	for i := range parts {
		s := lane[(at+i)%len(lane)]
		r := &s.rx
		r.dst, r.a, r.k = unsafe.Add(dst, i*size), nil, k
		if k != nil {
			r.a = unsafe.Add(a, i*size)
		}
		r.size, r.got, r.done = min(size, n-i*size), 0, 0
		if large {
			r.header.left = headerBytes
		}
		s.receiving.Store(true)
		if s.driver != nil {
			s.driver.wake()
		}
	}
	from.in += parts
	return postedRecv{lane, at, parts}
}

// pull receives the data that has arrived. open reports whether more is expected.
func (l *Link) pull(in postedRecv) (moved int, open bool, err error) {
	for i := range in.parts {
		s := in.lane[(in.at+i)%len(in.lane)]
		if s.driver == nil {
			m, err := s.pull(l.scratch)
			if err != nil {
				return moved, false, err
			}
			moved += m
		} else if err := s.fail.Load(); err != nil {
			return moved, false, *err
		}
		open = open || s.receiving.Load()
	}
	return moved, open, nil
}

// pushAll sends one burst on each stream of this thread that has unsent data.
func (l *Link) pushAll() (moved int, err error) {
	keep := l.sending[:0]
	for i, s := range l.sending {
		m, left, err := s.push()
		if err != nil {
			l.sending = append(keep, l.sending[i:]...)
			return moved, err
		}
		moved += m
		s.listed = left
		if left {
			keep = append(keep, s)
		}
	}
	l.sending = keep
	return moved, nil
}

// WaitSent implements transport.Link.
func (l *Link) WaitSent(peer int, n uint64) error {
	to, err := l.peer(peer)
	if err != nil {
		return err
	}
	if n > to.spans {
		return to.wrapError(fmt.Errorf("wait for span %d, but only %d were sent", n, to.spans))
	}
	l.backoff.reset()
	for {
		done := true
		for _, s := range to.streams {
			if s.driver != nil {
				if err := s.fail.Load(); err != nil {
					return *err
				}
			}
			done = done && s.sent(n)
		}
		if done {
			return nil
		}
		moved, err := l.pushAll()
		if err != nil {
			return err
		}
		if err := l.pause(to, moved); err != nil {
			return err
		}
	}
}

// Poll implements transport.Link.
func (l *Link) Poll() error {
	moved, err := l.pushAll()
	if moved > 0 {
		l.backoff.reset()
	}
	return err
}

// Close closes the connections. Sends not covered by a WaitSent may be lost, or still be read from their buffers.
func (l *Link) Close() error {
	if l.closed {
		return nil
	}
	l.closed = true
	for _, h := range l.helpers {
		h.stop()
	}
	for _, p := range l.peers {
		if p == nil {
			continue
		}
		for _, s := range p.streams {
			syscall.Close(s.fd)
		}
	}
	l.pipe.close()
	l.peers, l.sending = nil, nil
	l.listener.forget(l.rank)
	return nil
}

// Streams returns the number of sockets per peer and direction, and the number of threads that serve them,
// including the rank's own. Both are 0 until a peer is connected.
func (l *Link) Streams() (sockets, threads int) {
	for _, p := range l.peers {
		if p != nil {
			return len(p.streams) / numLanes, 1 + len(l.helpers)
		}
	}
	return 0, 0
}

// TryRecv, Sent and Pause are for callers that have other work to drive while they wait, such as a rank with a GPU.

// TryRecv receives what has arrived of the peer's next span without blocking, and reports whether p is complete.
// Until it is, the caller must pass the same p and receive nothing else from the peer.
func (l *Link) TryRecv(peer int, p []byte) (bool, error) {
	from, err := l.peer(peer)
	if err != nil {
		return false, err
	}
	if from.partial.lane == nil {
		from.partial = l.postRecv(from, unsafe.Pointer(unsafe.SliceData(p)), nil, len(p), nil)
		l.backoff.reset()
	}
	moved, open, err := l.pull(from.partial)
	if moved > 0 {
		l.backoff.reset()
	}
	if !open {
		from.partial = postedRecv{}
	}
	return !open, err
}

// Sent returns how many of the spans ever sent to the peer may be overwritten. It does not block.
func (l *Link) Sent(peer int) (uint64, error) {
	to, err := l.peer(peer)
	if err != nil {
		return 0, err
	}
	sent := to.spans
	for _, s := range to.streams {
		if err := s.fail.Load(); err != nil {
			return 0, *err
		}
		s.mu.Lock()
		if s.count > 0 {
			sent = min(sent, s.queue[s.first].span)
		}
		s.mu.Unlock()
	}
	return sent, nil
}

// Pause is one step of a wait for the peer: it spins, yields or sleeps until a socket is ready.
// It fails if the run is aborted.
func (l *Link) Pause(peer int) error {
	p, err := l.peer(peer)
	if err != nil {
		return err
	}
	return l.pause(p, 0)
}

// AckToken acknowledges the barrier token just received from a connected peer without delay, if that speeds up
// the next message. Call it between the runs of a measurement.
func (l *Link) AckToken(peer int) { l.peers[peer].ackToken() }

// maxSegmentBytes exceeds the size of any TCP segment. Linux acknowledges this much data without delay.
const maxSegmentBytes = 64 << 10

// ackToken implements Link.AckToken.
//
// Linux copies everything that a thread sends into one 32 KiB page fragment, and reuses that once all of it is
// acknowledged. Otherwise the timed message needs a new fragment, which many kernels zero first: about 4 µs on Zen
// 1. If several segments go each way, the early ACK only adds packets, and 5 % to the time.
func (p *peerConns) ackToken() {
	if max(p.maxOut, p.maxIn) > maxSharedSpan && min(p.maxOut, p.maxIn) < maxSegmentBytes {
		lane := p.lane(sharedLane) // tokens are small spans
		quickAck(lane[(p.in-1)%len(lane)].fd)
	}
	p.maxOut, p.maxIn = 0, 0
}
