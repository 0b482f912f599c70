package transport

import (
	"busbw/collectives/reduce"
)

// Link carries spans of bytes between one rank and its peers in other processes. Ranks of the same process share
// memory and need none. Both sides know the schedule and use the same span lengths, so no lengths are sent.
//
// A Link is used by one goroutine, locked to its thread. Every blocking call keeps posted sends moving, and returns
// an error once the run's Abort is set.
type Link interface {
	// Send posts p to peer, after all earlier sends, and returns immediately. p must not change until WaitSent has
	// covered it.
	Send(peer int, p []byte) error
	// WaitSent blocks until the first n spans ever sent to peer may be overwritten. That can take until the peer has
	// received them.
	WaitSent(peer int, n uint64) error
	// Recv fills p with the next span from peer, which must have len(p) bytes.
	Recv(peer int, p []byte) error
	// Reduce computes dst = a op (the next span from peer). dst may be a.
	Reduce(peer int, dst, a []byte, k *reduce.Kernels) error
	// Poll makes progress without blocking. The executor calls it while it waits for a rank of its own process.
	Poll() error
	Close() error
}

// Expecter is a Link that can receive a span without a copy if it learns the destination early enough.
type Expecter interface {
	// Expect announces that Recv will be called with exactly p after skip more bytes from peer, counted from what
	// Recv and Reduce have consumed. p may be written from now on. The link may ignore this hint.
	Expect(peer int, skip uint64, p []byte) error
}
