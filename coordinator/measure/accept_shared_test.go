package measure

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// A sharedProblem is a setting or a missed limit that a cluster's first nodes have.
type sharedProblem struct {
	name     string
	plant    func(sim *simcluster.Cluster, nodes int)
	headline string
}

func failCheck(id string, device record.Device) func(*simcluster.Cluster, int) {
	return func(sim *simcluster.Cluster, nodes int) {
		for n := range nodes {
			sim.Findings = append(sim.Findings, record.Finding{ID: id, Verdict: record.Fail, Node: simcluster.Host(n), Device: device,
				Subject: "the " + id, Got: "wrong", Remedy: "correct it"})
		}
	}
}

func sharedProblems() []sharedProblem {
	return []sharedProblem{
		{"locked memory", failCheck(findingid.Memlock, record.Device{}), "one check"},
		{"ACS", failCheck(findingid.PCIeACS, record.Device{PCI: "0000:10:00.0"}), "one check"},
		{"GPU copies", func(sim *simcluster.Cluster, nodes int) {
			sim.EditReply = func(_ simcluster.Command, node int, reply any) any {
				devices, _ := reply.(launch.DevicesReply)
				for _, test := range devices.Tests {
					for i := range test.Seconds {
						if test.Test == record.GPUToGPU && node < nodes {
							test.Seconds[i] *= 370 / 330.5
						}
					}
				}
				return reply
			}
		}, "one limit by 1.3 %"},
		{"ports", func(sim *simcluster.Cluster, nodes int) {
			sim.Bandwidth = func(from, to, rail int) float64 {
				rate := simcluster.LineRate
				if from < nodes || to < nodes {
					rate = 46.5
				}
				for _, node := range []int{from, to} {
					if share, slow := sim.SlowPorts[simcluster.Port{Node: node, Rail: rail}]; slow {
						rate *= share
					}
				}
				return rate
			}
		}, "one limit by 2."},
		{"no NVLS", func(sim *simcluster.Cluster, nodes int) {
			healthy := sim.GPUs.Busbw
			sim.GPUs.Busbw = func(group []int, groups int) float64 {
				if group[0] < nodes {
					return 365
				}
				return healthy(group, groups)
			}
		}, "one limit by 21 %"},
	}
}

func statusLetters(r *accept.Report) (letters string) {
	for _, s := range r.Statuses() {
		letters += string(s.Status[0])
	}
	return letters
}

// largestCollective returns the nodes of the largest all_reduce on NCCL.
func largestCollective(got *AcceptResult) (hosts []string) {
	for _, r := range got.results {
		if r.Op == "all_reduce" && r.Engine == record.NCCLEngine && r.Scope == record.GlobalScope && len(r.Hosts) > len(hosts) {
			hosts = r.Hosts
		}
	}
	return hosts
}

