package measure

import (
	"context"

	"busbw/coordinator/cluster"
	"busbw/coordinator/profile"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// CheckHardware compares the GPUs, NVLinks and ports of each member with a profile. It also returns that profile for their
// hardware, and the topologies that it got.
func CheckHardware(ctx context.Context, c Cluster, members []cluster.Member, p *profile.Profile,
) (found []record.Finding, fitted *profile.Profile, compared []record.Topology) {
	topologies, errs := fetchTopologies(ctx, c, members)
	compared = answered(topologies, errs)
	fitted = p.For(profile.FoundInTopologies(compared))
	for i, m := range members {
		if errs[i] != nil {
			found = append(found, unknownHardware(m, errs[i]))
		} else {
			found = append(found, fitted.CheckHardware(topologies[i])...)
		}
	}
	return append(found, fitted.HardwareWarnings()...), fitted, compared
}

// answered returns the topologies that came without an error.
func answered(topologies []record.Topology, errs []error) (out []record.Topology) {
	for i, t := range topologies {
		if errs[i] == nil {
			out = append(out, t)
		}
	}
	return out
}

// findHardware returns the hardware of most members and their topologies, and has the results record their network.
func (l *launcher) findHardware(ctx context.Context, file *resultFile) (profile.Found, []record.Topology) {
	topologies := answered(fetchTopologies(ctx, l.Cluster, l.members))
	found := profile.FoundInTopologies(topologies)
	file.hardware = found
	return found, topologies
}

func unknownHardware(m cluster.Member, err error) record.Finding {
	return record.Finding{ID: findingid.Hardware, Verdict: record.Unknown, Node: m.Host, Subject: "devices",
		Got: err.Error(), Want: "a reply from the worker"}
}
