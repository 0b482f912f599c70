package tcp_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/linktest"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/schedule/scheduletest"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
)

// TestConformance runs the link suite on one socket, and on several sockets with small buffers.
func TestConformance(t *testing.T) {
	for name, cfg := range map[string]tcp.Config{
		"plain": {},
		// With buffers smaller than a loopback segment, every span would wait for a delayed ACK (40 ms).
		"striped, helper thread, small buffers": {Sockets: 3, Threads: 2, MinStripe: 4096, SndBuf: 64 << 10},
	} {
		if testing.Short() && name != "plain" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			linktest.Run(t, func(t testing.TB, ranks int, abort *transport.Abort) []transport.Link {
				return connectAll(t, ranks, abort, cfg)
			})
		})
	}
}

// connectAll returns fully connected links for ranks that share one listener.
func connectAll(t testing.TB, ranks int, abort *transport.Abort, cfg tcp.Config) []transport.Link {
	t.Helper()
	all := make([]int, ranks)
	for r := range all {
		all[r] = r
	}
	l, err := tcp.Listen(netip.MustParseAddrPort("127.0.0.1:0"), [32]byte{7}, all, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	links, errs := make([]transport.Link, ranks), make([]error, ranks)
	var wg sync.WaitGroup
	for me := range all {
		wg.Go(func() {
			var peers []tcp.Peer
			for r := range all {
				if r != me {
					peers = append(peers, tcp.Peer{Rank: r, Addr: l.Addr()})
				}
			}
			links[me], errs[me] = tcp.Connect(context.Background(), l, me, peers, abort)
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return links
}

// Between large one-way messages, the barrier token is acknowledged immediately.
func TestTokenIsAcknowledged(t *testing.T) {
	const size = 64 << 10 // large enough for a connection per direction
	s := scheduletest.MustNew(t, schedule.Broadcast, "direct", schedule.Params{Ranks: 2})
	abort, began := new(transport.Abort), time.Now()
	links := connectAll(t, 2, abort, tcp.Config{})
	run := func(me int) error {
		team := collectives.Team{Global: []int{0, 1}, Node: []int{0, 1}, Me: me}
		r, err := collectives.NewRank(team, nil, collectives.NewWire(links[me], 2), abort)
		if err != nil {
			return err
		}
		p, err := r.Compile(collectives.Case{Op: schedule.Broadcast, Dtype: reduce.Uint8, Count: size, Schedule: s})
		if err != nil {
			return err
		}
		b := collectives.Buffers{In: make([]byte, size), Out: make([]byte, size)}
		r.KeepTime(func() time.Duration { return time.Since(began) }, true)
		for range 50 {
			if err := r.Run(p, b); err != nil {
				return err
			}
			if _, _, err := r.StartTogether(-1); err != nil {
				return err
			}
			if me == 0 { // rank 0's token may have left late, after the data, which re-enables delayed ACKs
				continue
			}
			fd := links[me].(*tcp.Link).FirstSocket(0)
			if quick, err := syscall.GetsockoptInt(fd, syscall.IPPROTO_TCP, syscall.TCP_QUICKACK); quick != 1 {
				return fmt.Errorf("rank %d still delays acknowledgements (%v)", me, err)
			}
		}
		return r.Barrier()
	}
	var all sync.WaitGroup
	for me, link := range links {
		defer link.Close()
		all.Go(func() { abort.Set(run(me)) })
	}
	all.Wait()
	if err := abort.Err(); err != nil {
		t.Error(err)
	}
}
