package measure

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
	"busbw/reports/store"
)

// A failure counts against the node that failed, not against others that its message names.
func TestWatchReportsEachFailedNodeOnce(t *testing.T) {
	a, b, c := launch.Node{Host: "a", Ranks: 1}, launch.Node{Host: "b", Ranks: 1}, launch.Node{Host: "c", Ranks: 1}
	var out strings.Builder
	w := &watcher{recorder: recorder{driftMonitor: newDriftMonitor(&out)}, failingHosts: map[string]bool{}}
	failWith := func(partner launch.Node) {
		plan := []launch.Node{partner, b}
		fault := launch.Fault{Node: 1, Rank: 1, Peer: 0, Text: "port down"}
		w.reportFailure(&launch.Failure{Fault: fault, Nodes: plan, Suspect: -1}, plan)
	}
	expect := func(failures, recoveries int) {
		t.Helper()
		text := out.String()
		if strings.Count(text, "FAILED") != failures || strings.Count(text, "succeed again") != recoveries {
			t.Fatalf("want %d failures and %d recoveries in\n%s", failures, recoveries, text)
		}
	}

	failWith(a)
	failWith(c)
	w.reportRecovery([]launch.Node{a, c}, nil)
	expect(1, 0)

	w.reportRecovery([]launch.Node{a, b}, nil)
	expect(1, 1)

	failWith(a)
	expect(2, 1)
}

// A restarted worker replaces its predecessor, and no other worker.
func TestRoster(t *testing.T) {
	of := func(ids ...string) (out []cluster.Member) {
		for _, id := range ids {
			out = append(out, cluster.Member{ID: id, Host: id[:1]})
		}
		return out
	}
	r := roster{}
	for _, c := range []struct{ now, missing string }{
		{"a1 b1 c1", ""}, {"a1 c1", "b1"}, {"c1", "a1 b1"}, {"b2 c1", "a1"}, {"b2 c1 d1", "a1"}, {"a1 b2 c1 d1", ""},
	} {
		var got []string
		for _, m := range r.update(of(strings.Fields(c.now)...)) {
			got = append(got, m.ID)
		}
		if strings.Join(got, " ") != c.missing {
			t.Errorf("with %s: %q are missing, want %s", c.now, got, c.missing)
		}
	}
}

func newWatchOptions(t *testing.T) WatchOptions {
	return WatchOptions{
		Bytes: 4 << 20, Share: 100, Every: 30 * time.Second, Length: 10 * time.Minute, History: filepath.Join(t.TempDir(), "h.jsonl"),
	}
}

// newIdleCluster returns four nodes that answer state queries and are idle.
func newIdleCluster(t *testing.T) *simcluster.Cluster {
	return newCluster(t, 4, 1)
}

// occupy makes some nodes run a GPU job.
func occupy(c *simcluster.Cluster, nodes ...int) {
	c.State = func(node int) *launch.NodeState {
		s := c.IdleState(node)
		if slices.Contains(nodes, node) {
			s.Processes = 1
		}
		return s
	}
}

// takeDown removes a node from the cluster for a period, counted from now.
func takeDown(c *simcluster.Cluster, node int, from, to time.Duration) {
	began := time.Now()
	c.Absent = func(n int) bool { return n == node && time.Since(began) >= from && time.Since(began) < to }
	c.State = func(n int) *launch.NodeState {
		if c.Absent(n) {
			return nil
		}
		return c.IdleState(n)
	}
}

func TestWatch(t *testing.T) {
	preempt := func(c simcluster.Command) error {
		return &launch.Failure{Fault: launch.Fault{Preempted: true}, Nodes: c.Spec.Nodes, Suspect: -1}
	}
	for _, c := range []struct {
		name           string
		change         func(*simcluster.Cluster, *WatchOptions)
		rounds, failed int
		gone, slow     string
		untouched      string // a host that no test may use
	}{
		{name: "healthy", change: func(*simcluster.Cluster, *WatchOptions) {}, rounds: 20},
		{name: "busy node", change: func(c *simcluster.Cluster, _ *WatchOptions) { occupy(c, 1) }, rounds: 20, untouched: "gpu001"},
		{name: "busy CPUs", change: func(c *simcluster.Cluster, _ *WatchOptions) { c.BusyInPairs = []int{1} }, rounds: 20},
		{name: "one idle node", change: func(c *simcluster.Cluster, _ *WatchOptions) { occupy(c, 0, 1, 2) }, untouched: "gpu003"},
		{name: "--share stretches the interval", change: func(_ *simcluster.Cluster, o *WatchOptions) { o.Share = 1 }, rounds: 2},
		{
			name:   "preempted test is discarded",
			change: func(c *simcluster.Cluster, _ *WatchOptions) { c.Fail = failNth(launch.KindStreamStart, 4, preempt) },
			rounds: 19,
		},
		{
			name:   "failed test",
			change: func(c *simcluster.Cluster, _ *WatchOptions) { c.Fail = failNth(launch.KindStreamStart, 4, crash(2)) },
			rounds: 20, failed: 1,
		},
		{
			name:   "node leaves",
			change: func(c *simcluster.Cluster, _ *WatchOptions) { takeDown(c, 2, 100*time.Second, time.Hour) },
			rounds: 20, gone: "gpu002",
		},
		{
			name:   "node leaves and returns",
			change: func(c *simcluster.Cluster, _ *WatchOptions) { takeDown(c, 2, 100*time.Second, 200*time.Second) },
			rounds: 20,
		},
		{
			name: "node slows down",
			change: func(c *simcluster.Cluster, o *WatchOptions) {
				o.Length, c.Bandwidth = 40*time.Minute, slowSender(3, 25*time.Minute)
			},
			rounds: 80, slow: "gpu003",
		},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newIdleCluster(t), newWatchOptions(t)
			c.change(sim, &o)
			log, err := Watch(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil {
				t.Fatal(err)
			}
			report := log.Judge()
			gone, slow := "", ""
			for _, a := range report.Gone {
				gone += a.Node
			}
			for _, f := range report.Findings {
				slow += f.Node
			}
			if log.Rounds() != c.rounds || len(report.Failed) != c.failed || gone != c.gone || slow != c.slow {
				t.Errorf("%d rounds, %d failed, gone %q, slow %q; want %d, %d, %q, %q",
					log.Rounds(), len(report.Failed), gone, slow, c.rounds, c.failed, c.gone, c.slow)
			}
			for _, spec := range sim.Launches {
				if !spec.Preemptible || c.untouched != "" && strings.Contains(hostsOf(spec), c.untouched) {
					t.Fatalf("launch on %s, yields: %t", hostsOf(spec), spec.Preemptible)
				}
			}
			if n := sim.Commands[launch.KindLimits]; n > 0 {
				t.Errorf("memory bandwidth was measured %d times", n)
			}
		})
	}
}

