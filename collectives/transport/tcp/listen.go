package tcp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

const (
	// maxHandshakes limits the concurrent handshakes. A new connection evicts the oldest.
	maxHandshakes = 1024
	// helloTimeout limits one handshake.
	helloTimeout = 5 * time.Second
)

// Listener accepts the connections for all ranks of a process. Only clients that present the launch's token reach a
// rank.
type Listener struct {
	cfg        Config
	token      [32]byte
	localRanks map[int]bool
	ln         *net.TCPListener
	extra      []*net.TCPListener // added by Also

	mu         sync.Mutex
	pending    map[connKey]*conn // accepted but not yet taken by their rank; nil if reserved or taken
	changed    chan struct{}     // closed and replaced when a connection is added to pending
	lastErr    error             // last reason for which a connection failed
	handshakes [maxHandshakes]*net.TCPConn
	next       int
}

// conn is a connection after its handshake.
type conn struct {
	*net.TCPConn
	local bool // see hello
}

// connKey identifies one connection of a launch.
type connKey struct{ from, to, socket int }

// Listen opens the data port for the given ranks of this process. Port 0 selects a free port. All ranks of the
// launch share the token.
func Listen(addr netip.AddrPort, token [32]byte, ranks []int, cfg Config) (*Listener, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	l := &Listener{cfg: cfg, token: token, localRanks: map[int]bool{}, pending: map[connKey]*conn{}, changed: make(chan struct{})}
	for _, r := range ranks {
		l.localRanks[r] = true
	}
	if l.ln, err = l.open(addr); err != nil {
		return nil, err
	}
	return l, nil
}

// Also listens on another address, for peers on another network, and returns the address to dial. It must be called
// before any link is created.
func (l *Listener) Also(addr netip.AddrPort) (netip.AddrPort, error) {
	ln, err := l.open(addr)
	if err != nil {
		return addr, err
	}
	l.extra = append(l.extra, ln)
	return ln.Addr().(*net.TCPAddr).AddrPort(), nil
}

func (l *Listener) open(addr netip.AddrPort) (*net.TCPListener, error) {
	lc := net.ListenConfig{Control: l.cfg.setSocketOptions}
	lc.SetMultipathTCP(false) // Go enables it on listeners by default, but NCCL uses plain TCP
	ln, err := lc.Listen(context.Background(), "tcp", addr.String())
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("tcp: listen on %s: another process uses the port: %w", addr, syscall.EADDRINUSE)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("tcp: listen on %s: no interface of this machine has that address", addr)
	case err != nil:
		return nil, fmt.Errorf("tcp: listen on %s: %w", addr, withFileLimit(err, 1))
	}
	go l.accept(ln.(*net.TCPListener))
	return ln.(*net.TCPListener), nil
}

// Addr returns the address that peers dial.
func (l *Listener) Addr() netip.AddrPort { return l.ln.Addr().(*net.TCPAddr).AddrPort() }

// Close stops listening and closes the connections that no rank has taken. Existing links keep working.
func (l *Listener) Close() error {
	err := l.ln.Close()
	for _, ln := range l.extra {
		err = errors.Join(err, ln.Close())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for k, c := range l.pending {
		if c != nil {
			c.Close()
		}
		delete(l.pending, k)
	}
	for _, c := range l.handshakes {
		if c != nil {
			c.Close()
		}
	}
	return err
}

func (l *Listener) accept(ln *net.TCPListener) {
	for {
		c, err := ln.AcceptTCP()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // probably out of file descriptors; waiting ranks report it if it persists
			l.noteError(fmt.Errorf("accept: %w", withFileLimit(err, 1)))
			time.Sleep(10 * time.Millisecond)
			continue
		}
		l.mu.Lock()
		slot := l.next % maxHandshakes
		l.next++
		if old := l.handshakes[slot]; old != nil {
			old.Close()
		}
		l.handshakes[slot] = c
		l.mu.Unlock()
		go l.handshake(c, slot)
	}
}

// handshake reads one hello and replies. An accepted connection is added to l.pending.
func (l *Listener) handshake(c *net.TCPConn, slot int) {
	kept := false
	defer func() {
		l.mu.Lock()
		if l.handshakes[slot] == c {
			l.handshakes[slot] = nil
		}
		l.mu.Unlock()
		if !kept {
			c.Close()
		}
	}()
	c.SetDeadline(time.Now().Add(helloTimeout))
	var buf [helloLen]byte
	if _, err := io.ReadFull(c, buf[:]); err != nil {
		return
	}
	h, err := parseHello(buf[:])
	if err != nil {
		l.noteError(fmt.Errorf("refused %s: %w", c.RemoteAddr(), err))
		return
	}
	v, detail := l.checkHello(h)
	key := connKey{h.from, h.to, h.socket}
	if v == statusOK && !l.reserve(key) {
		v = statusDuplicate
	}
	_, err = c.Write(encodeReply(v, detail))
	switch {
	case v != statusOK:
		l.noteError(fmt.Errorf("refused %s: %w", c.RemoteAddr(), h.statusError(v, detail)))
	case err != nil:
		l.release(key)
	default:
		c.SetDeadline(time.Time{})
		kept = true
		l.mu.Lock()
		l.pending[key] = &conn{c, h.local}
		l.signal()
		l.mu.Unlock()
	}
}

// reserve claims a key in l.pending, so that only one of two identical hellos succeeds.
func (l *Listener) reserve(k connKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.pending[k]; ok {
		return false
	}
	l.pending[k] = nil
	return true
}

func (l *Listener) release(k connKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.pending, k)
}

// noteError records why a connection failed, for the error message of a rank that times out.
func (l *Listener) noteError(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastErr = err
}

// signal wakes the callers of take. l.mu must be held.
func (l *Listener) signal() {
	close(l.changed)
	l.changed = make(chan struct{})
}

// take waits for a connection and passes its ownership to the caller.
func (l *Listener) take(ctx context.Context, k connKey) (*conn, error) {
	for {
		l.mu.Lock()
		c, changed, trouble := l.pending[k], l.changed, l.lastErr
		if c != nil {
			l.pending[k] = nil
		}
		l.mu.Unlock()
		if c != nil {
			return c, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if trouble != nil {
				return nil, fmt.Errorf("the peer did not connect to %s, or was refused (last error: %w)", l.Addr(), trouble)
			}
			return nil, fmt.Errorf("the peer did not connect to %s", l.Addr())
		}
	}
}

// forget allows new connections to a rank whose link was closed.
func (l *Listener) forget(rank int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for k, c := range l.pending {
		if k.to == rank && c == nil {
			delete(l.pending, k)
		}
	}
}

// withFileLimit adds a remedy to an error caused by the file descriptor limit.
func withFileLimit(err error, need int) error {
	if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) {
		return err
	}
	return fmt.Errorf("%w: this process needs %d more file descriptors and is limited to %d "+
		"(raise the hard limit: ulimit -Hn, LimitNOFILE=)", err, need, fileLimit())
}
