package accept

import (
	"cmp"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// An area is a set of the things about a device that can fail independently of each other.
type area uint8

const (
	slotArea      area = 1 << iota // its PCIe link
	linkArea                       // a port and its cable, or a GPU's NVLinks
	pathArea                       // the way between NICs and GPUs: ACS, the IOMMU, peer memory
	chipArea                       // the device itself
	inventoryArea                  // how many devices of its class work, and at which rate
	workerArea                     // whether the worker can run

	trafficAreas = slotArea | linkArea | pathArea | chipArea
)

// A depth orders findings from causes to symptoms. One can explain only those that come after it.
type depth int

const (
	deviceEvent  depth = iota // the kernel has logged that a device failed
	deviceCheck               // a value that a device reports
	bridgeCheck               // one of a PCIe bridge, which may repeat that of the device below it
	countCheck                // a summary of a node's devices
	gpuTest                   // the memory of one GPU, with the host or a port
	deviceTest                // the other tests of single devices
	partnerTest               // a port with other nodes
	wholeTest                 // all devices of a node
	workerResult              // a launch failed
)

func (d depth) isTest() bool { return d >= gpuTest && d <= wholeTest }

// A scope is what the findings of one id are about.
type scope struct {
	depth depth
	class record.DeviceClass // of a finding that names no device; "": it is about none
	area  area
}

// scopeOf returns the scope of an id. A check that is not listed is about its device as a whole.
func scopeOf(id findingid.Entry) scope {
	const nics, gpus = record.NICs, record.GPUs
	switch id.ID {
	case findingid.GPUXid, findingid.GPUDriver, findingid.GPURecovery:
		return scope{deviceEvent, gpus, chipArea | linkArea | inventoryArea | workerArea}
	case findingid.KernelDeviceStuck, findingid.KernelDeviceTimeout:
		return scope{deviceEvent, nics, chipArea | linkArea | inventoryArea | workerArea}
	case findingid.PCIeLink, findingid.PCIeAER, findingid.KernelAER, findingid.KernelAERCorrected, findingid.KernelPCIeBandwidth,
		findingid.GPUPCIeReplays, findingid.PCIeShared:
		return scope{deviceCheck, "", slotArea}
	case findingid.PCIeACS, findingid.PCIeIOMMU, findingid.PCIeTransfers, findingid.GPUNICDistance, findingid.GPUDirect, findingid.NUMA:
		return scope{deviceCheck, nics, pathArea}
	case findingid.Memlock, findingid.MemlockRegister:
		return scope{deviceCheck, nics, pathArea | inventoryArea | workerArea}
	case findingid.RDMAPortState, findingid.RDMAPortRate, findingid.RDMAMTU, findingid.NetdevMTU, findingid.RDMAGID:
		return scope{deviceCheck, nics, linkArea | inventoryArea}
	case findingid.RDMACounters, findingid.RDMAPKey, findingid.RDMAGIDIndex, findingid.RDMAModule, findingid.KernelModule,
		findingid.KernelLink, findingid.KernelNoCable:
		return scope{deviceCheck, nics, linkArea}
	case findingid.GPUNVLink, findingid.GPUNVLinkErrors, findingid.GPUXGMI, findingid.GPUFabric:
		return scope{deviceCheck, gpus, linkArea | inventoryArea}
	case findingid.GPUProcesses:
		return scope{deviceCheck, gpus, slotArea | linkArea | chipArea}
	case findingid.GPUCount:
		return scope{countCheck, gpus, inventoryArea}
	case findingid.Hardware, findingid.NodesEqual, findingid.RDMAGIDEqual:
		return scope{countCheck, "", inventoryArea}
	case findingid.GPUCopy:
		return scope{gpuTest, gpus, slotArea | chipArea}
	case findingid.GPUPeerCopy:
		return scope{deviceTest, gpus, linkArea | chipArea}
	case findingid.GPUCompute, findingid.GPUCorruption:
		return scope{deviceTest, gpus, chipArea}
	case findingid.NICLoopback:
		return scope{deviceTest, nics, trafficAreas}
	case findingid.NodeSpeed:
		return scope{wholeTest, gpus, linkArea | chipArea}
	case findingid.Member, findingid.NodeAnswer, findingid.Launch:
		return scope{workerResult, "", workerArea}
	}
	switch {
	case id.Basis == findingid.Measured:
		return scope{wholeTest, nics, trafficAreas}
	case id.Kind == findingid.Node:
		return scope{deviceCheck, "", chipArea}
	}
	return scope{depth: deviceCheck}
}

// isTuning reports whether an id is about a setting or a placement, which may or may not cost bandwidth.
func isTuning(id string) bool {
	return slices.Contains([]string{findingid.NUMA, findingid.GPUNICDistance, findingid.PCIeShared, findingid.PCIeACS,
		findingid.PCIeIOMMU, findingid.PCIeTransfers}, id)
}

// A place is an area of a device, or of any device of a class.
type place struct {
	record.Device
	area area
}

func (p place) isSingle() bool { return p.Name != "" || p.PCI != "" }

// meets reports whether a fault in p can show in q.
func (p place) meets(q place) bool {
	common := p.area & q.area
	sameCard := p.PCI != "" && p.Card() == q.Card()
	switch {
	case common == 0:
		return false
	case common&workerArea != 0:
		return true
	case !p.isSingle() || !q.isSingle():
		return p.Class != "" && p.Class == q.Class
	case p.Name == "" || q.Name == "", sameCard && common&slotArea != 0: // the functions of a card share its slot
		return sameCard
	}
	return p.Name == q.Name && (p.Port == q.Port || p.Port == 0 || q.Port == 0)
}

// placeOf returns the place of a node's device. class is that of the device if the topology does not tell.
func (in *Input) placeOf(node string, d record.Device, class record.DeviceClass, a area) place {
	d = in.identify(node, d)
	d.Class = cmp.Or(d.Class, class)
	return place{d, a}
}

// locate sets the depth and the places of a problem that is a finding about one node.
func (in *Input) locate(p *problem, id findingid.Entry) {
	f, s := &p.finding, scopeOf(id)
	device := f.Device
	if f.Slot != nil && device == (record.Device{}) { // from a worker of an earlier release
		device.PCI = f.Slot.PCI
	}
	own := in.placeOf(f.Node, device, s.class, s.area)
	p.depth = s.depth
	switch {
	case s.depth == wholeTest && own.isSingle():
		p.depth = partnerTest
	case f.ID == findingid.Limit && own.Class == record.GPUs:
		own.area = linkArea | chipArea
	case f.ID == findingid.GPUDirect && own.isSingle(): // an attempt, which also fails on a port that is down
		p.depth, own.area = gpuTest, own.area|linkArea
	case f.ID == findingid.Hardware && own.isSingle():
		own.area |= linkArea
	case s.depth == deviceCheck && len(f.Related) > 0:
		p.depth = bridgeCheck
	}
	if p.depth.isTest() && own.Class == record.GPUs && own.area&linkArea != 0 && !in.hasNVLinks(f.Node) {
		own.area |= slotArea | pathArea // its GPUs reach each other over PCIe
	}
	p.places = []place{own}
	for _, d := range f.Related {
		other := in.placeOf(f.Node, d, record.GPUs, own.area)
		if f.ID == findingid.NICLoopback {
			other.area &^= linkArea // it does not use the GPU's NVLinks
		}
		p.places = append(p.places, other)
	}
	if f.ID == findingid.GPUNICDistance {
		p.places = append(p.places, in.portsOfGPU(f.Node, own)...)
	}
}

// portsOfGPU returns the ports that were tested with a GPU's memory, in the same area.
func (in *Input) portsOfGPU(node string, gpu place) (out []place) {
	x := in.index()
	for _, port := range x.ports[node] {
		if test := x.loopbacks[loopback{node, port, true}]; test != nil {
			if nic, gpus := devicesOf(test.result); len(gpus) > 0 && gpu.meets(in.placeOf(node, gpus[0], record.GPUs, gpu.area)) {
				out = append(out, in.placeOf(node, nic, record.NICs, gpu.area))
			}
		}
	}
	return out
}

// hasNVLinks reports whether a node's GPUs have links of their own. That is assumed if its GPUs are unknown.
func (in *Input) hasNVLinks(node string) bool {
	t := in.index().hardware[node]
	if t == nil || len(t.GPUs) == 0 || len(t.Bonds) > 0 {
		return true
	}
	return slices.ContainsFunc(t.GPUs, func(g record.GPU) bool { return len(g.NVLinks) > 0 })
}

// portPlaces returns the ports of a node that a culprit of the pair tests involves.
func (in *Input) portPlaces(node string, c *pairs.Culprit) (out []place) {
	if c.Down != "" {
		return []place{in.placeOf(node, record.PortDevice(c.Down), record.NICs, linkArea|inventoryArea)}
	}
	x := in.index()
	for rail, name := range x.ports[node] {
		if c.Rails != nil && !slices.Contains(c.Rails, rail) {
			continue
		}
		p := in.placeOf(node, record.PortDevice(name), record.NICs, trafficAreas)
		if x.loopbacks[loopback{node, name, inGPU(in.memory())}].outruns(c) { // a slow slot is then a second fault
			p.area &^= slotArea
			if in.hostGBps(c) < c.Want && c.GBps > pairs.FailedGBps {
				p.area &^= pathArea
			}
		}
		out = append(out, p)
	}
	if out == nil { // over TCP, or imported
		out = []place{{record.Device{Class: record.NICs}, trafficAreas}}
		if len(c.Rails) == 1 {
			out[0].Name = railName(c.Rails[0])
		}
	}
	return out
}
