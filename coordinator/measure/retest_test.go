package measure

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports"
	"busbw/reports/findingid"
	"busbw/reports/textfmt"
)

// simulatedInvocation stands for the flags of a test's options. A suggested command must repeat them.
func simulatedInvocation() accept.Invocation {
	return accept.Invocation{JoinFlags: "--join sim", Flags: map[string]string{"accept": "--kept flags", "pairs": "--kept flags"}}
}

// onlyOf returns the nodes of --only in a suggested command, or nil if it is for the whole cluster.
func onlyOf(t *testing.T, verb, suggestion string) []string {
	t.Helper()
	_, rest, ok := strings.Cut(suggestion, "busbw "+verb+" --join sim --kept flags")
	list, hasOnly := strings.CutPrefix(rest, " --only ")
	names, err := textfmt.ParseHostlist(strings.Trim(list, "'"))
	if !ok || err != nil || !hasOnly && rest != "" {
		t.Fatalf("%q is no re-test by busbw %s", suggestion, verb)
	}
	return names
}

// retestPasses runs a suggested acceptance with the options of the first, and reports whether its exit status is 0.
func retestPasses(t *testing.T, sim *simcluster.Cluster, o AcceptOptions, suggestion string) (passed bool, headline string) {
	t.Helper()
	o.Only, o.Out = onlyOf(t, "accept", suggestion), t.TempDir()
	got, err := Accept(t.Context(), setupOn(sim, io.Discard), o)
	if err != nil {
		return false, err.Error()
	}
	return (got.Verdict == reports.Pass || got.Verdict == reports.Warn) && len(got.Failing()) == 0, got.Conclusion.Nodes
}

// suggestions returns the distinct commands of a report.
func suggestions(r *AcceptResult) (commands []string) {
	_, next, _ := strings.Cut(r.Conclusion.Next, "busbw accept ")
	commands = append(commands, "busbw accept "+next)
	for _, f := range r.Failures {
		commands = textfmt.AppendUnique(commands, f.Command)
	}
	return commands
}

func healthyH100s(t *testing.T, nodes int) (*simcluster.Cluster, AcceptOptions) {
	sim, o := gpuAcceptance(t, nodes, 8, "")
	sim.GPUs.Busbw = func([]int, int) float64 { return 480 }
	o.Profile, o.Invocation, o.Rounds = h100Limits(t), simulatedInvocation(), 5
	return sim, o
}

// slowFrom makes groups of at least so many nodes slow on NCCL if they include a bad node.
func slowFrom(size int, bad ...int) func([]int, int) float64 {
	return func(nodes []int, _ int) float64 {
		if len(nodes) >= size && slices.ContainsFunc(nodes, func(n int) bool { return slices.Contains(bad, n) }) {
			return 100
		}
		return 480
	}
}

// These faults show only against a limit, on NCCL, or on many nodes.
func TestRetestKeepsWhatShowsTheFault(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, c := range []struct {
		name, only string
		plant      func(*simcluster.Cluster)
	}{
		{"slow on NCCL", "gpu007", func(sim *simcluster.Cluster) { sim.GPUs.Busbw = slowFrom(2, 7) }},
		{"port just below the limit", "gpu007", func(sim *simcluster.Cluster) {
			sim.SlowPorts = map[simcluster.Port]float64{{Node: 7, Rail: 5}: 0.96}
		}},
		{"every port", "", func(sim *simcluster.Cluster) { sim.Bandwidth = func(_, _, _ int) float64 { return 35 } }},
		{"only large groups", "", func(sim *simcluster.Cluster) { sim.GPUs.Busbw = slowFrom(8, 7) }},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := healthyH100s(t, 8)
			c.plant(sim)
			got := mustAccept(t, sim, o)
			if only := strings.Join(onlyOf(t, "accept", got.Conclusion.Next), " "); got.Verdict != reports.Fail || only != c.only {
				t.Fatalf("%+v; want --only %q", got.Conclusion, c.only)
			}
			for _, command := range suggestions(got) {
				if passed, headline := retestPasses(t, sim, o, command); passed {
					t.Errorf("before the repair, %s: %s", command, headline)
				}
			}
			repaired, _ := healthyH100s(t, 8)
			if passed, headline := retestPasses(t, repaired, o, got.Conclusion.Next); !passed {
				t.Errorf("after the repair: %s", headline)
			}
		})
	}
}

