package tcp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"busbw/collectives/transport"
	"busbw/reports/testkit/hosttest"
)

func listen(t *testing.T, token byte, ranks []int, cfg Config) *Listener {
	t.Helper()
	l, err := Listen(anyPort, [32]byte{token}, ranks, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// timeLimit returns d. With -short, which must pass on a busy machine, it returns a limit that only catches hangs.
func timeLimit(d time.Duration) time.Duration {
	if testing.Short() {
		return time.Minute
	}
	return d
}

// Connection errors name both ranks, the address and the reason.
func TestConnectFails(t *testing.T) {
	soon := Config{Timeout: time.Second}
	unused := netip.MustParseAddrPort(hosttest.FreeAddress(t))
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { mute.Close() })
	web, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { web.Close() })
	go func() {
		for {
			c, err := web.Accept()
			if err != nil {
				return
			}
			io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n")
			c.Close()
		}
	}()
	two := soon
	two.Sockets = 2
	for what, c := range map[string]struct {
		peer Peer
		want string
	}{
		"lower never dials":  {Peer{0, anyPort}, "the peer did not connect to 127.0.0.1:"},
		"connection refused": {Peer{9, unused}, "nothing is listening at that address"},
		"never answers":      {Peer{9, mute.Addr().(*net.TCPAddr).AddrPort()}, "no reply to the handshake"},
		"another program":    {Peer{9, web.Addr().(*net.TCPAddr).AddrPort()}, "the program at that address is not busbw"},
		"another run":        {Peer{9, listen(t, 2, []int{9}, soon).Addr()}, "it belongs to another run"},
		"another rank":       {Peer{9, listen(t, 1, []int{8}, soon).Addr()}, "rank 9 does not run in that process"},
		"other socket count": {Peer{9, listen(t, 1, []int{9}, two).Addr()}, "2 sockets per peer there, 1 here"},
		"itself":             {Peer{5, anyPort}, "is not a valid peer of rank 5"},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			l := listen(t, 1, []int{5}, soon)
			_, err := Connect(context.Background(), l, 5, []Peer{c.peer}, &transport.Abort{})
			var link *transport.LinkError
			if !errors.As(err, &link) || link.Rank != 5 || link.Peer != c.peer.Rank || !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want rank 5, peer %d and %q", err, c.peer.Rank, c.want)
			}
		})
	}
}

// No unknown client reaches a rank, and ranks can connect while many such clients hold connections open.
func TestRejectsUnknownClients(t *testing.T) {
	l := listen(t, 1, []int{3}, Config{Timeout: timeLimit(3 * time.Second)})
	helloWith := func(edit func(*hello)) []byte {
		h := hello{version: protocolVersion, sockets: 1, from: 1, to: 3, stripe: 64 << 10, token: [32]byte{1}}
		edit(&h)
		return h.encode()
	}
	for what, c := range map[string]struct {
		say  []byte
		want helloStatus // numStatuses: close without a reply
	}{
		"garbage":       {[]byte(strings.Repeat("x", 1000)), numStatuses},
		"web browser":   {[]byte("GET / HTTP/1.1\r\n" + strings.Repeat("\r\n", 40)), numStatuses},
		"wrong token":   {helloWith(func(h *hello) { h.token[31] = 1 }), statusWrongToken},
		"wrong rank":    {helloWith(func(h *hello) { h.to = 2 }), statusUnknownRank},
		"wrong version": {helloWith(func(h *hello) { h.version = protocolVersion + 1 }), statusWrongVersion},
		"wrong stripe":  {helloWith(func(h *hello) { h.stripe = 4096 }), statusWrongStriping},
	} {
		t.Run(what, func(t *testing.T) {
			conn, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			conn.Write(c.say)
			conn.SetReadDeadline(time.Now().Add(timeLimit(2 * time.Second)))
			got, err := io.ReadAll(conn)
			if errors.Is(err, context.DeadlineExceeded) || err != nil && strings.Contains(err.Error(), "timeout") {
				t.Fatalf("the listener does not hang up: %v", err)
			}
			if c.want == numStatuses {
				if len(got) != 0 {
					t.Fatalf("an unknown client received %q", got)
				}
				return
			}
			if v, _, err := parseReply(got); v != c.want || err != nil {
				t.Fatalf("status %d, %v; want %d", v, err, c.want)
			}
		})
	}
	l.mu.Lock()
	if len(l.pending) != 0 {
		t.Errorf("unknown clients are pending: %v", l.pending)
	}
	l.mu.Unlock()

	// Open more incomplete handshakes than the listener has slots, then connect a rank.
	var first net.Conn
	for range maxHandshakes + 100 {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.Write(helloMagic)
		if first == nil {
			first = conn
		}
	}
	first.SetReadDeadline(time.Now().Add(timeLimit(helloTimeout / 2)))
	if _, err := first.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the oldest handshake was not evicted: %v", err)
	}
	dialler := listen(t, 1, []int{1}, Config{Timeout: timeLimit(3 * time.Second)})
	var wg sync.WaitGroup
	var errs [2]error
	wg.Go(func() { errs[0] = connectOnce(l, 3, Peer{1, dialler.Addr()}) })
	wg.Go(func() { errs[1] = connectOnce(dialler, 1, Peer{3, l.Addr()}) })
	wg.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
}

