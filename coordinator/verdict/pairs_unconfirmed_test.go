package verdict

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/reports/record"
	"busbw/reports/store"
)

// A cutTest is busbw pairs on a cluster with one slow port. It is cut short at each of its measurements in turn.
type cutTest struct {
	nodes, slowNode int
	share           float64 // of the line rate
	isFaulty        bool    // otherwise the port is fast whenever it is measured alone
}

// A cut ends a test early. lost is a node that the test can do without.
type cut func(cancel func(), c simcluster.Command, lost int) error

const cutBudget = time.Hour

func interrupt(cancel func(), _ simcluster.Command, _ int) error {
	cancel()
	return nil
}

func useUpBudget(func(), simcluster.Command, int) error {
	time.Sleep(cutBudget)
	return nil
}

// loseWorkerLate leaves no time to repeat the launch.
func loseWorkerLate(_ func(), c simcluster.Command, lost int) error {
	time.Sleep(cutBudget)
	return simcluster.NodeFailure(c.Spec, lost)
}

// play returns the live and the stored table of the test, if it is cut at its nth measurement. wasCut is false if it has fewer.
func (x cutTest) play(t *testing.T, end cut, n int) (tables []PairTable, wasCut bool) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	sim := &simcluster.Cluster{Nodes: x.nodes, Ranks: 1}
	sim.Contention = func(from, _ int, running [][2]int) float64 {
		if from == x.slowNode && (x.isFaulty || len(running) > 1) {
			return x.share
		}
		return 1
	}
	sim.Fail = func(c simcluster.Command) error {
		if c.Kind != launch.KindStreamStart {
			return nil
		}
		if n--; n != 0 {
			return nil
		}
		return end(cancel, c, (x.slowNode+1)%x.nodes)
	}
	f := PairJudge{}
	f.PairTests = measure.PairTests{Bytes: 16 << 20, Time: 100 * time.Microsecond, Budget: cutBudget, StrictBudget: true, MinGBps: 1}
	f.Output = filepath.Join(t.TempDir(), "pairs.jsonl")
	gather := func(context.Context) (measure.Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }
	got, err := measure.Pairs(ctx, measure.Setup{Errs: io.Discard, Gather: gather}, f.PairOptions)
	if got.Report == nil {
		return nil, n <= 0
	}
	records, _, readErr := store.ReadFile(f.Output)
	stored, ok := explainStored(records, nil)
	if !ok {
		t.Fatalf("the file has no pairs: %v", readErr)
	}
	return []PairTable{f.Measured(got, err), stored}, n <= 0
}

// check returns whether the slow node has failed.
func (x cutTest) check(t *testing.T, e *PairTable) bool {
	host := simcluster.Host(x.slowNode)
	wasSlowAlone := slices.ContainsFunc(e.Table.Bandwidth, func(s pairs.Sample) bool {
		return s.Alone && e.Table.Nodes[s.A] == host && s.Value < 0.95*simcluster.LineRate
	})
	wasRepeated := slices.ContainsFunc(e.Table.Bandwidth, func(s pairs.Sample) bool { return s.Alone && e.Table.Nodes[s.A] == host })
	hasFailed := slices.Contains(e.FailedNodes(), host)
	if hasFailed && !wasSlowAlone {
		t.Errorf("%s fails without a confirmation: %q", host, e.End.Rows())
	}
	if wasFound := e.Pairs.Found(); wasFound && !wasRepeated {
		t.Errorf("a slow part is found without a confirmation: %q", e.End.Rows())
	}
	isSuspect := slices.ContainsFunc(e.Pairs.Culprits, func(c pairs.Culprit) bool { return slices.Equal(c.Nodes, []string{host}) })
	if status := exitStatusOf(&e.End); isSuspect && !wasRepeated && record.Worst(e.Findings) != record.Fail && status != cannotTell {
		t.Errorf("status %d, expected %d: %q", status, cannotTell, e.End.Rows())
	}
	return hasFailed
}

// A test that has finished had no reason to repeat what only a stricter limit calls slow.
func TestAStricterLimitFailsANodeOfAFinishedTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sim := &simcluster.Cluster{Nodes: 4, Ranks: 1, SlowPorts: map[simcluster.Port]float64{{Node: 2}: 0.7}}
		var f PairJudge
		f.PairTests = measure.PairTests{Bytes: 16 << 20, Time: 100 * time.Microsecond, Budget: cutBudget, MinGBps: 1, MinBothGBps: 1}
		f.Output = filepath.Join(t.TempDir(), "pairs.jsonl")
		gather := func(context.Context) (measure.Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }
		got, err := measure.Pairs(t.Context(), measure.Setup{Errs: io.Discard, Gather: gather}, f.PairOptions)
		records, _, readErr := store.ReadFile(f.Output)
		if err != nil || readErr != nil || got.Report.Found() {
			t.Fatal(err, readErr, got.Report)
		}
		f.MinGBps, f.IsGiven = 0.9*simcluster.LineRate, func(flag string) bool { return flag == "min" }
		stored, err := f.judgeStored(got.Table, records)
		if err != nil || !slices.Equal(stored.FailedNodes(), []string{simcluster.Host(2)}) {
			t.Errorf("%v: %q", err, stored.End.Rows())
		}
	})
}

// A slow result fails its node only once it has been repeated, wherever the test ends.
func TestPairsThatAreCutShortFailOnlyWhatTheyConfirmed(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 0))
		x := cutTest{nodes: 5 + r.IntN(2), slowNode: r.IntN(5), share: 0.5 + 0.43*r.Float64(), isFaulty: seed%2 == 0}
		for name, end := range map[string]cut{"interrupt": interrupt, "budget": useUpBudget, "lost worker": loseWorkerLate} {
			t.Run(fmt.Sprintf("%d, %s", seed, name), func(t *testing.T) {
				t.Parallel()
				const lastCut = 19 // five rounds of three, and the first confirmations
				failures := 0
				for n := 1; n <= lastCut; n++ {
					synctest.Test(t, func(t *testing.T) {
						tables, wasCut := x.play(t, end, n)
						if tables == nil || !wasCut {
							return
						}
						live, stored := x.check(t, &tables[0]), x.check(t, &tables[1])
						if live != stored {
							t.Errorf("cut at %d: fails live: %t, stored: %t", n, live, stored)
						}
						if live {
							failures++
						}
					})
				}
				if x.isFaulty != (failures > 0) {
					t.Errorf("%+v fails after %d cuts", x, failures)
				}
			})
		}
	}
}
