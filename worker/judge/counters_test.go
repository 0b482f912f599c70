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

func TestAHundredTimesTheWarningFailsAGPU(t *testing.T) {
	nvlink, memory := Counters{ID: findingid.GPUNVLinkErrors}, Counters{ID: findingid.GPUMemory}
	for _, c := range []struct {
		like                 Counters
		counter              string
		usual, before, after uint64
		want                 record.Verdict
	}{
		{nvlink, "link 14 recovery_events", 0, 499, 499, record.Warn},
		{nvlink, "link 14 recovery_events", 0, 500, 500, record.Fail},
		{nvlink, "link 14 recovery_events", 2, 505, 505, record.Fail},
		{nvlink, "link 14 recovery_events", 6, 505, 505, record.Warn},
		{nvlink, "link 14 recovery_events", 499, 499, 499, record.Pass},
		{nvlink, "link 14 recovery_events", 500, 500, 500, record.Warn},
		{nvlink, "link 14 recovery_events", 0, 0, 1, record.Fail},
		{nvlink, "link 14 symbol_errors", 0, 9999, 9999, record.Warn},
		{nvlink, "link 14 symbol_errors", 0, 10000, 10000, record.Fail},
		{nvlink, "link 14 rcv_remote_errors", 0, 1e9, 1e9, record.Pass},
		{nvlink, "link 5 replay", 0, 1e9, 1e9, record.Warn},
		{nvlink, "link 5 crc_flit", 0, 1e9, 1e9, record.Warn},
		{memory, eccCorrected, 0, 10000, 10000, record.Fail},
		{memory, eccCorrected, 0, 0, 4999, record.Warn}, // 50 in five minutes are the limit
		{memory, eccCorrected, 0, 0, 5000, record.Fail},
		{Counters{ID: findingid.PCIeAER, Kind: GPU}, aerCorrected, 0, 0, 1e6, record.Fail},
		{Counters{ID: findingid.PCIeAER, Kind: NIC}, aerCorrected, 0, 1e6, 2e6, record.Warn},
		{Counters{}, "link_error_recovery", 0, 1e9, 1e9, record.Warn},
		{Counters{}, "carrier_down_count", 0, 1e9, 1e9, record.Warn},
	} {
		c.like.Interval = 5 * time.Minute
		if got := worstVerdict(ErrorCounters(eight(c.like, c.counter, c.usual, c.before, c.after))); got != c.want {
			t.Errorf("%s from %d to %d, usually %d: %s, want %s", c.counter, c.before, c.after, c.usual, got, c.want)
		}
	}

	memory.Interval = 5 * time.Minute
	allRise := eight(memory, eccCorrected, 0, 0, 5000)
	for i := range allRise {
		allRise[i].After[eccCorrected] = 5000
	}
	if got := worstVerdict(ErrorCounters(allRise)); got != record.Warn {
		t.Errorf("a rate that all GPUs have: %s", got)
	}
	both := eight(nvlink, "link 14 recovery_events", 0, 505, 505)
	for i := range both {
		both[i].Before["link 5 replay"] = 0
	}
	both[0].Before["link 5 replay"] = 200
	if got := worstVerdict(ErrorCounters(both)); got != record.Fail {
		t.Errorf("beside old replays: %s", got)
	}
}
