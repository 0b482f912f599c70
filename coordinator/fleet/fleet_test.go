package fleet

import (
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestAcceptanceCountsTheGPUsOfTheProfile(t *testing.T) {
	p := &profile.Profile{Name: "four", GPUs: &profile.GPUs{Count: 4, Product: server}}
	for count, want := range map[string]record.Verdict{"4": record.Pass, "3": record.Fail} {
		node := machinesOf(server, count, "a", false)[0].topology("a")
		if got := record.Worst(Judge(Input{Profile: p, Topologies: []record.Topology{node}, InAcceptance: true})); got != want {
			t.Errorf("%s GPUs: %s, expected %s", count, got, want)
		}
	}
}

func TestPortBeyondTheProfileMayBeDown(t *testing.T) {
	node := record.Topology{Node: "a", NICs: []record.NIC{
		{Name: "mlx5_0", PCI: "0000:01:00.0", RDMA: true, Role: record.RoleData, Up: new(true), Gbps: new(400.0)},
		{Name: "mlx5_1", PCI: "0000:02:00.0", RDMA: true, Role: record.RoleData, Up: new(false)},
	}}
	down := record.Finding{ID: findingid.RDMAPortState, Node: "a", Verdict: record.Fail, Device: record.Device{Name: "mlx5_1"}}
	in := Input{Checks: record.Checks{Findings: []record.Finding{down}}, Topologies: []record.Topology{node}}
	for ports, want := range map[int]record.Verdict{1: record.Pass, 2: record.Fail} {
		in.Profile = &profile.Profile{NICs: &profile.NICs{Count: ports, Gbps: 400}}
		if got := record.Worst(Judge(in)); got != want {
			t.Errorf("%d ports in the profile: %s, expected %s", ports, got, want)
		}
	}
}
