package ncclmodel

import (
	"math"
	"math/bits"

	"busbw/collectives"
)

// Estimate is the likely time of a collective.
type Estimate struct {
	Choice  Choice
	Seconds float64
	Shares  Shares
}

// Shares splits a time into fractions that add up to 1.
type Shares struct {
	Latency              float64 // the fixed cost, the hops and the filling of pipelines
	NVLink, NIC, Uplinks float64
	Link                 string // the name of what stands for NVLink on these GPUs
}

// Estimate returns the likely time of a collective of at least one byte. The size is that of nccl-tests.
func (s *System) Estimate(op collectives.Op, bytes int64, nodes int) Estimate {
	p := fitted()
	return s.estimate(&p, op, bytes, nodes)
}

// estimate interpolates between powers of two. NCCL can be faster just above a change of algorithm than below it,
// at sizes that differ between releases. So the time stays level until the new algorithm catches up.
func (s *System) estimate(p *parameters, op collectives.Op, bytes int64, nodes int) Estimate {
	j := s.job(nodes)
	if j.ranks == 1 {
		return Estimate{Choice: Choice{Ring, Simple}, Seconds: s.Links.Overhead * 1e-6, Shares: Shares{Latency: 1}}
	}
	candidates := j.candidates(op)
	e := j.time(p, op, j.pick(p, op, candidates, bytes), float64(bytes))
	if !s.SHARP { // a ring cannot explain the time of a reduction in the switches
		e.Choice = j.choose(op, candidates, bytes).Choice // what NCCL's log will show
	}
	top := min(bits.Len64(uint64(bytes))-1, 61)
	below, c := 0.0, j.choose(op, candidates, 1)
	for i := 0; i < top && !j.isTimed(1<<i); i++ {
		next := j.choose(op, candidates, 2<<i)
		if next != c || j.isTimed(2<<i) {
			below = max(below, j.time(p, op, c, math.Ldexp(1, i)).Seconds)
		}
		c = next
	}
	if bytes == 1<<top {
		e.Seconds = max(below, e.Seconds)
		return e
	}
	at := func(bytes int64) float64 {
		return j.time(p, op, j.pick(p, op, candidates, bytes), float64(bytes)).Seconds
	}
	below = max(below, at(1<<top))
	e.Seconds = below + (max(below, at(2<<top))-below)*(math.Ldexp(float64(bytes), -top)-1)
	return e
}

// isTimed reports whether the choice for a size follows the fitted times.
func (j *job) isTimed(bytes int64) bool {
	many := j.domains > 2 || j.domains == 2 && j.SHARP
	return many && bytes >= 256<<20
}

// pick returns the candidate to time. For large sizes on many domains, that is the fastest by the times that then
// apply to it. NCCL's own constants put the changes of algorithm elsewhere, and each would be a step in the time.
func (j *job) pick(p *parameters, op collectives.Op, candidates []candidate, bytes int64) *candidate {
	best := j.choose(op, candidates, bytes)
	if !j.isTimed(bytes) || len(candidates) == 1 {
		return best
	}
	least := j.time(p, op, best, float64(bytes)).Seconds
	for i := range candidates {
		if c := &candidates[i]; c.Protocol != LL {
			if t := j.time(p, op, c, float64(bytes)).Seconds; t < least {
				best, least = c, t
			}
		}
	}
	return best
}

// load holds the time that each kind of link needs for one byte of a collective, in ns.
type load struct{ nvlink, nic, uplinks float64 }

func (l load) network() float64 { return max(l.nic, l.uplinks) }

