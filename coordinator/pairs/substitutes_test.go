package pairs

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestSubstitutesOutsideTheTableAreDropped(t *testing.T) {
	r := &record.Result{Verbs: &record.Verbs{Substitutes: []record.Substitute{
		{Node: -1}, {Port: "a"}, {Node: 3}, {Rail: -1}, {Rail: 64}, {Node: 2, Rail: 63, Port: "b"},
	}}}
	expectValues(t, "[{0 0 a} {2 63 b}] -1", tableOf("0-2=1").substitutesOf(r), r.Verbs.Substitutes[0].Node)
}

func TestVerdictOnPortsThatAreDown(t *testing.T) {
	const first = "NIC or cable [n0] [1] 0 "
	for rule, c := range map[string]struct {
		samples string
		down    int // the first nodes, on rail 1
		want    string
	}{
		"the others pass":       {"0-1=50 0-2=50 1-2/1=50", 1, first + "fail high [n1 n2] false"},
		"it was measured first": {"0-1=50 0-1/1=50", 1, first + "fail high [n1] false"},
		"no partner is left":    {"0-1=50", 1, first + "fail high [] true"},
		"down on all nodes":     {"0-1=50", 2, first + "unknown low; NIC or cable [n1] [1] 0 unknown low [] false"},
	} {
		table := tableOf(c.samples)
		for n := range c.down {
			table.substitutes = append(table.substitutes, record.Substitute{Node: n, Rail: 1, Port: "mlx5_1:1"})
		}
		r := reportOf(t, table, Limits{BothGBps: 45})
		expectByRule(t, rule, c.want+" mlx5_1:1", blamedParts(r.Culprits...), r.Good(), r.Doubt != "", r.Culprits[0].Down)
	}
}

func TestSlowPortGetsItsDeviceName(t *testing.T) {
	table := railsTable(6, 3, 50, onPort21, Both)
	for i := range 18 {
		table.ports = append(table.ports, fmt.Sprintf("mlx5_%d:1 GID 3", i))
	}
	expectByRule(t, "in the finding", "mlx5_7:1", reportOf(t, table, Limits{}).Findings()[0].Device)
	name := func(kind Kind, nodes string, rails ...int) string {
		r := &Report{Culprits: []Culprit{{Kind: kind, Nodes: strings.Fields(nodes), Rails: rails}}}
		table.namePorts(r)
		return r.Culprits[0].port
	}
	expectByRule(t, "the first and the last", "mlx5_0:1 mlx5_17:1", name(Port, "n0", 0), name(Port, "n5", 2))
	expectByRule(t, "no such port", "", name(Port, "n0", 3), name(Port, "x", 0))
	expectByRule(t, "not one port", "", name(Node, "n0", 0), name(Port, "n0 n1", 0), name(Port, "n0", 0, 1))
}
