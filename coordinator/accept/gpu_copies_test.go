package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/profile"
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
			r.Devices = []record.Device{record.GPUDevice(from, ""), record.GPUDevice(to, "")}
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
	limited := &profile.Profile{Limits: []profile.Limit{{Test: "gpu to gpu", AtLeast: 335, Unit: "GB/s", Source: "a test"}}}
	both := []*profile.Profile{nil, limited}
	for _, c := range []struct {
		name     string
		gpus     int
		profiles []*profile.Profile
		slow     func(from, to int) bool
		gbps     float64
		want     []string
	}{
		{"healthy", 8, both, func(int, int) bool { return false }, 0, nil},
		{"one GPU at half rate", 8, both, func(a, b int) bool { return a == 3 || b == 3 }, 188, []string{"GPU 3"}},
		{"one of four", 4, both, func(a, b int) bool { return a == 0 || b == 0 }, 188, []string{"GPU 0"}},
		{"one link of 12 lost", 8, []*profile.Profile{nil}, func(a, b int) bool { return a == 7 || b == 7 }, 344, nil},
		{"two links of 18 lost", 8, []*profile.Profile{nil}, func(a, b int) bool { return a == 7 || b == 7 }, 334, []string{"GPU 7"}},
		{"only sending", 8, both, func(a, _ int) bool { return a == 5 }, 188, []string{"GPU 5"}},
		{"only receiving", 8, both, func(_, b int) bool { return b == 5 }, 188, []string{"GPU 5"}},
		{"copies fail", 8, both, func(a, b int) bool { return a == 2 || b == 2 }, 0, []string{"GPU 2"}},
		{"two GPUs", 8, both, func(a, b int) bool { return a%5 == 1 || b%5 == 1 }, 188, []string{"GPU 1", "GPU 6"}},
		{"one pair", 8, both, func(a, b int) bool { return a*b == 10 }, 188, []string{"GPU 2 and GPU 5"}},
		{"one direction", 8, both, func(a, b int) bool { return a == 4 && b == 1 }, 188, []string{"GPU 4 to GPU 1"}},
		{"a GPU and a pair", 8, both, func(a, b int) bool { return a*b == 0 || a*b == 10 }, 188, []string{"GPU 0", "GPU 2 and GPU 5"}},
		{"two GPUs in all", 2, []*profile.Profile{limited}, func(int, int) bool { return true }, 188, []string{"GPU 0 and GPU 1"}},
		{"the whole node", 8, []*profile.Profile{limited}, func(int, int) bool { return true }, 188, []string{"all 8 GPUs"}},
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

// copyMatrix returns the copies of a node. Each word is a source GPU, and has a digit for each destination: its rate in
// 100 GB/s, 0 if the copy failed, or a dot if there is none.
func copyMatrix(node, class, matrix string) (out []record.Result) {
	for from, row := range strings.Fields(matrix) {
		for to, digit := range row {
			if digit == '.' {
				continue
			}
			r := loopbacksAt(0, 100*float64(digit-'0'))[0]
			r.Op, r.Memory, r.Hosts = record.GPUToGPU, "cuda", []string{node}
			r.Config = map[string]string{record.DeviceKind: fmt.Sprint(from, to), record.NVLinkClass: class,
				record.SourceGPU: fmt.Sprint("g", from), record.DestinationGPU: fmt.Sprint("g", to)}
			r.Devices = []record.Device{{Name: r.Config[record.SourceGPU]}, {Name: r.Config[record.DestinationGPU]}}
			out = append(out, r)
		}
	}
	return out
}

// blamedCopies returns the GPU, its related GPUs, the rate and the limit of each failure.
func blamedCopies(found []record.Finding) (out []any) {
	for _, f := range found {
		if f.Device.Class == record.GPUs {
			f.Device.Name += "all"
		}
		if f.Verdict == record.Fail {
			out = append(out, fmt.Sprintf("%s%v:%.4g/%.4g", f.Device.Name, f.Related, f.Measured.Value, f.Measured.Limit))
		}
	}
	return out
}

func TestPartThatExplainsSlowCopies(t *testing.T) {
	p := &profile.Profile{Limits: []profile.Limit{{Test: "gpu to gpu", AtLeast: 750}}}
	for _, c := range []struct{ rule, matrix, want string }{
		{"healthy", ".99 9.9 99.", ""},
		{"one direction", ".99 9.5 99.", "g1[g2]:500/750"},
		{"both directions are one path", ".69 5.9 99.", "g1[g0]:500/750"},
		{"a chain is two paths", ".69 9.5 99.", "g0[g1]:600/750 g1[g2]:500/750"},
		{"so is the opposite chain", ".99 6.9 95.", "g1[g0]:600/750 g2[g1]:500/750"},
		{"a GPU sends slowly", ".99 6.5 99.", "g1[]:500/750"},
		{"a GPU receives slowly", ".95 9.6 99.", "g2[]:500/750"},
		{"one fast partner clears a GPU", ".569 9.99 99.9 999.", "g0[g1]:500/750 g0[g2]:600/750"},
		{"a GPU, and a path between others", ".656 6.99 69.6 699.", "g0[]:500/750 g2[g3]:600/750"},
		{"two GPUs count their common pair once", ".4666 6.566 99.99 999.9 9999.", "g0[]:400/750 g1[]:500/750"},
		{"two senders explain their receiver", ".45 6.5 99.", "g0[]:400/750 g1[]:500/750"},
		{"half of the pairs are not most", ".166 6.99 69.9 699.", "g0[]:100/750"},
		{"a node of two has only a path", ".5 5.", "g0[g1]:500/750"},
		{"all of three", ".55 5.5 55.", "all[]:500/750"},
		{"all, and one GPU is slower still", ".555 5.55 55.5 212.", "all[]:500/750 g3[]:100/750"},
	} {
		expectThat(t, c.rule, c.want, blamedCopies(Devices(p, copyMatrix("a", "", c.matrix)))...)
	}
	evidence := Devices(p, copyMatrix("a", "", ".56 4.9 99."))[0].Evidence[0]
	expectThat(t, "the number and range of merged copies", "[3] [400 600]", numbersOfText(evidence.From), numbersOfText(evidence.Value))
	twoNodes := slices.Concat(copyMatrix("a", "", ".5 9."), copyMatrix("b", "", ".9 6."))
	expectThat(t, "nodes are apart", "g0[g1]:500/750 g1[g0]:600/750", blamedCopies(Devices(p, twoNodes))...)
	expectThat(t, "a pass has no related GPU", "[]", Devices(p, twoNodes)[1].Related)
}

func TestNVLinkPairsAreComparedWithinTheirNode(t *testing.T) {
	const slowGPU = ".566 6.88 68.8 688."
	for _, c := range []struct {
		rule, class, matrix, want string
		limit                     float64
	}{
		{"10 % below the pairs of the other GPUs", "NV18", slowGPU, "g0[]:500/720", 100},
		{"a missed limit goes first", "NV18", slowGPU, "g0[]:500/700", 700},
		{"PCIe paths differ by design", "", slowGPU, "", 0},
		{"a copy without a rate is not slow", "NV18", ".088 8.88 88.8 888.", "", 0},
	} {
		p := &profile.Profile{Limits: []profile.Limit{{Test: "gpu to gpu", AtLeast: c.limit}}}
		found := Devices(p, copyMatrix("a", c.class, c.matrix))
		expectThat(t, c.rule, c.want, blamedCopies(found)...)
		expectThat(t, c.rule+": relative", fmt.Sprint(c.limit == 100), found[0].Measured.Relative)
	}
	results := copyMatrix("a", "NV18", ".488 8.88 88.8 888.")
	results[0].Config[record.NVLinkClass], results[1].Bytes = "NV9", 5e8
	expectThat(t, "other links or sizes are not peers", "", blamedCopies(Devices(nil, results))...)
}

func TestWrongCopiesFailTheirNodeAndKeepTheirRow(t *testing.T) {
	for _, c := range []struct {
		rule     string
		matrices []string // by node; 0 is wrong data
		want     Status   // of the first
	}{
		{"a lone node", []string{".0 0."}, Failed},
		{"one of its pairs", []string{".09 9.9 99."}, Failed},
		{"one of two nodes", []string{".0 0.", ".9 9."}, Failed},
		{"all nodes", []string{".0 0.", ".0 0."}, Unverified},
	} {
		var in Input
		for i, matrix := range c.matrices {
			in.Nodes = append(in.Nodes, fmt.Sprint("n", i))
			in.Results = append(in.Results, copyMatrix(in.Nodes[i], "", matrix)...)
		}
		for i := range in.Results {
			if r := &in.Results[i]; r.Error != "" {
				r.Wrong = new(int64(64))
			}
		}
		r := Judge(in)
		expectThat(t, c.rule, string(c.want), r.Nodes[0].Status)
		var screen strings.Builder
		err := r.WriteTable(&screen, "")
		if err != nil || !strings.Contains(strings.Join(strings.Fields(screen.String()), " "), "gpu to gpu wrong data none fail: n0") {
			t.Errorf("%s: %v\n%s", c.rule, err, &screen)
		}
	}
}
