package record_test

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// launches returns one result of the same case for each list of samples.
func launches(samples ...[]float64) []record.Result {
	var all []record.Result
	for i, s := range samples {
		r := recordtest.Sample("intra", "ring", 4, 4e9, s...)
		r.Launch = i
		all = append(all, r)
	}
	return all
}

func TestOneLaunch(t *testing.T) {
	m := record.Measurements(launches([]float64{3, 1, 2, 4, 5, 6, 7}))
	if len(m) != 1 || m[0].Stats.Median != 4 || *m[0].Stats.Interval != [2]float64{1, 7} || m[0].Launches != 1 {
		t.Fatalf("%+v", m)
	}
	alg, ok1 := m[0].Algbw()
	bus, ok2 := m[0].Busbw()
	if !ok1 || !ok2 || alg != 1 || bus != 1.5 { // 4 GB in 4 s; 2·3/4
		t.Errorf("algbw %g, busbw %g", alg, bus)
	}
	if r := m[0].Remarks(); len(r) > 0 {
		t.Errorf("remarks without a reason: %q", r)
	}
}

// The statistics use the launches' medians, so a long launch weighs no more than a short one.
func TestLaunchesAreTheUnit(t *testing.T) {
	long := slices.Repeat([]float64{9}, 1000)
	m := record.Measurements(launches([]float64{1, 1}, []float64{2}, []float64{3}, []float64{4}, []float64{5}, long))[0]
	if m.Stats.Median != 3.5 || *m.Stats.Interval != [2]float64{1, 9} {
		t.Errorf("six launches: %+v %v", m.Stats, m.Stats.Interval)
	}
	if m.Stats.N != 1006 || m.Stats.Min != 1 || m.Stats.Max != 9 || m.Launches != 6 {
		t.Errorf("the extremes are of all iterations: %+v", m.Stats)
	}
	m = record.Measurements(launches(long, long))[0]
	if m.Stats.Interval != nil || !slices.Contains(m.Remarks(), "too few launches for a confidence interval (6 needed)") {
		t.Errorf("two launches of any length have no interval: %+v, %q", m.Stats, m.Remarks())
	}
}

// Results that differ in anything but the launch are not merged.
func TestCasesStayApart(t *testing.T) {
	base := recordtest.Sample("intra", "ring", 4, 64, 1)
	for what, change := range map[string]func(*record.Result){
		"run": func(r *record.Result) { r.Run = "x" }, "op": func(r *record.Result) { r.Op = "broadcast" }, "algorithm": func(r *record.Result) { r.Algorithm = "tree" },
		"auto": func(r *record.Result) { r.Auto = true }, "engine": func(r *record.Result) { r.Engine = "nccl" }, "scope": func(r *record.Result) { r.Scope = "cross" },
		"memory": func(r *record.Result) { r.Memory = "cuda" }, "dtype": func(r *record.Result) { r.Dtype = "half" }, "redop": func(r *record.Result) { r.Redop = "max" },
		"root": func(r *record.Result) { r.Root = new(0) }, "ranks": func(r *record.Result) { r.Ranks = 2 }, "nodes": func(r *record.Result) { r.Nodes = 3 },
		"groups": func(r *record.Result) { r.Groups = 3 }, "bytes": func(r *record.Result) { r.Bytes = 65 }, "place": func(r *record.Result) { r.InPlace = true },
		"mode": func(r *record.Result) { r.Mode = "pipelined" }, "aggregate": func(r *record.Result) { r.Aggregate = 2 },
		"config": func(r *record.Result) { r.Config = map[string]string{"NCCL_ALGO": "Ring"} },
	} {
		other := base
		change(&other)
		if n := len(record.Measurements([]record.Result{base, other})); n != 2 {
			t.Errorf("%s: %d results", what, n)
		}
	}
	other := base
	other.Launch, other.Skew, other.Link = 1, new(0.0), ""
	if n := len(record.Measurements([]record.Result{base, other})); n != 1 {
		t.Errorf("two launches: %d results", n)
	}
}

