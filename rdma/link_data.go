//go:build linux && cgo

package rdma

// #include "verbs.h"
import "C"

import (
	"errors"
	"fmt"
	"unsafe"

	"busbw/collectives/reduce"
)

// Send queues b and posts as much as the peer has room for.
func (l *Link) Send(rank int, b []byte) error { return l.send(rank, outSpan{p: b}) }

func (l *Link) send(rank int, s outSpan) error {
	p, err := l.connectedPeer(rank)
	if err != nil {
		return err
	}
	if p.first > 64 && 2*p.first > len(p.spans) { // reuse the space of completed spans, in amortized constant time
		n := copy(p.spans, p.spans[p.first:])
		clear(p.spans[n:])
		p.spans, p.unposted, p.first = p.spans[:n], p.unposted-p.first, 0
	}
	p.spans = append(p.spans, s)
	return l.postQueued(p)
}

// WaitSent waits until the buffers of the first n spans ever sent to the peer may be reused.
func (l *Link) WaitSent(rank int, n uint64) error {
	p, err := l.connectedPeer(rank)
	if err != nil {
		return err
	}
	if p.reap(); p.done < n {
		if sent := p.done + uint64(len(p.spans)-p.first); n > sent {
			return l.peerError(p, fmt.Errorf("cannot wait for %d spans: %d were sent", n, sent))
		}
		w := l.newWaiter(p)
		for p.done < n {
			if err := w.step(); err != nil {
				return err
			}
			p.reap()
		}
	}
	return nil
}

// connectedPeer returns the connection to a rank, or the error that broke the link.
func (l *Link) connectedPeer(rank int) (*peer, error) {
	if l.broken != nil {
		return nil, l.broken
	}
	if uint(rank) < uint(len(l.byRank)) && l.byRank[rank] != nil && l.byRank[rank].connected {
		return l.byRank[rank], nil
	}
	p, err := l.peer(rank)
	if err == nil {
		err = l.peerError(p, errors.New("not connected"))
	}
	return nil, err
}

// reap removes the spans whose buffers may be reused.
func (p *peer) reap() {
	safe := p.completedChunks()
	for p.first < p.unposted && (p.spans[p.first].copied || p.spans[p.first].end <= safe) {
		p.spans[p.first].p = nil
		if !p.spans[p.first].more {
			p.done++
		}
		p.first++
	}
	if p.first == len(p.spans) {
		p.spans, p.first, p.unposted = p.spans[:0], 0, 0
	}
}

// completedChunks returns the number of leading chunks that have all completed. It resumes from its last result, so
// its cost does not grow with the number of queue pairs.
func (p *peer) completedChunks() uint64 {
	for p.completed < p.tx.seq && p.completed < p.acked[p.completed%uint64(len(p.acked))] {
		p.completed++
	}
	return p.completed
}

// postQueued posts as much of a peer's queue as fits, control messages first. The rest is retried after the next
// completion.
func (l *Link) postQueued(p *peer) error {
	if p.controlDue {
		if err := l.postControl(p, span{}); err != nil {
			return err
		}
	}
	for p.unposted < len(p.spans) {
		s := &p.spans[p.unposted]
		ok := true
		for ok && s.sent < len(s.p) {
			var err error
			if ok, err = l.postChunk(p, s); err != nil {
				return err
			}
		}
		if !ok {
			break
		}
		s.end = p.tx.seq
		s.copied = s.copied || len(s.p) == 0
		p.unposted++
	}
	if (p.controlDue || p.unposted < len(p.spans)) && !p.blocked {
		p.blocked = true
		l.blocked = append(l.blocked, p)
	}
	return l.flush()
}

func (l *Link) flush() error {
	if err := l.q.flush(); err != nil {
		return l.fail(l.peerError(nil, err))
	}
	return nil
}

