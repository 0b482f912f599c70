package profile

import (
	"fmt"
	"testing"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

// slottedNode has NICs in PCIe 5 slots of so many lanes. A negative number is a link that has trained down.
func slottedNode(gbps float64, lanes ...int) (t record.Topology) {
	for i, n := range lanes {
		width := max(n, -n)
		t.NICs = append(t.NICs, record.NIC{Name: fmt.Sprint("mlx5_", i), RDMA: true, Up: new(true), Gbps: &gbps, TrainedDown: n < 0,
			PCIeGen: new(5), PCIeWidth: &width, PathGbps: hardware.PCIeGbps(hardware.PCIeSpeed(5), width)})
	}
	return t
}

func TestWhichSlotsHaveTheirOwnLimit(t *testing.T) {
	type nodes = []record.Topology
	for _, c := range []struct {
		rule, want string // the GB/s of a typical port, and of the others
		nodes      nodes
	}{
		{"a narrow slot", "45.0 mlx5_1:25.2", nodes{slottedNode(400, 16, 8)}},
		{"a wide slot", "25.2 mlx5_0:45.0", nodes{slottedNode(400, 16, 8, 8)}},
		{"a link that trained down", "45.0", nodes{slottedNode(400, 16, -8)}},
		{"the same beside a narrow slot", "25.2 mlx5_0:45.0 mlx5_2:45.0", nodes{slottedNode(400, 16, 8, -8)}},
		{"a node that differs", "45.0", nodes{slottedNode(400, 16, 8), slottedNode(400, 16, 16)}},
		{"both slots are fast enough", "22.5", nodes{slottedNode(200, 16, 8)}},
	} {
		found := FoundInTopologies(c.nodes)
		l := NewAuto().For(found).PairLimits(record.LinkVerbs, record.MemoryHost, 8<<20)
		got := fmt.Sprintf("%.1f", l.GBps)
		for _, s := range l.Slots {
			got += fmt.Sprintf(" %s:%.1f", s.NIC, s.GBps)
		}
		if got != c.want || (found.Slots == nil) != (l.Slots == nil) {
			t.Errorf("%s: %s, expected %s; slots %v", c.rule, got, c.want, found.Slots)
		}
		named := NewAuto().fromHardware(found)
		if named.AsFound = false; named.For(found).PairLimits(record.LinkVerbs, record.MemoryHost, 8<<20).Slots != nil {
			t.Errorf("%s: a named profile has limits for single slots", c.rule)
		}
	}
}
