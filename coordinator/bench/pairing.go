package bench

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// A port connects to the ports in the same place on other nodes: of the same local rank, and with the same index among
// its ports. This file fills those places so that the ports of a place are on one network, whatever their names.

// A PairingError says that no order of the nodes' ports connects them all. No node is to blame: any of them may be right.
type PairingError struct{ A, B string }

func (e *PairingError) Error() string {
	return fmt.Sprintf("the RDMA ports cannot be paired: no route joins %s and %s; "+
		"give the nodes ports on the same networks, or choose ports with NCCL_IB_HCA or --rails; "+
		"without a switch, measure two nodes at a time (--nodelist), with the ports of their cable in each worker's NCCL_IB_HCA", e.A, e.B)
}

// routed reports whether two ports are known to reach each other.
func routed(a, b *launch.DataPort) bool {
	leads := func(from, to *launch.DataPort) bool {
		return slices.ContainsFunc(from.Routes, func(p netip.Prefix) bool { return p.Contains(to.Addr) })
	}
	return a.Subnet == b.Subnet || leads(a, b) && leads(b, a)
}

// separate reports whether two ports are known not to reach each other.
func separate(a, b *launch.DataPort) bool { return a.Routes != nil && b.Routes != nil && !routed(a, b) }

// nodePorts holds the ports of a node in their places.
type nodePorts struct {
	name   string
	all    []*launch.DataPort
	ranks  [][]*launch.DataPort
	lacks  []bool // by rank: its own port is down, so its network says nothing
	differ bool   // from the node's own choice
}

// newNodePorts returns the node's own choice of at most width ports for each rank, or nil if it does not describe them.
func newNodePorts(name string, r launch.RDMA, width int) *nodePorts {
	n := &nodePorts{name: name}
	for i := range r.Data {
		if len(r.Data[i].Nearness) != len(r.Rails) {
			return nil
		}
		n.all = append(n.all, &r.Data[i])
	}
	for _, rail := range r.Rails {
		var own []*launch.DataPort
		for name := range strings.SplitSeq(rail.Name, "+") {
			if i := slices.IndexFunc(n.all, func(p *launch.DataPort) bool { return p.Name == name }); i >= 0 {
				own = append(own, n.all[i])
			}
		}
		if len(own) < width {
			return nil
		}
		n.ranks, n.lacks, n.differ = append(n.ranks, own[:width]), append(n.lacks, rail.Replaces != ""), len(own) > width
	}
	return n
}

// swap exchanges two ports in all places. One of them may be idle.
func (n *nodePorts) swap(a, b *launch.DataPort) {
	n.differ = true
	for _, own := range n.ranks {
		for i, p := range own {
			switch p {
			case a:
				own[i] = b
			case b:
				own[i] = a
			}
		}
	}
}

// staysNear reports whether a swap leaves every rank's ports as near as they are.
func (n *nodePorts) staysNear(a, b *launch.DataPort) bool {
	for rank, own := range n.ranks {
		if (slices.Contains(own, a) || slices.Contains(own, b)) && a.Nearness[rank] != b.Nearness[rank] {
			return false
		}
	}
	return true
}

// names returns the ports of each rank as --rails names them.
func (n *nodePorts) names() (rails []string) {
	for _, own := range n.ranks {
		names := sliceutil.Map(own, func(p *launch.DataPort) string { return p.Name })
		rails = append(rails, strings.Join(names, "+"))
	}
	return rails
}

// describe names a port of the node with its network, and the node's other networks.
func (n *nodePorts) describe(p *launch.DataPort) string {
	var others []string
	for _, o := range n.all {
		if o.Subnet != p.Subnet && !slices.Contains(others, o.Subnet) {
			others = append(others, o.Subnet)
		}
	}
	text := fmt.Sprintf("%s of %s on %s", p.Name, n.name, p.Subnet)
	if len(others) > 0 {
		text += " (its other ports: " + strings.Join(others, ", ") + ")"
	}
	return textfmt.Clean(text, 500)
}

// preferCommon replaces a port that some node does not reach by an idle one, equally near, that all nodes reach.
func (n *nodePorts) preferCommon(nodes []*nodePorts) {
	isCommon := func(p *launch.DataPort) bool {
		return !slices.ContainsFunc(nodes, func(o *nodePorts) bool {
			return !slices.ContainsFunc(o.all, func(q *launch.DataPort) bool { return routed(p, q) })
		})
	}
	for _, idle := range n.all {
		used := slices.Concat(n.ranks...)
		if slices.Contains(used, idle) || !isCommon(idle) {
			continue
		}
		if i := slices.IndexFunc(used, func(p *launch.DataPort) bool { return n.staysNear(p, idle) && !isCommon(p) }); i >= 0 {
			n.swap(used[i], idle)
		}
	}
}

