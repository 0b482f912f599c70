package measure

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// refusedBy returns a Fail function in which the workers of some nodes refuse every launch.
func refusedBy(nodes ...int) func(simcluster.Command) error {
	return func(c simcluster.Command) error {
		errs := make([]error, len(c.Spec.Nodes))
		for _, node := range nodes {
			if i := slices.IndexFunc(c.Spec.Nodes, func(n launch.Node) bool { return n.Host == simcluster.Host(node) }); i >= 0 {
				errs[i] = errors.New("NCCL_TOPO_FILE=/tmp/topo.xml is refused")
			}
		}
		return launch.JoinNodeErrors(errs)
	}
}

func TestAcceptWithRefusingWorkers(t *testing.T) {
	simulate(t, "all", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 2, "")
		sim.Fail = refusedBy(0, 1, 2, 3, 4, 5)
		got := mustAccept(t, sim, o)
		if n := sim.Commands[simcluster.KindStart]; n != 1 || got.OK() || len(got.Passing())+len(got.Quarantined()) > 0 {
			t.Errorf("%s after %d launches; passing %q, failed %q", got.Verdict, n, got.Passing(), got.Quarantined())
		}
		if !strings.Contains(got.Conclusion.Nodes, "NCCL_TOPO_FILE") {
			t.Errorf("the headline does not name the variable: %s", got.Conclusion.Nodes)
		}
	})
	simulate(t, "one", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 2, "")
		sim.Fail = refusedBy(4)
		expectVerdict(t, mustAccept(t, sim, o), record.Fail, "gpu004")
	})
}

func TestAcceptSaysWhatWasCovered(t *testing.T) {
	const limits = twoNodeLimits + "  - {test: pair, link: verbs, at_least: 40, unit: GB/s, source: a test}\n"
	simulate(t, "without NCCL", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 3, 2, limits)
		sim.GPUs.NoNCCL, o.MinBothGBps, o.MinGBps = []int{0, 1, 2}, 40, 40
		var progress strings.Builder
		got, err := Accept(t.Context(), setupOn(sim, &progress), withReference(sim, o))
		if err != nil {
			t.Fatal(err)
		}
		early, _, _ := strings.Cut(progress.String(), intraName+":")
		if c := got.Conclusion; !got.OK() || !strings.HasPrefix(c.Nodes, "WARN: all 3 nodes passed; 1 of 3 limits judged") ||
			!strings.Contains(c.Next, "install NCCL") || !strings.Contains(early, "2 of the profile's 3 limits will not be judged") {
			t.Errorf("%+v\n%s", c, early)
		}
	})
	simulate(t, "--engine nccl without NCCL", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 3, 2, limits)
		sim.GPUs.NoNCCL, o.Engine = []int{0, 1, 2}, record.NCCLEngine
		got := mustAccept(t, sim, o)
		unverified := got.Statuses()[0].Status == accept.Unverified
		if got.OK() || len(sim.Launches) != 1 || !unverified || !strings.Contains(got.Conclusion.Next, "install NCCL") {
			t.Errorf("after %d launches: %+v", len(sim.Launches), got.Conclusion)
		}
	})
}

// Two nodes that hang cost more time-outs than the budget has room for.
func TestTimeoutsCountOnlyAgainstAGivenBudget(t *testing.T) {
	for _, strict := range []bool{false, true} {
		simulate(t, fmt.Sprint(strict), func(t *testing.T) {
			h := simcluster.History{Nodes: 8, Ranks: 1}
			for _, node := range []int{1, 4} {
				h.Events = append(h.Events, simcluster.Event{Kind: simcluster.Hang, Nodes: []int{node}, For: simcluster.Forever})
			}
			sim, ctx, stop := h.Start(t.Context(), "")
			defer stop()
			o := newAcceptOptions(t)
			o.Budget, o.StrictBudget = 5*time.Minute, strict
			got, err := Accept(ctx, setupOn(sim, io.Discard), withReference(sim, o))
			if err != nil {
				t.Fatal(err)
			}
			if want := 6 * stats.Bit(!strict); len(got.Passing()) != want {
				t.Errorf("%s; expected %d nodes to pass", got.Conclusion.Nodes, want)
			}
		})
	}
}

func TestOnlyAFailureOnNCCLPointsToNCCL(t *testing.T) {
	for _, onlyOnNCCL := range []bool{false, true} {
		simulate(t, fmt.Sprint(onlyOnNCCL), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 6, 2, "")
			sim.Fail = func(c simcluster.Command) error {
				if onlyOnNCCL && (c.Kind != launch.KindBatch || c.Case.NCCL == nil) {
					return nil
				}
				return crash(2)(c)
			}
			if got := mustAccept(t, sim, o).Failures; len(got) != 1 || strings.Contains(got[0].Remedy, "--engine nccl") != onlyOnNCCL {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestHangWithinANodeHasTheHintOfRun(t *testing.T) {
	for _, size := range []struct{ nodes, hung int }{{1, 1}, {6, 1}, {2, 2}, {6, 6}} {
		simulate(t, fmt.Sprint(size), func(t *testing.T) {
			sim, o := gpuAcceptance(t, size.nodes, 2, "")
			sim.Fail = func(c simcluster.Command) error {
				if c.Kind != launch.KindBatch || c.Case.NCCL == nil {
					return nil
				}
				var err error
				for node := 0; node < size.hung && err == nil; node++ {
					err = crash(node)(c)
				}
				if f, ok := errors.AsType[*launch.Failure](err); ok {
					f.TimedOut = true
				}
				return err
			}
			got := mustAccept(t, sim, o)
			screen := strings.Join(strings.Fields(screenOf(t, got.Report)), " ")
			if !strings.Contains(got.Conclusion.Next, record.SuspectP2P) || strings.Count(screen, record.SuspectP2P) != 1 {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}
