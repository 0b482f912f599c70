package measure

import (
	"context"

	"busbw/coordinator/cluster"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Topologies returns the topologies of the members, and a finding for each member that sent none.
func Topologies(ctx context.Context, c Cluster, members []cluster.Member) (topologies []record.Topology, unknown []record.Finding) {
	topologies, errs := fetchTopologies(ctx, c, members)
	for i, m := range members {
		if errs[i] != nil {
			unknown = append(unknown, unknownHardware(m, errs[i]))
		}
	}
	return answered(topologies, errs), unknown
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
