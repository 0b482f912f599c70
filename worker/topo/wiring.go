package topo

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// Wiring knows the slots and cables of a machine's ports.
type Wiring struct {
	root          fs.FS
	isGuest       bool       // the PCIe links are invented
	hasDataDirect bool       // the data of GPUs does not pass the NICs' own links
	gpuBridges    [][]string // of each GPU
	ports         []cableEnd
}

// cableEnd holds what identifies the cable of an RDMA port. What is unknown is zero.
type cableEnd struct {
	name, bond string
	function   string // PCI address of the physical function
	port       int
	gid, image string // on InfiniBand: the first GID, which holds the port's GUID; the adapter's GUID
	lid        uint16
}

// ReadWiring reads a machine. What cannot be read narrows no rate.
func ReadWiring(root fs.FS) *Wiring {
	w := &Wiring{root: root, isGuest: IsGuest(root)}
	addresses, _ := Addresses(root)
	for _, address := range addresses {
		switch d := readIdentity(root, address); {
		case d.IsGPU():
			w.gpuBridges = append(w.gpuBridges, d.Bridges())
		case d.IsDataDirect():
			w.hasDataDirect = true
		}
	}
	hcas, _ := rdma.Devices(root)
	for h, p := range rdma.AllPorts(hcas) {
		end := cableEnd{name: rdma.Rail{HCA: h, Port: p}.String(), bond: p.Bond.Name, function: cmp.Or(h.Physical, h.PCI), port: p.Num}
		if p.LinkLayer == naming.InfiniBand {
			dir := path.Join("sys/class/infiniband", h.Name)
			end.gid = assignedGUID(rdma.ReadAttr(root, dir, path.Join("ports", strconv.Itoa(p.Num), "gids/0")))
			end.image, end.lid = assignedGUID(rdma.ReadAttr(root, dir, "sys_image_guid")), p.LID
		}
		w.ports = append(w.ports, end)
	}
	return w
}

// assignedGUID returns a GUID or GID, or "" if its GUID is zero, as that of a virtual function may be.
func assignedGUID(text string) string {
	if strings.HasSuffix(text, "0000:0000:0000:0000") {
		return ""
	}
	return text
}

// sharesCable recognizes the virtual functions of a port or bond, and an adapter with two PCIe links (Socket Direct). A LID alone
// proves nothing, because the ports may be in different subnets.
func (a cableEnd) sharesCable(b cableEnd) bool {
	same := func(x, y string) bool { return x != "" && x == y }
	isSocketDirect := same(a.image, b.image) && a.lid != 0 && a.lid == b.lid && path.Ext(a.function) == path.Ext(b.function)
	isSameAdapter := same(a.function, b.function) || same(a.gid, b.gid) || isSocketDirect
	return same(a.bond, b.bond) || isSameAdapter && a.port == b.port
}

// OfPort returns the wiring of an RDMA port, such as "mlx5_0:1".
func (w *Wiring) OfPort(name string) record.Wiring {
	at := slices.IndexFunc(w.ports, func(end cableEnd) bool { return end.name == name })
	if at < 0 {
		return record.Wiring{}
	}
	wiring := w.slotOf(w.ports[at].function)
	wiring.HostLink, wiring.HostGBps = w.hostLinkOf(w.ports[at].function)
	if first := slices.IndexFunc(w.ports[:at], w.ports[at].sharesCable); first >= 0 {
		wiring.Cable = w.ports[first].name
	}
	return wiring
}

// OfInterface returns the wiring of a network interface. That of a bond or a VLAN is unknown.
func (w *Wiring) OfInterface(name string) record.Wiring {
	to, _ := fs.ReadLink(w.root, path.Join("sys/class/net", name, "device")) // a virtual interface has none
	return w.slotOf(PhysicalFunction(w.root, path.Base(to)))
}

// hostLinkOf returns the narrowest link between a NIC and the CPU, and the data for which it is built.
func (w *Wiring) hostLinkOf(address string) (name string, gbps float64) {
	nic := ReadDevice(w.root, address)
	bridge, raw := narrowestLink(w.root, nic, nic.Bridges())
	if w.isGuest || raw == 0 {
		return "", 0
	}
	return cmp.Or(bridge, record.Device{PCI: address}.Card()), raw * hardware.PCIeEfficiency
}

// slotOf returns what the links above a NIC are built for. Those above a switch that it shares with a GPU do not count, because
// GPUDirect does not use them; nor does the GPU's own link.
func (w *Wiring) slotOf(address string) record.Wiring {
	if w.isGuest || w.hasDataDirect {
		return record.Wiring{}
	}
	nic := ReadDevice(w.root, address)
	own := nic.Bridges()
	for _, ofGPU := range w.gpuBridges {
		if above, _ := judge.BridgesBetween(nic.Bridges(), ofGPU); len(above) < len(own) {
			own = above
		}
	}
	gbps := builtGBps(w.root, nic, own) * hardware.PCIeEfficiency
	if gbps == 0 {
		return record.Wiring{}
	}
	return record.Wiring{Card: record.Device{PCI: address}.Card(), SlotGBps: gbps}
}
