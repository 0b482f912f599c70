package profile

import (
	"fmt"
	"slices"

	"busbw/reports/hardware/findingid"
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

// candidates returns the NICs of a node that may count as the profile's ports.
func (n *NICs) candidates(t record.Topology) (nics []record.NIC) {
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

// dataInterfaces returns the interface that carries each node's data, given its name by node. It returns nil if a node has
// RDMA devices, or if a rate is unknown.
func dataInterfaces(nodes []record.Topology, names map[string]string) (all []record.NIC) {
	for _, t := range nodes {
		i := slices.IndexFunc(t.NICs, func(x record.NIC) bool { return x.Name == names[t.Node] })
		if !hasOnlyInterfaces(t) || i < 0 || t.NICs[i].Gbps == nil {
			return nil
		}
		all = append(all, t.NICs[i])
	}
	return all
}

// InterfaceGbps returns the rate that the pairs of nodes without RDMA devices can reach: the one that the profile, which may be
// nil, states, or else that of the fastest data interface. So a link that has trained down sets no standard. It returns 0 for
// other nodes.
func (p *Profile) InterfaceGbps(nodes []record.Topology, names map[string]string) (gbps float64) {
	for _, x := range dataInterfaces(nodes, names) {
		if p.CountsInterfaces() {
			return p.NICs.Gbps
		}
		gbps = max(gbps, *x.Gbps)
	}
	return gbps
}

// SlowInterfaces warns of each data interface that is slower than another node's, unless the profile states a rate.
func (p *Profile) SlowInterfaces(nodes []record.Topology, names map[string]string) (out []record.Finding) {
	fastest := p.InterfaceGbps(nodes, names)
	for i, x := range dataInterfaces(nodes, names) {
		if *x.Gbps < fastest && !p.CountsInterfaces() {
			out = append(out, record.Finding{ID: findingid.Hardware, Verdict: record.Warn, Node: nodes[i].Node, Subject: "interface " + x.Name,
				Got: fmt.Sprintf("%g Gb/s", *x.Gbps), Want: fmt.Sprintf("the %g Gb/s of the fastest node", fastest),
				Remedy: fmt.Sprintf("%s; if it is built that way, add --network 1x%g", InterfaceRemedy, *x.Gbps)})
		}
	}
	return out
}

// InterfaceRemedy is the remedy for a network interface that is too slow.
const InterfaceRemedy = "check the cable, and the speed of both ends of the link (ethtool)"
