package check

import (
	"context"
	"slices"
	"strings"
	"time"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// ReadLive reads the local node through query, once hold has opened its driver, and sets o.Reread. Call it before Probe,
// whose CUDA context would count as another job.
func (o *Options) ReadLive(ctx context.Context, hold *node.Hold, query func(context.Context) *node.Node) *node.Node {
	o.Reread = func() *node.Node { return query(ctx) }
	starting, cancel := context.WithTimeout(ctx, node.DriverTimeout)
	defer cancel()
	if !hold.Await(starting) {
		return query(starting) // reports the hang, without waiting again
	}
	n := query(ctx)
	n.Hold = hold
	// Each start of a GPU registers it with the fabric anew, and does not wait for the answer. The pauses are busbw's own.
	settle(ctx, n.GPUs, query, time.Second, 3*time.Second, 6*time.Second)
	return n
}

// settle replaces each GPU that is in a momentary state with its reading after a pause, so that only a state that lasts
// is judged. A slowdown needs one further reading; a registration has all pauses to complete.
func settle(ctx context.Context, gpus []record.GPU, query func(context.Context) *node.Node, pauses ...time.Duration) {
	const timeout = 25 * time.Second // a coordinator waits two minutes for all checks
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	pending := map[int]bool{} // by position
	for i, g := range gpus {
		if isRegistering(g) || hasBareSlowdown(g) {
			pending[i] = true
		}
	}
	for ; len(pending) > 0 && len(pauses) > 0; pauses = pauses[1:] {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pauses[0]):
		}
		for _, later := range query(ctx).GPUs {
			i := slices.IndexFunc(gpus, func(g record.GPU) bool { return g.PCI == later.PCI && g.UUID == later.UUID })
			if answered := later.Throttle != nil || later.Fabric != nil; !answered || !pending[i] {
				continue
			}
			if isNew := hasBareSlowdown(later) && !hasBareSlowdown(gpus[i]); !isNew && !isRegistering(later) {
				delete(pending, i)
			}
			gpus[i] = later
		}
	}
}

func isRegistering(g record.GPU) bool {
	return g.Fabric != nil && g.Fabric.State == record.FabricInProgress
}

// hasBareSlowdown reports whether a GPU shows "HW slowdown" without heat or the power brake. It may do so while its
// P-state or a clock changes (nvml.h).
func hasBareSlowdown(g record.GPU) bool {
	isCause := func(r record.Throttle) bool {
		return r == record.ThrottleHardwareHeat || r == record.ThrottleHeat || r == record.ThrottlePowerBrake
	}
	return slices.Contains(g.Throttle, record.ThrottleHardware) && !slices.ContainsFunc(g.Throttle, isCause)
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
