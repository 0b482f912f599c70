package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestEquivalentOfACollective(t *testing.T) {
	in := Input{Results: []record.Result{{Engine: record.NCCLEngine, Config: map[string]string{
		"NCCL_IB_HCA": "=a b", "NCCL_HOSTID": record.DiffersByNode, "FI_API_TOKEN": "secret", "NCCL_$(x)": "1"}}}}
	for want, f := range map[string]record.Finding{
		"[{a NCCL_IB_HCA='=a b' all_reduce_perf -b 1024 -e 1024 -g 16}]":     {Node: "a"},
		"[{a NCCL_IB_HCA='=a b' all_reduce_perf -b 256 -e 1024 -f 2 -g 16}]": {Node: "a", Measured: record.Measured{MinBytes: 256}},
		"[{a mpirun -np 16 -H 'a:8,b;c:8' --bind-to none -x NCCL_IB_HCA='=a b' all_reduce_perf -b 1024 -e 1024 -g 1}]": {
			Nodes: []string{"a", "b;c"}},
	} {
		f.Measured.Op, f.Measured.Bytes, f.Measured.Ranks = "all_reduce", 1024, 16
		if got := fmt.Sprint(in.equivalent(&problem{finding: f})); got != want {
			t.Errorf("got %s, expected %s", got, want)
		}
	}
}

// On a bond with a lossless traffic class, perftest's defaults would measure one link, in a class that drops packets.
func TestPerftestGetsTheConnectionOfItsNode(t *testing.T) {
	in := Input{Results: []record.Result{{Scope: record.PairScope, Hosts: []string{"a", "b"}, Config: map[string]string{"NCCL_IB_SL": "0"},
		Verbs:    &record.Verbs{QPs: 8, Rails: []string{"bond0:1 GID 3: 10.0.0.1 v2", "bond0:1 GID 5: 10.0.0.2 v2"}},
		Defaults: record.NodeSettings{{Name: "NCCL_IB_TC", Value: "0x6a"}, {Name: "NCCL_IB_SL", Value: "3", Nodes: []int{1}}}}}}
	in.Results[0].MergeDefaults()
	for node, want := range map[string]string{"a": "-x 3 -q 8 --tclass=106", "b": "-x 5 -q 8 --tclass=106 --sl=3"} {
		if got := in.writeBW(loopback{node, "bond0:1", false}, 64); got != "ib_write_bw -d bond0 -i 1 -s 64 -D 10 --report_gbits "+want {
			t.Errorf("%s: got %s, expected %s", node, got, want)
		}
	}
}

func TestPerftestRepeatsTheSlowDirectionAndRail(t *testing.T) {
	a, ab := []string{"a"}, []string{"a", "b"}
	in := Input{Table: &pairs.Table{Nodes: strings.Fields("c a b")}, Pairs: &pairs.Report{Cleared: strings.Fields("b c")}, indexed: &index{
		pairKind: pairs.TestKind{Streamed: true},
		ports:    map[string][]string{"a": {"a0:1", "a1:1"}, "b": {"b0:1", "b1:1"}, "c": {"c0:1"}},
	}}
	for name, c := range map[string]struct {
		culprit pairs.Culprit
		want    string // the server and its device, then the client
	}{
		"a node":               {pairs.Culprit{Kind: pairs.Node, Nodes: a}, "[b b0 a a0]"},
		"a port that receives": {pairs.Culprit{Kind: pairs.Port, Nodes: a, Rails: []int{1}, Side: pairs.Receiving}, "[a a1 b b1]"},
		"a path":               {pairs.Culprit{Kind: pairs.Path, Nodes: ab}, "[b b0 a a0]"},
		"an uplink":            {pairs.Culprit{Kind: pairs.Uplink, Nodes: ab}, "[c c0 a a0]"},
		"all":                  {pairs.Culprit{Kind: pairs.All}, "[a a0 c c0]"},
		"a rail that c lacks":  {pairs.Culprit{Kind: pairs.Leaf, Nodes: ab, Rails: []int{1}}, "[]"},
		"no partner":           {pairs.Culprit{Kind: pairs.Leaf, Nodes: in.Table.Nodes}, "[]"},
		"no node":              {pairs.Culprit{Kind: pairs.Uplink}, "[]"},
		"a port that is down":  {pairs.Culprit{Kind: pairs.Port, Nodes: a, Down: "a0:1"}, "[]"},
	} {
		var got []string
		for _, command := range in.equivalent(&problem{culprit: &c.culprit}) {
			got = append(got, command.Node, strings.Fields(command.Command)[2])
		}
		t.Run(name, func(t *testing.T) { expectValues(t, c.want, got) })
	}
	in.indexed.pairKind.Streamed = false // perftest streams
	expectValues(t, "[]", in.perftestOfPair(&pairs.Culprit{Kind: pairs.Node, Nodes: a}))
}

func TestEquivalentNeedsAMeasurementThatItCanRepeat(t *testing.T) {
	loop, result := record.Finding{ID: findingid.NICLoopback}, loopbackResult("a", "mlx5_0:1", "host", 8, 400)
	collective := record.Measured{Op: "all_reduce", Ranks: 9}
	var got []int
	for _, p := range []problem{
		{finding: loop, test: &judgedDevice{result: &result, gbps: 1}},
		{finding: loop, test: &judgedDevice{result: &result}},
		{finding: loop},
		{finding: record.Finding{ID: findingid.GPUCopy}, test: &judgedDevice{result: &result, gbps: 1}},
		{finding: record.Finding{Measured: collective}},
		{finding: record.Finding{Measured: collective, Nodes: []string{"a", "b"}}},
	} {
		got = append(got, len((&Input{}).equivalent(&p)))
	}
	expectValues(t, "[1 0 0 0 0 0]", got)
}
