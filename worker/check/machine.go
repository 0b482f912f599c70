package check

import (
	"fmt"
	"path"
	"slices"

	"busbw/rdma"
	"busbw/reports/findingid"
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
	return out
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
