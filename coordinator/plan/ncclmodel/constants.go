package ncclmodel

// The values in this file are NCCL 2.30's: src/graph/tuning.cc, search.cc, topo.h and paths.cc. None is fitted.

// Algorithm is an algorithm of NCCL.
type Algorithm uint8

// The algorithms. P2P is a group of sends and receives, which is how NCCL runs alltoall, gather and scatter.
const (
	Tree Algorithm = iota
	Ring
	CollNetChain
	NVLS
	NVLSTree
	PAT
	P2P
)

func (a Algorithm) String() string {
	return [...]string{"Tree", "Ring", "CollNetChain", "NVLS", "NVLSTree", "PAT", "P2P"}[a]
}

// Protocol is a protocol of NCCL.
type Protocol uint8

// The protocols, from the lowest latency to the highest bandwidth.
const (
	LL Protocol = iota
	LL128
	Simple
)

func (p Protocol) String() string { return [...]string{"LL", "LL128", "Simple"}[p] }

// Choice is an algorithm with a protocol.
type Choice struct {
	Algorithm Algorithm
	Protocol  Protocol
}

func (c Choice) String() string { return c.Algorithm.String() + "/" + c.Protocol.String() }

// latencies holds the latencies of a Choice in µs: per collective, and per hop of each kind of link.
type latencies struct{ base, nvlink, pcie, network float64 }

func (c Choice) latencies() latencies {
	switch c.Algorithm {
	case Tree:
		return [...]latencies{{6.8, 0.6, 1, 5}, {14, 1.25, 1.9, 8.5}, {8.4, 4, 4, 14}}[c.Protocol]
	case Ring:
		return [...]latencies{{6.6, 0.6, 1, 2.7}, {14, 1.9, 2.5, 4}, {8.4, 3.4, 5.7, 14}}[c.Protocol]
	case CollNetChain:
		return latencies{0, 2.8, 2.8, 30}
	case NVLS:
		return latencies{0, 25, 0, 18}
	case NVLSTree:
		return latencies{0, 25, 0, 20.9}
	}
	return latencies{8, 4, 4, 14} // PAT
}

// byDomains holds a value for one, two and more NVLink domains.
type byDomains [3]float64

func (b byDomains) at(domains float64) float64 { return b[int(min(domains, 3))-1] }

// limits holds what NCCL expects of a generation. Rates are GB/s per channel, except that of ll.
type limits struct {
	channel   float64 // the fastest that the graph search tries
	ll        float64 // of all channels within one domain
	ringLL128 float64
	treeLL128 byDomains
	tree      byDomains
	nvlsTree  byDomains
	nvls      float64 // efficiency; 0: no NVLS
}

// limits returns those of Ampere for PCIe. RCCL's own tables are not modelled: AMD has Hopper's, whose links are as fast.
func (g Generation) limits() limits {
	switch g {
	case Hopper:
		return limits{60, 141, 36.7, byDomains{36.7, 36.7, 29}, byDomains{38.7, 41.4, 36}, byDomains{0, 57.7, 45.5}, 0.85}
	case AMD:
		l := Hopper.limits()
		l.nvls = 0
		return l
	case Blackwell:
		return limits{96, 282, 40, byDomains{55.6, 31.67, 20}, byDomains{70, 42.8, 24}, byDomains{0, 96, 80}, 0.74}
	}
	return limits{channel: 48, ll: 87.7, ringLL128: 20, treeLL128: byDomains{20, 20, 20}, tree: byDomains{24, 23.6, 17.8}}
}

const (
	graphNVLinkShare = 0.8  // of the data sheet's rate: 20 of 25 GB/s per link
	graphNICShare    = 0.96 // 48 of 50 GB/s
	maxGraphChannels = 32
	maxNVLSHeads     = 32
	simpleChunk      = 512 << 10 // bytes: one of the 8 steps of a 4 MiB buffer
	plainTreeShare   = 0.85      // if one GPU per node does all of a tree's networking
	patShare         = 0.75      // of a ring's bandwidth
	patRankLatency   = 2.8       // µs
	ringPlateau      = 1.4       // on the latency of Ring/Simple all_reduce between nodes
	peerChannelGBps  = 14        // of one channel to a peer on the network
	peerGBps         = 2 * peerChannelGBps
)

// The channels of the graph search, in GB/s each.
const (
	ampereLocalChannelGBps = 40 // the fastest that it tries within a node
	splitChannelGBps       = 25 // from this rate, a channel is split in two
	splitManyChannelsGBps  = 50 // the same for more than fewChannels, except on Ampere
	fewChannels            = 4
)

// What the protocols and algorithms make of a graph.
const (
	llTwoDomainsGBps    = 39   // the most that LL moves between two domains
	llManyDomainsGBps   = 20.4 // and between more
	ringLL128Share      = 0.92 // of the graph's bandwidth
	treeGraphShare      = 0.92
	treeLLDivisor       = 3.8         // of a tree's bandwidth
	ll128Payload        = 120.0 / 128 // the other 8 bytes of a line are its flag
	ll128LocalTreeShare = 7.0 / 9     // replaces ll128Payload within one domain
	patTreeDivisor      = 3.5         // of a tree's latency
	postLatency         = 1           // µs for a CPU to post to a NIC
	simplePostLatency   = 3           // the same with protocol Simple
)

// treeShare returns the share of its bandwidth that NCCL expects a tree to reach at a size.
func treeShare(p Protocol, log2Bytes int) float64 {
	const first, count = 6, 23 // 64 B to 256 MiB
	if log2Bytes < first || log2Bytes >= first+count {
		return 1
	}
	tenths := [...][count]uint8{
		LL:     {10, 10, 10, 10, 9, 8, 7, 7, 7, 7, 6, 5, 4, 4, 5, 6, 7, 8, 9, 10, 10, 10, 10},
		LL128:  {10, 10, 10, 10, 10, 9, 8, 8, 8, 7, 6, 6, 6, 6, 6, 6, 8, 9, 9, 9, 9, 10, 10},
		Simple: {9, 9, 9, 9, 9, 9, 9, 8, 7, 6, 6, 5, 5, 5, 5, 6, 7, 8, 7, 7, 8, 9, 9},
	}
	return float64(tenths[p][log2Bytes-first]) / 10
}
