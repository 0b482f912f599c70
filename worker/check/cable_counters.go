package check

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// readCableCounters reads the physical interfaces of a RoCE port. Its RDMA device does not count the errors of the cable.
func (s *snapshot) readCableCounters(port judge.Counters, h rdma.HCA, p rdma.Port) (out []judge.Counters) {
	isVirtual := s.isVirtual(h) && len(p.Bond.Members) == 0 // the members are the host's own interfaces
	for _, link := range s.physicalInterfaces(h, p) {
		c := judge.Counters{Origin: judge.Origin(link.Name), Subject: port.Subject + " interface " + link.Name, Device: port.Device,
			Ethernet: true, Gbps: link.Gbps, Before: judge.CableCounters(s.readInterfaceCounters(link.Name), isVirtual)}
		if len(c.Before) > 0 {
			out = append(out, c)
		}
	}
	return out
}

// readInterfaceCounters reads the statistics of an interface from its driver and from sysfs.
func (s *snapshot) readInterfaceCounters(name string) rdma.Counters {
	all := rdma.Counters{}
	if s.opts.Ethtool != nil { // first, because it also refreshes the values that mlx5 shows in sysfs
		if driver, err := s.opts.Ethtool(name); err == nil {
			all = driver
		}
	}
	for _, file := range []string{"statistics/rx_crc_errors", "carrier_down_count"} {
		if n, err := strconv.ParseUint(s.readValue(interfacesDir+name, file), 10, 64); err == nil {
			all[path.Base(file)] = n
		}
	}
	return all
}

// physicalInterfaces returns the interfaces that have the cables of a RoCE port. A bond, VLAN or macvlan counts nothing itself.
func (s *snapshot) physicalInterfaces(h rdma.HCA, p rdma.Port) (out []rdma.Member) {
	switch name := s.netdev(h, p); {
	case p.LinkLayer != naming.Ethernet:
		return nil
	case len(p.Bond.Members) > 0:
		return p.Bond.Members
	case name != "" && s.exists("sys/class/net/"+name+"/device"):
		return []rdma.Member{{Name: name, Gbps: p.Gbps}}
	}
	dir := "sys/class/infiniband/" + h.Name + "/device/net"
	for _, name := range s.listDir(dir) {
		index, _ := s.readInt(path.Join(dir, name), "dev_port")
		isRepresentor := strings.Contains(s.readValue(path.Join(dir, name), "phys_port_name"), "pf") // "pf0vf1"; the uplink is "p0"
		if !isRepresentor && (len(h.Ports) == 1 || index == p.Num-1) {
			out = append(out, rdma.Member{Name: name, Gbps: p.Gbps})
		}
	}
	return out
}

// isVirtual reports whether a device is a virtual function. In a guest, only its PCI id shows that (Linux, mlx5_core_pci_table).
func (s *snapshot) isVirtual(h rdma.HCA) bool {
	d := topo.ReadDevice(s.Root, h.PCI)
	return h.Physical != "" || d.Vendor == 0x15b3 && slices.Contains([]int{0x1018, 0x101a, 0x101c, 0x101e}, int(d.ID))
}

// unexaminedCables names the RoCE ports on which corrupt frames would go unnoticed.
func (s *snapshot) unexaminedCables() []record.Finding {
	var ports []string
	for h, p := range rdma.AllPorts(s.hcas) {
		isExamined := func(c judge.Counters) bool { return c.Device == portOf(h, p) && c.CountsCorruptFrames() }
		if p.LinkLayer == naming.Ethernet && !slices.ContainsFunc(s.first.counters, isExamined) {
			ports = append(ports, fmt.Sprintf("%s port %d", h.Name, p.Num))
		}
	}
	if ports == nil {
		return nil
	}
	f := newFinding(findingid.RDMACounters, "cables of RoCE ports", record.Unknown,
		"CRC and symbol errors were not examined on "+strings.Join(ports, ", "))
	f.Remedy = "run busbw check on the host: virtual functions, and containers without the host's network, do not see them"
	return []record.Finding{f}
}
