package measure

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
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

// quickPairTests has a short measuring time, because every simulated iteration is encoded as JSON.
func quickPairTests() PairTests {
	return PairTests{Bytes: 16 << 20, Time: 100 * time.Microsecond, Budget: 15 * time.Minute}
}

func newPairOptions(t *testing.T) PairOptions {
	return PairOptions{PairTests: quickPairTests(), Output: filepath.Join(t.TempDir(), "r.jsonl")}
}

func hostsOf(spec launch.Spec) string {
	var hosts []string
	for _, n := range spec.Nodes {
		hosts = append(hosts, n.Host)
	}
	return strings.Join(hosts, " ")
}

func TestPairs(t *testing.T) {
	const all = "gpu000 gpu001 gpu002 gpu003 gpu004 gpu005"
	for _, c := range []struct {
		name     string
		change   func(*simcluster.Cluster, *PairOptions)
		verdict  record.Verdict
		culprits string
		lost     string
		measured string // hosts of the last launch
	}{
		{name: "healthy", change: func(*simcluster.Cluster, *PairOptions) {}, verdict: record.Pass, measured: all},
		{
			name:    "slow sender",
			change:  func(c *simcluster.Cluster, _ *PairOptions) { c.Bandwidth = slowSender(4, 0) },
			verdict: record.Fail, culprits: "gpu004", measured: all,
		},
		{
			name:    "one crash in the second round",
			change:  func(c *simcluster.Cluster, _ *PairOptions) { c.Fail = failNth(launch.KindStreamStart, 5, crash(2)) },
			verdict: record.Pass, lost: "gpu002", measured: all,
		},
		{
			name: "the suspect is dropped, not the witness",
			change: func(c *simcluster.Cluster, _ *PairOptions) {
				c.Fail = func(cmd simcluster.Command) error {
					if len(cmd.Spec.Nodes) < 6 {
						return nil
					}
					return &launch.Failure{Fault: launch.Fault{Node: 0}, Nodes: cmd.Spec.Nodes, Suspect: 5}
				}
			},
			verdict: record.Pass, lost: "gpu005", measured: "gpu000 gpu001 gpu002 gpu003 gpu004",
		},
		{
			name: "--only adds partners",
			change: func(c *simcluster.Cluster, o *PairOptions) {
				c.Nodes, o.Only = 9, []string{"gpu004", "GPU005.example.org"}
			},
			verdict: record.Pass, measured: "gpu001 gpu002 gpu003 gpu004 gpu005 gpu006 gpu007",
		},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, 6, 2), newPairOptions(t)
			c.change(sim, &o)
			out, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil {
				t.Fatal(err)
			}
			var culprits, lost []string
			for _, x := range out.Report.Culprits {
				culprits = append(culprits, x.Nodes...)
			}
			for _, f := range out.Lost {
				lost = append(lost, f.Node)
			}
			if out.Report.Verdict() != c.verdict || strings.Join(culprits, " ") != c.culprits || strings.Join(lost, " ") != c.lost {
				t.Errorf("%s, culprits %q, lost %q; want %s, %q, %q", out.Report.Verdict(), culprits, lost, c.verdict, c.culprits, c.lost)
			}
			if got := hostsOf(sim.Launches[len(sim.Launches)-1]); got != c.measured {
				t.Errorf("measured %s, want %s", got, c.measured)
			}
		})
	}
}

