package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/pflag"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/cluster"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// simulatedSetup returns a Setup that measures a simulated cluster.
func simulatedSetup(c *simcluster.Cluster) measure.Setup {
	gather := func(context.Context) (measure.Cluster, []cluster.Member, error) { return c, c.Workers(), nil }
	return measure.Setup{Errs: io.Discard, Gather: gather}
}

// defaultPairTests returns the defaults of busbw accept.
func defaultPairTests() (t measure.PairTests) {
	pairTestFlags(&pflag.FlagSet{}, &t, 15*time.Minute, "")
	return t
}

// eightPorts returns the topology of a node with eight NDR ports.
func eightPorts(host string) record.Topology {
	t := record.Topology{Node: host, Inventory: map[string]string{
		record.ItemKernel: "6.8.0-52-generic", record.ItemNIC: "8 × MT4129 board MT_0000000838", record.ItemFirmware: "8 × 28.39.1002",
	}}
	if host == "gpu001" {
		t.Inventory[record.ItemFirmware] = "1 × 28.36.1010, 7 × 28.39.1002"
	}
	for i := range 8 {
		t.NICs = append(t.NICs,
			record.NIC{Name: fmt.Sprintf("mlx5_%d", i), RDMA: true, Up: new(true), Gbps: new(400.0), Layer: "InfiniBand"})
	}
	return t
}

// slowPort returns a Bandwidth function in which one port sends and receives at the given GB/s.
func slowPort(node, rail int, sends, takes float64) func(from, to, r int) float64 {
	return func(from, to, r int) float64 {
		switch {
		case r == rail && from == node:
			return sends
		case r == rail && to == node:
			return takes
		}
		return simcluster.LineRate
	}
}

