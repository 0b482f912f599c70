package accept

import (
	"cmp"
	"slices"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A place is an area of a device, or of any device of a class.
type place struct {
	record.Device
	area findingid.Area
}

func (p place) isSingle() bool { return p.Name != "" || p.PCI != "" }

// meets reports whether a fault in p can show in q.
func (p place) meets(q place) bool {
	common := p.area & q.area
	sameCard := p.PCI != "" && p.Card() == q.Card()
	switch {
	case common == 0:
		return false
	case common&findingid.WorkerArea != 0:
		return true
	case !p.isSingle() || !q.isSingle():
		return p.Class != "" && p.Class == q.Class
	case p.Name == "" || q.Name == "", sameCard && common&findingid.SlotArea != 0: // the functions of a card share its slot
		return sameCard
	}
	return p.Name == q.Name && (p.Port == q.Port || p.Port == 0 || q.Port == 0)
}

// placeOf returns the place of a node's device. class is that of the device if the topology does not tell.
func (in *Input) placeOf(node string, d record.Device, class record.DeviceClass, a findingid.Area) place {
	d = in.identify(node, d)
	d.Class = cmp.Or(d.Class, class)
	return place{d, a}
}

// locate sets the depth and the places of a problem that is a finding about one node.
func (in *Input) locate(p *problem) {
	f, s := &p.finding, findingid.Of(p.finding.ID).Scope
	own := in.placeOf(f.Node, f.Device, classOf(s), s.Area)
	p.depth = s.Depth
	switch {
	case s.Depth == findingid.AtNode && own.isSingle():
		p.depth = findingid.AtPartner
	case (f.ID == findingid.Limit || f.ID == findingid.Soak) && own.Class == record.GPUs:
		own.area = findingid.LinkArea | findingid.ChipArea
	case f.ID == findingid.GPUDirect && own.isSingle(): // an attempt, which also fails on a port that is down
		p.depth, own.area = findingid.AtGPU, own.area|findingid.LinkArea
	case f.ID == findingid.Hardware && own.isSingle():
		own.area |= findingid.LinkArea
	case s.Depth == findingid.AtCheck && len(f.Related) > 0:
		p.depth = findingid.AtBridge
	}
	if p.depth.IsTest() && own.Class == record.GPUs && own.area&findingid.LinkArea != 0 && !in.hasNVLinks(f.Node) {
		own.area |= findingid.SlotArea | findingid.PathArea // its GPUs reach each other over PCIe
	}
	p.places = []place{own}
	for _, d := range f.Related {
		other := in.placeOf(f.Node, d, record.GPUs, own.area)
		if f.ID == findingid.NICLoopback {
			other.area &^= findingid.LinkArea // it does not use the GPU's NVLinks
		}
		p.places = append(p.places, other)
	}
	if f.ID == findingid.GPUNICDistance {
		p.places = append(p.places, in.portsOfGPU(f.Node, own)...)
	}
}

func classOf(s findingid.Scope) record.DeviceClass {
	return map[findingid.Class]record.DeviceClass{findingid.NICs: record.NICs, findingid.GPUs: record.GPUs}[s.Class]
}

// isTuning reports whether an id is about a setting or a placement, which may or may not cost bandwidth.
func isTuning(id string) bool { return findingid.Of(id).Nature.Tuning != "" }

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
		return []place{in.placeOf(node, record.PortDevice(c.Down), record.NICs, findingid.LinkArea|findingid.InventoryArea)}
	}
	x := in.index()
	for rail, name := range x.ports[node] {
		if c.Rails != nil && !slices.Contains(c.Rails, rail) {
			continue
		}
		p := in.placeOf(node, record.PortDevice(name), record.NICs, findingid.TrafficAreas)
		if in.pairLoopback(node, name).outruns(c) { // a slow slot is then a second fault
			p.area &^= findingid.SlotArea
			if !in.inHostMemory(c).isFastInHostMemory() && c.GBps > pairs.FailedGBps {
				p.area &^= findingid.PathArea
			}
		}
		out = append(out, p)
	}
	if out == nil { // over TCP, or imported
		out = []place{{record.Device{Class: record.NICs}, findingid.TrafficAreas}}
		if len(c.Rails) == 1 {
			out[0].Name = pairs.RailName(c.Rails[0])
		}
	}
	return out
}
