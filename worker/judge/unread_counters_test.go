package judge

import (
	"testing"

	"busbw/rdma"
	"busbw/reports/record"
)

func TestCountersWithoutARule(t *testing.T) {
	port := Counters{Node: "a", Subject: "port",
		Before: rdma.Counters{"a_err": 0, "b_uncorrectable_err": 3, "c_drop": 5, "rx_err_lane_0": 9}}
	twice := changed(port, func(c *Counters) { c.After = rdma.Counters{"b_uncorrectable_err": 3, "c_drop": 7} })
	checkRules(t, "output", []ruleCase{
		{"one reading", port.Unread(), "warn: b_uncorrectable_err, 3, c_drop, 5, !a_err, !lane"},
		{"two readings", twice.Unread(), "warn: c_drop, 2, !uncorrectable"},
		{"none", UnreadCounters(nil, "", "", ""), ""},
		{"only zeros", UnreadCounters(rdma.Counters{"x_a": 0}, "", "", ""), "unknown: x_a"},
		{"zeros come last", UnreadCounters(rdma.Counters{"x_a": 0, "x_b": 1}, "", "", ""), "warn: x_b, 1, x_a"},
	})
	expectPart(t, port.Unread(), "a", "port", record.Device{})
}
