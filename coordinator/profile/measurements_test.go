package profile

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

func TestCollectivesOfProfile(t *testing.T) {
	for _, c := range []struct {
		profile string
		nodes   int
		domains []int
		want    []string
	}{
		{"hgx-h100-ndr", 1, nil, []string{"1  [8 16]"}},
		{"hgx-h100-ndr", 64, nil, []string{"1  [8 16]", "2  [8]", "64  [8]"}},
		{"hgx-h100-roce", 64, nil, []string{"1  [1 2 4 8 16]", "2  [1 2 4 8 16]", "64  [8]"}},
		{"gb200-nvl72", 36, []int{18, 18}, []string{"1  [8]", "18 inside [8]", "36 between [8]", "36  [8]"}},
		{"gb200-nvl72", 20, []int{18, 2}, []string{"1  [8]", "18 inside [8]", "20  [8]"}},
		{"mi300x", 2, nil, nil},
	} {
		var got []string
		for _, x := range builtin(t, c.profile).Collectives(c.nodes, c.domains) {
			for i := range x.Sizes {
				x.Sizes[i] >>= 30
			}
			if x.Op == schedule.AllReduce {
				got = append(got, fmt.Sprint(x.Nodes, " ", x.Domain, " ", x.Sizes))
			}
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s, %d nodes: %q, want %q", c.profile, c.nodes, got, c.want)
		}
	}
}

// A test that reaches its limit at one size and collapses at larger ones gets a warning.
func TestCollapseAtLargeSizes(t *testing.T) {
	hosts := strings.Fields("a b c d")
	for gbps, want := range map[float64]record.Verdict{330: record.Pass, 46: record.Warn} {
		found := builtin(t, "hgx-h100-ndr").Rates([]record.Result{blockResult(hosts, 8, 1<<30, 340), blockResult(hosts, 8, 8<<30, gbps)}, nil)
		if len(found) == 0 || record.Worst(found) != want {
			t.Errorf("%g GB/s at 8 GiB: %+v, want %s", gbps, found, want)
		}
	}
}

func TestMeasurementsOfAResult(t *testing.T) {
	type result = record.Result
	// A table of nccl-tests that names no node.
	fromLog := func(scope string, ranks, groups int) func(*result) {
		return func(r *result) {
			*r = result{Op: r.Op, Source: record.ImportedSource, Scope: scope, Ranks: ranks, Groups: groups}
			r.Stated = &record.Stated{Busbw: new(0.5)}
		}
	}
	for name, c := range map[string]struct {
		change func(*result)
		want   string // scope, hosts, nodes, whether those are guessed, GB/s
	}{
		"blocks":            {func(*result) {}, "block [a b] 2 false 300 block [c d] 2 false 200"},
		"a missing block":   {func(r *result) { r.Blocks = r.Blocks[:1] }, "block [a b] 2 false 300"},
		"each node":         {func(r *result) { r.Scope = record.IntraScope }, "intra [a] 1 false 300 intra [b] 1 false 200"},
		"one node":          {func(r *result) { r.Scope, r.Groups, r.RankP50 = record.IntraScope, 1, r.RankP50[:16] }, "intra [a] 1 false 300"},
		"all nodes":         {func(r *result) { r.Scope = record.GlobalScope }, "global [a b c d] 4 false 200"},
		"no time":           {func(r *result) { r.Scope, r.Seconds = record.GlobalScope, nil }, ""},
		"no stated busbw":   {func(r *result) { r.Scope, r.Seconds, r.Stated = record.GlobalScope, nil, &record.Stated{} }, ""},
		"pairs":             {func(r *result) { r.Scope = record.PairScope }, ""},
		"a device":          {func(r *result) { r.Scope = record.DeviceScope }, ""},
		"no collective":     {func(r *result) { r.Op = "x" }, ""},
		"an error":          {func(r *result) { r.Error = "x" }, ""},
		"wrong data":        {func(r *result) { r.Wrong = new(int64(1)) }, ""},
		"a log of 8 ranks":  {fromLog("", 8, 1), "intra [] 1 true 0.5"},
		"a log of 24 ranks": {fromLog("", 24, 1), "global [] 3 true 0.5"},
		"a log of 12 ranks": {fromLog("", 12, 1), "[] 0 false 0.5"},
		"a log of no ranks": {fromLog("", 0, 1), "[] 0 false 0.5"},
		"a split log":       {fromLog("", 8, 2), ""},
		"split by node":     {fromLog(record.IntraScope, 8, 2), "intra [] 1 true 0.5"},
		"split by rail":     {fromLog(record.CrossScope, 8, 2), "cross [] 0 false 0.5"},
	} {
		r := blockResult(strings.Fields("a b c d"), 8, 1<<30, 300, 200)
		c.change(&r)
		got := ""
		for _, g := range (&Profile{GPUs: &GPUs{Count: 8}}).measurements([]result{r}, nil, false) {
			got += fmt.Sprintf("%s %s %d %t %.4g ", g.scope, g.hosts, g.nodes, g.guessed, g.gbps)
		}
		t.Run(name, func(t *testing.T) { expectValues(t, strings.ReplaceAll(c.want, "block", record.BlockScope), got) })
	}
	for count, nodes := range []int{0, 8, 4} {
		g := (&Profile{GPUs: &GPUs{Count: count}}).groupsOf(&result{Ranks: 8}, schedule.AllReduce)
		expectValues(t, fmt.Sprint(nodes), g[0].nodes)
	}
}

