package bench

import (
	"testing"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

func TestANodeWithAnotherPluginIsRecorded(t *testing.T) {
	const plugin = "NET/IBext_v8/0/GDRDMA × 2, P2P/CUMEM × 8"
	for channels, want := range map[string]string{plugin: "", "P2P/CUMEM × 8": "", "NET/IB/0/GDRDMA × 2": "b"} {
		b := &Bench{Nodes: []launch.Node{{Host: "a"}, {Host: "b"}}}
		var res record.Result
		b.compareNCCLPaths(&res, []launch.PortsReply{
			{Effective: map[string]string{record.NCCLTransports: plugin}}, {Effective: map[string]string{record.NCCLTransports: channels}},
		})
		if got := res.Effective[record.HostsOnOtherNetwork]; got != want {
			t.Errorf("%s: %q, expected %q", channels, got, want)
		}
	}
}
