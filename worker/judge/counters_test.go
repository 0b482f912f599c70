package judge

import (
	"testing"
	"time"

	"busbw/rdma"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// eight returns eight devices that have counted usual, except the first, which went from before to after.
func eight(like Counters, counter string, usual, before, after uint64) (all []Counters) {
	for range 8 {
		like.Before, like.After = rdma.Counters{counter: usual}, rdma.Counters{counter: usual}
		all = append(all, like)
	}
	all[0].Before, all[0].After = rdma.Counters{counter: before}, rdma.Counters{counter: after}
	return all
}

func TestOneRuleForAllCounters(t *testing.T) {
	isProblem := func(all []Counters) bool {
		v := worstVerdict(ErrorCounters(all))
		return v == record.Warn || v == record.Fail
	}
	for _, like := range []Counters{{}, {ID: findingid.GPUNVLinkErrors}} {
		like.Interval, like.Gbps = time.Second, 400
		for _, rule := range like.rules() {
			if rule.name == aerFatal || rule.name == eccUncorrected { // any count fails
				continue
			}
			if isProblem(eight(like, rule.name, 106, 174, 174)) {
				t.Errorf("%s: old counts that all devices have are a problem", rule.name)
			}
			if v := worstVerdict(ErrorCounters(eight(like, rule.name, 0, 200, 200))); v == record.Fail || (v == record.Warn) != rule.isOwn() {
				t.Errorf("%s: an old count of one device is %s", rule.name, v)
			}
			if isProblem(eight(like, rule.name, 0, 0, 200)) != (rule.verdict != record.Pass) {
				t.Errorf("%s: a fast increase is not judged as %s", rule.name, rule.verdict)
			}
		}
	}
}

func TestCountersInHalfAnHourOfLoad(t *testing.T) {
	for _, c := range []struct {
		id, counter string
		add         uint64
		want        record.Verdict
	}{
		{findingid.GPUPCIeReplays, pcieReplays, 500, record.Pass},
		{findingid.GPUPCIeReplays, pcieReplays, 5000, record.Warn},
		{findingid.PCIeAER, aerCorrected, 20, record.Pass},
		{findingid.PCIeAER, aerNonFatal, 1, record.Fail},
		{findingid.GPUMemory, eccCorrected, 20, record.Pass},
		{findingid.GPUMemory, eccUncorrected, 1, record.Fail},
		{findingid.GPUNVLinkErrors, "link 3 ecc", 1e9, record.Pass},
		{findingid.GPUNVLinkErrors, "link 3 crc_flit", 50, record.Warn},
		{findingid.GPUNVLinkErrors, "link 3 crc_flit", 1e6, record.Fail},
		{findingid.GPUNVLinkErrors, "link 3 replay", 1, record.Fail},
		{"", "port_xmit_wait", 1e9, record.Pass},
		{"", "port_rcv_errors", 3, record.Warn},
		{"", "port_rcv_errors", 3000, record.Fail},
		{"", "link_downed", 1, record.Fail},
		{"", "hw_counters/req_transport_retries_exceeded", 8, record.Warn}, // a peer died
	} {
		like := Counters{ID: c.id, Interval: 30 * time.Minute, Gbps: 400, SharedLoad: true}
		if found := ErrorCounters(eight(like, c.counter, 0, 0, c.add)); worstVerdict(found) != c.want {
			t.Errorf("%s +%d: %s, want %s", c.counter, c.add, worstVerdict(found), c.want)
		}
	}
}
