package accept

import (
	"testing"

	"busbw/reports/findingid"
	"busbw/reports/record"
)

// busbw check and busbw accept give a node the same status for every failure, alone and among healthy nodes.
func TestCheckStatusIsThatOfAnAcceptance(t *testing.T) {
	for _, e := range append(findingid.All(), findingid.Entry{ID: "of-a-later-release"}) {
		for _, nodes := range []int{1, 3} {
			in := passingNodes(nodes)
			in.Findings = append(in.Findings, record.Finding{ID: e.ID, Verdict: record.Fail, Node: "n0", Subject: "part", Got: "bad"})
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
	busy := record.Finding{ID: findingid.GPUProcesses, Verdict: record.Warn}
	for _, c := range []struct {
		failure     record.Finding
		idle, inUse Status
	}{
		{record.Finding{ID: findingid.RDMAPortState, State: record.PortDown}, Failed, Failed},
		{record.Finding{ID: findingid.RDMAPortState, State: record.PortInit}, Unverified, Unverified},
		{record.Finding{ID: findingid.RDMAPortRate}, Failed, Failed},
		{record.Finding{ID: findingid.GPUCount}, Failed, Failed},
		{record.Finding{ID: findingid.GPUDirect}, Failed, Unverified},
		{record.Finding{ID: findingid.RDMACounters}, Failed, Unverified},
		{record.Finding{ID: findingid.GPUDriver}, Unverified, Unverified},
		{record.Finding{ID: findingid.GPUDriver, Device: record.Device{PCI: "0000:3b:00.0"}}, Failed, Failed},
		{record.Finding{ID: findingid.Memlock}, Unverified, Unverified},
	} {
		c.failure.Verdict = record.Fail
		idle, inUse := CheckStatuses([]record.Finding{c.failure}, nil, nil), CheckStatuses([]record.Finding{c.failure, busy}, nil, nil)
		if len(idle) != 1 || idle[0].Status != c.idle || inUse[0].Status != c.inUse {
			t.Errorf("%+v: idle %v, in use %v", c, idle, inUse)
		}
	}
}
