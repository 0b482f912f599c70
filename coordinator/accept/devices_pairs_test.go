package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// peerCopyResults returns the results of all ordered pairs of a node's GPUs. A rate of 0 GB/s is an error.
func peerCopyResults(node string, gpus int, class string, gbps func(from, to int) float64) (out []record.Result) {
	for from := range gpus {
		for to := range gpus {
			if from == to {
				continue
			}
			r := record.Result{Op: record.GPUToGPU, Scope: record.DeviceScope, Memory: "cuda", Bytes: 512 << 20, Hosts: []string{node},
				Config: map[string]string{
					record.DeviceName: fmt.Sprintf("GPU %d to GPU %d", from, to), record.DeviceKind: fmt.Sprintf("H100 %d to %d", from, to),
					record.SourceGPU: fmt.Sprint("GPU ", from), record.DestinationGPU: fmt.Sprint("GPU ", to), record.NVLinkClass: class,
				}}
			noise := 1 + 0.002*float64((3*from+to)%5)
			if v := gbps(from, to); v > 0 {
				r.Seconds = []float64{float64(r.Bytes) / (v * noise * 1e9)}
			} else {
				r.Error = "uncorrectable NVLink error"
			}
			out = append(out, r)
		}
	}
	return out
}

// The failed pairs of a node are attributed to the part that explains them, with or without a limit.
func TestPeerCopiesNameThePart(t *testing.T) {
	limited := &Profile{Limits: []Limit{{Test: "gpu to gpu", AtLeast: 335, Unit: "GB/s", Source: "a test"}}}
	both := []*Profile{nil, limited}
	for _, c := range []struct {
		name     string
		gpus     int
		profiles []*Profile
		slow     func(from, to int) bool
		gbps     float64
		want     []string
	}{
		{"healthy", 8, both, func(int, int) bool { return false }, 0, nil},
		{"one GPU at half rate", 8, both, func(a, b int) bool { return a == 3 || b == 3 }, 188, []string{"GPU 3"}},
		{"one of four", 4, both, func(a, b int) bool { return a == 0 || b == 0 }, 188, []string{"GPU 0"}},
		{"one link of 12 lost", 8, []*Profile{nil}, func(a, b int) bool { return a == 7 || b == 7 }, 344, []string{"GPU 7"}},
		{"only sending", 8, both, func(a, _ int) bool { return a == 5 }, 188, []string{"GPU 5"}},
		{"only receiving", 8, both, func(_, b int) bool { return b == 5 }, 188, []string{"GPU 5"}},
		{"copies fail", 8, both, func(a, b int) bool { return a == 2 || b == 2 }, 0, []string{"GPU 2"}},
		{"two GPUs", 8, both, func(a, b int) bool { return a%5 == 1 || b%5 == 1 }, 188, []string{"GPU 1", "GPU 6"}},
		{"one pair", 8, both, func(a, b int) bool { return a*b == 10 }, 188, []string{"GPU 2 and GPU 5"}},
		{"one direction", 8, both, func(a, b int) bool { return a == 4 && b == 1 }, 188, []string{"GPU 4 to GPU 1"}},
		{"a GPU and a pair", 8, both, func(a, b int) bool { return a*b == 0 || a*b == 10 }, 188, []string{"GPU 0", "GPU 2 and GPU 5"}},
		{"two GPUs in all", 2, []*Profile{limited}, func(int, int) bool { return true }, 188, []string{"GPU 0 and GPU 1"}},
		{"the whole node", 8, []*Profile{limited}, func(int, int) bool { return true }, 188, []string{"all 8 GPUs"}},
	} {
		results := peerCopyResults("good", c.gpus, "rank 0", func(int, int) float64 { return 376 })
		results = append(results, peerCopyResults("bad", c.gpus, "rank 0", func(from, to int) float64 {
			if c.slow(from, to) {
				return c.gbps
			}
			return 376
		})...)
		for _, p := range c.profiles {
			var got []string
			findings := Devices(p, results)
			for _, f := range findings {
				if f.Verdict == record.Pass {
					continue
				}
				got = append(got, strings.TrimPrefix(f.Subject, "gpu to gpu, "))
				if f.Node != "bad" || f.Verdict != record.Fail || f.Want == "" || f.Remedy == "" {
					t.Errorf("%s: %+v", c.name, f)
				}
			}
			slices.Sort(got)
			if !slices.Equal(got, c.want) || len(diagnose(Input{Nodes: []string{"bad"}, Profile: p, Results: results})) != len(c.want) {
				t.Errorf("%s, limit %t: flagged %q, want %q", c.name, p != nil, got, c.want)
			}
		}
	}
}

// Over PCIe, a GPU that is alone on its socket is slower by design.
func TestPeerCopiesOverPCIe(t *testing.T) {
	results := peerCopyResults("n0", 5, "", func(from, to int) float64 {
		if from == 4 || to == 4 {
			return 39
		}
		return 55
	})
	if at := SuspectDevices(nil, results); at != nil {
		t.Errorf("flagged results %v", at)
	}
}
