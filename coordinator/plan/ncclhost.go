package plan

import "slices"

// Without NVLink, hosts with the same slots differ severalfold, so the model has a wide margin for an unknown one.

// measuredHost reports whether the results show what the host gives a job on so many nodes. All its GPUs must have run at once,
// because they may share its rate. If the job crosses the network, a result must too: the NIC's traffic may share that rate as well.
func (f *ncclFit) measuredHost(nodes int) bool {
	needsNIC := f.system.Domains(nodes) > 1
	return !f.hasOtherHost && slices.ContainsFunc(f.points, func(p ncclPoint) bool {
		return p.Bytes >= minRateBytes && p.Ranks == p.Nodes*f.system.GPUs && (!needsNIC || f.domainsOf(&p) > 1)
	})
}

// hasHostOf reports whether two designs have the same GPUs, connected in the same way.
func (m *Machine) hasHostOf(other *Cluster) bool {
	return m.GPU == other.GPU && m.GPUs == other.GPUs && m.NVLink.GBps == other.NVLink.GBps && m.PeerAccess == other.PeerAccess
}
