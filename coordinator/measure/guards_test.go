package measure

import (
	"context"
	"maps"
	"slices"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// lossyPings loses the first pings of the second node.
type lossyPings struct {
	*simcluster.Cluster
	lost int
}

func (c *lossyPings) Ping(ctx context.Context, members []cluster.Member) []bool {
	answered := c.Cluster.Ping(ctx, members)
	if c.lost > 0 {
		answered[1] = false
		c.lost--
	}
	return answered
}

func TestOneLostPingFailsNoNode(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		for lost, want := range [][]string{nil, nil, {"gpu001"}} {
			sim := newCluster(t, 3, 1)
			l := &launcher{Setup: setupOn(sim, t.Output()), Cluster: &lossyPings{sim, lost}, members: sim.Workers()}
			if err := l.dropSilentAtEnd(t.Context()); err != nil || !slices.Equal(hostNames(l.dropped), want) || len(l.lost) != len(want) {
				t.Errorf("%d lost pings: dropped %q, want %q; %v", lost, hostNames(l.dropped), want, err)
			}
		}
	})
}

// Node 0 shares its first block with the faulty node. Its next block is disturbed by the blocks that run beside it.
func TestOneDisturbedBlockFailsNoNode(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 2, twoNodeLimits)
		o.MinGBps, o.MinBothGBps = 40, 40
		sim.GPUs.Busbw = func(nodes []int, groups int) float64 {
			if groups > 1 {
				return slowOnNCCL(0, 1)(nodes, groups)
			}
			return slowOnNCCL(1)(nodes, groups)
		}
		expectVerdict(t, mustAccept(t, sim, o), record.Fail, "gpu001")
	})
}

// Node 0 has GPUs, and node 1 has none.
func TestOnlyTheRequiredPathCounts(t *testing.T) {
	members := (&simcluster.Cluster{Nodes: 2, Ranks: 1}).Workers()
	for path, want := range map[dataPath][]string{nativeInHost: {"gpu000"}, nativeInGPU: {"gpu001"}, onNCCL: {"gpu000", "gpu001"}} {
		a := &acceptRun{launcher: &launcher{members: members}, credits: map[credit]bool{}, hasNVIDIA: map[string]bool{members[0].ID: true}}
		a.input.Stages = []accept.Stage{{Name: collectivesName, Ran: true}}
		a.creditPath(collectivesName, path, members)
		if got := slices.Sorted(maps.Keys(a.untested())); !slices.Equal(got, want) {
			t.Errorf("after tests %s, %q are untested, want %q", path, got, want)
		}
	}
}
