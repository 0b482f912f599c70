package measure

import (
	"context"

	"busbw/reports/record"
)

// FarEnds knows the switches to which the nodes are connected: a *cables.FarEnds.
type FarEnds interface {
	// Begin reads the switches' error counters before the load, and reports whether that was requested. nodes returns
	// the topologies of the nodes to test, whose switches come first.
	Begin(ctx context.Context, nodes func() []record.Topology) bool
	// End reads them again, and judges their increase.
	End(context.Context, []record.TestedPort) ([]record.Finding, record.SwitchPorts)
	// Cables returns the cables of the nodes that it knows.
	Cables([]record.Topology) []record.Cable
}

// withFarEnds runs the tests, and adds the far end of each port, and what the switches counted meanwhile, to the evidence.
func (a *acceptRun) withFarEnds(ctx context.Context, tests func() error) error {
	ends := a.opts.FarEnds
	if ends == nil {
		return tests()
	}
	counting := ends.Begin(ctx, func() []record.Topology {
		members := a.members
		if a.lineup != nil {
			members = a.lineup.members()
		}
		topologies, _ := fetchTopologies(ctx, a.Cluster, members) // the checks report the errors
		return topologies
	})
	err := tests()
	if counting {
		found, count := ends.End(ctx, a.testedPorts(ctx))
		a.input.Findings, a.input.SwitchPorts = append(a.input.Findings, found...), &count
	}
	a.findCables()
	return err
}

// findCables adds the far ends of the ports that have been seen so far to the evidence.
func (a *acceptRun) findCables() {
	if ends := a.opts.FarEnds; ends != nil {
		a.input.Cables = ends.Cables(a.input.Topologies)
	}
}

func (a *acceptRun) testedPorts(ctx context.Context) []record.TestedPort {
	_, members := splitByAnswer(ctx, a.Cluster, a.members)
	silent := map[string]bool{}
	for _, m := range members {
		silent[m.Host] = true
	}
	ports := a.input.TestedPorts()
	for i := range ports {
		ports[i].Silent = silent[ports[i].Node]
	}
	return ports
}
