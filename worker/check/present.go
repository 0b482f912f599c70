package check

import (
	"path"
	"slices"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/capture/logs"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// This file reads the present state that decides about an old line of the kernel log. What cannot be read settles nothing.

// settles returns the reading that shows the fault of a line to be over, or "".
func (s *snapshot) settles(l logs.KernelLine) string {
	devices := l.Devices()
	holds := func(isGood func(address string) bool) bool {
		return len(devices) > 0 && sliceutil.All(devices, isGood)
	}
	switch r := l.Reading; {
	case (r == logs.LinkUp || r == logs.LinkUpAfterUnplug) && holds(s.hasLink):
		return "the link is up now"
	case r == logs.NICAnswers && holds(s.nicAnswers):
		return "the NIC works now"
	case r == logs.PCIeWorks && holds(s.pcieWorks):
		return "the link and its devices work now"
	case r == logs.NVLinksUp && s.areNVLinksUp():
		return "all NVLinks are up now, and no action is due"
	case r == logs.GPUStarted && (holds(s.gpuAnswers) || len(devices) == 0 && s.allGPUsAnswer()):
		return "the driver has started it since"
	}
	return ""
}

// isStateRead reports whether a line only describes a state that another check reads, or that of a device which is gone.
func (s *snapshot) isStateRead(l logs.KernelLine) bool {
	devices := l.Devices()
	switch {
	case l.Reading == logs.DriverVersions:
		return s.allGPUsAnswer() && !slices.ContainsFunc(s.opts.Probes, func(p Probe) bool { return p.Obstacle == judge.CUDAFailed })
	case len(devices) == 0:
		return false
	case l.Reading == logs.PortState:
		return len(s.portsOf(devices[0])) > 0
	case l.Reading == logs.PCIeLinkState:
		isRead := func(d judge.PCI) bool { return cardOf(d.Addr) == cardOf(devices[0]) && d.Speed > 0 && d.Width > 0 }
		return slices.ContainsFunc(s.pci, isRead) || len(s.pci) > 0 && !s.exists(path.Join(pciDir, devices[0]))
	}
	return false
}

func cardOf(address string) string { return record.Device{PCI: address}.Card() }

// portsOf returns the data ports of a PCI function and of its virtual functions. A bond belongs to all functions of its card.
func (s *snapshot) portsOf(address string) (ports []rdma.Rail) {
	for h, p := range rdma.AllPorts(s.hcas) {
		if h.PCI == address || h.Physical == address || len(p.Bond.Members) > 0 && cardOf(h.PCI) == cardOf(address) {
			ports = append(ports, rdma.Rail{HCA: h, Port: p})
		}
	}
	return ports
}

// hasLink reports whether the ports of a PCI function have a link. Without an RDMA device, its interface tells.
func (s *snapshot) hasLink(address string) bool {
	if ports := s.portsOf(address); len(ports) > 0 {
		return sliceutil.All(ports, func(r rdma.Rail) bool {
			return r.Port.HasLink() && sliceutil.All(r.Port.Bond.Members, func(m rdma.Member) bool { return m.Up })
		})
	}
	return s.hasInterfaceUp(address)
}

func (s *snapshot) hasInterfaceUp(address string) bool {
	dir := path.Join(pciDir, address, "net")
	return slices.ContainsFunc(s.listDir(dir), func(name string) bool { return s.readValue(dir, name+"/operstate") == "up" })
}

// nicAnswers reports whether a NIC's firmware works. A link can outlive it, but the device does not open without it.
func (s *snapshot) nicAnswers(address string) bool {
	ports := s.portsOf(address)
	return len(ports) > 0 && sliceutil.All(ports, func(r rdma.Rail) bool {
		if probe := s.probeOf(r.HCA.Name, r.Port.Num); probe != nil {
			return r.Port.HasLink() && (probe.Host == "" || probe.Refused)
		}
		return r.Port.HasLink() && s.opts.NoProbes == "" // a probe that hangs has no result
	})
}

// gpuAnswers reports whether the driver reads a GPU without a fault. A copy of a node's files lists GPUs without asking it.
func (s *snapshot) gpuAnswers(address string) bool {
	return slices.ContainsFunc(s.GPUs, func(g record.GPU) bool {
		return cardOf(g.PCI) == cardOf(address) && g.Fault == "" && (s.NoGPUs == "" || g.Throttle != nil)
	})
}

func (s *snapshot) allGPUsAnswer() bool {
	return len(s.GPUs) > 0 && len(s.machine.Lost) == 0 && sliceutil.All(s.GPUs, func(g record.GPU) bool { return s.gpuAnswers(g.PCI) })
}

// areNVLinksUp reports whether the GPUs have all their links and their fabric, and need no action.
func (s *snapshot) areNVLinksUp() bool {
	passes := func(f record.Finding) bool { return f.Verdict == record.Pass }
	isFine := func(f record.Finding) bool { return passes(f) || f.Verdict == record.NA }
	links := checkNVLinks(s)
	return s.allGPUsAnswer() && sliceutil.All(s.GPUs, judge.NeedsNoAction) && slices.ContainsFunc(links, passes) &&
		sliceutil.All(links, isFine) && sliceutil.All(judge.Fabric(s.GPUs, driverOrigin, ""), isFine)
}

// pcieWorks reports whether the NICs and GPUs at or behind an address work, and no link on their way is degraded.
func (s *snapshot) pcieWorks(address string) bool {
	links, seen := judge.PCIeLinks(s.pci), false
	for _, d := range s.pci {
		if d.Kind == judge.Bridge || d.DataDirect || cardOf(d.Addr) != cardOf(address) && !slices.Contains(d.Path, address) {
			continue
		}
		isDegraded := slices.ContainsFunc(links, func(f record.Finding) bool {
			return f.Verdict == record.Fail && (f.Device.Card() == cardOf(d.Addr) || slices.Contains(d.Path, f.Device.PCI))
		})
		if isDegraded || !s.nicAnswers(d.Addr) && !s.gpuAnswers(d.Addr) {
			return false
		}
		seen = true
	}
	return seen
}

// unusedDevices returns the PCI functions that are known to carry no data of collectives, and the bridges that have only such
// functions behind them. A bridge without any may have lost its GPU.
func (s *snapshot) unusedDevices() map[string]bool {
	var devices []topo.Device
	isUsedCard := map[string]bool{}
	for _, address := range s.listDir(pciDir) {
		if d := topo.ReadDevice(s.Root, address); d.Class>>8 != pciBridge {
			devices = append(devices, d)
			isUsedCard[cardOf(address)] = isUsedCard[cardOf(address)] || s.mayCarryData(d)
		}
	}
	isUnused := map[string]bool{}
	for _, d := range devices {
		for _, address := range append(d.Bridges(), d.Address) {
			soFar, isKnown := isUnused[address]
			isUnused[address] = (soFar || !isKnown) && !isUsedCard[cardOf(d.Address)]
		}
	}
	return isUnused
}

// mayCarryData reports whether a PCI function may matter to collectives. Only disks, consoles, USB and other NICs do not.
func (s *snapshot) mayCarryData(d topo.Device) bool {
	const storage, network, display, serialBus = 0x01, 0x02, 0x03, 0x0c // PCI classes
	switch d.Class >> 16 {
	case storage, serialBus:
		return false
	case display:
		return s.machine.ComputesOn(d)
	case network:
		if i := slices.IndexFunc(s.machine.HCAs, func(h rdma.HCA) bool { return h.PCI == d.Address }); i >= 0 {
			return s.machine.HCAs[i].Switches || len(s.portsOf(d.Address)) > 0
		}
		// Without RDMA, any NIC may carry the data. One of the data NICs' vendor may have lost its RDMA device.
		isOfVendor := func(h rdma.HCA) bool { return topo.ReadDevice(s.Root, h.PCI).Vendor == d.Vendor }
		isBare := slices.ContainsFunc(s.machine.BareNICs, func(o topo.Device) bool { return o.Address == d.Address })
		return len(s.hcas) == 0 || isBare || slices.ContainsFunc(s.hcas, isOfVendor)
	}
	return true
}