func TestLimitCoversOnlyItsConditions(t *testing.T) {
	type result = record.Result
	const log, nccl = record.ImportedSource, record.NCCLEngine
	noNVLS := map[string]string{"NCCL_NVLS_ENABLE": "0"}
	for name, c := range map[string]struct {
		limit  Limit
		result result
		want   bool
	}{
		"no condition":           {Limit{}, result{Engine: nccl, Link: "tcp", Ranks: 8, Config: noNVLS}, true},
		"another operation":      {Limit{Test: "all_reduce"}, result{Op: "broadcast"}, false},
		"its memory":             {Limit{Memory: "device"}, result{Memory: "cuda"}, true},
		"a log of other memory":  {Limit{Memory: "device"}, result{Memory: "host", Source: log}, false},
		"a log without memory":   {Limit{Memory: "device"}, result{Source: log}, true},
		"a run without memory":   {Limit{Memory: "device"}, result{}, false},
		"its link and ranks":     {Limit{Link: "verbs", Ranks: 8}, result{Link: "verbs", Ranks: 8}, true},
		"another link":           {Limit{Link: "verbs"}, result{Link: "tcp"}, false},
		"other ranks":            {Limit{Ranks: 8}, result{Ranks: 4}, false},
		"NVLS":                   {Limit{NVLS: true, Engine: nccl}, result{Engine: nccl}, true},
		"NVLS is off":            {Limit{NVLS: true}, result{Engine: nccl, Config: noNVLS}, false},
		"a log without engine":   {Limit{Engine: nccl}, result{Source: log}, true},
		"a log of NCCL for RCCL": {Limit{Engine: "rccl"}, result{Engine: nccl, Source: log}, true},
		"a run of NCCL for RCCL": {Limit{Engine: "rccl"}, result{Engine: nccl}, false},
		"a native log for RCCL":  {Limit{Engine: "rccl"}, result{Engine: "native", Source: log}, false},
		"NCCL for native":        {Limit{Engine: "native"}, result{Engine: nccl, Source: log}, false},
		"a block":                {Limit{MaxNodes: 2}, result{Scope: record.BlockScope}, true},
		"a block for all nodes":  {Limit{}, result{Scope: record.BlockScope}, false},
		"a rail":                 {Limit{MaxNodes: 2}, result{Scope: record.CrossScope}, false},
		"a rail, per rank":       {Limit{PerRank: true}, result{Scope: record.CrossScope}, true},
		"a node, per rank":       {Limit{PerRank: true}, result{Scope: record.IntraScope}, false},
		"each of three nodes":    {Limit{Scope: record.IntraScope, Nodes: 3}, result{Scope: record.IntraScope, Nodes: 3}, true},
		"one unnamed node":       {Limit{Scope: record.IntraScope, Nodes: 2}, result{Scope: record.IntraScope}, false},
		"its domain":             {Limit{Domain: InsideDomain}, result{}, true},
		"between domains":        {Limit{Domain: BetweenDomains}, result{}, false},
		"a larger size":          {Limit{Bytes: 1 << 30}, result{}, false},
	} {
		g := measurement{result: &c.result, scope: c.result.Scope, nodes: 2, domain: InsideDomain, bytes: 1 << 20}
		if got := c.limit.covers(&g); got != c.want {
			t.Errorf("%s: covered is %t", name, got)
		}
	}
}

