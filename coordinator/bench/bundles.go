package bench

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// bundles is the state of a launch whose ranks can have several RDMA ports by default.
//
// Collectives use all ports of a rank. Pair tests use one at a time, so that they can name a slow port and compare it
// with a limit for one port. Their rails count the first ports of all ranks, then the second ports, and so on.
type bundles struct {
	width    int    // ports per rank; 0 with --rails or TCP, where a rail is a rank
	selected int    // the port that the links use, counted from 1; 0: all
	note     string // why ranks use fewer ports than some GPUs have
}

// equalizePorts gives the ranks of all nodes the same number of ports, which both ends of a connection need.
// It updates the replies of the nodes that had more.
func (b *Bench) equalizePorts(ctx context.Context, nodes []launch.OpenReply) error {
	var widths []int
	most := 0
	for _, n := range nodes {
		if len(n.RDMA.Available) == 0 || len(n.RDMA.Available) != len(n.RDMA.Rails) {
			return nil // the user named the ports, or a node has none
		}
		widths = append(widths, slices.Min(n.RDMA.Available))
		most = max(most, slices.Max(n.RDMA.Available))
	}
	width := slices.Min(widths)
	if width < most {
		b.bundles.note = b.describeShortage(nodes, widths, most)
	}
	if width < slices.Max(widths) {
		replies, err := ask[launch.RDMA](ctx, b, launch.KindRails, func(int) any { return launch.RailsBody{MaxPorts: width} }, commandGrace)
		if err != nil {
			return err
		}
		for i, reply := range replies {
			// Only the first reply has the error of a port that failed to open.
			reply.Notes, reply.OnePort = nodes[i].RDMA.Notes, nodes[i].RDMA.OnePort
			nodes[i].RDMA = reply
		}
	}
	for i, n := range nodes {
		if slices.ContainsFunc(n.RDMA.Rails, func(r launch.Rail) bool { return max(1, len(r.Members)) != width }) {
			return fmt.Errorf("the RDMA ports of %s changed during the start: expected %s per rank",
				launch.NodeName(b.Nodes, i), textfmt.Count(width, "port"))
		}
	}
	b.bundles.width = width
	return nil
}

// describeShortage names the nodes and the rank that limit the ports of all ranks.
func (b *Bench) describeShortage(nodes []launch.OpenReply, widths []int, most int) string {
	width := slices.Min(widths)
	node := slices.Index(widths, width)
	ports := nodes[node].RDMA
	rank := slices.Index(ports.Available, width)
	note := fmt.Sprintf("each rank uses %s, although some GPUs have %d: local rank %d of %s has only %s",
		textfmt.Count(width, "RDMA port"), most, rank, launch.NodeName(b.Nodes, node), textfmt.Clean(ports.Rails[rank].Name, 128))
	if unused := slices.Concat(ports.Inactive, ports.Aside); len(unused) > 0 {
		note += " (" + textfmt.Clean(strings.Join(unused, "; "), 400) + ")"
	}
	var others []string
	for i := node + 1; i < len(nodes); i++ {
		if widths[i] == width {
			others = append(others, b.Nodes[i].Host)
		}
	}
	if len(others) > 0 {
		note += "; also limited: " + textfmt.Clean(textfmt.Some(others), 300)
	}
	return note
}

// PortShortage explains why ranks use fewer RDMA ports than some GPUs have. It is empty if they use all.
func (b *Bench) PortShortage() string {
	if b.verbs == nil {
		return ""
	}
	return b.bundles.note
}

// PortsPerRank returns the number of RDMA ports per rank that results were measured with, or 0 if none used RDMA.
func PortsPerRank(results []record.Result) int {
	ports := 0
	for _, r := range results {
		if r.Verbs != nil && len(r.Verbs.Rails) > 0 {
			ports = max(ports, 1+strings.Count(r.Verbs.Rails[0], " + "))
		}
	}
	return ports
}

// selectPort makes the next links use one port of each rank, or all (0). It reports whether that is a change.
func (b *Bench) selectPort(ctx context.Context, port int) (bool, error) {
	if port == b.bundles.selected {
		return false, nil
	}
	_, err := ask[struct{}](ctx, b, launch.KindSelectPort, func(int) any { return launch.SelectPortBody{Port: port} }, commandGrace)
	if err != nil {
		return false, err
	}
	b.bundles.selected = port
	return true, nil
}

// commonRanks returns the number of ranks that every node has.
func (b *Bench) commonRanks() int {
	ranks := b.Nodes[0].Ranks
	for _, n := range b.Nodes {
		ranks = min(ranks, n.Ranks)
	}
	return ranks
}

// railsPerRank returns the number of rails that each rank has in pair tests.
func (b *Bench) railsPerRank() int {
	if b.verbs == nil || b.req != nil && b.req.OnNCCL() { // NCCL chooses its ports itself
		return 1
	}
	return max(1, b.bundles.width)
}

// railOf returns the port, or with --rails the ports, of a node's rail in pair tests.
func (b *Bench) railOf(node, rail int) launch.Rail {
	rails := b.opened[node].RDMA.Rails
	if b.railsPerRank() == 1 {
		return rails[rail]
	}
	ranks := b.commonRanks()
	return rails[rail%ranks].Members[rail/ranks]
}

// verbsOf describes the queue pairs of a case. For a pair test it lists the ports by node and rail.
func (b *Bench) verbsOf(c Case) *record.Verbs {
	verbs := *b.verbs
	if c.pairs == nil {
		return &verbs
	}
	verbs.Rails = nil
	rails := b.commonRanks() * b.railsPerRank()
	for node := range b.Nodes {
		for rail := range rails {
			verbs.Rails = append(verbs.Rails, railLabel(b.railOf(node, rail)))
		}
	}
	return &verbs
}

// railLabel is the name and address of a rail, as results store them.
func railLabel(r launch.Rail) string {
	return textfmt.Clean(r.Name, 128) + " " + textfmt.Clean(r.Address, 250)
}
