package check

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// hides reports whether the node has devices of a class that this process may not use.
func (s *snapshot) hides(class record.DeviceClass) bool {
	return record.CountHidden(s.machine.Hidden, class) > 0
}

// isOnHiddenCard reports whether a device is in a slot of which this process has nothing.
func (s *snapshot) isOnHiddenCard(d record.Device) bool {
	isOn := func(address string) bool { return address != "" && record.Device{PCI: address}.Card() == d.Card() }
	return slices.ContainsFunc(s.machine.Hidden, func(h record.HiddenDevice) bool { return isOn(h.PCI) }) &&
		!slices.ContainsFunc(s.pci, func(own judge.PCI) bool { return isOn(own.Addr) })
}

// checkHidden names the devices that no other check sees.
func checkHidden(s *snapshot) []record.Finding {
	if len(s.machine.Hidden) == 0 {
		return nil
	}
	return []record.Finding{newFinding(findingid.HiddenDevices, "not judged", record.NA, topo.DescribeHidden(s.machine.Hidden))}
}

// checkBareNICs judges the NICs on the PCI bus that have no RDMA device.
func checkBareNICs(s *snapshot) (out []record.Finding) {
	for _, d := range s.machine.BareNICs {
		f := newFinding(findingid.NICDriver, "NIC "+d.Address, record.Fail, "it is on the PCI bus, but has no RDMA device")
		f.Device, f.Want = record.Device{PCI: d.Address}, "an RDMA device in /sys/class/infiniband"
		f.Evidence = evidence("/"+path.Join(pciDir, d.Address), fmt.Sprintf("%04x:%04x without infiniband/", d.Vendor, d.ID))
		f.Remedy = "see why its driver did not start (dmesg | grep " + d.Address + "), and load the RDMA driver (modprobe mlx5_ib)"
		if s.isPlainEthernet(d) {
			f.Verdict, f.Got = record.Warn, f.Got+"; it has a network interface, so RoCE may be off on purpose"
		}
		out = append(out, f)
	}
	for _, h := range s.machine.OnlyRepresentors {
		if !s.isUncabledSecondPort(h) {
			out = append(out, s.switchdevFinding(h))
		}
	}
	return out
}

// isUncabledSecondPort reports whether a physical function has no link, on a card whose other function has an RDMA port.
func (s *snapshot) isUncabledSecondPort(h rdma.HCA) bool {
	isOnCard := func(o rdma.HCA) bool { return len(o.Ports) > 0 && cardOf(cmp.Or(o.Physical, o.PCI)) == cardOf(h.PCI) }
	return slices.ContainsFunc(s.machine.HCAs, isOnCard) && !s.hasInterfaceUp(h.PCI)
}

// switchdevFinding judges a NIC that has only representors. It fails if NICs of its model are data NICs, or the GPUs have no other.
func (s *snapshot) switchdevFinding(h rdma.HCA) record.Finding {
	f := newFinding(findingid.NICDriver, "NIC "+h.PCI, record.Warn,
		"it is in switchdev mode, and no virtual function has an RDMA device; "+h.Name+" has only representors")
	f.Device, f.Want = record.Device{PCI: h.PCI}, "a virtual function in /sys/class/infiniband"
	f.Evidence = evidence("/sys/class/infiniband/"+h.Name+"/ports/1/cap_mask", "0x00000000")
	f.Remedy = "if it should carry data, create a virtual function (sriov_numvfs), and see that its driver starts (dmesg)"
	isOfModel := func(data rdma.HCA) bool {
		return topo.ReadDevice(s.Root, cmp.Or(data.Physical, data.PCI)).ID == topo.ReadDevice(s.Root, h.PCI).ID && data.Board == h.Board
	}
	if slices.ContainsFunc(s.hcas, isOfModel) || len(s.hcas) == 0 && len(s.GPUs) > 0 {
		f.Verdict = record.Fail
	}
	return f
}

// isPlainEthernet reports whether a NIC without RDMA device works as an Ethernet NIC, and nothing suggests that it is
// meant for more: no NIC of its model has an RDMA device, and the GPUs, if any, have other NICs.
func (s *snapshot) isPlainEthernet(d topo.Device) bool {
	const ethernet = 0x0200 // PCI class
	if d.Class>>8 != ethernet || !s.exists(path.Join(pciDir, d.Address, "net")) || len(s.hcas) == 0 && len(s.GPUs) > 0 {
		return false
	}
	return !slices.ContainsFunc(s.machine.HCAs, func(h rdma.HCA) bool { return topo.ReadDevice(s.Root, h.PCI).ID == d.ID })
}
