package judge

import (
	"cmp"
	"math"
	"slices"

	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// NICDistances judges the PCIe distance from each GPU to its nearest NIC. A NIC whose port is down still counts, because
// States reports it.
//
// Only a GPU behind a PCIe switch can have a NIC nearer than the CPU. switched marks those GPUs; if it is nil, the
// GPUs are compared with each other. In a virtual machine (guest), the visible tree may differ from the physical
// one.
func NICDistances(t record.Topology, switched map[string]bool, from Origin, node string, guest bool) []record.Finding {
	var out []record.Finding
	best := 0 // the best rank of any GPU
	for g := range t.GPUs {
		_, r := nearestNICs(t, g)
		best = max(best, r)
	}
	for g, gpu := range t.GPUs {
		names, r := nearestNICs(t, g)
		if names == nil {
			continue
		}
		f := gpuFinding(findingid.GPUNICDistance, node, gpu)
		f.Got, f.Want = distances[len(distances)-r]+" to "+joinNames(names), "PIX or PXB (only PCIe switches in between)"
		f.Evidence = []record.Evidence{from.evidence("", f.Got)}
		switch {
		case r == rankUnknown, guest:
			f.Verdict = record.Unknown
			if guest {
				f.Got += "; a virtual machine may not show the physical PCIe tree"
			}
		case r > rankPHB:
		case switched != nil && !switched[gpu.PCI], switched == nil && best <= rankPHB:
			f.Want = "no nearer, because this machine's GPUs are not behind PCIe switches"
			if switched == nil {
				f.Want = "no nearer, because no other GPU has a nearer NIC"
			}
		case whyFar(t, gpu) != "":
			f.Verdict, f.Got, f.Want = record.NA, f.Got+"; "+whyFar(t, gpu), ""
		case gpu.C2C != nil && *gpu.C2C:
			f.Verdict = record.Warn
			assumeSlot(&f)
		default:
			f.Verdict = record.Warn
			f.Remedy = "move a NIC to a slot on this GPU's PCIe switch, if there is one; " +
				"until then GPUDirect traffic crosses the CPU and may not reach the NIC's full rate"
		}
		out = append(out, f)
	}
	return out
}

// whyFar returns why it is not a fault that a GPU has no NIC on its PCIe switch, or "".
func whyFar(t record.Topology, gpu record.GPU) string {
	switch {
	case hardware.GPUOf(gpu.Name).Has(hardware.NoGPUDirect):
		return "this model has no GPUDirect"
	case len(t.Hidden) > 0:
		return "this process has only some of the machine's devices"
	case sharesNICs(t):
		return "the machine has fewer NICs than GPUs, and each is near another GPU"
	}
	return ""
}

// sharesNICs reports whether every data NIC is near a GPU, and each such GPU has as many others to serve. Seven NICs for
// eight GPUs are not by design. NICs that are down, or slower than those near GPUs, are taken to serve storage.
func sharesNICs(t record.Topology) bool {
	served, slowestNear, fastestFar := map[int]bool{}, math.Inf(1), -1.0
	for i, n := range t.NICs {
		if !n.CarriesData() || n.Up != nil && !*n.Up {
			continue
		}
		gbps, isNear := *cmp.Or(n.Gbps, new(0.0)), false
		for g := range t.GPUs {
			if p := t.Paths[g][len(t.GPUs)+i]; p == record.PathPIX || p == record.PathPXB {
				served[g], isNear = true, true
			}
		}
		if isNear {
			slowestNear = min(slowestNear, gbps)
		} else {
			fastestFar = max(fastestFar, gbps)
		}
	}
	return len(served) > 0 && len(t.GPUs)%len(served) == 0 && fastestFar < slowestNear
}

// distances lists the labels of nvidia-smi topo -m from near to far. A label's rank is its position counted from
// the end. Paths that rank above rankPHB cross only PCIe switches.
var distances = []string{record.PathPIX, record.PathPXB, record.PathPHB, record.PathNODE, record.PathSYS, record.PathUnknown}

const (
	rankUnknown = 1
	rankPHB     = 4
)

// nearestNICs returns the RDMA NICs nearest to a GPU, and the rank r of their distance: higher is nearer, 1 is
// unknown, and 0 means no NIC.
func nearestNICs(t record.Topology, gpu int) (names []string, r int) {
	for i, n := range t.NICs {
		if !n.RDMA {
			continue
		}
		k := len(distances) - max(slices.Index(distances, t.Paths[gpu][len(t.GPUs)+i]), 0)
		switch {
		case k > r:
			names, r = []string{n.Name}, k
		case k == r:
			names = append(names, n.Name)
		}
	}
	return names, r
}
