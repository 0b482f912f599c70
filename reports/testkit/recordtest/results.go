package recordtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"busbw/reports/record"
)

// Sample returns a plausible all_reduce result with the given times.
func Sample(scope, algorithm string, ranks int, bytes int64, seconds ...float64) record.Result {
	return record.Result{
		Format: record.Format, Revision: record.Revision,
		Time: time.Date(2026, 11, 30, 10, 15, 0, 0, time.UTC), Run: "20261130-101500-3f2a",
		Op: "all_reduce", Algorithm: algorithm, Engine: "native", Scope: scope,
		Link:   map[string]string{"intra": "memory", "cross": "tcp"}[scope],
		Memory: "host", Dtype: "float", Redop: "sum", Ranks: ranks, Nodes: 2, Groups: 1, Bytes: bytes, Count: bytes / 4,
		Mode: "barrier", Aggregate: 1, Seconds: seconds, Warmup: 20, Settled: true, Source: "busbw 0.1.0",
	}
}

// Times returns n times in seconds, up to 10 % above base nanoseconds. They are whole nanoseconds, and thus equal
// on every CPU architecture.
func Times(n int, base int64) []float64 {
	s := make([]float64, n)
	for i := range s {
		s[i] = float64(base+base*(int64(i)*37%101)/1000) / 1e9
	}
	return s
}

// Measured returns a result with n plausible samples and a limit.
func Measured(op, algorithm, scope string, ranks, nodes int, bytes int64, n int) record.Result {
	rng := rand.New(rand.NewPCG(uint64(bytes), uint64(ranks)))
	base := 5e-6 + float64(bytes)/2e9
	r := record.Result{
		Format: record.Format, Revision: record.Revision,
		Time: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Run: "r1", Op: op,
		Algorithm: algorithm, Engine: "native", Scope: scope,
		Link: map[string]string{"intra": "memory", "cross": "tcp", "global": "memory+tcp"}[scope], Memory: "host",
		Dtype: "float", Redop: "sum",
		Ranks: ranks, Nodes: nodes, Groups: 1, Bytes: bytes, Count: bytes / 4, Mode: "barrier", Aggregate: 1, Warmup: 10, Settled: true,
		Skew: new(1e-8), Wrong: new(int64(0)), Limit: &record.Limit{Name: "memory bandwidth", GBps: 3, How: "copy"},
		Config: map[string]string{"NCCL_BUFFSIZE": "4194304"}, Source: "busbw test",
	}
	for range n {
		r.Seconds = append(r.Seconds, base*(1+0.1*rng.ExpFloat64()))
	}
	for range ranks {
		r.RankP50 = append(r.RankP50, base*(0.9+0.1*rng.Float64()))
	}
	for i := range nodes {
		r.Hosts = append(r.Hosts, fmt.Sprintf("gpu%03d", i))
	}
	return r
}

// TwoNodeRun returns all_reduce and broadcast in all scopes, on two nodes with two ranks each.
func TwoNodeRun() (all []record.Result) {
	for _, op := range []string{"all_reduce", "broadcast"} {
		for _, bytes := range []int64{8, 1 << 10, 64 << 10, 1 << 20, 64 << 20} {
			for _, scope := range []string{"intra", "cross", "global"} {
				ranks := map[string]int{"intra": 2, "cross": 2, "global": 4}[scope]
				all = append(all, Measured(op, "ring", scope, ranks, 2, bytes, 200))
			}
		}
	}
	return all
}

