package bench

import (
	"reflect"
	"testing"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// Each node has one rank. Nodes 0 and 5 have the same GPU.
func TestCostIsThatOfTheWorstRank(t *testing.T) {
	replies := []launch.PortsReply{
		{Cost: &record.Cost{Memory: record.NewMemoryUse(10, 70, 3), StartupSeconds: 2}},
		{Cost: &record.Cost{Memory: record.NewMemoryUse(20, 40, 4), StartupSeconds: 5}},
		{Cost: &record.Cost{StartupSeconds: 1}},
		{},
		{Cost: &record.Cost{StartupSeconds: -1}},
		{Cost: &record.Cost{Memory: record.NewMemoryUse(10, 70, 3), StartupSeconds: 3}},
	}
	b := &Bench{}
	b.machines = []string{"a", "b", "c", "d", "e", "a"}
	for range replies {
		b.Nodes = append(b.Nodes, launch.Node{Ranks: 1})
		b.opened = append(b.opened, launch.OpenReply{GPUs: launch.GPUs{IDs: []string{"GPU-1"}, Own: []string{"GPU 0"}}})
	}
	for other, want := range map[int]record.Cost{
		1: {Memory: &record.MemoryUse{NCCL: 80, Init: 20, Collective: 70, Buffers: 4}, StartupSeconds: 5},
		2: {StartupSeconds: 2}, 3: {}, 4: {}, 5: {StartupSeconds: 3},
	} {
		if got := b.costOf(Case{nccl: true, groups: [][]int{{0}, {other}}}, replies); !reflect.DeepEqual(got, want) {
			t.Errorf("nodes 0 and %d: %+v in %g s", other, got.Memory, got.StartupSeconds)
		}
	}
}
