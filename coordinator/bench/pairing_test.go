package bench

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/launch"
)

// A drawnFabric has a plane for each place of a port. Each node has its ports in a random order.
type drawnFabric struct {
	hosts        []launch.Node
	replies      []launch.OpenReply
	ranks, width int
	plane        map[*launch.DataPort]int
}

// drawFabric gives each port the subnet 10.PLANE.GROUP.0/24. With ownPorts, a port is near to one rank only, and the
// order changes only within a rank.
func drawFabric(r *rand.Rand, group func(node int) int, routed, ownPorts bool) *drawnFabric {
	f := &drawnFabric{ranks: 1 + r.IntN(8), width: 1 + r.IntN(4), plane: map[*launch.DataPort]int{}}
	for node := range 2 + r.IntN(6) {
		planes := r.Perm(f.ranks * f.width)
		if ownPorts {
			slices.SortStableFunc(planes, func(a, b int) int { return a/f.width - b/f.width })
		}
		ports := launch.RDMA{Rails: make([]launch.Rail, f.ranks), Data: make([]launch.DataPort, len(planes))}
		for i, number := range r.Perm(len(planes)) {
			addr := netip.AddrFrom4([4]byte{10, byte(planes[i]), byte(group(node)), byte(node + 1)})
			subnet, p := netip.PrefixFrom(addr, 24).Masked(), &ports.Data[i]
			*p = launch.DataPort{Name: fmt.Sprintf("mlx5_%d:1", number), Addr: addr, Subnet: subnet.String(),
				Routes: []netip.Prefix{subnet}, Nearness: make([]int, f.ranks)}
			if routed {
				p.Routes = append(p.Routes, netip.MustParsePrefix("10.0.0.0/8"))
			}
			if ownPorts {
				p.Nearness[i/f.width] = 1
			}
			rail := &ports.Rails[i/f.width]
			rail.Name, f.plane[p] = strings.TrimPrefix(rail.Name+"+"+p.Name, "+"), planes[i]
		}
		f.hosts, f.replies = append(f.hosts, launch.Node{Host: fmt.Sprint("n", node)}), append(f.replies, launch.OpenReply{RDMA: ports})
	}
	return f
}

// Whatever the names, nodes that share subnets have them in the same places, and no rank loses its near ports.
func TestPortsPairByNetwork(t *testing.T) {
	for seed := range uint64(600) {
		r := rand.New(rand.NewPCG(seed, 0))
		perGroup := []int{100, 2, 1}[seed%3] // a subnet for each plane, for each plane and leaf, or for each port
		group := func(node int) int { return node / perGroup }
		ownPorts := r.IntN(2) == 0
		f := drawFabric(r, group, perGroup < 100 || r.IntN(2) == 0, ownPorts)
		nodes, err := widestPairing(f.hosts, f.replies, f.width)
		if err != nil || len(nodes) != len(f.hosts) {
			t.Fatalf("seed %d: %d nodes, %v", seed, len(nodes), err)
		}
		for i, n := range nodes {
			first, used := slices.Concat(nodes[group(i)*perGroup].ranks...), slices.Concat(n.ranks...)
			for k, p := range used {
				misplaced := f.plane[p] != f.plane[first[k]] || slices.Index(used, p) != k
				if misplaced || ownPorts && p.Nearness[k/f.width] == 0 || perGroup == 1 && n.differ {
					t.Fatalf("seed %d: node %d has %+v in place %d, its peer %+v", seed, i, p, k, first[k])
				}
			}
		}
	}
}

// One node has a port on a network of its own. No rank ever connects it: ranks use fewer ports, or the error names it.
func TestUnpairedPorts(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		f := drawFabric(r, func(int) int { return 0 }, false, r.IntN(2) == 0)
		ports := f.replies[r.IntN(len(f.replies))].RDMA.Data
		odd, subnet := &ports[r.IntN(len(ports))], netip.MustParsePrefix("192.168.7.0/24")
		odd.Addr, odd.Subnet, odd.Routes = subnet.Addr().Next(), subnet.String(), []netip.Prefix{subnet}
		nodes, err := widestPairing(f.hosts, f.replies, f.width)
		if !errors.As(err, new(*PairingError)) || !strings.Contains(err.Error(), " on 192.168.7.0/24") || (nodes == nil) != (f.width == 1) {
			t.Fatalf("seed %d, %d ports per rank: %d nodes, %v", seed, f.width, len(nodes), err)
		}
		if _, blamed := launch.FailedNode(err); blamed {
			t.Errorf("seed %d: %v blames a node", seed, err)
		}
		for _, n := range nodes {
			if !slices.EqualFunc(slices.Concat(n.ranks...), slices.Concat(nodes[0].ranks...), routed) {
				t.Fatalf("seed %d: %v do not meet %v", seed, n.names(), nodes[0].names())
			}
		}
		odd.Routes = nil // as on InfiniBand: a router may exist
		if _, err := widestPairing(f.hosts, f.replies, f.width); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// In a ring without a switch, port 0 of each node is cabled to port 1 of the next. Its routes are unknown here.
func TestRingWithoutSwitchIsRefused(t *testing.T) {
	pair := func(nodes int, subnet func(node, port int) int) error {
		var hosts []launch.Node
		var replies []launch.OpenReply
		for node := range nodes {
			ports := launch.RDMA{Rails: []launch.Rail{{Name: "p0+p1"}}}
			for port := range 2 {
				addr := netip.AddrFrom4([4]byte{10, 0, byte(subnet(node, port)), byte(node + 1)})
				ports.Data = append(ports.Data, launch.DataPort{Name: fmt.Sprint("p", port), Addr: addr,
					Subnet: netip.PrefixFrom(addr, 24).Masked().String(), Nearness: []int{0}})
			}
			hosts, replies = append(hosts, launch.Node{Host: fmt.Sprint("n", node)}), append(replies, launch.OpenReply{RDMA: ports})
		}
		_, err := widestPairing(hosts, replies, 2)
		return err
	}
	for nodes := 2; nodes <= 6; nodes++ {
		err := pair(nodes, func(node, port int) int { return (node + port) % nodes })
		if errors.As(err, new(*PairingError)) != (nodes > 2) {
			t.Errorf("a ring of %d: %v", nodes, err)
		}
		for _, perLeaf := range []int{1, 2, 3} {
			if err := pair(nodes, func(node, port int) int { return node/perLeaf*2 + port }); err != nil {
				t.Errorf("%d nodes on routed leaves of %d: %v", nodes, perLeaf, err)
			}
		}
	}
}
