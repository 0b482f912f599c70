//go:build linux && cgo

package gpu

import (
	"errors"
	"unsafe"

	"busbw/collectives/transport"
	"busbw/collectives/waits"
)

// Link carries spans of GPU memory to ranks without peer access. It is a transport.Link.
//
// It never synchronizes a stream. A send waits in a queue until the stream has passed the point at
// which it was made. A received piece is read from its slot by a kernel or a copy, and the slot is
// released when the stream has passed that. Every wait polls both. The stream itself never waits
// for the network, so it cannot deadlock.
type Link struct {
	gpu      *RankContext
	me       int
	abort    *transport.Abort
	exchange *exchangeEnd // to the other ranks of this process
	net      Transport    // to all other ranks; nil until Over is called
	peers    map[int]*peer

	sending  []*peer       // peers with pieces to post
	releases fifo[release] // in stream order
	copies   timeline      // the staging stream; it lets both directions of PCIe run at once
	pinned   []*Memory     // freed by Close
	idle     backoff
	traffic  Traffic
	operands [3]unsafe.Pointer // destination and sources of a reduction
}

// peer is the state of the connection to one rank.
type peer struct {
	rank       int
	via        Transport // nil until it is used
	pieceBytes int
	sendQueue
}

// release is a slot that is free when the stream has passed a fence.
type release struct {
	from  *peer
	after fence
}

// maxAhead is how many fences the thread may be ahead of the stream. Beyond the driver's own limit
// a launch would block, and the thread could not feed the network meanwhile.
const maxAhead = 32

// NewLink returns the link of rank me, whose buffers belong to gpu. here lists its peers in the exchange.
func NewLink(gpu *RankContext, me int, x *Exchange, here []int) (*Link, error) {
	l := &Link{gpu: gpu, me: me, abort: x.abort, exchange: x.end(me, here), peers: map[int]*peer{}}
	s, err := gpu.Device.Stream()
	if err != nil {
		return nil, err
	}
	if err := l.copies.open(s, maxAhead); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// Over replaces the transport to other processes, which has drained and is still open. The caller closes transports.
func (l *Link) Over(net Transport) (err error) {
	if err := errors.Join(l.gpu.Drain(), l.copies.s.Sync()); err != nil { // after a failed run, copies can be left
		return err
	}
	if err := l.release(); err != nil {
		return err
	}
	for _, p := range l.peers {
		if !l.Here(p.rank) {
			err = errors.Join(err, p.disconnect())
		}
	}
	l.net = net
	return err
}

// Here reports whether a peer is in the exchange.
func (l *Link) Here(rank int) bool { return l.exchange.in[rank] != nil }

// TakeTraffic returns what was sent since the last call.
func (l *Link) TakeTraffic() Traffic {
	t := l.traffic
	l.traffic = Traffic{}
	return t
}

// peer returns the connection to a rank.
func (l *Link) peer(rank int) (*peer, error) {
	p := l.peers[rank]
	if p == nil {
		p = &peer{rank: rank}
		l.peers[rank] = p
	}
	if p.via != nil {
		return p, nil
	}
	via := l.net
	if l.Here(rank) {
		via = l.exchange
	}
	if via == nil {
		return nil, errors.New("not connected")
	}
	bytes, err := via.PieceBytes(rank)
	if err != nil {
		return nil, err
	}
	p.via, p.pieceBytes = via, bytes
	return p, nil
}

// fail names both ranks in an error that does not.
func (l *Link) fail(rank int, err error) error {
	if _, named := errors.AsType[*transport.LinkError](err); err == nil || named {
		return err
	}
	return &transport.LinkError{Rank: l.me, Peer: rank, Link: "cuda, staged", Err: err}
}

// Poll posts the pieces and releases the slots that the streams are done with.
func (l *Link) Poll() error {
	if l.net != nil {
		if err := l.net.Poll(); err != nil {
			return err
		}
	}
	if len(l.sending) == 0 && len(l.releases.waiting()) == 0 {
		return nil
	}
	if err := l.updateStreams(); err != nil {
		return err
	}
	if err := l.release(); err != nil {
		return err
	}
	return l.postAll()
}

func (l *Link) updateStreams() error {
	before := l.gpu.timeline.done + l.copies.done
	err := errors.Join(l.gpu.timeline.update(), l.copies.update())
	if l.gpu.timeline.done+l.copies.done != before {
		l.idle.reset()
	}
	return err
}

// pause is one step of a wait for a peer. Only the peer's transport can wake a sleeping thread, so pause does not
// sleep there while progress depends on a GPU or the exchange. The caller ends the wait on the meter.
func (l *Link) pause(p *peer) error {
	l.gpu.waits.Wait(l.awaited(p))
	local := len(l.releases.waiting()) > 0
	for _, q := range l.sending {
		local = local || q.heldByGPU(&l.gpu.timeline) || l.Here(q.rank)
	}
	if local {
		return l.idle.step(l.abort)
	}
	l.idle.reset()
	return p.via.Pause(p.rank)
}

// throttle waits while the thread is too far ahead of the stream.
func (l *Link) throttle() error {
	defer l.gpu.waits.End()
	for l.gpu.timeline.pending() > maxAhead {
		l.gpu.waits.Wait(waits.Stream)
		if err := errors.Join(l.updateStreams(), l.Poll(), l.idle.step(l.abort)); err != nil {
			return err
		}
	}
	return nil
}

// Close frees the link's memory. The network transport is closed, and the peers in the exchange are done.
func (l *Link) Close() error {
	err := errors.Join(l.gpu.Drain(), l.copies.s.Sync())
	for _, p := range l.peers {
		err = errors.Join(err, p.staging.Free())
	}
	for _, m := range l.pinned {
		err = errors.Join(err, m.Free())
	}
	return errors.Join(err, l.copies.close(), l.copies.s.Close())
}
