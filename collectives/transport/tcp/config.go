package tcp

import (
	"cmp"
	"fmt"
	"net/netip"
	"time"

	"busbw/collectives/host"
)

// Config configures the TCP links of a process. The zero value is usable.
type Config struct {
	// Source is the local address of outgoing connections, which keeps traffic on the chosen network. If it is
	// unset, the kernel chooses. It also does for a peer of the other address family, as on a dual stack.
	Source netip.Addr
	// Via, if set, replaces Source for each connection, for processes with several addresses. It may be called
	// concurrently.
	Via func(rank, peer int) netip.Addr
	// Sockets is the number of connections per peer and direction over which a span is striped:
	// NCCL_SOCKET_NTHREADS × NCCL_NSOCKS_PERTHREAD. 0 means 1.
	Sockets int
	// Threads is the number of threads that serve a link's sockets: the rank's own and Threads-1 helpers. 0 means
	// 1.
	Threads int
	// SndBuf and RcvBuf are the socket buffer sizes in bytes (NCCL_SOCKET_SNDBUF, NCCL_SOCKET_RCVBUF). 0 leaves
	// them to the kernel's autotuning.
	SndBuf, RcvBuf int
	// MinStripe is the smallest stripe in bytes. 0 means 64 KiB (NCCL's NCCL_SOCKET_MIN_TASKSIZE). It must be the
	// same on all ranks.
	MinStripe int
	// Timeout limits connection setup. 0 means 10 s.
	Timeout time.Duration
}

// withDefaults fills in the defaults and validates the result.
func (c Config) withDefaults() (Config, error) {
	c.Sockets, c.Threads = max(c.Sockets, 1), max(c.Threads, 1)
	c.MinStripe = cmp.Or(c.MinStripe, 64<<10)
	c.Timeout = cmp.Or(c.Timeout, 10*time.Second)
	switch {
	case c.Sockets > maxSockets:
		return c, fmt.Errorf("tcp: %d sockets per peer; the maximum is %d", c.Sockets, maxSockets)
	case c.Threads > c.Sockets:
		return c, fmt.Errorf("tcp: %d threads for %d sockets; each thread needs a socket", c.Threads, c.Sockets)
	case c.MinStripe < host.CacheLineBytes || c.MinStripe > 1<<30:
		return c, fmt.Errorf("tcp: stripes of %d bytes; expected %d bytes to 1 GiB", c.MinStripe, host.CacheLineBytes)
	case c.SndBuf < 0 || c.RcvBuf < 0 || c.SndBuf > 1<<30 || c.RcvBuf > 1<<30:
		return c, fmt.Errorf("tcp: socket buffers of %d and %d bytes; expected 0 to 1 GiB", c.SndBuf, c.RcvBuf)
	}
	return c, nil
}

// connections returns the number of connections between two ranks.
func (c *Config) connections() int { return numLanes * c.Sockets }

// stripe divides a span of n bytes into parts of size bytes, which go to the sockets in turn. The last part may be
// shorter. Parts are whole cache lines, so no element is split.
func (c *Config) stripe(n int) (size, parts int) {
	if c.Sockets == 1 || n <= c.MinStripe {
		return n, min(n, 1)
	}
	each := (n + c.Sockets - 1) / c.Sockets
	size = max(c.MinStripe, (each+host.CacheLineBytes-1)/host.CacheLineBytes*host.CacheLineBytes)
	return size, (n + size - 1) / size
}
