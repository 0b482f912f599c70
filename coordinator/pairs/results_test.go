package pairs

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// Only the last launch counts, and a test with wrong data is left out.
func TestFromResults(t *testing.T) {
	one, wrong := 1, int64(3)
	result := func(launch int, hosts []string, bytes int64, root *int, seconds float64) record.Result {
		return record.Result{Run: "r", Launch: launch, Scope: record.PairScope, Hosts: hosts, Bytes: bytes,
			Root: root, Pairs: []record.Pair{{A: 0, B: 1, Rail: 2}}, RankP50: []float64{seconds / 2, seconds}}
	}
	bad := result(1, []string{"a", "c"}, 1<<20, nil, 1)
	bad.Wrong = &wrong
	table, notes, err := FromResults([]record.Result{
		{Scope: "global"}, result(0, []string{"a", "b", "c"}, 1<<20, nil, 1),
		result(1, []string{"a", "c"}, 8, nil, 5e-6), result(1, []string{"a", "c"}, 1<<30, nil, 0.5),
		result(1, []string{"a", "c"}, 1<<30, &one, 0.25), bad,
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(table.Nodes) != 2 || table.Rails != 3 || len(table.Latency) != 1 || len(table.Bandwidth) != 2 || len(notes) != 1 {
		t.Fatalf("%+v, %q", table, notes)
	}
	back := table.Bandwidth[1]
	if back.A != 1 || back.B != 0 || back.Direction != OneWay || back.Rail != 2 || !back.Alone || back.Value < 4.29 || back.Value > 4.3 {
		t.Errorf("%+v; expected 4.29 GB/s from the second node to the first", back)
	}
	if _, _, err := FromResults([]record.Result{{Scope: "global"}}); !errors.Is(err, ErrNoPairs) {
		t.Errorf("no pairs: %v", err)
	}
}

func streamResult(op, memory string, bytes int64, seconds float64) record.Result {
	return record.Result{Run: "r", Scope: record.PairScope, Hosts: []string{"a", "b"}, Op: op, Link: record.LinkVerbs, Memory: memory,
		Bytes: bytes, Root: new(0), Pairs: []record.Pair{{A: 0, B: 1}}, RankP50: []float64{seconds, seconds}}
}

// Tests in host memory do not hide that a pair is slow or has failed in GPU memory.
func TestFromResultsKeepsMemoriesApart(t *testing.T) {
	failed := streamResult("write_bw", "cuda", 1e9, 0)
	failed.RankP50, failed.Error, failed.PortFaults = nil, "no GPUDirect", []record.PortFault{{Node: 1, Error: "bad address"}}
	results := []record.Result{
		streamResult("write_lat", "host", 8, 2e-6), streamResult("write_bw", "cuda", 1e9, 0.1), failed, failed,
		streamResult("write_bw", "host", 1e9, 0.02),
	}
	table, notes, err := FromResults(results)
	if err != nil || len(table.Latency) != 1 || len(table.Bandwidth) != 3 || len(notes) != 1 {
		t.Fatalf("%+v, %q, %v", table, notes, err)
	}
	if table.Bandwidth[0].Value != 10 || table.Bandwidth[1].Value != FailedGBps {
		t.Errorf("%+v; expected 10 GB/s and two failed tests", table.Bandwidth)
	}
	if kind := KindOf(results); kind.Memory != "cuda" || !kind.Streamed {
		t.Errorf("%+v", kind)
	}
	if host := InHostMemory(results); len(host) != 1 || host[0].Value != 50 {
		t.Errorf("in host memory: %+v", host)
	}
	if faults := GPUFaults(results); len(faults) != 1 || faults[0].Node != 1 {
		t.Errorf("faults: %+v", faults)
	}
}

// Of a history, only the tests of the latest kind count, and a port that has just failed in GPU memory is among them.
func TestFromResultsOfHistoryWithTwoKinds(t *testing.T) {
	failed := streamResult("write_bw", "cuda", 1e9, 0)
	failed.RankP50, failed.Error, failed.PortFaults = nil, "no GPUDirect", []record.PortFault{{Node: 1, Error: "bad address"}}
	history := []record.Result{streamResult("broadcast", "host", 1e9, 0.02), streamResult("write_bw", "cuda", 1e9, 0.1), failed}
	for i := range history {
		history[i].Verb, history[i].Launch = record.WatchVerb, i
	}
	table, _, err := FromResults(history)
	if err != nil || len(table.Bandwidth) != 2 || table.Bandwidth[0].Value != 10 || table.Bandwidth[1].Value != FailedGBps {
		t.Errorf("%+v, %v; expected 10 GB/s and a failed test", table, err)
	}
}

type resultEdit = func(*record.Result)

// gpuPairResult returns a test from node a to node b in GPU memory, after the edits.
func gpuPairResult(gbps float64, edits ...resultEdit) record.Result {
	r := streamResult("write_bw", "cuda", 1e9, 1/gbps)
	for _, edit := range edits {
		edit(&r)
	}
	return r
}

// sampleNotation returns samples in the notation of tableOf.
func sampleNotation(samples []Sample) (words []string) {
	for _, s := range samples {
		alone := strings.Repeat("!", stats.Bit(s.Alone))
		words = append(words, fmt.Sprintf("%d%c%d/%d=%.6g%s", s.A, ">-"[s.Direction], s.B, s.Rail, s.Value, alone))
	}
	return words
}

func tableFromResults(t *testing.T, results ...record.Result) *Table {
	t.Helper()
	table, _, err := FromResults(results)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestSamplesOfAPairTest(t *testing.T) {
	samples := func(root *int, bytes int64, seconds ...float64) []string {
		pairs := []record.Pair{{A: 0, B: 3, Rail: 1}, {A: 4, B: 5, Rail: 64}, {A: 2, B: 1, Rail: 63}}
		return sampleNotation(samplesOf(record.Result{Root: root, Bytes: bytes, Pairs: pairs[:len(seconds)/2], RankP50: seconds}))
	}
	expectByRule(t, "the slower rank counts", "[0-3/1=4 2-1/63=2]", samples(nil, 8e9, 2, 1, 9, 9, 3, 4))
	expectByRule(t, "the first node sends", "[0>3/1=4 2>1/63=2]", samples(new(0), 8e9, 1, 2, 9, 9, 4, 3))
	expectByRule(t, "the second sends, alone", "[3>0/1=4!]", samples(new(1), 8e9, 1, 2))
	expectByRule(t, "a pair without a time", "[2-1/63=2]", samples(nil, 8e9, 0, 0, 9, 9, 3, 4))
	expectByRule(t, "latency up to 4 KiB", "[0-3/1=1e-06!] [0-3/1=4.097!]", samples(nil, 4096, 1e-6, 0), samples(nil, 4097, 1e-6, 0))
}

// The second of three tests is edited. The values are the tests with a bandwidth, the latencies, and the number of notes.
func TestResultsThatEnterATable(t *testing.T) {
	for rule, c := range map[string]struct {
		edit resultEdit
		want string
	}{
		"validated":         {func(r *record.Result) { r.Wrong = new(int64(0)) }, "[1 2 3] [] 0"},
		"wrong data":        {func(r *record.Result) { r.Wrong = new(int64(1)) }, "[1 3] [] 1"},
		"refused":           {func(r *record.Result) { r.Error, r.Link = "refused", "" }, "[1 3] [] 1"},
		"a missing time":    {func(r *record.Result) { r.RankP50 = r.RankP50[:1] }, "[1 3] [] 0"},
		"another memory":    {func(r *record.Result) { r.Memory, r.Bytes = "host", 4097 }, "[1 3] [] 0"},
		"another engine":    {func(r *record.Result) { r.Engine = "nccl" }, "[1 3] [] 0"},
		"another link":      {func(r *record.Result) { r.Link = "tcp" }, "[1 3] [] 0"},
		"another operation": {func(r *record.Result) { r.Op = "broadcast" }, "[1 3] [] 0"},
		"latency":           {func(r *record.Result) { r.Memory, r.Bytes = "host", 4096 }, "[1 3] [0>1/0=0.05!] 0"},
		"above 4 KiB":       {func(r *record.Result) { r.Bytes = 4097 }, "[1 2 3] [] 0"},
		"another run":       {func(r *record.Result) { r.Run = "other" }, "[1 2] [] 0"},
		"another launch":    {func(r *record.Result) { r.Launch = 1 }, "[1 2] [] 0"},
		"another scope":     {func(r *record.Result) { r.Scope = "global" }, "[1 2] [] 0"},
		"no pairs":          {func(r *record.Result) { r.Pairs = nil }, "[1 2] [] 0"},
	} {
		table, notes, err := FromResults([]record.Result{gpuPairResult(10), gpuPairResult(20, c.edit), gpuPairResult(30)})
		if err != nil {
			t.Fatalf("%s: %v", rule, err)
		}
		var tests []int
		for _, s := range table.Bandwidth {
			tests = append(tests, s.Test)
		}
		expectByRule(t, rule, c.want, tests, sampleNotation(table.Latency), len(notes))
	}
	for rule, edit := range map[string]resultEdit{
		"another cluster":    func(r *record.Result) { r.Hosts = []string{"a", "b", "c"} },
		"a node with itself": func(r *record.Result) { r.Pairs[0].B = 0 },
	} {
		_, _, err := FromResults([]record.Result{gpuPairResult(10), gpuPairResult(20, edit)})
		expectByRule(t, rule+" is an error", "true", err != nil)
	}
}

func TestWhatResultsSayAboutTheirNodes(t *testing.T) {
	rate := func(gbps float64, edits ...resultEdit) record.Result {
		r := gpuPairResult(10, edits...)
		r.Limit = &record.Limit{Name: record.LineRateLimit, GBps: gbps}
		return r
	}
	line := func(results ...record.Result) []any {
		table := tableFromResults(t, results...)
		return []any{table.LineGBps, table.OneMachine}
	}
	local, tcp := func(r *record.Result) { r.OneMachine = true }, func(r *record.Result) { r.Link = "tcp" }
	expectByRule(t, "the lowest line rate", "25 false", line(rate(50), rate(25), rate(100))...)
	expectByRule(t, "not that of both ways", "0 false", line(rate(50, func(r *record.Result) { r.Root = nil }))...)
	expectByRule(t, "no other limit", "0 false", line(gpuPairResult(10, func(r *record.Result) { r.Limit = &record.Limit{GBps: 9} }))...)
	expectByRule(t, "TCP between machines", "50 false", line(rate(50, tcp))...)
	expectByRule(t, "one machine", "0 true", line(rate(50, local, tcp))...)
	expectByRule(t, "one machine through its NICs", "50 false", line(rate(50, local))...)

	ports := func(names ...string) []any {
		table := tableFromResults(t, gpuPairResult(10, func(r *record.Result) {
			r.Verbs = &record.Verbs{Rails: names, Substitutes: []record.Substitute{{Node: 1, Port: "z"}}}
		}))
		return []any{table.Rails, table.ports, table.substitutes}
	}
	expectByRule(t, "as many ports on each node", "1 [p q r s] [{1 0 z}]", ports("p", "q", "r", "s")...)
	expectByRule(t, "otherwise they are unknown", "1 [] []", ports("p", "q", "r")...)
	twins := gpuPairResult(10, func(r *record.Result) { r.Hosts = strings.Split("abbca", "") })
	expectByRule(t, "equal names", "[a#0 b#1 b#2 c a#4] [a b b c a]", tableFromResults(t, twins).Nodes, twins.Hosts)
}

func TestPairsThatWereRepeatedInHostMemory(t *testing.T) {
	host := func(r *record.Result) { r.Memory = "host" }
	results := []record.Result{
		gpuPairResult(1, host, func(r *record.Result) { r.Op, r.Bytes = "write_lat", 4096 }),
		gpuPairResult(2, host, func(r *record.Result) { r.Error, r.Link = "refused", "" }),
		gpuPairResult(3, func(r *record.Result) { r.Engine, r.Bytes = "native", 4097 }),
		gpuPairResult(4, host),
		gpuPairResult(5, host, func(r *record.Result) { r.Wrong = new(int64(1)) }),
		gpuPairResult(6, host, func(r *record.Result) { r.RankP50 = nil }),
		gpuPairResult(7, func(r *record.Result) { r.Memory = "rocm" }),
		gpuPairResult(8, host, func(r *record.Result) { r.Pairs, r.RankP50 = slices.Repeat(r.Pairs, 2), slices.Repeat(r.RankP50, 2) }),
	}
	expectByRule(t, "the first bandwidth sets the kind", "{true verbs cuda native false}", KindOf(results))
	expectByRule(t, "valid repeats", "[0>1/0=4! 0>1/0=8 0>1/0=8]", sampleNotation(InHostMemory(results)))
	expectByRule(t, "rounds in host memory are not repeats", "[]", InHostMemory(results[3:]))
}

func TestEachPortHasItsFirstGPUFault(t *testing.T) {
	var results []record.Result
	for i := range 10 {
		r := gpuPairResult(10)
		r.Error = fmt.Sprint("e", i)
		r.PortFaults = []record.PortFault{{Node: i % 2, Rail: i / 8, Error: r.Error}}
		results = append(results, r)
	}
	_, notes, err := FromResults(results)
	expectValues(t, "[{0 0 e0} {1 0 e1} {0 1 e8} {1 1 e9}] 8 <nil>", GPUFaults(results), len(notes), err)
}

// Nodes are numbered from the newest test back.
func TestHistoryKeepsTheNewestThreeTests(t *testing.T) {
	history := func(verb string, results ...record.Result) []record.Result {
		for i := range results {
			results[i].Verb, results[i].Run, results[i].Launch = verb, fmt.Sprint(i), i
		}
		return append(results, record.Result{Scope: record.PairScope}, record.Result{Scope: "global", Pairs: []record.Pair{{B: 1}}})
	}
	const newest = "0>1/0=2! 0>1/0=3! 0>1/0=4!]"
	swap, back := func(r *record.Result) { slices.Reverse(r.Hosts) }, func(r *record.Result) { r.Root = new(1) }
	rail := func(r *record.Result) { r.Pairs[0].Rail = 1 }
	round := func(r *record.Result) {
		r.Hosts, r.Pairs = strings.Split("fedcba", ""), []record.Pair{{A: 5, B: 4}, {A: 3, B: 2}, {A: 1, B: 0}}
		r.RankP50, r.Verbs = []float64{1, 1, 0.1, 0.2, 0.125, 0.05}, &record.Verbs{Rails: r.Hosts}
	}
	for rule, c := range map[string]struct {
		edits []resultEdit // of the fourth newest test
		want  string
	}{
		"the same path":          {nil, ""},
		"the same, seen from b":  {[]resultEdit{swap, back}, ""},
		"the other direction":    {[]resultEdit{back}, "1>0/0=1! "},
		"the other, seen from b": {[]resultEdit{swap}, "1>0/0=1! "},
		"another rail":           {[]resultEdit{rail}, "0>1/1=1! "},
		"a round of more nodes":  {[]resultEdit{round}, "2>3/0=5 4>5/0=8 "},
	} {
		for _, verb := range []string{record.WatchVerb, record.RunVerb} {
			table := tableFromResults(t, history(verb, gpuPairResult(9, rail, back), gpuPairResult(1, c.edits...),
				gpuPairResult(2), gpuPairResult(3), gpuPairResult(4))...)
			expectByRule(t, rule, "[a b] [] [1>0/1=9! "+c.want+newest, table.Nodes[:2], table.ports, sampleNotation(table.Bandwidth))
		}
	}
	for rule, edit := range map[string]resultEdit{
		"an error":       func(r *record.Result) { r.Error = "lost" },
		"no times":       func(r *record.Result) { r.RankP50 = nil },
		"both ways":      func(r *record.Result) { r.Root = nil },
		"another scope":  func(r *record.Result) { r.Scope = "global" },
		"another memory": func(r *record.Result) { r.Memory = "host" },
	} {
		results := history(record.WatchVerb, gpuPairResult(2), gpuPairResult(3), gpuPairResult(9, edit), gpuPairResult(4))
		expectByRule(t, rule+" takes no place", "["+newest, sampleNotation(tableFromResults(t, results...).Bandwidth))
	}
	expectByRule(t, "a single test", "[a b c d e f]", tableFromResults(t, history(record.WatchVerb, gpuPairResult(1, round))...).Nodes)
	expectByRule(t, "other commands have no history", "[0>1/0=2!]",
		sampleNotation(tableFromResults(t, history("pairs", gpuPairResult(1), gpuPairResult(2))...).Bandwidth))
	fault := gpuPairResult(1, swap, func(r *record.Result) { r.Error, r.PortFaults = "e", []record.PortFault{{Error: "e"}} })
	expectByRule(t, "a fault follows its node, in a copy", "[{1 0 e}] [{0 0 e}]",
		GPUFaults(history(record.WatchVerb, fault, gpuPairResult(2))), fault.PortFaults)
}
