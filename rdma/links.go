package rdma

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
)

// This file decides which physical links a port or a device stands for, and thus its rate.

// Bond is a bonded interface whose members appear as one RDMA port (RoCE LAG), or the uplinks of a NIC's embedded switch.
type Bond struct {
	Name     string
	Failover bool // active-backup: one member carries the traffic
	Uplinks  bool // of an embedded switch. The NIC spreads even one queue pair over them, so they act as one link
	Members  []Member
}

// Member is a link of a bond (Linux, Documentation/networking/bonding.rst).
type Member struct {
	Name   string
	Up     bool
	Backup bool    // it stands by or, with LACP, is not in the active aggregator
	Gbps   float64 // 0 if unknown
}

// Links returns the rate in Gb/s of each link that carries the port's traffic. A bond's own rate is not used, because
// some drivers report that of one member and others the sum.
func (p Port) Links() (gbps []float64) {
	for _, m := range p.Bond.Members {
		if m.Up && !m.Backup {
			gbps = append(gbps, m.Gbps)
		}
	}
	if len(gbps) == 0 || slices.Contains(gbps, 0) {
		return []float64{p.Gbps}
	}
	if p.Bond.Uplinks {
		return []float64{sliceutil.Sum(gbps)}
	}
	return gbps
}

// LineGbps returns the total rate of the port's links, or 0 if it is unknown.
func (p Port) LineGbps() float64 { return sliceutil.Sum(p.Links()) }

// Links returns the rate in Gb/s of each link of the device's active ports.
func (h HCA) Links() (gbps []float64) {
	for _, p := range h.Ports {
		if p.State == PortActive {
			gbps = append(gbps, p.Links()...)
		}
	}
	return gbps
}

// LineGbps returns the total rate of the device's active ports.
func (h HCA) LineGbps() float64 { return sliceutil.Sum(h.Links()) }

// AdapterGbps returns the total rate of the adapter's planes, or 0 if it has none.
func (h HCA) AdapterGbps() float64 { return sliceutil.Sum(h.Planes) }

// minPlaneFunctions tells an adapter with a PCI function for each plane from an ordinary one with two ports, each of
// which must reach an expected rate alone.
const minPlaneFunctions = 4

// findPlanes sets HCA.Planes. Planes are the Ethernet ports of the physical functions of one adapter, or in switchdev mode those of
// a virtual function of each. The driver presents the planes of InfiniBand as one port.
func findPlanes(root fs.FS, hcas []HCA) {
	adapters := map[string][]int{}
	for i, h := range hcas {
		_, err := fs.Stat(root, path.Join(sysfsDevices, h.Name, "device/physfn"))
		hasOwnCable := err != nil || h.EmbeddedSwitch != "" && !slices.ContainsFunc(hcas, h.YieldsTo)
		if hasOwnCable && h.PCI != "" && len(h.Ports) == 1 && h.Ports[0].LinkLayer == naming.Ethernet {
			adapter := adapterOf(cmp.Or(h.Physical, h.PCI))
			adapters[adapter] = append(adapters[adapter], i)
		}
	}
	for _, functions := range adapters {
		if len(functions) < minPlaneFunctions {
			continue
		}
		var planes []float64
		for _, i := range functions {
			planes = append(planes, hcas[i].Links()...)
		}
		for _, i := range functions {
			hcas[i].Planes = planes
		}
	}
}

// adapterOf returns a PCI address without its function.
func adapterOf(address string) string { return strings.TrimSuffix(address, path.Ext(address)) }

const sysfsInterfaces = "sys/class/net"

// readBond returns the bond that the only port of a device stands for. A virtual function uses that of its adapter.
func readBond(root fs.FS, device string) Bond {
	candidates := []string{ReadAttr(root, device, "ports/1/gid_attrs/ndevs/0")}
	for _, dir := range []string{path.Join(device, "device/net"), path.Join(device, "device/physfn/net")} {
		interfaces, _ := listDir(root, dir) // without them no bond is known
		for _, name := range interfaces {
			if master, err := fs.ReadLink(root, path.Join(dir, name, "master")); err == nil {
				candidates = append(candidates, path.Base(master))
			}
		}
	}
	for _, name := range candidates {
		dir := path.Join(sysfsInterfaces, name, "bonding")
		members := strings.Fields(ReadAttr(root, dir, "slaves"))
		if len(members) == 0 || !formOnePort(root, members) {
			continue
		}
		b := Bond{Name: name, Failover: strings.HasPrefix(ReadAttr(root, dir, "mode"), "active-backup")}
		for _, m := range members {
			b.Members = append(b.Members, readMember(root, m))
		}
		return b
	}
	return Bond{}
}

// formOnePort reports whether interfaces are on one adapter and have one RDMA device between them. In any other bond,
// each RDMA port remains one link.
func formOnePort(root fs.FS, interfaces []string) bool {
	adapters, devices := map[string]bool{}, map[string]bool{}
	for _, name := range interfaces {
		dir := path.Join(sysfsInterfaces, name)
		adapters[adapterOf(pciOf(root, dir, ""))] = true
		own, _ := listDir(root, path.Join(dir, "device/infiniband")) // only one member has it
		for _, d := range own {
			devices[d] = true
		}
	}
	return len(adapters) == 1 && len(devices) <= 1
}

func readMember(root fs.FS, name string) Member {
	dir := path.Join(sysfsInterfaces, name)
	m := Member{Name: name, Backup: ReadAttr(root, dir, "bonding_slave/state") == "backup"}
	// Without link monitoring, the bond calls every member up.
	m.Up = ReadAttr(root, dir, "bonding_slave/mii_status") != "down" && ReadAttr(root, dir, "operstate") != "down"
	if mbps, err := strconv.ParseInt(ReadAttr(root, dir, "speed"), 10, 32); err == nil && mbps > 0 {
		m.Gbps = float64(mbps) / 1000
	}
	return m
}
