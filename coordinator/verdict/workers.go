package verdict

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/cluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// MissingWorkers returns a failure if there are fewer workers than --nodes, or else one for each node of --nodelist
// that is not a member.
func MissingWorkers(workers, members []cluster.Member, nodes int, listed []string) (found []record.Finding) {
	missing := record.Finding{ID: findingid.NodeMissing, Verdict: record.Fail, Subject: "workers",
		Got: fmt.Sprintf("%d of %d", len(workers), nodes), Want: fmt.Sprint(nodes),
		Evidence: []record.Evidence{{From: "gossip", Value: textfmt.Count(len(workers), "worker") + " joined"}},
		Remedy:   "start the missing workers; busbw members shows the current members"}
	if len(workers) < nodes {
		return append(found, missing)
	}
	if nodes == 0 {
		members = slices.DeleteFunc(members, func(m cluster.Member) bool {
			return m.Role == cluster.RoleRun || m.State == cluster.StateLeft
		})
		for _, name := range cluster.NewNames(listed).Missing(members) {
			missing.Node, missing.Subject, missing.Got, missing.Want = name, "worker", "no worker has this name", "a member of the cluster"
			found = append(found, missing)
		}
	}
	return found
}

// UnusableWorkers returns a failure for each member that has a problem, or is dead and has no successor among alive.
func UnusableWorkers(alive, members []cluster.Member) (found []record.Finding) {
	for _, m := range members {
		restarted := slices.ContainsFunc(alive, func(w cluster.Member) bool { return w.Host == m.Host })
		if m.Role == cluster.RoleWorker && (m.Problem != "" || m.State == cluster.StateDead && !restarted) {
			found = append(found, record.Finding{ID: findingid.NodeAnswer, Verdict: record.Fail, Node: m.String(),
				Subject: "worker", Got: strings.Trim(m.State+": "+m.Problem, ": "), Want: "alive and usable",
				Evidence: []record.Evidence{{From: "gossip", Value: m.State}},
				Remedy:   "check that the node is up and that its worker is running and reachable"})
		}
	}
	return found
}

// UnjudgedHosts returns the lost hosts that none of the findings of MissingWorkers and UnusableWorkers names.
func UnjudgedHosts(lost []string, members []cluster.Member, found []record.Finding) []string {
	failed := cluster.NewNames(sliceutil.Map(found, func(f record.Finding) string { return f.Node }))
	unusable, _ := failed.Split(members) // their findings name them with their ID
	lost = cluster.NewNames(lost).Missing(unusable)
	return slices.DeleteFunc(lost, func(host string) bool { return failed.Has(cluster.Member{Host: host}) })
}
