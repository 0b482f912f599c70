package measure

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

const (
	intraOnNCCL  = "test: all_reduce, scope: intra, engine: nccl, memory: device, bytes: 1MiB"
	globalOnNCCL = "test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1MiB"
	unchosenTest = "native cuda global all_reduce 12x1K"
)

// freeRun returns three nodes of four GPUs, and a run that leaves everything to a profile with some limits.
func freeRun(t *testing.T, limits ...string) (*simcluster.Cluster, RunOptions) {
	text := "limits:\n"
	for _, l := range limits {
		text += "- {" + l + ", at_least: 1, unit: GB/s, source: test}\n"
	}
	sim, accepted := gpuAcceptance(t, 3, 4, text)
	o := newRunOptions(t, 1)
	o.Request.Sizes, o.Request.Memory, o.Request.Algorithms = []int64{1 << 10}, bench.MemoryAuto, []string{record.AutoAlgorithm}
	onNCCL := *o.Request
	onNCCL.Engines, onNCCL.NCCL = []string{record.NCCLEngine}, map[string]string{}
	o.ForProfile = true
	o.Freedom = &Freedom{Profile: accepted.Profile, OnNCCL: &onNCCL, Ops: true, Scopes: true, Sizes: true, Ranks: true, Memory: true}
	return sim, o
}

func testsOfRun(ctx context.Context, t *testing.T, sim *simcluster.Cluster, o RunOptions) string {
	got, err := Run(ctx, setupOn(sim, t.Output()), o)
	if err != nil && ctx.Err() == nil || slices.ContainsFunc(got.Results, func(r record.Result) bool { return r.Launch != 0 }) {
		t.Fatalf("error %v, launches %s", err, casesOf(got.Results))
	}
	return strings.Join(sliceutil.Map(got.Results, func(r record.Result) string {
		return fmt.Sprintf("%s %s %s %s %dx%dK", r.Engine, r.Memory, r.Scope, r.Op, r.Ranks, r.RequestedBytes()>>10)
	}), ", ")
}

func TestProfileChoosesTheTest(t *testing.T) {
	const intra, global = "nccl cuda intra all_reduce 4x1024K", "nccl cuda global all_gather 12x1024K"
	both := []string{intraOnNCCL, globalOnNCCL}
	for _, c := range []struct {
		name   string
		limits []string
		change func(*Freedom)
		want   string
	}{
		{"each limit", both, nil, intra + ", " + global},
		{"a limit for fewer nodes", []string{intraOnNCCL, globalOnNCCL + ", max_nodes: 2"}, nil, intra},
		{"a limit for more GPUs", []string{intraOnNCCL + ", ranks: 8"}, nil, unchosenTest},
		{"judged already", []string{intraOnNCCL, "test: all_reduce, scope: global"}, nil, unchosenTest},
		{"host memory", []string{"test: broadcast, scope: cross, memory: host"}, nil, "native host cross broadcast 3x1K"},
		{"one machine", both, func(f *Freedom) { f.OneMachine = true }, intra},
		{"--engine", both, func(f *Freedom) { f.OnNCCL = nil }, unchosenTest},
		{"--sizes", both, func(f *Freedom) { f.Sizes = false }, unchosenTest},
		{"--scope", both, func(f *Freedom) { f.Scopes = false }, global},
		{"--op", both, func(f *Freedom) {
			f.Ops, f.OnNCCL.Ops = false, []schedule.Op{schedule.AllReduce, schedule.Reduce}
		},
			intra + ", nccl cuda intra reduce 4x1024K"},
		{"-f", both[:1], func(f *Freedom) { f.SizeFactor = 64 }, "nccl cuda intra all_reduce 4x1K, nccl cuda intra all_reduce 4x64K, " + intra},
		{"-f 2 steps over the limit's size", both[:1], func(f *Freedom) { f.SizeFactor, f.OnNCCL.Sizes = 2, []int64{768 << 10} },
			"nccl cuda intra all_reduce 4x768K, " + intra},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := freeRun(t, c.limits...)
			if c.change != nil {
				c.change(o.Freedom)
			}
			if got := testsOfRun(t.Context(), t, sim, o); got != c.want {
				t.Errorf("measured %s, expected %s", got, c.want)
			}
		})
	}
	simulate(t, "a node without NCCL", func(t *testing.T) {
		sim, o := freeRun(t, both...)
		sim.GPUs.NoNCCL = []int{2}
		if got := testsOfRun(t.Context(), t, sim, o); got != unchosenTest {
			t.Errorf("measured %s", got)
		}
	})
}

func TestChoiceForAMachineHasAllItsGPUs(t *testing.T) {
	simulate(t, "four GPUs", func(t *testing.T) {
		sim, o := freeRun(t, intraOnNCCL)
		sim.Nodes = 1
		if choice, err := ChooseForMachine(t.Context(), setupOn(sim, t.Output()), o, nil); err != nil || choice.GPUs != 4 {
			t.Errorf("%d GPUs, %v", choice.GPUs, err)
		}
	})
}

func TestProfilesChooseForAnH100(t *testing.T) {
	builtin, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	for p, largest := range map[*profile.Profile]int64{builtin: 16 << 30, profile.NewAuto(): 8 << 30} {
		simulate(t, p.Name, func(t *testing.T) {
			sim, o := freeRun(t, intraOnNCCL)
			sim.Nodes, sim.Ranks, o.Freedom.Profile = 1, 8, p
			sim.TopologyOf = func(host string) record.Topology {
				return record.Topology{Node: host, GPUs: slices.Repeat([]record.GPU{{Name: "NVIDIA H100 80GB HBM3"}}, 8)}
			}
			got := testsOfRun(t.Context(), t, sim, o)
			for _, op := range []string{"all_reduce", "all_gather", "reduce_scatter", "alltoall"} {
				if want := fmt.Sprintf("nccl cuda intra %s 8x%dK", op, largest>>10); !strings.Contains(got, want) {
					t.Errorf("measured %s, but not %s", got, want)
				}
			}
		})
	}
}

func TestProfileKeepsTheCasesOfAResumedRun(t *testing.T) {
	for name, wasChosen := range map[string]bool{"chosen": true, "plain": false} {
		simulate(t, name, func(t *testing.T) {
			sim, first := freeRun(t, intraOnNCCL, globalOnNCCL)
			want := "nccl cuda intra all_reduce 4x1024K, nccl cuda global all_gather 12x1024K"
			if !wasChosen {
				first.Freedom, want = nil, unchosenTest
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			first.Row = func(record.Result) { cancel() }
			testsOfRun(ctx, t, sim, first)

			sim, second := freeRun(t, intraOnNCCL, globalOnNCCL)
			second.Output, second.Resume = "", first.Output
			if got := testsOfRun(t.Context(), t, sim, second); got != want || (sim.Commands[launch.KindCheck] > 0) != wasChosen {
				t.Errorf("has %s, expected %s; commands %v", got, want, sim.Commands)
			}
		})
	}
}
