//go:build linux && cgo

package rdma

import (
	"fmt"
	"io"
	"time"

	"busbw/collectives/transport"
	"busbw/reports/hardware/naming"
)

// SlotLink carries pieces of GPU buffers over a Bundle without blocking. It is the network transport of worker/gpu.
// Each port writes its stripe of a piece into the same slot. Send and Recv carry host memory, in order with the
// pieces.
type SlotLink struct {
	transport.Link
	b      *Bundle
	rings  []slotMemory // by rank
	idle   waiter       // waits on the link that last held up Sent or Take
	direct []*Link      // those whose writes need a flush
}

// slotMemory is a peer's SlotRing on the receiving side.
type slotMemory struct {
	SlotRing
	memory []byte
	taken  uint64 // pieces taken so far
}

// Slots gives each peer count slots of the given size in memory, which must be registered with the bundle. Call it
// before Hello.
func (b *Bundle) Slots(memory []byte, bytes, count int) (*SlotLink, error) {
	first := b.links[0]
	each := bytes * count
	if len(memory) < each*len(first.peers) || count < 1 || count > MaxSlots {
		return nil, fmt.Errorf("rank %d: %d bytes for %d slots of %d bytes for each of %d peers are too few", first.cfg.Rank,
			len(memory), count, bytes, len(first.peers))
	}
	s := &SlotLink{Link: b.Link(), b: b, rings: make([]slotMemory, len(first.byRank)), idle: waiter{l: first}}
	for _, l := range b.links {
		region := l.region(address(memory), uint64(len(memory)))
		if region == nil {
			return nil, fmt.Errorf("rank %d: the memory of its slots is not registered with %s", l.cfg.Rank, l.q.dev.Rail)
		}
		if region.How == naming.DataDirect {
			if err := l.q.dev.openFlusher(); err != nil {
				return nil, err
			}
			s.direct = append(s.direct, l)
		}
		for i, p := range l.peers {
			own := memory[i*each : (i+1)*each]
			p.hello.Slots = SlotRing{Addr: address(own), RKey: region.RKey, Bytes: uint32(bytes), Count: uint8(count), OnGPU: region.gpu()}
			p.rx.slots = uint64(count)
			s.rings[p.rank] = slotMemory{SlotRing: p.hello.Slots, memory: own}
			if err := p.hello.Slots.check(); err != nil {
				return nil, l.peerError(p, err)
			}
		}
	}
	return s, nil
}

// Register registers host memory that pieces are sent from.
func (s *SlotLink) Register(memory []byte) (io.Closer, error) { return s.b.Register(memory) }

// Reads reports whether p is GPU memory that the ports can read.
func (s *SlotLink) Reads(p []byte) bool { return s.b.links[0].onGPU(p) != nil }

// WritesGPU reports whether the slots of a connected peer are in its GPU's memory.
func (s *SlotLink) WritesGPU(rank int) bool { return s.b.links[0].byRank[rank].slots.OnGPU }

// PieceBytes returns the size of the largest piece to and from a peer: the smaller of both sides' slots.
// It fails if the peer is not connected; the other methods take only connected peers.
func (s *SlotLink) PieceBytes(rank int) (int, error) {
	p, err := s.b.links[0].connectedPeer(rank)
	if err != nil {
		return 0, err
	}
	return int(min(p.slots.Bytes, p.hello.Slots.Bytes)), nil
}

// Post queues a piece in registered memory for the peer's next slot.
func (s *SlotLink) Post(rank int, piece []byte) error {
	for i, l := range s.b.links {
		p := l.byRank[rank]
		if len(piece) > int(p.slots.Bytes) {
			return l.peerError(p, fmt.Errorf("a piece of %d bytes for a slot of %d", len(piece), p.slots.Bytes))
		}
		p.tx.slotsUsed++
		from, to := s.b.stripeRange(len(piece), i)
		if err := l.send(rank, outSpan{p: piece[from:to], slot: p.tx.slotsUsed, offset: uint64(from)}); err != nil {
			return err
		}
	}
	return nil
}

// Sent returns the total number of pieces and host spans to the peer whose buffers may be reused.
func (s *SlotLink) Sent(rank int) (uint64, error) {
	sent := ^uint64(0)
	for _, l := range s.b.links {
		p := l.byRank[rank]
		p.reap()
		if p.done < sent {
			sent, s.idle.l = p.done, l
		}
	}
	return sent, s.idle.l.broken
}

// Take returns the slot with the peer's next piece, which has n bytes, or nil if it has not arrived.
func (s *SlotLink) Take(rank, n int) ([]byte, error) {
	for i, l := range s.b.links {
		p := l.byRank[rank]
		from, to := s.b.stripeRange(n, i)
		whole, err := p.rx.fill(uint64(to - from))
		if err != nil {
			return nil, l.fail(l.peerError(p, err))
		}
		if p.rx.creditsDue() {
			if err := l.sendCredits(p); err != nil {
				return nil, err
			}
		}
		if !whole {
			s.idle.l = l
			return nil, nil
		}
	}
	for _, l := range s.b.links {
		l.byRank[rank].rx.filled = 0
	}
	ring := &s.rings[rank]
	ring.taken++
	slot := ring.memory[ring.offset(ring.taken):]
	for _, l := range s.direct {
		if err := l.q.dev.flusher.flush(address(slot), l.byRank[rank].hello.Slots.RKey); err != nil {
			return nil, l.fail(err)
		}
	}
	return slot[:n], nil
}

// Release lets the peer overwrite the oldest slot that Take has returned.
func (s *SlotLink) Release(rank int) error {
	for _, l := range s.b.links {
		if p := l.byRank[rank]; p.rx.release() {
			if err := l.sendCredits(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// Poll processes completions without waiting.
func (s *SlotLink) Poll() error {
	for _, l := range s.b.links {
		seen, err := l.progress(1)
		if err != nil {
			return err
		}
		if seen {
			s.idle.since = time.Time{}
		}
	}
	return nil
}

// Pause waits a little for a completion. It fails if the run is aborted or the peer is dead.
func (s *SlotLink) Pause(rank int) error {
	s.idle.p = s.idle.l.byRank[rank]
	return s.idle.step()
}
