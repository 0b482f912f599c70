package check

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// noDeviceFindings returns a finding if the node has no RDMA device, or if the devices cannot be read.
func (s *snapshot) noDeviceFindings(id string) []record.Finding {
	switch {
	case s.machine.HCAErr != nil:
		return []record.Finding{newFinding(id, "RDMA devices", record.Unknown, s.machine.HCAErr.Error())}
	case len(s.machine.HCAs) == 0 && s.hides(record.NICs):
		f := newFinding(id, "RDMA devices", record.Unknown, "this process has none of the machine's RDMA devices")
		f.Remedy = "a container needs /sys/class/infiniband and /dev/infiniband (docker: --device=/dev/infiniband)"
		return []record.Finding{f}
	case len(s.machine.HCAs) == 0 && len(s.machine.BareNICs) == 0:
		return []record.Finding{newFinding(id, "RDMA devices", record.NA, "no RDMA device (/sys/class/infiniband is empty or absent)")}
	}
	return nil
}

// ports returns the data ports. They have no Board, so that a replaced NIC is compared with the others.
func (s *snapshot) ports() []judge.Port {
	var out []judge.Port
	for h, p := range rdma.AllPorts(s.hcas) {
		dir := fmt.Sprintf("/sys/class/infiniband/%s/ports/%d", h.Name, p.Num)
		lid, sm := int(p.LID), int(p.SMLID)
		j := judge.Port{Origin: judge.Origin(dir), Device: h.Name, Num: p.Num, Type: h.Type,
			PCI: h.PCI, State: p.State, Phys: p.Phys,
			Layer: p.LinkLayer, LID: &lid, SMLID: &sm, Gbps: p.LineGbps(), Width: p.Width, Netdev: s.netdev(h, p),
			Bond: p.Bond, Planes: len(h.Planes), Idle: rdma.Rail{HCA: h, Port: p}.IdleGbps(s.Root) > 0}
		if r := (rdma.Rail{HCA: h, Port: p}); !p.HasLink() {
			j.Expected = slices.ContainsFunc(s.sorted.Named, r.Equal) || r.WasInUse(s.Root)
		}
		if j.Netdev != "" {
			j.NetMTU, _ = s.readInt("sys/class/net/"+j.Netdev, "mtu")
		}
		if x := s.probeOf(h.Name, p.Num); x != nil {
			j.MTU = x.MTU
		}
		out = append(out, j)
	}
	return out
}

// probeOf returns the probe of a port, or nil if it was not probed.
func (s *snapshot) probeOf(hca string, port int) *Probe {
	for i, p := range s.opts.Probes {
		if p.HCA == hca && p.Port == port {
			return &s.opts.Probes[i]
		}
	}
	return nil
}

// netdev returns the network interface of a port: the one that its GIDs name, or else the only one of its PCI
// device.
func (s *snapshot) netdev(h rdma.HCA, p rdma.Port) string {
	for _, g := range p.GIDs {
		if g.Netdev != "" {
			return g.Netdev
		}
	}
	if ns := s.listDir("sys/class/infiniband/" + h.Name + "/device/net"); len(ns) == 1 {
		return ns[0]
	}
	return ""
}

func checkStates(s *snapshot) []record.Finding {
	return slices.Concat(s.noDeviceFindings(findingid.RDMAPortState), s.portListFindings(), judge.DataPortStates(s.ports()))
}

func checkRates(s *snapshot) []record.Finding { return judge.PortRates(s.ports(), s.opts.Gbps) }

func checkMTU(s *snapshot) []record.Finding { return judge.MTUs(s.ports()) }

func checkPKeys(s *snapshot) []record.Finding {
	var out []record.Finding
	chosen := s.ncclSetting(ncclenv.CheckedPKey)
	for h, p := range rdma.AllPorts(s.hcas) {
		t := judge.PKeys{Origin: judge.Origin(fmt.Sprintf("/sys/class/infiniband/%s/ports/%d", h.Name, p.Num)),
			Subject:  fmt.Sprintf("%s port %d", h.Name, p.Num),
			Ethernet: p.LinkLayer == naming.Ethernet, Keys: map[int]uint16{}, Chosen: chosen,
			Value: s.ncclValue(ncclenv.CheckedPKeyValue)}
		if p.State != rdma.PortActive {
			continue // the subnet manager has not filled the table
		}
		maps.Insert(t.Keys, slices.All(p.PKeys))
		out = append(out, about(portOf(h, p), judge.PKeyTable(t))...)
	}
	return out
}

func (s *snapshot) gidTables() []judge.GIDs {
	var out []judge.GIDs
	chosen := s.ncclSetting(ncclenv.CheckedGIDIndex)
	for h, p := range rdma.AllPorts(s.hcas) {
		// Only InfiniBand and RoCE have a choice of GIDs. That of iWARP is a MAC address, and EFA has no link layer.
		if p.State == rdma.PortActive && !h.IWARP && p.LinkLayer != naming.UnknownLayer {
			out = append(out, judge.GIDs{Origin: judge.Origin(fmt.Sprintf("/sys/class/infiniband/%s/ports/%d",
				h.Name, p.Num)), Node: s.Name,
				Subject: fmt.Sprintf("%s port %d", h.Name, p.Num), Ethernet: p.LinkLayer == naming.Ethernet,
				Device: portOf(h, p), Rows: p.GIDs, Chosen: chosen, Setting: s.ncclValue})
		}
	}
	return out
}

func checkGIDs(s *snapshot) []record.Finding {
	var out []record.Finding
	for _, t := range s.gidTables() {
		found := judge.GIDTable(t)
		if t.Ethernet && !s.exists(string(t.Origin)[1:]+"/gids") {
			found = []record.Finding{newFinding(findingid.RDMAGID, t.Subject, record.Unknown, "the port's files lack gids/")}
		}
		out = append(out, about(t.Device, found)...)
	}
	return append(out, judge.GIDAgreement(s.gidTables())...)
}

func checkTemperatures(s *snapshot) []record.Finding {
	return judge.Temperatures(s.readSensors(s.devicesOfKind(judge.NIC)), "")
}

// NICSensors reads the present temperatures of the NICs that the checks judged at the time of r.
func (r *Reading) NICSensors(n *node.Node) []judge.Sensor {
	return (&snapshot{Node: n}).readSensors(r.nics)
}

// readSensors reads the NICs' hwmon sensors, whose values are in millidegrees (kernel
// Documentation/hwmon/sysfs-interface).
func (s *snapshot) readSensors(nics []judge.PCI) (found []judge.Sensor) {
	for _, d := range nics {
		dir := path.Join(pciDir, d.Addr, "hwmon")
		for _, h := range s.listDir(dir) {
			at := path.Join(dir, h)
			for _, name := range s.listDir(at) {
				sensor, ok := strings.CutSuffix(name, "_input")
				if !ok || !strings.HasPrefix(sensor, "temp") || len(found) == node.MaxSensors {
					continue
				}
				now, ok := s.readInt(at, name)
				if !ok {
					continue
				}
				x := judge.Sensor{Origin: judge.Origin("/" + path.Join(at, name)),
					Subject: strings.TrimSpace(d.Subject() + " " + cmp.Or(s.readValue(at, sensor+"_label"), sensor)),
					Device:  d.Device(), C: float64(now) / 1000}
				if limit, ok := s.readInt(at, sensor+"_crit"); ok && limit > 0 {
					x.CriticalC = float64(limit) / 1000
				}
				found = append(found, x)
			}
		}
	}
	return found
}