func (j *job) time(p *parameters, op collectives.Op, c *candidate, bytes float64) Estimate {
	var l load
	var latency float64 // µs
	if c.Algorithm == P2P {
		l, latency = j.p2pLoad(p, op), j.p2pLatency(p, op)
	} else {
		l, latency = j.load(p, op, c.Algorithm), j.latency(op, c.Choice, j.fittedHops(p, c.Choice))
	}
	perByte, nvlinkShare := overlap(l.nvlink, l.network(), p.linkOverlap)
	if j.domains > 2 && (c.Algorithm == Tree || c.Algorithm == NVLSTree) {
		// A tree loads the NICs as a ring does, and no table shows that it loses less of their rate.
		ring := j.load(p, op, Ring)
		both, _ := overlap(ring.nvlink, ring.network(), p.linkOverlap)
		perByte = max(perByte, both*ring.network()/max(ring.nvlink, ring.network()))
	}
	perByte /= 1e3 * c.share // µs
	transfer := bytes * perByte

	inFlight := j.bytesInFlight(p, op, c.Choice)
	total := latency + transfer + perByte*bytes*inFlight/(bytes+inFlight)
	if c.Algorithm == P2P || c.Choice == (Choice{Ring, Simple}) && j.domains == 1 {
		total += p.rampUp * transfer / (p.rampUp + transfer)
	}
	latencyShare := 1 - transfer/total
	if c.Choice == (Choice{Ring, Simple}) && j.domains > 1 && !op.Rooted() { // it has several slices in flight at each step
		total, latencyShare = overlap(latency, transfer, p.stepOverlap)
	}

	shares := Shares{Latency: latencyShare, NVLink: (1 - latencyShare) * nvlinkShare, Link: j.GPU.Link()}
	if rest := (1 - latencyShare) * (1 - nvlinkShare); l.uplinks > l.nic {
		shares.Uplinks = rest
	} else {
		shares.NIC = rest
	}
	return Estimate{Choice: c.Choice, Seconds: total * 1e-6, Shares: shares}
}

// overlap returns the time of two activities and the share of the first. With exponent 1 their times add up, and
// with a large one the longer hides the shorter.
func overlap(a, b, exponent float64) (total, share float64) {
	switch {
	case b == 0:
		return a, 1
	case a == 0:
		return b, 0
	case a < b:
		total, share = overlap(b, a, exponent)
		return total, 1 - share
	}
	sum := 1 + math.Pow(b/a, exponent)
	return a * math.Pow(sum, 1/exponent), 1 / sum
}

// linkLoad converts bytes to times. The bytes are those that one GPU sends over NVLink, and that leave one domain
// and one leaf.
func (j *job) linkLoad(p *parameters, gpu, domain, leaf float64) (l load) {
	if j.local > 1 {
		share := j.Links.NVLinkEfficiency / (1 + p.rackLoss*max(0, math.Log2(j.local/8)))
		if j.GPU == PCIe && j.Path == ThroughHost {
			share *= min(1, p.hostRate/float64(j.GPUs)/p.nvlinkEfficiency)
		}
		l.nvlink = gpu / (j.nvlink * share)
	}
	if j.domains > 1 {
		l.nic = domain / (j.network() * j.Links.NICEfficiency)
	}
	if j.leaves > 1 {
		l.uplinks = leaf / (j.uplinks() * j.Links.NICEfficiency)
	}
	return l
}

// scatter adds the load on the uplinks of a scattered job, in which each domain sends that many bytes to any other.
func (j *job) scatter(l load, domain float64) load {
	if j.domains > 1 {
		l.uplinks = max(l.uplinks, domain*j.crossing/(j.network()*j.uplinkShare*j.Links.NICEfficiency))
	}
	return l
}

// load returns that of an algorithm. In a packed job, a ring leaves a leaf once, and a double binary tree twice.
func (j *job) load(p *parameters, op collectives.Op, a Algorithm) load {
	tree, ring := min(j.domains-1, 2), j.ringVolume(op)
	switch a {
	case Tree:
		return j.scatter(j.linkLoad(p, 2*j.nvlinkHops(), tree, tree*min(j.leaves-1, 2)), tree)
	case NVLSTree:
		return j.scatter(j.linkLoad(p, j.nvlsVolume(p), tree*max(1, j.local/maxNVLSHeads), tree*min(j.leaves-1, 2)), tree)
	case CollNetChain: // with SHARP, each domain and each leaf sends the data once, wherever its ranks are
		return j.linkLoad(p, 2*j.nvlinkHops(), 1, 1)
	case NVLS:
		return j.linkLoad(p, j.nvlsVolume(p), 1, 1)
	case PAT: // its last step sends half of the data to a distant rank
		volume := ring / patShare
		return j.scatter(j.linkLoad(p, 0, volume, volume*j.leafRanks/2), volume)
	}
	return j.scatter(j.linkLoad(p, ring*j.nvlinkHops(), ring, ring), ring)
}