// A portPlace is a local rank and an index among its ports.
type portPlace struct{ rank, index int }

// placeUse is what the nodes so far have in a place. A routed fabric has several subnets there, such as one for each leaf.
type placeUse struct {
	node    *nodePorts // the first
	port    *launch.DataPort
	subnets map[string]bool
}

// follow moves the node's ports to the places in which earlier nodes have their subnets. A rank gets a farther port only
// if its own is known to have no route.
func (n *nodePorts) follow(uses map[portPlace]*placeUse) {
	settled := map[*launch.DataPort]bool{}
	for _, move := range []bool{false, true} { // ports that are in the right place stay there
		for rank, own := range n.ranks {
			for index := range own {
				p, use := own[index], uses[portPlace{rank, index}]
				switch {
				case use == nil || n.lacks[rank]:
				case use.subnets[p.Subnet]:
					settled[p] = true
				case move && !settled[p]:
					fit := slices.DeleteFunc(slices.Clone(n.all), func(q *launch.DataPort) bool {
						return settled[q] || !use.subnets[q.Subnet]
					})
					i := slices.IndexFunc(fit, func(q *launch.DataPort) bool { return n.staysNear(p, q) })
					if i >= 0 || len(fit) > 0 && separate(p, use.port) {
						q := fit[max(i, 0)]
						n.swap(p, q)
						settled[q] = true
					}
				}
			}
		}
	}
}

// join adds the node's ports to their places, and returns an error if one cannot reach the first port there.
func (n *nodePorts) join(uses map[portPlace]*placeUse) error {
	for rank, own := range n.ranks {
		if n.lacks[rank] {
			continue
		}
		for index, p := range own {
			at := portPlace{rank, index}
			if uses[at] == nil {
				uses[at] = &placeUse{n, p, map[string]bool{}}
			}
			use := uses[at]
			if separate(p, use.port) {
				return &PairingError{use.node.describe(use.port), n.describe(p)}
			}
			use.subnets[p.Subnet] = true
		}
	}
	return nil
}

// markDirectCables finds nodes that are cabled to each other without a switch: no subnet has more than two ports, and
// some node's ports all lead to other nodes, but not to the same. Such a port reaches only its subnet, unless it has routes.
func markDirectCables(nodes []*nodePorts) {
	ends := map[string][]*nodePorts{} // by subnet
	for _, n := range nodes {
		for _, p := range n.all {
			if ends[p.Subnet] = append(ends[p.Subnet], n); len(ends[p.Subnet]) > 2 {
				return
			}
		}
	}
	hasTwoNeighbors := func(n *nodePorts) bool {
		reached := map[*nodePorts]bool{}
		for _, p := range n.all {
			e := ends[p.Subnet]
			if len(e) < 2 || e[0] == e[1] {
				return false
			}
			reached[e[0]], reached[e[1]] = true, true
		}
		return len(reached) > 2 // n is one of them
	}
	if !slices.ContainsFunc(nodes, hasTwoNeighbors) {
		return
	}
	for _, n := range nodes {
		for _, p := range n.all {
			if p.Routes == nil {
				p.Routes = []netip.Prefix{}
			}
		}
	}
}

// pairPorts orders the ports of all nodes. The most common order leads, so that few nodes change theirs.
func pairPorts(nodes []*nodePorts) error {
	markDirectCables(nodes)
	lead, most, count := 0, 0, map[string]int{}
	for i, n := range nodes {
		var order strings.Builder
		for _, p := range slices.Concat(n.ranks...) {
			order.WriteString(p.Subnet + " ")
		}
		count[order.String()]++
		if c := count[order.String()]; c > most {
			lead, most = i, c
		}
	}
	nodes[lead].preferCommon(nodes)
	uses := map[portPlace]*placeUse{}
	for _, n := range slices.Concat(nodes[lead:], nodes[:lead]) {
		n.follow(uses)
		if err := n.join(uses); err != nil {
			return err
		}
	}
	return nil
}

// widestPairing pairs as many ports of each rank as it can, at most width. It returns nil if a node does not describe its
// ports. The error is why it could not pair them all.
func widestPairing(hosts []launch.Node, replies []launch.OpenReply, width int) (nodes []*nodePorts, err error) {
	for ; width > 0; width-- {
		nodes = nil
		for i, r := range replies {
			n := newNodePorts(launch.NodeName(hosts, i), r.RDMA, width)
			if n == nil || len(n.ranks) == 0 {
				return nil, nil
			}
			nodes = append(nodes, n)
		}
		refusal := pairPorts(nodes)
		if refusal == nil {
			return nodes, err
		}
		if err == nil {
			err = refusal
		}
	}
	return nil, err
}
