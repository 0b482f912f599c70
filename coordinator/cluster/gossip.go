package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"log/slog"
	mathrand "math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"busbw/reports/textfmt"
)

// GossipPort is the default port on which workers listen for gossip.
const GossipPort = 7946

// GossipOptions configures how a process joins a cluster.
type GossipOptions struct {
	Secret Secret
	Seeds  []string       // "HOST" or "HOST:PORT"; empty for the first member
	Bind   netip.AddrPort // port 0 for any; no address for all of the advertised family
	Self   Member         // ID is generated; Data.Addr is the advertised address
	Ports  Ports          // used if Bind has port 0
	Log    *slog.Logger

	// For tests.
	adjust       func(*memberlist.Config)
	pollInterval time.Duration // replaces secretPollInterval
}

// Gossip is one member's view of the cluster.
type Gossip struct {
	list          *memberlist.Memberlist
	keyring       *memberlist.Keyring
	self          Member
	seeds         []string
	log           *slog.Logger
	meta          metaDelegate
	unknownCaller chan struct{} // signaled when a member calls before gossip has announced it
	stopped       chan struct{}
	stop          func() // closes stopped

	mu          sync.Mutex
	secret      Secret
	caller      *Identity
	keySwitched bool // it no longer sends with its first key
	keyRetired  bool // a key that was accepted is no longer
	members     map[string]*memberEntry
	gone        int           // members that are dead or have left
	changed     chan struct{} // closed at the next change
}

// A memberEntry is a member and the time of its last state change.
type memberEntry struct {
	Member
	since time.Time
}

// StartGossip opens the gossip port without joining anyone.
func StartGossip(o GossipOptions) (*Gossip, error) {
	var id [16]byte
	rand.Read(id[:])
	o.Self.ID, o.Self.State = hex.EncodeToString(id[:]), StateAlive
	g := &Gossip{secret: o.Secret, self: o.Self, log: o.Log, members: map[string]*memberEntry{},
		changed: make(chan struct{}), unknownCaller: make(chan struct{}, 1), stopped: make(chan struct{}), keyring: &memberlist.Keyring{}}
	g.stop = sync.OnceFunc(func() { close(g.stopped) })
	for _, s := range o.Seeds {
		seed, err := parseSeed(s)
		if err != nil {
			return nil, err
		}
		g.seeds = append(g.seeds, seed)
	}
	text, err := o.Self.encode()
	if err != nil {
		return nil, err
	}
	if _, err := installKeys(g.keyring, o.Secret); err != nil {
		return nil, err
	}
	if g.caller, err = NewCaller(o.Secret, o.Self.Host); err != nil {
		return nil, err
	}
	at := o.Self.Data.Addr
	bind := o.Bind.Addr()
	if !bind.IsValid() {
		bind = netip.IPv4Unspecified()
		if at.Is6() {
			bind = netip.IPv6Unspecified()
		}
	}
	cfg := memberlistConfig(at.IsLoopback(), o.Self.Role == RoleRun)
	cfg.Name = o.Self.ID
	cfg.BindAddr, cfg.BindPort = bind.String(), int(o.Bind.Port())
	cfg.AdvertiseAddr, cfg.AdvertisePort = at.String(), int(o.Bind.Port())
	cfg.Keyring = g.keyring
	g.meta.text.Store(&text)
	cfg.Delegate, cfg.Events = &g.meta, g
	cfg.Logger = log.New(&logFilter{log: o.Log, name: g.host, last: map[string]time.Time{}}, "", 0)
	if o.adjust != nil {
		o.adjust(cfg)
	}
	open := func(port uint16) (err error) {
		if port > 0 {
			cfg.BindPort, cfg.AdvertisePort = int(port), int(port)
		}
		if g.list, err = memberlist.Create(cfg); err != nil && strings.Contains(err.Error(), syscall.EADDRINUSE.Error()) {
			err = fmt.Errorf("%w%w", err, hiddenError{syscall.EADDRINUSE}) // memberlist does not wrap the error
		}
		return err
	}
	if o.Bind.Port() > 0 {
		o.Ports = Ports{}
	}
	if err := o.Ports.Open(open); err != nil {
		return nil, fmt.Errorf("gossip on %s: %w (is another worker running? another port: --bind)",
			net.JoinHostPort(cfg.BindAddr, strconv.Itoa(cfg.BindPort)), err)
	}
	if o.Secret.path != "" {
		go g.followSecret(o.Secret.path, cmp.Or(o.pollInterval, secretPollInterval))
	}
	return g, nil
}

// Self returns this member as the others see it.
func (g *Gossip) Self() Member { return g.self }

