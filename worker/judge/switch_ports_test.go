package judge

import (
	"testing"
	"time"

	"busbw/rdma/ibdiag"
	"busbw/reports/record"
)

func TestErrorsAtTheSwitchEndOfCables(t *testing.T) {
	node, trunk := record.TestedPort{Node: "a", Device: record.Device{Name: "mlx5_2"}}, record.TestedPort{}
	silent := changed(node, func(p *record.TestedPort) { p.Silent = true })
	with := func(counter string, n uint64) map[string]uint64 { return map[string]uint64{counter: n} }
	none, down, full := map[string]uint64{}, with("link_downed", 1), with("link_downed", 255)
	readings := func(before, after map[string]uint64) ibdiag.SwitchPort {
		return ibdiag.SwitchPort{Subject: "leaf/1", Gbps: 400, Before: before, After: after, Interval: 301 * time.Second}
	}
	for _, c := range []struct {
		name          string
		near          record.TestedPort
		before, after map[string]uint64
		want          string
		examined      bool
	}{
		{"no errors", node, none, none, "", true},
		{"old errors", node, down, down, "", true},
		{"within 1e-12 of 400 Gb/s in 301 s", node, with("symbol_error", 5), with("symbol_error", 125), "warn: +120", true},
		{"above it", node, none, with("port_rcv_errors", 121), "fail: +121", true},
		{"retrained", node, none, with("link_error_recovery", 1), "fail", true},
		{"integrity errors", node, none, with("local_link_integrity_errors", 1), "fail", true},
		{"congestion is not the cable's", node, none, with("port_xmit_discards", 9), "", true},
		{"cleared", node, down, none, "", false},
		{"saturated before", node, full, full, "unknown", false},
		{"saturated afterwards", node, down, full, "fail: +254", true},
		{"saturated between switches", trunk, full, full, "", false},
		{"an error between switches", trunk, none, down, "warn: +1", true},
		{"a silent node", silent, none, down, "warn: restart", true},
		{"no first reading", node, nil, down, "warn: older", false},
		{"no second reading", node, none, nil, "", false},
	} {
		found, examined := SwitchPort(c.near, readings(c.before, c.after))
		checkRules(t, "rdma-counters", []ruleCase{{c.name, found, c.want}})
		if examined != c.examined {
			t.Errorf("%s: examined is %t", c.name, examined)
		}
	}
	found, _ := SwitchPort(node, readings(none, down))
	expectPart(t, found, "a", "leaf/1 link_downed", node.Device)
}
