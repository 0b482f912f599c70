package judge

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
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
			if v := worstVerdict(ErrorCounters(eight(like, rule.name, 0, 200, 200))); v == record.Fail || (v == record.Warn) != rule.isOwn {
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

func TestUsualCountLeavesOutTheDevice(t *testing.T) {
	for _, c := range []struct {
		all       []uint64
		own, want uint64
	}{
		{nil, 3, 0}, {[]uint64{3}, 3, 0}, {[]uint64{3, 7}, 3, 7}, {[]uint64{3, 7}, 7, 3},
		{[]uint64{3, 7, 9}, 3, 7}, {[]uint64{3, 7, 9}, 7, 3}, {[]uint64{3, 7, 9}, 9, 3}, // the lower of two
		{[]uint64{1, 3, 7, 9}, 1, 7}, {[]uint64{1, 3, 7, 9}, 3, 7}, {[]uint64{1, 3, 7, 9}, 7, 3},
	} {
		if got, ok := usualCount(c.all, c.own); got != c.want || ok != (c.want > 0) {
			t.Errorf("%d without %d: %d, %t; want %d", c.all, c.own, got, ok, c.want)
		}
	}
}

func TestIncreasesOfAPort(t *testing.T) {
	type counts = rdma.Counters
	device := record.Device{Name: "mlx5_2", Port: 1}
	between := func(before, after counts) []record.Finding { // 1e-12 of 400 Gb/s in 301.26 s are 120.5 bits
		return onePort(Counters{Node: "a", Subject: "port", Device: device, Gbps: 400, Interval: 301260 * time.Millisecond,
			Before: before, After: after})
	}
	rise := func(name string, from, to uint64) []record.Finding {
		return between(counts{name: from}, counts{name: to})
	}
	checkRules(t, "rdma-counters", []ruleCase{
		{"no errors", rise("symbol_error", 0, 0), "pass: 5m1.3s, !older"},
		{"an old error", rise("symbol_error", 1, 1), "pass: older"},
		{"congestion", rise("port_xmit_wait", 5, 12), "pass: !older, !abnormally | pass: port_xmit_wait, +7, relative, !+0"},
		{"within the bit error rate", rise("symbol_error", 7, 127), "warn: symbol_error, +120, 5m1.3s, +0, cable"},
		{"above it", rise("symbol_error", 7, 128), "fail: +121, 120, +0, cable"},
		{"cleared in between", rise("link_downed", 4, 1), "fail: +1, +0"},
		{"saturated", rise("symbol_error", 65535, 65535), "pass | unknown: symbol_error, perfquery"},
		{"two counters", between(counts{"link_downed": 1, "VL15_dropped": 2}, counts{"link_downed": 3, "VL15_dropped": 9}),
			"fail: link_downed, +2 | warn: VL15_dropped, +7"},
		{"an old count and an increase", ErrorCounters(eight(Counters{}, "link_downed", 0, 6, 7)[:2]), "warn: 6 | fail: +1, !0s | pass"},
	})
	expectVerdicts(t, "pn", rise("port_xmit_wait", 1<<32-1, 1<<32-1))
	expectPart(t, rise("link_downed", 1, 1), "a", "port", device)
	expectPart(t, rise("link_downed", 1, 2), "a", "port link_downed", device)
	expectEvidence(t, rise("link_downed", 1, 3), "link_downed=1 → 3")
	expectEvidence(t, rise("port_xmit_wait", 5, 12), "=12", "=5 → 12")
}

func TestIncreasesOfAGPU(t *testing.T) {
	ecc := func(adds ...uint64) []record.Finding {
		var all []Counters
		for _, n := range adds {
			all = append(all, Counters{ID: "gpu-memory", Before: rdma.Counters{"ecc_corrected": 2}, After: rdma.Counters{"ecc_corrected": 2 + n}})
		}
		return ErrorCounters(all)
	}
	checkRules(t, "gpu-memory", []ruleCase{
		{"no increase", ecc(0, 0), ""},
		{"ten a minute", ecc(10, 0), "pass: +10, 10"},
		{"more", ecc(11, 0), "warn: +11, 10, +10"},
		{"below a hundred times the limit", ecc(999, 0), "warn"},
		{"a hundred times the limit", ecc(1000, 3), "fail: +1000, 100, +3, +10 | pass"},
		{"without peers", ecc(1000), "warn"},
		{"below a hundred times the median", ecc(40, 2999, 20, 30), "warn | warn | warn | warn"},
		{"a hundred times the median", ecc(40, 3000, 20, 30), "warn | fail: +3000, +30 | warn | warn"},
	})
	links := func(a, b, c uint64) []record.Finding {
		return onePort(Counters{ID: "gpu-nvlink-errors",
			Before: rdma.Counters{"link 4 replay": 0, "link 5 replay": 0, "link 6 replay": 0, "link 7 ecc": 0},
			After:  rdma.Counters{"link 4 replay": a, "link 5 replay": b, "link 6 replay": c, "link 7 ecc": 99}})
	}
	crc := eight(Counters{ID: "gpu-nvlink-errors", Interval: 2 * time.Second}, "crc", 0, 0, 50_000)[:2]
	checkRules(t, "gpu-nvlink-errors", []ruleCase{
		{"only corrected errors", links(0, 0, 0), "pass: abnormally | pass: +99, link 7"},
		{"one link", links(0, 1, 0), "fail: +1, link 5, !links | pass"},
		{"the sum and the worst link", links(2, 9, 3), "fail: +14, 3 links, link 5 | pass"},
		{"the first of equal links", links(0, 3, 3), "fail: +6, 2 links, link 5 | pass"},
		{"no CRC error is expected", ErrorCounters(crc), "fail: +50000, more than 200, +0 | pass: !abnormally"},
	})
	aer := func(kind Kind, add uint64) []record.Finding { // 1e-12 of 1024 Gb/s in an hour are 3686.4 bits
		return ErrorCounters(eight(Counters{ID: "pcie-aer", Kind: kind, Interval: time.Hour}, "aer_dev_correctable", 0, 0, add)[:2])
	}
	checkRules(t, "pcie-aer", []ruleCase{
		{"a GPU below a hundred times the limit", aer(GPU, 368_699), "warn: +3687 | pass"},
		{"a GPU at it", aer(GPU, 368_700), "fail | pass"},
		{"a NIC only warns", aer(NIC, 368_700), "warn | pass"},
		{"no counters", onePort(Counters{ID: "pcie-aer"}), "unknown: AER"},
	})
}

func TestSingleReadingOfCounters(t *testing.T) {
	port := func(reading rdma.Counters) []record.Finding { return onePort(Counters{Before: reading}) }
	replays := func(counts ...uint64) []record.Finding {
		var all []Counters
		for _, n := range counts {
			all = append(all, Counters{ID: "gpu-pcie-replays", Before: rdma.Counters{"pcie_replays": n}})
		}
		return ErrorCounters(all)
	}
	checkRules(t, "rdma-counters", []ruleCase{
		{"zeros", port(rdma.Counters{"symbol_error": 0}), "pass: !port_xmit_wait, !saturated"},
		{"congestion", port(rdma.Counters{"port_xmit_wait": 1}), "pass: port_xmit_wait"},
		{"old errors", port(rdma.Counters{"symbol_error": 1, "link_downed": 0}), "unknown: symbol_error, twice, !link_downed"},
		{"saturated errors", port(rdma.Counters{"symbol_error": 65535}), "warn: saturated, symbol_error, perfquery"},
		{"saturated congestion", port(rdma.Counters{"symbol_error": 1, "port_xmit_wait": 1<<32 - 1}), "unknown: saturated, !congestion"},
	})
	checkRules(t, "gpu-pcie-replays", []ruleCase{
		{"few corrected errors", replays(99), "pass: corrected"},
		{"many, without peers", replays(100), "unknown"},
		{"many, like the peer", replays(100, 150), "pass | pass"},
	})
	expectEvidence(t, port(rdma.Counters{"symbol_error": 1, "link_downed": 0, "port_xmit_data": 9}), "symbol_error=1")
}

func TestOldCountsAgainstPeers(t *testing.T) {
	among := func(like Counters, counter string, counts ...uint64) []record.Finding {
		var all []Counters
		for _, n := range counts {
			like.Before, like.After = rdma.Counters{counter: n}, rdma.Counters{counter: n}
			all = append(all, like)
		}
		return ErrorCounters(all)[:1]
	}
	beside := func(other Counters) []record.Finding {
		other.Before = rdma.Counters{"symbol_error": 0}
		return ErrorCounters([]Counters{{Before: rdma.Counters{"symbol_error": 100}}, other})[:1]
	}
	port, gpu := Counters{}, Counters{ID: "gpu-nvlink-errors"}
	checkRules(t, "rdma-counters", []ruleCase{
		{"twice the median plus 100", among(port, "symbol_error", 160, 50, 10, 30), "warn: symbol_error, 160, 30, 160, cable, !reboots"},
		{"a port never fails", among(port, "symbol_error", 60_000, 0), "warn: 60000, 0, 100"},
		{"flaps", among(port, "link_downed", 12, 3), "warn: 12 times, 3, reboots, 11"},
		{"five flaps in 30 hours", among(Counters{Cleared: 30 * time.Hour}, "link_downed", 5), "pass"},
		{"in less", among(Counters{Cleared: 1794 * time.Minute}, "link_downed", 5), "warn: 5, 29.9, 5, 6"},
		{"other errors are not flaps", among(Counters{Cleared: time.Hour}, "symbol_error", 5), "pass"},
		{"a peer", beside(Counters{}), "warn"},
		{"another node is not a peer", beside(Counters{Node: "b"}), "unknown"},
		{"nor another link layer", beside(Counters{Ethernet: true}), "unknown"},
		{"nor another kind of device", beside(Counters{Kind: NIC}), "unknown"},
		{"nor another check", beside(gpu), "unknown"},
		{"fatal errors like the peer's", among(Counters{ID: "pcie-aer"}, "aer_dev_fatal", 2, 3), "fail pcie-aer: 2"},
	})
	expectEvidence(t, ErrorCounters(eight(port, "link_downed", 0, 6, 7))[:1], "link_downed=6")
	links := func(counts ...uint64) []record.Finding {
		reading := rdma.Counters{"link 0 ecc": 77}
		for i, n := range counts {
			reading[fmt.Sprint("link ", i, " recovery")] = n
		}
		return onePort(Counters{ID: gpu.ID, Before: reading, After: reading})
	}
	several := func(replay, recovery, corrupt uint64) []record.Finding {
		return ErrorCounters([]Counters{{ID: gpu.ID, Before: rdma.Counters{"replay": replay, "recovery": recovery, "rcv_errors": corrupt}},
			{ID: gpu.ID, Before: rdma.Counters{"replay": 0, "recovery": 0, "rcv_errors": 0}}})[:1]
	}
	checkRules(t, gpu.ID, []ruleCase{
		{"4 recoveries", among(gpu, "recovery", 4, 0), "pass"},
		{"5 recoveries", among(gpu, "recovery", 5, 0), "warn"},
		{"499 recoveries", among(gpu, "recovery", 499, 0), "warn"},
		{"500 recoveries", among(gpu, "recovery", 500, 0), "fail: 500, 0, 5, 500"},
		{"below a hundred times the peer's", among(gpu, "recovery", 699, 7), "warn"},
		{"a hundred times the peer's", among(gpu, "recovery", 700, 7), "fail: 700, 7, 19, 700"},
		{"499 like the peer", among(gpu, "recovery", 499, 600), "pass"},
		{"500 like the peer", among(gpu, "recovery", 500, 600), "warn: 500, 600, 500"},
		{"twice the peer's plus 5", among(gpu, "recovery", 605, 300), "warn: 605, 300, 605"},
		{"other errors like the peer", among(gpu, "rcv_errors", 20_000, 20_000), "pass"},
		{"9999 other errors", among(gpu, "rcv_errors", 9999, 0), "warn"},
		{"10000 other errors", among(gpu, "rcv_errors", 10_000, 0), "fail"},
		{"replays never fail", among(gpu, "replay", 10_000, 0), "warn"},
		{"nor their CRC errors", among(gpu, "crc_flit", 10_000, 0), "warn"},
		{"twice five median links plus 5", links(4, 15, 1, 2, 0, 3), "warn: 25, 5 links, link 1, 10, links, 25"},
		{"one less", links(4, 14, 1, 2, 0, 3), "pass"},
		{"one link has no peers", links(99), "pass"},
		{"the first warning decides", several(100, 5, 1), "warn: replay"},
		{"a normal count hides no warning", several(1, 5, 1), "warn: recovery"},
		{"the first failure decides", several(100, 500, 10_000), "fail: recovery"},
	})
}

func TestCountersOfGPUsAndPCIDevices(t *testing.T) {
	count := func(n uint64) *uint64 { return &n }
	got := GPUCounters([]record.GPU{
		{Index: 0, PCIeGenMax: new(5)},
		{Index: 1, PCIeWidthMax: new(16), PCIeReplays: count(0), NVLinks: []record.NVLink{{Link: -1, Errors: map[string]uint64{"crc": 9}}}},
		{Index: 2, PCIeGenMax: new(5), PCIeWidthMax: new(16), PCIeGen: new(1), PCIeWidth: new(8), PCIeReplays: count(3),
			ECCCorrected: count(4), ECCUncorrected: count(5),
			NVLinks: []record.NVLink{{Link: 0, Errors: map[string]uint64{"crc": 6}}, {Link: 7, Errors: map[string]uint64{"crc": 8}}}},
	}, "NVML", "a")
	ofGPU := func(id, gpu string, gbps float64, reading rdma.Counters) Counters {
		return Counters{Origin: "NVML", ID: id, Node: "a", Subject: gpu, Device: record.Device{Name: gpu}, Gbps: gbps, Before: reading}
	}
	want := []Counters{
		ofGPU("gpu-nvlink-errors", "GPU 1", 0, rdma.Counters{"crc": 9}),
		ofGPU("gpu-pcie-replays", "GPU 1", 0, rdma.Counters{"pcie_replays": 0}),
		ofGPU("gpu-nvlink-errors", "GPU 2", 0, rdma.Counters{"link 0 crc": 6, "link 7 crc": 8}),
		ofGPU("gpu-pcie-replays", "GPU 2", 512, rdma.Counters{"pcie_replays": 3}),
		ofGPU("gpu-memory", "GPU 2", 0, rdma.Counters{"ecc_corrected": 4, "ecc_uncorrected": 5}),
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("counters of GPUs\n%+v, want\n%+v", got, want)
	}
	got = AERCounters([]PCI{{Kind: Bridge}, {Kind: NIC, Addr: "n"}, {Kind: Bridge, Addr: "b", Fatal: count(0)}, {Kind: GPU, Addr: "g"},
		{Origin: "/sys", Node: "a", Kind: NIC, Addr: "m", Speed: 8, Width: 4, MaxSpeed: 32, MaxWidth: 16,
			Fatal: count(1), NonFatal: count(2), Correctable: count(3)}})
	last := Counters{Origin: "/sys", ID: "pcie-aer", Node: "a", Subject: "NIC m", Device: record.Device{PCI: "m"}, Kind: NIC, Gbps: 512,
		Before: rdma.Counters{"aer_dev_fatal": 1, "aer_dev_nonfatal": 2, "aer_dev_correctable": 3}}
	hasAddress := func(c Counters, addr string) bool { return c.Device.PCI == addr }
	if !slices.EqualFunc(got, []string{"n", "b", "g", "m"}, hasAddress) || !reflect.DeepEqual(got[3], last) {
		t.Errorf("AER counters %+v, want those of n, b, g and %+v", got, last)
	}
}
