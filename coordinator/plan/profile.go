package plan

import (
	"cmp"
	"fmt"
	"strings"

	"busbw/coordinator/plan/ncclmodel"
	"busbw/coordinator/profile"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// profileDomains is the size of a profile's cluster, in NVLink domains, unless a request names the nodes.
const profileDomains = 64

// FromProfile describes a cluster of a profile's nodes on a non-blocking network.
func FromProfile(p *profile.Profile) (*Cluster, error) {
	if p.GPUs == nil {
		return nil, fmt.Errorf("%w: profile %s has no gpus; use the results that it was learned from with --like", ErrDescription, p.Name)
	}
	exact := func(v float64) Range { return Range{Low: v, High: v} }
	domainNodes := max(1, p.GPUs.DomainNodes)
	c := &Cluster{Name: p.Name, Nodes: 1, GPUs: p.GPUs.Count}
	c.NVLink.Domain = domainNodes * c.GPUs
	generation, _ := ncclmodel.GenerationOf(p.GPUs.Product)
	c.GPU = string(generation)
	switch {
	case p.GPUs.NVLinkGBps > 0:
		c.NVLink.GBps = exact(p.GPUs.NVLinkGBps)
	case generation == ncclmodel.PCIe && p.PCIe != nil:
		c.NVLink.GBps = exact(hardware.PCIeGbps(hardware.PCIeSpeed(p.PCIe.Gen), p.PCIe.Width) / 8)
	case generation != "":
		nvlink, _ := typicalRates(c.GPU)
		c.NVLink.GBps = exact(nvlink)
	}
	if n := p.NICs; n != nil {
		c.Nodes, c.NICs, c.NIC.GBps = profileDomains*domainNodes, portsOf(p), exact(n.Gbps/8)
		c.NIC.Fabric = cmp.Or(n.Fabric, fabricOf(n.Link))
	}
	if err := c.applyDefaults(); err != nil {
		return nil, fmt.Errorf("%w: profile %s: %w", ErrDescription, p.Name, err)
	}
	return c, nil
}

// fabricOf returns the fabric of a link layer: InfiniBand, Ethernet or EFA.
func fabricOf(link string) string {
	return strings.Replace(strings.ToLower(link), "ethernet", string(ncclmodel.RoCE), 1)
}

// WithNetwork returns a copy of the cluster with other ports.
func (c Cluster) WithNetwork(n record.Network) (*Cluster, error) {
	c.NICs, c.NIC.GBps = n.Ports, Range{Low: n.Gbps / 8, High: n.Gbps / 8}
	c.Name, c.NIC.Fabric = c.Name+" with "+c.network(), cmp.Or(fabricOf(n.Link), c.NIC.Fabric)
	return &c, c.checkConsistency()
}

// portsOf returns the ports of a node. A profile states the least number and the least rate that it accepts, but a
// node may need more of one of them: hgx-b300 takes 8 × 800 or 16 × 400 Gb/s. Its limits per rank show that.
func portsOf(p *profile.Profile) int {
	ports := p.NICs.Count
	for _, l := range p.Limits {
		if !l.PerRank || l.Scope != record.GlobalScope || l.Unit != "GB/s" {
			continue
		}
		for ports > 0 && ports <= maxPerNode && float64(ports)*p.NICs.Gbps/8 < l.AtLeast*float64(p.GPUs.Count) {
			ports *= 2
		}
	}
	return ports
}

// PredictorOf returns the predictions for nodes of a profile, of which a test may use only some GPUs, each with its share
// of the NICs. The result is not safe for concurrent use.
func PredictorOf(p *profile.Profile) profile.Predictor {
	known := map[profile.Shape]profile.Band{}
	return func(s profile.Shape) (profile.Band, bool) {
		band, seen := known[s]
		if !seen {
			band = predictBand(p, s)
			known[s] = band
		}
		return band, band != profile.Band{}
	}
}

// predictBand returns the zero band for what the model refuses.
func predictBand(p *profile.Profile, s profile.Shape) profile.Band {
	c, err := FromProfile(p)
	if err != nil || s.RanksPerNode > c.GPUs {
		return profile.Band{}
	}
	if s.NoRack {
		c.NVLink.Domain = c.GPUs
	}
	if bridged := c.GPU == string(ncclmodel.PCIe) && p.GPUs.NVLinks > 0; bridged && s.Nodes == 1 && s.RanksPerNode == 2 {
		rate := float64(p.GPUs.NVLinks) * cmp.Or(hardware.GPUOf(p.GPUs.Product).Family, hardware.Ampere).NVLink().GBps
		c.GPU, c.NVLink.GBps = "", Range{Low: rate, High: rate}
	}
	if c.checkNCCL(s.Op, s.Bytes, s.Nodes) != nil {
		return profile.Band{}
	}
	system := c.NCCLSystem()
	if s.NoSwitch {
		system = system.WithGPUs(profile.SwitchlessGPUs)
	}
	system.NoSwitch, system.NoNVLS = s.NoSwitch, s.NoNVLS
	system = system.WithGPUs(s.RanksPerNode)
	got := Prediction{Op: s.Op, Ranks: s.Nodes * s.RanksPerNode}
	got.Bytes = RoundSize(s.Op, s.Bytes, got.Ranks)
	times := system.Predict(s.Op, got.Bytes, s.Nodes)
	return profile.Band{Slow: got.busbw(times.High), Fast: got.busbw(times.Low)}
}
