package profile

import (
	"cmp"
	"testing"

	"busbw/reports/record"
)

func TestLoopbackLimitNeedsNearlyTheRateOfTheProfile(t *testing.T) {
	p := &Profile{NICs: &NICs{Gbps: 400}, Limits: []Limit{{Test: "host to device", AtLeast: 0.5}, {Test: LoopbackTest, AtLeast: 40}}}
	limit := func(op string, lineGbps float64) float64 {
		r := loopbacksAt(lineGbps/8, 1)[0]
		r.Op = op
		return cmp.Or(p.DeviceLimit(&r), &Limit{}).AtLeast
	}
	expectThat(t, "95 % of the port", "0 40", limit(record.NICLoopback, 379.9), limit(record.NICLoopback, 380))
	expectThat(t, "an unknown rate, or no port", "40 0.5", limit(record.NICLoopback, 0), limit(record.HostToDevice, 8))
	p.planeGbps = 100
	expectThat(t, "95 % of a plane", "0 40", limit(record.NICLoopback, 94.9), limit(record.NICLoopback, 95))
	expectThat(t, "another scope or test", "false false",
		p.Limits[1].appliesToDevice(&record.Result{Op: record.NICLoopback}), p.Limits[0].appliesToDevice(&loopbacksAt(0, 1)[0]))
}
