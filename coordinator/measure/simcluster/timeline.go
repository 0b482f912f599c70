package simcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Times of packages launch and cluster.
const (
	requestTimeout = 30 * time.Second
	suspicionTime  = 6 * time.Second // until gossip stops listing a silent member
)

// A timeline is a history that has started. Nothing happens in a nil timeline.
type timeline struct {
	History
	began time.Time
	dir   string // "" once the command has returned
}

func (t *timeline) now() time.Duration {
	if t == nil {
		return 0
	}
	return time.Since(t.began)
}

// find returns the first event that matches, or nil.
func (t *timeline) find(match func(*Event) bool) *Event {
	if t == nil {
		return nil
	}
	for i := range t.Events {
		if match(&t.Events[i]) {
			return &t.Events[i]
		}
	}
	return nil
}

// anyone stands for the node of an event that has none.
const anyone = -1

// active returns an event of a kind that affects a node at a time, or nil.
func (t *timeline) active(kind EventKind, node int, at time.Duration) *Event {
	return t.find(func(e *Event) bool {
		affects := node == anyone || slices.Contains(e.Nodes, node)
		return e.Kind == kind && e.At <= at && at < e.End() && affects
	})
}

// killed reports whether a node's worker is killed after from, and no later than to.
func (t *timeline) killed(node int, from, to time.Duration) bool {
	return t.find(func(e *Event) bool {
		kills := e.Kind == Death || e.Kind == Restart
		return kills && from < e.At && e.At <= to && slices.Contains(e.Nodes, node)
	}) != nil
}

// restarts returns how many new workers a node has had so far.
func (t *timeline) restarts(node int) int {
	if t == nil {
		return 0
	}
	return sliceutil.Count(t.On(node, Restart), func(e Event) bool { return e.End() <= t.now() && !t.isDown(node, e.End()) })
}

// isDown reports whether no worker runs on a node.
func (t *timeline) isDown(node int, at time.Duration) bool {
	return t.active(Death, node, at) != nil || t.active(Restart, node, at) != nil
}

// isUnlisted reports whether gossip has noticed that a node is silent.
func (t *timeline) isUnlisted(node int) bool {
	silent := func(at time.Duration) bool { return t.isDown(node, at) || t.active(Partition, node, at) != nil }
	return silent(t.now()) && silent(t.now()-suspicionTime)
}

// fraction returns the share of its rate that events of a kind leave to a port.
func (t *timeline) fraction(kind EventKind, p Port) float64 {
	share := 1.0
	if t == nil {
		return share
	}
	for i := range t.Events {
		e := &t.Events[i]
		onItsRail := kind != SlowPort || e.Rail == p.Rail
		if e.Kind == kind && e.Nodes[0] == p.Node && onItsRail && e.At <= t.now() {
			share = min(share, e.Fraction)
		}
	}
	return share
}

// ncclFraction returns the share of its rate that a group of nodes reaches on NCCL.
func (t *timeline) ncclFraction(nodes []int) float64 {
	share := 1.0
	for _, node := range nodes {
		share = min(share, t.fraction(SlowNCCL, Port{Node: node}))
	}
	return share
}

// check returns the findings of a node's checks.
func (t *timeline) check(node int) []record.Finding {
	if t == nil {
		return nil
	}
	f := record.Finding{ID: findingid.PCIeLink, Verdict: record.Pass, Node: Host(node), Subject: "mlx5_0", Got: "x16", Want: "x16"}
	f.Device = NIC(0)
	if t.active(FailedCheck, node, t.now()) != nil {
		f.Verdict, f.Got, f.Remedy = record.Fail, "x8", "reseat the card"
	}
	return append(t.checkProcesses(node), f)
}

// sleep waits for d, and then for as long as the coordinator is stalled. It is where the disk fills up.
func (t *timeline) sleep(ctx context.Context, d time.Duration) error {
	if t == nil {
		time.Sleep(d)
		return nil
	}
	end := t.now() + d
	for e := t.active(Stall, anyone, end); e != nil; e = t.active(Stall, anyone, end) {
		end = e.End()
	}
	select {
	case <-ctx.Done():
	case <-time.After(end - t.now()):
	}
	if t.dir != "" && t.active(FullDisk, anyone, t.now()) != nil {
		failWrites(t.dir)
	}
	return ctx.Err()
}

// request sends each member a request that takes a time, and returns the errors. A request to a node that is cut off
// times out, and so do all if the coordinator stalls beyond the timeout.
func (t *timeline) request(ctx context.Context, members []cluster.Member, takes, timeout time.Duration) []error {
	errs := make([]error, len(members))
	sent := t.now()
	interrupted := t.sleep(ctx, takes)
	if t == nil {
		return errs
	}
	timedOut := &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	answered := t.now()
	for i, m := range members {
		node, restarts := identify(m)
		arrives := t.now()
		for e := t.active(Partition, node, arrives); e != nil; e = t.active(Partition, node, arrives) {
			arrives = e.End()
		}
		switch {
		case arrives > sent+timeout:
			errs[i] = fmt.Errorf("node %s: its worker does not answer (stopped, disconnected, or behind a firewall): %w", m.Host, timedOut)
		case t.isDown(node, arrives) || restarts != t.restarts(node):
			refused := &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
			errs[i] = fmt.Errorf("node %s: its worker does not listen any more: %w", m.Host, refused)
		}
		answered = max(answered, min(arrives, sent+timeout))
	}
	if interrupted == nil && answered > t.now() {
		interrupted = t.sleep(ctx, answered-t.now())
	}
	if interrupted != nil {
		return slices.Repeat([]error{interrupted}, len(members))
	}
	return errs
}

// start starts a runner on each member. Once half of them have answered, package launch gives up on the others early.
func (t *timeline) start(ctx context.Context, members []cluster.Member) error {
	cut := 0
	for _, m := range members {
		if t.active(Partition, number(m), t.now()+startTime) != nil {
			cut++
		}
	}
	if cut == 0 || 2*cut > len(members) {
		return launch.JoinNodeErrors(t.request(ctx, members, startTime, requestTimeout))
	}
	errs := t.request(ctx, members, startTime, cluster.ReplyTimeout)
	for i, err := range errs {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			errs[i] = fmt.Errorf("node %s: %w (stopped, disconnected, or behind a firewall)", members[i].Host, launch.ErrSilent)
		}
	}
	return launch.JoinNodeErrors(errs)
}
