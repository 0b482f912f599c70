package measure

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// For every choice of busy nodes: they are unverified and in no result, and they fail no other node.
func TestBusyNodesAreNotLoaded(t *testing.T) {
	const nodes = 4
	for mask := 1; mask < 1<<nodes; mask++ {
		simulate(t, fmt.Sprintf("%04b", mask), func(t *testing.T) {
			sim, o := gpuAcceptance(t, nodes, 2, twoNodeLimits)
			o.MinGBps, o.IncludeBusy = 45, mask == 1
			var busy []string
			for n := range nodes {
				if host := fmt.Sprintf("gpu%03d", n); mask>>n&1 == 1 {
					busy = append(busy, host)
					sim.Findings = append(sim.Findings, record.Finding{ID: findingid.GPUProcesses, Verdict: record.Warn, Node: host,
						Subject: "GPU 0", Got: "in use by processes [4711]", Remedy: "stop these processes"})
				}
			}
			got := mustAccept(t, sim, o)
			if o.IncludeBusy {
				expectVerdict(t, got, record.Warn, "")
				return
			}
			for _, r := range got.results {
				if slices.ContainsFunc(r.Hosts, func(host string) bool { return slices.Contains(busy, host) }) {
					t.Fatalf("%s ran on %v", r.Op, r.Hosts)
				}
			}
			for _, s := range got.Statuses() {
				mustPass := !slices.Contains(busy, s.Node) && nodes-len(busy) > 1
				if s.Status == accept.Failed || (s.Status == accept.Passed) != mustPass {
					t.Errorf("%+v", s)
				}
			}
			screen := screenOf(t, got.Report)
			if t.Log("\n" + screen); got.Verdict != record.Unknown || !strings.Contains(screen, "--include-busy") {
				t.Errorf("verdict %s; the screen must name the flag", got.Verdict)
			}
		})
	}
}
