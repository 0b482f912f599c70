package simcluster

import (
	"math/rand/v2"
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A Background is the warnings that the checks give on healthy nodes. None of them slows anything.
type Background []record.Finding

// A condition is something that healthy nodes have, and the warning about it.
type condition struct {
	id, got string
	on      target
	slot    record.Slot
}

// A target is what a condition is about.
type target int

const (
	wholeNode target = iota
	onePort
	oneNIC // without a port, as the checks of PCIe name it
	oneGPU
	rootPort    // above a GPU and its NIC
	storagePort // which no test uses
	allNodes    // a difference between them
)

// conditions follows the checks in worker/check and the machines in public reports.
func conditions() []condition {
	return []condition{
		{id: findingid.Governor, got: "powersave on 224 CPUs"},
		{id: findingid.ClockSource, got: "hpet"},
		{id: findingid.HostName, got: "127.0.1.1 (loopback)"},
		{id: findingid.Memlock, got: "64 GiB"},
		{id: findingid.NCCLConf, got: "NCCL_DEBUG=INFO"},
		{id: findingid.PCIeIOMMU, got: "translates addresses"},
		{id: findingid.CPUQuota, got: "12 CPUs"},
		{id: findingid.KernelHung, got: "a hung task, 9 days ago"},
		{id: findingid.RDMACounters, got: "link_downed 6", on: onePort},
		{id: findingid.KernelLink, got: "link down, 9 days ago", on: onePort},
		{id: findingid.NUMA, got: "NUMA node 1, 20 of 64 interrupts served there", on: oneNIC},
		{id: findingid.PCIeTransfers, got: "relaxed ordering off", on: oneNIC},
		{id: findingid.KernelAERCorrected, got: "3 corrected errors", on: oneNIC},
		{id: findingid.PCIeLink, got: "2.5 GT/s x16 while idle", on: oneGPU, slot: record.Slot{GTs: 2.5, Lanes: 16}},
		{id: findingid.GPUPersistence, got: "off", on: oneGPU},
		{id: findingid.GPUNVLinkErrors, got: "12 old replays", on: oneGPU},
		{id: findingid.GPUXid, got: "Xid 119, 9 days ago", on: oneGPU},
		{id: findingid.GPUNICDistance, got: "NODE", on: oneGPU},
		{id: findingid.PCIeACS, got: "ReqRedir+ on a root port", on: rootPort},
		{id: findingid.RDMAPortState, got: "DOWN, Disabled: no carrier", on: storagePort},
		{id: findingid.KernelNoCable, got: "no cable", on: storagePort},
		{id: findingid.NodesEqual, got: "two versions of the BIOS", on: allNodes},
	}
}

// AddBackground gives the cluster up to five conditions, each on one node, on some or on all, and returns their warnings.
// On nodes with GPUs, it also gives the loopback in host memory its real spread.
// It leaves out the port and the GPU of a rail for which isFaulty holds: a warning about the faulty part is evidence.
func (c *Cluster) AddBackground(seed uint64, isFaulty func(Port) bool) (b Background) {
	r, all := rand.New(rand.NewPCG(seed, 8)), conditions()
	for _, i := range r.Perm(len(all))[:1+r.IntN(5)] {
		is := all[i]
		nodes := drawNodes(r, c.Nodes, []int{1, 1 + r.IntN(c.Nodes), c.Nodes}[r.IntN(3)])
		rails := drawNodes(r, c.Ranks, []int{1, c.Ranks}[r.IntN(2)])
		switch is.on {
		case allNodes:
			b = append(b, is.warning("", 0))
		case wholeNode, storagePort:
			for _, node := range nodes {
				b = append(b, is.warning(Host(node), 0))
			}
		default:
			for _, node := range nodes {
				for _, rail := range rails {
					if !isFaulty(Port{node, rail}) && (is.on != oneGPU || c.GPUs != nil) {
						b = append(b, is.warning(Host(node), rail))
					}
				}
			}
		}
	}
	c.background = b
	c.spreadHostLoopback(seed, isFaulty)
	return b
}

// Levels are the two bandwidths of healthy pairs on NCCL: within a switch, and between two. In the zero value they are equal.
type Levels struct {
	NodesPerSwitch int     // the last switch has the rest, which may be a single node
	Loss           float64 // the fraction of their bandwidth that pairs lose between switches
	HalfRanks      []int   // the local ranks that reach only half, as GPUs do that are far from their port
}

// DrawLevels returns levels that are 5 to 17 % apart, as in the pair tables of github.com/xxrjun/nccl-tests-cluster.
func DrawLevels(seed uint64, nodes int) Levels {
	r := rand.New(rand.NewPCG(seed, 21))
	return Levels{NodesPerSwitch: 1 + r.IntN(nodes), Loss: 0.05 + 0.12*r.Float64()}
}

// levelOf returns the fraction of LineRate that a healthy group of ranks reaches in the current case.
func (s *session) levelOf(group []int) float64 {
	l, isNCCLPair := s.cluster.Levels, s.current.NCCL != nil && s.current.Scope == record.PairScope
	if isNCCLPair && slices.Contains(l.HalfRanks, group[0]%s.cluster.Ranks) {
		return 0.5
	}
	if l.Loss == 0 || !isNCCLPair || s.portOf(group[0]).Node/l.NodesPerSwitch == s.portOf(group[1]).Node/l.NodesPerSwitch {
		return 1
	}
	return 1 - l.Loss
}

// of returns the warnings of a node, or with "" those about all nodes.
func (b Background) of(host string) []record.Finding {
	return slices.DeleteFunc(slices.Clone(b), func(f record.Finding) bool { return f.Node != host })
}

// addUnusedPort adds an uncabled InfiniBand port to the topology of a node whose background has one.
func (b Background) addUnusedPort(t record.Topology) record.Topology {
	if slices.ContainsFunc(b.of(t.Node), func(f record.Finding) bool { return f.Device == unusedPort() }) {
		t.NICs = append(slices.Clip(t.NICs), record.NIC{Name: unusedPort().Name, PCI: unusedPort().PCI, RDMA: true, Up: new(false),
			Layer: "InfiniBand", Role: record.RoleOther})
	}
	return t
}

func unusedPort() record.Device { return record.Device{Name: "mlx5_9", Port: 1, PCI: "0000:e1:00.0"} }

func (c condition) warning(host string, rail int) record.Finding {
	f := record.Finding{ID: c.id, Verdict: record.Warn, Node: host, Subject: c.id, Got: c.got, Remedy: "the remedy of " + c.id}
	switch c.on {
	case onePort:
		f.Device = NIC(rail)
	case oneNIC:
		f.Device = record.Device{Name: NIC(rail).Name, PCI: NIC(rail).PCI}
	case oneGPU:
		f.Device = GPU(rail)
	case rootPort:
		f.Device, f.Related = record.Device{PCI: NIC(rail).PCI[:6] + "0:01.0"}, []record.Device{NIC(rail), GPU(rail)}
	case storagePort:
		f.Device, f.State = unusedPort(), record.PortDown
	}
	if f.Device != (record.Device{}) {
		f.Subject = f.Device.String() + " " + f.Device.PCI
	}
	if c.slot.Lanes > 0 {
		f.Slot = &record.Slot{GTs: c.slot.GTs, Lanes: c.slot.Lanes, PCI: f.Device.PCI}
	}
	return f
}

// Has reports whether a remedy is that of one of the background's warnings.
func (b Background) Has(remedy string) bool {
	return slices.ContainsFunc(b, func(f record.Finding) bool { return f.Remedy == remedy })
}
