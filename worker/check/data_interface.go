package check

import (
	"cmp"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

const interfacesDir = "sys/class/net/"

// checkCarrier fails a data interface without a link. The ranks connect over it even if RDMA carries their data.
func checkCarrier(s *snapshot) []record.Finding {
	name := cmp.Or(s.opts.Since, s.first).iface // after a load, the one from before it
	if name == "" || s.readValue(interfacesDir+name, "carrier") != "0" {
		return nil
	}
	f := newFinding(findingid.EthernetLink, "interface "+name, record.Fail, "no carrier")
	f.Device, f.Want, f.Evidence = record.Device{Name: name}, "a link", evidence("/"+interfacesDir+name+"/carrier", "0")
	for h, p := range rdma.AllPorts(s.hcas) {
		if s.netdev(h, p) == name { // one repair with the state of that port
			f.Device = portOf(h, p)
		}
	}
	f.Remedy = "check its cable and the port at the other end; if it is not meant to carry the data, select another with --iface"
	return []record.Finding{f}
}

// tcpLinks returns the interfaces whose cables carry the data over TCP. Beside RDMA, the data interface carries only
// commands, so there are none. After a load they are those from before it.
func (s *snapshot) tcpLinks() []string {
	if s.opts.Since != nil {
		return s.opts.Since.tcpLinks
	}
	name := s.opts.DataInterface
	if name == "" || name == "lo" || s.usesRDMA() {
		return nil
	}
	const maxNesting = 8 // Linux, MAX_NEST_DEV
	links := s.devicesBelow(name, maxNesting)
	if links == nil { // as in a container: its carrier still counts
		return []string{name}
	}
	for h, p := range rdma.AllPorts(s.hcas) {
		for _, judged := range s.physicalInterfaces(h, p) {
			links = slices.DeleteFunc(links, func(link string) bool { return link == judged.Name })
		}
	}
	return links
}

func (s *snapshot) usesRDMA() bool {
	isDisabled := ncclenv.From(map[string]string{ncclenv.IBDisableName: s.ncclValue(ncclenv.CheckedIBDisable)}).IB.Disable
	rails, _ := rdma.Rails(s.hcas, ncclenv.IB{})
	return len(rails) > 0 && !isDisabled
}

// devicesBelow returns an interface if it is a device, and otherwise the devices below that bond, VLAN or bridge.
func (s *snapshot) devicesBelow(name string, depth int) (out []string) {
	dir := interfacesDir + name
	if s.exists(dir + "/device") {
		return []string{name}
	}
	if depth == 0 {
		return nil
	}
	lower := strings.Fields(s.readValue(dir, "bonding/slaves"))
	for _, file := range s.listDir(dir) {
		if link, ok := strings.CutPrefix(file, "lower_"); ok {
			lower = textfmt.AppendUnique(lower, link)
		}
	}
	for _, link := range lower {
		out = textfmt.AppendUnique(out, s.devicesBelow(link, depth-1)...)
	}
	return out
}

// readTCPLinkCounters reads the errors of the cables of interfaces. Drops are not among them: TCP causes those itself.
func (s *snapshot) readTCPLinkCounters(links []string) (out []judge.Counters) {
	for _, name := range links {
		c := judge.Counters{Origin: judge.Origin(name), Subject: "interface " + name, Device: record.Device{Name: name},
			Ethernet: true, OnlyTCP: true, Before: judge.CableCounters(s.readInterfaceCounters(name), false)}
		if gbPerSecond := node.LineRate(s.Root, name); gbPerSecond != nil {
			c.Gbps = 8 * *gbPerSecond
		}
		if len(c.Before) > 0 {
			out = append(out, c)
		}
	}
	return out
}

// unexaminedTCPLinks names the interfaces on which corrupt frames may go unnoticed. A virtual one reports zero.
func (s *snapshot) unexaminedTCPLinks() (out []record.Finding) {
	for _, name := range s.first.tcpLinks {
		device := interfacesDir + name + "/device"
		mayBeVirtual := s.guest || !s.exists(device) || s.exists(device+"/physfn")
		isExamined := func(c judge.Counters) bool { return c.Device.Name == name && c.CountsCorruptFrames() }
		if mayBeVirtual || !slices.ContainsFunc(s.first.counters, isExamined) {
			f := newFinding(findingid.EthernetCounters, "cable of "+name, record.Unknown,
				"this interface may not see the CRC errors of its cable")
			f.Remedy = "read the counters on the host (ethtool -S), or on the switch"
			out = append(out, f)
		}
	}
	return out
}