// Addr returns the "IP:PORT" at which others can join this member.
func (g *Gossip) Addr() string {
	n := g.list.LocalNode()
	return net.JoinHostPort(n.Addr.String(), strconv.Itoa(int(n.Port)))
}

// Leave announces the departure and closes the ports. Members that miss the announcement find out by probing.
func (g *Gossip) Leave() error {
	// To the others, memberlist's Leave looks like a death, so announce it in the metadata first.
	if text, err := g.self.leaving().encode(); err == nil && g.list.NumMembers() > 1 {
		g.meta.text.Store(&text)
		_ = g.list.UpdateNode(leaveTimeout)
		_ = g.list.Leave(leaveTimeout)
	}
	return g.shutdown()
}

// shutdown closes the ports without an announcement.
func (g *Gossip) shutdown() error {
	g.stop()
	return g.list.Shutdown()
}

// leaveTimeout limits each of Leave's two broadcasts.
const leaveTimeout = time.Second

// Join contacts the seeds. It succeeds if one of them answers.
func (g *Gossip) Join() error {
	if len(g.seeds) == 0 {
		return nil
	}
	n, err := g.list.Join(g.seeds)
	if n > 0 {
		return nil
	}
	return fmt.Errorf("joining %s: %w", strings.Join(g.seeds, ", "), explainJoinError(err))
}

// errAnnounced means that a busy seed dropped the join, but now knows this member.
var errAnnounced = errors.New("the seed is too busy to send the member list")

// joinOrAnnounce joins. If the seed is too busy for a state exchange, it only announces this member with a ping,
// which carries pending broadcasts. That is all that a coordinator waits for.
func (g *Gossip) joinOrAnnounce() error {
	err := g.Join()
	if !errors.Is(err, errDropped) {
		return err
	}
	_ = g.list.UpdateNode(time.Millisecond) // queues the broadcast again; it always times out
	for _, seed := range g.seeds {
		if at, bad := net.ResolveUDPAddr("udp", seed); bad == nil {
			if _, silent := g.list.Ping("", at); silent == nil {
				return errAnnounced
			}
		}
	}
	return err
}

// KeepJoined joins the seeds until ctx ends:
//   - at first, until a seed answers;
//   - whenever this member is alone, since the seeds may have restarted;
//   - occasionally after other members died, since the network may have been partitioned.
func (g *Gossip) KeepJoined(ctx context.Context) {
	if len(g.seeds) == 0 {
		return
	}
	reported, last := false, time.Time{}
	var err error
	for wait := minJoinDelay; ; wait = nextJoinDelay(wait, err) {
		members := g.list.NumMembers()
		alone, due := members <= 1, time.Since(last) > healInterval && g.hasRecentDeath()
		if alone || due {
			last = time.Now()
		}
		owed := errors.Is(err, errAnnounced) || errors.Is(err, errDropped) // still owed even if gossip has since brought a few members
		if err = nil; alone || owed || due && shouldHeal(members) {
			err = g.joinOrAnnounce()
			lost := alone && err != nil && !errors.Is(err, errAnnounced)
			if lost && !reported {
				g.log.Warn("no member found yet, retrying", "error", err)
			}
			reported = lost
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(Jitter(wait)):
		case <-g.unknownCaller: // do a deferred join now: an srun task exits only if it sees the caller leave
		}
	}
}

// Bounds of the exponential backoff between joins.
const (
	minJoinDelay = 500 * time.Millisecond
	maxJoinDelay = 5 * time.Second
)

// nextJoinDelay returns the delay before the next join. An overloaded seed recovers quickly, so a dropped join does
// not back off. Otherwise some of 2000 simultaneous members would still be waiting long after the rest had joined.
func nextJoinDelay(wait time.Duration, err error) time.Duration {
	switch {
	case errors.Is(err, errAnnounced): // members that are still unknown go first
		return maxJoinDelay
	case errors.Is(err, errDropped):
		return minJoinDelay
	}
	return min(2*wait, maxJoinDelay)
}

// Jitter returns a random duration between 0.5 and 1.5 times d, to spread out processes that start together.
func Jitter(d time.Duration) time.Duration { return d/2 + mathrand.N(d) }

// PullMembers exchanges the full member list with a seed. With 500 members that start together, gossip alone takes
// over a minute. If the seed knows no new members, it asks a random member, since some may have joined elsewhere.
// Failures are left for the next call.
func (g *Gossip) PullMembers() {
	had := g.list.NumMembers()
	if len(g.seeds) > 0 {
		_, _ = g.list.Join([]string{g.seeds[mathrand.N(len(g.seeds))]})
	}
	if g.list.NumMembers() > had {
		return
	}
	others := slices.DeleteFunc(g.list.Members(), func(n *memberlist.Node) bool { return n.Name == g.self.ID })
	if len(others) > 0 {
		_, _ = g.list.Join([]string{others[mathrand.N(len(others))].Address()})
	}
}

