package measure

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

const (
	twoNodeLimits = `limits:
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, max_nodes: 2, bytes: 1GiB, max_bytes: 16GiB, mean: true,
     at_least: 350, unit: GB/s, source: a test}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 3, bytes: 8GiB, at_least: 300, unit: GB/s, source: a test}
`
	rackLimits = `gpus: {count: 1, product: GB200, nvlink_domain_nodes: 3, source: a test}
limits:
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, nvlink_domain: inside, bytes: 8GiB,
     at_least: 350, unit: GB/s, source: a test}
`
)

// gpuAcceptance returns healthy nodes with GPUs and NCCL, and the default options with a profile, if any.
func gpuAcceptance(t *testing.T, nodes, ranks int, limits string) (*simcluster.Cluster, AcceptOptions) {
	sim, o := newCluster(t, nodes, ranks), defaultAcceptOptions(t)
	sim.GPUs, o.GPUBytes = &simcluster.GPUs{}, GPUCollectiveBytes
	if limits != "" {
		var err error
		if o.Profile, err = profile.Parse(strings.NewReader("name: test\n"+limits), "test"); err != nil {
			t.Fatal(err)
		}
	}
	return sim, o
}

// withReference adds a --min that any working port reaches, if neither the options nor the profile auto would give the pairs a
// limit. A comparison with their peers still fails the slow nodes.
func withReference(sim *simcluster.Cluster, o AcceptOptions) AcceptOptions {
	getsAuto := o.Profile.IsAuto() || o.Profile == nil && sim.TopologyOf != nil && len(o.Only) == 0
	if !getsAuto && !o.Profile.LimitsPairs() && o.MinGBps+o.MinBothGBps == 0 {
		o.MinGBps = 0.01
	}
	return o
}

func mustAccept(t *testing.T, sim *simcluster.Cluster, o AcceptOptions) *AcceptResult {
	t.Helper()
	got, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, o))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func expectVerdict(t *testing.T, got *AcceptResult, verdict record.Verdict, failing string) {
	t.Helper()
	if names := strings.Join(got.Failing(), " "); got.Verdict != verdict || names != failing {
		t.Errorf("%s, failing %q; want %s, %q\n%+v", got.Verdict, names, verdict, failing, got.Stages)
		for _, f := range got.Findings() {
			if f.Verdict != record.Pass {
				t.Logf("%+v", f)
			}
		}
	}
}

// slowOnNCCL returns a Busbw function in which groups of several nodes reach half the rate if they include a bad node.
func slowOnNCCL(bad ...int) func([]int, int) float64 {
	return func(nodes []int, _ int) float64 {
		if len(nodes) > 1 && slices.ContainsFunc(nodes, func(n int) bool { return slices.Contains(bad, n) }) {
			return simcluster.NCCLRate / 2
		}
		return simcluster.NCCLRate
	}
}

func TestAcceptMeasuresGPUsWithoutProfile(t *testing.T) {
	for memory, want := range map[string]string{
		"auto": "native cuda blocks all_reduce 1 GiB; native cuda global all_gather 1 GiB; native cuda global all_reduce 1 GiB; " +
			"native cuda global broadcast 1 GiB; native cuda intra all_reduce 1 GiB; nccl cuda blocks all_reduce 1 GiB; " +
			"nccl cuda global all_gather 1 GiB; nccl cuda global all_reduce 1 GiB; nccl cuda global alltoall 1 GiB; " +
			"nccl cuda intra all_reduce 1 GiB",
		"host": "native host blocks all_reduce 16 MiB; native host global all_gather 16 MiB; native host global all_reduce 16 MiB; " +
			"native host global broadcast 16 MiB; native host intra all_reduce 16 MiB",
	} {
		simulate(t, memory, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 8, 2, "")
			o.Memory = memory
			got := mustAccept(t, sim, o)
			expectVerdict(t, got, record.Pass, "")
			var kinds []string
			for _, r := range got.results {
				if r.Scope != record.PairScope && r.Scope != record.DeviceScope {
					kinds = append(kinds, fmt.Sprint(r.Engine, " ", r.Memory, " ", r.Scope, " ", r.Op, " ", textfmt.Size(r.Bytes)))
				}
			}
			slices.Sort(kinds)
			if text := strings.Join(slices.Compact(kinds), "; "); text != want {
				t.Errorf("measured %s\nwant %s", text, want)
			}
			if kind := pairs.KindOf(got.results); !kind.Streamed || (kind.Memory == record.MemoryHost) != (memory == "host") {
				t.Errorf("pairs: %+v", kind)
			}
			if memory == "auto" && pairs.KindOf(readResults(t, filepath.Join(o.Out, "pairs-nccl.jsonl.zst"))).Engine != record.NCCLEngine {
				t.Error("no pairs on NCCL")
			}
		})
	}
}

