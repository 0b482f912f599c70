// Package topo determines how the GPUs and NICs of a node are connected: by NVLink, through the PCI tree and across
// sockets. It also finds anomalies in a topology, and parses the output of nvidia-smi topo -m.
//
// It reads only an fs.FS and plain values, so it works equally on a copy of a machine's /sys.
package topo

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// Read builds the topology of a machine from its files and its GPUs.
func Read(name string, tree Tree, gpus []record.GPU, noGPUs string) record.Topology {
	root := tree.Root
	resolveLinkEnds(gpus)
	t := record.Topology{Node: name, GPUs: gpus, NoGPUs: noGPUs}
	if gpus == nil && noGPUs == "" {
		t.GPUs = []record.GPU{} // known to have none
	}
	devices := sliceutil.Map(gpus, func(g record.GPU) Device { return tree.Place(g.PCI) })
	m := ReadMachine(root, gpus, rdma.Devices)
	t.Hidden = m.Hidden
	t.NICs, t.Virtual, t.NoNICs = readNICs(root, m)
	for i, n := range t.NICs {
		devices = append(devices, tree.Place(n.PCI))
		setLink(&t.NICs[i], ReadDevice(root, PhysicalFunction(root, n.PCI)).Now)
	}
	t.Bonds = findBonds(gpus)
	t.Paths = buildMatrix(devices, t.Bonds)
	t.Shared = findSharedBridges(devices, deviceNames(t), func(bridge string) Link { return ReadDevice(root, bridge).Now })
	pairAndJudge(&t, root)
	return t
}

// pairAndJudge gives each GPU its NICs, and finds the anomalies.
func pairAndJudge(t *record.Topology, root fs.FS) {
	t.Use = assignNICs(*t)
	judged := *t
	if IsLoneGuestGPU(root, t.GPUs) {
		judged.GPUs = []record.GPU{t.GPUs[0]}
		judged.GPUs[0].NVLinks = nil
	}
	t.Odd = findAnomalies(judged)
}

// setLink records what is known of a NIC's PCIe link.
func setLink(n *record.NIC, l Link) {
	if l.Lanes > 0 {
		n.PCIeWidth = new(l.Lanes)
	}
	if l.Gen() > 0 {
		n.PCIeGen = new(l.Gen())
	}
}

// resolveLinkEnds classifies the remote ends of active NVLinks that the driver could not identify. A virtual
// machine may hide the NVSwitches, and NCCL then assumes a switch (src/graph/xml.cc). So does this function, unless
// the remote end is a GPU of this node or the model uses bridges.
func resolveLinkEnds(gpus []record.GPU) {
	for _, g := range gpus {
		for i := range g.NVLinks {
			l := &g.NVLinks[i]
			if l.RemoteKind != "" || l.Up == nil || !*l.Up || hardware.GPUOf(g.Name).IsCard() {
				continue
			}
			l.RemoteKind = record.ToSwitch
			if slices.ContainsFunc(gpus, func(o record.GPU) bool { return o.PCI != "" && o.PCI == l.RemotePCI }) {
				l.RemoteKind = record.ToGPU
			}
		}
	}
}

// deviceNames returns the labels of the matrix's rows.
func deviceNames(t record.Topology) (out []string) {
	for i := range t.GPUs {
		out = append(out, fmt.Sprintf("GPU%d", i))
	}
	for _, n := range t.NICs {
		out = append(out, n.Name)
	}
	return out
}

// maxNICs is a sanity limit. Idle virtual functions do not count.
const maxNICs = 1024

// readNICs returns the RDMA devices or, if there are none, the network interfaces on the PCI bus. Spare virtual
// functions without an active port are only counted.
func readNICs(root fs.FS, m Machine) (out []record.NIC, virtual int, why string) {
	out = []record.NIC{}
	if m.HCAErr != nil {
		why = m.HCAErr.Error()
	}
	for _, h := range m.HCAs {
		if h.Representors {
			continue
		}
		spare := m.IsSpare(h)
		if spare && !slices.ContainsFunc(h.Ports, func(p rdma.Port) bool { return p.State == rdma.PortActive }) {
			virtual++
			continue
		}
		n := record.NIC{Name: h.Name, RDMA: true, PCI: h.PCI, GUID: h.NodeGUID, NUMA: h.NUMA, Switches: h.Switches, Spare: spare}
		setPorts(&n, h)
		n.Netdev = readNetdevs(root, h.PCI)
		n.CPUs = ReadDevice(root, h.PCI).CPUs
		out = append(out, n)
	}
	if len(out) == 0 {
		out = readInterfaces(root)
	}
	slices.SortStableFunc(out, func(a, b record.NIC) int { return textfmt.CompareNatural(a.Name, b.Name) })
	if len(out) > maxNICs {
		return []record.NIC{}, virtual, fmt.Sprintf("%d NICs; expected at most %d", len(out), maxNICs)
	}
	return out, virtual, why
}

// setPorts records the state and rate of a device's ports.
func setPorts(n *record.NIC, h rdma.HCA) {
	n.Up, n.Gbps, n.Links = nil, nil, nil
	for _, p := range h.Ports {
		up := p.State == rdma.PortActive
		if n.Up == nil || up {
			n.Up, n.Layer = &up, p.LinkLayer
		}
	}
	if gbps := h.LineGbps(); gbps > 0 {
		n.Gbps, n.AdapterGbps = &gbps, h.AdapterGbps()
	}
	if links := h.Links(); len(links) > 1 {
		n.Links = links
	}
}

func readNetdevs(root fs.FS, address string) []string {
	es, _ := fs.ReadDir(root, path.Join(pciDevices, address, "net"))
	return sliceutil.Map(es, fs.DirEntry.Name)
}

// readInterfaces returns the interfaces in /sys/class/net that have a PCI device.
func readInterfaces(root fs.FS) []record.NIC {
	out := []record.NIC{}
	es, _ := fs.ReadDir(root, "sys/class/net")
	for _, e := range es {
		dir := path.Join("sys/class/net", e.Name())
		to, err := fs.ReadLink(root, dir) // ../../devices/pci0000:00/0000:00:03.0/virtio0/net/eth0
		if err != nil || strings.Contains(to, "/usb") {
			continue
		}
		parts := slices.DeleteFunc(treePath(to), func(s string) bool { return !addressPattern.MatchString(s) })
		if len(parts) == 0 {
			continue
		}
		d := ReadDevice(root, parts[len(parts)-1])
		if IsVirtualFunction(root, d.Address) {
			continue
		}
		n := record.NIC{Name: e.Name(), PCI: d.Address, NUMA: d.NUMA, CPUs: d.CPUs, Layer: naming.Ethernet, Netdev: []string{e.Name()}}
		if s := rdma.ReadAttr(root, dir, "operstate"); s != "" {
			up := s == "up"
			n.Up = &up
		}
		if mb, err := strconv.ParseFloat(rdma.ReadAttr(root, dir, "speed"), 64); err == nil && mb > 0 {
			mb /= 1000
			n.Gbps = &mb
		}
		out = append(out, n)
	}
	return out
}
