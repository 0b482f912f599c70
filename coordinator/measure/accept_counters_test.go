package measure

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// noisySwitch has one port whose errors rise with each command that moves data.
type noisySwitch struct {
	fakeFarEnds
	errors        int
	first, second int // its readings
}

func (s *noisySwitch) Begin(context.Context, func() []record.Topology) bool {
	s.first = s.errors
	return true
}

func (s *noisySwitch) End(ctx context.Context, ports []record.TestedPort) ([]record.Finding, record.SwitchPorts) {
	if s.second = s.errors; s.second > s.first {
		s.found = []record.Finding{portFailure(findingid.RDMACounters, 3, 1)}
	}
	return s.fakeFarEnds.End(ctx, ports)
}

// The counters of switches and of nodes are read before the first load of an acceptance, and after the last.
func TestCountersEncloseTheWholeLoad(t *testing.T) {
	simulate(t, "with a soak", func(t *testing.T) {
		const oldErrors = 500
		sim, o, ends := newCluster(t, 5, 2), newAcceptOptions(t), &noisySwitch{errors: oldErrors}
		o.Soak, o.FarEnds, sim.TopologyOf = time.Minute, ends, sim.FullTopology
		sim.Done = func(c simcluster.Command, _ []int) {
			if slices.Contains([]string{launch.KindDevices, launch.KindStreamTime, launch.KindBatch}, c.Kind) {
				ends.errors++
			}
		}
		var atChecks []int
		var mu sync.Mutex
		sim.Later = func(string) ([]record.Finding, error) {
			mu.Lock()
			defer mu.Unlock()
			atChecks = append(atChecks, ends.errors)
			return nil, nil
		}
		r := mustAccept(t, sim, o)
		if ends.first != oldErrors || ends.second != ends.errors || ends.errors == oldErrors {
			t.Errorf("the switch was read at %d and %d errors; the load took it from %d to %d", ends.first, ends.second, oldErrors, ends.errors)
		}
		if want := slices.Repeat([]int{ends.errors}, 5); !slices.Equal(atChecks, want) {
			t.Errorf("the nodes were checked again at %d errors, expected %d", atChecks, want)
		}
		notPassed := slices.DeleteFunc(r.Statuses(), func(s accept.NodeStatus) bool { return s.Status == accept.Passed })
		if want := []accept.NodeStatus{{Node: "gpu003", Status: accept.Failed}}; !slices.Equal(notPassed, want) {
			t.Errorf("%v, expected %v", notPassed, want)
		}
	})
}

func TestNodeWithoutCarrierIsNotPaired(t *testing.T) {
	simulate(t, "one of six", func(t *testing.T) {
		sim := newCluster(t, 6, 2)
		sim.Findings = append(sim.Findings, record.Finding{ID: findingid.EthernetLink, Verdict: record.Fail, Node: "gpu002",
			Subject: "interface en1", Device: record.Device{Name: "en1"}})
		isPaired := false
		sim.Done = func(c simcluster.Command, nodes []int) {
			isPaired = isPaired || c.Kind == launch.KindStreamTime && slices.Contains(nodes, 2)
		}
		r := mustAccept(t, sim, newAcceptOptions(t))
		if isPaired || !slices.Equal(withStatusFailed(r), []string{"gpu002"}) || r.Nodes[0].Status != accept.Passed {
			t.Errorf("paired: %t; %v", isPaired, r.Statuses())
		}
	})
}
