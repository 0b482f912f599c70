package measure

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// A slowTest is a stage of an acceptance in which node 2 is slow.
type slowTest struct {
	start   func(*testing.T) (*simcluster.Cluster, AcceptOptions)
	isTimed func(simcluster.Command) bool // it starts a measurement of that stage
	// Two of these, counted from 1: one before which the node was slow without a repeat, and one before which that was confirmed.
	unconfirmed, confirmed int
}

func slowTests() map[string]slowTest {
	isCase := func(scope string) func(simcluster.Command) bool {
		return func(c simcluster.Command) bool { return c.Kind == launch.KindCase && c.Case.Scope == scope }
	}
	return map[string]slowTest{
		"pairs": {
			start: func(t *testing.T) (*simcluster.Cluster, AcceptOptions) {
				sim := newCluster(t, 6, 1)
				sim.Bandwidth = slowSender(2, 0)
				return sim, newAcceptOptions(t)
			},
			isTimed:     func(c simcluster.Command) bool { return c.Kind == launch.KindStreamStart },
			unconfirmed: 15, confirmed: 17,
		},
		"within the nodes": {
			start: func(t *testing.T) (*simcluster.Cluster, AcceptOptions) {
				sim, o := gpuAcceptance(t, 6, 2, "")
				sim.GPUs.Busbw, o.GPUBytes, o.Engine = slowGroupsOf(2, 1), 4<<20, record.NCCLEngine // so small that other load counts
				return sim, o
			},
			isTimed:     isCase(record.IntraScope),
			unconfirmed: 2, confirmed: 8,
		},
		"blocks": {
			start: func(t *testing.T) (*simcluster.Cluster, AcceptOptions) {
				sim, o := gpuAcceptance(t, 6, 1, twoNodeLimits)
				sim.GPUs.Busbw = slowGroupsOf(2, 2)
				return sim, o
			},
			isTimed:     isCase(record.BlockScope),
			unconfirmed: 6, confirmed: 21,
		},
	}
}

// slowGroupsOf returns a Busbw function in which the groups of one size have half of their rate if they include a node.
func slowGroupsOf(node, size int) func([]int, int) float64 {
	return func(nodes []int, _ int) float64 {
		if len(nodes) == size && slices.Contains(nodes, node) {
			return simcluster.NCCLRate / 2
		}
		return simcluster.NCCLRate
	}
}

// cutAt runs the acceptance until its nth measurement, at which it is interrupted, or else runs out of time.
func (x slowTest) cutAt(t *testing.T, n int, isInterrupt bool) *AcceptResult {
	sim, o := x.start(t)
	o.StrictBudget = true
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	sim.Fail = func(c simcluster.Command) error {
		if !x.isTimed(c) {
			return nil
		}
		if n--; n == 0 && isInterrupt {
			cancel()
		} else if n == 0 {
			time.Sleep(o.Budget)
		}
		return nil
	}
	got, err := Accept(ctx, setupOn(sim, t.Output()), withReference(sim, o))
	if err != nil && !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return got
}

func TestAcceptanceThatIsCutShortFailsOnlyWhatItConfirmed(t *testing.T) {
	for name, x := range slowTests() {
		for end, isInterrupt := range map[string]bool{"interrupt": true, "budget": false} {
			simulate(t, name+", "+end, func(t *testing.T) {
				got := x.cutAt(t, x.unconfirmed, isInterrupt)
				if c := got.Conclusion; c.Failed() || !c.Incomplete || len(got.Quarantined())+len(got.Passing()) > 0 {
					t.Errorf("before the repeats: %q", c.Rows())
				}
				got = x.cutAt(t, x.confirmed, isInterrupt)
				if c := got.Conclusion; !c.Failed() || !slices.Equal(got.Quarantined(), []string{simcluster.Host(2)}) {
					t.Errorf("after the repeats: %q", c.Rows())
				}
			})
		}
	}
}

// A slow result of a launch that lost a worker does not outlast the launch that replaces it.
func TestLostWorkerLeavesNoUnconfirmedResult(t *testing.T) {
	simulate(t, "within the nodes", func(t *testing.T) {
		x := slowTests()["within the nodes"]
		sim, o := x.start(t)
		seen := 0
		sim.Fail = func(c simcluster.Command) error {
			if x.isTimed(c) {
				seen++
			}
			if seen < x.unconfirmed {
				return nil
			}
			sim.GPUs.Busbw = nil // the other load has ended
			return simcluster.NodeFailure(c.Spec, 4)
		}
		expectVerdict(t, mustAccept(t, sim, o), record.Fail, simcluster.Host(4))
	})
}
