package bench

import (
	"context"
	"fmt"
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
)

const (
	// qpsPerMember queue pairs load a member of a bond. Each stays on one member, which the adapter or the switch may
	// choose by a hash, so one for each would often leave a member idle. On two members, one queue pair reached 183 Gb/s
	// and eight 372 (https://github.com/deepseek-ai/DeepEP/pull/671).
	qpsPerMember = 4
	maxBondQPs   = 16 // as many as a pair test has at most
)

// bondMembers returns the members of the widest bond among the ports in use, or 0.
func bondMembers(nodes []launch.OpenReply) (most int) {
	for _, n := range nodes {
		for _, r := range n.RDMA.Rails {
			most = max(most, r.BondMembers)
		}
	}
	return most
}

// queuePairsFor returns the queue pairs per connection that load all members of a bond, and notes them. A number that
// the user has chosen stays.
func (b *Bench) queuePairsFor(members, chosen int) int {
	if members < 2 {
		return chosen
	}
	qps := chosen
	if chosen == 0 {
		qps = min(qpsPerMember*members, maxBondQPs)
	}
	note := fmt.Sprintf("ports are bonds of %d links, and a queue pair uses one link: each connection has %s",
		members, textfmt.Count(qps, "queue pair"))
	if qps < members {
		note += ", too few to load all links"
	}
	b.notes = append(b.notes, note)
	return qps
}

// chosenQPs returns the queue pairs per connection that the user or a node has set, or 0.
func chosenQPs(nodes []launch.OpenReply) (qps int) {
	for _, n := range nodes {
		if !n.RDMA.DefaultQPs {
			qps = max(qps, n.RDMA.QPs, 1)
		}
	}
	return qps
}

// arrangePorts has the nodes reopen their ports if they must be in another order, or need another number of queue
// pairs (0: the same). It updates the replies. If the ports cannot be paired, only connecting them fails.
func (b *Bench) arrangePorts(ctx context.Context, nodes []launch.OpenReply, qps int) error {
	if slices.ContainsFunc(nodes, func(n launch.OpenReply) bool { return n.RDMA.None != "" }) {
		return nil
	}
	paired, why := widestPairing(b.Nodes, nodes, b.bundles.width)
	switch {
	case paired == nil:
		b.unpaired = why
	case why != nil:
		b.bundles.width = len(paired[0].ranks[0])
		b.bundles.note = fmt.Sprintf("each rank uses only %s; with more, %v", textfmt.Count(b.bundles.width, "RDMA port"), why)
	}
	var changed []string
	for i, n := range paired {
		if n.differ {
			changed = append(changed, b.Nodes[i].Host)
		}
	}
	if len(changed) == 0 && qps == 0 {
		return nil
	}
	replies, err := ask[launch.RDMA](ctx, b, launch.KindRails, func(i int) any {
		body := launch.RailsBody{MaxPorts: max(b.bundles.width, 1), Rails: b.req.Rails, QPs: qps}
		if len(changed) > 0 {
			body.Rails = paired[i].names()
		}
		return body
	}, commandGrace)
	if err != nil {
		return err
	}
	for i, reply := range replies {
		old := &nodes[i].RDMA
		if len(reply.Rails) != len(old.Rails) {
			return fmt.Errorf("the RDMA ports of %s changed during the start: %s",
				launch.NodeName(b.Nodes, i), textfmt.Clean(reply.None, 400))
		}
		for rank := range reply.Rails {
			reply.Rails[rank].Replaces = old.Rails[rank].Replaces
		}
		old.Rails, old.Idle = reply.Rails, reply.Idle
	}
	if len(changed) > 0 {
		b.notes = append(b.notes, "ports are paired by network, which changes their order on "+textfmt.Clean(textfmt.Some(changed), 300))
	}
	return nil
}

// connectPorts decides with which ports, and over how many queue pairs, the ranks connect.
func (b *Bench) connectPorts(ctx context.Context, nodes []launch.OpenReply) error {
	if err := b.equalizePorts(ctx, nodes); err != nil {
		return err
	}
	if b.req.onlyBarriers() {
		return b.arrangePorts(ctx, nodes, 0)
	}
	chosen := chosenQPs(nodes)
	qps := b.queuePairsFor(bondMembers(nodes), chosen)
	if qps == chosen {
		qps = 0
	}
	return b.arrangePorts(ctx, nodes, qps)
}
