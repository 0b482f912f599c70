package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// JoinOptions configures how a coordinator joins a cluster.
type JoinOptions struct {
	Secret  Secret
	Seeds   []string       // "HOST" or "HOST:PORT"; if empty, others join this member
	Bind    netip.AddrPort // gossip address; port 0 for any
	Ports   Ports          // gossip port range, if Bind has port 0
	Want    AddrPreference // selects the advertised address
	Select  Selection      // the workers that the command sees
	Version string
	Log     *slog.Logger
	Timeout time.Duration                          // how long to wait for a seed; default 10 s
	Waiting func(why error, timeout time.Duration) // optional; called once if no seed answers at first
	// EverySeed is for workers that do not know each other. Join tries each once, and succeeds even if none answers.
	EverySeed bool
	// Listed, if not nil, are the only workers, and their order is the node order.
	Listed []Listed

	adjust func(*memberlist.Config) // for tests
}

// A Cluster is a coordinator's view of the cluster.
type Cluster struct {
	gossip    *Gossip
	id        *Identity
	selection Selection
	listed    []Listed
}

// Join joins a cluster as a member without ranks. It returns once a seed has answered, and stays joined until Close.
func Join(ctx context.Context, o JoinOptions) (*Cluster, error) {
	self, err := NewSelf(RoleRun, o.Version, o.Seeds, o.Bind, o.Want)
	if err != nil {
		return nil, err
	}
	id, err := NewCaller(o.Secret, self.Host)
	if err != nil {
		return nil, err
	}
	self.Fingerprint = id.Fingerprint
	g, err := StartGossip(GossipOptions{Secret: o.Secret, Seeds: o.Seeds, Bind: o.Bind, Ports: o.Ports, Self: self.Member, Log: o.Log,
		Want: self.Want, Choice: self.Choice, adjust: o.adjust})
	if err != nil {
		return nil, err
	}
	c := &Cluster{gossip: g, id: id, selection: o.Select, listed: o.Listed}
	join := g.Join
	if o.EverySeed {
		join = g.joinEach
	}
	wait := cmp.Or(o.Timeout, 10*time.Second)
	deadline := time.Now().Add(wait)
	for reported := false; ; reported = true {
		err = join(ctx)
		if err == nil {
			go g.KeepJoined(g.running)
			return c, nil
		}
		if ctx.Err() != nil || errors.Is(err, ErrSecret) || errors.Is(err, errNoHost) || time.Now().After(deadline) {
			return nil, errors.Join(err, c.Close())
		}
		if !reported && o.Waiting != nil {
			o.Waiting(err, wait)
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(ctx.Err(), c.Close())
		case <-time.After(Jitter(300 * time.Millisecond)):
		}
	}
}

// Self describes this process before it joins, and how its address was chosen.
type Self struct {
	Member
	Want   AddrPreference // with the route to a seed, if there is one
	Choice Choice
}

// NewSelf describes this process: its host name, machine and address.
func NewSelf(role, version string, seeds []string, bind netip.AddrPort, w AddrPreference) (Self, error) {
	host, err := os.Hostname()
	if err != nil {
		return Self{}, err
	}
	bound := bind.Addr().IsValid() && !bind.Addr().IsUnspecified() && !w.Advertise.IsValid()
	if bound {
		w.Advertise = bind.Addr()
	}
	isOwnSeed := false
	if !w.Advertise.IsValid() && !w.Toward.IsValid() {
		var at []string
		for _, s := range seeds {
			a, err := parseSeed(s)
			if err != nil {
				return Self{}, err
			}
			at = append(at, a)
		}
		w.Toward, isOwnSeed = sourceAddrFor(at, w.Family)
	}
	ifs, err := Interfaces()
	if err != nil {
		return Self{}, err
	}
	c, err := Pick(ifs, w)
	if err != nil && role == RoleRun { // the names are those of the nodes' data network, which a login node may lack
		w.Names = ""
		c, err = Pick(ifs, w)
	}
	if err != nil {
		return Self{}, err
	}
	if bound {
		c.Why = "given with --bind"
	}
	m := Member{Host: host, Role: role, Version: version, Protocol: Protocol, Machine: MachineID(), Data: c.DataAddr,
		Why: c.Why, Others: c.Others, Follows: w.leavesOpen(c, isOwnSeed), State: StateAlive}
	return Self{m, w, c}, nil
}

