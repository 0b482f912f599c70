package ncclmodel

import (
	"math"
	"math/bits"

	"busbw/collectives/schedule"
)

// Choose returns the algorithm and protocol that NCCL picks without a tuner plugin or variables. Its constants were compared with
// the tables of the real NCCL 2.32.3 only for A100 and H100 nodes: not for Blackwell, NVLink racks, SHARP or RCCL. PAT follows 2.30.
func (s *System) Choose(op schedule.Op, bytes int64, nodes int) Choice {
	j := s.job(nodes)
	candidates := j.candidates(op)
	return candidates[j.choose(op, candidates, bytes)].Choice
}

// candidate is a Choice with NCCL's own estimate of its cost.
type candidate struct {
	Choice
	latency float64 // µs
	gbps    float64 // algorithm bandwidth
	share   float64 // gbps as a share of the algorithm's with protocol Simple

	cost    fittedCost // see Curve.time
	hasCost bool
}

// choose returns the index of the candidate that NCCL picks.
func (j *job) choose(op schedule.Op, candidates []candidate, bytes int64) int {
	log2Bytes := bits.Len64(uint64(bytes)) - 1
	best, least := 0, math.Inf(1)
	const large = 4 << 20
	isGiven := j.OnTwo != 0 && j.domains == 2 && op == schedule.AllReduce && bytes >= large
	for i := range candidates {
		c := &candidates[i]
		latency, gbps := c.latency, c.gbps
		switch {
		case isGiven && (c.Algorithm == Ring) != (j.OnTwo == RingOnTwo):
			continue
		case c.Algorithm == Tree, c.Algorithm == NVLSTree && j.GPU == Blackwell && j.Domain <= j.GPUs: // racks have Arm CPUs
			gbps *= treeShare(c.Protocol, log2Bytes)
		case c.Choice == Choice{Ring, Simple} && op == schedule.AllReduce && j.domains > 1:
			latency *= ringPlateau
		}
		if t := latency + float64(bytes)/gbps/1e3; t < least {
			best, least = i, t
		}
	}
	return best
}

// candidates returns what NCCL can run for op.
func (j *job) candidates(op schedule.Op) []candidate {
	if isP2P(op) {
		return []candidate{{Choice: Choice{P2P, Simple}, gbps: 1, share: 1}}
	}
	all := make([]candidate, 0, 8)
	add := func(a Algorithm, gbps [3]float64) {
		for p, rate := range gbps {
			c := Choice{a, Protocol(p)}
			if rate > 0 && (c.Protocol != LL128 || j.GPU != PCIe) {
				all = append(all, candidate{Choice: c, latency: j.latency(op, c, j.ncclHops(c)), gbps: rate, share: rate / gbps[Simple]})
			}
		}
	}
	g := j.graph()
	if op == schedule.AllReduce {
		add(Tree, j.treeRates(g))
	}
	add(Ring, j.ringRates(op, g))
	if op.Rooted() {
		return all
	}
	sharp := j.SHARP && j.domains > 1
	if op == schedule.AllReduce && sharp {
		add(CollNetChain, [3]float64{Simple: g.gbps / 2})
	}
	if j.domains == 1 || sharp && op == schedule.AllReduce {
		add(NVLS, [3]float64{Simple: j.nvlsRate(op, NVLS)})
	}
	if j.domains > 1 && op == schedule.AllReduce {
		add(NVLSTree, [3]float64{Simple: j.nvlsRate(op, NVLSTree)})
	}
	if j.local == 1 && op != schedule.AllReduce {
		add(PAT, [3]float64{Simple: g.gbps * patShare})
	}
	return all
}

func isP2P(op schedule.Op) bool {
	return op == schedule.AllToAll || op == schedule.Gather || op == schedule.Scatter || op == schedule.SendRecv
}

// graph approximates the result of NCCL's search for rings.
type graph struct {
	channels float64
	gbps     float64 // of all channels
}

// graph has one channel per NIC, or as many as NVLink carries. NCCL splits fast channels in two.
func (j *job) graph() graph {
	speed := j.GPU.limits().channel
	gbps := math.Inf(1)
	if j.local > 1 {
		gbps = graphNVLinkShare * j.nvlink / j.nvlinkHops()
	}
	if j.domains > 1 {
		gbps = min(gbps, graphNICShare*j.network())
		speed = min(speed, graphNICShare*j.NICGBps)
	} else if j.GPU == Ampere {
		speed = ampereLocalChannelGBps
	}
	channels := min(max(1, math.Round(gbps/speed)), maxGraphChannels)
	splitGBps := float64(splitChannelGBps)
	if channels > fewChannels && j.GPU != Ampere {
		splitGBps = splitManyChannelsGBps
	}
	if gbps/channels >= splitGBps {
		channels = min(2*channels, maxGraphChannels)
	}
	return graph{channels, gbps}
}

// llLimit returns the most that protocol LL moves. Between nodes, it is the limit for Intel CPUs.
func (j *job) llLimit() float64 {
	return byDomains{j.GPU.limits().ll, llTwoDomainsGBps, llManyDomainsGBps}.at(j.domains)
}

