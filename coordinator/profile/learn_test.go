package profile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// With two types of device, the slower one sets the only limit.
func TestLearnDevices(t *testing.T) {
	var rs []record.Result
	for i, gbps := range []float64{50, 51, 25, 25} {
		r := hostToDeviceResult("n0", i, gbps)
		r.Run, r.Source = "x", "test"
		rs = append(rs, r)
	}
	p, _, err := Learn("x", rs, DefaultMargin)
	if err != nil || len(p.Limits) == 0 {
		t.Fatalf("%+v, %v", p, err)
	}
	seen := map[string]bool{}
	for _, l := range p.Limits {
		if seen[l.Describe()] {
			t.Errorf("two limits: %s", l.Describe())
		}
		seen[l.Describe()] = true
	}
}

// A learned profile must not fail the healthy ports that the comparison with their peers passes.
func TestLearnedLimitOfLoopbackInHostMemory(t *testing.T) {
	inHost, inGPU := loopbackResult("a", "mlx5_0:1", "host", 8*20.1, 0), loopbackResult("a", "mlx5_0:1", "cuda", 8*40.1, 0)
	failedInGPU := inGPU
	failedInGPU.Error = "cannot register"
	for _, c := range []struct {
		name    string
		results []record.Result
		want    map[string]float64 // GB/s, by test and memory
	}{
		{"also in GPU memory", []record.Result{inHost, inGPU}, map[string]float64{"nic loopback/host": 12, "nic loopback/device": 38}},
		{"no GPUs", []record.Result{inHost}, map[string]float64{"nic loopback/host": 19}},
		{"no rate in GPU memory", []record.Result{inHost, failedInGPU}, map[string]float64{"nic loopback/host": 19}},
		{"only copies in GPU memory", []record.Result{inHost, hostToDeviceResult("a", 0, 50.1)},
			map[string]float64{"nic loopback/host": 19, "host to device/device": 47.5}},
	} {
		p, _, err := Learn("x", c.results, DefaultMargin)
		if err != nil {
			t.Fatal(err)
		}
		got := map[string]float64{}
		for _, l := range p.Limits {
			got[l.Test+"/"+l.Memory] = l.AtLeast
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("%s: limits %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWhichResultsGiveALimitOfTheirOwn(t *testing.T) {
	const first = "all_reduce/device:180"
	for _, c := range []struct {
		rule, want string
		change     func(*record.Result)
	}{
		{"another operation, with half the bus factor", "all_gather/device:45.1 " + first, func(r *record.Result) { r.Op = "all_gather" }},
		{"the cross scope", "all_reduce/device:90.2 " + first, func(r *record.Result) { r.Scope = record.CrossScope }},
		{"the intra scope", first + " all_reduce/device:90.2", func(r *record.Result) { r.Scope = record.IntraScope }},
		{"host memory", first + " all_reduce/host:90.2", func(r *record.Result) { r.Memory = record.MemoryHost }},
		{"another engine", "all_reduce/device:90.2 " + first, func(r *record.Result) { r.Engine = record.NativeEngine }},
		{"another link", first + " all_reduce/device:90.2", func(r *record.Result) { r.Link = record.LinkTCP }},
		{"four ranks, with 1.5/1.875 of the bus factor", "all_reduce/device:72.2 " + first, func(r *record.Result) { r.Ranks = 4 }},
		{"a larger size", "all_reduce/device:90.2", func(r *record.Result) { r.Bytes++ }},
		{"a smaller size", first, func(r *record.Result) { r.Bytes-- }},
		{"a repetition: half of the noisy median", "all_reduce/device:75.1", func(*record.Result) {}},
		{"blocks", first, func(r *record.Result) { r.Scope = record.BlockScope }},
		{"no collective", first, func(r *record.Result) { r.Op, r.Ranks = "other", 64 }},
		{"no times", first, func(r *record.Result) { r.Seconds, r.Bytes = nil, 1<<40 }},
		{"no data", first, func(r *record.Result) { r.Op, r.Bytes = "all_gather", 0 }},
		{"no source", first, func(r *record.Result) { r.Source = "" }},
		{"registered buffers", first, func(r *record.Result) { r.Engine = record.NCCLLocal }},
		{"the mean of nccl-tests, like a repetition", "all_reduce/device:75.1", func(r *record.Result) { r.Average = record.AverageMean }},
		{"the fastest rank", first, func(r *record.Result) { r.Average = record.AverageMin }},
		{"a variant", first, func(r *record.Result) { r.NullStream = true }},
	} {
		results := []record.Result{logRow("all_reduce", 2, 16, 1<<30, 100.3), logRow("all_reduce", 2, 16, 1<<30, 200.3)}
		c.change(&results[0])
		for range 2 { // in either order
			p, _, err := Learn("p", results, 0.1)
			if err != nil {
				t.Fatal(c.rule, err)
			}
			expectThat(t, c.rule, "["+c.want+"] 8", limitValues(p), p.Ranks)
			slices.Reverse(results)
		}
	}
}

func TestConditionsOfLearnedLimits(t *testing.T) {
	oneNode, rails, onNCCL := logRow("all_reduce", 1, 4, 1<<20, 101), logRow("alltoall", 3, 3, 3<<20, 101), twoRails(41, 41)
	oneNode.Link, rails.Link, rails.Scope, rails.Groups = record.LinkMemory, "verbs+memory", record.CrossScope, 8
	onNCCL.Link, onNCCL.Memory = record.LinkNCCL, "cuda"
	for _, c := range []struct {
		result record.Result
		ranks  int
		want   Limit
	}{
		{oneNode, 4, Limit{Test: "all_reduce", Scope: "intra", Memory: "device", Engine: "nccl", Link: "memory", Ranks: 4,
			Bytes: 1 << 20, AtLeast: 95.9}},
		{rails, 8, Limit{Test: "alltoall", Scope: "cross", Memory: "device", Engine: "nccl", Ranks: 3, Bytes: 3 << 20, AtLeast: 95.9}},
		{onNCCL, 0, Limit{Test: "pair", Memory: "device", Engine: "nccl", Bytes: 1e6, AtLeast: 38.9, ofMedians: true}},
		{twoRails(1.01, 1.01), 0, Limit{Test: "pair", Memory: "host", Link: "verbs", Bytes: 1e6, AtLeast: 0.959, ofMedians: true}},
		{loopbacksAt(0, 1.01)[0], 0, Limit{Test: "nic loopback", Memory: "host", Bytes: 1e9, AtLeast: 0.959}},
	} {
		p, warnings, err := Learn("p", []record.Result{c.result}, DefaultMargin)
		if err != nil {
			t.Fatal(err)
		}
		c.want.Unit, c.want.Source = "GB/s", p.Limits[0].Source
		if !slices.Equal(p.Limits, []Limit{c.want}) || p.Ranks != c.ranks || len(warnings) > 0 {
			t.Errorf("%d ranks, %+v, %q; want %d ranks, %+v", p.Ranks, p.Limits, warnings, c.ranks, c.want)
		}
	}
	for _, results := range [][]record.Result{nil, loopbacksAt(0, 0)} {
		_, _, err := Learn("p", results, DefaultMargin)
		expectThat(t, "nothing was measured", "true", errors.Is(err, ErrInvalid))
	}
}

func TestSlowestTypeOfDeviceSetsTheLearnedLimit(t *testing.T) {
	results := slices.Concat(loopbacksAt(50, 0, 41), loopbacksAt(25, 21, 21, 21, 21, 31))
	results[3].Op, results[4].Memory, results[5].Limit.GBps = record.HostToDevice, "cuda", 30
	results[6].Op = record.DeviceToHost
	p, _, _ := Learn("p", results, DefaultMargin)
	expectThat(t, "once for each test and memory",
		"[nic loopback/host:12.5 host to device/host:19.9 nic loopback/device:19.9 device to host/host:29.4]", limitValues(p))
}

// Four ranks that reduce 2 GB have a busbw of 3 GB/s divided by the seconds. The interval of six times is their range.
func TestSamplesOfALearnedLimit(t *testing.T) {
	result := func(scope string, ofGroups []float64, seconds ...float64) record.Result {
		r := record.Result{Op: "all_reduce", Scope: scope, Ranks: 4, Groups: len(ofGroups), Bytes: 2e9, Seconds: seconds}
		for _, s := range ofGroups {
			r.RankP50 = append(r.RankP50, s, s, s, s)
		}
		return r
	}
	samples := func(results ...record.Result) string { return fmt.Sprint(learningSamples(results)) }
	expectThat(t, "each measured node", "[3 0.5 6] 0", samples(result("intra", []float64{1, 0, 6}, 9), result("intra", []float64{0.5}, 9)))
	expectThat(t, "otherwise the median", "[1.5 1] 0",
		samples(result("cross", []float64{1, 6}, 2), result("intra", nil), result("intra", nil, 3)))
	expectThat(t, "the widest interval", "[3 3] 2",
		samples(result("global", nil, 0.5, 1, 1, 1, 1, 3), result("global", nil, 1, 1, 1, 1, 1, 2)))
}

func TestNoiseWarnsAboveAQuarterAndTheMargin(t *testing.T) {
	for _, c := range []struct {
		rule, want          string
		uncertainty, margin float64
	}{
		{"a quarter", "300 false", 100, 0.05}, {"at the margin", "250 false", 150, 0.375}, {"above the margin", "249 true", 151, 0.375},
		{"a margin may exceed half", "150 false", 0, 0.625},
	} {
		limit, warning := lowerBound([]float64{400}, c.uncertainty, c.margin)
		expectThat(t, c.rule, c.want, limit, warning != "")
	}
	_, warnings, _ := Learn("p", loopbacksAt(0, 10, 20, 30), DefaultMargin)
	expectThat(t, "the warning has the size, the range and the percentage", "[1e+09 10 30 50]", numbersOfText(fmt.Sprint(warnings)))
}

func TestLearnRefusesASlowNodeAmongFive(t *testing.T) {
	isRefused := func(nodes int, ofFirst float64) bool {
		var results []record.Result
		for a := range nodes {
			for b := range a {
				seconds := 1e-3 / 48
				if b == 0 {
					seconds = 1e-3 / ofFirst
				}
				results = append(results, record.Result{Op: naming.WriteBandwidth, Scope: record.PairScope, Link: record.LinkVerbs,
					Bytes: 1e6, Hosts: strings.Split("abcde", "")[:nodes], Pairs: []record.Pair{{A: b, B: a}},
					RankP50: []float64{seconds, seconds}})
			}
		}
		_, _, err := Learn("p", results, DefaultMargin)
		return errors.Is(err, ErrInvalid)
	}
	expectThat(t, "slow, healthy, and too few to tell", "true false false", isRefused(5, 20), isRefused(5, 48), isRefused(4, 20))
}

func TestKnownLearnedLimits(t *testing.T) {
	for _, c := range []struct {
		gbps               []float64
		uncertainty, limit float64
		warns              bool
	}{
		{[]float64{401}, 0, 380, false}, {[]float64{390, 400, 410}, 0, 348, false},
		{[]float64{400}, 99.5, 300, false}, {[]float64{400}, 100.5, 299, true}, {[]float64{400}, 300, 200, true},
	} {
		if limit, warning := lowerBound(c.gbps, c.uncertainty, DefaultMargin); limit != c.limit || (warning != "") != c.warns {
			t.Errorf("%+v: %g, %q", c, limit, warning)
		}
	}
}
