//go:build linux && cgo

package gpu

import (
	"fmt"
	"io"
	"sync"
	"syscall"
	"time"

	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
)

// hostOnly is the part of a Transport that reaches no GPU memory and needs no registration.
type hostOnly struct{ pieceBytes int }

func (h hostOnly) PieceBytes(int) (int, error) { return h.pieceBytes, nil }
func (hostOnly) Reads([]byte) bool             { return false }
func (hostOnly) WritesGPU(int) bool            { return false }

func (hostOnly) Register([]byte) (io.Closer, error) { return nil, nil }

// Exchange connects the ranks of one process that have no peer access. A receiver's GPU reads
// each piece from the sender's staging buffer.
type Exchange struct {
	hostOnly
	abort  *transport.Abort
	mu     sync.Mutex
	queues map[route]*queue
}

type route struct{ from, to int }

// queue holds the pieces of one route.
type queue struct {
	mu       sync.Mutex
	pieces   fifo[[]byte] // not yet taken
	released uint64
}

// NewExchange returns one for the ranks of a process.
func NewExchange(pieceBytes int, abort *transport.Abort) *Exchange {
	return &Exchange{hostOnly: hostOnly{pieceBytes}, abort: abort, queues: map[route]*queue{}}
}

func (x *Exchange) queue(r route) *queue {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.queues[r] == nil {
		x.queues[r] = &queue{}
	}
	return x.queues[r]
}

// exchangeEnd is one rank's Transport over an Exchange.
type exchangeEnd struct {
	hostOnly
	abort   *transport.Abort
	out, in map[int]*queue // by peer
	idle    backoff
}

func (x *Exchange) end(me int, peers []int) *exchangeEnd {
	e := &exchangeEnd{hostOnly: x.hostOnly, abort: x.abort, out: map[int]*queue{}, in: map[int]*queue{}}
	for _, p := range peers {
		e.out[p], e.in[p] = x.queue(route{me, p}), x.queue(route{p, me})
	}
	return e
}

func (e *exchangeEnd) Post(peer int, piece []byte) error {
	q := e.out[peer]
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pieces.push(piece)
	e.idle.reset()
	return nil
}

func (e *exchangeEnd) Send(peer int, p []byte) error { return e.Post(peer, p) }

func (e *exchangeEnd) Sent(peer int) (uint64, error) {
	q := e.out[peer]
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.released, nil
}

func (e *exchangeEnd) Take(peer, n int) ([]byte, error) {
	q := e.in[peer]
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.pieces.waiting()) == 0 {
		return nil, nil
	}
	e.idle.reset()
	piece := q.pieces.pop(1)
	if len(piece) != n {
		return nil, fmt.Errorf("it sent %d bytes where %d were expected", len(piece), n)
	}
	return piece, nil
}

func (e *exchangeEnd) Release(peer int) error {
	q := e.in[peer]
	q.mu.Lock()
	defer q.mu.Unlock()
	q.released++
	return nil
}

func (e *exchangeEnd) Recv(peer int, p []byte) error {
	for {
		piece, err := e.Take(peer, len(p))
		if piece != nil {
			copy(p, piece)
			return e.Release(peer)
		}
		if err == nil {
			err = e.Pause(peer)
		}
		if err != nil {
			return err
		}
	}
}

func (e *exchangeEnd) Poll() error { return nil }

func (e *exchangeEnd) Pause(int) error { return e.idle.step(e.abort) }

// backoff paces a wait for something that cannot wake a sleeping thread: a GPU or another rank of the process.
type backoff struct{ steps int }

const (
	spinSteps  = 16
	yieldSteps = 10000
	nap        = 20 * time.Microsecond
)

func (b *backoff) reset() { b.steps = 0 }

// step spins at first, then yields the CPU, then sleeps. It fails if the run is aborted. It does not call
// runtime.Gosched, which puts a rank's locked thread to sleep; the runner has a P for each rank.
func (b *backoff) step(abort *transport.Abort) error {
	if err := abort.Err(); err != nil {
		return fmt.Errorf("%w: %v", transport.ErrAborted, err)
	}
	b.steps++
	switch {
	case b.steps > yieldSteps:
		time.Sleep(nap)
	case b.steps > spinSteps:
		syscall.RawSyscall(syscall.SYS_SCHED_YIELD, 0, 0, 0)
	}
	return nil
}

// tcpTransport receives pieces from sockets into a few slots of pinned memory, which all peers share.
type tcpTransport struct {
	*tcp.Link
	hostOnly
	slots           *Memory
	taken, released int
}

// OverTCP puts a TCP link under l. All ranks must pass the same pieceBytes.
func (l *Link) OverTCP(link *tcp.Link, pieceBytes int) error {
	slots, err := l.gpu.Device.AllocHost(int64(window * pieceBytes))
	if err != nil {
		return err
	}
	l.pinned = append(l.pinned, slots)
	return l.Over(&tcpTransport{Link: link, hostOnly: hostOnly{pieceBytes}, slots: slots})
}

func (t *tcpTransport) Post(peer int, piece []byte) error { return t.Send(peer, piece) }

func (t *tcpTransport) Take(peer, n int) ([]byte, error) {
	if t.taken-t.released == window {
		return nil, nil
	}
	slot := t.slots.Span(int64(t.taken%window*t.pieceBytes), int64(n))
	if whole, err := t.TryRecv(peer, slot); !whole || err != nil {
		return nil, err
	}
	t.taken++
	return slot, nil
}

func (t *tcpTransport) Release(int) error {
	t.released++
	return nil
}
