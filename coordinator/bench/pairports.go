package bench

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// A pair test measures a whole port, as iperf3 and perftest do, so only one rank uses a port at a time. In host memory
// one rank stands for all on its port. In GPU memory each rank has its own path to the port, so they take turns.

// portID identifies, within a node, the port or interface that a local rank uses. member selects a port of the rank's bundle.
// A substitute counts as the port that it replaces, so that it still shows in a watch.
func (b *Bench) portID(node, local, member int) string {
	switch {
	case b.opened == nil:
		return strconv.Itoa(local)
	case b.verbs != nil:
		rail := b.opened[node].RDMA.Rails[local]
		if b.railsPerRank() > 1 {
			rail = rail.Members[member]
		}
		return cmp.Or(rail.Replaces, rail.Name)
	case !b.req.OnNCCL():
		return strconv.Itoa(b.nicOf(node, local))
	case hasOnlySockets(&b.opened[node].RDMA):
		return "sockets" // NCCL may give all ranks the same interface
	}
	return strconv.Itoa(local) // only NCCL knows the ports, as on EFA
}

func hasOnlySockets(r *launch.RDMA) bool { return !r.Here || r.Absent }

// distinctRails returns the rails that are the first on their port on some node.
func (b *Bench) distinctRails() (rails []int) {
	ranks, seen := b.commonRanks(), map[nodePort]bool{}
	for rail := range ranks * b.railsPerRank() {
		before := len(seen)
		for node := range b.Nodes {
			seen[nodePort{node, b.portID(node, rail%ranks, rail/ranks)}] = true
		}
		if len(seen) > before {
			rails = append(rails, rail)
		}
	}
	return rails
}

type nodePort struct {
	node int
	id   string
}

// pairRails returns the number of rails of pair tests in GPU memory or in host memory. Rails are numbered without gaps, so
// ranks are left out only if the first ones cover each port once, as they do on nodes without GPUs.
func (b *Bench) pairRails(inGPU bool) int {
	if distinct := b.distinctRails(); !inGPU && slices.Max(distinct) < len(distinct) {
		return len(distinct)
	}
	return b.commonRanks() * b.railsPerRank()
}

// OnEveryRail returns the pairs of a round on every rail, for tests in the memory of the launch.
func (b *Bench) OnEveryRail(round [][2]int) []record.Pair { return onRails(round, b.pairRails(b.gpu)) }

func onRails(round [][2]int, rails int) (pairs []record.Pair) {
	for _, nodes := range round {
		for rail := range rails {
			pairs = append(pairs, record.Pair{A: nodes[0], B: nodes[1], Rail: rail})
		}
	}
	return pairs
}

// inTurns divides pairs so that no two of a turn use the same port. Each gets the first turn in which its ports are free.
func (b *Bench) inTurns(pairs []record.Pair) (turns [][]record.Pair) {
	ranks, busy := b.commonRanks(), map[nodePort][]int{}
	for _, p := range pairs {
		var ports []nodePort
		for _, node := range []int{p.A, p.B} {
			for id := range strings.SplitSeq(b.portID(node, p.Rail%ranks, p.Rail/ranks), "+") { // several with --rails or on NCCL
				ports = append(ports, nodePort{node, id})
			}
		}
		turn := 0
		for slices.ContainsFunc(ports, func(port nodePort) bool { return slices.Contains(busy[port], turn) }) {
			turn++
		}
		for _, port := range ports {
			busy[port] = append(busy[port], turn)
		}
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], p)
	}
	return turns
}

// PairCases returns the cases that test pairs: one for each port of a rank that the pairs use, and each turn on it.
func (b *Bench) PairCases(req *Request, pairs []record.Pair, d Direction, bytes int64) (cases []Case, err error) {
	ranks, ports := b.commonRanks(), b.pairPorts()
	byRank := func(p record.Pair) record.Pair { return record.Pair{A: p.A, B: p.B, Rail: p.Rail % ranks} }
	for member := range b.railsPerRank() {
		onMember := sliceutil.Filter(pairs, func(p record.Pair) bool { return p.Rail/ranks == member })
		for turn, together := range b.inTurns(onMember) {
			c, err := req.PairCase(b.Nodes, sliceutil.Map(together, byRank), d, bytes)
			if err != nil {
				return nil, err
			}
			c.pairs, c.turn, c.pairPorts = together, turn, ports
			if b.railsPerRank() > 1 {
				c.port = member + 1
			}
			cases = append(cases, c)
		}
	}
	return cases, nil
}

// pairPorts counts the ports of the nodes' ranks. It returns nil if only NCCL knows them, and they take no turns.
func (b *Bench) pairPorts() *record.PairPorts {
	hasOtherPorts := func(n launch.OpenReply) bool { return !hasOnlySockets(&n.RDMA) }
	if b.opened == nil || b.verbs == nil && b.req.OnNCCL() && slices.ContainsFunc(b.opened, hasOtherPorts) {
		return nil
	}
	width, counts := b.railsPerRank(), make([]int, len(b.Nodes))
	for node, n := range b.Nodes {
		ids := map[string]bool{}
		for rail := range n.Ranks * width {
			ids[b.portID(node, rail%n.Ranks, rail/n.Ranks)] = true
		}
		counts[node] = len(ids)
	}
	ports := &record.PairPorts{Count: slices.Sorted(slices.Values(counts))[len(counts)/2]}
	complete := map[int]hardware.Census{} // the nodes with at least the typical number of ports, by their ranks
	for node, count := range counts {
		if ranks := b.Nodes[node].Ranks; count >= ports.Count {
			if complete[ranks] == nil {
				complete[ranks] = hardware.Census{}
			}
			complete[ranks].Add(b.buildOf(node))
		}
	}
	for node, count := range counts {
		isShared := count < b.Nodes[node].Ranks*width
		ports.Shared = ports.Shared || isShared
		if isShared && count < ports.Count {
			ports.Fewer = append(ports.Fewer, b.Nodes[node].Host)
			if 2*b.countLike(node, complete) > len(counts) {
				ports.Lacking = append(ports.Lacking, b.Nodes[node].Host)
			}
		}
	}
	return ports
}

// countLike counts the nodes that should use as many ports as one node: those with its GPUs and its number of ranks, and those
// that show that it has lost GPUs.
func (b *Bench) countLike(node int, byRanks map[int]hardware.Census) (nodes int) {
	own := b.buildOf(node)
	for ranks, others := range byRanks {
		expected := others.ExpectedGPUs(own)
		if ranks == b.Nodes[node].Ranks || expected > own.GPUs.Total() {
			nodes += others.Count(func(other hardware.Build) bool { return own.IsLike(other) && other.GPUs.Total() == expected })
		}
	}
	return nodes
}

func (b *Bench) buildOf(node int) hardware.Build {
	gpus := textfmt.ParseCounts(b.opened[node].Inventory[record.ItemGPU])
	return hardware.Build{GPUs: gpus, Partial: len(gpus) == 0}
}