func TestPairsEndEarly(t *testing.T) {
	const allCases = 7 * 3 // rounds of eight nodes × bandwidth tests

	simulate(t, "budget", func(t *testing.T) {
		sim, o := newCluster(t, 8, 1), newPairOptions(t)
		o.Budget = 20 * time.Second
		began := time.Now()
		out, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil || !slices.Contains(out.Report.Notes, bench.ErrBudget.Error()) {
			t.Fatalf("%v, report %+v; want a note about the budget", err, out.Report)
		}
		if took, n := time.Since(began), sim.Commands[launch.KindStreamStart]; took > o.Budget+5*time.Second || n >= allCases {
			t.Errorf("%d cases in %s", n, took)
		}
	})

	simulate(t, "interrupted", func(t *testing.T) {
		sim := newCluster(t, 8, 1)
		out, err := Pairs(interruptAt(t, sim, launch.KindStreamOpen, 4), setupOn(sim, t.Output()), newPairOptions(t))
		if !errors.Is(err, context.Canceled) || out.Report == nil || len(out.Lost) > 0 {
			t.Errorf("%v, report %+v, lost %v; want three rounds judged and no node blamed", err, out.Report, out.Lost)
		}
	})

	simulate(t, "every launch loses a node", func(t *testing.T) {
		sim := newCluster(t, 16, 1)
		sim.Fail = func(c simcluster.Command) error { return &launch.Failure{Nodes: c.Spec.Nodes, Suspect: -1} }
		out, err := Pairs(t.Context(), setupOn(sim, t.Output()), newPairOptions(t))
		if err == nil || len(out.Lost) > 0 || out.Report != nil || sim.Commands[simcluster.KindStart] != 2*(maxSuspects+1) {
			t.Errorf("%v after %d launches, lost %v; want an error and no node blamed", err, sim.Commands[simcluster.KindStart], out.Lost)
		}
	})

	simulate(t, "a failure of no known node", func(t *testing.T) {
		sim := newCluster(t, 4, 1)
		sim.Fail = func(c simcluster.Command) error {
			return &launch.Failure{Fault: launch.Fault{Node: -1}, Nodes: c.Spec.Nodes, Suspect: -1}
		}
		if out, err := Pairs(t.Context(), setupOn(sim, t.Output()), newPairOptions(t)); err == nil || len(out.Lost) > 0 {
			t.Errorf("%v, lost %v; want an error and no node blamed", err, out.Lost)
		}
	})

	simulate(t, "--only names no worker", func(t *testing.T) {
		sim, o := newCluster(t, 4, 1), newPairOptions(t)
		o.Only = []string{"gpu001", "gpu009"}
		_, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
		if err == nil || !strings.Contains(err.Error(), "gpu009") || len(sim.Launches) > 0 {
			t.Errorf("%v after %d launches", err, len(sim.Launches))
		}
	})
}

// A device that seems slow is measured again: once if it recovers, and twice if it repeats its time.
// All pairs become slow during the long rounds. The budget may end before they recover.
func TestLossOfAllPairsPassesOnlyIfItEndsSoon(t *testing.T) {
	const from = 50 * time.Second // early in the long rounds
	for _, c := range []struct {
		loss, budget time.Duration
		good         int
		fails        bool // it has lasted over a minute, and not ended
	}{
		{55 * time.Second, time.Hour, 6, false}, {70 * time.Second, time.Hour, 0, false}, {100 * time.Second, time.Hour, 0, false},
		{time.Hour, 100 * time.Second, 0, false}, {time.Hour, 3 * time.Minute, 0, true},
	} {
		simulate(t, fmt.Sprint(c.loss, " of ", c.budget), func(t *testing.T) {
			sim, o, began := newCluster(t, 6, 1), newPairOptions(t), time.Now()
			o.Time, o.LongRounds, o.Budget, o.StrictBudget = 50*time.Millisecond, pairs.MinLongRounds, c.budget, true
			sim.Bandwidth = func(_, _, _ int) float64 {
				if since := time.Since(began) - from; since > 0 && since < c.loss {
					return simcluster.LineRate / 2
				}
				return simcluster.LineRate
			}
			out, err := Pairs(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil {
				t.Fatal(err)
			}
			if r := out.Report; len(r.Good()) != c.good || (r.Verdict() == record.Fail) != c.fails {
				t.Errorf("%s, and %v pass; want %d to pass, and a failure: %t", r.Verdict(), r.Good(), c.good, c.fails)
			}
		})
	}
}

func TestPairsRetestSlowDevices(t *testing.T) {
	for _, c := range []struct {
		name  string
		rate  func(attempt int) float64
		tests int
	}{
		{"healthy", func(int) float64 { return simcluster.LineRate }, 1},
		{"disturbed once", func(attempt int) float64 { return min(simcluster.LineRate, 25*float64(attempt)) }, 2},
		{"faulty", func(int) float64 { return 20 }, 3},
		{"erratic", func(attempt int) float64 { return 20 / float64(attempt) }, 1 + maxDeviceRetries},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim := newCluster(t, 6, 2)
			sim.Loopback = func(node, rail int) float64 {
				if node == 1 && rail == 0 {
					return c.rate(sim.Commands[launch.KindDevices])
				}
				return simcluster.LineRate
			}
			if _, err := Pairs(t.Context(), setupOn(sim, t.Output()), newPairOptions(t)); err != nil {
				t.Fatal(err)
			}
			if got := sim.Commands[launch.KindDevices]; got != c.tests {
				t.Errorf("%d device tests, want %d", got, c.tests)
			}
		})
	}
}
