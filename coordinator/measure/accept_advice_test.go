package measure

import (
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

func TestHeadlineBlamesNoNodeForALateJob(t *testing.T) {
	simulate(t, "job", func(t *testing.T) {
		healthy, o := h100s(t, 3)
		job := simcluster.Event{Kind: simcluster.LateJob, At: 8 * time.Second, For: simcluster.Forever, Nodes: []int{0}, Fraction: 0.5}
		sim, _, stop := simcluster.History{Nodes: 3, Ranks: 8, GPUs: true, Events: []simcluster.Event{job}}.Start(t.Context(), o.Out)
		defer stop()
		sim.GPUs = healthy.GPUs
		got := mustAccept(t, sim, o)
		said := got.Conclusion.Nodes
		if statusLetters(got.Report) != "upp" || strings.Contains(said, "failed") || !strings.Contains(said, "verified (gpu000)") {
			t.Errorf("statuses %s, headline %q", statusLetters(got.Report), said)
		}
	})
}

// Either end may have the bad cable. It still has its port and its remedy, and no shared problem takes its symptoms.
func TestBadCableBetweenTwoNodes(t *testing.T) {
	for _, p := range sharedProblems()[:3] {
		simulate(t, p.name, func(t *testing.T) {
			sim, o := h100s(t, 2)
			p.plant(sim, 2)
			sim.SlowPorts = map[simcluster.Port]float64{{Node: 1, Rail: 2}: 0.42}
			got := mustAccept(t, sim, o)
			i := slices.IndexFunc(got.Causes, func(c accept.Cause) bool { return c.Undecided })
			if i != 1 || got.Causes[i].Remedy == "" || len(got.Causes[0].Symptoms) > 0 || !strings.Contains(got.Conclusion.Nodes, "mlx5_2") {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}

func TestOtherNetworkThanOrdered(t *testing.T) {
	simulate(t, "RoCE was ordered", func(t *testing.T) {
		sim, o := h100s(t, 2)
		o.Profile = o.Profile.WithNetwork(record.Network{Ports: 8, Gbps: 400, Link: "Ethernet"})
		got := mustAccept(t, sim, o)
		screen := screenOf(t, got.Report)
		namesBoth := strings.Contains(screen, "Ethernet") && strings.Contains(screen, "InfiniBand")
		if statusLetters(got.Report) != "uu" || !namesBoth || !strings.Contains(got.Conclusion.Next, "--network") {
			t.Error(screen)
		}
	})
}