func reportText(t *testing.T, got *AcceptResult, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(got.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestSharedProblemExcludesNoNode(t *testing.T) {
	for _, p := range sharedProblems() {
		for _, nodes := range skiptest.First(1, []int{2, 5}) {
			simulate(t, fmt.Sprint(p.name, " ", nodes), func(t *testing.T) {
				sim, o := h100s(t, nodes)
				o.Soak = time.Second
				p.plant(sim, nodes)
				got := mustAccept(t, sim, o)
				if stagesOf(got) != "rrrrrr" || len(largestCollective(got)) != nodes || len(sim.Launches[len(sim.Launches)-1].Nodes) != nodes {
					t.Errorf("stages %s, all_reduce on %q", stagesOf(got), largestCollective(got))
				}
				if statusLetters(got.Report) != strings.Repeat("u", nodes) || got.Verdict != record.Fail {
					t.Errorf("%s, statuses %s", got.Verdict, statusLetters(got.Report))
				}
				said := got.Conclusion.Nodes
				namesAll := strings.Contains(said, fmt.Sprintf("all %d nodes", nodes))
				if !namesAll || !strings.Contains(said, p.headline) || strings.Contains(said, "failed") {
					t.Errorf("headline %q, want %q", said, p.headline)
				}
				if strings.Contains(reportText(t, got, "report.html"), "out of service") {
					t.Error("the page takes unverified nodes out of service")
				}
			})
		}
	}
}

// The faulty node gets the status, the cause and the exclusion that it would get among healthy nodes.
func TestFaultBesideASharedProblem(t *testing.T) {
	faults := []struct {
		name, part string
		plant      func(sim *simcluster.Cluster, node int)
		minNodes   int    // with two nodes, either end may have the bad cable
		hiddenBy   string // the problem that fails the same test
	}{
		{"cable", "mlx5_2", func(sim *simcluster.Cluster, node int) {
			sim.SlowPorts = map[simcluster.Port]float64{{Node: node, Rail: 2}: 0.42}
		}, 3, "ports"},
		{"NVLinks", "GPU 3", func(sim *simcluster.Cluster, node int) {
			sim.SlowParts = map[simcluster.Part]float64{{Kind: simcluster.NVLinks, Node: node, Index: 3}: 0.5}
		}, 2, "GPU copies"},
	}
	for _, p := range skiptest.First(1, sharedProblems()) {
		for _, fault := range faults {
			sizes := []int{fault.minNodes}
			if p.name == fault.hiddenBy {
				sizes = append(sizes, 5)
			}
			for _, nodes := range sizes {
				simulate(t, fmt.Sprint(p.name, " ", fault.name, " ", nodes), func(t *testing.T) {
					sim, o := h100s(t, nodes)
					p.plant(sim, nodes)
					fault.plant(sim, 1)
					got, bad := mustAccept(t, sim, o), simcluster.Host(1)
					want := "uf" + strings.Repeat("u", nodes-2)
					if statusLetters(got.Report) != want {
						t.Errorf("statuses %s, want %s", statusLetters(got.Report), want)
					}
					if in := largestCollective(got); slices.Contains(in, bad) || nodes > 2 && len(in) != nodes-1 {
						t.Errorf("all_reduce on %q", in)
					}
					first := got.Causes[0]
					isNamed := slices.Equal(first.Nodes, []string{bad}) && first.Part == fault.part
					if !isNamed || !strings.HasPrefix(got.Conclusion.Next, first.Remedy) {
						t.Errorf("the first cause is %q, want %s %s", first.Text, bad, fault.part)
					}
					if said := got.Conclusion.Nodes; !strings.Contains(said, "failed ("+bad+")") || !strings.Contains(said, "suspect a setting") {
						t.Errorf("headline %q", said)
					}
				})
			}
		}
	}
}

func TestOnlyMostNodesShareAProblem(t *testing.T) {
	problems := sharedProblems()
	for _, c := range skiptest.First(2, []struct {
		plant        func(*simcluster.Cluster, int)
		nodes, among int
		statuses     string
		collective   int
	}{
		{problems[0].plant, 2, 4, "uupp", 2},
		{problems[0].plant, 3, 4, "uuup", 4},
		{problems[1].plant, 3, 4, "fffp", 4},
		{problems[2].plant, 2, 4, "ffpp", 2},
		{problems[2].plant, 3, 4, "uuup", 4},
		{problems[4].plant, 3, 4, "uuup", 4},
		{failCheck(findingid.GPUXid, simcluster.GPU(0)), 3, 3, "uuu", 0},
	}) {
		simulate(t, c.statuses, func(t *testing.T) {
			sim, o := h100s(t, c.among)
			c.plant(sim, c.nodes)
			got := mustAccept(t, sim, o)
			if statusLetters(got.Report) != c.statuses || len(largestCollective(got)) != c.collective {
				t.Errorf("statuses %s, all_reduce on %q, want %d nodes", statusLetters(got.Report), largestCollective(got), c.collective)
			}
		})
	}
}

// A problem that shows only between nodes, on NCCL.
func TestSharedProblemOfBlocks(t *testing.T) {
	for _, c := range []struct {
		name       string
		rates      []float64 // of each node; the limit is 350
		statuses   string
		collective int
	}{
		{"most nodes", []float64{330, 330, 330, 330, 330, 330, 388, 388}, "uuuuuupp", 8},
		{"half of the nodes", []float64{330, 330, 330, 330, 388, 388, 388, 388}, "ffffpppp", 4},
		{"all, and one is slower still", []float64{330, 330, 330, 160, 330, 330, 330, 330}, "uuufuuuu", 7},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, len(c.rates), 2, twoNodeLimits)
			sim.GPUs.Busbw = func(nodes []int, _ int) float64 {
				rate := simcluster.NCCLRate
				for _, n := range nodes {
					if len(nodes) > 1 {
						rate = min(rate, c.rates[n])
					}
				}
				return rate
			}
			got := mustAccept(t, sim, o)
			if statusLetters(got.Report) != c.statuses || len(largestCollective(got)) != c.collective || got.OK() {
				t.Errorf("statuses %s, all_reduce on %q, want %s and %d nodes",
					statusLetters(got.Report), largestCollective(got), c.statuses, c.collective)
			}
		})
	}
}

func TestOnlyKeepsPartnersWithTheSameProblem(t *testing.T) {
	simulate(t, "locked memory", func(t *testing.T) {
		sim, o := h100s(t, 8)
		o.Only, o.Soak = []string{simcluster.Host(2)}, time.Second
		failCheck(findingid.Memlock, record.Device{})(sim, 8)
		got := mustAccept(t, sim, o)
		if stagesOf(got) != "rrrrrr" || statusLetters(got.Report) != "u" || strings.Contains(got.Conclusion.Nodes, "unfit") {
			t.Errorf("stages %s, statuses %s, %q", stagesOf(got), statusLetters(got.Report), got.Conclusion.Nodes)
		}
	})
}

