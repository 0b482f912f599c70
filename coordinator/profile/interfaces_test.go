package profile

import (
	"slices"
	"testing"

	"busbw/reports/record"
)

func withInterface(host string, gbps float64) record.Topology {
	return record.Topology{Node: host, NICs: []record.NIC{{Name: "eno1", Up: new(true), Gbps: &gbps}}}
}

// Interfaces count as the ports of --network only if no node has RDMA, and none was asked for.
func TestNetworkOfInterfaces(t *testing.T) {
	withRDMA := withInterface("b", 10)
	withRDMA.NICs[0].RDMA = true
	hidden := withInterface("b", 10)
	hidden.Hidden = []record.HiddenDevice{{Class: record.NICs, Name: "mlx5_0"}}
	for _, c := range []struct {
		name, network string
		other         record.Topology
		want          record.Verdict // of node a, which has 10 Gb/s
		wantGbps      float64
	}{
		{"as stated", "1x10", withInterface("b", 10), record.Pass, 10},
		{"faster than stated", "1x2.5", withInterface("b", 2.5), record.Pass, 2.5},
		{"slower than stated", "1x25", withInterface("b", 25), record.Fail, 25},
		{"fewer than stated", "2x10", withInterface("b", 10), record.Fail, 10},
		{"RoCE is stated", "1x10-roce", withInterface("b", 10), record.Fail, 10},
		{"the other has RDMA", "1x10", withRDMA, record.Fail, 0},
		{"the other's RDMA is hidden", "1x10", hidden, record.Fail, 0},
	} {
		n, err := ParseNetwork(c.network)
		if err != nil {
			t.Fatal(err)
		}
		nodes := []record.Topology{withInterface("a", 10), c.other}
		p := NewAuto().WithNetwork(n).For(FoundInTopologies(nodes))
		found, _ := p.Hardware(nodes[0])
		gbps := p.InterfaceGbps(nodes, map[string]string{"a": "eno1", "b": "eno1"})
		if len(found) != 1 || found[0].Verdict != c.want || gbps != c.wantGbps {
			t.Errorf("%s: %g Gb/s and %+v, expected %g and %s", c.name, gbps, found, c.wantGbps, c.want)
		}
		if c.want == record.Pass && len(p.Limits) > 0 {
			t.Errorf("%s: no source has these limits: %+v", c.name, p.Limits)
		}
	}
}

func TestInterfaceThatTrainedDownSetsNoStandard(t *testing.T) {
	var none *Profile
	nodes := []record.Topology{withInterface("a", 1), withInterface("b", 10), withInterface("c", 1)}
	data := map[string]string{"a": "eno1", "b": "eno1", "c": "eno1"}
	if got := none.InterfaceGbps(nodes, data); got != 10 {
		t.Errorf("%g Gb/s, expected 10", got)
	}
	slow := none.SlowInterfaces(nodes, data)
	if len(slow) != 2 || slow[0].Node != "a" || slow[1].Node != "c" || slow[0].Verdict != record.Warn {
		t.Errorf("expected warnings about a and c: %+v", slow)
	}
	stated := NewAuto().WithNetwork(record.Network{Ports: 1, Gbps: 1}).For(FoundInTopologies(nodes))
	if slow = stated.SlowInterfaces(nodes, data); slow != nil {
		t.Errorf("warnings after their advice was followed: %+v", slow)
	}
	if got := none.InterfaceGbps(append(slices.Clone(nodes), withInterface("d", 10)), data); got != 0 {
		t.Errorf("%g Gb/s, although the data interface of d is unknown", got)
	}
}
