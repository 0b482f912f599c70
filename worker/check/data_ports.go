package check

import (
	"cmp"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/logs"
)

// keepDataPorts limits the RDMA devices and probes that the checks see to the data ports. After a load these are the ports
// from before it, whatever has become of them.
func (s *snapshot) keepDataPorts() {
	if s.opts.Since != nil {
		s.sorted = s.opts.Since.ports
	} else {
		s.sorted = s.machine.DataPorts(s.tree(), s.ncclValue(ncclenv.CheckedHCA))
	}
	for _, h := range s.machine.HCAs {
		isPartialCopy := len(h.Ports) == 0 && !h.Representors
		if data := s.sorted.Restrict(h); len(data.Ports) > 0 || isPartialCopy {
			s.hcas = append(s.hcas, data)
		}
	}
	s.opts.Probes = slices.DeleteFunc(slices.Clone(s.opts.Probes), func(p Probe) bool {
		return slices.ContainsFunc(s.sorted.Other, func(r rdma.Rail) bool { return r.HCA.Name == p.HCA && r.Port.Num == p.Port })
	})
}

// withoutOtherPorts removes from a kernel log what the NICs' drivers say about PCI functions without a data port, such as
// "Cable unplugged". The cable of a virtual function is that of its physical one.
func (s *snapshot) withoutOtherPorts(log string) string {
	isOther := map[string]bool{}
	for _, r := range s.sorted.Other {
		isOther[r.HCA.PCI] = r.HCA.PCI != ""
	}
	for _, h := range s.hcas {
		isOther[h.PCI], isOther[h.Physical] = false, false
	}
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(log)), func(line string) bool { return isOther[logs.NICOf(line)] })
	return strings.Join(lines, "")
}

// checkOtherPorts names the ports that no other check sees, and warns if one of them may be a data port, or used as one.
func checkOtherPorts(s *snapshot) (out []record.Finding) {
	if len(s.sorted.Other) > 0 {
		out = append(out, newFinding(findingid.OtherPorts, "not judged", record.NA, rdma.DescribePorts(s.sorted.Other)))
	}
	if lost := sliceutil.Filter(s.sorted.Down, func(r rdma.Rail) bool { return r.WasInUse(s.Root) }); len(lost) > 0 {
		f := newFinding(findingid.OtherPorts, "ports that were in use", record.Warn,
			rdma.DescribePorts(lost)+": not judged, but each has an address or has had a link")
		f.State = record.InDoubt
		f.Want, f.Remedy = "up", "check their cables and switch ports; if they carry no data of jobs, name the data ports in NCCL_IB_HCA"
		f.Evidence = evidence(ncclenv.HCAName, cmp.Or(s.ncclValue(ncclenv.CheckedHCA), "not set"))
		out = append(out, f)
	}
	if len(s.sorted.Guessed) > 0 {
		f := newFinding(findingid.OtherPorts, "data ports", record.Warn,
			"busbw had to guess between equal NICs by rate and PCI address, and left out "+rdma.DescribePorts(s.sorted.Guessed))
		if slices.ContainsFunc(s.sorted.Guessed, s.isSlowerThanDataPorts) {
			f.State = record.InDoubt
		}
		f.Want, f.Remedy = "data ports that are known", "name the data ports in NCCL_IB_HCA; otherwise a faulty one may go unjudged"
		f.Evidence = evidence(ncclenv.HCAName, cmp.Or(s.ncclValue(ncclenv.CheckedHCA), "not set"))
		out = append(out, f)
	}
	if s.sorted.HasRivals() && !ncclenv.DisablesRDMA(s.ncclValue(ncclenv.CheckedIBDisable)) {
		out = append(out, s.rivalFinding())
	}
	return out
}

// isSlowerThanDataPorts reports whether a port would be faulty if it were a data port.
func (s *snapshot) isSlowerThanDataPorts(r rdma.Rail) bool {
	return !r.Port.HasLink() || slices.ContainsFunc(s.sorted.Data, func(d rdma.Rail) bool { return d.Port.LineGbps() > r.Port.LineGbps() })
}

// rivalFinding warns of ports that carry NCCL's data untested.
func (s *snapshot) rivalFinding() record.Finding {
	value := s.ncclValue(ncclenv.CheckedHCA)
	current, _ := ncclenv.ParseHCAList(value) // see portListFindings
	got, remedy := s.sorted.RivalWarning(current)
	f := newFinding(findingid.OtherPorts, "NCCL's ports", record.Warn, got)
	f.Want, f.Remedy, f.Evidence = "only data ports", remedy, evidence(ncclenv.HCAName, cmp.Or(value, "not set"))
	return f
}

// portListFindings fails an NCCL_IB_HCA that a node with RDMA devices cannot follow. It may name the devices of other pods.
func (s *snapshot) portListFindings() (out []record.Finding) {
	value := s.ncclValue(ncclenv.CheckedHCA)
	fail := func(id, subject, got, remedy string) {
		f := newFinding(id, subject, record.Fail, got)
		f.Want, f.Remedy, f.Evidence = "active ports", remedy, evidence(ncclenv.HCAName, value)
		out = append(out, f)
	}
	list, err := ncclenv.ParseHCAList(value)
	if warning := list.BlanksWarning(); warning != "" && len(s.machine.HCAs) > 0 {
		f := newFinding(findingid.NCCLConf, ncclenv.HCAName, record.Warn, warning)
		f.Want, f.Remedy, f.Evidence = "a list without blanks", "correct it where it is set", evidence(ncclenv.HCAName, value)
		out = append(out, f)
	}
	switch {
	case len(s.machine.HCAs) == 0 || value == "":
	case err != nil:
		fail(findingid.NCCLConf, ncclenv.HCAName, err.Error(), "correct it, or unset it")
	case len(s.hcas) == 0:
		fail(findingid.NCCLConf, ncclenv.HCAName, "it selects no data port of this node", "correct it (see ibstat -l), or unset it")
	case !s.hides(record.NICs):
		for _, name := range s.sorted.Missing {
			fail(findingid.RDMAPortState, name, "NCCL_IB_HCA names it, but the node has no such port",
				"see whether the NIC is on the PCI bus (lspci) and its driver has started (dmesg), or correct NCCL_IB_HCA")
			out[len(out)-1].Device = record.PortDevice(name)
		}
	}
	return out
}
