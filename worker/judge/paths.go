package judge

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// BridgesBetween returns the bridges on the way between two devices: those above each, up to the first that they have in
// common (Linux, drivers/pci/p2pdma.c). a and b are the devices' upstream bridges, root port first.
func BridgesBetween(a, b []string) (aboveA, aboveB []string) {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	return a, b
}

// A DataPath is the way that data takes through the PCI tree, from a GPU to a data NIC or to another GPU.
type DataPath struct {
	GPU, Peer PCI
	Bridges   []string
	Switch    string // the upstream port of the PCIe switch in which it turns; "" if it passes the CPU
}

func newDataPath(gpu, peer PCI) DataPath {
	up, down := BridgesBetween(gpu.Path, peer.Path)
	p := DataPath{GPU: gpu, Peer: peer, Bridges: slices.Concat(up, down)}
	if common := len(gpu.Path) - len(up); common > 0 {
		p.Switch = gpu.Path[common-1]
	}
	return p
}

// depth returns the number of bridges that the ends of a path have in common.
func (p DataPath) depth() int { return slices.Index(p.GPU.Path, p.Switch) + 1 }

// DataPaths returns the paths from each GPU to its nearest NICs, from each NIC to its nearest GPUs, and between GPUs
// that have no direct link. linked reports whether NVLink or XGMI joins two GPUs; nil leaves that to their models.
func DataPaths(devices []PCI, linked func(a, b PCI) bool) (paths []DataPath) {
	var toNICs []DataPath
	nearest := map[string]int{} // depth, by address
	usesPCIe := func(g, peer PCI) bool {
		return !hardware.GPUOf(g.Name).IsModule() && (linked == nil || !linked(g, peer))
	}
	for _, g := range devices {
		for _, d := range devices {
			switch {
			case g.Kind != GPU || hardware.GPUOf(g.Name).Has(hardware.NoGPUDirect):
			case d.Kind == NIC:
				p := newDataPath(g, d)
				toNICs = append(toNICs, p)
				nearest[g.Addr], nearest[d.Addr] = max(nearest[g.Addr], p.depth()), max(nearest[d.Addr], p.depth())
			case d.Kind == GPU && g.Addr < d.Addr && usesPCIe(g, d):
				paths = append(paths, newDataPath(g, d))
			}
		}
	}
	for _, p := range toNICs {
		if p.depth() == nearest[p.GPU.Addr] || p.depth() == nearest[p.Peer.Addr] {
			paths = append(paths, p)
		}
	}
	return paths
}

// isWholeTree reports whether there are GPUs and NICs, and each is known to be below a root port.
func isWholeTree(devices []PCI) bool {
	has := map[Kind]bool{}
	for _, d := range devices {
		isRoot := func(b PCI) bool { return b.Root && slices.Index(d.Path, b.Addr) == 0 }
		if has[d.Kind] = true; (d.Kind == GPU || d.Kind == NIC) && !slices.ContainsFunc(devices, isRoot) {
			return false
		}
	}
	return has[GPU] && has[NIC]
}

// turnsAt reports whether a bridge is on a path that stays inside PCIe switches, and so could redirect it.
func turnsAt(paths []DataPath, bridge string) bool {
	return slices.ContainsFunc(paths, func(p DataPath) bool { return p.Switch != "" && slices.Contains(p.Bridges, bridge) })
}

// entersCPUAt reports whether a bridge is the root port of a path through the CPU.
func entersCPUAt(paths []DataPath, bridge string) bool {
	return slices.ContainsFunc(paths, func(p DataPath) bool {
		return p.Switch == "" && (slices.Index(p.GPU.Path, bridge) == 0 || slices.Index(p.Peer.Path, bridge) == 0)
	})
}

// bridgesOf returns the bridges above a NIC that its traffic crosses: up to its nearest GPU, or else to host memory.
func bridgesOf(nic PCI, paths []DataPath) []string {
	depth := 0
	for _, p := range paths {
		if p.Peer.Addr == nic.Addr {
			depth = max(depth, p.depth())
		}
	}
	return nic.Path[depth:]
}

// SharedLinks flags the links that are slower than the NICs whose traffic crosses them together. The upstream link of a
// switch in which that traffic turns passes.
func SharedLinks(devices []PCI, paths []DataPath) (out []record.Finding) {
	sum, cards, nics := map[string]float64{}, map[string][]string{}, map[string][]record.Device{}
	for _, d := range devices {
		if d.Kind != NIC {
			continue
		}
		for _, b := range bridgesOf(d, paths) {
			sum[b] += d.PortGbps
			cards[b], nics[b] = append(cards[b], d.Device().Card()), append(nics[b], d.Device())
		}
	}
	for _, b := range devices {
		f := record.Finding{ID: findingid.PCIeShared, Subject: b.Subject(), Verdict: record.Pass,
			Evidence: []record.Evidence{b.evidence("current_link_speed, current_link_width", formatLink(b.Speed, b.Width))}}
		users, raw := slices.Compact(cards[b.Addr]), hardware.PCIeGbps(b.Speed, b.Width)
		switch {
		case len(users) > 1 && raw > 0 && sum[b.Addr] > raw:
			f.Device, f.Related = b.Device(), nics[b.Addr]
			f.Verdict, f.Want = record.Warn, "an upstream link as fast as their total"
			f.Got = fmt.Sprintf("%d NICs (%s) with %.0f Gb/s in total share one link of %.0f Gb/s",
				len(users), strings.Join(users, ", "), sum[b.Addr], raw)
			f.Remedy = "move NICs to other slots, or expect no more than the upstream link's rate in total"
		case slices.ContainsFunc(paths, func(p DataPath) bool { return p.Switch == b.Addr && p.Peer.Kind == NIC }):
			f.Got = "GPUs and NICs share its upstream link; unless ACS redirects it, traffic between them does not use that link"
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}
