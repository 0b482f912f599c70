package accept

import (
	"testing"

	"busbw/reports"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// busbw check and busbw accept give a node the same status for every failure, alone and among healthy nodes.
func TestCheckStatusIsThatOfAnAcceptance(t *testing.T) {
	for _, e := range append(findingid.All(), findingid.Entry{ID: "of-a-later-release"}) {
		for _, nodes := range []int{1, 3} {
			in := passingNodes(nodes)
			in.Findings = append(in.Findings, reports.Finding{ID: e.ID, Verdict: reports.Fail, Node: "n0", Subject: "part", Got: "bad"})
			checked, accepted := CheckStatuses(in.Findings, nil, nil)[0], Judge(in).Statuses()[0]
			if checked.Status != accepted.Status || checked.Status == Passed || checked.Reason != "part: bad" {
				t.Errorf("%s on one of %d nodes: check %+v, accept %+v", e.ID, nodes, checked, accepted)
			}
			if checked.Status == Failed && e.Kind != findingid.Node && e.Kind != findingid.Fabric {
				t.Errorf("%s of kind %q drains a node", e.ID, e.Kind)
			}
		}
	}
}

func TestCheckStatusOfTheLocalNode(t *testing.T) {
	busy := reports.Finding{ID: findingid.GPUProcesses, Verdict: reports.Warn}
	for _, c := range []struct {
		failure     reports.Finding
		idle, inUse Status
	}{
		{reports.Finding{ID: findingid.RDMAPortState, State: record.PortDown}, Failed, Failed},
		{reports.Finding{ID: findingid.RDMAPortState, State: record.PortInit}, Unverified, Unverified},
		{reports.Finding{ID: findingid.RDMAPortRate}, Failed, Failed},
		{reports.Finding{ID: findingid.GPUCount}, Failed, Failed},
		{reports.Finding{ID: findingid.GPUDirect}, Failed, Unverified},
		{reports.Finding{ID: findingid.RDMACounters}, Failed, Unverified},
		{reports.Finding{ID: findingid.GPUDriver}, Unverified, Unverified},
		{reports.Finding{ID: findingid.GPUDriver, Device: record.Device{PCI: "0000:3b:00.0"}}, Failed, Failed},
		{reports.Finding{ID: findingid.Memlock}, Unverified, Unverified},
	} {
		c.failure.Verdict = reports.Fail
		idle, inUse := CheckStatuses([]reports.Finding{c.failure}, nil, nil), CheckStatuses([]reports.Finding{c.failure, busy}, nil, nil)
		if len(idle) != 1 || idle[0].Status != c.idle || inUse[0].Status != c.inUse {
			t.Errorf("%+v: idle %v, in use %v", c, idle, inUse)
		}
	}
}
