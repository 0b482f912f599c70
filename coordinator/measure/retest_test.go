package measure

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/reports/testkit/skiptest"
)

// simulatedInvocation stands for the flags of a test's options. A suggested command must repeat them.
func simulatedInvocation() accept.Invocation {
	return accept.Invocation{JoinFlags: "--join sim", Flags: map[string]string{"accept": "--kept flags", "pairs": "--kept flags"}}
}

// parseRetest returns the nodes of --only and --expect in a suggested command.
func parseRetest(t *testing.T, verb, suggestion string) (only, expect []string) {
	t.Helper()
	withoutAuto := regexp.MustCompile(` --profile \S+/`+autoProfileName).ReplaceAllString(suggestion, "")
	_, rest, ok := strings.Cut(withoutAuto, "busbw "+verb+" --join sim --kept flags")
	words := strings.Fields(strings.ReplaceAll(rest, "'", ""))
	if !ok || len(words)%2 != 0 {
		t.Fatalf("rule 6: %q is not a re-test by busbw %s", suggestion, verb)
	}
	for flag := range slices.Chunk(words, 2) {
		var err error
		switch flag[0] {
		case "--only":
			only, err = textfmt.ParseHostlist(flag[1])
		case "--expect":
			expect, err = textfmt.ParseHostlist(flag[1])
		case "--soak", "--final-soak", "--nodes", "--long-rounds":
		default:
			err = errors.New("unexpected flag")
		}
		if err != nil {
			t.Fatalf("rule 6: %q: %s: %v", suggestion, flag[0], err)
		}
	}
	return only, expect
}

// cutSoak returns a command without --soak, and its value or 0.
func cutSoak(command string) (rest string, soak time.Duration) {
	before, after, _ := strings.Cut(command, " --soak ")
	value, after, _ := strings.Cut(after, " ")
	soak, _ = time.ParseDuration(value)
	return before + " " + after, soak
}

// retestPasses runs a suggested acceptance with the options of the first, and reports whether its exit status is 0.
func retestPasses(t *testing.T, sim *simcluster.Cluster, o AcceptOptions, suggestion string) (passed bool, headline string) {
	t.Helper()
	o.Out = t.TempDir()
	o.Only, o.Expect = parseRetest(t, "accept", suggestion)
	_, o.Soak = cutSoak(suggestion)
	got, err := Accept(t.Context(), setupOn(sim, io.Discard), withReference(sim, o))
	if err != nil {
		return false, err.Error()
	}
	return got.OK(), got.Conclusion.Nodes
}

