package linktest

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"busbw/collectives/reduce"
	"busbw/collectives/transport"
)

func TestHub(t *testing.T) { RunHub(t) }

// TestStrictLink runs the suite on the weakest link that the contract allows: a send completes only when it is
// received. A program that waits for its sends too early deadlocks here.
func TestStrictLink(t *testing.T) { Run(t, rendezvousLinks) }

// rendezvousLink is a link whose receivers copy from the sender's memory.
type rendezvousLink struct {
	me       int
	channels [][]*channel // by sender and receiver
	abort    *transport.Abort
}

// channel is one direction between two ranks.
type channel struct {
	posted chan []byte
	taken  atomic.Uint64
	wakeup chan struct{} // signalled after taken grows
}

func rendezvousLinks(_ testing.TB, ranks int, abort *transport.Abort) []transport.Link {
	channels := make([][]*channel, ranks)
	var links []transport.Link
	for a := range ranks {
		channels[a] = make([]*channel, ranks)
		for b := range ranks {
			channels[a][b] = &channel{posted: make(chan []byte, 1<<12), wakeup: make(chan struct{}, 1)}
		}
		links = append(links, &rendezvousLink{me: a, channels: channels, abort: abort})
	}
	return links
}

func (s *rendezvousLink) Send(peer int, p []byte) error {
	select {
	case s.channels[s.me][peer].posted <- p:
		return nil
	default:
		return fmt.Errorf("more than %d spans wait for rank %d", 1<<12, peer)
	}
}

func (s *rendezvousLink) WaitSent(peer int, n uint64) error {
	l := s.channels[s.me][peer]
	for l.taken.Load() < n {
		if _, err := receive(l.wakeup, s.abort); err != nil {
			return err
		}
	}
	return nil
}

func (s *rendezvousLink) take(peer int, n int, use func(p []byte)) error {
	l := s.channels[peer][s.me]
	p, err := receive(l.posted, s.abort)
	if err != nil {
		return err
	}
	if len(p) != n {
		return fmt.Errorf("rank %d sent %d bytes, rank %d expected %d", peer, len(p), s.me, n)
	}
	use(p)
	l.taken.Add(1)
	select {
	case l.wakeup <- struct{}{}:
	default:
	}
	return nil
}

// receive blocks until c has a value or the run is aborted.
func receive[T any](c chan T, abort *transport.Abort) (v T, err error) {
	for err == nil {
		select {
		case v = <-c:
			return v, nil
		case <-time.After(20 * time.Millisecond):
			err = abort.Err()
		}
	}
	return v, err
}

func (s *rendezvousLink) Recv(peer int, p []byte) error {
	return s.take(peer, len(p), func(q []byte) { copy(p, q) })
}

func (s *rendezvousLink) Reduce(peer int, dst, a []byte, k *reduce.Kernels) error {
	return s.take(peer, len(dst), func(q []byte) {
		k.Two(unsafe.Pointer(&dst[0]), unsafe.Pointer(&a[0]), unsafe.Pointer(&q[0]), len(dst)/k.Dtype.Size())
	})
}

func (s *rendezvousLink) Poll() error { return nil }

func (s *rendezvousLink) Close() error { return nil }
