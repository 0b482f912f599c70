package measure

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/store"
)

func twoRanksPerPort(_, rank int) int { return rank / 2 }

// expectWholePorts checks that each of so many rails has reached the rate of a port.
func expectWholePorts(t *testing.T, results []record.Result, rails, ports int) {
	t.Helper()
	table, _, err := pairs.FromResults(results)
	if err != nil {
		t.Fatal(err)
	}
	if table.Rails != rails || table.Ports() != ports {
		t.Errorf("%d rails on %d ports, expected %d on %d", table.Rails, table.Ports(), rails, ports)
	}
	for _, s := range table.Bandwidth {
		if math.Abs(s.Value/simcluster.LineRate-1) > 0.01 {
			t.Fatalf("%+v, expected %g GB/s", s, simcluster.LineRate)
		}
	}
}

func TestSharedPortsReachTheirRate(t *testing.T) {
	simulate(t, "watch", func(t *testing.T) {
		sim, o := newCluster(t, 4, 4), newWatchOptions(t)
		sim.GPUs, sim.PortOf = &simcluster.GPUs{}, twoRanksPerPort
		if _, err := Watch(t.Context(), setupOn(sim, t.Output()), o); err != nil {
			t.Fatal(err)
		}
		results, _, err := store.ReadFile(o.History)
		if err != nil {
			t.Fatal(err)
		}
		expectWholePorts(t, results, 4, 2)
	})
	simulate(t, "later turns are outside the default budget", func(t *testing.T) {
		sim, o := newCluster(t, 6, 8), newPairOptions(t)
		sim.GPUs, sim.PortOf, o.Budget = &simcluster.GPUs{}, func(_, _ int) int { return 0 }, time.Minute
		got, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		expectWholePorts(t, got.Results, 8, 1)
		if n, want := len(got.Table.Bandwidth), 15*8*pairDirections; n != want {
			t.Errorf("%d samples, expected %d", n, want)
		}
	})
}

func TestPairsWithAMissingPort(t *testing.T) {
	for nodes, fails := range map[int]bool{2: false, 3: true, 6: true} {
		simulate(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			sim, o := newCluster(t, nodes, 2), newPairOptions(t)
			sim.PortOf = func(node, rank int) int { return min(node, rank) }
			if _, err := Pairs(t.Context(), setupOn(sim, t.Output()), o); err != nil {
				t.Fatal(err)
			}
			results, _, err := store.ReadFile(o.Output)
			if err != nil {
				t.Fatal(err)
			}
			table, _, err := pairs.FromResults(results)
			if err != nil {
				t.Fatal(err)
			}
			r, err := pairs.Judge(table, pairs.Limits{GBps: simcluster.LineRate * 0.9})
			if err != nil {
				t.Fatal(err)
			}
			c := accept.ConcludePairs(accept.Input{Table: table, Pairs: r, Results: results})
			if c.Found != fails || slices.Contains(r.Good(), "gpu000") == fails || !slices.Contains(r.Good(), "gpu001") {
				t.Errorf("found %t, passed %v", c.Found, r.Good())
			}
			if !strings.Contains(c.Behind, "gpu000") || strings.Contains(c.Nodes, "line rate") {
				t.Errorf("%s; findings: %s", c.Nodes, c.Behind)
			}
		})
	}
}

func TestAcceptanceOnSharedPorts(t *testing.T) {
	for _, ranks := range []int{2, 4} {
		simulate(t, fmt.Sprint("a slow port, ranks: ", ranks), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 6, ranks, "")
			sim.PortOf, sim.SlowPorts = twoRanksPerPort, map[simcluster.Port]float64{{Node: 2}: 0.5}
			got := mustAccept(t, sim, o)
			expectVerdict(t, got, record.Fail, "gpu002")
		})
	}
	simulate(t, "a node with fewer ports", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 2, "")
		sim.PortOf = func(node, rank int) int { return min(node, rank) }
		got := mustAccept(t, sim, o)
		expectVerdict(t, got, record.Fail, "gpu000")
		if statuses := statusLetters(got.Report); statuses != "uppppp" {
			t.Errorf("statuses %s, expected only gpu000 to be unverified", statuses)
		}
		if !slices.ContainsFunc(got.Findings(), func(f record.Finding) bool { return f.ID == findingid.NodesEqual && f.Node == "gpu000" }) {
			t.Error("gpu000 has no finding")
		}
	})
	simulate(t, "the checks miss the same port", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 2, "")
		sim.PortOf = func(node, rank int) int { return min(node, rank) }
		sim.Findings = append(sim.Findings, record.Finding{ID: findingid.NodesEqual, Verdict: record.Fail, Node: "gpu000",
			Subject: "RDMA ports active", Got: "1", Device: record.Device{Class: record.NICs}})
		if got := mustAccept(t, sim, o); len(got.Causes) != 1 {
			t.Errorf("expected one cause: %+v", got.Causes)
		}
	})
	simulate(t, "the estimates add up", func(t *testing.T) {
		if testing.Short() {
			t.Skip("takes seconds")
		}
		sim, o := gpuAcceptance(t, 6, 4, "")
		sim.PortOf = func(_, _ int) int { return 0 }
		estimate := (&acceptRun{launcher: &launcher{members: sim.Workers()}, opts: o}).estimate()
		var log strings.Builder
		began := time.Now()
		got, err := Accept(t.Context(), setupOn(sim, &log), withReference(sim, o))
		if err != nil {
			t.Fatal(err)
		}
		expectVerdict(t, got, record.Pass, "")
		for _, m := range regexp.MustCompile(`estimated duration: (\w+) more`).FindAllStringSubmatch(log.String(), -1) {
			more, err := time.ParseDuration(m[1])
			if err != nil {
				t.Fatal(err)
			}
			estimate += more
		}
		if took := time.Since(began); math.Abs(estimate.Seconds()/took.Seconds()-1) > 0.25 {
			t.Errorf("estimated %s, simulated %s", estimate, took)
		}
	})
}

// A node's only port is diagnosed like one of several: its loopback clears the card, which leaves the cable.
func TestSlowCableOfASharedPort(t *testing.T) {
	for _, ranks := range []int{2, 4} {
		simulate(t, fmt.Sprint(ranks/2, " ports"), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 6, ranks, "")
			sim.PortOf, sim.SlowPorts = twoRanksPerPort, map[simcluster.Port]float64{{Node: 2}: 0.5}
			got := mustAccept(t, sim, o).Report.Diagnoses
			isOther := func(d record.Diagnosis) bool { return d.Node != "gpu002" || !strings.HasPrefix(d.Cause, "cable") }
			if len(got) == 0 || slices.ContainsFunc(got, isOther) {
				t.Errorf("expected the cable of gpu002: %+v", got)
			}
		})
	}
}