// nvlsVolume returns the bytes of a ring that take as long as one byte through the NVSwitch.
func (j *job) nvlsVolume(p *parameters) float64 { return 1 / (p.nvlsEfficiency * j.GPU.limits().nvls) }

// bytesInFlight returns what a full pipeline holds, or 0 for algorithms whose links all work from the start.
// Up to that much data takes twice as long, since the stages wait for each other.
func (j *job) bytesInFlight(p *parameters, op collectives.Op, c Choice) float64 {
	levels := math.Log2(j.domains)
	switch {
	case c.Algorithm == NVLS, c.Algorithm == NVLSTree:
		if c.Algorithm == NVLS {
			levels = min(levels, 1) // SHARP
		}
		return p.nvlsChunk * j.local * (1 + levels)
	case c.Algorithm == Tree:
		return p.treeChunk * j.graph().channels * (j.local - 1 + levels)
	case c.Algorithm == CollNetChain:
		return p.treeChunk * j.graph().channels * j.local
	case c.Algorithm == Ring && op.Rooted():
		return simpleChunk * j.graph().channels * (j.ranks - 1)
	}
	return 0
}

// fittedHops adjusts NCCL's times to the System's latencies.
func (j *job) fittedHops(p *parameters, c Choice) hops {
	h, ll := j.ncclHops(c), Choice{Tree, LL}.latencies()
	// As in NCCL, a link's extra latency is added to a hop, and twice with Simple, which also waits for a flush.
	hop := func(us, link, assumed float64) float64 {
		switch {
		case link < assumed:
			return us * link / assumed
		case c.Protocol == Simple:
			return us + 2*(link-assumed)
		}
		return us + link - assumed
	}
	h = hops{
		base:    j.Links.Overhead + max(0, h.base-ll.base),
		local:   hop(h.local, j.Links.NVLinkLatency, ll.nvlink),
		network: hop(h.network, j.Links.NICLatency, ll.network),
		post:    p.ringStep * hop(Choice{Tree, c.Protocol}.latencies().network, j.Links.NICLatency, ll.network),
		leaf:    j.Leaf.Latency,
		levels:  math.Log2(j.domains),
	}
	if j.crossing > 0 {
		h.network, h.leaf = h.network+h.leaf, 0
	}
	return h
}

// p2pLoad assumes PXN: data crosses rails over NVLink, so only traffic between groups of leaves uses uplinks.
func (j *job) p2pLoad(p *parameters, op collectives.Op) load {
	near, far := (j.local-1)/j.ranks, (j.ranks-j.local)/j.ranks
	beyondLeaf := (j.ranks - j.leafRanks) / j.ranks
	var l load
	switch op {
	case collectives.AllToAll:
		l = j.scatter(j.linkLoad(p, near, j.local*far, j.leafRanks*beyondLeaf), j.local*far)
	case collectives.SendRecv:
		l = j.scatter(j.linkLoad(p, j.onePeer(), max(j.oneNIC(), j.network()/peerGBps), 1), 1)
	default:
		l = j.linkLoad(p, near, j.oneNIC()*far, beyondLeaf)
	}
	return load{l.nvlink / p.p2pEfficiency, l.nic / p.p2pEfficiency, l.uplinks / p.p2pEfficiency}
}

// OneChannelSeconds returns the time to send bytes to a peer on the network over a single channel. NCCL halves its
// channels per peer as the ranks grow.
func OneChannelSeconds(bytes int64) float64 {
	return float64(bytes) / (peerChannelGBps * 1e9 * fitted().p2pEfficiency)
}

// oneNIC returns the inverse of the share of a domain's NICs that one GPU uses.
func (j *job) oneNIC() float64 { return min(j.local, max(1, j.nics)) }

func (j *job) p2pLatency(p *parameters, op collectives.Op) float64 {
	near, far := j.local-1, j.ranks-j.local
	if op == collectives.SendRecv {
		near, far = min(near, 1), min(far, 1)
	}
	latency := j.Links.Overhead + p.p2pOverhead + (min(near, 1)+near*p.peerCost)*j.Links.NVLinkLatency + min(1, j.leaves-1)*j.Leaf.Latency
	return latency + (min(far, 1)+far*p.peerCost)*j.Links.NICLatency
}