// Node 6 is tested. Whatever is wrong with its neighbours, it passes if it is healthy and fails if it is not.
func TestOnlyBesideFaultyPartners(t *testing.T) {
	slowPorts := func(nodes ...int) func(*simcluster.Cluster) {
		return func(sim *simcluster.Cluster) {
			for _, n := range nodes {
				sim.SlowPorts[simcluster.Port{Node: n}] = 0.5
			}
		}
	}
	finding := func(id string, v reports.Verdict) func(*simcluster.Cluster) {
		return func(sim *simcluster.Cluster) { sim.Findings = []reports.Finding{{ID: id, Verdict: v, Node: "gpu005"}} }
	}
	for name, plant := range map[string]func(*simcluster.Cluster){
		"healthy":      func(*simcluster.Cluster) {},
		"slow port":    slowPorts(5),
		"all slow":     slowPorts(3, 4, 5, 7, 8),
		"slow on NCCL": func(sim *simcluster.Cluster) { sim.GPUs.Busbw = slowOnNCCL(5) },
		"without NCCL": func(sim *simcluster.Cluster) { sim.GPUs.NoNCCL = []int{3, 4, 5, 7, 8} },
		"crashing":     func(sim *simcluster.Cluster) { sim.Fail = crash(5) },
		"failed check": finding(findingid.PCIeLink, reports.Fail),
		"busy":         finding(findingid.GPUProcesses, reports.Warn),
	} {
		for _, faulty := range []bool{false, true} {
			simulate(t, name, func(t *testing.T) {
				sim, o := gpuAcceptance(t, 12, 2, twoNodeLimits)
				sim.SlowPorts, o.Only, o.MinGBps = map[simcluster.Port]float64{}, []string{"gpu006"}, 45
				plant(sim)
				passing, failing := "gpu006", ""
				if faulty {
					slowPorts(6)(sim)
					passing, failing = failing, passing
				}
				got := mustAccept(t, sim, o)
				if strings.Join(got.Passing(), " ") != passing || strings.Join(got.Failing(), " ") != failing ||
					len(got.Statuses()) != 1 || (got.Verdict == reports.Fail) != faulty {
					t.Errorf("faulty %t: %s; %+v", faulty, got.Conclusion.Nodes, got.Statuses())
				}
				if _, unfit, _ := strings.Cut(got.Conclusion.Nodes, "unfit"); !faulty && strings.Contains(unfit, "gpu005") == (name == "healthy") {
					t.Errorf("headline: %s", got.Conclusion.Nodes)
				}
				if stored, _, err := reports.ReadFile(filepath.Join(o.Out, "results.jsonl.zst")); err != nil || len(stored) < len(got.results) ||
					!faulty && name != "healthy" && slices.ContainsFunc(stored, func(r reports.Result) bool { return slices.Contains(r.Hosts, "gpu005") }) {
					t.Errorf("%d results are stored, %d judged, or some are of the replaced partner: %v", len(stored), len(got.results), err)
				}
			})
		}
	}
}

