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
	"busbw/reports/base/textfmt"
)

// GossipSettleTime is how long a new member waits until gossip has listed all others. By then it has exchanged the
// full state with its seed.
const GossipSettleTime = 2 * time.Second

// Membership is the list of a cluster's workers. *cluster.Cluster implements it.
type Membership interface {
	Workers() []cluster.Member
	WaitWorkers(ctx context.Context, n int, progress func(have int)) ([]cluster.Member, error)
	Probe(ctx context.Context, members []cluster.Member) []cluster.Member
}

// GatherOptions configure GatherWorkers.
type GatherOptions struct {
	Nodes      int           // number of workers to wait for; 0: use those that are present
	Named      []string      // nodes to wait for, or for Nodes of them; they are never left out
	Timeout    time.Duration // for the workers to join
	AllowFewer bool          // continue with fewer workers, and do not wait for dead ones
	Ranks      int           // per node; 0: as many as each worker offers
	AreTasks   bool          // a launcher starts the workers, so the user cannot
	Errs       io.Writer     // receives progress and notes
}

// ErrNoWorkers is returned if a command finds no worker that it may use.
var ErrNoWorkers = errors.New("no worker is in the cluster: start busbw worker on each node; busbw members lists the members")

// GatherWorkers returns the workers to measure on.
func GatherWorkers(ctx context.Context, m Membership, o GatherOptions) ([]cluster.Member, error) {
	g := &gatherer{GatherOptions: o, membership: m, named: cluster.NewNames(o.Named), blocked: map[string]bool{}}
	if err := g.wait(ctx); err != nil {
		return nil, err
	}
	workers, err := ChooseWorkers(m.Workers(), o)
	for i, w := range workers {
		workers[i].Blocked = g.blocked[w.ID]
	}
	return workers, err
}

// ChooseWorkers returns those of the present workers to measure on.
func ChooseWorkers(present []cluster.Member, o GatherOptions) ([]cluster.Member, error) {
	g := &gatherer{GatherOptions: o, named: cluster.NewNames(o.Named)}
	workers := g.choose(present)
	if len(workers) == 0 {
		return nil, ErrNoWorkers
	}
	g.noteOversubscribed(workers)
	return workers, nil
}

// gatherer is the state of GatherWorkers.
type gatherer struct {
	GatherOptions
	membership Membership
	named      cluster.Names
	dead       []string
	blocked    map[string]bool // by member ID
}

// wait returns when no worker is missing, and all that are listed listen.
func (g *gatherer) wait(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	if g.Nodes == 0 {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(GossipSettleTime):
		}
	}
	for first := true; ; first = false {
		workers := g.membership.Workers()
		want := len(workers) + g.missing(workers)
		if want == len(workers) && !(first && g.Nodes > 0) { // the first wait prints how many have joined
			if !g.removeDead(ctx, workers) {
				return nil
			}
			continue
		}
		if want == len(workers) {
			want = g.Nodes
		}
		if err := g.await(limited, want); err != nil {
			return g.afterTimeout(ctx, err)
		}
	}
}

// missing returns the number of workers that must still join.
func (g *gatherer) missing(workers []cluster.Member) int {
	absent := len(g.absent(workers))
	if g.Nodes == 0 {
		return absent
	}
	lacking := g.Nodes - len(workers)
	if g.AllowFewer {
		lacking = max(1, g.Nodes-len(g.dead)) - len(workers)
	}
	spareNames := max(0, len(g.Named)-g.Nodes)
	return max(0, lacking, absent-spareNames)
}

// absent returns the named nodes that may still join.
func (g *gatherer) absent(workers []cluster.Member) []string {
	if g.AllowFewer {
		workers = slices.Clip(workers)
		for _, host := range g.dead {
			workers = append(workers, cluster.Member{Host: host})
		}
	}
	return g.named.Missing(workers)
}

// afterTimeout returns the error of a wait that ended with err, or nil if the command goes on.
func (g *gatherer) afterTimeout(ctx context.Context, err error) error {
	workers := g.membership.Workers()
	absent := g.absent(workers)
	switch {
	case ctx.Err() != nil:
		return err
	case g.AllowFewer && len(workers) > 0:
		g.removeDead(ctx, workers)
		return nil
	case len(absent) > 0:
		return NoSuchWorkerError(absent)
	}
	return err
}

// NoSuchWorkerError returns the error for names that match no worker.
func NoSuchWorkerError(names []string) error {
	return fmt.Errorf("no worker is named %s: start busbw worker there, or correct the name; busbw members lists the workers",
		textfmt.Hostlist(names))
}

// choose returns the named workers, and the first others by name up to a total of Nodes. It prints those that it leaves out.
func (g *gatherer) choose(workers []cluster.Member) []cluster.Member {
	if g.Nodes == 0 {
		return workers
	}
	named, others := g.named.Split(workers)
	slices.SortStableFunc(others, func(a, b cluster.Member) int { return textfmt.CompareNatural(a.Host, b.Host) })
	surplus := others[min(len(others), max(0, g.Nodes-len(named))):]
	if len(surplus) > 0 {
		fmt.Fprintf(g.Errs, "busbw: note: --nodes %d leaves out %s: %s; choose with --nodelist or --exclude\n",
			g.Nodes, textfmt.Count(len(surplus), "worker"), textfmt.Hostlist(hostNames(surplus)))
	}
	return without(workers, surplus)
}

// removeDead removes the listed workers that no longer listen, and reports whether there were any.
// It records the hosts that are left without a worker, and the workers behind a firewall.
func (g *gatherer) removeDead(ctx context.Context, listed []cluster.Member) bool {
	anyDead := false
	for _, m := range g.membership.Probe(ctx, listed) {
		g.blocked[m.ID] = m.Blocked
		anyDead = anyDead || m.State == cluster.StateDead
	}
	if !anyDead {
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

// await waits for n workers until ctx ends, and prints their number whenever it changes. If some are still
// missing after GossipSettleTime, it prints once how long it will wait and what the user can do.
func (g *gatherer) await(ctx context.Context, n int) error {
	printed := -1
	progress := func(have int) {
		if have = min(have, n); have != printed {
			fmt.Fprintf(g.Errs, "%d of %s joined\n", have, textfmt.Count(n, "worker"))
		}
		printed = have
	}
	soon, cancel := context.WithTimeout(ctx, GossipSettleTime)
	defer cancel()
	workers, err := g.membership.WaitWorkers(soon, n, progress)
	if err == nil || ctx.Err() != nil {
		return err
	}
	end, _ := ctx.Deadline()
	text := fmt.Sprintf("waiting up to %s for %d more: ", time.Until(end).Round(time.Second), n-len(workers))
	switch absent := g.absent(workers); {
	case len(absent) > 0:
		text += "no worker is named " + textfmt.Hostlist(absent)
	case g.AreTasks:
		text += "the launcher has not started their tasks yet, or they have another secret"
	case len(workers) > 0:
		text += fmt.Sprintf("start busbw worker with --join on the missing nodes, or use --nodes %d", len(workers))
	default:
		text += "start busbw worker with --join on the missing nodes"
	}
	fmt.Fprintln(g.Errs, text)
	_, err = g.membership.WaitWorkers(ctx, n, progress)
	return err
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
