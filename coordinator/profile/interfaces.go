package profile

import (
	"slices"

	"busbw/reports/record"
)

// tcpFabric is the NICs.Fabric of nodes without RDMA devices. Their network interfaces count as ports.
const tcpFabric = "tcp"

// CountsInterfaces reports whether the ports of the profile, which may be nil, are network interfaces.
func (p *Profile) CountsInterfaces() bool {
	return p != nil && p.NICs != nil && p.NICs.Fabric == tcpFabric
}

// hasOnlyInterfaces reports whether a node is known to have no RDMA device, not even a hidden one.
func hasOnlyInterfaces(t record.Topology) bool {
	isRDMA := func(x record.NIC) bool { return x.RDMA }
	return t.NoNICs == "" && !slices.ContainsFunc(t.NICs, isRDMA) && record.CountHidden(t.Hidden, record.NICs) == 0
}

// dataNICs returns the NICs of a node that may count as the profile's ports.
func (n *NICs) dataNICs(t record.Topology) (nics []record.NIC) {
	for _, x := range t.NICs {
		if n.Fabric == tcpFabric && !x.RDMA {
			x.Role = record.RoleData
		}
		if x.CarriesData() && x.Role != record.RoleStandIn {
			nics = append(nics, x)
		}
	}
	return nics
}

// InterfaceGbps returns the rate that the pairs of nodes without RDMA devices can reach: the one that the profile, which may be
// nil, states, or else that of the fastest interface. So a link that has trained down sets no standard. It returns 0 for other
// nodes, and if a rate is unknown. dataInterface names the interface that carries a node's data.
func (p *Profile) InterfaceGbps(nodes []record.Topology, dataInterface map[string]string) (gbps float64) {
	for _, t := range nodes {
		i := slices.IndexFunc(t.NICs, func(x record.NIC) bool { return x.Name == dataInterface[t.Node] })
		if !hasOnlyInterfaces(t) || i < 0 || t.NICs[i].Gbps == nil {
			return 0
		}
		gbps = max(gbps, *t.NICs[i].Gbps)
	}
	if p.CountsInterfaces() {
		return p.NICs.Gbps
	}
	return gbps
}
