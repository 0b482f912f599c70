package measure

import (
	"context"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// holdDrivers keeps the GPU drivers of members open until release is called, so that their counters show the errors of a load.
func (l *launcher) holdDrivers(ctx context.Context, members []cluster.Member) (release func()) {
	ctx, release = context.WithCancel(ctx)
	l.HoldDrivers(ctx, members)
	return release
}

// addRestartedCounters adds the later findings that say so. On those nodes, what passed before the load does not speak for it.
func addRestartedCounters(first, later []record.Finding) []record.Finding {
	restarted := map[string]bool{}
	for _, f := range later {
		if accept.CountersRestarted(f) {
			first, restarted[f.Node] = append(first, f), true
		}
	}
	return slices.DeleteFunc(first, func(f record.Finding) bool {
		return restarted[f.Node] && f.Verdict == record.Pass && (f.ID == findingid.GPUNVLinkErrors || f.ID == findingid.GPUPCIeReplays)
	})
}
