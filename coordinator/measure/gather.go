package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/textfmt"
)

// GossipSettleTime is how long a new member waits until gossip has listed all others. By then it has exchanged the
// full state with its seed.
const GossipSettleTime = 2 * time.Second

// Membership is the list of a cluster's workers. *cluster.Cluster implements it.
type Membership interface {
	Workers() []cluster.Member
	WaitWorkers(ctx context.Context, n int, progress func(have int)) ([]cluster.Member, error)
	MarkUnreachableDead(ctx context.Context, workers []cluster.Member) int
}

// GatherOptions configure GatherWorkers.
type GatherOptions struct {
	Nodes      int           // number of workers to wait for; 0: use those that are present
	Timeout    time.Duration // for Nodes workers to join
	AllowFewer bool          // continue with fewer workers, and do not wait for dead ones
	Ranks      int           // per node; 0: as many as each worker offers
	Errs       io.Writer     // receives progress and notes
}

// GatherWorkers returns the workers to measure on, and the hosts whose worker gossip listed but is dead.
func GatherWorkers(ctx context.Context, m Membership, o GatherOptions) (workers []cluster.Member, dead []string, err error) {
	g := &gatherer{GatherOptions: o, membership: m}
	if o.Nodes > 0 {
		workers, err = g.waitForNodes(ctx)
	} else {
		workers, err = g.takePresent(ctx)
	}
	if err == nil {
		g.noteOversubscribed(workers)
	}
	return workers, g.dead, err
}

// gatherer is the state of GatherWorkers.
type gatherer struct {
	GatherOptions
	membership Membership
	dead       []string
}

func (g *gatherer) waitForNodes(ctx context.Context) ([]cluster.Member, error) {
	wait, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	for {
		want := g.Nodes
		if g.AllowFewer {
			want = max(1, want-len(g.dead), min(want, len(g.membership.Workers())))
		}
		workers, err := AwaitWorkers(wait, g.membership.WaitWorkers, want, g.Errs)
		if err != nil && g.AllowFewer && len(workers) > 0 && ctx.Err() == nil {
			return workers, nil
		}
		if err != nil || !g.removeDead(wait, workers) {
			return workers, err
		}
	}
}

func (g *gatherer) takePresent(ctx context.Context) ([]cluster.Member, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(GossipSettleTime):
	}
	g.removeDead(ctx, g.membership.Workers())
	workers := g.membership.Workers()
	if len(workers) == 0 {
		return nil, errors.New("no worker is in the cluster: start busbw worker on each node; busbw members lists the members")
	}
	return workers, nil
}

// removeDead removes the listed workers that no longer listen, and reports whether there were any.
// It records the hosts that are left without a worker.
func (g *gatherer) removeDead(ctx context.Context, listed []cluster.Member) bool {
	if g.membership.MarkUnreachableDead(ctx, listed) == 0 {
		return false
	}
	alive := g.membership.Workers()
	for _, m := range listed {
		if !slices.ContainsFunc(alive, func(a cluster.Member) bool { return a.Host == m.Host }) {
			g.dead = append(g.dead, m.Host)
			fmt.Fprintf(g.Errs, "busbw: note: the worker of %s is gone\n", m.Host)
		}
	}
	return true
}

// noteOversubscribed names the workers that offer fewer ranks than --ranks.
func (g *gatherer) noteOversubscribed(workers []cluster.Member) {
	var over []string
	for _, m := range workers {
		if m.Ranks < g.Ranks {
			over = append(over, fmt.Sprintf("%s offers %d", m, m.Ranks))
		}
	}
	if len(over) > 0 {
		fmt.Fprintf(g.Errs, "busbw: note: --ranks %d is more than workers offer (%s): ranks will share CPUs, "+
			"GPUs and ports and be slower\n",
			g.Ranks, textfmt.List(over, 3))
	}
}

// WaitFunc is the type of Membership.WaitWorkers.
type WaitFunc func(ctx context.Context, n int, progress func(have int)) ([]cluster.Member, error)

// AwaitWorkers waits for n workers until ctx ends, and prints their number whenever it changes. If some are still
// missing after GossipSettleTime, it prints once how long it will wait and what the user can do.
func AwaitWorkers(ctx context.Context, wait WaitFunc, n int, errs io.Writer) ([]cluster.Member, error) {
	printed := -1
	progress := func(have int) {
		if have != printed {
			fmt.Fprintf(errs, "%d of %s joined\n", have, textfmt.Count(n, "worker"))
		}
		printed = have
	}
	soon, cancel := context.WithTimeout(ctx, GossipSettleTime)
	defer cancel()
	workers, err := wait(soon, n, progress)
	if err == nil || ctx.Err() != nil {
		return workers, err
	}
	text := "waiting"
	if end, ok := ctx.Deadline(); ok {
		text += " up to " + time.Until(end).Round(time.Second).String()
	}
	text += fmt.Sprintf(" for %d more: start busbw worker on the missing nodes", n-len(workers))
	if len(workers) > 0 {
		text += fmt.Sprintf(", or use --nodes %d", len(workers))
	}
	fmt.Fprintln(errs, text)
	return wait(ctx, n, progress)
}

// nameRetryDelay is the pause between two queries for a name that does not exist yet.
const nameRetryDelay = time.Second

// AwaitName waits up to timeout until the name of any seed resolves, and returns the time that is left, at least
// nameRetryDelay. The name of a Kubernetes Service has no address until its first pod runs. waiting is called once,
// if no name resolves at first.
func AwaitName(ctx context.Context, lookup func(context.Context, string) ([]string, error), seeds []string, timeout time.Duration,
	waiting func(why error, timeout time.Duration),
) time.Duration {
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for first := true; ctx.Err() == nil; first = false {
		err := resolveAny(ctx, lookup, seeds)
		if err == nil {
			break
		}
		if first {
			waiting(err, timeout)
		}
		select {
		case <-ctx.Done():
		case <-time.After(nameRetryDelay):
		}
	}
	return max(time.Until(deadline).Round(time.Second), nameRetryDelay)
}

// resolveAny returns nil if one of the seeds is an address or has one, and otherwise the last error.
func resolveAny(ctx context.Context, lookup func(context.Context, string) ([]string, error), seeds []string) (err error) {
	for _, seed := range seeds {
		host, _, noPort := net.SplitHostPort(seed)
		if noPort != nil {
			host = strings.Trim(seed, "[]")
		}
		if _, err = lookup(ctx, host); err == nil {
			break
		}
	}
	return err
}
