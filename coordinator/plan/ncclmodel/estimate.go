package ncclmodel

import (
	"math"

	"busbw/collectives/schedule"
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
func (s *System) Estimate(op schedule.Op, bytes int64, nodes int) Estimate {
	p := fitted()
	return s.estimate(&p, op, bytes, nodes)
}

func (s *System) estimate(p *parameters, op schedule.Op, bytes int64, nodes int) Estimate {
	return s.curve(p, op, nodes).estimate(bytes)
}

// load holds the time that each kind of link needs for one byte of a collective, in ns.
type load struct{ nvlink, nic, uplinks float64 }

func (l load) network() float64 { return max(l.nic, l.uplinks) }

// fittedCost is the part of a candidate's time that does not depend on the size.
type fittedCost struct {
	latency, perByte float64 // µs
	inFlight         float64 // bytes
	nvlinkShare      float64 // of perByte
	onUplinks        bool    // they are slower than the NICs
}

func (j *job) cost(p *parameters, op schedule.Op, c *candidate) fittedCost {
	var l load
	var latency float64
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
	return fittedCost{
		latency: latency, perByte: perByte / (1e3 * c.share), inFlight: j.bytesInFlight(p, op, c.Choice),
		nvlinkShare: nvlinkShare, onUplinks: l.uplinks > l.nic,
	}
}

// time returns the seconds of a size, and the share of them that is latency.
func (j *job) time(p *parameters, op schedule.Op, c Choice, k *fittedCost, bytes float64) (seconds, latencyShare float64) {
	transfer := bytes * k.perByte
	total := k.latency + transfer + k.perByte*bytes*k.inFlight/(bytes+k.inFlight)
	if c.Algorithm == P2P || c == (Choice{Ring, Simple}) && j.domains == 1 {
		total += p.rampUp * transfer / (p.rampUp + transfer)
	}
	latencyShare = 1 - transfer/total
	if c == (Choice{Ring, Simple}) && j.domains > 1 && !op.Rooted() { // it has several slices in flight at each step
		total, latencyShare = overlap(k.latency, transfer, p.stepOverlap)
	}
	return total * 1e-6, latencyShare
}

func (j *job) shares(k *fittedCost, latencyShare float64) Shares {
	shares := Shares{Latency: latencyShare, NVLink: (1 - latencyShare) * k.nvlinkShare, Link: j.GPU.Link()}
	if rest := (1 - latencyShare) * (1 - k.nvlinkShare); k.onUplinks {
		shares.Uplinks = rest
	} else {
		shares.NIC = rest
	}
	return shares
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
func (j *job) load(p *parameters, op schedule.Op, a Algorithm) load {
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
func (j *job) bytesInFlight(p *parameters, op schedule.Op, c Choice) float64 {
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
func (j *job) p2pLoad(p *parameters, op schedule.Op) load {
	near, far := (j.local-1)/j.ranks, (j.ranks-j.local)/j.ranks
	beyondLeaf := (j.ranks - j.leafRanks) / j.ranks
	var l load
	switch op {
	case schedule.AllToAll:
		l = j.scatter(j.linkLoad(p, near, j.local*far, j.leafRanks*beyondLeaf), j.local*far)
	case schedule.SendRecv:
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

func (j *job) p2pLatency(p *parameters, op schedule.Op) float64 {
	near, far := j.local-1, j.ranks-j.local
	if op == schedule.SendRecv {
		near, far = min(near, 1), min(far, 1)
	}
	latency := j.Links.Overhead + p.p2pOverhead + (min(near, 1)+near*p.peerCost)*j.Links.NVLinkLatency + min(1, j.leaves-1)*j.Leaf.Latency
	return latency + (min(far, 1)+far*p.peerCost)*j.Links.NICLatency
}
