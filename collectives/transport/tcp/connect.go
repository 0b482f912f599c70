package tcp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"busbw/collectives/transport"
)

// maxConcurrentDials limits the connections that one rank sets up at a time.
const maxConcurrentDials = 16

// Peer is a rank and the address of its process's Listener.
type Peer struct {
	Rank int
	Addr netip.AddrPort
}

// Connect connects rank me, which must belong to the listener's process, to its peers. The lower rank of each pair
// dials. All peers must connect within Config.Timeout. Errors are of type *transport.LinkError and name one peer.
func Connect(ctx context.Context, l *Listener, me int, peers []Peer, abort *transport.Abort) (*Link, error) {
	k := &Link{rank: me, abort: abort, listener: l, cfg: l.cfg, scratch: make([]byte, carryBytes+maxBurst)}
	for range l.cfg.Threads - 1 {
		k.helpers = append(k.helpers, newHelperThread())
	}
	if err := k.Connect(ctx, peers); err != nil {
		k.Close()
		return nil, err
	}
	return k, nil
}

// Connect connects to those peers that are not connected yet. After an error the link can only be closed.
func (l *Link) Connect(ctx context.Context, peers []Peer) error {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timeout)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go l.watchAbort(ctx, stop)

	var missing []Peer
	for _, p := range peers {
		switch {
		case p.Rank < 0 || p.Rank >= maxRank || p.Rank == l.rank:
			return &transport.LinkError{
				Rank: l.rank,
				Peer: p.Rank,
				Link: transport.LinkTCP,
				Err:  fmt.Errorf("is not a valid peer of rank %d", l.rank),
			}
		case p.Rank >= len(l.peers):
			l.peers = append(l.peers, make([]*peerConns, p.Rank+1-len(l.peers))...)
		}
		if l.peers[p.Rank] == nil {
			missing = append(missing, p)
		}
	}
	each := l.cfg.connections()
	conns := make([]*conn, len(missing)*each)
	errs := make([]error, len(conns))
	dials := make(chan struct{}, maxConcurrentDials)
	var wg sync.WaitGroup
	for i := range conns {
		p, socket := missing[i/each], i%each
		wg.Go(func() {
			var err error
			if conns[i], err = l.establish(ctx, p, socket, dials, len(conns)); err != nil {
				errs[i] = &transport.LinkError{Rank: l.rank, Peer: p.Rank, Link: transport.LinkTCP, Addr: p.Addr.String(), Err: err}
				stop(errs[i])
			}
		})
	}
	wg.Wait()
	return l.adopt(missing, conns, connectError(context.Cause(ctx), errs))
}

// connectError returns the error to report: the one that cancelled the setup or, after a timeout, the first of
// errs.
func connectError(cause error, errs []error) error {
	var link *transport.LinkError
	first, missing := error(nil), 0
	for _, err := range errs {
		if err != nil {
			missing++
			first = cmp.Or(first, err)
		}
	}
	switch {
	case missing == 0:
		return nil
	case errors.As(cause, &link):
		return cause
	case missing > 1:
		return fmt.Errorf("%w (and %d more connections)", first, missing-1)
	}
	return first
}

// watchAbort cancels the setup when the run is aborted.
func (l *Link) watchAbort(ctx context.Context, stop context.CancelCauseFunc) {
	for interval := minSleep; ; interval = min(2*interval, maxSleep) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
			if err := l.abort.Err(); err != nil {
				stop(&transport.LinkError{
					Rank: l.rank,
					Peer: -1,
					Link: transport.LinkTCP,
					Err:  fmt.Errorf("%w: %v", transport.ErrAborted, err),
				})
			}
		}
	}
}

// establish dials or accepts one connection to the peer.
func (l *Link) establish(ctx context.Context, p Peer, socket int, dials chan struct{}, need int) (*conn, error) {
	if p.Rank < l.rank {
		c, err := l.listener.take(ctx, connKey{p.Rank, l.rank, socket})
		if err != nil {
			err = fmt.Errorf("%w within %v: %w", transport.ErrNoConnection, l.cfg.Timeout, err)
		}
		return c, err
	}
	dials <- struct{}{}
	defer func() { <-dials }()
	h := hello{
		version: protocolVersion,
		sockets: l.cfg.Sockets,
		socket:  socket,
		from:    l.rank,
		to:      p.Rank,
		stripe:  l.cfg.MinStripe,
		token:   l.listener.token,
	}
	var last error
	for wait := 5 * time.Millisecond; ; wait = min(2*wait, 200*time.Millisecond) {
		c, again, err := l.dial(ctx, p, h)
		if err == nil {
			return c, nil
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		if !again {
			return nil, withFileLimit(last, need)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, fmt.Errorf("%w within %v: %w", transport.ErrNoConnection, l.cfg.Timeout, last)
		}
	}
}

// dial makes one attempt. again reports whether a retry may succeed.
func (l *Link) dial(ctx context.Context, p Peer, h hello) (_ *conn, again bool, err error) {
	d := net.Dialer{Control: l.cfg.setSocketOptions}
	from := l.cfg.Source
	if l.cfg.Via != nil {
		from = l.cfg.Via(l.rank, p.Rank)
	}
	if from.IsValid() && from.Unmap().Is4() == p.Addr.Addr().Unmap().Is4() {
		d.LocalAddr = &net.TCPAddr{IP: from.AsSlice(), Zone: from.Zone()}
	}
	c, err := d.DialContext(ctx, "tcp", p.Addr.String())
	if err != nil {
		again = !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.EADDRNOTAVAIL)
		if errors.Is(err, syscall.ECONNREFUSED) {
			err = fmt.Errorf("nothing is listening at that address: %w", err)
		}
		return nil, again, err
	}
	h.local = isLocal(c)
	if again, err = h.handshake(ctx, c); err != nil {
		c.Close()
		return nil, again, err
	}
	return &conn{c.(*net.TCPConn), h.local}, false, nil
}

// handshake sends the hello and reads the reply.
func (h hello) handshake(ctx context.Context, c net.Conn) (again bool, err error) {
	defer context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })()
	if _, err = c.Write(h.encode()); err != nil {
		return true, fmt.Errorf("hello: %w", err)
	}
	var reply [replyLen]byte
	if _, err = io.ReadFull(c, reply[:]); err != nil {
		return true, fmt.Errorf("no reply to the handshake: %w", err)
	}
	v, detail, err := parseReply(reply[:])
	if err != nil {
		return false, err
	}
	return v.retryable(), h.statusError(v, detail)
}

// adopt turns connections into streams. If err is not nil, it closes them instead.
func (l *Link) adopt(peers []Peer, conns []*conn, err error) error {
	for i, c := range conns {
		if err != nil {
			if c != nil {
				c.Close()
			}
			continue
		}
		p := peers[i/l.cfg.connections()]
		at := l.peers[p.Rank]
		if at == nil {
			at = &peerConns{me: l.rank, rank: p.Rank, addr: p.Addr.String(), local: c.local}
			l.peers[p.Rank] = at
		}
		c.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 5 * time.Second, Count: 3})
		c.SetNoDelay(true)
		var fd int
		if fd, err = detach(c.TCPConn); err != nil {
			err = at.wrapError(withFileLimit(err, len(conns)))
			continue
		}
		if c.local {
			useReno(fd)
		}
		s := &stream{fd: fd, peer: at, pipe: &l.pipe}
		if t := i % l.cfg.Sockets % l.cfg.Threads; t > 0 {
			s.driver = l.helpers[t-1]
			s.pipe = &s.driver.pipe
			s.driver.add(s)
		}
		at.streams = append(at.streams, s)
	}
	return err
}
