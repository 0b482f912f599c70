package topo

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestComparisonIncludesPCIeLinks(t *testing.T) {
	node := func(l Link) record.Topology {
		n := record.NIC{Name: "mlx5_0", RDMA: true}
		setLink(&n, l)
		return record.Topology{NICs: []record.NIC{n}}
	}
	for want, l := range map[string]Link{"width of mlx5_0: x8": {GTs: 32, Lanes: 8}, "speed of mlx5_0: Gen4": {GTs: 16, Lanes: 16}} {
		healthy := node(Link{GTs: 32, Lanes: 16})
		got := CompareNodes([]record.Topology{healthy, healthy, node(l), node(Link{})})
		if len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want one difference with %q", got, want)
		}
	}
}
