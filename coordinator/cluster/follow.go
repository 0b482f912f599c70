package cluster

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"busbw/reports/base/sliceutil"
)

// A follower is a member that has no route to a seed to show it the cluster's network: the first worker, or one whose seed
// is its own machine. It starts at a guessed address, listens on all, and moves to the network of those who join.
type follower struct {
	mu   sync.Mutex
	self Self
	// routes holds the source address towards each member, by ID. It is looked up once: while a link is down, the default
	// route leads there, and the member would hide its fault on the management network.
	routes map[string]netip.Addr
}

// lookUpRoutes adds the routes to new members, and forgets those to forgotten ones.
func (f *follower) lookUpRoutes(members []Member) {
	routes := map[string]netip.Addr{}
	for _, m := range members {
		from := f.routes[m.ID]
		if !from.IsValid() {
			from = routeTo(m.Data.Addr)
		}
		routes[m.ID] = from
	}
	f.routes = routes
}

const (
	followInterval = 100 * time.Millisecond
	whyFollowed    = "the other members joined through this network"
)

// keepFollowing follows each change of the membership, until this member leaves.
func (g *Gossip) keepFollowing() {
	for {
		changed := g.Changed()
		g.Follow()
		time.Sleep(followInterval) // batch the changes when thousands join at once
		select {
		case <-g.running.Done():
			return
		case <-changed:
		}
	}
}

// Follow moves a follower to the network of the other members, and returns this member with its current address.
func (g *Gossip) Follow() Self {
	f := &g.follower
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.self.Follows || g.running.Err() != nil {
		return f.self
	}
	members := g.Members()
	f.lookUpRoutes(members)
	moved, ok := f.self.following(members, f.routes, Interfaces)
	if !ok {
		return f.self
	}
	if text, err := moved.encode(); err == nil {
		f.self = moved
		g.meta.Store(&text)
		_ = g.list.UpdateNode(time.Millisecond) // queues the broadcast; it always times out
		g.log.Info("address changed", "address", moved.Data.String(), "reason", moved.Why)
	}
	return f.self
}

// awaitMoves gives the followers time to move, and asks a seed where they are.
func (g *Gossip) awaitMoves(ctx context.Context) {
	time.Sleep(3 * followInterval)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	seeds, _ := g.resolve(ctx, g.seeds) // Join has resolved them
	g.exchange(ctx, seeds, 1)
}

// following returns s at the address from which it reaches most of its guides, and whether that is a new one.
func (s Self) following(members []Member, routes map[string]netip.Addr, interfaces func() ([]Interface, error)) (Self, bool) {
	votes := map[netip.Addr]int{}
	for _, m := range s.guides(members) {
		from := routes[m.ID]
		// A command may be behind NAT, at an address that docker0 has here too.
		if from.IsValid() && (m.Role == RoleWorker || s.Choice.has(from)) {
			votes[from]++
		}
	}
	best := s.Data.Addr
	for _, from := range slices.SortedFunc(maps.Keys(votes), netip.Addr.Compare) {
		if votes[from] > votes[best] {
			best = from
		}
	}
	if best == s.Data.Addr {
		return s, false
	}
	ifs, err := interfaces()
	if err != nil {
		return s, false
	}
	want := s.Want
	want.Toward = best
	c, err := Pick(ifs, want)
	if err != nil || c.Addr != best { // the user has excluded it
		return s, false
	}
	c.Why = whyFollowed
	s.Want, s.Choice = want, c
	s.Data, s.Why, s.Others = c.DataAddr, c.Why, c.Others
	if s.API.IsValid() {
		s.API = netip.AddrPortFrom(best, s.API.Port())
	}
	return s, true
}

// guides returns members on other machines that know their network. Commands count only until such a worker has joined.
func (s Self) guides(members []Member) []Member {
	guides := sliceutil.Filter(members, func(m Member) bool { return !m.Follows && m.Machine != s.Machine && m.State != StateLeft })
	role := RoleRun
	if slices.ContainsFunc(guides, func(m Member) bool { return m.Role == RoleWorker }) {
		role = RoleWorker
	}
	return sliceutil.Filter(guides, func(m Member) bool { return m.Role == role && m.State == StateAlive })
}

// routeTo returns the source address of the route to an address, or the zero value.
func routeTo(to netip.Addr) netip.Addr {
	if !to.IsValid() {
		return netip.Addr{}
	}
	from, _ := sourceAddrFor([]string{netip.AddrPortFrom(to, GossipPort).String()}, "")
	return from
}