func TestLimitAtTheSizeAndRanksOfAMeasurement(t *testing.T) {
	// An all_reduce of 1 GB on 8 ranks moves 1.75 GB, which takes 10 ms at 175 GB/s.
	for name, c := range map[string]struct {
		limit          Limit
		nodes          int
		slowdown, want float64
	}{
		"as stated":        {Limit{AtLeast: 175.25}, 2, 1, 175.25},
		"4 ranks per node": {Limit{AtLeast: 45, PerRank: true}, 2, 0, 180},
		"unknown nodes":    {Limit{AtLeast: 225.1, PerRank: true}, 0, 0, 1801},
		"oversubscribed":   {Limit{AtLeast: 100}, 2, 1.05, 95.2},
		"2 + 8 × 1 ms":     {Limit{AtLeast: 175, Latency: 2000, RankLatency: 1000}, 2, 0, 87.5},
	} {
		c.limit.Unit = "GB/s"
		g := measurement{result: &record.Result{Ranks: 8}, op: schedule.AllReduce, bytes: 1e9, nodes: c.nodes, slowdown: c.slowdown}
		if got := c.limit.at(&g); got.AtLeast != c.want || got.PerRank {
			t.Errorf("%s: %+v, expected %g GB/s", name, got, c.want)
		}
	}
}

func TestLimitPicksItsOwnSizeOnlyInAnAcceptance(t *testing.T) {
	all := []measurement{{result: &record.Result{}, bytes: 1 << 20, gbps: 10}, {result: &record.Result{}, bytes: 2 << 20, gbps: 30}}
	l := Limit{Bytes: 1 << 20, MaxBytes: 2 << 20}
	expectValues(t, "10 30 30", l.pick(all, true)[0].gbps, l.pick(all, false)[0].gbps, l.pick(all[1:], true)[0].gbps)
	l.Mean = true
	expectValues(t, "20 0", l.pick(all, false)[0].gbps, len(l.pick(all[1:], true)))
}

func TestKnownLimitsOfCollectives(t *testing.T) {
	for _, c := range []struct {
		limit          Limit
		slowdown, want float64
	}{
		{Limit{AtLeast: 100}, 1, 100}, {Limit{AtLeast: 100}, 1.5, 66.7}, {Limit{AtLeast: 100, PerRank: true}, 0, 200},
		{Limit{AtLeast: 100, Latency: 15000}, 0, 50}, {Limit{AtLeast: 100, Latency: 1000, RankLatency: 1000}, 0, 75},
	} {
		g := measurement{result: &record.Result{Ranks: 4}, op: schedule.AllReduce, nodes: 2, bytes: 1e9, slowdown: c.slowdown}
		if got := c.limit.at(&g); math.Abs(got.Value()-c.want) > 1e-9 {
			t.Errorf("%+v: %g", c, got.Value())
		}
	}
	l := Limit{Mean: true, Bytes: 1024, MaxBytes: 4096}
	all := []measurement{{bytes: 512, gbps: 99}, {bytes: 1024, gbps: 10}, {bytes: 2048, gbps: 5}, {bytes: 2048, gbps: 20},
		{bytes: 4092, gbps: 60}}
	if mean, complete := meanAt(all, l.sizes()); mean.gbps != 30 || !complete {
		t.Errorf("mean of all sizes: %g, %t", mean.gbps, complete)
	}
	if _, complete := meanAt(all[:4], l.sizes()); complete {
		t.Error("a mean without its largest size")
	}
}

func TestBandwidthOfAGroupIsThatOfItsSlowestRank(t *testing.T) {
	rates := func(ranks, groups int) []float64 {
		return GroupBusbw(&record.Result{Ranks: ranks, Groups: groups, Bytes: 8e9, RankP50: []float64{1, 2, 4, 1}}, schedule.AllGather)
	}
	expectThat(t, "1/2 and 3/4 of 8 GB", "[2 1] [1.5]", rates(2, 2), rates(4, 1))
	expectThat(t, "single ranks, or missing times", "[] []", rates(1, 4), rates(2, 3))
}
