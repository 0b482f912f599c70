package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// TestScale prints the join times for each node count in BUSBW_SCALE.
func TestScale(t *testing.T) {
	if os.Getenv("BUSBW_SCALE") == "" {
		t.Skip("make scale")
	}
	for number := range strings.FieldsSeq(os.Getenv("BUSBW_SCALE")) {
		n, err := strconv.Atoi(number)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(number, func(t *testing.T) { fmt.Printf("| %d | %.2f s |\n", n, join(t, n).Seconds()) })
	}
}

// join makes n workers join one seed at once, and returns the time until a coordinator knows all of them. The seed
// and the coordinator are real. The workers only join, because one machine lacks the CPUs to run n of them.
func join(t *testing.T, n int) (wall time.Duration) {
	secret := newSecret(t)
	blind := func(c *memberlist.Config) { c.ProbeInterval = time.Hour } // no failure detection
	seed := gossipWith(t, blind, newTestIdentity(t), secret, RoleWorker, "seed")
	defer seed.list.Shutdown()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	began := time.Now()
	var all sync.WaitGroup
	for range n - 1 {
		all.Go(func() {
			d := newDeafTransport(t)
			g := gossipWith(t, d.into, newTestIdentity(t), secret, RoleWorker, "w", seed.Addr())
			defer g.Shutdown()
			for wait := minJoinDelay; ctx.Err() == nil; time.Sleep(Jitter(wait)) {
				err := g.joinOrAnnounce(t.Context())
				if d.heard.Load() > 0 {
					return
				}
				wait = nextJoinDelay(wait, err)
			}
		})
	}
	c := &Cluster{gossip: gossipWith(t, blind, newTestIdentity(t), secret, RoleRun, "run", seed.Addr())}
	defer c.gossip.list.Shutdown()
	for c.gossip.Join(t.Context()) != nil && ctx.Err() == nil {
		time.Sleep(Jitter(300 * time.Millisecond))
	}
	ws, err := c.WaitWorkers(ctx, n, nil)
	wall = time.Since(began)
	if err != nil {
		t.Errorf("after %s the coordinator knows %d of %d workers: %v", wall, len(ws), n, err)
	}
	all.Wait()
	t.Logf("all were told of the others after %.1f s", time.Since(began).Seconds())
	return wall
}

// deafTransport reads and discards the state that a seed sends.
type deafTransport struct {
	*memberlist.NetTransport
	heard atomic.Int64 // bytes
}

func newDeafTransport(t *testing.T) *deafTransport {
	nt, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{loopback.Addr().String()},
		Logger: slog.NewLogLogger(slog.DiscardHandler, 0)})
	if err != nil {
		t.Fatal(err)
	}
	return &deafTransport{NetTransport: nt}
}

func (d *deafTransport) into(c *memberlist.Config) {
	c.Transport, c.AdvertisePort, c.ProbeInterval, c.GossipInterval = d, d.GetAutoBindPort(), time.Hour, time.Hour
}

func (d *deafTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	c, err := d.NetTransport.DialAddressTimeout(a, timeout)
	return deafConn{c, d}, err
}

type deafConn struct {
	net.Conn
	of *deafTransport
}

func (c deafConn) Read([]byte) (int, error) {
	n, _ := io.Copy(io.Discard, c.Conn)
	if c.of.heard.Add(n); n > 0 {
		return 0, io.ErrNoProgress // served, not dropped
	}
	return 0, io.EOF
}
