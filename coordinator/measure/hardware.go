package measure

import (
	"context"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// CheckHardware compares the GPUs, NVLinks and ports of each member with a profile. It also returns the topologies that it got.
func CheckHardware(ctx context.Context, c Cluster, members []cluster.Member, profile *accept.Profile,
) (found []record.Finding, compared []record.Topology) {
	topologies, errs := fetchTopologies(ctx, c, members)
	for i, m := range members {
		if errs[i] != nil {
			found = append(found, unknownHardware(m, errs[i]))
			continue
		}
		found, compared = append(found, profile.CheckHardware(topologies[i])...), append(compared, topologies[i])
	}
	return found, compared
}

func unknownHardware(m cluster.Member, err error) record.Finding {
	return record.Finding{ID: findingid.Hardware, Verdict: record.Unknown, Node: m.Host, Subject: "devices",
		Got: err.Error(), Want: "a reply from the worker"}
}