// postChunk posts the next chunk of a span. It returns false if there is no room.
func (l *Link) postChunk(p *peer, s *outSpan) (bool, error) {
	left := uint64(len(s.p) - s.sent)
	unit := p.tx.chunk
	if s.slot != 0 {
		unit = maxSlotChunk
	}
	if l.split && p.tx.qps > 1 { // NCCL splits at multiples of 128 bytes
		unit = min(unit, (uint64(len(s.p))/p.tx.qps+127)&^127)
	}
	var c chunk
	var ok bool
	if s.slot == 0 {
		c, ok = p.tx.next(left, unit)
	} else {
		c, ok = p.tx.nextInSlot(&p.slots, s.slot, s.offset+uint64(s.sent), min(left, unit))
	}
	lane := p.base + int(p.tx.seq%p.tx.qps)
	room := l.q.freeSends(lane)
	if !ok || room < 3 { // two for a write and its separate immediate, one for a control message
		return false, nil
	}
	body := s.p[s.sent : s.sent+int(c.n)]
	d, copied, ok := l.localBuffer(p, lane, body)
	if !ok {
		return false, nil
	}
	if !c.direct {
		c.addr, c.rkey = p.remoteRing+c.offset, p.remoteKey
	}
	d.raddr, d.rkey = C.uint64_t(c.addr), C.uint32_t(c.rkey)
	// Signal the span's last chunk on each queue pair, so that WaitSent and Close see all of them complete, and
	// every chunk that occupies a bounce buffer.
	bounced := copied && c.n > slabSlotSize
	signal := bounced || left-c.n <= (p.tx.qps-1)*unit
	s.copied = copied && (s.sent == 0 || s.copied)
	s.sent += int(c.n)
	p.tx.posted(c)
	if bounced {
		u := &l.bounce.used[l.bounce.next]
		u.p, u.seq = p, p.tx.seq
		l.bounce.next = (l.bounce.next + 1) % len(l.bounce.used)
	}
	if c.n > l.adaptiveThreshold {
		d.op = C.RV_WR_WRITE
		if err := l.q.enqueue(lane, d, p.tx.seq-1, false); err != nil {
			return false, l.fail(l.peerError(p, err))
		}
		d = C.struct_rv_desc{raddr: d.raddr, rkey: d.rkey}
	}
	d.op, d.imm = C.RV_WR_WRITE_IMM, C.uint32_t(c.imm)
	if err := l.q.enqueue(lane, d, p.tx.seq, signal); err != nil {
		return false, l.fail(l.peerError(p, err))
	}
	return true, nil
}

// localBuffer makes a payload readable by the device. GPU memory is read in place. Short payloads are copied to the
// queue pair's slab. Other registered memory is read in place, and the rest is copied to a bounce buffer. ok is
// false if no bounce buffer is free.
func (l *Link) localBuffer(p *peer, lane int, body []byte) (d C.struct_rv_desc, copied, ok bool) {
	if r := l.onGPU(body); r != nil {
		return C.struct_rv_desc{laddr: C.uint64_t(address(body)), lkey: C.uint32_t(r.LKey), len: C.uint32_t(len(body))}, false, true
	}
	if len(body) <= slabSlotSize {
		slot, d := l.q.slabSlot(lane, len(body))
		copy(slot, body)
		return d, true, true
	}
	addr := address(body)
	if r := l.region(addr, uint64(len(body))); r != nil {
		return C.struct_rv_desc{laddr: C.uint64_t(addr), lkey: C.uint32_t(r.LKey), len: C.uint32_t(len(body))}, false, true
	}
	if u := &l.bounce.used[l.bounce.next]; u.p != nil && u.p.completedChunks() < u.seq {
		return d, false, false
	}
	slot := l.bounce.mem[l.bounce.next*l.bounce.slot:][:len(body)]
	copy(slot, body)
	return C.struct_rv_desc{laddr: C.uint64_t(address(slot)), lkey: C.uint32_t(l.bounce.key), len: C.uint32_t(len(body))}, true, true
}

// postControl returns credits to the peer and announces a, unless a is empty. If the send queue is full, it defers
// the credits.
func (l *Link) postControl(p *peer, a span) error {
	if l.q.freeSends(p.base) < 1 {
		p.controlDue = true
		return nil
	}
	slot, d := l.q.slabSlot(p.base, controlSize)
	p.rx.makeControl(a).encode(slot)
	p.controlDue = false
	d.op = C.RV_WR_SEND
	if err := l.q.enqueue(p.base, d, p.tx.seq, false); err != nil {
		return l.fail(l.peerError(p, err))
	}
	return nil
}

