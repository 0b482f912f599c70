package topo

import (
	"fmt"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

// PeerBandwidth returns the bandwidth in GB/s at which each of the given GPUs can send to the others while all do. name is
// that of the limit (NVLink, XGMI or PCIe), and how explains the value. ok is false with fewer than two GPUs, or if their rates
// are unknown.
func PeerBandwidth(t record.Topology, gpus []int) (name string, gbps float64, how string, ok bool) {
	if len(gpus) < 2 {
		return "", 0, "", false
	}
	type gpuPair struct{ from, to int }
	rate := map[gpuPair]float64{}
	switched := true
	for _, b := range t.Bonds {
		if b.GBps != nil {
			rate[gpuPair{b.A, b.B}], rate[gpuPair{b.B, b.A}] = *b.GBps, *b.GBps
		}
		switched = switched && b.Switch
	}
	lowest, at, bonded := 0.0, 0, true
	for _, a := range gpus {
		if a < 0 || a >= len(t.GPUs) {
			return "", 0, "", false
		}
		sum := 0.0
		for _, b := range gpus {
			r, has := rate[gpuPair{a, b}]
			switch {
			case a == b:
			case !has:
				bonded = false
			case switched: // the same links lead to all peers
				sum = max(sum, r)
			default:
				sum += r
			}
		}
		if lowest == 0 || sum < lowest {
			lowest, at = sum, a
		}
	}
	if bonded {
		if len(t.GPUs[at].XGMI) > 0 {
			return record.XGMILimit, lowest, fmt.Sprintf("links of GPU%d to the others, as reported by amdgpu", at), true
		}
		return record.NVLinkLimit, lowest, fmt.Sprintf("active links of GPU%d, payload per direction", at), true
	}
	return peerPCIe(t, gpus)
}

// NVLinkBandwidth returns the total rate of a GPU's active NVLinks in GB/s per direction, or 0 if it has none or the rate
// is unknown.
func NVLinkBandwidth(g record.GPU) float64 {
	_, _, gbps := sumLinks(g, func(record.NVLink) bool { return true })
	if gbps == nil {
		return 0
	}
	return *gbps
}

// peerPCIe implements Peer for GPUs of which some pair communicates over PCIe. It takes the slowest GPU's link at
// its maximum speed, because an idle link runs slower.
func peerPCIe(t record.Topology, gpus []int) (name string, gbps float64, how string, ok bool) {
	at, lowest := 0, 0.0
	var link Link
	for _, i := range gpus {
		g := t.GPUs[i]
		if g.PCIeGenMax == nil || g.PCIeWidth == nil || hardware.PCIeSpeed(*g.PCIeGenMax) == 0 {
			return "", 0, "", false
		}
		l := Link{hardware.PCIeSpeed(*g.PCIeGenMax), *g.PCIeWidth}
		if r := l.GBps() * hardware.PCIeEfficiency; lowest == 0 || r < lowest {
			at, lowest, link = i, r, l
		}
	}
	return record.PCIeLimit, lowest, fmt.Sprintf("PCIe Gen%d x%d of GPU%d, %.0f %% of its line rate for data",
		link.Gen(), link.Lanes, at, 100*hardware.PCIeEfficiency), true
}
