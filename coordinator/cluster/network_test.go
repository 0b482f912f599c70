package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// A fakeNetwork connects real members in one process. On synctest's clock, they run with the intervals of a LAN, and
// an hour takes about a second.
type fakeNetwork struct {
	t         *testing.T
	secret    Secret       // of the members that start next
	log       *slog.Logger // likewise
	processes map[int]*process

	mu    sync.Mutex
	ports map[string]*fakePort // by address, as are the next two
	sides map[string]int       // nothing passes between different sides
	dials map[string]int       // connections that were accepted
}

// A process is the worker or command on a machine of a fakeNetwork.
type process struct {
	*Cluster
	cancel context.CancelFunc
}

func onFakeNetwork(t *testing.T, test func(*testing.T, *fakeNetwork)) {
	synctest.Test(t, func(t *testing.T) {
		n := &fakeNetwork{t: t, secret: newSecret(t), log: slog.New(slog.DiscardHandler), processes: map[int]*process{},
			ports: map[string]*fakePort{}, sides: map[string]int{}, dials: map[string]int{}}
		defer func() {
			for machine := range n.processes {
				n.kill(machine)
			}
			time.Sleep(5 * time.Minute) // memberlist's last probes
		}()
		test(t, n)
	})
}

func addrOf(machine int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{198, 18, byte(machine >> 8), byte(machine)}), GossipPort)
}

func addrsOf(machines []int) (addrs []string) {
	for _, machine := range machines {
		addrs = append(addrs, addrOf(machine).String())
	}
	return addrs
}

// worker starts the worker gpuN on machine N.
func (n *fakeNetwork) worker(machine int, seeds ...int) {
	time.Sleep(10 * time.Millisecond) // no process starts in no time
	at := addrOf(machine)
	self := Member{Host: fmt.Sprint("gpu", machine), Role: RoleWorker, API: at, Ranks: 8, Data: DataAddr{"eth0", at.Addr()}}
	g, err := StartGossip(GossipOptions{Secret: n.secret, Seeds: addrsOf(seeds), Bind: at, Self: self, Log: n.log, adjust: n.plug(at)})
	if err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(n.t.Context())
	n.processes[machine] = &process{&Cluster{gossip: g}, cancel}
	go g.KeepJoined(ctx)
}

func (n *fakeNetwork) command(machine int, seeds ...int) *Cluster {
	at := addrOf(machine)
	c, err := Join(n.t.Context(), JoinOptions{Secret: n.secret, Seeds: addrsOf(seeds), Bind: at, Log: n.log, adjust: n.plug(at)})
	if err != nil {
		n.t.Fatal(err)
	}
	n.processes[machine] = &process{c, func() {}}
	return c
}

func (n *fakeNetwork) stop(machine int) { n.end(machine, (*Cluster).Close) }
func (n *fakeNetwork) kill(machine int) { n.end(machine, (*Cluster).Shutdown) }

func (n *fakeNetwork) end(machine int, how func(*Cluster) error) {
	if p := n.processes[machine]; p != nil {
		delete(n.processes, machine)
		p.cancel()
		if err := how(p.Cluster); err != nil {
			n.t.Error(err)
		}
	}
}

// move puts machines on a side of a partition. All begin on side 0.
func (n *fakeNetwork) move(side int, machines ...int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, addr := range addrsOf(machines) {
		n.sides[addr] = side
	}
}

func (n *fakeNetwork) repair() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.sides)
}

// served returns the number of connections that the machines have accepted.
func (n *fakeNetwork) served(machines ...int) (sum int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, addr := range addrsOf(machines) {
		sum += n.dials[addr]
	}
	return sum
}

// expectWhole checks that each process sees exactly those running ones that have its secret.
func (n *fakeNetwork) expectWhole() {
	n.t.Helper()
	for i, p := range n.processes {
		alive := map[string]bool{}
		for _, m := range p.Members() {
			alive[m.ID] = m.State == StateAlive
		}
		for j, other := range n.processes {
			if sees := alive[other.Self().ID]; sees != slices.Equal(p.Secret().bytes, other.Secret().bytes) {
				n.t.Fatalf("machine %d sees machine %d: %t", i, j, sees)
			}
		}
	}
}

// A fakePort is a memberlist.Transport.
type fakePort struct {
	network *fakeNetwork
	at      netip.AddrPort
	packets chan *memberlist.Packet
	streams chan net.Conn
}

func (n *fakeNetwork) plug(at netip.AddrPort) func(*memberlist.Config) {
	p := &fakePort{n, at, make(chan *memberlist.Packet, 256), make(chan net.Conn, 1024)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports[at.String()] = p
	return func(c *memberlist.Config) { c.Transport = p }
}

// route returns the port at an address, or nil, and whether packets get there.
func (p *fakePort) route(addr string) (to *fakePort, passes bool) {
	n, from := p.network, p.at.String()
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.ports[addr], n.ports[from] == p && n.sides[from] == n.sides[addr]
}

func (p *fakePort) WriteTo(b []byte, addr string) (time.Time, error) {
	if to, passes := p.route(addr); passes && to != nil {
		select {
		case to.packets <- &memberlist.Packet{Buf: slices.Clone(b), From: net.UDPAddrFromAddrPort(p.at), Timestamp: time.Now()}:
		default:
		}
	}
	return time.Now(), nil
}

func (p *fakePort) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, passes := p.route(addr)
	switch {
	case !passes:
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	case to == nil:
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	to.streams <- far
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	p.network.dials[addr]++
	return near, nil
}

func (p *fakePort) Shutdown() error {
	p.network.mu.Lock()
	defer p.network.mu.Unlock()
	delete(p.network.ports, p.at.String())
	return nil
}

func (p *fakePort) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return p.at.Addr().AsSlice(), int(p.at.Port()), nil
}

func (p *fakePort) PacketCh() <-chan *memberlist.Packet { return p.packets }
func (p *fakePort) StreamCh() <-chan net.Conn           { return p.streams }
