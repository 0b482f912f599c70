//go:build linux && cgo

package gpu

import (
	"errors"
	"fmt"
)

// sendQueue is what a rank sends to one peer. Spans are cut into pieces, and at most a window of
// pieces is under way. A piece that the transport cannot read goes through a staging buffer.
type sendQueue struct {
	spans   fifo[outgoing] // of which some part has not begun
	staged  fifo[outgoing] // pieces that are being copied to staging
	staging *Memory        // a window of pieces in pinned host memory; nil until it is needed
	listed  bool           // in Link.sending

	pieces, begun uint64       // since the transport was connected
	ends          fifo[uint64] // for each span that WaitSent has not covered: pieces up to its end
	covered       uint64       // spans, ever
}

// outgoing is data that may leave when a stream has passed a fence.
type outgoing struct {
	data  []byte
	after fence
	host  bool // a barrier token, not GPU memory
}

// heldByGPU reports whether the next piece waits for a stream. compute is the rank's own.
func (q *sendQueue) heldByGPU(compute *timeline) bool {
	spans := q.spans.waiting()
	return len(q.staged.waiting()) > 0 || len(spans) > 0 && !compute.passed(spans[0].after)
}

// disconnect forgets a transport that has sent everything.
func (p *peer) disconnect() error {
	err := p.staging.Free()
	*p = peer{rank: p.rank, sendQueue: sendQueue{covered: p.covered + uint64(len(p.ends.waiting()))}}
	return err
}

// Send queues a span behind the work that the stream has now.
func (l *Link) Send(rank int, data []byte) error { return l.fail(rank, l.send(rank, data)) }

func (l *Link) send(rank int, data []byte) error {
	p, err := l.peer(rank)
	if err != nil {
		return err
	}
	span := outgoing{data: data, host: !l.gpu.holds(data)}
	switch {
	case len(data) == 0:
		p.ends.push(p.pieces)
		return nil
	case span.host:
		p.pieces++
	default:
		p.pieces += uint64((len(data) + p.pieceBytes - 1) / p.pieceBytes)
		if span.after, err = l.gpu.timeline.fence(); err != nil {
			return err
		}
	}
	p.spans.push(span)
	p.ends.push(p.pieces)
	if !p.listed {
		p.listed = true
		l.sending = append(l.sending, p)
	}
	if err := l.Poll(); err != nil {
		return err
	}
	return l.throttle()
}

// postAll posts what is ready for each peer.
func (l *Link) postAll() error {
	kept := l.sending[:0]
	for _, p := range l.sending {
		if err := l.post(p); err != nil {
			return l.fail(p.rank, err)
		}
		p.listed = len(p.spans.waiting())+len(p.staged.waiting()) > 0
		if p.listed {
			kept = append(kept, p)
		}
	}
	l.sending = kept
	return nil
}

// post posts the staged pieces that have been copied, and begins as many pieces as the window allows.
func (l *Link) post(p *peer) error {
	for len(p.staged.waiting()) > 0 && l.copies.passed(p.staged.waiting()[0].after) {
		if err := p.via.Post(p.rank, p.staged.pop(1).data); err != nil {
			return err
		}
	}
	for len(p.spans.waiting()) > 0 {
		span := &p.spans.waiting()[0]
		stage := !span.host && !p.via.Reads(span.data)
		overtakes := !stage && len(p.staged.waiting()) > 0
		if overtakes || !l.gpu.timeline.passed(span.after) {
			return nil
		}
		sent, err := p.via.Sent(p.rank)
		if err != nil || p.begun-sent >= window {
			return err
		}
		if err := l.begin(p, span, stage); err != nil {
			return err
		}
		p.begun++
		if len(span.data) == 0 {
			p.spans.pop(1)
		}
	}
	return nil
}

// begin cuts the next piece off a span, and posts or stages it.
func (l *Link) begin(p *peer, span *outgoing, stage bool) error {
	if span.host {
		token := span.data
		span.data = nil
		return p.via.Send(p.rank, token)
	}
	piece := span.data[:min(len(span.data), p.pieceBytes)]
	span.data = span.data[len(piece):]
	l.traffic.Bytes += uint64(len(piece))
	if stage || !p.via.WritesGPU(p.rank) {
		l.traffic.Staged += uint64(len(piece))
	}
	if stage {
		return l.stage(p, piece)
	}
	return p.via.Post(p.rank, piece)
}

// stage queues the copy of a piece into the peer's next staging buffer.
func (l *Link) stage(p *peer, piece []byte) error {
	if p.staging == nil {
		m, err := l.gpu.Device.AllocHost(int64(window * p.pieceBytes))
		if err != nil {
			return err
		}
		if err := m.Register(p.via.Register); err != nil {
			return errors.Join(err, m.Free())
		}
		p.staging = m
	}
	buffer := p.staging.Span(int64(p.begun%window)*int64(p.pieceBytes), int64(len(piece)))
	if err := l.copies.s.CopyOut(buffer, piece); err != nil {
		return err
	}
	after, err := l.copies.fence()
	p.staged.push(outgoing{data: buffer, after: after})
	return err
}

// WaitSent returns when the first n spans ever sent to the peer may be rewritten.
func (l *Link) WaitSent(rank int, n uint64) error { return l.fail(rank, l.waitSent(rank, n)) }

func (l *Link) waitSent(rank int, n uint64) error {
	p, err := l.peer(rank)
	if err != nil || n <= p.covered {
		return err
	}
	spans := int(n - p.covered)
	if spans > len(p.ends.waiting()) {
		return fmt.Errorf("cannot wait for %d spans: %d were sent", n, p.covered+uint64(len(p.ends.waiting())))
	}
	end := p.ends.pop(spans)
	p.covered = n
	defer l.gpu.waits.End()
	for {
		if err := l.Poll(); err != nil {
			return err
		}
		if sent, err := p.via.Sent(rank); sent >= end || err != nil {
			return err
		}
		if err := l.pause(p); err != nil {
			return err
		}
	}
}