// The HTML report of busbw pairs and accept names the faulty part of a simulated cluster. If BUSBW_PAGES names a
// directory, all cases run and their pages and results are saved there.
func TestPageNamesThePart(t *testing.T) {
	t.Parallel()
	for _, c := range skiptest.First(1, []struct {
		name  string
		sim   simcluster.Cluster
		leaf  int  // nodes per leaf; 0: unknown
		whole bool // run busbw accept instead of pairs
		want  []string
	}{
		{name: "healthy", sim: simcluster.Cluster{Nodes: 16}, want: []string{"PASS: all 16 nodes passed", "No node is slow"}},
		{name: "sender", sim: simcluster.Cluster{Nodes: 16, Bandwidth: slowPort(5, 2, 21.3, simcluster.LineRate)},
			want: []string{"gpu005 mlx5_2:1 sends at 21", "gpu005 mlx5_2:1 sends slowly", `<path class="contended"`}},
		{name: "leaf", leaf: 8, sim: simcluster.Cluster{Nodes: 32, Bandwidth: func(from, to, _ int) float64 {
			if from/8 != to/8 && (from/8 == 2 || to/8 == 2) {
				return 23.8
			}
			return simcluster.LineRate
		}}, want: []string{"uplink between leaf02 and all others", "(leaf02: gpu[016-023])",
			"uplink between leaf02 and all others is slow"}},
		{name: "two", whole: true, sim: simcluster.Cluster{Nodes: 2},
			want: []string{"all 2 nodes passed", "<td>≥ 45.00</td>", "<b>differs</b>: gpu001"}},
		{name: "accept", whole: true, sim: simcluster.Cluster{Nodes: 64, Bandwidth: func(from, to, rail int) float64 {
			return min(slowPort(17, 3, 13.9, 13.9)(from, to, rail), slowPort(41, 6, 29.7, simcluster.LineRate)(from, to, rail),
				slowPort(58, 0, 24.1, 24.1)(from, to, rail))
		}, Loopback: func(node, rail int) float64 {
			if node == 17 && rail == 3 {
				return 13.9
			}
			return simcluster.LineRate
		}, Findings: []record.Finding{{ID: "pcie-link", Verdict: record.Fail, Node: "gpu017",
			Device: record.PortDevice("mlx5_3"), Slot: &record.Slot{GTs: 16, Lanes: 8},
			Subject: "mlx5_3", Got: "16.0 GT/s PCIe x8", Want: "32.0 GT/s PCIe x16",
			Evidence: []record.Evidence{{From: "/sys/bus/pci/devices/0000:5e:00.0/current_link_speed", Value: "16.0 GT/s PCIe"}},
			Remedy:   "reseat the card"}}},
			want: []string{"FAIL: 3 of 64 nodes failed", "gpu041: port of rail 6, sending (mlx5_6:1)", "--only gpu041</code>"}},
	}) {
		if os.Getenv("BUSBW_PAGES") == "" && c.name != "sender" && c.name != "two" && c.name != "leaf" {
			continue // takes seconds of CPU time
		}
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			var page strings.Builder
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2026, 3, 2, 9, 30, 0, 0, time.UTC))) // sets the simulated clock
				h := &c.sim
				h.Ranks, h.TopologyOf = 8, eightPorts
				if h.Bandwidth == nil {
					h.Bandwidth = slowPort(-1, 0, 0, 0)
				}
				place, tests := placeFlags{cluster: clusterFlags{join: []string{"10.0.0.1"}, secretFile: "key"}}, defaultPairTests()
				if c.leaf > 0 {
					tests.Leaves.ByNode = map[string]string{}
					for i := range h.Nodes {
						tests.Leaves.ByNode[fmt.Sprintf("gpu%03d", i)] = fmt.Sprintf("leaf%02d", i/c.leaf)
					}
				}
				run := (&pairFlags{placeFlags: place, format: "html",
					PairOptions: measure.PairOptions{PairTests: tests, Output: filepath.Join(dir, "results.jsonl")}}).run
				if c.whole {
					f := &acceptFlags{placeFlags: place, format: "html",
						AcceptOptions: measure.AcceptOptions{PairTests: tests, Watch: 2 * time.Second, Out: dir}}
					f.Profile = &profile.Profile{Name: "hgx-h100-ndr",
						Limits: []profile.Limit{{Test: "pair", Link: "verbs", AtLeast: 45, Unit: "GB/s", Source: "test"}}}
					run = f.run
				}
				if err := run(t.Context(), &page, simulatedSetup(h)); err != nil && !errors.Is(err, errFound) {
					t.Fatal(err)
				}
			})
			for _, want := range c.want {
				if !strings.Contains(page.String(), want) {
					t.Errorf("no %q on the page", want)
				}
			}
			if c.whole {
				var stored strings.Builder
				if err := renderFiles(&stored, io.Discard, []string{dir}, "html", false); err != nil && !errors.Is(err, errFound) {
					t.Fatal(err)
				}
				if stored.String() != page.String() {
					t.Error("the stored files give another page")
				}
			}
			if to := os.Getenv("BUSBW_PAGES"); to != "" {
				if err := errors.Join(os.WriteFile(filepath.Join(to, c.name+".html"), []byte(page.String()), 0o644),
					os.CopyFS(filepath.Join(to, c.name), os.DirFS(dir))); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// treeLogs writes the logs of nccl-tests for 2, 4 and 8 nodes of two GPUs. Their latency gains 10 µs with each
// doubling, and their busbw reaches 45 GB/s.
func treeLogs(t *testing.T) (names []string) {
	t.Helper()
	for i, nodes := range []int{2, 4, 8} {
		var log strings.Builder
		for rank := range 2 * nodes {
			fmt.Fprintf(&log, "# Rank %d Pid 5 on gpu%02d device %d [0x01] NVIDIA H200\n", rank, rank/2, rank%2)
		}
		factor := 2 - 1/float64(nodes)
		for bytes := 8.0; bytes <= 2<<30; bytes *= 16 {
			us := float64(20+10*i) + bytes*factor/45e3
			fmt.Fprintf(&log, "%.0f %.0f float sum -1 %.1f %.2f %.2f 0\n", bytes, bytes/4, us, bytes/us/1e3, factor*bytes/us/1e3)
		}
		names = append(names, describeIn(t, log.String()))
	}
	return names
}

func TestHTMLOfOneNodeCountHasNoChartAgainstNodes(t *testing.T) {
	page, errs, status := clitest.Run(t, "plan", "--profile", "hgx-h100-ndr", "--nodes", "64", "--format", "html")
	if status != exitOK || strings.Contains(page, "chart by-nodes") || !strings.Contains(page, "chart by-size") {
		t.Errorf("status %d, expected a chart against size and none against nodes; %s", status, errs)
	}
}

// The pages of plans and of logs have charts, although their results have no limit. The browser test opens them.
func TestHTMLOfPlansAndLogs(t *testing.T) {
	logs, c := treeLogs(t), describeIn(t, fourNodes)
	hostile := describeIn(t, strings.Replace(fourNodes, "four", `'</script><img src=x onerror=alert(1)>'`, 1))
	for _, x := range []struct {
		name       string
		args, want []string
	}{
		{"plan", []string{"plan", "--profile", "hgx-h100-ndr", "--op", "all_reduce,alltoall"},
			[]string{"Predicted cluster: hgx-h100-ndr", "4 GiB on 64 nodes: ", "chart by-nodes", "chart by-size", "bound by NIC"}},
		{"plan-like", []string{"plan", "--like", strings.Join(logs, ","), "--nodes", "2,8,64,256", "-b", "8", "-e", "2G", "-f", "16"},
			[]string{"✕ measured", "measured: 2 GiB on 4 nodes", "Hollow: extrapolated", "non-blocking"}},
		{"plan-step", []string{"plan", c, "--what-if", hostile, "--step-bytes", "1G", "--compute", "30ms", "--algo", "ring"},
			[]string{"Training step: 1 GiB", "Time / first design", "Range of ratio", "&lt;/script&gt;&lt;img"}},
		{"log", []string{"report", logs[0]}, []string{"chart sizes"}},
	} {
		page, errs, status := clitest.Run(t, append(x.args, "--format", "html")...)
		for _, want := range x.want {
			if status != exitOK || !strings.Contains(page, want) || strings.Contains(page, "<img") {
				t.Errorf("%s: status %d, no %q on the page, or markup from the input; %s", x.name, status, want, errs)
			}
		}
		if to := os.Getenv("BUSBW_PAGES"); to != "" {
			if err := os.WriteFile(filepath.Join(to, x.name+".html"), []byte(page), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}
