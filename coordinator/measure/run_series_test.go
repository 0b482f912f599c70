package measure

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

func newSeries(t *testing.T, launches int, counts ...int) RunOptions {
	o := newRunOptions(t, launches)
	o.Counts, o.Request.Scopes, o.Request.Sizes = counts, launch.Scopes(), []int64{1 << 10}
	return o
}

// countsOf lists the scope and hosts of each result: "intra:0 global:01".
func countsOf(results []record.Result) string {
	return strings.Join(sliceutil.Map(results, func(r record.Result) string {
		return r.Scope + ":" + strings.ReplaceAll(strings.Join(r.Hosts, ""), "gpu00", "")
	}), " ")
}

// reversedSetup has the ranks in another order than the names, as --ssh can.
func reversedSetup(t *testing.T, sim *simcluster.Cluster) Setup {
	members := slices.Clone(sim.Workers())
	slices.Reverse(members)
	return Setup{Errs: t.Output(), Gather: func(context.Context) (Cluster, []cluster.Member, error) { return sim, members, nil }}
}

func TestSeriesMeasuresTheFirstNodesOfEachCount(t *testing.T) {
	for _, c := range []struct {
		ranks, launches int
		scopes          []string
		want            string
	}{
		{2, 1, nil, "intra:3 global:32 global:3210"},
		{1, 2, nil, "global:32 global:32 global:3210 global:3210"},
		{2, 1, []string{record.CrossScope}, "cross:32 cross:3210"},
		{2, 1, []string{record.IntraScope, record.CrossScope}, "intra:3 intra:32 cross:32 intra:3210 cross:3210"},
	} {
		simulate(t, c.want, func(t *testing.T) {
			o := newSeries(t, c.launches, 1, 2, 4)
			if c.scopes != nil {
				o.Request.Scopes, o.NamesScopes = c.scopes, true
			}
			out, err := Run(t.Context(), reversedSetup(t, newCluster(t, 4, c.ranks)), o)
			stored := readResults(t, o.Output)
			if err != nil || countsOf(stored) != c.want || countsOf(out.Results) != c.want {
				t.Errorf("error %v, stored %s, returned %s", err, countsOf(stored), countsOf(out.Results))
			}
			for _, r := range stored {
				if _, hasGap := r.Gaps.Lookup(record.GapScopes); r.Planned != len(stored) || r.Run != stored[0].Run || hasGap {
					t.Errorf("on %d nodes: run %s plans %d results, and has the gaps %v", r.Nodes, r.Run, r.Planned, r.Gaps)
				}
			}
		})
	}
}

func TestSeriesResumesAfterAnyFailure(t *testing.T) {
	want := strings.Fields("intra:0 intra:0 global:01 global:01 global:0123 global:0123")
	for kept := 1; kept < len(want); kept++ {
		simulate(t, fmt.Sprint(kept), func(t *testing.T) {
			sim, first := newCluster(t, 4, 2), newSeries(t, 2, 1, 2, 4)
			sim.Fail = failNth(simcluster.KindStart, kept+1, crash(0))
			out, err := Run(t.Context(), setupOn(sim, t.Output()), first)
			if !strings.HasPrefix(fmt.Sprint(err), fmt.Sprint("on ", first.Counts[kept/2])) || len(out.Results) != kept {
				t.Fatalf("error %v, results %s", err, countsOf(out.Results))
			}
			resume := func(counts ...int) error {
				o := newSeries(t, 2, counts...)
				o.Output, o.Resume = "", first.Output
				_, err := Run(t.Context(), setupOn(newCluster(t, slices.Max(counts), 2), t.Output()), o)
				return err
			}
			for _, other := range [][]int{{1}, {4}, {1, 2}, {2, 3, 4}, {1, 2, 3, 4}} {
				if err := resume(other...); !isUsageError(err) {
					t.Errorf("resumed with %v: %v", other, err)
				}
			}
			err = resume(1, 2, 4)
			if got := countsOf(readResults(t, first.Output)); err != nil || got != strings.Join(want, " ") {
				t.Errorf("error %v, stored %s", err, got)
			}
		})
	}
}

func TestResumedSeriesKeepsItsOrderOfRanks(t *testing.T) {
	simulate(t, "the last count", func(t *testing.T) {
		first, o, sim := newSeries(t, 1, 1, 2, 4), newSeries(t, 1, 1, 2, 4), newCluster(t, 4, 2)
		sim.Fail = failNth(simcluster.KindStart, 3, crash(0))
		if out, err := Run(t.Context(), reversedSetup(t, sim), first); err == nil || len(out.Results) != 2 {
			t.Fatalf("error %v, results %s", err, countsOf(out.Results))
		}
		o.Output, o.Resume = "", first.Output
		out, err := Run(t.Context(), setupOn(newCluster(t, 4, 2), t.Output()), o)
		if got := countsOf(out.Results); err != nil || got != "intra:3 global:32 global:3201" {
			t.Errorf("error %v, results %s", err, got)
		}
	})
}

// The limits of any count choose the test, and all counts then run it, so that the table has no holes.
func TestProfileChoosesOneTestForASeries(t *testing.T) {
	const want = "nccl cuda intra OP 4x1024K, nccl cuda global OP 8x1024K, nccl cuda global OP 12x1024K"
	for op, limit := range map[string]string{"all_reduce": intraOnNCCL, "all_gather": globalOnNCCL + ", max_nodes: 2"} {
		simulate(t, op, func(t *testing.T) {
			sim, o := freeRun(t, limit)
			o.Counts = []int{1, 2, 3}
			if got := testsOfRun(t.Context(), t, sim, o); got != strings.ReplaceAll(want, "OP", op) {
				t.Errorf("measured %s", got)
			}
			sim, again := freeRun(t, limit)
			again.Counts, again.Output, again.Resume = o.Counts, "", o.Output
			if got := testsOfRun(t.Context(), t, sim, again); got != strings.ReplaceAll(want, "OP", op) {
				t.Errorf("after --resume: %s", got)
			}
		})
	}
}