func TestFailedChecksArePrintedAtOnce(t *testing.T) {
	simulate(t, "one setting on all nodes, and another failure on each", func(t *testing.T) {
		const nodes = 20
		sim, o := newCluster(t, nodes, 1), newAcceptOptions(t)
		for n := range nodes {
			sim.Findings = append(sim.Findings,
				record.Finding{ID: findingid.GPUXid, Verdict: record.Fail, Node: simcluster.Host(n), Subject: "GPU 0", Got: fmt.Sprint("Xid ", n)})
		}
		failCheck(findingid.Memlock, record.Device{})(sim, nodes)
		var log strings.Builder
		if _, err := Accept(t.Context(), setupOn(sim, &log), o); err != nil {
			t.Fatal(err)
		}
		early, _, _ := strings.Cut(log.String(), "stage 2")
		if strings.Count(early, "gpu[000-019]: the memlock") != 1 || !strings.Contains(early, "correct it") ||
			strings.Count(early, "Xid") != 7 || !strings.Contains(early, "13 more") {
			t.Errorf("before the second stage:\n%s", early)
		}
	})
}

func TestCauseOfSlowCollectives(t *testing.T) {
	const nvls, nccl = "NVLS", "NCCL's settings or the fabric"
	type plants []func(*simcluster.Cluster)
	rates := func(inNode, between float64) func(*simcluster.Cluster) {
		return func(sim *simcluster.Cluster) {
			sim.GPUs.MaxBusbw = func(op string, nodes int) float64 {
				switch {
				case nodes > 1:
					return between
				case op == "all_reduce":
					return inNode
				}
				return 360
			}
		}
	}
	for _, c := range skiptest.First(2, []struct {
		name   string
		nodes  int
		plant  plants
		causes []string // what the likely cause of each failure begins with
		sweep  string   // the nodes of the suggested sweep
	}{
		{"rings", 3, plants{rates(365, 480)}, []string{nvls}, ""},
		{"faster than rings", 3, plants{rates(410, 480)}, []string{""}, ""},
		{"slower than rings", 3, plants{rates(300, 480)}, []string{""}, ""},
		{"all blocks", 4, plants{rates(480, 250)}, []string{nccl}, "gpu000,gpu001"},
		{"the only block", 2, plants{rates(480, 250)}, []string{nccl}, "gpu000,gpu001"},
		{"all blocks, and rings", 4, plants{rates(365, 250)}, []string{nccl, nvls}, "gpu000,gpu001"},
		{"all blocks, and a cable", 5, plants{rates(480, 250), func(sim *simcluster.Cluster) {
			sim.SlowPorts = map[simcluster.Port]float64{{Node: 0, Rail: 2}: 0.42}
		}}, []string{"cable", nccl}, "gpu001,gpu002"},
		{"all blocks, and all ports", 4, plants{rates(480, 250), func(sim *simcluster.Cluster) {
			sim.Bandwidth = func(_, _, _ int) float64 { return 32 }
		}}, []string{"something"}, ""},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := h100s(t, c.nodes)
			for _, plant := range c.plant {
				plant(sim)
			}
			got := mustAccept(t, sim, o)
			var screen strings.Builder
			if err := got.WriteTable(&screen, ""); err != nil {
				t.Fatal(err)
			}
			hasCause := func(f record.Failure, cause string) bool {
				return strings.HasPrefix(f.Cause, cause) && (cause != "" || f.Cause == "")
			}
			_, sweep, _ := strings.Cut(screen.String(), "busbw sweep --join 10.0.0.1 --secret-file key --nodelist ")
			if sweep, _, _ = strings.Cut(sweep, " "); !slices.EqualFunc(got.Failures, c.causes, hasCause) || sweep != c.sweep {
				t.Errorf("want the causes %q and a sweep of %q:\n%s", c.causes, c.sweep, &screen)
			}
		})
	}
}

// The cable carries 42 %, so it is slower than the slot of the port's GPU in each case.
func TestCableKeepsItsFixBesideASlowGPU(t *testing.T) {
	simulate(t, "slots", func(t *testing.T) {
		ofCable := func(others ...partFault) string {
			sim, o := h100s(t, 6)
			plantParts(sim, append(others, partFault{badCable, 3, 2, 0.42, false})...)
			for _, f := range mustAccept(t, sim, o).Failures {
				if f.ID == findingid.Pairs {
					return f.Confidence + ": " + f.Remedy
				}
			}
			return ""
		}
		alone := ofCable()
		for _, slot := range []partFault{{narrowGPU, 3, 2, 0.5, true}, {narrowGPU, 3, 2, 0.8, false}} {
			if got := ofCable(slot); got != alone || got == "" {
				t.Errorf("beside %+v: %q, but alone %q", slot, got, alone)
			}
		}
	})
}

func TestOneGPUDoesNotExplainWhatAllGPUsShare(t *testing.T) {
	simulate(t, "copies", func(t *testing.T) {
		sim, o := h100s(t, 6)
		plantParts(sim, partFault{slowNVLinks, 3, 2, 0.5, true})
		sharedProblems()[2].plant(sim, 6) // slow copies between all GPUs
		var got []string
		for _, f := range mustAccept(t, sim, o).Failures {
			got = append(got, fmt.Sprint(f.ID, " ", len(f.Nodes)))
		}
		if want := []string{"gpu-nvlink 1", "gpu-peer-copy 6"}; !slices.Equal(got, want) {
			t.Errorf("causes and their nodes: %q, expected %q", got, want)
		}
	})
}