// Wherever the bad node is, also among an odd number, it alone fails, and the others are measured as a set without it.
func TestAcceptFindsTheBadNodeOfABlock(t *testing.T) {
	for _, c := range skiptest.First(1, []struct {
		nodes int
		bad   []int
	}{{3, []int{0}}, {3, []int{1}}, {3, []int{2}}, {4, []int{1}}, {5, nil}, {5, []int{3}}, {5, []int{4}}, {7, []int{2, 3, 6}}}) {
		simulate(t, fmt.Sprint(c), func(t *testing.T) {
			sim, o := gpuAcceptance(t, c.nodes, 2, twoNodeLimits)
			sim.GPUs.Busbw, o.MinGBps, o.MinBothGBps = slowOnNCCL(c.bad...), 40, 40
			got := mustAccept(t, sim, o)
			var failing []string
			verdict := record.Pass
			for _, n := range c.bad {
				failing, verdict = append(failing, simcluster.Host(n)), record.Fail
			}
			expectVerdict(t, got, verdict, strings.Join(failing, " "))
			if left := c.nodes - len(c.bad); !slices.ContainsFunc(got.results, func(r record.Result) bool {
				return r.Op == "alltoall" && r.Scope == record.GlobalScope && r.Nodes == left
			}) {
				t.Errorf("the other %d nodes were not measured together", left)
			}
		})
	}
}

func TestAcceptBlocks(t *testing.T) {
	simulate(t, "slow only while others run", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 8, 2, twoNodeLimits)
		sim.GPUs.Busbw = func(nodes []int, groups int) float64 {
			if len(nodes) == 1 {
				groups = 1
			}
			return simcluster.NCCLRate / float64(groups)
		}
		expectVerdict(t, mustAccept(t, sim, o), record.Pass, "")
	})
	simulate(t, "all slow fails no node", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 2, twoNodeLimits)
		sim.GPUs.Busbw = slowOnNCCL(0, 1, 2, 3, 4, 5)
		if got := mustAccept(t, sim, o); got.Verdict != record.Fail || statusLetters(got.Report) != "uuuuuu" {
			t.Error(screenOf(t, got.Report))
		}
	})
	simulate(t, "interleaved racks, one short of a tray", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 8, 2, rackLimits)
		sim.TopologyOf = func(host string) record.Topology {
			fabric := &record.Fabric{State: "completed", ClusterUUID: "1234", CliqueID: new(int(host[5]-'0') % 3)}
			return record.Topology{Node: host, GPUs: []record.GPU{{Name: "GB200", Fabric: fabric}}}
		}
		var racks []string
		for _, r := range mustAccept(t, sim, o).results {
			if r.Bytes == 8<<30 {
				racks = append(racks, fmt.Sprint(r.Blocks))
			}
		}
		if got := strings.Join(racks, " "); got != "[[0 3 6] [1 4 7]] [[2 5]]" {
			t.Errorf("the limit of a rack was measured on %s", got)
		}
	})
}

// A fault of the set-up fails no node.
func TestAcceptWithoutLibraries(t *testing.T) {
	for _, c := range skiptest.First(1, []struct {
		name    string
		gpus    simcluster.GPUs
		unknown int // nodes with an unknown finding and its remedy
		onNCCL  int // nodes of the largest test on NCCL
		pairs   string
	}{
		{"one lacks NCCL", simcluster.GPUs{NoNCCL: []int{2}}, 1, 5, record.NativeEngine},
		{"one lacks CUDA", simcluster.GPUs{NoCUDA: []int{0}}, 1, 5, record.NativeEngine},
		{"all lack NCCL", simcluster.GPUs{NoNCCL: []int{0, 1, 2, 3, 4, 5}}, 6, 0, record.NativeEngine},
		{"no queue pairs", simcluster.GPUs{NoQueuePairs: true}, 0, 6, record.NCCLEngine},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 6, 2, twoNodeLimits)
			sim.GPUs = &c.gpus
			got := mustAccept(t, sim, o)
			if c.onNCCL == 0 { // no limit was judged
				expectVerdict(t, got, record.Warn, "")
			} else {
				expectVerdict(t, got, record.Pass, "")
			}
			unknown, onNCCL := 0, 0
			for _, f := range got.Findings() {
				if f.ID == findingid.NCCL && f.Verdict == record.Unknown && f.Node != "" && f.Remedy != "" {
					unknown++
				}
			}
			for _, r := range got.results {
				if r.Engine == record.NCCLEngine {
					onNCCL = max(onNCCL, r.Nodes)
				}
			}
			if engine := pairs.KindOf(got.results).Engine; unknown != c.unknown || onNCCL != c.onNCCL || engine != c.pairs {
				t.Errorf("%d unknown, %d on NCCL, pairs on %s; want %+v", unknown, onNCCL, engine, c)
			}
		})
	}
	for name, broken := range map[string][]int{"NCCL fails everywhere": {0, 1, 2, 3, 4, 5}, "NCCL fails on one node": {4}} {
		simulate(t, name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 6, 2, "")
			sim.Fail = func(c simcluster.Command) error {
				for _, node := range broken {
					if err := simcluster.NodeFailure(c.Spec, node); err != nil && c.Kind == launch.KindCase && c.Case.NCCL != nil {
						return err
					}
				}
				return nil
			}
			if got := mustAccept(t, sim, o); len(broken) == 1 {
				expectVerdict(t, got, record.Fail, "gpu004")
			} else {
				expectVerdict(t, got, record.Unknown, "gpu000 gpu001 gpu002 gpu003 gpu004 gpu005")
			}
		})
	}
}

