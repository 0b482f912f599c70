package cables

import (
	"testing"

	"busbw/reports/record"
)

func TestAMapOfHostNamesFitsNodesByAddress(t *testing.T) {
	nics := []record.NIC{{Name: "mlx5_0"}}
	nodes := []record.Topology{{Node: "10.0.0.1", HostName: "gpu2.site", NICs: nics}, {Node: "10.0.0.2", HostName: "gpu1", NICs: nics}}
	mapped := []Cable{{Node: "GPU1", Device: "mlx5_0", Leaf: "a"}, {Node: "gpu2.fabric", Device: "mlx5_0", Leaf: "b"}}
	got := (&FarEnds{mapped: mapped}).Cables(nodes)
	if len(got) != 2 || got[0].Node != "10.0.0.1" || got[0].Switch != "b" || got[1].Switch != "a" {
		t.Errorf("cables: %+v", got)
	}
	now := Join(mapped, nodes)
	now[1].Leaf = "c"
	if changes := Diff(mapped, KeepNames(mapped, now, nodes)); len(changes) != 1 || changes[0].Node != "GPU1" {
		t.Errorf("changes: %+v", changes)
	}
}
