package cluster

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// An UnreachableError means that a seed has answered, but no worker does at the address that it advertises.
type UnreachableError struct {
	Worker Member // one of them
}

func (e *UnreachableError) Error() string {
	cure := "start the workers on a network that this machine has"
	if iface := e.Worker.Data.Iface; iface != "" {
		cure = "start the workers with this command's --join and no --iface or --advertise, and give the command --iface " +
			textfmt.ShellQuote(iface)
	}
	return fmt.Sprintf("this machine cannot reach the workers' network (%s has %s): run the command on a node, or %s",
		e.Worker.Host, e.Worker.Data, cure)
}

// maxSampled is the number of workers that CheckReachable tries.
const maxSampled = 64

// CheckReachable returns an UnreachableError if this machine is not on the workers' network. Call it right after Join.
func (c *Cluster) CheckReachable(ctx context.Context) error {
	workers := c.gossip.workersInDoubt()
	if len(workers) == 0 || anyAnswers(ctx, workers, func(m Member) netip.AddrPort { return m.API }, ReplyTimeout-probeTimeout) {
		return nil
	}
	// A firewall may block only the job ports, and a lone first worker moves to this machine's network.
	c.gossip.awaitMoves(ctx)
	workers = c.gossip.workersInDoubt()
	if len(workers) == 0 || anyAnswers(ctx, workers, func(m Member) netip.AddrPort { return m.gossipAddr }, probeTimeout) {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return &UnreachableError{workers[0]}
}

// workersInDoubt returns the workers, or nil if one is on this machine or advertises the address of a seed.
func (g *Gossip) workersInDoubt() []Member {
	workers := sliceutil.Filter(g.Members(), Member.IsUsableWorker)
	g.mu.Lock()
	defer g.mu.Unlock()
	if slices.ContainsFunc(workers, func(m Member) bool { return m.Machine == g.self.Machine || g.seedAddrs[m.gossipAddr] }) {
		return nil
	}
	return workers
}

// anyAnswers reports whether any worker in a sample accepts a connection.
func anyAnswers(ctx context.Context, workers []Member, port func(Member) netip.AddrPort, timeout time.Duration) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	addrs := sliceutil.Map(workers, port)
	shuffle(addrs)
	addrs = addrs[:min(len(addrs), maxSampled)]
	errs := make(chan error, len(addrs))
	for _, addr := range addrs {
		go func() { errs <- connect(ctx, addr, timeout) }()
	}
	for range addrs {
		if <-errs == nil {
			return true
		}
	}
	return false
}