// Members returns the coordinators and the selected workers, including those that recently left or died.
func (c *Cluster) Members() []Member { return slices.DeleteFunc(c.allMembers(), c.isLeftOut) }

// LeftOut returns the workers that are not selected.
func (c *Cluster) LeftOut() []Member {
	return slices.DeleteFunc(c.allMembers(), func(m Member) bool { return !c.isLeftOut(m) })
}

func (c *Cluster) allMembers() []Member {
	if c.listed == nil {
		return c.gossip.Members()
	}
	return asListed(c.gossip.Members(), c.listed)
}

func (c *Cluster) isLeftOut(m Member) bool { return m.Role != RoleRun && !c.selection.Selects(m) }

// Self returns this member.
func (c *Cluster) Self() Member { return c.gossip.Self() }

// Identity returns the certificate that this member presents to workers. After a rotation of the key it is a
// new one, which proves the new key.
func (c *Cluster) Identity() *Identity {
	if c.gossip.hasSwitchedKey() {
		return c.gossip.CallerIdentity()
	}
	return c.id
}

// Addr returns the "IP:PORT" at which others can join this member.
func (c *Cluster) Addr() string { return c.gossip.Addr() }

// Workers returns the members that can run ranks now, in node order.
func (c *Cluster) Workers() []Member {
	return slices.DeleteFunc(c.Members(), func(m Member) bool { return !m.IsUsableWorker() })
}

// WaitWorkers waits for n workers and returns the first n in node order. progress, if not nil, is called whenever
// their number changes.
func (c *Cluster) WaitWorkers(ctx context.Context, n int, progress func(have int)) ([]Member, error) {
	last := -1
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	go func() {
		for wait := 500 * time.Millisecond; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(wait):
			}
			began := time.Now()
			c.gossip.PullMembers(ctx)
			wait = min(5*time.Second, max(500*time.Millisecond, 2*time.Since(began))) // a large cluster's state takes long to transfer
		}
	}()
	for {
		changed := c.gossip.Changed() // before reading, so that no change is missed
		ws := c.Workers()
		if len(ws) != last && progress != nil {
			progress(len(ws))
		}
		last = len(ws)
		if len(ws) >= n {
			return ws[:n], nil
		}
		select {
		case <-ctx.Done():
			return ws, fmt.Errorf("%d of %d workers have joined%s: start the missing ones, or ask for fewer with --nodes; busbw members lists them%w",
				len(ws), n, c.describeUnusable(), hiddenError{ctx.Err()})
		case <-changed:
			time.Sleep(batchDelay) // batch the changes when thousands join at once
		}
	}
}

const batchDelay = 20 * time.Millisecond

// A hiddenError can be matched with errors.Is but adds no text.
type hiddenError struct{ error }

func (hiddenError) Error() string   { return "" }
func (s hiddenError) Unwrap() error { return s.error }

// describeUnusable describes the first live member that cannot be used, or returns "".
func (c *Cluster) describeUnusable() string {
	for _, m := range c.Members() {
		if m.Problem != "" && m.State == StateAlive {
			return fmt.Sprintf("; member %s cannot be used: %s", m, m.Problem)
		}
	}
	return ""
}

// Close leaves the cluster.
func (c *Cluster) Close() error { return c.gossip.Leave() }

// Shutdown stops gossip without announcing it, for a cluster whose other members are gone.
func (c *Cluster) Shutdown() error { return c.gossip.Shutdown() }

// ReplyTimeout is how long a worker may take to reply, even if the others are fast.
const ReplyTimeout = 5 * time.Second

// Secret returns the keys that are in use.
func (c *Cluster) Secret() Secret {
	c.gossip.mu.Lock()
	defer c.gossip.mu.Unlock()
	return c.gossip.secret
}