// At 2:1 with leaves of two, an alltoall of eight nodes gets 7/12 of its bandwidth, and a ring all of it.
func TestOversubscriptionScalesLimits(t *testing.T) {
	const limits = `limits:
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 8GiB, at_least: 350, unit: GB/s, source: a test}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 8GiB, at_least: 350, unit: GB/s, source: a test}
`
	pairsOfNeighbours, interleaved, one := func(n int) int { return n / 2 }, func(n int) int { return n % 4 }, func(int) int { return 0 }
	for _, c := range []struct {
		name, op     string
		share, ratio float64
		leaf         func(node int) int
		want         reports.Verdict
	}{
		{"not stated", "alltoall", 7.0 / 12, 0, pairsOfNeighbours, reports.Fail},
		{"stated", "alltoall", 7.0 / 12, 2, pairsOfNeighbours, reports.Pass},
		{"worse than stated", "alltoall", 0.5, 2, pairsOfNeighbours, reports.Fail},
		{"unknown leaves", "alltoall", 0.5, 2, nil, reports.Pass},
		{"one leaf", "alltoall", 7.0 / 12, 2, one, reports.Fail},
		{"ring", "all_reduce", 0.8, 2, pairsOfNeighbours, reports.Fail},
		{"ring that leaves a leaf at every node", "all_reduce", 0.5, 2, interleaved, reports.Pass},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 8, 1, limits)
			o.MaxOversubscription = c.ratio
			if c.leaf != nil {
				o.Leaves.ByNode = map[string]string{}
				for n := range sim.Nodes {
					o.Leaves.ByNode[simcluster.Host(n)] = "leaf" + simcluster.Host(c.leaf(n))
				}
			}
			sim.EditReply = func(cmd simcluster.Command, _ int, reply any) any {
				if r, ok := reply.(launch.BatchReply); ok && cmd.Case.Op == c.op && cmd.Case.Scope == reports.GlobalScope {
					for _, times := range [][]float64{r.Seconds, r.RankP50} {
						for i := range times {
							times[i] /= c.share
						}
					}
				}
				return reply
			}
			expectVerdict(t, mustAccept(t, sim, o), c.want, "")
		})
	}
}

// lasting returns the faults of a history that need a repair, as present from the start.
func lasting(h simcluster.History) simcluster.History {
	h.Events = h.Of(simcluster.FailedCheck, simcluster.Crash, simcluster.SlowPort, simcluster.SlowNCCL, simcluster.Death)
	for i := range h.Events {
		h.Events[i].At = 0
	}
	return h
}

// repairedOn returns the history after the nodes were repaired. nil stands for all nodes and their set-up.
func repairedOn(h simcluster.History, nodes []string) simcluster.History {
	isRepaired := func(n int) bool { return nodes == nil || slices.Contains(nodes, simcluster.Host(n)) }
	var events []simcluster.Event
	for _, e := range h.Events {
		if e.Nodes = slices.DeleteFunc(slices.Clone(e.Nodes), isRepaired); len(e.Nodes) > 0 {
			events = append(events, e)
		}
	}
	h.Events, h.NoCUDA = events, slices.DeleteFunc(slices.Clone(h.NoCUDA), isRepaired)
	return h
}

// onHistory calls do with the cluster of a history.
func onHistory(t *testing.T, h simcluster.History, dir string, do func(context.Context, *simcluster.Cluster)) {
	sim, ctx, stop := h.Start(t.Context(), dir)
	defer stop()
	do(ctx, sim)
}

// retestOptions returns options under which every lasting fault can show: every other seed has limits.
func retestOptions(t *testing.T, h simcluster.History) AcceptOptions {
	o := defaultAcceptOptions(t)
	o.Invocation, o.GPUBytes = simulatedInvocation(), GPUCollectiveBytes
	if h.Nodes >= 5 && h.Seed%2 == 1 {
		return o
	}
	o.MinGBps, o.MinBothGBps = 45, 40
	if h.GPUs {
		_, withLimits := gpuAcceptance(t, 0, 0, `limits:
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, max_nodes: 2, bytes: 1GiB, at_least: 350, unit: GB/s, source: a test}
`)
		o.Profile = withLimits.Profile
	}
	return o
}