const (
	healInterval = 30 * time.Second // between attempts to heal a partition
	healPeriod   = 10 * time.Minute // how long after a death to keep trying
)

// shouldHeal picks at random whether this member tries to heal a partition. A few members suffice, and thousands of
// state exchanges after every death would saturate the seed.
func shouldHeal(members int) bool {
	const few = 8
	return mathrand.N(members) < few
}

// hasRecentDeath reports whether a member died within healPeriod.
func (g *Gossip) hasRecentDeath() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.State == StateDead && time.Since(m.since) < healPeriod {
			return true
		}
	}
	return false
}

// Members returns all known members, including this one, in node order.
func (g *Gossip) Members() []Member {
	g.mu.Lock()
	var out []Member
	for _, m := range g.members {
		out = append(out, m.Member)
	}
	g.mu.Unlock()
	sortMembers(out)
	return out
}

// host returns the host name of a member, or "" if it is unknown.
func (g *Gossip) host(id string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if id == g.self.ID {
		return g.self.Host
	}
	if m := g.members[id]; m != nil {
		return m.Host
	}
	return ""
}

// Changed returns a channel that is closed at the next membership change.
func (g *Gossip) Changed() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.changed
}

// Caller returns the name of a connection's peer, and whether it is a member. A peer that gossip has not announced
// yet is accepted if its certificate proves that it has the secret. Once a key is retired, every peer needs that
// proof, because gossip still lists the members that joined with that key.
func (g *Gossip) Caller(cs *tls.ConnectionState) (name string, ok bool) {
	f, ok := PeerFingerprint(cs)
	if !ok {
		return "", false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	c := cs.PeerCertificates[0]
	for _, m := range g.members {
		if m.Fingerprint == f {
			return m.String(), m.State != StateLeft && (!g.keyRetired || g.secret.verifyProof(c))
		}
	}
	if ok = g.secret.verifyProof(c); ok {
		select {
		case g.unknownCaller <- struct{}{}:
		default:
		}
	}
	return textfmt.Clean(c.Subject.CommonName, MaxHost), ok
}

// Member returns the member with this certificate, and whether gossip lists it.
func (g *Gossip) Member(f Fingerprint) (Member, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.Fingerprint == f {
			return m.Member, true
		}
	}
	return Member{}, false
}

// NotifyJoin, NotifyUpdate and NotifyLeave are memberlist's callbacks.
func (g *Gossip) NotifyJoin(n *memberlist.Node) { g.updateMember(n, StateAlive) }

func (g *Gossip) NotifyUpdate(n *memberlist.Node) { g.updateMember(n, StateAlive) }

func (g *Gossip) NotifyLeave(n *memberlist.Node) { g.updateMember(n, StateDead) }

// markDead marks a member as dead before gossip has noticed.
func (g *Gossip) markDead(id string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if m := g.members[id]; m != nil && m.State == StateAlive {
		m.State, m.since = StateDead, time.Now()
		g.gone++
	}
}

// logChange logs that a member joined, left or was lost.
func (g *Gossip) logChange(m Member) {
	what := map[string]string{
		StateAlive: "member joined",
		StateLeft:  "member left",
		StateDead:  "member lost: it stopped answering",
	}[m.State]
	args := []any{"member", m.String(), "role", m.Role, "address", m.Data.String(), "version", m.Version}
	if m.Problem != "" {
		args = append(args, "problem", m.Problem)
	}
	g.log.Info(what, args...)
}

// maxGone limits the dead and departed members that are remembered.
const maxGone = 1000

func (g *Gossip) updateMember(n *memberlist.Node, state string) {
	m := decodeMember(n.Name, n.Meta)
	ip, _ := netip.AddrFromSlice(n.Addr)
	m.gossipAddr = netip.AddrPortFrom(ip.Unmap(), n.Port)
	if m.State != StateLeft {
		m.State = state
	}
	news := false
	defer func() {
		if news {
			g.logChange(m)
		}
	}()
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.members[n.Name]
	news = n.Name != g.self.ID && (old == nil || old.State != m.State)
	if old != nil && old.State != StateAlive {
		g.gone--
	}
	g.members[n.Name] = &memberEntry{m, time.Now()}
	if m.State != StateAlive {
		g.gone++
	}
	if g.gone > maxGone {
		oldest := ""
		for name, s := range g.members {
			if s.State != StateAlive && (oldest == "" || s.since.Before(g.members[oldest].since)) {
				oldest = name
			}
		}
		delete(g.members, oldest)
		g.gone--
	}
	close(g.changed)
	g.changed = make(chan struct{})
}
