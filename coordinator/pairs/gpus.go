package pairs

import (
	"fmt"
	"slices"

	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// judgeHostCopies judges copies between host memory and each GPU. There are no pairs of GPUs, so each GPU is
// compared with the typical one.
func (t *Table) judgeHostCopies() *Report {
	r := &Report{}
	for _, w := range directions() {
		lv, ok := t.findLevel(w, Limits{})
		if !ok {
			continue
		}
		lv.Relative = true
		lv.setMargin(min(max(lv.margin, straggler.HostCopy.Margin()), straggler.HostCopyFault.Margin()))
		r.Levels = append(r.Levels, lv)
		for _, s := range t.Bandwidth {
			gpu := t.Nodes[max(s.A, s.B)]
			if s.Direction != w {
				continue
			}
			if s.Value >= lv.Slow {
				r.Cleared = append(r.Cleared, gpu)
				continue
			}
			cu := Culprit{Kind: Node, Nodes: []string{gpu}, Verdict: record.Warn, Confidence: record.ConfidenceMedium,
				Direction: w, GBps: s.Value, Want: lv.Slow, GPUs: true,
				Why: []string{fmt.Sprintf("%.0f %% of the typical GPU's bandwidth to or from the host (%s)",
					100*s.Value/lv.Typical, formatGBps(lv.Typical))},
				Fix: "compare its PCIe link with the others' under load (nvidia-smi -q, GPU Link Info); " +
					"then reseat the GPU or its riser"}
			if straggler.HostCopyFault.Slow(s.Value, lv.Typical) {
				cu.Verdict, cu.Confidence = record.Fail, record.ConfidenceHigh
			}
			if t.Test == ConcurrentHostCopy {
				r.Doubt = "all GPUs copy at once and share host memory unevenly; use host_to_device and device_to_host"
				cu.downgrade(r.Doubt)
			}
			r.Culprits = append(r.Culprits, cu)
		}
	}
	if len(t.Bandwidth) == 1 {
		r.WithholdAll("a single GPU cannot be compared with others")
	}
	return r
}

// minBridgeGBps is the least bandwidth that indicates an NVLink bridge (our choice). Slower pairs may just share a PCIe switch.
const minBridgeGBps = 40

// minBridgeGain is how many times as fast as its other paths the bridge of a GPU must be (our choice).
const minBridgeGain = 2

// findBridges returns each GPU's fastest partner and their bandwidth, if every GPU is at least twice as fast with
// one other GPU as with the rest. Otherwise it returns nil.
func (t *Table) findBridges() (partner []int, best []float64) {
	partner, best = make([]int, len(t.Nodes)), make([]float64, len(t.Nodes))
	for _, s := range t.Bandwidth {
		for _, e := range [][2]int{{s.A, s.B}, {s.B, s.A}} {
			if s.Value > best[e[0]] {
				partner[e[0]], best[e[0]] = e[1], s.Value
			}
		}
	}
	if slices.Min(best) == 0 || slices.Max(best) < minBridgeGBps || slices.ContainsFunc(t.Bandwidth, func(s Sample) bool {
		return (partner[s.A] != s.B || partner[s.B] != s.A) && minBridgeGain*s.Value > min(best[s.A], best[s.B])
	}) {
		return nil, nil
	}
	return partner, best
}

// judgeGPUs judges a matrix of GPUs without an absolute limit. NVLink bridges are compared with each other, and the
// rest is judged as if all bridges were intact.
func (t *Table) judgeGPUs() *Report {
	partner, best := t.findBridges()
	if partner == nil {
		return t.judge(Limits{})
	}
	top, view := slices.Max(best), *t
	view.Bandwidth = slices.Clone(t.Bandwidth)
	for i, s := range view.Bandwidth {
		if partner[s.A] == s.B && straggler.NVLinkBridge.Slow(best[s.A], top) {
			view.Bandwidth[i].Value = top
		}
	}
	r := view.judge(Limits{})
	for a, b := range partner {
		if a > b || !straggler.NVLinkBridge.Slow(best[a], top) {
			continue
		}
		cu := Culprit{Kind: Path, Nodes: []string{t.Nodes[a], t.Nodes[b]}, Verdict: record.Fail, Confidence: record.ConfidenceHigh, GPUs: true,
			Direction: t.Bandwidth[0].Direction, GBps: best[a], Want: straggler.NVLinkBridge.Limit(top),
			Why: []string{fmt.Sprintf("the GPUs are bridged in pairs, and this pair reaches %.0f %% of the best one (%s)",
				100*best[a]/top, formatGBps(top))},
			Fix: "count their active links (nvidia-smi nvlink -s); reseat or replace their NVLink bridges"}
		if len(t.Nodes) < minNodes {
			cu.Verdict, cu.Confidence = record.Warn, record.ConfidenceLow
		}
		r.Culprits = slices.Insert(r.Culprits, 0, cu)
	}
	return r
}

// downgradeIfSymmetric makes slow paths between GPUs inconclusive if every GPU has the same set of bandwidths.
// Faults are not that regular; shared PCIe switches and NVLink meshes are.
func (t *Table) downgradeIfSymmetric(r *Report) {
	const alike = 0.9 // the ratio above which two bandwidths count as the same (our choice)
	of := make([][]float64, len(t.Nodes))
	for _, s := range t.Bandwidth {
		of[s.A] = append(of[s.A], s.Value)
		if s.Direction == Both {
			of[s.B] = append(of[s.B], s.Value)
		}
	}
	for _, v := range of {
		slices.Sort(v)
		if !slices.EqualFunc(v, of[0], func(a, b float64) bool { return min(a, b) > max(FailedGBps, alike*max(a, b)) }) {
			return
		}
	}
	for i := range r.Culprits {
		if c := &r.Culprits[i]; c.Kind != Uplink && straggler.SinglePair.Slow(c.GBps, slices.Max(of[0])) {
			r.Doubt = "every GPU has the same fast and slow paths: probably by design"
			c.downgrade(r.Doubt)
		}
	}
}
