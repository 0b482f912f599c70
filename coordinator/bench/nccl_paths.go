package bench

import (
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// compareNCCLPaths records the nodes on which NCCL took a slower path than on others, or than their driver offers.
func (b *Bench) compareNCCLPaths(res *record.Result, replies []launch.PortsReply) {
	hosts, networks := map[string]ncclpath.Host{}, ncclpath.HostNetworks{}
	for i, r := range replies {
		hosts[b.Nodes[i].Host] = ncclpath.HostOf(r.Effective)
		for c := range ncclpath.ParseChannels(r.Effective[record.NCCLTransports]) {
			if c.Device != ncclpath.NoDevice {
				networks.Add(b.Nodes[i].Host, c.Network)
			}
		}
		if ncclpath.Of(r.Effective).SharedMemory && b.opened[i].GPUs.AllPeers {
			res.Effective = mergeEffective(res.Effective, map[string]string{record.UnusedPeerAccess: "offered by the driver"})
		}
	}
	res.Effective = mergeEffective(res.Effective, ncclpath.Differences(hosts))
	res.Effective = mergeEffective(res.Effective, networks.Differences())
}
