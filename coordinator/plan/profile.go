package plan

import (
	"fmt"
	"math"
	"strings"

	"busbw/coordinator/accept"
	"busbw/coordinator/plan/ncclmodel"
)

// profileDomains is the size of a profile's cluster, in NVLink domains, unless a request names the nodes.
const profileDomains = 64

// FromProfile describes a cluster of a profile's nodes on a non-blocking network.
func FromProfile(p *accept.Profile) (*Cluster, error) {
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
		c.NVLink.GBps = exact(pcieGBps(p.PCIe))
	case generation != "":
		nvlink, _ := typicalRates(c.GPU)
		c.NVLink.GBps = exact(nvlink)
	}
	if n := p.NICs; n != nil {
		c.Nodes, c.NICs, c.NIC.GBps = profileDomains*domainNodes, n.Count, exact(n.Gbps/8)
		switch {
		case strings.Contains(p.Name, string(ncclmodel.EFA)): // its ports have no link layer that a profile could name
			c.NIC.Fabric = string(ncclmodel.EFA)
		case strings.EqualFold(n.Link, "InfiniBand"):
			c.NIC.Fabric = string(ncclmodel.InfiniBand)
		case strings.EqualFold(n.Link, "Ethernet"):
			c.NIC.Fabric = string(ncclmodel.RoCE)
		}
	}
	if err := c.applyDefaults(); err != nil {
		return nil, fmt.Errorf("%w: profile %s: %w", ErrDescription, p.Name, err)
	}
	return c, nil
}

// pcieGBps returns the rate of a slot per direction. A lane of generation 3 has 8 GT/s with 128b/130b encoding, and
// each generation doubles that.
func pcieGBps(slot *accept.PCIe) float64 {
	return math.Ldexp(128.0/130, slot.Gen-3) * float64(slot.Width)
}
