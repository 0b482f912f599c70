package measure

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// defaultAcceptOptions returns the defaults of busbw accept.
func defaultAcceptOptions(t *testing.T) AcceptOptions {
	return AcceptOptions{
		PairTests: PairTests{Bytes: 16 << 20, Time: 50 * time.Millisecond, Budget: 15 * time.Minute},
		Watch:     2 * time.Second, Out: t.TempDir(), AdaptCommand: strings.Clone,
	}
}

// An acceptance of 232 nodes takes minutes, finds the faulty nodes and flags no others.
func TestMinutesToAVerdict(t *testing.T) {
	if testing.Short() {
		t.Skip("takes many seconds of CPU time")
	}
	fiveFaults := map[simcluster.Port]float64{
		{Node: 17, Rail: 3}: 0.5, {Node: 60, Rail: 0}: 0.25, {Node: 101, Rail: 7}: 0.8,
		{Node: 155, Rail: 2}: 0.5, {Node: 230, Rail: 5}: 0.1,
	}
	for _, c := range []struct {
		name    string
		slow    map[simcluster.Port]float64
		within  time.Duration
		failing string
	}{
		{"all healthy", nil, 3 * time.Minute, ""},
		{"five faults", fiveFaults, 6 * time.Minute, "gpu017 gpu060 gpu101 gpu155 gpu230"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sim := &simcluster.Cluster{Nodes: 232, Ranks: 8, SlowPorts: c.slow}
				began := time.Now()
				report, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, defaultAcceptOptions(t)))
				if err != nil {
					t.Fatal(err)
				}
				took := time.Since(began)
				if got := strings.Join(report.Failing(), " "); got != c.failing || took > c.within {
					t.Errorf("after %s: failing %q, want %q within %s; gaps %q", took, got, c.failing, c.within, report.Gaps)
				}
				for _, s := range report.Stages {
					t.Logf("%-22s %6.1f s %s", s.Name, s.Seconds, s.Why)
				}
				t.Logf("%s: %s; commands %v", c.name, took.Round(time.Second), sim.Commands)
			})
		})
	}
}

func newAcceptOptions(t *testing.T) AcceptOptions {
	o := defaultAcceptOptions(t)
	o.PairTests = quickPairTests()
	return o
}

// stagesOf has a letter for each stage: r if it ran, n if it does not apply, and - if it was skipped or failed.
func stagesOf(a *AcceptResult) string {
	var b strings.Builder
	for _, s := range a.Stages {
		switch {
		case s.Ran:
			b.WriteByte('r')
		case s.NA:
			b.WriteByte('n')
		default:
			b.WriteByte('-')
		}
	}
	return b.String()
}

// withoutRDMA returns an EditReply function that takes the RDMA ports from a node.
func withoutRDMA(node int) func(simcluster.Command, int, any) any {
	return func(c simcluster.Command, n int, reply any) any {
		if c.Kind == launch.KindDevices && n == node {
			return launch.DevicesReply{None: []launch.NoDevice{{Test: record.NICLoopback, Why: "no active port"}}}
		}
		return reply
	}
}