// ringSteps returns the number of hops that a block makes.
func (j *job) ringSteps(op schedule.Op) float64 {
	if op == schedule.AllReduce {
		return 2 * (j.ranks - 1)
	}
	return j.ranks - 1
}

// ringVolume returns the bytes on each link of a ring, per byte of the collective.
func (j *job) ringVolume(op schedule.Op) float64 {
	if op.Rooted() {
		return 1
	}
	return j.ringSteps(op) / j.ranks
}

func (j *job) ringRates(op schedule.Op, g graph) [3]float64 {
	volume := j.ringVolume(op)
	return [3]float64{
		LL:     min(g.gbps/2, j.llLimit()) / volume,
		LL128:  min(g.gbps*ringLL128Share, g.channels*j.GPU.limits().ringLL128) / volume,
		Simple: g.gbps / volume,
	}
}

func (j *job) treeRates(g graph) [3]float64 {
	limits := j.GPU.limits()
	gbps := g.gbps
	if j.domains == 2 && j.local > 1 { // the network carries the data once, not twice
		gbps = min(2*gbps, graphNVLinkShare*j.nvlink/j.nvlinkHops())
	}
	gbps = min(gbps*treeGraphShare, g.channels*limits.tree.at(j.domains))
	payload := ll128Payload
	if j.domains == 1 {
		payload = ll128LocalTreeShare
	}
	share := 0.5 // the data goes up and down
	if j.domains > 1 && (j.GPU == Hopper || j.GPU == Blackwell) {
		share *= plainTreeShare
	}
	return [3]float64{
		LL:     min(gbps/treeLLDivisor, j.llLimit()) * share,
		LL128:  min(gbps*payload, g.channels*limits.treeLL128.at(j.domains)) * share,
		Simple: gbps * share,
	}
}

// heads returns the number of GPUs per domain that reduce a share of the data in NVLS.
func (j *job) heads() float64 {
	if j.domains > 1 {
		return min(j.local, j.nics, maxNVLSHeads)
	}
	return min(j.local, maxNVLSHeads)
}

// maxGPUsWithoutNVSwitch is an assumption: boards of four GPUs link them directly.
const maxGPUsWithoutNVSwitch = 4

// nvlsRate returns 0 without NVSwitch.
func (j *job) nvlsRate(op schedule.Op, a Algorithm) float64 {
	limits, heads := j.GPU.limits(), j.heads()
	if j.NoNVLS || j.Domain <= maxGPUsWithoutNVSwitch || j.local <= 2 || heads < 2 {
		return 0
	}
	each := min(limits.channel, graphNVLinkShare*j.nvlink/(heads+1)) * limits.nvls * (heads - 1) / heads
	if op == schedule.AllReduce {
		each *= 2
	} else {
		each *= (j.local - 1) / j.local
	}
	if j.domains > 1 {
		nic := graphNICShare * j.network() * min(1, maxNVLSHeads/j.local) / heads
		if a == NVLSTree && j.domains == 2 {
			nic *= 2
		}
		each = min(each, nic)
	}
	if a == NVLSTree {
		each = min(each, limits.nvlsTree.at(j.domains))
	}
	if op != schedule.AllReduce {
		return heads * each
	}
	return heads * each / j.ringVolume(op)
}

// hops holds the times in µs from which the latency of a collective is made.
type hops struct {
	base, local, network float64
	post                 float64 // of a ring's step between nodes, in which some rank always posts to a NIC
	leaf                 float64 // added between leaves
	levels               float64 // of a tree over the domains
}

// ncclHops returns the times that NCCL assumes.
func (j *job) ncclHops(c Choice) hops {
	l := c.latencies()
	h := hops{base: l.base, local: l.nvlink, network: l.network, post: postLatency, levels: math.Floor(math.Log2(j.domains))}
	if j.GPU == PCIe {
		h.local = l.pcie
	}
	if j.local == 1 {
		h.network = Choice{Tree, c.Protocol}.latencies().network
	}
	if c.Protocol == Simple {
		h.post = simplePostLatency
	}
	return h
}

// latency returns the time in µs of a collective without data.
func (j *job) latency(op schedule.Op, c Choice, h hops) float64 {
	tree := h.levels*h.network + math.Log2(j.leaves)*h.leaf
	switch c.Algorithm {
	case Tree:
		return h.base + 2*((j.local-1)*h.local+tree)
	case NVLSTree:
		return h.base + h.local + 2*tree
	case CollNetChain:
		return h.base + 2*(j.local-1)*h.local + h.network + min(1, j.leaves-1)*h.leaf
	case NVLS:
		return h.base + h.local + min(1, j.domains-1)*h.network + min(1, j.leaves-1)*h.leaf
	case PAT:
		return h.base + tree/patTreeDivisor + j.ranks*patRankLatency
	}
	if j.domains > 1 {
		h.local = max(h.local, h.post)
	}
	laps := j.ringSteps(op) / (j.ranks - 1)
	return h.base + laps*((j.ranks-j.domains)*h.local+(j.domains-1)*h.network+(j.leaves-1)*h.leaf)
}
