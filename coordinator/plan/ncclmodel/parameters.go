package ncclmodel

// parameters holds the constants that are fitted to published measurements. docs/plan-accuracy.md explains each.
type parameters struct {
	overhead         float64 // µs
	nvlinkLatency    float64 // µs
	verbsLatency     float64 // µs
	pluginLatency    float64 // µs
	ringStep         float64 // the least time of a ring's step between nodes, as a share of a network hop
	peerCost         float64 // the time of each send over the network, as a share of a network hop
	nvlinkEfficiency float64
	verbsEfficiency  float64
	pluginEfficiency float64
	nvlsEfficiency   float64 // these three are relative to a ring
	treeEfficiency   float64
	p2pEfficiency    float64
	treeChunk        float64 // bytes in flight per channel and hop
	nvlsChunk        float64 // bytes in flight per GPU and level
	linkOverlap      float64 // exponent with which the times of NVLink and the network overlap
	stepOverlap      float64 // exponent with which latency and transfer overlap, in rings and P2P
}

// fitted returns the fit to all of testdata/published.txt. TestFittedValues prints it.
func fitted() parameters {
	return parameters{
		overhead: 6.6, nvlinkLatency: 0.6, verbsLatency: 7, pluginLatency: 14, ringStep: 0.3, peerCost: 0.5,
		nvlinkEfficiency: 0.8, verbsEfficiency: 0.96, pluginEfficiency: 0.93, nvlsEfficiency: 0.9, treeEfficiency: 0.92,
		p2pEfficiency: 0.92, treeChunk: 131072, nvlsChunk: 3e6, linkOverlap: 6, stepOverlap: 1.2,
	}
}

func (p parameters) links(f Fabric) Links {
	l := Links{
		NVLinkEfficiency: p.nvlinkEfficiency, NICEfficiency: p.verbsEfficiency,
		NVLinkLatency: p.nvlinkLatency, NICLatency: p.verbsLatency, Overhead: p.overhead,
	}
	if f.usesPlugin() {
		l.NICEfficiency, l.NICLatency = p.pluginEfficiency, p.pluginLatency
	}
	return l
}