func connectOnce(l *Listener, me int, p Peer) error {
	k, err := Connect(context.Background(), l, me, []Peer{p}, &transport.Abort{})
	if err == nil {
		err = k.Close()
	}
	return err
}

// Links can be created, extended, closed and created again on the same listeners. A peer that reconnects before the
// other end has closed must wait.
func TestReconnect(t *testing.T) {
	a, b := listen(t, 1, []int{0, 1}, Config{Sockets: 2}), listen(t, 1, []int{2}, Config{Sockets: 2})
	at := map[int]Peer{0: {0, a.Addr()}, 1: {1, a.Addr()}, 2: {2, b.Addr()}}
	for round := range 5 {
		var wg sync.WaitGroup
		errs := make([]error, 3)
		for me, l := range map[int]*Listener{0: a, 1: a, 2: b} {
			wg.Go(func() {
				errs[me] = func() error {
					k, err := Connect(context.Background(), l, me, []Peer{at[(me+1)%3]}, &transport.Abort{})
					if me == 0 && err == nil {
						err = k.Connect(context.Background(), []Peer{at[1], at[2]})
					}
					if me != 0 && err == nil {
						err = k.Connect(context.Background(), []Peer{at[0], at[3-me]})
					}
					if err != nil {
						return err
					}
					defer k.Close()
					for q := range 3 {
						if q == me {
							continue
						}
						if err := k.Send(q, []byte{byte(10*me + q)}); err != nil {
							return err
						}
					}
					for q := range 3 {
						var got [1]byte
						if q == me {
							continue
						}
						if err := k.Recv(q, got[:]); err != nil {
							return err
						}
						if got[0] != byte(10*q+me) {
							return fmt.Errorf("rank %d got %d from %d", me, got[0], q)
						}
					}
					return nil
				}()
			})
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
}

// On a dual stack, a node may advertise IPv6 and its peer IPv4. A source of the peer's family is still used.
func TestSourceOfTheOtherFamily(t *testing.T) {
	for source, want := range map[string]string{"2001:db8::1": "127.0.0.1", "127.0.0.2": "127.0.0.2", "::ffff:127.0.0.3": "127.0.0.3"} {
		from := netip.MustParseAddr(source)
		for _, cfg := range []Config{{Source: from}, {Via: func(int, int) netip.Addr { return from }}} {
			cfg.Timeout = timeLimit(time.Second)
			dialer, peer := listen(t, 1, []int{0}, cfg), listen(t, 1, []int{1}, cfg)
			link, err := Connect(t.Context(), dialer, 0, []Peer{{1, peer.Addr()}}, new(transport.Abort))
			if err != nil {
				t.Fatalf("from %s: %v", source, err)
			}
			t.Cleanup(func() { link.Close() })
			conn, err := peer.take(t.Context(), connKey{0, 1, 0})
			if err != nil {
				t.Fatal(err)
			}
			if got := conn.RemoteAddr().(*net.TCPAddr).IP.String(); got != want {
				t.Errorf("with the source %s, the connection came from %s, want %s", source, got, want)
			}
			conn.Close()
		}
	}
}

func TestListenFails(t *testing.T) {
	l := listen(t, 1, nil, Config{})
	if _, err := Listen(l.Addr(), [32]byte{}, nil, Config{}); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("second listener on a port: %v", err)
	}
	foreign := netip.MustParseAddrPort("192.0.2.1:0") // TEST-NET-1, RFC 5737
	if _, err := Listen(foreign, [32]byte{}, nil, Config{}); err == nil || !strings.Contains(err.Error(), "no interface of this machine") {
		t.Errorf("foreign address: %v", err)
	}
	for _, cfg := range []Config{{Sockets: 65}, {Threads: 2}, {MinStripe: 1}, {SndBuf: -1}} {
		if _, err := Listen(anyPort, [32]byte{}, nil, cfg); err == nil {
			t.Errorf("%+v is accepted", cfg)
		}
	}
}

func TestAbortEndsConnect(t *testing.T) {
	l := listen(t, 1, []int{1}, Config{})
	synctest.Test(t, func(t *testing.T) {
		l.changed = make(chan struct{}) // the fake clock advances only while channels of the bubble block
		abort, began := new(transport.Abort), time.Now()
		time.AfterFunc(20*time.Millisecond, func() { abort.Set(errors.New("rank 5 failed")) })
		_, err := Connect(t.Context(), l, 1, []Peer{{0, anyPort}}, abort)
		var link *transport.LinkError
		if !errors.As(err, &link) || !link.Consequence() {
			t.Errorf("got %v, want a consequence of the abort", err)
		}
		if d := time.Since(began); d > 100*time.Millisecond {
			t.Errorf("Connect returned after %v", d)
		}
	})
}