// Recv fills b, which must be host memory, with the next bytes of the peer's stream. If b is long and registered
// and its data has not arrived yet, Recv announces it, so that the peer writes the rest directly into b.
func (l *Link) Recv(rank int, b []byte) error {
	p, err := l.connectedPeer(rank)
	if err != nil {
		return err
	}
	mayAnnounce := true
	return l.consume(p, uint64(len(b)), func(done, n, offset uint64, direct bool) error {
		switch {
		case n > 0 && !direct:
			copy(b[done:done+n], p.inbox[offset:offset+n])
		case n > 0 && p.rx.announcedAddress(n) != address(b[done:]):
			return l.peerError(p, fmt.Errorf("data for %#[2]x was written to %#[1]x: Expect and Recv disagree",
				p.rx.announcedAddress(n), address(b[done:])))
		case n == 0 && mayAnnounce:
			mayAnnounce = false
			return l.announce(p, p.rx.pos, b[done:])
		}
		return nil
	})
}

// Expect implements transport.Expecter.
func (l *Link) Expect(rank int, skip uint64, b []byte) error {
	p, err := l.connectedPeer(rank)
	if err != nil {
		return err
	}
	return l.announce(p, p.rx.pos+skip, b)
}

// Reduce computes dst = a op x, where x is the next bytes of the peer's stream, read directly from the ring.
func (l *Link) Reduce(rank int, dst, a []byte, k *reduce.Kernels) error {
	p, err := l.connectedPeer(rank)
	if err != nil {
		return err
	}
	size := uint64(k.Dtype.Size())
	return l.consume(p, uint64(len(dst)), func(done, n, offset uint64, direct bool) error {
		if n%size != 0 || direct {
			return l.peerError(p, fmt.Errorf("the peer sent %d bytes of %s, direct %t: the two sides disagree on the schedule",
				n, k.Dtype, direct))
		}
		if n > 0 {
			k.Two(unsafe.Pointer(&dst[done]), unsafe.Pointer(&a[done]), unsafe.Pointer(&p.inbox[offset]), int(n/size))
		}
		return nil
	})
}

// consume calls use for each chunk in the next size bytes of a stream, with the number of bytes already done and
// the chunk's length and offset. Before each step of a wait it calls use with n = 0.
func (l *Link) consume(p *peer, size uint64, use func(done, n, offset uint64, direct bool) error) error {
	w := l.newWaiter(p)
	for done := uint64(0); done < size; {
		n, offset, direct, ok, err := p.rx.peek(size - done)
		if err != nil {
			return l.fail(l.peerError(p, err))
		}
		if !ok {
			// Poll before announcing anything: usually the data has already arrived.
			if seen, err := l.progress(1); err != nil {
				return err
			} else if seen {
				continue
			}
		}
		if err := use(done, n, offset, direct); err != nil {
			return err
		}
		if !ok {
			if err := w.step(); err != nil {
				return err
			}
			continue
		}
		p.rx.consume(n, direct)
		done += n
		if p.rx.creditsDue() {
			if err := l.sendCredits(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// sendCredits sends the peer a control message, unless one is already pending.
func (l *Link) sendCredits(p *peer) error {
	if p.controlDue {
		return nil
	}
	p.controlDue = true
	return l.postQueued(p)
}

// announce offers b as the destination of the stream's bytes from start on. It only saves a copy, so it does
// nothing if b is short or unregistered, or if the send queue is full.
func (l *Link) announce(p *peer, start uint64, b []byte) error {
	n := uint64(len(b))
	if n < p.rx.minAnnounced() || !p.rx.mayAnnounce(start) || l.q.freeSends(p.base) < 1 {
		return nil
	}
	r := l.region(address(b), n)
	if r == nil {
		return nil
	}
	if err := l.postControl(p, span{start: start, n: n, addr: address(b), rkey: r.RKey}); err != nil {
		return err
	}
	return l.flush()
}

func address(b []byte) uint64 { return uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b)))) }
