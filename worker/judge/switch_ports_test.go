package judge

import (
	"testing"
	"time"

	"busbw/reports/record"
)

func TestErrorsAtTheSwitchEndOfCables(t *testing.T) {
	node := SwitchPort{FabricPort: FabricPort{"leaf", "1"}, LID: 7, Gbps: 400, Subject: "leaf/1",
		Node: "a", Device: record.Device{Name: "mlx5_2"}}
	trunk := changed(node, func(p *SwitchPort) { p.Node = "" })
	silent := changed(node, func(p *SwitchPort) { p.Silent = true })
	clean := SwitchPort{FabricPort: FabricPort{"other", "1"}, LID: 8, Node: "b"}
	with := func(counter string, n uint64) FabricReading { return fabricOf(10, fabricRow("leaf/1", counter, n)) }
	failing := func(r FabricReading, failures int, lids ...int) FabricReading {
		r.Failures, r.FailedLIDs = failures, lids
		return r
	}
	none, down, full := fabricOf(10), with("link_downed", 1), with("link_downed", 255)
	for _, c := range []struct {
		name          string
		port          SwitchPort
		before, after FabricReading
		want          string
		examined      int // with a clean port of another switch, which comes first
	}{
		{"no errors", node, none, none, "", 2},
		{"within 1e-12 of 400 Gb/s in 301 s", node, with("symbol_error", 5), with("symbol_error", 125), "warn: +120", 2},
		{"above it", node, none, with("port_rcv_errors", 121), "fail: +121", 2},
		{"retrained", node, none, with("link_error_recovery", 1), "fail", 2},
		{"integrity errors", node, none, with("local_link_integrity_errors", 1), "fail", 2},
		{"congestion is not the cable's", node, none, with("port_xmit_discards", 9), "", 2},
		{"cleared", node, down, none, "", 1},
		{"saturated before", node, full, full, "unknown", 1},
		{"saturated afterwards", node, down, full, "fail: +254", 2},
		{"saturated between switches", trunk, full, full, "", 1},
		{"an error between switches", trunk, none, down, "warn: +1", 1},
		{"a silent node", silent, none, down, "warn: restart", 2},
		{"no first reading", node, failing(none, 1, 7), down, "warn: older", 1},
		{"the other switch did not answer", node, none, failing(down, 1, 8), "fail", 1},
		{"an unknown switch did not answer", node, none, failing(none, 2, 9), "", 0},
		{"a row proves an answer", node, none, failing(down, 1, 7), "fail", 2},
	} {
		found, examined := SwitchPorts([]SwitchPort{clean, c.port}, c.before, c.after, 301*time.Second)
		checkRules(t, "rdma-counters", []ruleCase{{c.name, found, c.want}})
		if examined != c.examined {
			t.Errorf("%s: %d ports were examined, want %d", c.name, examined, c.examined)
		}
	}
	found, _ := SwitchPorts([]SwitchPort{node}, none, down, time.Minute)
	expectPart(t, found, "a", "leaf/1 link_downed", node.Device)
}
