package ncclmodel

// parameters holds the constants that are fitted to published measurements. docs/plan-accuracy.md explains each.
type parameters struct {
	// Latencies in µs.
	overhead, nvlinkLatency     float64
	verbsLatency, pluginLatency float64
	// As shares of a network hop: the least time of a ring's step between nodes, and the time of one send.
	ringStep, peerCost float64
	// The shares of the link rates that a ring reaches.
	nvlinkEfficiency, verbsEfficiency, pluginEfficiency float64
	// Relative to a ring.
	nvlsEfficiency, p2pEfficiency float64

	rackLoss    float64 // extra NVLink time per doubling of a domain beyond 8 GPUs
	treeChunk   float64 // bytes in flight per channel and hop
	nvlsChunk   float64 // bytes in flight per GPU and level
	linkOverlap float64 // exponent with which the times of NVLink and the network overlap
	stepOverlap float64 // exponent with which latency and transfer overlap in Ring/Simple
}

// fitted returns the fit to all of testdata/published.txt. TestAccuracy repeats it.
func fitted() parameters {
	return parameters{
		overhead:         4.1,
		nvlinkLatency:    1.01,
		verbsLatency:     12.6,
		pluginLatency:    31.6,
		ringStep:         0.227,
		peerCost:         0.353,
		nvlinkEfficiency: 0.768,
		verbsEfficiency:  0.99,
		pluginEfficiency: 0.919,
		nvlsEfficiency:   0.911,
		p2pEfficiency:    0.914,
		rackLoss:         0.0431,
		treeChunk:        1.67e6,
		nvlsChunk:        3.26e6,
		linkOverlap:      4.73,
		stepOverlap:      1.15,
	}
}

func (p *parameters) links(f Fabric) Links {
	l := Links{
		NVLinkEfficiency: p.nvlinkEfficiency, NICEfficiency: p.verbsEfficiency,
		NVLinkLatency: p.nvlinkLatency, NICLatency: p.verbsLatency, Overhead: p.overhead,
	}
	if f.usesPlugin() {
		l.NICEfficiency, l.NICLatency = p.pluginEfficiency, p.pluginLatency
	}
	return l
}
