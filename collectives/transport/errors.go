package transport

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
)

// ErrAborted marks the errors of ranks that gave up because another rank failed. Abort.Err returns the root cause.
var ErrAborted = errors.New("another rank has failed")

// ErrPeerClosed means that the peer's process exited or gave up. The root cause is at the peer.
var ErrPeerClosed = errors.New("closed the connection")

// ErrNoConnection means that a connection to a peer was not established in time.
var ErrNoConnection = errors.New("no connection")

// Names of the transports.
const (
	LinkTCP   = "tcp"
	LinkVerbs = "verbs" // RDMA queue pairs
)

// RankError says what a rank was doing when Err occurred.
type RankError struct {
	Rank  int    // global
	Doing string // "barrier"
	Err   error
}

// Error names the rank once, also if Err has it.
func (e *RankError) Error() string {
	rank := fmt.Sprintf("rank %d: ", e.Rank)
	return rank + e.Doing + ": " + strings.TrimPrefix(e.Err.Error(), rank)
}

func (e *RankError) Unwrap() error { return e.Err }

// LinkError is a failure of one rank's link to one peer.
type LinkError struct {
	Rank, Peer int    // global ranks; Peer is -1 if no single peer is involved
	Link       string // LinkTCP, LinkVerbs or the name of another transport
	Addr       string // the peer's address, as this rank reaches it
	Err        error
}

func (e *LinkError) Error() string {
	switch {
	case e.Peer < 0:
		return fmt.Sprintf("rank %d: %s: %v", e.Rank, e.Link, e.Err)
	case e.Addr == "":
		return fmt.Sprintf("rank %d: %s: peer rank %d: %v", e.Rank, e.Link, e.Peer, e.Err)
	case e.Err == ErrPeerClosed: // "peer rank 3 (…) closed the connection"
		return fmt.Sprintf("rank %d: %s: peer rank %d (%s) %v", e.Rank, e.Link, e.Peer, e.Addr, e.Err)
	}
	return fmt.Sprintf("rank %d: %s: peer rank %d (%s): %v", e.Rank, e.Link, e.Peer, e.Addr, e.Err)
}

func (e *LinkError) Unwrap() error { return e.Err }

// Consequence reports whether the error was caused by another one, at the peer or elsewhere in the run. Users
// should see that other error first.
func (e *LinkError) Consequence() bool {
	return errors.Is(e.Err, ErrPeerClosed) || errors.Is(e.Err, ErrAborted)
}

// Abort holds the first error of a run. Any rank that fails sets it, and every wait in the process polls it, so no
// rank waits for one that has given up. The zero value is ready to use. It is never reset, because links and hubs
// are unusable after an error.
type Abort struct {
	first atomic.Pointer[error]
}

// Set records err unless an error is already set, and reports whether it did. A nil err is ignored.
func (a *Abort) Set(err error) bool {
	if err == nil {
		return false
	}
	first := err // copy, so that only the failing path allocates
	return a.first.CompareAndSwap(nil, &first)
}

// Err returns the first error, or nil. It costs one atomic load.
func (a *Abort) Err() error {
	if p := a.first.Load(); p != nil {
		return *p
	}
	return nil
}
