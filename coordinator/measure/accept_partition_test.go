package measure

import (
	"slices"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestAcceptLeavesOutANodeOfAnotherPartition(t *testing.T) {
	simulate(t, "six nodes", func(t *testing.T) {
		sim, o := newCluster(t, 6, 2), newAcceptOptions(t)
		sim.Findings = append(sim.Findings,
			record.Finding{ID: findingid.RDMAPKey, Verdict: record.Fail, Node: "gpu002", Subject: "port", Device: simcluster.NIC(0)})
		got := mustAccept(t, sim, o)
		for _, r := range got.results {
			if len(r.Hosts) > 1 && slices.Contains(r.Hosts, "gpu002") && r.Scope != record.IntraScope {
				t.Fatalf("%s was measured on %v", r.Op, r.Hosts)
			}
		}
		notPassed := slices.DeleteFunc(got.Statuses(), func(s accept.NodeStatus) bool { return s.Status == accept.Passed })
		if want := []accept.NodeStatus{{Node: "gpu002", Status: accept.Failed}}; !slices.Equal(notPassed, want) {
			t.Errorf("%v, want %v", notPassed, want)
		}
	})
}