// With GPUs, NCCL and limits of up to 16 GiB, an acceptance stays within its default budget.
func TestMinutesToAVerdictOnGPUs(t *testing.T) {
	if testing.Short() {
		t.Skip("takes many seconds of CPU time")
	}
	for _, nodes := range []int{2, 64} {
		simulate(t, fmt.Sprint(nodes), func(t *testing.T) {
			sim, o := gpuAcceptance(t, nodes, 8, twoNodeLimits)
			o.MinGBps, o.MinBothGBps = 40, 40
			var log strings.Builder
			began := time.Now()
			got, err := Accept(t.Context(), setupOn(sim, &log), withReference(sim, o))
			if err != nil {
				t.Fatal(err)
			}
			took := time.Since(began)
			expectVerdict(t, got, record.Pass, "")
			if lines := strings.Count(log.String(), "\n"); took > o.Budget || lines < int(took/(2*statusInterval)) {
				t.Errorf("%s with %d lines of progress", took, lines)
			}
			t.Logf("%s, %d launches, %d sets of communicators; %+v", took.Round(time.Second), len(sim.Launches), sim.GPUs.Communicators, got.Stages)
		})
	}
}

// Other load on the CPUs explains a slow collective within a node in host memory, but not a large one in GPU memory.
func TestCollectiveWithinNodeIsRepeatedOnlyIfItDependsOnCPUs(t *testing.T) {
	const (
		hostLimit = "limits:\n  - {test: all_reduce, scope: intra, memory: host, at_least: 20, unit: GB/s, source: a test}\n"
		always    = 100
	)
	for name, c := range map[string]struct {
		nodes           int
		memory, limits  string
		slowRuns, runs  int // of all_reduce within node 1, on busbw's engine
		expectedFailing string
	}{
		"healthy":               {5, "host", "", 0, 1, ""},
		"slow once":             {5, "host", "", 1, 2, ""},
		"slow six times":        {5, "host", "", 6, 7, ""},
		"always slow":           {5, "host", "", always, 7, "gpu001"},
		"meets the limit":       {2, "host", hostLimit, 0, 1, ""},
		"below the limit once":  {2, "host", hostLimit, 1, 2, ""},
		"stays below the limit": {2, "host", hostLimit, always, 7, "gpu001"},
		"slow once on GPUs":     {5, "auto", "", 1, 1, "gpu001"},
	} {
		simulate(t, name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, c.nodes, 2, c.limits)
			o.Memory, o.MinGBps, o.MinBothGBps = c.memory, 40, 40
			runs := 0
			sim.EditReply = func(command simcluster.Command, node int, reply any) any {
				if node != 1 || command.Case.Scope != record.IntraScope || command.Case.NCCL != nil {
					return reply
				}
				if command.Kind == launch.KindCase {
					runs++
				}
				if batch, ok := reply.(launch.BatchReply); ok && runs <= c.slowRuns {
					batch.RankP50[0] *= 2
				}
				return reply
			}
			got := mustAccept(t, sim, o)
			if failing := strings.Join(withStatusFailed(got), " "); failing != c.expectedFailing || runs != c.runs {
				t.Errorf("%q failed after %d runs, expected %q after %d:\n%s", failing, runs, c.expectedFailing, c.runs, screenOf(t, got.Report))
			}
			if c.expectedFailing == "" && len(got.Passing()) != c.nodes {
				t.Errorf("only %v passed", got.Passing())
			}
		})
	}
}