// EventfulRun returns a run of two launches with noise, wrong data and errors.
func EventfulRun() []record.Result {
	var all []record.Result
	limits := map[string]*record.Limit{
		"intra": {Name: "memory bandwidth", GBps: 12.3, How: "copy, 2 threads, 0.5 s"},
		"cross": {Name: "loopback stream", GBps: 3.1, How: "duplex, 0.5 s"},
	}
	nsPerMB := map[string]int64{"intra": 250_000, "cross": 830_000, "global": 1_000_000}
	for launch := range 2 {
		for _, bytes := range []int64{8, 64 << 10, 1 << 20, 64 << 20} {
			for _, scope := range []string{"intra", "cross", "global"} {
				for _, algorithm := range []string{"ring", "double_tree"} {
					ranks := map[string]int{"global": 4}[scope]
					ranks = max(ranks, 2)
					r := Sample(scope, algorithm, ranks, bytes, Times(120, 2000+int64(launch)*50+bytes*nsPerMB[scope]/1e6)...)
					r.Launch, r.Groups, r.Limit = launch, 4/ranks, limits[scope]
					r.Hosts = []string{"gpu-a.example.org", "gpu-b.example.org"}
					r.Wrong, r.Skew, r.Predicted = new(int64(0)), new(1e-7), new(2.5e-6)
					r.Config = map[string]string{"NCCL_ALGO": "", "NCCL_BUFFSIZE": "4194304"}
					r.Notes = []string{"NCCL_IB_HCA is set but not applicable on the native engine"}
					if scope == "global" {
						r.Link = "memory+tcp"
					}
					switch {
					case bytes == 8 && scope == "cross":
						r.Settled, r.Skew = false, new(1e-6)
					case bytes == 64<<10 && scope == "cross" && algorithm == "double_tree" && launch == 1:
						r.Wrong = new(int64(3))
						r.Notes = append(r.Notes, "wrong data, first at rank 1 element 7 of 16384")
					case bytes == 64<<20 && scope == "global" && algorithm == "double_tree":
						r.Seconds, r.Wrong, r.Error = nil, nil, "rank 3 step 17: reduce from 2 chunk 5: connection reset by peer"
					case bytes == 1<<20 && scope == "global" && algorithm == "double_tree" && launch == 1:
						r.Seconds, r.Wrong, r.Error = nil, nil, "node gpu-b: needs 300 GiB, 20 GiB are available"
					}
					all = append(all, r)
				}
			}
		}
	}
	return all
}

// PlacementRun returns results with both placements, a root, automatic algorithms and few samples, and one with a
// single rank.
func PlacementRun() []record.Result {
	var all []record.Result
	for _, op := range []string{"all_reduce", "broadcast"} {
		for _, inPlace := range []bool{false, true} {
			for _, bytes := range []int64{1024, 1 << 20, 48} {
				r := Sample("intra", "ring", 2, bytes, Times(3, 5000+bytes)...)
				r.Op, r.InPlace, r.Run, r.Nodes, r.Wrong = op, inPlace, "second", 1, new(int64(0))
				r.Auto = true
				if bytes == 48 {
					r.Asked = 64
				}
				if op == "broadcast" {
					r.Redop, r.Root = "", new(1)
				}
				all = append(all, r)
			}
		}
	}
	alone := Sample("intra", "ring", 1, 4096, Times(8, 300)...)
	alone.Run, alone.Nodes = "third", 1
	return append(all, alone)
}

// TwoEngineRun returns a run on both engines. Within a node, NCCL reaches 480 GB/s with NVLS, and the native ring
// 300.
func TwoEngineRun(scopes ...string) []record.Result {
	var all []record.Result
	for _, bytes := range []int64{1 << 20, 1 << 30} {
		for _, scope := range scopes {
			for _, engine := range []string{"native", "nccl"} {
				busbw := map[string]float64{"nativeintra": 300, "ncclintra": 480, "nativecross": 40, "ncclcross": 48,
					"nativeglobal": 250.5, "ncclglobal": 440.5}[engine+scope]
				r := Sample(scope, "ring", 8, bytes, slices.Repeat([]float64{float64(bytes) * 1.75 / busbw / 1e9}, 20)...)
				r.Engine, r.Memory, r.Skew = engine, "cuda", new(1e-9)
				r.Limit = &record.Limit{Name: "NVLink", GBps: 450, How: "18 links"}
				if scope == "cross" {
					r.Limit = &record.Limit{Name: "NIC line rate", GBps: 50, How: "400 Gb/s port"}
				}
				if engine == "nccl" {
					r.Algorithm, r.Effective = "nccl",
						map[string]string{"nccl algorithm": map[string]string{"intra": "NVLS", "cross": "Ring",
							"global": "NVLSTree"}[scope]}
				}
				all = append(all, r)
			}
		}
	}
	return all
}

