package measure

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// addGPUs gives each rank a GPU, and passes all other replies to edit.
func addGPUs(c *simcluster.Cluster, edit func(cmd simcluster.Command, node int, reply any) any) {
	c.EditReply = func(cmd simcluster.Command, node int, reply any) any {
		open, ok := reply.(launch.OpenReply)
		if !ok {
			return edit(cmd, node, reply)
		}
		open.GPUs = launch.GPUs{Islands: make([]int, c.Ranks)}
		for i := range c.Ranks {
			open.GPUs.Own, open.GPUs.IDs = append(open.GPUs.Own, fmt.Sprint("GPU ", i)), append(open.GPUs.IDs, fmt.Sprint(node, i))
		}
		return open
	}
}

// probeFault makes rail 1 of some nodes answer the probe with a fault.
func probeFault(tooFar bool, nodes ...int) func(simcluster.Command, int, any) any {
	return func(cmd simcluster.Command, node int, reply any) any {
		if cmd.Kind != launch.KindStreamProbe || !slices.Contains(nodes, node) {
			return reply
		}
		return launch.StreamProbeReply{Faults: []launch.GPUDirectFault{{Rank: 1, Why: "simulated", TooFar: tooFar}}}
	}
}

// brokenStream makes the streams that rail 1 of node 4 sends from GPU memory fail.
func brokenStream() func(simcluster.Command, int, any) any {
	var inGPU, failed bool
	return func(cmd simcluster.Command, node int, reply any) any {
		if hellos, ok := reply.(launch.StreamHellos); ok {
			inGPU = string(hellos.Ends[0].Stream) == simcluster.GPUHello
		}
		if r, ok := reply.(launch.StreamReply); ok && node == 4 && cmd.Kind != launch.KindStreamLatency {
			if cmd.Kind == launch.KindStreamStop {
				failed = inGPU && r.Ends[1].Median > 0
			}
			if failed {
				r.Ends[1] = launch.StreamOutcome{Error: "local protection error"}
			}
		}
		return reply
	}
}

func TestPairsInGPUMemory(t *testing.T) {
	all := []int{0, 1, 2, 3, 4, 5}
	for _, c := range []struct {
		name, flag string
		edit       func(simcluster.Command, int, any) any
		memory     string
		culprits   string
	}{
		{name: "default", edit: probeFault(false), memory: "cuda"},
		{name: "--memory host", flag: record.MemoryHost, edit: probeFault(false, 4), memory: "host"},
		{name: "a port cannot register", edit: probeFault(false, 4), memory: "cuda", culprits: "gpu004[1]"},
		{name: "a port is too far", edit: probeFault(true, 4), memory: "cuda", culprits: "gpu004[1]"},
		{name: "a rail is too far on all nodes", edit: probeFault(true, all...), memory: "host"},
		{name: "--memory gpu ignores the distance", flag: bench.MemoryGPU, edit: probeFault(true, all...), memory: "cuda"},
		{name: "a stream fails", edit: brokenStream(), memory: "cuda", culprits: "gpu004[1]"},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, len(all), 2), newPairOptions(t)
			o.Memory = c.flag
			addGPUs(sim, c.edit)
			out, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil {
				t.Fatal(err)
			}
			culprits := ""
			for _, x := range out.Report.Culprits {
				culprits += strings.Join(x.Nodes, " ") + fmt.Sprint(x.Rails)
			}
			if kind := pairs.KindOf(out.Results); kind.Memory != c.memory || culprits != c.culprits || len(sim.Launches) != 1 {
				t.Errorf("%+v, culprits %q, %d launches; want %s, %q, 1", kind, culprits, len(sim.Launches), c.memory, c.culprits)
			}
			if again := pairs.InHostMemory(out.Results); (len(again) > 0) != (c.culprits != "") {
				t.Errorf("measured again in host memory: %+v", again)
			}
			for _, r := range out.Results {
				if err := r.Check(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// The number of commands does not grow with the cluster, so the pairs of 64 nodes take about a minute.
func TestPairsTimeOnManyNodes(t *testing.T) {
	simulate(t, "64 nodes", func(t *testing.T) {
		sim, o := newCluster(t, 64, 8), newPairOptions(t)
		o.Time = 50 * time.Millisecond
		began := time.Now()
		out, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil || out.Report.Verdict() != record.Pass {
			t.Fatalf("%v, report %+v", err, out.Report)
		}
		took := time.Since(began)
		t.Log(took, sim.Commands)
		if opens, tests := sim.Commands[launch.KindStreamOpen], sim.Commands[launch.KindStreamStart]; opens != 12 || tests != 36 ||
			took > 90*time.Second {
			t.Errorf("%d connections and %d tests in %s; want 12 and 36", opens, tests, took)
		}
	})
}

// One disturbed test fails no node, with or without a limit: its pairs are measured again.
func TestPairsMeasureADisturbedTestAgain(t *testing.T) {
	for _, limit := range []float64{0, 45} {
		simulate(t, fmt.Sprint("limit ", limit), func(t *testing.T) {
			sim, o := newCluster(t, 6, 2), newPairOptions(t)
			o.MinGBps = limit
			sim.Bandwidth = func(from, to, _ int) float64 {
				if sim.Commands[launch.KindStreamStart] == 4 && (from == 4 || to == 4) {
					return simcluster.LineRate / 3
				}
				return simcluster.LineRate
			}
			out, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil || out.Report.Verdict() != record.Pass || sim.Commands[launch.KindStreamStart] <= 5*3 {
				t.Errorf("%v after %d tests, report %+v", err, sim.Commands[launch.KindStreamStart], out.Report)
			}
		})
	}
}