// suggestions returns the distinct commands of a report.
func suggestions(r *AcceptResult) (commands []string) {
	if next := r.Conclusion.Next; !strings.Contains(next, "busbw sweep ") { // a sweep comes before the repair
		commands = append(commands, next[max(0, strings.LastIndex(next, "busbw accept ")):])
	}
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
		{"an uplink", "", func(sim *simcluster.Cluster) {
			sim.Bandwidth = func(from, to, _ int) float64 {
				if from/4 != to/4 {
					return 20
				}
				return simcluster.LineRate
			}
		}},
		{"only large groups", "", func(sim *simcluster.Cluster) { sim.GPUs.Busbw = slowFrom(8, 7) }},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := healthyH100s(t, 8)
			c.plant(sim)
			got := mustAccept(t, sim, o)
			first := suggestions(got)[0]
			if only, _ := parseRetest(t, "accept", first); got.Verdict != record.Fail || strings.Join(only, " ") != c.only {
				t.Fatalf("%+v; want --only %q", got.Conclusion, c.only)
			}
			for _, command := range suggestions(got) {
				if passed, headline := retestPasses(t, sim, o, command); passed {
					t.Errorf("before the repair, %s: %s", command, headline)
				}
			}
			repaired, _ := healthyH100s(t, 8)
			if passed, headline := retestPasses(t, repaired, o, first); !passed {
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
	finding := func(id string, v record.Verdict) func(*simcluster.Cluster) {
		return func(sim *simcluster.Cluster) { sim.Findings = []record.Finding{{ID: id, Verdict: v, Node: "gpu005"}} }
	}
	for name, plant := range map[string]func(*simcluster.Cluster){
		"healthy":      func(*simcluster.Cluster) {},
		"slow port":    slowPorts(5),
		"all slow":     slowPorts(3, 4, 5, 7, 8),
		"slow on NCCL": func(sim *simcluster.Cluster) { sim.GPUs.Busbw = slowOnNCCL(5) },
		"without NCCL": func(sim *simcluster.Cluster) { sim.GPUs.NoNCCL = []int{3, 4, 5, 7, 8} },
		"crashing":     func(sim *simcluster.Cluster) { sim.Fail = crash(5) },
		"failed check": finding(findingid.PCIeLink, record.Fail),
		"busy":         finding(findingid.GPUProcesses, record.Warn),
	} {
		if testing.Short() && name != "healthy" && name != "slow port" {
			continue
		}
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
					len(got.Statuses()) != 1 || (got.Verdict == record.Fail) != faulty {
					t.Errorf("faulty %t: %s; %+v", faulty, got.Conclusion.Nodes, got.Statuses())
				}
				if _, unfit, _ := strings.Cut(got.Conclusion.Nodes, "unfit"); !faulty &&
					strings.Contains(unfit, "gpu005") == (name == "healthy") {
					t.Errorf("headline: %s", got.Conclusion.Nodes)
				}
				if stored, _, err := store.ReadFile(filepath.Join(o.Out, "results.jsonl.zst")); err != nil ||
					countStored(t, o.Out) < len(got.results) ||
					!faulty && name != "healthy" && slices.ContainsFunc(stored, func(r record.Result) bool { return slices.Contains(r.Hosts, "gpu005") }) {
					t.Errorf("%d results are stored, %d judged, or some are of the replaced partner: %v", countStored(t, o.Out),
						len(got.results), err)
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
	for _, c := range skiptest.First(3, []struct {
		name, op     string
		share, ratio float64
		leaf         func(node int) int
		want         record.Verdict
	}{
		{"not stated", "alltoall", 7.0 / 12, 0, pairsOfNeighbours, record.Fail},
		{"stated", "alltoall", 7.0 / 12, 2, pairsOfNeighbours, record.Pass},
		{"worse than stated", "alltoall", 0.5, 2, pairsOfNeighbours, record.Fail},
		{"unknown leaves", "alltoall", 0.5, 2, nil, record.Pass},
		{"one leaf", "alltoall", 7.0 / 12, 2, one, record.Fail},
		{"ring", "all_reduce", 0.8, 2, pairsOfNeighbours, record.Fail},
		{"ring that leaves a leaf at every node", "all_reduce", 0.5, 2, interleaved, record.Pass},
	}) {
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
				if r, ok := reply.(launch.BatchReply); ok && cmd.Case.Op == c.op && cmd.Case.Scope == record.GlobalScope {
					for _, times := range [][]float64{r.Seconds, r.RankP50} {
						for i := range times {
							times[i] /= c.share
						}
					}
				}
				return reply
			}
			got := mustAccept(t, sim, o)
			if got.Verdict != c.want || strings.Contains(statusLetters(got.Report), "f") {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}

func TestOnlyNeedsItsNodeAndAPartner(t *testing.T) {
	for only, want := range map[string]string{"gpu000": "no other worker", "gpu001": "no worker is named gpu001"} {
		simulate(t, only, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 1, 2, "")
			o.Only = []string{only}
			if got, err := Accept(t.Context(), setupOn(sim, io.Discard), o); got != nil || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%+v, %v", got, err)
			}
		})
	}
}

// Only the repaired node 3 has NCCL, so its neighbours give way to nodes 6 to 10.
func TestPartnersWithoutNCCLReturnIfTheirSuccessorsFail(t *testing.T) {
	for want, firstFaulty := range map[string]int{"gpu006 gpu007 gpu008 gpu009": 10, "gpu002": 6} {
		simulate(t, want, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 11, 2, "")
			sim.GPUs.NoNCCL = []int{0, 1, 2, 4, 5, 6, 7, 8, 9, 10}
			var faults []partFault
			for node := firstFaulty; node < sim.Nodes; node++ {
				faults = append(faults, partFault{kind: narrowNIC, node: node, index: node % 2, share: 0.3})
			}
			plantParts(sim, faults...)
			o.Only, o.MinGBps = []string{"gpu003"}, 40
			got := mustAccept(t, sim, o)
			var partners []string
			for _, n := range got.Partners {
				partners = append(partners, n.Node)
			}
			if !got.OK() || strings.Join(partners, " ") != want {
				t.Errorf("%s with the partners %s", got.Verdict, partners)
			}
		})
	}
}

func TestUnverifiedRetestSaysWhyAPartnerWasReplaced(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 3, 2, twoNodeLimits)
		o.Only, o.MinGBps, sim.GPUs.NoNCCL, sim.TopologyOf = []string{"gpu000"}, 45, []int{2}, sim.FullTopology
		sim.Findings = []record.Finding{{ID: findingid.PCIeLink, Verdict: record.Fail, Node: "gpu001", Subject: "slot 3", Got: "x8"}}
		got := mustAccept(t, sim, o)
		screen := strings.Join(strings.Fields(screenOf(t, got.Report)), " ")
		if statusLetters(got.Report) != "u" || !strings.Contains(screen, "gpu001 is unfit as a partner: slot 3: x8") {
			t.Error(screenOf(t, got.Report))
		}
	})
}

// The fault of node 0 shows only until the acceptance starts again without node 2.
func TestFailureOutlastsAChangeOfPartners(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 8, 2, "")
		o.Only, o.MinGBps = []string{"gpu000", "gpu001"}, 45
		for _, node := range []string{"gpu002", "gpu000"} {
			sim.Findings = append(sim.Findings, record.Finding{ID: findingid.PCIeLink, Verdict: record.Fail, Node: node, Subject: "slot", Got: "x8"})
		}
		got, err := Accept(t.Context(), setupOn(sim, onLine{"starting again", func() { sim.Findings = sim.Findings[:1] }}), o)
		if err != nil || statusLetters(got.Report) != "up" || !strings.Contains(got.Conclusion.Behind, "slot: x8") {
			t.Error(err, screenOf(t, got.Report))
		}
	})
}

// onLine calls do whenever the text is written.
type onLine struct {
	text string
	do   func()
}

func (w onLine) Write(b []byte) (int, error) {
	if strings.Contains(string(b), w.text) {
		w.do()
	}
	return len(b), nil
}
