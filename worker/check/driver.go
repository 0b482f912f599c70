package check

import (
	"context"
	"slices"
	"strings"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// ReadLive reads the local node through query, once hold has opened its driver, and sets o.Reread. It waits for states that
// end by themselves. Call it before Probe, whose CUDA context would count as another job.
func (o *Options) ReadLive(ctx context.Context, hold *node.Hold, query func(context.Context) *node.Node) *node.Node {
	o.Reread = func() *node.Node { return query(ctx) }
	starting, cancel := context.WithTimeout(ctx, node.DriverTimeout)
	defer cancel()
	if !hold.Await(starting) {
		return query(starting) // reports the hang, without waiting again
	}
	n := query(ctx)
	n.Hold = hold
	settle(ctx, n, *o, query, settlePauses())
	return n
}

// driverLife says what keeps the GPUs' counters after a reading.
type driverLife struct {
	hold     *node.Hold
	volatile map[record.Device]bool // the GPUs that may shut down without it
}

func (s *snapshot) driverLife() driverLife {
	life := driverLife{s.Hold, map[record.Device]bool{}}
	for _, g := range s.GPUs {
		mayBeOff := g.Persistence == nil && g.Vendor == record.NVIDIA && s.Hold != nil
		life.volatile[record.GPUDevice(g.Index, g.PCI)] = mayBeOff || g.Persistence != nil && !*g.Persistence
	}
	return life
}

// withoutRestarted changes the findings about two readings: a GPU's counters that may have restarted in between can fail,
// but not pass.
func withoutRestarted(found []record.Finding, all []judge.Counters, first, later driverLife) []record.Finding {
	restarted := map[record.Device]bool{}
	var names []string
	for _, c := range all {
		mayShutDown := !first.hold.IsAlive() && (first.volatile[c.Device] || later.volatile[c.Device])
		mayRestart, missedAfterLoad := c.After != nil && (mayShutDown || hasFallen(c)), c.After == nil && c.SharedLoad
		if c.Origin == driverOrigin && !restarted[c.Device] && (mayRestart || missedAfterLoad) {
			restarted[c.Device], names = true, append(names, c.Subject)
		}
	}
	if names == nil {
		return found
	}
	f := newFinding(findingid.GPUPersistence, "error counters of GPUs", record.Unknown,
		"not examined, because they may have restarted, or the second reading lacks them: "+strings.Join(names, ", "))
	f.Remedy = "turn persistence mode on (nvidia-smi -pm 1), reset no GPU during the test, and test again"
	return append(slices.DeleteFunc(found, func(f record.Finding) bool {
		return f.Verdict == record.Pass && f.ID != findingid.PCIeAER && restarted[f.Device] // the kernel keeps those
	}), f)
}

func hasFallen(c judge.Counters) bool {
	for name, n := range c.After {
		if n < c.Before[name] {
			return true
		}
	}
	return false
}
