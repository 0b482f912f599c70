package check

import (
	"context"
	"slices"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// This file waits for the states that end by themselves, so that one reading of them fails no node. A node without such a state
// waits for nothing.

// The pauses before each further reading. They are busbw's own.
const (
	firstPause  = time.Second
	secondPause = 3 * time.Second
	thirdPause  = 6 * time.Second
)

func settlePauses() []time.Duration {
	return []time.Duration{firstPause, secondPause, thirdPause}
}

// A settler reads a live node again until its states last.
type settler struct {
	node    *node.Node
	opts    Options
	query   func(context.Context) *node.Node
	pending map[int]bool // the GPUs to read again, by position
}

// settle replaces each GPU of n that is in a momentary state with a later reading, and waits for ports that are coming up.
func settle(ctx context.Context, n *node.Node, o Options, query func(context.Context) *node.Node, pauses []time.Duration) {
	const timeout = 25 * time.Second // a coordinator waits two minutes for all checks
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s := settler{node: n, opts: o, query: query, pending: map[int]bool{}}
	for i, g := range n.GPUs {
		if s.isStarting(g, n.GPUs) || judge.HasBareSlowdown(g) {
			s.pending[i] = true
		}
	}
	for _, pause := range pauses {
		if len(s.pending) == 0 && !s.arePortsComingUp() {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if len(s.pending) > 0 {
			s.rereadGPUs(ctx)
		}
	}
}

// rereadGPUs updates the pending GPUs. A slowdown needs one further reading; a start has all pauses to complete.
func (s *settler) rereadGPUs(ctx context.Context) {
	gpus, all := s.node.GPUs, s.query(ctx).GPUs
	for _, later := range all {
		i := slices.IndexFunc(gpus, func(g record.GPU) bool { return g.PCI == later.PCI && g.UUID == later.UUID })
		if answered := later.Throttle != nil || later.Fabric != nil; !answered || !s.pending[i] {
			continue
		}
		if isNew := judge.HasBareSlowdown(later) && !judge.HasBareSlowdown(gpus[i]); !isNew && !s.isStarting(later, all) {
			delete(s.pending, i)
		}
		gpus[i] = later
	}
}

// isStarting reports whether a GPU may still be training its NVLinks or registering with the fabric. It does both at each start,
// and the driver does not wait for them. After a load, a link that is down has failed, even if it comes back.
func (s *settler) isStarting(g record.GPU, all []record.GPU) bool {
	if s.opts.Since != nil {
		return record.IsRegistering(g)
	}
	found := append(judgeNVLinks(s.node.Root, all), judge.Fabric(all, driverOrigin, "")...)
	return slices.ContainsFunc(found, func(f record.Finding) bool {
		return f.Verdict == record.Fail && (f.Device == record.Device{} || f.Device == record.GPUDevice(g.Index, g.PCI))
	})
}

// recentBoot is the uptime within which ports may come up one after another. It is busbw's own.
const recentBoot = 5 * time.Minute

// arePortsComingUp reports whether a data port may still be training its link, or waiting for the subnet manager, its bond or its
// address. Ports that look uncabled by design, and NICs whose driver has not started, count only just after a boot.
func (s *settler) arePortsComingUp() bool {
	if s.opts.Since != nil {
		return false
	}
	now := &snapshot{Node: s.node, opts: s.opts, machine: topo.ReadMachine(s.node.Root, s.node.GPUs, rdma.HCAs)}
	now.keepDataPorts()
	ports, uptime := now.ports(), now.uptime()
	found := checkGIDs(now)
	if hasJustBooted := uptime > 0 && uptime < recentBoot.Seconds(); hasJustBooted {
		found = append(found, checkBareNICs(now)...)
	} else {
		ports = judge.WithoutUncabled(ports)
	}
	return slices.ContainsFunc(append(found, judge.DataPortStates(ports)...), func(f record.Finding) bool {
		return f.Verdict == record.Fail && f.ID != findingid.RDMAGIDEqual || f.State == judge.PortArmed
	})
}
