package ncclmodel

// parameters holds the constants that are fitted to published measurements.
type parameters struct {
	// Latencies in µs.
	ampere, hopper, blackwell   fixedCosts
	p2pOverhead                 float64 // of a group of sends and receives, besides that of a collective
	rampUp                      float64 // until a ring within a domain, or a send, has its full rate
	verbsLatency, pluginLatency float64
	// As shares of a network hop: the least time of a ring's step between nodes, and the time of one send.
	ringStep, peerCost float64
	// The shares of the link rates that a ring reaches.
	nvlinkEfficiency, verbsEfficiency, pluginEfficiency float64
	// Relative to a ring.
	nvlsEfficiency, p2pEfficiency float64

	hostRate    float64 // in PCIe slots: what all GPUs of a node share if they lack peer access
	rackLoss    float64 // extra NVLink time per doubling of a domain beyond 8 GPUs
	treeChunk   float64 // bytes in flight per channel and hop
	nvlsChunk   float64 // bytes in flight per GPU and level
	linkOverlap float64 // exponent with which the times of NVLink and the network overlap
	stepOverlap float64 // exponent with which latency and transfer overlap in Ring/Simple
}

// fixedCosts holds the µs of a collective without data, and of a hop between GPUs.
type fixedCosts struct{ overhead, hop float64 }

// costs returns the fixed costs of a generation. One without tables of its own gets the mean, and known is false.
func (p *parameters) costs(g Generation) (c fixedCosts, known bool) {
	switch g {
	case Ampere:
		return p.ampere, true
	case Hopper:
		return p.hopper, true
	case Blackwell:
		return p.blackwell, true
	}
	a, h, b := p.ampere, p.hopper, p.blackwell
	return fixedCosts{(a.overhead + h.overhead + b.overhead) / 3, (a.hop + h.hop + b.hop) / 3}, false
}

// fitted returns the fit to all of testdata/published.txt. TestAccuracy repeats it.
func fitted() parameters {
	return parameters{
		ampere:           fixedCosts{9.45, 1.33},
		hopper:           fixedCosts{5.31, 0.754},
		blackwell:        fixedCosts{8.73, 1.22},
		p2pOverhead:      2.54,
		rampUp:           67.7,
		hostRate:         1.29,
		verbsLatency:     10.7,
		pluginLatency:    34.8,
		ringStep:         0.266,
		peerCost:         0.317,
		nvlinkEfficiency: 0.773,
		verbsEfficiency:  0.99,
		pluginEfficiency: 0.912,
		nvlsEfficiency:   0.909,
		p2pEfficiency:    0.916,
		rackLoss:         0.0412,
		treeChunk:        1.34e6,
		nvlsChunk:        3.61e6,
		linkOverlap:      4.55,
		stepOverlap:      1.12,
	}
}

func (p *parameters) links(g Generation, f Fabric) Links {
	c, _ := p.costs(g)
	l := Links{
		NVLinkEfficiency: p.nvlinkEfficiency, NICEfficiency: p.verbsEfficiency,
		NVLinkLatency: c.hop, NICLatency: p.verbsLatency, Overhead: c.overhead,
	}
	if f.usesPlugin() {
		l.NICEfficiency, l.NICLatency = p.pluginEfficiency, p.pluginLatency
	}
	return l
}
