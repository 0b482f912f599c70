//go:build linux && cgo

package gpu

import (
	"unsafe"

	"busbw/collectives/reduce"
)

// Recv queues the copies of the peer's next span into dst. Host memory is filled at once.
func (l *Link) Recv(rank int, dst []byte) error { return l.fail(rank, l.receive(rank, dst, nil, nil)) }

// Reduce queues dst = a op the peer's next span. The kernels read the slots.
func (l *Link) Reduce(rank int, dst, a []byte, k *reduce.Kernels) error {
	return l.fail(rank, l.receive(rank, dst, a, k))
}

// receive is Reduce, or Recv if k is nil.
func (l *Link) receive(rank int, dst, a []byte, k *reduce.Kernels) error {
	p, err := l.peer(rank)
	if err != nil || len(dst) == 0 {
		return err
	}
	if !l.gpu.holds(dst) {
		return p.via.Recv(rank, dst) // barriers come between runs, when nothing waits to be sent
	}
	for at := 0; at < len(dst); at += p.pieceBytes {
		slot, err := l.take(p, min(p.pieceBytes, len(dst)-at))
		if err != nil {
			return err
		}
		to := dst[at : at+len(slot)]
		switch {
		case k != nil:
			l.operands = [...]unsafe.Pointer{address(to), address(a[at:]), address(slot)}
			err = l.gpu.Pass(l.operands[:1], l.operands[1:], int64(len(slot)), k, 0)
		case l.gpu.holds(slot):
			err = l.gpu.s.Copy(to, slot)
		default:
			err = l.gpu.s.CopyIn(to, slot)
		}
		if err != nil {
			return err
		}
		after, err := l.gpu.timeline.fence()
		if err != nil {
			return err
		}
		l.releases.push(release{from: p, after: after})
	}
	return l.throttle()
}

// take waits for the peer's next piece, and returns its slot, ready for the GPU to read.
func (l *Link) take(p *peer, n int) ([]byte, error) {
	for {
		if err := l.Poll(); err != nil {
			return nil, err
		}
		slot, err := p.via.Take(p.rank, n)
		if slot != nil {
			l.gpu.waits.End()
		}
		switch {
		case err != nil:
			return nil, err
		case slot != nil && l.gpu.holds(slot):
			return slot, l.gpu.Device.FlushRDMA()
		case slot != nil:
			return slot, nil
		}
		if err := l.pause(p); err != nil {
			return nil, err
		}
	}
}

// release releases the slots that the stream has read.
func (l *Link) release() error {
	for len(l.releases.waiting()) > 0 && l.gpu.timeline.passed(l.releases.waiting()[0].after) {
		p := l.releases.pop(1).from
		if err := p.via.Release(p.rank); err != nil {
			return l.fail(p.rank, err)
		}
	}
	return nil
}
