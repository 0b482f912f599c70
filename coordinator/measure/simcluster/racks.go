package simcluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// Sockets is NCCL's name for its network over TCP.
const Sockets = "Socket"

// socketRate is the bus bandwidth on it, in GB/s: that of a management port of 25 Gb/s.
const socketRate = 3.0

// rackOf returns the index of a node's rack, or -1.
func (g *GPUs) rackOf(node int) int {
	for rack, trays := range g.Racks {
		if node -= trays; node < 0 {
			return rack
		}
	}
	return -1
}

// withFabric adds a node's NVLink domain to its GPUs.
func (c *Cluster) withFabric(t record.Topology, node int) record.Topology {
	if c.GPUs == nil || c.GPUs.rackOf(node) < 0 {
		return t
	}
	t.GPUs = slices.Clone(t.GPUs)
	for i := range t.GPUs {
		t.GPUs[i].Fabric = &record.Fabric{State: record.FabricCompleted, Status: record.FabricOK,
			ClusterUUID: fmt.Sprintf("%08x", 1+c.GPUs.rackOf(node)), CliqueID: new(32766)}
	}
	return t
}

// networkOf returns the network that NCCL chooses on a node.
func (g *GPUs) networkOf(node int) string {
	switch {
	case g.Network != nil:
		return g.Network(node)
	case g.NoQueuePairs:
		return "Libfabric"
	}
	return "IB"
}

// nodesOf returns the cluster's numbers of the nodes of a group.
func (s *session) nodesOf(group []int) (nodes []int) {
	for _, rank := range group {
		nodes = append(nodes, s.portOf(rank).Node)
	}
	return slices.Compact(nodes)
}

// hasClique reports whether a communicator of some nodes uses multi-node NVLink. NCCL looks for that between nodes unless
// NCCL_MNNVL_ENABLE is 0, and within a node only if it is 1 (src/init.cc). Every GPU must be in a domain (src/mnnvl.cc).
func (s *session) hasClique(nodes []int) bool {
	g := s.cluster.GPUs
	enable := cmp.Or(s.spec.NCCL[conclusion.MNNVLVariable], g.MNNVLEnable)
	isAlone := func(node int) bool { return g.rackOf(node) < 0 }
	return (len(nodes) > 1 && enable != "0" || enable == "1") && !slices.ContainsFunc(nodes, isAlone)
}

// domainsOf returns the number of NVLink domains that NCCL finds among some nodes.
func (s *session) domainsOf(nodes []int) int {
	if !s.hasClique(nodes) {
		return len(nodes)
	}
	racks, detached := map[int]bool{}, 0
	for _, node := range nodes {
		if slices.Contains(s.cluster.GPUs.Detached, node) {
			detached++
		} else {
			racks[s.cluster.GPUs.rackOf(node)] = true
		}
	}
	return len(racks) + detached
}

// usesNetwork reports whether NCCL needs the network to connect some nodes.
func (s *session) usesNetwork(nodes []int) bool { return s.domainsOf(nodes) > 1 }

// isOffPorts reports whether a group of the current case runs on NCCL between nodes, over NVLink or sockets.
func (s *session) isOffPorts(group []int) bool {
	if s.current.NCCL == nil {
		return false
	}
	nodes := s.nodesOf(group)
	return len(nodes) > 1 && (!s.usesNetwork(nodes) || s.cluster.GPUs.networkOf(nodes[0]) == Sockets)
}

// limitByNetwork returns the rate of a group on NCCL, given that of NVLink.
func (s *session) limitByNetwork(rate float64, nodes []int, groups int) float64 {
	switch g := s.cluster.GPUs; {
	case !s.usesNetwork(nodes):
	case g.networkOf(nodes[0]) == Sockets:
		return socketRate
	case g.NetworkBusbw != nil && !s.hasClique(nodes): // between racks, all ports of a rack carry each ring
		return min(rate, g.NetworkBusbw(nodes, groups))
	}
	return rate
}

// failOnMixedNetworks returns the error with which a collective ends if its nodes have chosen different networks.
func (s *session) failOnMixedNetworks(kind string) error {
	if kind != launch.KindCheck || s.current.NCCL == nil || s.cluster.GPUs.Network == nil {
		return nil
	}
	for _, node := range s.nodes {
		nodes, network := s.groupOfNode[node], s.cluster.GPUs.networkOf
		if i := slices.IndexFunc(nodes, func(n int) bool { return network(n) != network(nodes[0]) }); i >= 0 && s.usesNetwork(nodes) {
			return NodeFailure(s.spec, nodes[i])
		}
	}
	return nil
}

// ncclLog returns what NCCL has logged on the launch's node i, as a runner reports it.
func (s *session) ncclLog(i int) map[string]string {
	nodes := s.groupOfNode[s.nodes[i]]
	if s.current.NCCL == nil || nodes == nil {
		return nil
	}
	c := Communicator{Ranks: len(nodes) * s.cluster.Ranks, Domains: s.domainsOf(nodes), MNNVL: s.hasClique(nodes),
		Network: s.cluster.GPUs.networkOf(s.nodes[i]), Multicast: s.isMulticast(), PeerChannels: s.hasPeerChannels}
	if s.current.Scope == record.PairScope {
		c.Ranks = len(nodes)
	}
	return c.Log()
}

// isMulticast reports whether the current case runs on NVLS or NVLSTree.
func (s *session) isMulticast() bool {
	return strings.HasPrefix(s.cluster.GPUs.Algorithm, "NVLS") && s.current.Op == "all_reduce" && s.current.Scope != record.PairScope
}

// noteGroups records the nodes of the groups of a case on NCCL.
func (s *session) noteGroups(groups [][]int) {
	s.groupOfNode = map[int][]int{}
	if s.current.NCCL == nil {
		return
	}
	s.hasPeerChannels = s.hasPeerChannels || !s.isMulticast()
	for _, group := range groups {
		nodes := s.nodesOf(group)
		for _, node := range nodes {
			s.groupOfNode[node] = nodes
		}
	}
}