// Each suggested command fails while the fault that it is for remains, and passes once its nodes are repaired.
func TestHistoriesOfRetests(t *testing.T) {
	forEachHistory(t, func(simcluster.History) time.Duration { return 3 * time.Minute }, func(t *testing.T, h simcluster.History) {
		o, faults := retestOptions(t, h), lasting(h)
		if len(faults.Events) == 0 {
			return
		}
		var got *AcceptResult
		onHistory(t, h, o.Out, func(ctx context.Context, sim *simcluster.Cluster) { got, _ = Accept(ctx, setupOn(sim, io.Discard), o) })
		if got == nil || got.Verdict != reports.Fail {
			return
		}
		for node := range h.Nodes { // a dead worker is missed only where it is expected
			o.Expect = append(o.Expect, simcluster.Host(node))
		}
		for _, command := range suggestions(got) {
			only := onlyOf(t, "accept", command)
			if showsFault(faults, only, got.Quarantined()) {
				onHistory(t, faults, "", func(_ context.Context, sim *simcluster.Cluster) {
					if passed, headline := retestPasses(t, sim, o, command); passed {
						t.Errorf("%s\nbefore the repair, %s: %s", got.Conclusion.Nodes, command, headline)
					}
				})
			}
			repaired := repairedOn(faults, only)
			if !hasPartners(repaired, o) {
				continue
			}
			onHistory(t, repaired, "", func(_ context.Context, sim *simcluster.Cluster) {
				if passed, headline := retestPasses(t, sim, o, command); !passed {
					t.Errorf("%s\nafter the repair, %s: %s", got.Conclusion.Nodes, command, headline)
				}
			})
		}
	})
}

// hasPartners reports whether enough nodes are healthy for a verdict: two with limits, and else five.
func hasPartners(h simcluster.History, o AcceptOptions) bool {
	healthy := 0
	for node := range h.Nodes {
		if !slices.ContainsFunc(h.Events, func(e simcluster.Event) bool { return slices.Contains(e.Nodes, node) }) {
			healthy++
		}
	}
	return healthy >= 5 || healthy >= 2 && o.MinGBps > 0
}

// showsFault reports whether one of the failed nodes has a lasting fault, and is among only unless that is nil.
func showsFault(faults simcluster.History, only, failed []string) bool {
	return slices.ContainsFunc(faults.Events, func(e simcluster.Event) bool {
		return slices.ContainsFunc(e.Nodes, func(n int) bool {
			host := simcluster.Host(n)
			return slices.Contains(failed, host) && (only == nil || slices.Contains(only, host))
		})
	})
}

// The same holds for what busbw pairs suggests.
func TestHistoriesOfPairRetests(t *testing.T) {
	forEachHistory(t, func(simcluster.History) time.Duration { return time.Minute }, func(t *testing.T, h simcluster.History) {
		h = lasting(h)
		h.Events = h.Of(simcluster.Crash, simcluster.SlowPort)
		conclude := func(h simcluster.History, only []string) (c reports.Conclusion) {
			o := PairOptions{PairTests: retestOptions(t, h).PairTests, Only: only, Output: filepath.Join(t.TempDir(), "r.jsonl.zst")}
			onHistory(t, h, "", func(ctx context.Context, sim *simcluster.Cluster) {
				if got, _ := Pairs(ctx, setupOn(sim, io.Discard), o); got.Report != nil {
					c = accept.ConcludePairs(accept.Input{Nodes: got.Table.Nodes, Table: got.Table, Pairs: got.Report, Results: got.Results,
						Findings: slices.Concat(got.Lost, accept.Devices(nil, got.Results)), Invocation: simulatedInvocation()})
				}
			})
			return c
		}
		if len(h.Events) == 0 {
			return
		}
		first := conclude(h, nil)
		if first.Verdict != reports.Fail {
			return
		}
		only := onlyOf(t, "pairs", first.Next)
		if c := conclude(h, only); c.Verdict == reports.Pass {
			t.Errorf("before the repair, %s: %s", first.Next, c.Nodes)
		}
		if c := conclude(repairedOn(h, only), only); c.Verdict != reports.Pass {
			t.Errorf("%s\nafter the repair, %s: %s", first.Nodes, first.Next, c.Nodes)
		}
	})
}