func TestAccept(t *testing.T) {
	const all = "gpu000 gpu001 gpu002 gpu003 gpu004 gpu005"
	for _, c := range []struct {
		name    string
		change  func(*simcluster.Cluster, *AcceptOptions)
		stages  string // checks, devices, intra-node, pairs, collectives, soak
		verdict record.Verdict
		failing string // nodes that did not pass, which includes those without a verdict
		failed  string // those of them that a scheduler takes out of service
		last    int    // nodes in the last launch
	}{
		{name: "healthy", change: func(*simcluster.Cluster, *AcceptOptions) {}, stages: "rrrrr", verdict: record.Pass, last: 6},
		{
			name:   "one rank per node",
			change: func(c *simcluster.Cluster, _ *AcceptOptions) { c.Ranks = 1 },
			stages: "rrnrr", verdict: record.Pass, last: 6,
		},
		{
			name:   "slow sender is left out of the collectives",
			change: func(c *simcluster.Cluster, _ *AcceptOptions) { c.Bandwidth = slowSender(3, 0) },
			stages: "rrrrr", verdict: record.Fail, failing: "gpu003", failed: "gpu003", last: 5,
		},
		{
			name: "failed check",
			change: func(c *simcluster.Cluster, _ *AcceptOptions) {
				c.Findings = []record.Finding{{ID: findingid.PCIeLink, Verdict: record.Fail, Node: "gpu001"}}
			},
			stages: "rrrrr", verdict: record.Fail, failing: "gpu001", failed: "gpu001", last: 5,
		},
		{
			name:   "crashing node is dropped",
			change: func(c *simcluster.Cluster, _ *AcceptOptions) { c.Fail = crash(2) },
			stages: "rrrrr", verdict: record.Fail, failing: "gpu002", last: 5,
		},
		{
			name:   "node without RDMA is dropped",
			change: func(c *simcluster.Cluster, _ *AcceptOptions) { c.EditReply = withoutRDMA(4) },
			stages: "rrrrr", verdict: record.Fail, failing: "gpu004", failed: "gpu004", last: 5,
		},
		{
			name: "expected and unstarted nodes fail",
			change: func(_ *simcluster.Cluster, o *AcceptOptions) {
				o.Expect, o.Unstarted = []string{"gpu000", "gpu006"}, func() []string { return []string{"gpu007"} }
			},
			stages: "rrrrr", verdict: record.Fail, failing: "gpu006 gpu007", last: 6,
		},
		{
			name:   "fewer nodes than --nodes",
			change: func(_ *simcluster.Cluster, o *AcceptOptions) { o.Nodes = 7 },
			stages: "rrrrr", verdict: record.Fail, last: 6,
		},
		{
			name: "failed stage does not stop the next",
			change: func(c *simcluster.Cluster, _ *AcceptOptions) {
				c.Fail = failNth(launch.KindDevices, 1, func(simcluster.Command) error { return errInjected })
			},
			stages: "r-rrr", verdict: record.Unknown, failing: all, last: 6,
		},
		{
			name:   "budget ends during the device tests",
			change: func(_ *simcluster.Cluster, o *AcceptOptions) { o.Budget = 10 * time.Second },
			stages: "rr---", verdict: record.Unknown, failing: all, last: 6,
		},
		{
			name: "profile of other hardware",
			change: func(_ *simcluster.Cluster, o *AcceptOptions) {
				o.Profile = &profile.Profile{Name: "hgx", GPUs: &profile.GPUs{Count: 8, Product: "H100"}}
			},
			stages: "r----", verdict: record.Fail, failing: all,
		},
		{
			name: "profile of other NICs",
			change: func(_ *simcluster.Cluster, o *AcceptOptions) {
				o.Profile = &profile.Profile{Name: "hgx", NICs: &profile.NICs{Count: 8, Gbps: 800}}
			},
			stages: "r----", verdict: record.Fail, failing: all,
		},
		{
			name:   "soak",
			change: func(_ *simcluster.Cluster, o *AcceptOptions) { o.Soak = 10 * time.Minute },
			stages: "rrrrrr", verdict: record.Pass, last: 6,
		},
		{
			name: "node slows down in the soak",
			change: func(c *simcluster.Cluster, o *AcceptOptions) {
				o.Soak, c.Bandwidth = 15*time.Minute, slowSender(3, 9*time.Minute)
			},
			stages: "rrrrrr", verdict: record.Fail, failing: "gpu003", failed: "gpu003", last: 6,
		},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, 6, 2), newAcceptOptions(t)
			c.change(sim, &o)
			got, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, o))
			if err != nil {
				t.Fatal(err)
			}
			if failing := strings.Join(got.Failing(), " "); stagesOf(got) != c.stages || got.Verdict != c.verdict || failing != c.failing {
				t.Errorf("stages %s, %s, failing %q; want %s, %s, %q\n%+v\n%q",
					stagesOf(got), got.Verdict, failing, c.stages, c.verdict, c.failing, got.Stages, got.Gaps)
			}
			last := 0
			for _, spec := range sim.Launches {
				last = len(spec.Nodes)
			}
			if last != c.last {
				t.Errorf("%d nodes in the last launch, want %d", last, c.last)
			}
			text, err := os.ReadFile(filepath.Join(o.Out, "failing_nodes.txt"))
			if err != nil || strings.Join(strings.Fields(string(text)), " ") != c.failing {
				t.Errorf("failing_nodes.txt: %q, %v", text, err)
			}
			if failed := failedNodes(t, o.Out); failed != c.failed {
				t.Errorf("failed in node_status.txt: %q, want %q", failed, c.failed)
			}
		})
	}
}

