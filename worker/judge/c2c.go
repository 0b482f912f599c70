package judge

import (
	"slices"
	"strings"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

// The PCIe rules were made for GPUs in slots. This file says what they mean for a GPU on NVLink-C2C. Its one source is
// kernel-boot/rdma_topo of rdma-core. A rule that this does not cover only warns, and advises no change.

// OnC2C reports whether d is a GPU that NVLink-C2C attaches to its CPU.
func (d PCI) OnC2C() bool {
	return d.Kind == GPU && (d.C2C || hardware.GPUOf(d.Name).Has(hardware.C2C))
}

// assumeSlot turns a warning or failure into a warning that says what it assumed.
func assumeSlot(f *record.Finding) {
	if f.Verdict == record.Fail || f.Verdict == record.Warn {
		f.Verdict, f.Remedy = record.Warn, "compare it with another node of this type, and with the guide of the machine's vendor"
		f.Got += "; assumed to matter as with a GPU in a PCIe slot, although NVLink-C2C attaches the GPU"
	}
}

// DataDirectOf returns the data-direct function that shares a PCIe switch with a GPU on NVLink-C2C. The function is
// directly below the switch.
func DataDirectOf(gpu PCI, devices []PCI) (function PCI, ok bool) {
	for _, d := range devices {
		shared := len(d.Path) - 1 // a root port and the switch's upstream port, at least
		sameSwitch := shared >= 2 && len(gpu.Path) > shared && gpu.Path[shared-1] == d.Path[shared-1]
		if d.DataDirect && gpu.OnC2C() && sameSwitch {
			return d, true
		}
	}
	return PCI{}, false
}

// dataDirectACS returns the ACS bits that data-direct requires, by bridge (rdma_topo, NVCX_DMA_Complex.compute_acs).
func dataDirectACS(devices []PCI) map[string]uint16 {
	want := map[string]uint16{}
	for _, gpu := range devices {
		if d, ok := DataDirectOf(gpu, devices); ok {
			down := len(d.Path) - 1
			want[d.Path[0]] = acsRequest | acsComplete | acsUpstream
			want[d.Path[down]] = acsSource | acsComplete | acsUpstream
			want[gpu.Path[down]] = acsSource | acsRequest | acsUpstream
		}
	}
	return want
}

// showsOnlyNICs reports whether a listing lacks the GPUs because it selects the NICs' vendor (lspci -d 15b3:). Its bridges are then the
// NICs' own, some of whose ACS bits data-direct requires.
func showsOnlyNICs(devices []PCI) bool {
	has := func(kind Kind) bool { return slices.ContainsFunc(devices, func(d PCI) bool { return d.Kind == kind }) }
	isForeignBridge := func(d PCI) bool { return d.Kind == Bridge && !strings.Contains(d.Name, "Mellanox") }
	hasDataDirect := slices.ContainsFunc(devices, func(d PCI) bool { return d.DataDirect })
	hasOnlyOwnBridges := has(NIC) && has(Bridge) && !slices.ContainsFunc(devices, isForeignBridge)
	return !has(GPU) && (hasDataDirect || hasOnlyOwnBridges)
}

// ACS judges the ACS settings of bridges on a machine with these devices. Only a bridge on a path that turns in a PCIe switch
// can redirect it. If a part of the tree is unknown, any bridge but a root port may be.
func ACS(bridges, devices []PCI, paths []DataPath) []record.Finding {
	out := ACSRedirects(bridges)
	gpus := slices.DeleteFunc(slices.Clone(devices), func(d PCI) bool { return d.Kind != GPU })
	hasGPUDirect := func(g PCI) bool { return !hardware.GPUOf(g.Name).Has(hardware.NoGPUDirect) }
	hasPeerTraffic := len(gpus) == 0 || slices.ContainsFunc(gpus, hasGPUDirect)
	onC2C, required := slices.ContainsFunc(gpus, PCI.OnC2C), dataDirectACS(devices)
	isKnown, onlyNICs := isWholeTree(devices), showsOnlyNICs(devices)
	lacksPath := slices.ContainsFunc(gpus, func(g PCI) bool { return len(g.Path) == 0 })
	for i, b := range bridges {
		f, turns := &out[i], lacksPath && !b.Root || turnsAt(paths, b.Addr)
		switch want, isRequired := required[b.Addr]; {
		case b.ACS == nil:
		case isRequired:
			f.Verdict, f.Got, f.Remedy = record.Pass, formatACS(*b.ACS), ""
			f.Want = formatACS(want) + ", which data-direct requires (rdma-core's rdma_topo)"
			if *b.ACS&(acsSource|acsRequest|acsComplete|acsUpstream) != want {
				f.Verdict, f.Remedy = record.Fail, "set the ACS bits at boot (rdma_topo write-grub-acs), reboot, and confirm them (rdma_topo check)"
			}
		case f.Verdict == record.Pass:
		case onlyNICs:
			f.Verdict, f.Want, f.Remedy = record.Unknown, "", "list all devices, with the GPUs: sudo lspci -vv"
			f.Got = formatACS(*b.ACS) + ": only NICs are listed, and the GPUs' places decide whether these bits harm or are required"
		case !hasPeerTraffic:
			f.Verdict, f.Want, f.Remedy = record.NA, "", ""
			f.Got = formatACS(*b.ACS) + ": harmless, as these GPUs have no GPUDirect"
		case onC2C && (len(required) > 0 || !turns):
			f.Verdict, f.Want, f.Remedy = record.Pass, "", ""
			f.Got = formatACS(*b.ACS) + ": no traffic between a GPU and a NIC turns here; rdma-core's rdma_topo leaves ACS on"
		case onC2C:
			assumeSlot(f)
		case turns, !isKnown && !b.Root:
		case f.Verdict == record.Fail && (!isKnown || entersCPUAt(paths, b.Addr)):
			f.Verdict = record.Warn
			f.Got = formatACS(*b.ACS) + ": peer-to-peer traffic passes the CPU here in any case, but the IOMMU may slow it down"
		default:
			f.Verdict, f.Want, f.Remedy = record.Pass, "", ""
			f.Got = formatACS(*b.ACS) + ": harmless, as no traffic between a GPU and its peers turns here"
		}
	}
	return out
}
