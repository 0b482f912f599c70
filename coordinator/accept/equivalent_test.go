package accept

import (
	"fmt"
	"testing"

	"busbw/coordinator/pairs"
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
	in := Input{Results: []record.Result{{Scope: pairs.Scope, Hosts: []string{"a", "b"}, Config: map[string]string{"NCCL_IB_SL": "0"},
		Verbs:    &record.Verbs{QPs: 8, Rails: []string{"bond0:1 GID 3: 10.0.0.1 v2", "bond0:1 GID 5: 10.0.0.2 v2"}},
		Defaults: record.NodeSettings{{Name: "NCCL_IB_TC", Value: "0x6a"}, {Name: "NCCL_IB_SL", Value: "3", Nodes: []int{1}}}}}}
	for node, want := range map[string]string{"a": "-x 3 -q 8 --tclass=106", "b": "-x 5 -q 8 --tclass=106 --sl=3"} {
		if got := in.writeBW(loopback{node, "bond0:1", false}, 64); got != "ib_write_bw -d bond0 -i 1 -s 64 -D 10 --report_gbits "+want {
			t.Errorf("%s: got %s, expected %s", node, got, want)
		}
	}
}