func TestWrongDataHasNoBandwidth(t *testing.T) {
	all := launches([]float64{1}, []float64{1})
	all[0].Wrong, all[1].Wrong = new(int64(0)), new(int64(2))
	m := record.Measurements(all)[0]
	_, alg := m.Algbw()
	_, bus := m.Busbw()
	_, share := m.Share()
	if !m.HasWrongData() || *m.Wrong != 2 || alg || bus || share || !record.HasWrongData(all) {
		t.Errorf("a bad launch leaves a bandwidth: %+v", m)
	}
	if *all[0].Wrong != 0 || record.HasWrongData(all[:1]) {
		t.Error("the results were changed")
	}
}

func TestOneRankHasNoBandwidth(t *testing.T) {
	m := record.MergeLaunches([]record.Result{recordtest.Sample("intra", "ring", 1, 64, 1e-6)})
	if _, ok := m.Algbw(); ok {
		t.Error("algbw of one rank")
	}
	if _, ok := m.Busbw(); ok {
		t.Error("busbw of one rank")
	}
	if m = record.MergeLaunches([]record.Result{recordtest.Sample("intra", "ring", 2, 64, 0)}); !m.Timed {
		t.Error("a time below the clock's step is a time")
	}
	if v, ok := m.Algbw(); ok {
		t.Errorf("no time, bandwidth %g", v)
	}
	r := recordtest.Sample("intra", "ring", 2, 64, 1e-6)
	r.Op = "alltoallv"
	if m = record.MergeLaunches([]record.Result{r}); m.Timed {
		if _, ok := m.Busbw(); ok {
			t.Error("busbw of an operation without a known factor")
		}
	}
}

