package measure

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// Peers can fail a node, but it passes only against a reference.
func TestPassNeedsAReference(t *testing.T) {
	type change = func(*AcceptOptions)
	for _, c := range skiptest.First(4, []struct {
		name, statuses, profile string
		share                   float64 // of the first port of gpu001
		change                  change
	}{
		{"five nodes", "ppppp", profile.Auto, 1, nil},
		{"local workers", "uuuuu", "", 1, func(o *AcceptOptions) { o.Invocation.IsLocal = true }},
		{"local workers, and a slow port", "ufuuu", "", 0.5, func(o *AcceptOptions) { o.Invocation.IsLocal = true }},
		{"two nodes", "pp", profile.Auto, 1, nil},
		{"a slow port of four nodes", "pfpp", profile.Auto, 0.5, nil},
		{"--min", "ppppp", "", 1, func(o *AcceptOptions) { o.MinGBps = 10 }},
		{"--min-both", "ppppp", "", 1, func(o *AcceptOptions) { o.MinBothGBps = 10 }},
		{"--only", "u----", "", 1, func(o *AcceptOptions) { o.Only = []string{"gpu000"} }},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := slottedNodes{lanes: []int{16, 16}, share: c.share}.cluster(t, len(c.statuses))
			if o.Profile, o.Invocation.Flags = nil, nil; c.change != nil {
				c.change(&o)
			}
			var progress strings.Builder
			got, err := Accept(t.Context(), setupOn(sim, &progress), o)
			if err != nil || statusLetters(got.Report) != strings.Trim(c.statuses, "-") || got.Profile != c.profile {
				t.Fatalf("%v: statuses %s by the profile %q\n%s", err, statusLetters(got.Report), got.Profile, screenOf(t, got.Report))
			}
			beforeTests, _, _ := strings.Cut(progress.String(), "stage 2 of")
			if lacksOne := strings.Contains(c.statuses, "u"); strings.Contains(beforeTests, accept.MinimumRemedy) != lacksOne {
				t.Errorf("lacks a reference: %t, but before the tests it said\n%s", lacksOne, beforeTests)
			}
			if c.statuses[0] == 'u' && c.share == 1 && !strings.HasPrefix(got.Conclusion.Next, accept.MinimumRemedy) {
				t.Errorf("the next step is %q", got.Conclusion.Next)
			}
		})
	}
}

// The second of five nodes differs from the others. Its checks compare its ports with the 400 Gb/s of most nodes.
func TestAutoFailsNoNodeForItsType(t *testing.T) {
	portsAt := func(maxGbps float64, gbps ...float64) func(*record.Topology) {
		return func(n *record.Topology) {
			for i := range n.NICs {
				n.NICs[i].MaxGbps, n.NICs[i].Gbps = maxGbps, new(gbps[i])
			}
		}
	}
	for _, c := range []struct {
		name   string
		ports  int
		status byte
		change func(*record.Topology)
	}{
		{"slower NICs", 4, 'u', portsAt(200, 200, 200, 200, 200)},
		{"slower NICs, of which one trained down", 4, 'f', portsAt(200, 200, 100, 200, 200)},
		{"a link trained down", 4, 'f', portsAt(400, 400, 200, 400, 400)},
		{"its only NIC is slower", 1, 'u', portsAt(200, 200)},
		{"its only link trained down", 1, 'f', portsAt(400, 200)},
		{"half of the NICs", 4, 'u', func(n *record.Topology) { n.NICs = n.NICs[:2] }},
		{"a NIC is missing", 4, 'f', func(n *record.Topology) { n.NICs = n.NICs[:3] }},
		{"half of the GPUs", 4, 'u', func(n *record.Topology) { n.GPUs = n.GPUs[:2] }},
		{"other GPUs", 1, 'u', func(n *record.Topology) { n.GPUs[0].Name = "NVIDIA A100-SXM4-80GB" }},
	} {
		if testing.Short() && c.ports > 1 {
			continue
		}
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 5, c.ports, "")
			odd := sim.FullTopology("gpu001")
			c.change(&odd)
			sim.TopologyOf = func(host string) record.Topology {
				if host == odd.Node {
					return odd
				}
				return sim.FullTopology(host)
			}
			o.PairTests, sim.SlowPorts = quickPairTests(), map[simcluster.Port]float64{}
			for rail, nic := range odd.NICs {
				if sim.SlowPorts[simcluster.Port{Node: 1, Rail: rail}] = *nic.Gbps / 400; *nic.Gbps < 400 {
					sim.Findings = append(sim.Findings, record.Finding{ID: findingid.RDMAPortRate, Verdict: record.Fail, Node: odd.Node,
						Subject: nic.Name, Device: simcluster.NIC(rail), Got: fmt.Sprint(*nic.Gbps, " Gb/s"), Want: "400 Gb/s"})
				}
			}
			if got := mustAccept(t, sim, o); statusLetters(got.Report) != "p"+string(c.status)+"ppp" {
				t.Errorf("statuses %s\n%s", statusLetters(got.Report), screenOf(t, got.Report))
			}
		})
	}
}

func TestNodeWithoutNCCLPassesOnlyIfNothingNeedsIt(t *testing.T) {
	const limit = "limits:\n  - {test: all_reduce, scope: intra, engine: nccl, memory: device, bytes: 1GiB, at_least: 1, unit: GB/s, source: x}\n"
	for _, c := range []struct {
		statuses, limits string
		without          []int
	}{{"pup", "", []int{1}}, {"ppp", "", []int{0, 1, 2}}, {"uuu", limit, []int{0, 1, 2}}, {"uuu", limit, []int{1, 2}}} {
		simulate(t, fmt.Sprint(c.statuses, c.without), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 3, 2, c.limits)
			sim.TopologyOf, sim.GPUs.NoNCCL, o.PairTests = sim.FullTopology, c.without, quickPairTests()
			o.MinGBps = 10
			if got := mustAccept(t, sim, o); statusLetters(got.Report) != c.statuses {
				t.Errorf("statuses %s\n%s", statusLetters(got.Report), screenOf(t, got.Report))
			}
		})
	}
}

func TestFirstDeliveriesWithoutAProfile(t *testing.T) {
	for _, row := range skiptest.First(1, referenceRows()) {
		simulate(t, row.name, func(t *testing.T) {
			n := newDeliveryTally()
			row.play(t, 0, n)
			if !row.goals[0].isMet(n) || n.wronged > 0 {
				t.Errorf("repeat: make test-deliveries ROWS=%s FIRST_SEED=0 DELIVERIES=1", row.name)
			}
		})
	}
}
