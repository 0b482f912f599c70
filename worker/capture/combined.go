package capture

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/capture/ib"
	"busbw/worker/judge"
)

// This file has the rules that need the output of two programs, which may be in different files.

// judgeMatrices compares the NVLinks in each node's matrix with the model of its GPUs, which the matrix does not name.
// Several matrices under one name may be of different machines.
func (nodes partsByNode) judgeMatrices() (out []record.Finding) {
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		if p := nodes[node]; len(p.matrices) == 1 {
			out = append(out, judge.MatrixNVLinks(p.matrices[0], p.gpus, "nvidia-smi topo -m", node)...)
		}
	}
	return out
}

// judgeNICSlots judges the links in found that have passed once more, with the rates of the ports. lspci does not show those.
func (nodes partsByNode) judgeNICSlots(found []record.Finding) {
	type link struct{ node, pci string }
	tooSlow := map[link]record.Finding{}
	for node, p := range nodes {
		devices := sliceutil.Map(p.onBus, func(d judge.PCI) judge.PCI {
			d.Node, d.PortGbps = node, p.minPortGbps(d)
			return d
		})
		for _, f := range judge.PCIeLinks(devices) {
			if f.Verdict == record.Warn {
				tooSlow[link{node, f.Device.PCI}] = f
			}
		}
	}
	for i, f := range found {
		if warning, ok := tooSlow[link{f.Node, f.Device.PCI}]; ok && f.ID == findingid.PCIeLink && f.Verdict == record.Pass {
			found[i] = warning
		}
	}
}

// minPortGbps returns the least rate that a NIC's port may have, or 0. Few programs show which NIC a port belongs to,
// so that is the rate of the slowest active port of its link layer, if the NIC is built to carry it.
func (p shownParts) minPortGbps(d judge.PCI) (gbps float64) {
	if d.Kind != judge.NIC {
		return 0
	}
	layer := naming.Ethernet
	if strings.HasPrefix(d.Name, "Infiniband") {
		layer = naming.InfiniBand
	}
	for _, port := range p.ports {
		if port.State == ib.StateActive && port.Layer == layer && port.Gbps > 0 {
			gbps = min(cmp.Or(gbps, port.Gbps), port.Gbps)
		}
	}
	if gbps > hardware.PCIeGbps(d.MaxSpeed, d.MaxWidth) {
		return 0
	}
	return gbps
}
