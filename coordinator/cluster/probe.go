package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

const (
	// probeTimeout allows for two lost SYNs. It is also longer than a stopping worker gossips after it has closed its job port.
	probeTimeout      = 3500 * time.Millisecond
	maxParallelProbes = 1024
)

// Probe connects to the job port of each usable worker, and returns the members with State and Blocked updated. Workers that
// have exited also leave Workers at once; gossip would take several seconds to notice.
func (c *Cluster) Probe(ctx context.Context, members []Member) []Member {
	members = slices.Clone(members)
	var all sync.WaitGroup
	few := make(chan struct{}, maxParallelProbes)
	for i, m := range members {
		if !m.IsUsableWorker() {
			continue
		}
		few <- struct{}{}
		all.Go(func() {
			defer func() { <-few }()
			members[i] = c.probe(ctx, m)
		})
	}
	all.Wait()
	return members
}

// probe finds a worker blocked if twice in a row its job port fails while its gossip port works. The kernel accepts the
// connections of a slow or suspended worker, and a machine that is down fails on both ports.
func (c *Cluster) probe(ctx context.Context, m Member) Member {
	second := time.After(probeTimeout)
	for first := true; ; first = false {
		err := connect(ctx, m.API, probeTimeout)
		if err == nil {
			return m
		}
		if first && m.Follows && !errors.Is(err, syscall.ECONNREFUSED) {
			c.gossip.awaitMoves(ctx)
			if now, ok := c.gossip.Member(m.Fingerprint); ok && now.API != m.API {
				return c.probe(ctx, now)
			}
		}
		if !c.gossip.reaches(ctx, m) {
			if errors.Is(err, syscall.ECONNREFUSED) {
				c.gossip.markDead(m.ID)
				m.State = StateDead
			}
			return m
		}
		if !first {
			m.Blocked = true
			return m
		}
		select {
		case <-ctx.Done():
			return m
		case <-second:
		}
	}
}

// reaches reports whether m still listens on its gossip port. A restarted worker has the same port, and answers only the
// ping that names nobody. Neither ping is answered if a firewall passes only TCP.
func (g *Gossip) reaches(ctx context.Context, m Member) bool {
	answers := func(id string) bool {
		_, err := g.list.Ping(id, net.UDPAddrFromAddrPort(m.gossipAddr))
		return err == nil
	}
	return connect(ctx, m.gossipAddr, ReplyTimeout-probeTimeout) == nil && (!answers("") || answers(m.ID))
}

func connect(ctx context.Context, to netip.AddrPort, timeout time.Duration) error {
	conn, err := (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", to.String())
	if err == nil {
		conn.Close()
	}
	return err
}

// FirewallRemedy says how to let jobs and data through a firewall.
const FirewallRemedy = "start the workers with --data-ports 7950-7999 and open that range, or allow all TCP ports between the nodes, " +
	"which NCCL needs"

// A BlockedError names the workers whose job port is behind a firewall.
type BlockedError struct {
	Workers []Member // not empty
}

// CheckBlocked returns a BlockedError if Probe has found any of the members blocked.
func CheckBlocked(members ...Member) error {
	blocked := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return !m.Blocked })
	if len(blocked) == 0 {
		return nil
	}
	return &BlockedError{blocked}
}

func (e *BlockedError) Error() string {
	first := e.Workers[0]
	text := fmt.Sprintf("a firewall blocks TCP port %d, on which %s listens for jobs", first.API.Port(), first.Host)
	others := sliceutil.Map(e.Workers[1:], func(m Member) string { return m.Host })
	if len(others) > 0 {
		text += ", and likewise " + textfmt.Hostlist(others)
	}
	return text + ": " + FirewallRemedy
}
