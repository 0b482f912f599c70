package drift

import (
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
)

// watchOf judges 40 rounds of two nodes over RDMA in GPU memory. change applies from a round on.
func watchOf(from int, change func(*record.Result)) *Report {
	l := NewLog()
	for round := range 40 {
		r := record.Result{Time: time.Unix(int64(round), 0), Run: "first", Verb: record.WatchVerb, Scope: record.PairScope, Nodes: 2,
			Link: record.LinkVerbs, Memory: "cuda", Hosts: []string{"a", "b"}, Pairs: []record.Pair{{B: 1}}, Root: new(0), Bytes: 1 << 20,
			RankP50: []float64{1e-3, 1e-3}}
		if round >= from {
			change(&r)
		}
		l.Begin(r.Time)
		l.Add("", r)
	}
	return l.Judge()
}

func TestOnlyALostPathIsAFallback(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*record.Result)
		fails  bool
		gap    string
	}{
		"nothing":      {func(*record.Result) {}, false, ""},
		"TCP":          {func(r *record.Result) { r.Link = record.LinkTCP }, true, ""},
		"TCP, later":   {func(r *record.Result) { r.Link, r.Run = record.LinkTCP, "later" }, true, ""},
		"TCP, as told": {func(r *record.Result) { r.Link, r.Config = record.LinkTCP, map[string]string{"NCCL_IB_DISABLE": "1"} }, false, ""},
		"TCP, for a new node": {func(r *record.Result) {
			r.Link, r.Hosts, r.Gaps = record.LinkTCP, []string{"a", "c"}, record.Gaps{record.GapRDMA: ""}
		}, false, "RDMA ports"},
		"host memory":        {func(r *record.Result) { r.Memory = record.MemoryHost }, true, ""},
		"host memory, later": {func(r *record.Result) { r.Memory, r.Run = record.MemoryHost, "later" }, false, "GPU memory since"},
		"no GPUDirect, later": {func(r *record.Result) {
			r.Memory, r.Run, r.Gaps = record.MemoryHost, "later", record.Gaps{record.GapGPUDirect: ""}
		}, true, "GPUDirect"},
	} {
		r := watchOf(20, c.change)
		gaps := strings.Join(r.Unjudged, "; ")
		if r.Found() != c.fails || r.FellBack != c.fails || !strings.Contains(gaps, c.gap) || (gaps == "") != (c.gap == "") {
			t.Errorf("%s: %q, not judged %q", name, r.Lines(), gaps)
		}
	}
}

func TestEachNodeNeedsItsRounds(t *testing.T) {
	otherKind := func(r *record.Result) { r.Op = "write_bw" }
	if !watchOf(40-minRounds, otherKind).HasEnoughRounds() || watchOf(41-minRounds, otherKind).HasEnoughRounds() {
		t.Errorf("a new kind of test must need %d rounds", minRounds)
	}
	for from, want := range map[int]string{14: "b (fewer than", 15: "b (not tested", 24: "b (not tested", 25: "", 26: "c (fewer than"} {
		r := watchOf(from, func(r *record.Result) { r.Hosts = []string{"a", "c"} })
		gaps := strings.Join(r.Unjudged, "; ")
		if !strings.HasPrefix(gaps, want) || (gaps == "") != (want == "") || strings.Contains(r.NoChangeText(), "2 of 3") != (want != "") {
			t.Errorf("c replaces b in round %d: %s; not judged %q", from, r.NoChangeText(), gaps)
		}
	}
	for nodes, want := range map[int]int{2: 15, 3: 23, 32: 15, 33: 16, 64: 30} {
		if got := RoundsNeeded(nodes, 16); got != want {
			t.Errorf("%d nodes need %d rounds, expected %d", nodes, got, want)
		}
	}
}

func TestOnlySharedCPUsExcuseASlowdown(t *testing.T) {
	for name, c := range map[string]struct {
		link, memory string
		until        int64 // the round from which the workers are on several machines
		want         bool
	}{
		"TCP in host memory":      {record.LinkTCP, record.MemoryHost, 1000, false},
		"GPU memory":              {record.LinkTCP, "cuda", 1000, true},
		"RDMA":                    {record.LinkVerbs, record.MemoryHost, 1000, true},
		"only in the first round": {record.LinkTCP, record.MemoryHost, 1, true},
	} {
		r := watchOf(0, func(r *record.Result) {
			r.Link, r.Memory, r.OneMachine = c.link, c.memory, r.Time.Unix() < c.until
			if r.Time.Unix() >= 30 {
				r.RankP50 = []float64{2e-3, 2e-3}
			}
		})
		if r.Found() != c.want || len(r.Findings) == 0 {
			t.Errorf("%s: found: %t; %q", name, r.Found(), r.Lines())
		}
	}
}