func TestRemarks(t *testing.T) {
	r := recordtest.Sample("cross", "ring", 2, 64, 1e-6, 1e-6)
	r.Settled, r.Skew, r.Notes = false, new(1.1e-7), []string{"as noted"}
	broken := r
	broken.Seconds, broken.Error, broken.Launch, broken.Notes = nil, "rank 1: lost", 1, nil
	m := record.Measurements([]record.Result{r, broken})[0]
	want := []string{"as noted", "1 of 2 launches failed: launch 1: rank 1: lost", "warm-up did not settle", "start skew is over 10 % of the time", "too few samples for a confidence interval (6 needed)"}
	if got := m.Remarks(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
	r.Skew = new(0.9e-7)
	if m = record.MergeLaunches([]record.Result{r}); m.Skewed() {
		t.Error("9 % of the time is not a significant skew")
	}
	if m = record.MergeLaunches([]record.Result{broken}); m.Timed || len(m.Remarks()) > 0 || len(m.Faults) != 1 {
		t.Errorf("a failed case: %+v, %q", m, m.Remarks())
	}
}

func TestShare(t *testing.T) {
	r := recordtest.Sample("intra", "ring", 2, 1e9, 1)
	r.Limit = &record.Limit{Name: "memory bandwidth", GBps: 4}
	m := record.MergeLaunches([]record.Result{r})
	if s, ok := m.Share(); !ok || s != 0.25 {
		t.Errorf("1 GB/s of 4: %g %v", s, ok)
	}
	for limit, want := range map[float64]bool{0.9: true, 0.99: false} {
		r.Limit.GBps = limit
		m = record.MergeLaunches([]record.Result{r})
		if got := strings.Contains(strings.Join(m.Remarks(), ""), "ceiling unreliable"); got != want {
			t.Errorf("1 GB/s of %g: unreliable: %v", limit, got)
		}
	}
	// A measured limit that is exceeded several times over is unreliable, and gives no share.
	for name, want := range map[string]string{"memory bandwidth": "in caches",
		"loopback stream": "unreliable: busbw is 17.1 times the measured loopback stream (0.058 GB/s); the machine was busy"} {
		r.Limit = &record.Limit{Name: name, GBps: 1 / 17.1}
		m = record.MergeLaunches([]record.Result{r})
		if _, ok := m.Share(); ok || m.ReliableLimit() != nil || !strings.Contains(strings.Join(m.Remarks(), ""), want) || strings.Contains(strings.Join(m.Remarks(), ""), "above") {
			t.Errorf("%s: a share (%v), or remarks %q; want %q", name, ok, m.Remarks(), want)
		}
	}
	r.Limit = &record.Limit{Name: "NIC line rate", GBps: 0.25} // a rated limit is never unreliable
	if m = record.MergeLaunches([]record.Result{r}); m.ReliableLimit() == nil {
		t.Error("a rating is called unreliable")
	}
	// The highest limit of several launches counts.
	low, high := r, r
	low.Limit, high.Limit, high.Launch = &record.Limit{Name: "loopback stream", GBps: 0.42}, &record.Limit{Name: "loopback stream", GBps: 4}, 1
	for _, rs := range [][]record.Result{{low, high}, {high, low}} {
		if m = record.MergeLaunches(rs); m.Limit.GBps != 4 {
			t.Errorf("limit %g of launches with 0.42 and 4 GB/s", m.Limit.GBps)
		}
	}
	low.Launch, high.Bytes, high.Launch = 0, 2e9, 0 // another size
	if fs := record.Measurements([]record.Result{low, high}); len(fs) != 2 || fs[0].Limit.GBps != 4 || fs[1].Limit.GBps != 4 {
		t.Errorf("limits of two sizes of one scope differ: %+v", fs)
	}
	r.Limit = nil
	m = record.MergeLaunches([]record.Result{r})
	if _, ok := m.Share(); ok {
		t.Error("a share of no limit")
	}
}

// A limit has one rate for all operations of a run, and no measurement exceeds it.
func TestLimitHasOneRatePerRun(t *testing.T) {
	limited := func(op string, seconds, gbps, rate float64) record.Result {
		r := recordtest.Sample("cross", "ring", 2, 100e6, recordtest.Times(20, 1)...)
		for i := range r.Seconds {
			r.Seconds[i] = seconds
		}
		r.Op, r.Limit = op, &record.Limit{Name: record.LoopbackLimit, GBps: gbps, Rate: rate}
		return r
	}
	measurements := record.Measurements([]record.Result{limited("all_reduce", 0.1, 2, 8), limited("broadcast", 0.02, 4, 8), limited("reduce", 0.1, 4.5, 9)})
	for i, want := range []float64{0.4, 1, 0.2} { // broadcast reached 10 GB/s, and the measured limit was 9
		share, ok := measurements[i].Share()
		if !ok || share < want-1e-9 || share > want+1e-9 || textfmt.Rate(measurements[i].Limit.Rate) != "10.00" {
			t.Errorf("%s: %v of %s, want %v", measurements[i].Op, share, measurements[i].Limit, want)
		}
	}
}

func TestStagedOfSeveralLaunches(t *testing.T) {
	launch := func(staged *float64) record.Result {
		r := recordtest.HGXH100(2).Result(record.CrossScope, record.NativeEngine, 1<<20)
		r.Staged = staged
		return r
	}
	failed := launch(nil)
	failed.Seconds, failed.Error = nil, "rank 1: lost"
	if got := record.MergeLaunches([]record.Result{failed, launch(new(0.0)), launch(new(0.5))}).Staged; got == nil || *got != 0.25 {
		t.Errorf("got %v, expected the mean of the timed launches", got)
	}
	if got := record.MergeLaunches([]record.Result{launch(new(0.0)), launch(nil)}).Staged; got != nil {
		t.Errorf("got %v although one launch did not count", *got)
	}
}

func TestBusbwOfStreamedPairs(t *testing.T) {
	m := record.MergeLaunches([]record.Result{{
		Op: "write_bw", Ranks: 2, Pairs: []record.Pair{{A: 0, B: 1}}, Bytes: 48e9, Seconds: []float64{1},
	}})
	if gbps, ok := m.Busbw(); !ok || gbps != 48 {
		t.Errorf("busbw %g, %t: expected 48", gbps, ok)
	}
}
