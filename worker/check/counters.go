package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// Reading is the error counters of a node at one time.
type Reading struct {
	counters   []judge.Counters
	at, gpusAt time.Time  // the driver is queried before the files are read
	lines      lineCounts // of the kernel log
	ports      rdma.NodePorts
	iface      string // Options.DataInterface
	tcpLinks   []string
	nics       []judge.PCI
	driver     driverLife
}

// ReadCounters reads the error counters of a node's ports, PCIe devices and GPUs.
func ReadCounters(n *node.Node, o Options) *Reading { return takeSnapshot(n, o).first }

func (s *snapshot) readCounters() *Reading {
	var ports []judge.Counters
	for h, p := range rdma.AllPorts(s.hcas) {
		c := judge.Counters{Origin: judge.Origin(fmt.Sprintf("/sys/class/infiniband/%s/ports/%d/counters", h.Name, p.Num)),
			Subject: fmt.Sprintf("%s port %d", h.Name, p.Num), Device: portOf(h, p),
			Address: judge.LocalAddress(h.Name, strconv.Itoa(p.Num)), Ethernet: p.LinkLayer == naming.Ethernet, Gbps: p.Gbps}
		c.Before, _ = rdma.ReadCounters(s.Root, h, p.Num) // without any, the verdict is unknown
		ports = slices.Concat(ports, []judge.Counters{c}, s.readMemberCounters(c, p.Bond), s.readCableCounters(c, h, p))
	}
	links := s.tcpLinks()
	ports = append(ports, s.readTCPLinkCounters(links)...)
	now := cmp.Or(s.opts.now, time.Now())
	return &Reading{counters: slices.Concat(ports, judge.AERCounters(s.pci), judge.GPUCounters(s.GPUs, driverOrigin, "")),
		at: now, gpusAt: cmp.Or(s.ReadAt, now), lines: s.countLines(), ports: s.sorted, tcpLinks: links, driver: s.driverLife(),
		iface: s.opts.DataInterface, nics: s.devicesOfKind(judge.NIC)}
}

// readMemberCounters reads how often each member of a bond went down. Its port stays up meanwhile, and counts nothing.
func (s *snapshot) readMemberCounters(port judge.Counters, b rdma.Bond) (out []judge.Counters) {
	for _, m := range b.Members {
		dir := "sys/class/net/" + m.Name + "/bonding_slave"
		if n, err := strconv.ParseUint(s.readValue(dir, judge.MemberFailures), 10, 64); err == nil {
			out = append(out, judge.Counters{Origin: judge.Origin("/" + dir), Subject: port.Subject + " member " + m.Name,
				Device: port.Device, Ethernet: true, Before: rdma.Counters{judge.MemberFailures: n}})
		}
	}
	return out
}

// until joins two readings. A device that only the first has is left to the checks that miss it.
func (r *Reading) until(later *Reading) []judge.Counters {
	all := slices.Clone(r.counters)
	for i := range all {
		c := &all[i]
		at := slices.IndexFunc(later.counters, func(l judge.Counters) bool {
			return l.ID == c.ID && l.Device == c.Device && l.Origin == c.Origin
		})
		if at < 0 || len(later.counters[at].Before) == 0 {
			continue
		}
		c.After, c.Interval = later.counters[at].Before, later.at.Sub(r.at)
		if c.Origin == driverOrigin {
			c.Interval = later.gpusAt.Sub(r.gpusAt)
		}
	}
	return all
}

// checkCounters judges all error counters: since Options.Since, or else over Options.Watch.
func checkCounters(s *snapshot) []record.Finding {
	all, first, later := s.first.counters, cmp.Or(s.opts.Since, s.first), s.first
	switch {
	case s.opts.Since != nil:
		all = first.until(later)
		for i := range all {
			all[i].SharedLoad = true
		}
	case s.opts.Watch > 0 && slices.ContainsFunc(all, func(c judge.Counters) bool { return len(c.Before) > 0 }):
		select {
		case <-s.stop:
			return nil
		case <-time.After(s.opts.Watch - time.Since(s.first.at)):
		}
		n := *s.Node
		driverAnswered := slices.ContainsFunc(all, func(c judge.Counters) bool { return c.Origin == driverOrigin })
		if s.opts.Reread != nil && driverAnswered {
			n = *s.opts.Reread()
		} else {
			n.GPUs = nil
		}
		again := s.opts
		again.Since = s.first // the same ports
		later = ReadCounters(&n, again)
		all = first.until(later)
	}
	found := withoutRestarted(judge.ErrorCounters(all), all, first.driver, later.driver)
	found = slices.Concat(found, s.unexaminedCables(), s.unexaminedTCPLinks())
	for i := range found {
		if found[i].ID == findingid.PCIeAER {
			s.excuseGuest(found[i : i+1])
		}
	}
	return found
}
