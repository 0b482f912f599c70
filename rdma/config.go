package rdma

import (
	"cmp"
	"fmt"
	"time"

	"busbw/collectives/transport"
)

// LinkConfig configures a rank's Link.
type LinkConfig struct {
	Rank  int   // global rank
	Peers []int // the distinct global ranks that this rank's schedule communicates with

	// Ring is the number of bytes that each peer may send before this rank consumes them. A message is at most an
	// eighth of it, and at most 128 KiB. The default is 4 MiB, like NCCL_BUFFSIZE, or less if there are many peers.
	Ring   int
	Window int           // messages that a peer may send before they are consumed; default 64
	Dead   time.Duration // a peer is dead if its device acknowledges nothing for this long; default 10 s
	Abort  *transport.Abort
}

// TokenRing is LinkConfig.Ring for a link whose data goes through slots: the ring carries only barrier tokens.
const TokenRing = minRing

const (
	defaultRing  = 4 << 20
	ringBudget   = 256 << 20 // total bytes of one rank's default rings
	minRing      = 64 << 10
	maxRingChunk = 128 << 10 // one chunk is reduced while the next is in flight
	maxRing      = 1 << 30
)

// RingBytes returns LinkConfig.Ring for a rank with the given number of peers: NCCL_BUFFSIZE, reduced if the rings
// would exceed their total budget.
func RingBytes(buffSize, peers int) int {
	share := max(minRing, ringBudget/max(1, peers))
	if buffSize > share {
		return min(defaultRing, share)
	}
	return buffSize
}

// normalize fills in the defaults and validates the configuration.
func (c *LinkConfig) normalize() error {
	c.Ring = cmp.Or(c.Ring, RingBytes(defaultRing, len(c.Peers)))
	if c.Ring < minRing || c.Ring > maxRing {
		return fmt.Errorf("a ring of %d bytes per peer; expected %d to %d", c.Ring, minRing, maxRing)
	}
	c.Ring &^= 8*ringAlign - 1 // each eighth must begin on a cache line
	c.Window = cmp.Or(c.Window, 64)
	if c.Window < 8 || c.Window > maxWindow {
		return fmt.Errorf("a window of %d messages; expected 8 to %d", c.Window, maxWindow)
	}
	c.Dead = cmp.Or(c.Dead, 10*time.Second)
	if c.Abort == nil {
		c.Abort = new(transport.Abort)
	}
	seen := map[int]bool{}
	for _, p := range c.Peers {
		if p < 0 || p == c.Rank || seen[p] {
			return fmt.Errorf("rank %d: peer %d is invalid or listed twice", c.Rank, p)
		}
		seen[p] = true
	}
	return nil
}

// params returns the parameters of this side's receivers.
func (c *LinkConfig) params(qps int) streamParams {
	return streamParams{ring: uint64(c.Ring), chunk: min(uint64(c.Ring)/8, maxRingChunk), window: uint64(c.Window), qps: uint64(qps)}
}

// minAnnounced is the size of the shortest span that is announced. It limits the announcements in flight to what
// the receive queue holds; see maxControlMessages.
func (s streamParams) minAnnounced() uint64 { return max(s.ring/16, 32<<10) }

// maxControlMessages is the number of control messages that a peer may send while this side does not poll. In that
// time the peer can consume at most one window of messages and one ring of bytes, and it reports each quarter of
// both: 8 messages. It announces spans of at least a sixteenth of its ring: 17 that it consumes meanwhile, and
// maxAnnounced future ones. A link with slots announces nothing and reports at most MaxSlots releases instead. The
// remaining 7 are slack.
const maxControlMessages = 8 + 17 + maxAnnounced + 7

const (
	signalInterval = 16 // at least every 16th request of a queue pair is signaled
	repostBatch    = 8  // receives are reposted in batches of this size
)

// queueSizes returns the depths of one queue pair's send and receive queues. A chunk takes one receive, and two
// sends with adaptive routing. Control messages use the first queue pair.
func queueSizes(ownWindow, peerWindow uint64, qps, lane int) (sends, recvs int) {
	chunks := func(window uint64) int { return (int(window) + qps - 1) / qps }
	sends, recvs = 2*chunks(peerWindow)+2*signalInterval, chunks(ownWindow)+repostBatch
	if lane == 0 {
		sends, recvs = sends+maxControlMessages, recvs+maxControlMessages
	}
	return sends, recvs
}

// PairConfig configures one end of a link test. Both ends must agree on QPs, Depth and MaxSize.
type PairConfig struct {
	Rank, Peer int
	QPs        int // default 1
	Depth      int // outstanding messages per queue pair; default 128, as in perftest
	MaxSize    int // largest message in bytes; default 8 MiB
	MTU        int // upper bound on the path MTU in bytes; default 4096, the largest
	// Memory is a registered region, such as GPU memory, to use instead of host memory. It needs 2 × QPs ×
	// MaxSize bytes, with MaxSize rounded up to whole pages. The caller closes it.
	Memory *Region
	// Dead is how long the peer's device may acknowledge nothing. It is also how long a completion may be overdue,
	// beyond the time that a slow link needs for the bytes in flight. The default is 10 s.
	Dead  time.Duration
	Abort *transport.Abort
}

func (c *PairConfig) normalize() error {
	for _, x := range []struct {
		v           *int
		def, lo, hi int
		what        string
	}{{&c.QPs, 1, 1, maxQPs - 1, "queue pairs"}, {&c.Depth, 128, 1, 8192, "outstanding messages"},
		{&c.MaxSize, 8 << 20, 1, 1 << 30, "bytes per message"}, {&c.MTU, 4096, 256, 4096, "bytes per packet"}} {
		*x.v = cmp.Or(*x.v, x.def)
		if *x.v < x.lo || *x.v > x.hi {
			return fmt.Errorf("link test with %d %s; expected %d to %d", *x.v, x.what, x.lo, x.hi)
		}
	}
	c.Dead = cmp.Or(c.Dead, 10*time.Second)
	if c.Abort == nil {
		c.Abort = new(transport.Abort)
	}
	return nil
}
