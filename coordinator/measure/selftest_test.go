package measure

import (
	"context"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/selftest"
)

// separateLaunches lets launches run at the same time: each gets a simulated cluster of its own.
type separateLaunches struct{ *simcluster.Cluster }

func (c separateLaunches) Launch(ctx context.Context, members []cluster.Member, spec launch.Spec) (launch.Running, error) {
	return (&simcluster.Cluster{Nodes: c.Nodes, Ranks: spec.Nodes[0].Ranks}).Launch(ctx, members, spec)
}

// A selftest tries all nodes at once, so the race detector runs this test.
func TestSelftestOfPlainNodes(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim := separateLaunches{newCluster(t, 3, 2)}
		setup := Setup{Errs: t.Output(), Gather: func(context.Context) (Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }}
		o := SelftestOptions{Default: newRequest(t, "selftest"), Timeout: time.Minute, Line: func([]selftest.Outcome) {}}
		got := Selftest(t.Context(), setup, o)
		var passed [][]string
		for _, outcome := range got.Outcomes {
			if outcome.Layer == selftest.DefaultRun && outcome.Status == selftest.Pass {
				passed = append(passed, outcome.Nodes)
			}
		}
		want := [][]string{{"gpu000"}, {"gpu001"}, {"gpu002"}, {"gpu000", "gpu001"}}
		if got.Ended != nil || len(got.Failures()) > 0 || !slices.EqualFunc(passed, want, slices.Equal) {
			t.Errorf("the default run passed on %q, want %q; failures %+v, error %v", passed, want, got.Failures(), got.Ended)
		}
	})
}
