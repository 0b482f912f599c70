package measure

import (
	"fmt"
	"slices"
	"testing"

	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

func TestHealthyRacksPassOnEachAlgorithm(t *testing.T) {
	for _, trays := range skiptest.First(1, [][]int{{2, 2}, {18}, {18, 18}}) {
		for _, algorithm := range skiptest.First(1, []string{"NVLSTree", "NVLS", "Ring", "Tree"}) {
			simulate(t, fmt.Sprint(trays, algorithm), func(t *testing.T) {
				sim, o := racksOf(t, naming.InfiniBand, trays...)
				sim.GPUs.Algorithm = algorithm
				expectOutcome(t, mustAccept(t, sim, o), passes)
			})
		}
	}
}

// Collectives stay as fast as on healthy racks. In a single rack, the pairs on NCCL find a detached tray before them.
func TestMoreDomainsThanReportedFail(t *testing.T) {
	for name, change := range map[string]func(*simcluster.GPUs){
		"NVLink is off":   func(g *simcluster.GPUs) { g.MNNVLEnable, g.NetworkBusbw = "0", nil },
		"a detached tray": func(g *simcluster.GPUs) { g.Detached = []int{1} },
	} {
		for _, trays := range skiptest.First(2, [][]int{{3, 3}, {3}, {2}, {18}, {18, 18}}) {
			for _, algorithm := range skiptest.First(1, []string{"NVLSTree", "Ring"}) {
				simulate(t, fmt.Sprint(name, trays, algorithm), func(t *testing.T) {
					sim, o := racksOf(t, naming.InfiniBand, trays...)
					sim.GPUs.Algorithm = algorithm
					change(sim.GPUs)
					got := mustAccept(t, sim, o)
					missesNVLink := slices.ContainsFunc(slices.Concat(got.Set, got.Nodes[1].Findings), func(f record.Finding) bool {
						return f.Verdict == record.Fail && f.Remedy == profile.MNNVLRemedy
					})
					if t.Log(screenOf(t, got.Report)); got.Verdict != record.Fail || !missesNVLink {
						t.Errorf("verdict %s; NVLink is missed: %t", got.Verdict, missesNVLink)
					}
				})
			}
		}
	}
}

func TestNamedProfileJudgesThePortsOfAnEFARack(t *testing.T) {
	for share, passing := range map[float64]int{1: 3, 0.1: 0} {
		simulate(t, fmt.Sprint(share), func(t *testing.T) {
			sim, o := nodeType{"NVIDIA GB200", 4, 900, 4, 400, efaLayer, 1, false}.cluster(t, 3, allPorts(share))
			sim.GPUs.NetworkBusbw = slowTrays(share, 0, 1, 2)
			var err error
			if o.Profile, err = profile.Builtin("gb200-nvl72"); err != nil {
				t.Fatal(err)
			}
			if got := mustAccept(t, sim, o); len(got.Passing()) != passing || (got.Verdict == record.Pass) != (passing > 0) {
				t.Errorf("expected %d trays to pass:\n%s", passing, screenOf(t, got.Report))
			}
		})
	}
}
