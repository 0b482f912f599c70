package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sys/unix"
)

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

func newSecret(t *testing.T) Secret {
	t.Helper()
	_, s, err := WriteSecret(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// gossip starts a member on loopback. The caller joins and leaves.
func gossip(t *testing.T, s Secret, role, host string, seeds ...string) *Gossip {
	t.Helper()
	return gossipAs(t, newTestIdentity(t), s, role, host, seeds...)
}

func newTestIdentity(t *testing.T) *Identity {
	t.Helper()
	id, err := NewIdentity()
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func gossipAs(t *testing.T, id *Identity, s Secret, role, host string, seeds ...string) *Gossip {
	t.Helper()
	return gossipWith(t, nil, id, s, role, host, seeds...)
}

func gossipWith(t *testing.T, adjust func(*memberlist.Config), id *Identity, s Secret, role, host string, seeds ...string) *Gossip {
	t.Helper()
	self := Member{
		Host: host, Role: role, API: refusingAddr(t), Fingerprint: id.Fingerprint, Ranks: 2, Version: "test",
		Machine: MachineID(), Data: DataAddr{"lo", loopback.Addr()}, Why: "test",
	}
	g, err := StartGossip(GossipOptions{Secret: s, Seeds: seeds, Bind: loopback, Self: self,
		Log: slog.New(slog.DiscardHandler), adjust: adjust})
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// wait waits until ok returns true for the members.
func (g *Gossip) wait(t *testing.T, what string, limit time.Duration, ok func([]Member) bool) {
	t.Helper()
	late := time.After(timeLimit(limit))
	for {
		changed := g.Changed()
		ms := g.Members()
		if ok(ms) {
			return
		}
		select {
		case <-changed:
		case <-late:
			t.Fatalf("%s: not after %s: %d members: %v", what, limit, len(ms), ms)
		}
	}
}

func alive(n int) func([]Member) bool {
	return func(ms []Member) bool {
		return n == len(slices.DeleteFunc(ms, func(m Member) bool { return m.State != StateAlive || m.Problem != "" }))
	}
}

// 64 members on one machine all learn of each other. That takes about two seconds on two idle cores; the timeout
// allows for busy machines.
func TestSettle(t *testing.T) {
	t.Parallel()
	n := 64
	if testing.Short() {
		n = 16
	}
	secret := newSecret(t)
	seed := gossip(t, secret, RoleRun, "seed")
	defer seed.Leave()
	began := time.Now()
	all := []*Gossip{seed}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range n {
		g := gossip(t, secret, RoleWorker, "same", seed.Addr())
		defer g.Shutdown() // avoids 64 announcements
		all = append(all, g)
		go g.KeepJoined(ctx)
	}
	for _, g := range all {
		g.wait(t, "all members", time.Minute-time.Since(began), alive(n+1))
	}
	t.Logf("%d members settled in %s", n, time.Since(began).Round(time.Millisecond))
	ids := map[string]bool{}
	for _, m := range seed.Members() {
		ids[m.ID] = true
	}
	if len(ids) != n+1 {
		t.Errorf("%d ids; want each member to have its own, whatever its host is called", len(ids))
	}
}

func TestLeaveAndDie(t *testing.T) {
	t.Parallel()
	secret := newSecret(t)
	a := gossip(t, secret, RoleRun, "a")
	defer a.Leave()
	one, two := newTestIdentity(t), newTestIdentity(t)
	b, c := gossipAs(t, one, secret, RoleWorker, "b", a.Addr()), gossipAs(t, two, secret, RoleWorker, "c", a.Addr())
	for _, g := range []*Gossip{b, c} {
		if err := g.Join(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for _, g := range []*Gossip{a, b, c} {
		g.wait(t, "three members", 5*time.Second, alive(3))
	}
	state := func(host, want string) func([]Member) bool {
		return func(ms []Member) bool {
			return slices.ContainsFunc(ms, func(m Member) bool { return m.Host == host && m.State == want })
		}
	}
	if len((&Cluster{gossip: a}).LostHosts()) > 0 {
		t.Error("nobody died yet")
	}
	known := func(g *Gossip) bool {
		id := one
		if g == c {
			id = two
		}
		_, ok := a.Caller(&tls.ConnectionState{PeerCertificates: []*x509.Certificate{id.cert.Leaf}})
		return ok
	}
	if !known(b) || !known(c) {
		t.Error("certificates of members are not known")
	}
	if err := b.Leave(); err != nil {
		t.Fatal(err)
	}
	a.wait(t, "b left", 5*time.Second, state("b", StateLeft))
	if known(b) {
		t.Error("a member that left is still let in")
	}
	c.list.Shutdown()
	if testing.Short() { // probing takes about ten seconds to find out
		a.NotifyLeave(c.list.LocalNode())
	}
	a.wait(t, "c died", 20*time.Second, state("c", StateDead))
	if !slices.Equal((&Cluster{gossip: a}).LostHosts(), []string{"c"}) {
		t.Error("a death is not noticed")
	}
	if !known(c) {
		t.Error("a member that gossip lost a moment ago is shut out")
	}
}

func TestWrongSecret(t *testing.T) {
	t.Parallel()
	a := gossip(t, newSecret(t), RoleWorker, "a")
	defer a.Leave()
	began := time.Now()
	o := JoinOptions{Secret: newSecret(t), Seeds: []string{a.Addr()}, Bind: loopback,
		Log: slog.New(slog.DiscardHandler), Timeout: 20 * time.Second}
	o.Waiting = func(why error, _ time.Duration) { t.Errorf("retried after %v", why) }
	_, err := Join(t.Context(), o)
	if !errors.Is(err, ErrSecret) || !strings.Contains(err.Error(), a.Addr()) || time.Since(began) > timeLimit(5*time.Second) {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
	if ms := a.Members(); len(ms) != 1 {
		t.Errorf("a member without the secret got in: %v", ms)
	}
}

func TestJoinNobody(t *testing.T) {
	t.Parallel()
	seed := refusingAddr(t).String()
	o := JoinOptions{Secret: newSecret(t), Seeds: []string{seed}, Bind: loopback, Log: slog.New(slog.DiscardHandler),
		Timeout: time.Second}
	_, err := Join(t.Context(), o)
	if err == nil || errors.Is(err, ErrSecret) || !strings.Contains(err.Error(), seed) || !strings.Contains(err.Error(), "nothing is listening") {
		t.Errorf("%v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	o.Timeout = time.Hour
	if _, err := Join(ctx, o); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("interrupted: %v", err)
	}
}

func TestPortInUse(t *testing.T) {
	secret := newSecret(t)
	a := gossip(t, secret, RoleWorker, "a")
	defer a.Leave()
	_, err := Join(t.Context(), JoinOptions{Secret: secret, Bind: netip.MustParseAddrPort(a.Addr()), Log: slog.New(slog.DiscardHandler)})
	if err == nil || !strings.Contains(err.Error(), a.Addr()) || !strings.Contains(err.Error(), "in use") ||
		!strings.Contains(err.Error(), "--bind") {
		t.Errorf("%v", err)
	}
}

func TestWaitWorkers(t *testing.T) {
	t.Parallel()
	secret := newSecret(t)
	c, err := Join(t.Context(), JoinOptions{Secret: secret, Bind: loopback, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	w := gossip(t, secret, RoleWorker, "w2", c.Addr())
	defer w.Leave()
	v := gossip(t, secret, RoleWorker, "w1", c.Addr())
	defer v.Leave()
	var have []int
	ms, err := c.WaitWorkers(t.Context(), 2, func(n int) {
		have = append(have, n)
		if next := []*Gossip{w, v}[n:]; len(next) > 0 { // each report lets one more join
			if err := next[0].Join(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
	if err != nil || len(ms) != 2 || ms[0].Host != "w1" || ms[1].Host != "w2" || !slices.Equal(have, []int{0, 1, 2}) {
		t.Errorf("%v, %v, told %v", ms, err, have)
	}
	// A worker that listens on neither port is marked dead before gossip notices.
	ms[0].gossipAddr = refusingAddr(t)
	if got := c.Probe(t.Context(), ms[:1]); got[0].State != StateDead || len(c.Workers()) != 1 {
		t.Errorf("%s, %d workers left", got[0].State, len(c.Workers()))
	}
	c.gossip.updateMember(&memberlist.Node{Name: ms[0].ID, Meta: *v.meta.Load()}, StateAlive)
	// A wait that times out names an unusable member.
	c.gossip.updateMember(&memberlist.Node{Name: "odd", Meta: []byte("{}")}, StateAlive)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := c.WaitWorkers(ctx, 3, nil); !errors.Is(err, context.DeadlineExceeded) ||
		!strings.Contains(err.Error(), "2 of 3 workers") || !strings.Contains(err.Error(), "member ? (odd) cannot be used") {
		t.Errorf("%v", err)
	}
}

func TestSeedAddr(t *testing.T) {
	for in, want := range map[string]string{
		"node1": "node1:7946", "node1:99": "node1:99",
		"10.0.0.1": "10.0.0.1:7946", "2001:db8::1": "[2001:db8::1]:7946", "[2001:db8::1]:5": "[2001:db8::1]:5",
		"[2001:db8::1]": "[2001:db8::1]:7946", "[2001:db8::1]:": "",
		"": "", ":7946": "", "a:b": "", "a:70000": "", "http://x/": "", "a b": "",
	} {
		got, err := parseSeed(in)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v; want %q", in, got, err, want)
		}
	}
}

func TestDepartedMembersAreBounded(t *testing.T) {
	g := &Gossip{log: slog.New(slog.DiscardHandler), members: map[string]*memberEntry{}, changed: make(chan struct{})}
	for i := range maxGone + 50 {
		n := &memberlist.Node{Name: string(rune('a'+i%26)) + strings.Repeat("x", i/26)}
		g.updateMember(n, StateAlive)
		g.updateMember(n, StateDead)
	}
	if len(g.members) > maxGone {
		t.Errorf("%d members are kept", len(g.members))
	}
}

// Debug output and harmless warnings are dropped, repeated warnings are logged once, IDs become host names, and
// control characters are removed.
func TestLogFilter(t *testing.T) {
	const id = "b261be0102030405060708090a0b0c0d"
	var b strings.Builder
	host := func(s string) string { return map[string]string{id: "node7"}[s] }
	w := &logFilter{running: t.Context(), log: slog.New(slog.NewTextHandler(&b, nil)), name: host, last: map[string]time.Time{}}
	for _, line := range []string{
		"[DEBUG] memberlist: Stream connection from=1", "[WARN] memberlist: Refuting a suspect message (from: " + id + ")",
		"[WARN] memberlist: Was able to connect to " + id + " over TCP but UDP probes failed, network may be misconfigured",
		"[WARN] memberlist: Was able to connect to b over TCP but UDP probes failed",
		"[ERR] memberlist: Push/Pull with " + strings.Repeat("f", 32) + " failed: EOF", "[ERR] memberlist: Failed to \x1b[31m decode\n",
	} {
		if n, err := w.Write([]byte(line)); n != len(line) || err != nil {
			t.Fatal(n, err)
		}
	}
	got := b.String()
	for _, want := range []string{"connect to node7 over TCP", "Push/Pull with an unknown member failed", "Failed to [31m decode"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in the log:\n%s", want, got)
		}
	}
	if strings.Count(got, "level=WARN") != 3 || strings.Contains(got, "Refuting") || strings.Contains(got, "Stream") ||
		memberID.MatchString(got) {
		t.Errorf("log:\n%s", got)
	}
}

// memberlist's goroutines outlive Leave, and what they report then is caused by the closed ports.
func TestNoWarningAfterLeave(t *testing.T) {
	var logged strings.Builder
	var memberlistLog *log.Logger
	g, err := StartGossip(GossipOptions{Secret: newSecret(t), Bind: loopback, Log: slog.New(slog.NewTextHandler(&logged, nil)),
		Self:   Member{Host: "a", Role: RoleRun, Data: DataAddr{"lo", loopback.Addr()}},
		adjust: func(c *memberlist.Config) { memberlistLog = c.Logger }})
	if err != nil {
		t.Fatal(err)
	}
	memberlistLog.Print("[ERR] memberlist: Push/Pull with b failed: EOF")
	if err := g.Leave(); err != nil {
		t.Fatal(err)
	}
	memberlistLog.Print("[WARN] memberlist: Was able to connect to b over TCP but UDP probes failed, network may be misconfigured")
	memberlistLog.Print("[ERR] memberlist: Failed to send ping: use of closed network connection")
	if got := logged.String(); strings.Count(got, "level=WARN") != 1 || !strings.Contains(got, "Push/Pull") {
		t.Errorf("want only the warning from before Leave:\n%s", got)
	}
}

// The joins that a seed serves do not grow with the cluster, and a seed that only one worker names is tried in every round.
func TestFewMembersHeal(t *testing.T) {
	for workers, want := range map[int]int{2: 24, 8: 48, 2000: 48} {
		g := &Gossip{seeds: []string{"first", "rare"}, members: map[string]*memberEntry{}}
		g.self = Member{Role: RoleWorker, State: StateAlive, seedTags: tagsOf(g.seeds)}
		g.members["self"] = &memberEntry{Member: g.self}
		for i := range workers - 1 {
			g.members[fmt.Sprint(i)] = &memberEntry{Member: Member{Role: RoleWorker, State: StateAlive, seedTags: tagsOf(g.seeds[:1])}}
		}
		turns := map[string]int{}
		for i := range workers { // evenly spread lots
			for _, seed := range g.seedsOnDuty((float64(i) + 0.5) / float64(workers)) {
				turns[seed]++
			}
		}
		if perMinute := turns["first"] * int(time.Minute/healInterval); perMinute != want || turns["rare"] != workers {
			t.Errorf("%d workers: %d joins per minute, want %d; %d lots chose the rare seed", workers, perMinute, want, turns["rare"])
		}
	}
}

// droppingTransport drops state exchanges, as a busy seed does, but passes packets.
type droppingTransport struct {
	*memberlist.NetTransport
	over atomic.Bool
}

func (d *droppingTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if !d.over.Load() {
		return nil, io.EOF
	}
	return d.NetTransport.DialAddressTimeout(a, timeout)
}

// disableGossip turns off all background traffic of a member.
func disableGossip(c *memberlist.Config) {
	c.ProbeInterval, c.GossipInterval, c.PushPullInterval, c.ProbeTimeout = time.Hour, time.Hour, 0, 3*time.Second
}

func droppedBy(t *testing.T, seed *Gossip, secret Secret) (*Gossip, *droppingTransport) {
	d := &droppingTransport{NetTransport: newDeafTransport(t).NetTransport}
	g := gossipWith(t, func(c *memberlist.Config) {
		disableGossip(c)
		c.Transport, c.AdvertisePort = d, d.GetAutoBindPort()
	}, newTestIdentity(t), secret, RoleWorker, "late", seed.Addr())
	t.Cleanup(func() { g.Shutdown() })
	return g, d
}

func TestBusySeedLearnsOfDroppedMember(t *testing.T) {
	t.Parallel()
	secret := newSecret(t)
	seed := gossipWith(t, disableGossip, newTestIdentity(t), secret, RoleWorker, "seed")
	defer seed.list.Shutdown()
	g, network := droppedBy(t, seed, secret)
	ctx, stop := context.WithCancel(t.Context())
	var keeping sync.WaitGroup
	defer keeping.Wait()
	defer stop()
	keeping.Go(func() { g.KeepJoined(ctx) })
	seed.wait(t, "the announcement", 30*time.Second, func(ms []Member) bool { return len(ms) == 2 })
	g.wait(t, "the seed's answer", 30*time.Second, func(ms []Member) bool { return len(ms) == 2 })

	// Although no longer alone, it still joins, and so learns of a member that arrived in between.
	third := gossipWith(t, disableGossip, newTestIdentity(t), secret, RoleRun, "run", seed.Addr())
	defer third.list.Shutdown()
	if err := third.Join(t.Context()); err != nil {
		t.Fatal(err)
	}
	seed.wait(t, "the third", 30*time.Second, func(ms []Member) bool { return len(ms) == 3 })
	network.over.Store(true)
	if testing.Short() { // skip the backoff, as a coordinator's call does
		g.unknownCaller <- struct{}{}
	}
	g.wait(t, "the join that was put off", 30*time.Second, func(ms []Member) bool { return len(ms) == 3 })
}

// refusingAddr returns a loopback address that refuses connections. The test holds its port without listening.
func refusingAddr(t *testing.T) netip.AddrPort {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: loopback.Addr().As4()}); err != nil {
		t.Fatal(err)
	}
	bound, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return netip.AddrPortFrom(loopback.Addr(), uint16(bound.(*unix.SockaddrInet4).Port))
}

// timeLimit returns d in the full suite. With -short, which must pass on a busy machine, it only guards against hangs.
func timeLimit(d time.Duration) time.Duration {
	if testing.Short() {
		return 5 * time.Minute
	}
	return d
}

func TestAnnouncementNeedsTheSecret(t *testing.T) {
	t.Parallel()
	seed := gossipWith(t, disableGossip, newTestIdentity(t), newSecret(t), RoleWorker, "seed")
	defer seed.list.Shutdown()
	g, _ := droppedBy(t, seed, newSecret(t))
	if err := g.joinOrAnnounce(t.Context()); !errors.Is(err, errDropped) || len(seed.Members()) != 1 {
		t.Errorf("with another secret: %v; the seed knows %v", err, seed.Members())
	}
}
