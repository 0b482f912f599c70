package judge

import (
	"fmt"
	"testing"

	"busbw/rdma"
	"busbw/reports/record"
)

func TestMembersOfABond(t *testing.T) {
	bond := func(failover bool, members ...rdma.Member) []Port {
		for i := range members {
			members[i].Name = fmt.Sprint("eth", i)
		}
		return []Port{changed(activePort(400), func(p *Port) { p.Bond = rdma.Bond{Failover: failover, Members: members} })}
	}
	up := func(gbps float64) rdma.Member { return rdma.Member{Up: true, Gbps: gbps} }
	backup, down := rdma.Member{Up: true, Backup: true, Gbps: 100}, rdma.Member{Gbps: 25}
	checkRules(t, "rdma-port-state", []ruleCase{
		{"aggregated", DataPortStates(bond(false, down, backup, up(200))), "pass | fail: set eth0 | warn: eth1, LACP | pass: eth2"},
		{"failover", DataPortStates(bond(true, down, backup)), "pass | warn: eth0 | pass: eth1, backup"},
		{"a port that is down fails once", DataPortStates([]Port{{State: stateDown, Bond: bond(false, down)[0].Bond}}), "fail"},
	})
	checkRules(t, "rdma-port-rate", []ruleCase{
		{"equal members", PortRates(bond(false, down, up(0), up(200), up(200)), 0), "pass: eth0 down, eth1, eth2 200, eth3 200, !25, !0 Gb/s"},
		{"one member", PortRates(bond(false, up(400)), 0), "pass: eth0 400"},
		{"the first of the slowest", PortRates(bond(false, up(200), up(1), up(1), up(100)), 0), "fail: eth1 1, eth3, 200, eth1"},
		{"a slow standby", PortRates(bond(true, up(200), backup), 0), "warn: backup, 200, eth1"},
		{"a slow active member", PortRates(bond(true, up(50), backup), 0), "fail: backup, 100, eth0"},
		{"a slow member outside the aggregator", PortRates(bond(false, up(200), backup), 0), "fail"},
	})
	expectPart(t, DataPortStates(bond(false, down))[1:], "a", "mlx5_2 port 1 member eth0", record.Device{Name: "mlx5_2", Port: 1})
}