// IntraRun returns an intra run of four nodes with two ranks each. The node with index slow takes factor times as
// long.
func IntraRun(slow int, factor float64) []record.Result {
	var all []record.Result
	for _, bytes := range []int64{1 << 20, 16 << 20, 64 << 20} {
		t := float64(bytes) / 100e9
		r := Sample("intra", "ring", 2, bytes, t, t, t, t, t, t)
		r.Nodes, r.Groups, r.Hosts, r.Wrong = 4, 4, []string{"gpu1", "gpu2", "gpu3", "gpu4"}, new(int64(0))
		for g := range 4 {
			mine := t * (1 + 0.01*float64(g))
			if g == slow {
				mine *= factor
			}
			r.RankP50 = append(r.RankP50, mine, mine)
		}
		all = append(all, r)
	}
	return all
}

// LinkTests returns link tests between neighbors in a ring of four nodes. The pairs of the node named slow are
// slow.
func LinkTests(slow string) []record.Result {
	var all []record.Result
	hosts := []string{"gpu1", "gpu2", "gpu3", "gpu4"}
	for i, a := range hosts {
		b := hosts[(i+1)%len(hosts)]
		t := 1e-5
		if a == slow || b == slow {
			t = 3e-5
		}
		r := Sample("cross", "rc", 2, 250_000, t, t, t, t, t, t)
		r.Op, r.Verb, r.Hosts, r.Config = "write_bw", "link", []string{a, b}, map[string]string{"pair": a + b}
		r.Limit = &record.Limit{Name: "NIC line rate", GBps: 25, How: "200 Gb/s"}
		all = append(all, r)
	}
	return all
}

// Imported returns a row of nccl-tests, which has only a mean, after edit was applied to it.
func Imported(edit func(*record.Result)) record.Result {
	r := record.Result{Format: record.Format, Revision: record.Revision,
		Run: "log#1", Op: "all_reduce", Engine: "nccl", Memory: "cuda",
		Dtype: "float", Redop: "sum", Ranks: 8, Groups: 1, Bytes: 1 << 20, Count: 1 << 18,
		Mode: "pipelined", Aggregate: 1, Seconds: []float64{1e-3}, Wrong: new(int64(0)), Source: "imported: nccl-tests",
		Stated: &record.Stated{Time: record.StatedMean, Busbw: new(1.84)}}
	edit(&r)
	return r
}

// Modify returns results after change was applied to each.
func Modify(results []record.Result, change func(r *record.Result)) []record.Result {
	for i := range results {
		change(&results[i])
	}
	return results
}

// InScope returns the results that have one of the scopes.
func InScope(results []record.Result, scopes ...string) []record.Result {
	return slices.DeleteFunc(results, func(r record.Result) bool { return !slices.Contains(scopes, r.Scope) })
}

// Findings has one finding of each verdict.
var Findings = []record.Finding{
	{ID: "a", Verdict: record.Pass, Node: "n1", Subject: "x"},
	{ID: "b", Verdict: record.Fail, Node: "n1", Subject: "mlx5_0 port 1", Got: "DOWN\x1b[2J <&>", Want: "ACTIVE",
		Evidence: []record.Evidence{{From: "/sys/x", Value: "1: DOWN"}}, Remedy: "look at the cable"},
	{ID: "c", Verdict: record.Unknown, Node: "n2", Subject: "y", Got: "not told"},
	{ID: "d", Verdict: record.NA, Node: "n2", Subject: "z"},
	{ID: "e", Verdict: record.Warn, Node: "n2", Subject: "w", Got: "odd"},
}