func TestAcceptWritesReportsWhenInterrupted(t *testing.T) {
	simulate(t, "during the pairs", func(t *testing.T) {
		sim, o := newCluster(t, 4, 2), newAcceptOptions(t)
		got, err := Accept(interruptAt(t, sim, launch.KindStreamStart, 5), setupOn(sim, t.Output()), withReference(sim, o))
		if !errors.Is(err, context.Canceled) || got == nil {
			t.Fatalf("%+v, %v", got, err)
		}
		if stagesOf(got) != "rrr--" || got.Verdict != record.Unknown || len(got.Passing()) > 0 {
			t.Errorf("stages %s, %s, passing %q", stagesOf(got), got.Verdict, got.Passing())
		}
		for _, name := range []string{"report.json", "report.md", "report.html", "junit.xml", "results.jsonl.zst"} {
			if info, err := os.Stat(filepath.Join(o.Out, name)); err != nil || info.Size() == 0 {
				t.Errorf("%s is missing or empty: %v", name, err)
			}
		}
	})
}

// failedNodes returns the nodes that node_status.txt lists as failed.
func failedNodes(t *testing.T, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "node_status.txt"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "failed "); ok {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// hdrCluster has ports of 200 Gb/s, which fail a check that expects more.
type hdrCluster struct{ *simcluster.Cluster }

func (hdrCluster) CheckNodes(_ context.Context, members []cluster.Member, _ time.Duration, gbps float64, _ func(string, error),
) (out record.Checks, err error) {
	for _, m := range members {
		f := record.Finding{ID: findingid.RDMAPortRate, Verdict: record.Pass, Node: m.Host}
		if gbps > 200 {
			f.Verdict = record.Fail
		}
		out.Findings = append(out.Findings, f)
	}
	return out, nil
}

func TestRateOfAWrongProfileFailsNoPort(t *testing.T) {
	simulate(t, "NDR profile", func(t *testing.T) {
		sim, o := newCluster(t, 4, 2), newAcceptOptions(t)
		o.Profile = &profile.Profile{Name: "ndr", NICs: &profile.NICs{Count: 8, Gbps: 400}}
		s := setupOn(sim, t.Output())
		gather := s.Gather
		s.Gather = func(ctx context.Context) (Cluster, []cluster.Member, error) {
			_, members, err := gather(ctx)
			return hdrCluster{sim}, members, err
		}
		got, err := Accept(t.Context(), s, o)
		if err != nil {
			t.Fatal(err)
		}
		if got.SetupFault == "" || len(got.Quarantined())+len(got.Passing()) > 0 {
			t.Errorf("set-up fault %q, failing %q, passing %q", got.SetupFault, got.Failing(), got.Passing())
		}
	})
}

func TestHiddenPortsAreNoFaultOfTheNode(t *testing.T) {
	for hidden, fix := range map[launch.HiddenPorts]string{launch.NoDeviceFiles: "restart the worker's container", launch.NoUverbs: "ib_uverbs"} {
		simulate(t, string(hidden), func(t *testing.T) {
			sim, o := newCluster(t, 6, 2), newAcceptOptions(t)
			sim.EditReply = func(c simcluster.Command, node int, reply any) any {
				if c.Kind == launch.KindDevices && node == 2 {
					return launch.DevicesReply{None: []launch.NoDevice{{Test: record.NICLoopback, Why: "no port can be used", Hidden: hidden}}}
				}
				return reply
			}
			got := mustAccept(t, sim, o)
			if statusLetters(got.Report) != "ppuppp" || len(got.Failures) != 1 || !strings.Contains(got.Failures[0].Remedy, fix) {
				t.Errorf("statuses %s, failures %+v", statusLetters(got.Report), got.Failures)
			}
		})
	}
}
