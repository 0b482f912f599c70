package accept

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestPortsAreThoseOfTheLastPairTest(t *testing.T) {
	test := func(scope, hosts string, rails ...string) record.Result {
		return record.Result{Scope: scope, Hosts: strings.Fields(hosts), Verbs: &record.Verbs{Rails: rails}}
	}
	in := Input{Results: []record.Result{
		test(record.PairScope, "a b", "old", "old", "b0:1 400 Gb/s", "b1:2"), test(record.PairScope, "c a", "c0", "c1", "c2", "a0", "a1", "a2"),
		test(record.GlobalScope, "a", "other"), test(record.PairScope, "", "unnamed"), test(record.PairScope, "a b", "odd", "odd", "odd"),
		{Scope: record.PairScope, Hosts: []string{"a"}}, test(record.PairScope, "d", "d0"),
	}}
	expectValues(t, "map[a:[a0 a1 a2] b:[b0:1 b1:2] c:[c0 c1 c2] d:[d0]]", record.PairPortNames(in.Results))
	expectValues(t, "b1:2", in.portName("b", 1), in.portName("b", 2), in.portName("z", 0))
}

func TestIndexHasTheMeasuredLoopbacks(t *testing.T) {
	broken := loopbackResult("a", "y:1", "host", 8, 400)
	broken.Error = "lost"
	in := Input{Results: []record.Result{broken, hostToDeviceResult("a", 0, 50),
		loopbackResult("a", "x:1", "host", 4, 400), loopbackResult("a", "x:1", "cuda", 256, 400)}}
	got := map[loopback]int{}
	for key, d := range in.index().loopbacks {
		got[key] = d.index
	}
	expectValues(t, "map[{a x:1 false}:2 {a x:1 true}:3] true", got, in.indexed == in.index())
}

func TestTopologyIdentifiesADevice(t *testing.T) {
	in := Input{Topologies: []record.Topology{{Node: "a",
		GPUs: []record.GPU{{Index: 0}, {Index: 1, PCI: "1b:00.0"}, {Index: 2, PCI: "2b:00.0"}},
		NICs: []record.NIC{{Name: "rxe0"}, {Name: "mlx5_0", PCI: "3c:00.0"}, {Name: "mlx5_1", PCI: "3c:00.1"}}}}}
	gpu := record.Device{Name: "GPU 2", PCI: "2b:00.0", Class: record.GPUs}
	nic := record.Device{Name: "mlx5_1", Port: 2, PCI: "3c:00.1", Class: record.NICs}
	for rule, c := range map[string]struct{ given, want record.Device }{
		"a GPU by name":           {record.Device{Name: "GPU 2"}, gpu},
		"a GPU's address decides": {record.Device{Name: "GPU 1", PCI: "2B:00"}, gpu},
		"a NIC's name decides":    {record.Device{Name: "mlx5_1", Port: 2, PCI: "3c:00.0"}, nic},
		"a NIC by address":        {record.Device{Port: 2, PCI: "3C:00.1"}, nic},
		"a bridge":                {record.Device{PCI: "ff:00.0"}, record.Device{PCI: "ff:00.0"}},
		"no device":               {},
	} {
		if got := in.identify("a", c.given); got != c.want || in.identify("b", c.given) != c.given {
			t.Errorf("%s: %#v", rule, got)
		}
	}
}
