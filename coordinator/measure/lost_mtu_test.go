package measure

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/testkit/skiptest"
)

// dropLargePackets makes each test of more than 1 KiB with a bad node fail after a minute. The healthy end reports it.
// The result counts these failures.
func dropLargePackets(sim *simcluster.Cluster, bad []string) (timeouts *int) {
	timeouts = new(0)
	sim.Fail = func(c simcluster.Command) error {
		nodes := c.Spec.Nodes
		isLarge := c.Kind == launch.KindStreamStart || c.Kind == launch.KindBatch && c.Case.Count > 256
		faulty := slices.IndexFunc(nodes, func(n launch.Node) bool { return slices.Contains(bad, n.Host) })
		if !isLarge || faulty < 0 {
			return nil
		}
		*timeouts++
		time.Sleep(time.Minute)
		peer := (faulty + 1) % len(nodes)
		return &launch.Failure{Nodes: nodes, Suspect: -1, Fault: launch.Fault{Node: peer, Rank: peer, Peer: faulty, Text: "no answer"}}
	}
	return timeouts
}

func TestWrongMTUCostsOnlyItsNodes(t *testing.T) {
	try := func(nodes, maxTimeouts int, faulty ...int) {
		simulate(t, fmt.Sprint(faulty, " of ", nodes), func(t *testing.T) {
			sim, o, bad := newCluster(t, nodes, 1), defaultAcceptOptions(t), sliceutil.Map(faulty, simcluster.Host)
			o.MinGBps, o.MinBothGBps = 1, 1
			timeouts := dropLargePackets(sim, bad)
			got := mustAccept(t, sim, o)
			drained := sliceutil.Filter(got.Statuses(), func(s accept.NodeStatus) bool { return s.Status == accept.Failed })
			if !slices.Equal(got.Failing(), bad) || len(got.Passing()) != nodes-len(bad) || len(drained) > 0 {
				t.Errorf("failing %q, passing %q, drained %v", got.Failing(), got.Passing(), drained)
			}
			if *timeouts > maxTimeouts || !strings.Contains(got.Conclusion.Next, "MTU") {
				t.Errorf("after %d time-outs: %+v", *timeouts, got.Conclusion)
			}
		})
	}
	for _, nodes := range skiptest.First(2, []int{3, 4, 6}) {
		for faulty := range nodes {
			try(nodes, 2, faulty)
		}
	}
	try(17, 2, 9)
	try(6, 6, 0, 1)
	try(6, 6, 0, 2)
}

func TestWrongMTUWithoutHealthyPairBlamesNoNode(t *testing.T) {
	for nodes, faulty := range map[int][]int{2: {1}, 4: {0, 1, 2, 3}} {
		simulate(t, fmt.Sprint(nodes), func(t *testing.T) {
			sim := newCluster(t, nodes, 1)
			dropLargePackets(sim, sliceutil.Map(faulty, simcluster.Host))
			got := mustAccept(t, sim, defaultAcceptOptions(t))
			if !strings.Contains(got.SetupFault, "MTU") || got.OK() || len(got.Passing())+len(got.Quarantined()) > 0 {
				t.Errorf("%+v", got.Conclusion)
			}
		})
	}
}
