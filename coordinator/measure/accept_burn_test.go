package measure

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// A GPU that miscalculates at the end of the soak, and one that becomes slow, fail their nodes and no others.
func TestSoakJudgesGPUs(t *testing.T) {
	simulate(t, "two faults", func(t *testing.T) {
		sim, o := newCluster(t, 6, 2), newAcceptOptions(t)
		o.Soak = 5 * time.Minute
		var began time.Time
		sim.EditReply = func(c simcluster.Command, node int, reply any) any {
			if open, ok := reply.(launch.OpenReply); ok {
				open.SupportsGPUBurn = true
				return open
			}
			if c.Kind != launch.KindGPUBurn {
				return reply
			}
			if began.IsZero() {
				began = time.Now()
			}
			var loads []launch.GPULoad
			for gpu := range 2 {
				loads = append(loads, launch.GPULoad{Device: fmt.Sprint("GPU ", gpu), Kind: "H100", GFLOPS: 44000, Threads: 270336})
			}
			if node == 1 && time.Since(began) > o.Soak-30*time.Second {
				loads[1].Wrong = 1
			}
			if node == 2 && time.Since(began) > o.Soak/2 {
				loads[0].GFLOPS = 35000
			}
			return launch.GPUBurnReply{Loads: loads}
		}
		report, err := Accept(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		var failed []string
		for _, f := range report.Findings() {
			if f.Verdict == record.Fail && f.Node != "" {
				failed = append(failed, f.Node+" "+f.Subject)
			}
		}
		want := []string{"gpu001 results under load, GPU 1", "gpu002 compute rate, GPU 0"}
		if !slices.Equal(failed, want) || !slices.Equal(report.Failing(), []string{"gpu001", "gpu002"}) {
			t.Errorf("failed %q on %q, want %q; gaps %q", failed, report.Failing(), want, report.Gaps)
		}
	})
}

// GPUs that could not be loaded are unknown. A node without GPUs has no finding.
func TestSoakWithoutLoad(t *testing.T) {
	b := newSoakBurn()
	b.idle["a"], b.idle["b"] = "no CUDA driver", "no CUDA driver"
	got := b.findings([]record.Topology{{Node: "a"}, {Node: "b", GPUs: make([]record.GPU, 8)}})
	if len(got) != 1 || got[0].Node != "b" || got[0].Verdict != record.Unknown {
		t.Errorf("%+v", got)
	}
}