func TestWatchContinuesItsHistory(t *testing.T) {
	simulate(t, "without one node", func(t *testing.T) {
		o := newWatchOptions(t)
		first, err := Watch(t.Context(), setupOn(newIdleCluster(t), t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		sim := newIdleCluster(t)
		takeDown(sim, 0, 0, time.Hour)
		second, err := Watch(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		report := second.Judge()
		if report.Earlier != first.Rounds() || report.Rounds != 2*first.Rounds() || len(report.Gone) != 1 ||
			report.Gone[0].Node != "gpu000" {
			t.Errorf("%+v after %d rounds", report, first.Rounds())
		}
	})

	simulate(t, "file of busbw run", func(t *testing.T) {
		run := newRunOptions(t, 1)
		if _, err := Run(t.Context(), setupOn(newCluster(t, 2, 1), t.Output()), run); err != nil {
			t.Fatal(err)
		}
		o := newWatchOptions(t)
		o.History = run.Output
		if _, err := Watch(t.Context(), setupOn(newIdleCluster(t), t.Output()), o); !isUsageError(err) ||
			len(readResults(t, o.History)) != 3 {
			t.Errorf("%v, want a refusal and an unchanged file", err)
		}
	})
}

func TestWatchWithoutPausesNoticesAnAbsence(t *testing.T) {
	simulate(t, "within seconds", func(t *testing.T) {
		sim, o := newIdleCluster(t), newWatchOptions(t)
		o.Every, o.Length = time.Millisecond, time.Minute
		sim.Nodes = 3
		takeDown(sim, 2, 10*time.Second, time.Hour)
		began := time.Now()
		log, err := Watch(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		if gone := log.Absences(); len(gone) != 1 || gone[0].Since.Sub(began) > 20*time.Second {
			t.Errorf("gone: %+v", gone)
		}
	})
}

// Dropping the older half of a history forgets no node that is still gone, and keeps the file locked.
func TestHalvedHistoryKeepsAbsences(t *testing.T) {
	file, err := openHistory(filepath.Join(t.TempDir(), "h.jsonl.zst"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	records := []record.Result{
		record.NewIncident(record.NodesGone, time.Now(), "", "a", "b"), record.NewIncident(record.NodesBack, time.Now(), "", "b"),
	}
	for i := range 8 {
		records = append(records, record.Result{Op: "write_bw", Ranks: 2, Verb: record.WatchVerb, Run: "r", Launch: i})
	}
	if err := file.write(records...); err != nil {
		t.Fatal(err)
	}
	w := &watcher{recorder: recorder{launcher: &launcher{}, driftMonitor: newDriftMonitor(t.Output()), file: file, size: store.BudgetOf(records)}}
	if err := w.limitHistory(); err != nil {
		t.Fatal(err)
	}
	log := DriftLog(readResults(t, file.Path))
	if _, err := openHistory(file.Path); log.Rounds() != 5 || !log.Gone("a") || log.Gone("b") || !errors.Is(err, atomicfile.ErrLocked) {
		t.Errorf("%d rounds, gone: %+v; a second watch: %v", log.Rounds(), log.Absences(), err)
	}
}

// Each halving drops more of the rounds in which the port was still fast.
func TestFullHistoryKeepsALastingSlowdown(t *testing.T) {
	simulate(t, "watch", func(t *testing.T) {
		d, o := simcluster.DrawDelivery(1, 4, 1, simcluster.NonBlocking), newWatchOptions(t)
		d.Faults = []simcluster.Fault{{Kind: simcluster.LateCable, Node: 2, Share: 0.6, From: 15 * time.Minute}}
		o.Length, o.Every, o.historyShare = 3*time.Hour, 30*time.Second, 0.002
		var errs strings.Builder
		log, err := Watch(t.Context(), setupOn(d.Start(), &errs), o)
		if err != nil || strings.Count(errs.String(), "history is full") < 2 {
			t.Fatal(err, &errs)
		}
		for _, r := range []*drift.Report{log.Judge(), DriftLog(readResults(t, o.History)).Judge()} {
			if !r.Found() || r.Findings[0].Node != simcluster.Host(2) || r.Findings[0].Until != nil {
				t.Errorf("%+v\n%s", r.Findings, &errs)
			}
		}
	})
}
