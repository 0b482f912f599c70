package accept

import (
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A node has one card, which had 4 of its 16 lanes while it was idle. Four lanes of Gen4 carry at most 7.88 GB/s.
func TestCopiesDecideAboutANarrowLink(t *testing.T) {
	const card, module = "NVIDIA L40S", h100Model
	for name, c := range map[string]struct {
		model string
		gbps  []float64 // of its copies
		bytes int64
		want  Status
	}{
		"it stays narrow":      {card, []float64{6.6}, 64 << 20, Failed},
		"just within 4 lanes":  {card, []float64{7.8}, 64 << 20, Failed},
		"it widens under load": {card, []float64{7.9}, 64 << 20, Passed},
		"in one of two tests":  {card, []float64{7.9, 7.8}, 64 << 20, Passed},
		"the copies are small": {card, []float64{6.6}, 64 << 10, Passed},
		"there are no copies":  {card, nil, 0, Passed},
		"a module's warning":   {module, []float64{6.6}, 64 << 20, Passed}, // that is about its speed
	} {
		gpu, in := record.GPUDevice(0, "0000:10:00.0"), passingNodes(1)
		in.Topologies = []record.Topology{{Node: "n0",
			GPUs: []record.GPU{{Name: c.model, PCI: gpu.PCI, PCIeGenMax: new(4), PCIeWidthMax: new(16)}}}}
		in.Findings = append(in.Findings, record.Finding{ID: findingid.PCIeLink, Node: "n0", Verdict: record.Warn, Device: gpu,
			Subject: "GPU " + gpu.PCI, Slot: &record.Slot{GTs: 2.5, Lanes: 4, PCI: gpu.PCI}})
		for _, gbps := range c.gbps {
			r := hostToDeviceResult("n0", 0, gbps)
			r.Devices, r.Bytes, r.Seconds = []record.Device{gpu}, c.bytes, []float64{float64(c.bytes) / gbps / 1e9}
			in.Results = append(in.Results, r)
		}
		r := Judge(in)
		if isFailed := r.Nodes[0].Status == Failed; isFailed != (c.want == Failed) {
			t.Errorf("%s: %s", name, r.Nodes[0].Status)
		}
		if behind := r.Conclusion.Behind; c.want == Failed && (!strings.Contains(behind, gpu.PCI) || !strings.Contains(behind, "x4")) {
			t.Errorf("%s: the slot is not named in %q", name, behind)
		}
	}
}
