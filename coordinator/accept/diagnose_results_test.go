package accept

import (
	"fmt"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/record"
)

// outlineOfDiagnoses returns the id, node and confidence of each diagnosis, and the numbers of its subject and evidence.
func outlineOfDiagnoses(ds []record.Diagnosis) (out string) {
	for _, d := range ds {
		out += fmt.Sprintln(d.ID, d.Node, d.Sure, statedNumbers(append([]string{d.Subject}, d.Because...)...))
	}
	return out
}

func TestGPUMemoryIsComparedWithTheSameTest(t *testing.T) {
	type result = record.Result
	for rule, c := range map[string]struct {
		both, inGPU func(*result)
		want        string
	}{
		"three times as long": {nil, nil, "gdr a medium [2 200]"},
		"over 30 % longer":    {nil, func(r *result) { r.Seconds = []float64{2.601} }, "gdr a medium [2 30]"},
		"under 30 % longer":   {nil, func(r *result) { r.Seconds = []float64{2.599} }, ""},
		"a collective":        {func(r *result) { r.Scope = record.GlobalScope }, nil, "gdr medium [2 200]"},
		"several nodes":       {func(r *result) { r.Hosts = []string{"a", "b"} }, nil, "gdr medium [2 200]"},
		"without NICs":        {func(r *result) { r.Scope = record.IntraScope }, nil, ""},
		"pairs":               {func(r *result) { r.Scope = record.PairScope }, nil, ""},
		"only host memory":    {nil, func(r *result) { r.Memory = "host" }, ""},
		"only GPU memory":     {func(r *result) { r.Memory = "cuda" }, nil, ""},
		"no time in the host": {func(r *result) { r.Seconds = nil }, nil, ""},
		"another operation":   {nil, func(r *result) { r.Op = "other" }, ""},
		"another scope":       {nil, func(r *result) { r.Scope = record.CrossScope }, ""},
		"another node":        {nil, func(r *result) { r.Hosts = []string{"b"} }, ""},
		"another port":        {nil, func(r *result) { r.Config = map[string]string{record.DeviceName: "y"} }, ""},
		"another size":        {nil, func(r *result) { r.Bytes++ }, ""},
		"other ranks":         {nil, func(r *result) { r.Ranks++ }, ""},
	} {
		host := variantOf(result{Scope: record.DeviceScope, Hosts: []string{"a"}, Memory: "host", Bytes: 2 << 20,
			Seconds: []float64{1, 9, 2}}, c.both)
		disturbed, gpu := host, host
		disturbed.Seconds, gpu.Seconds, gpu.Memory = []float64{6}, []float64{1, 7, 6}, "cuda"
		in := Input{Results: []result{disturbed, host, variantOf(gpu, c.inGPU)}}
		expectThat(t, rule, c.want, outlineOfDiagnoses(in.diagnoseResults()))
	}
}

// rankTimesResult returns an intra test of 1 MiB with four ranks on node a, or on a and b.
func rankTimesResult(seconds ...float64) record.Result {
	nodes := len(seconds) / 4
	return record.Result{Scope: record.IntraScope, Start: "agreed", Ranks: 4, Groups: nodes, Hosts: []string{"a", "b"}[:nodes],
		Bytes: 1 << 20, RankP50: seconds}
}

func TestResultWithoutTimesComparesNoMemory(t *testing.T) {
	_, ok := memoryTestOf(&record.Result{Bytes: 1 << 30})
	expectValues(t, "false", ok)
}

func TestStragglersAmongRanks(t *testing.T) {
	expect := func(rule, want string, results ...record.Result) {
		t.Helper()
		expectThat(t, rule, want, outlineOfDiagnoses((&Input{Results: results}).diagnoseResults()))
	}
	slow := rankTimesResult(0.2, 0.2, 0.5, 0.2)
	expect("1.3 times as long", "slow-rank b low [0 1 1.31]", rankTimesResult(2, 2.58, 2, 2, 2.62, 2, 2, 2))
	expect("two are not a straggler", "", rankTimesResult(1, 9, 9, 1))
	expect("the others have no time", "", rankTimesResult(0, 0, 0, 1))
	expect("a small test does not count", "slow-rank a low [2 1 2.5]", variantOf(slow, func(r *record.Result) { r.Bytes-- }), slow)
	expect("times are missing", "", variantOf(slow, func(r *record.Result) { r.Ranks++ }))
	expect("a node has two groups", "", variantOf(rankTimesResult(1, 1, 1, 2, 1, 1, 1, 1), func(r *record.Result) { r.Hosts = slow.Hosts }))
	expect("the same rank again is more certain", "slow-rank a low [0 1 2] slow-rank a medium [2 1 2.5 1 3] slow-rank b low [2 1 4]",
		rankTimesResult(2, 1, 1, 1), slow, rankTimesResult(1, 1, 3, 1, 1, 1, 4, 1))
}

// The nodes are named 7, 8 and 9.
func TestPairAboveTheLineRate(t *testing.T) {
	for rule, c := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"60 of 50 GB/s":     {nil, "impossible high [9 8 60 50]"},
		"faster ports":      {func(in *Input) { in.Table.LineGBps = 100 }, ""},
		"no profile":        {func(in *Input) { in.Profile = nil }, ""},
		"one without ports": {func(in *Input) { in.Profile.NICs = nil }, ""},
		"or without a rate": {func(in *Input) { in.Profile.NICs.Gbps = 0 }, ""},
		"no pairs":          {func(in *Input) { in.Table = nil }, ""},
		"no RDMA":           {func(in *Input) { in.indexed.pairKind.Link = record.LinkTCP }, ""},
	} {
		table := &pairs.Table{Nodes: []string{"7", "8", "9"}, LineGBps: 25, Bandwidth: []pairs.Sample{{B: 1, Value: 51}, {A: 2, B: 1, Value: 60}}}
		in := variantOf(Input{Profile: &profile.Profile{NICs: &profile.NICs{Gbps: 400}}, Table: table,
			indexed: &index{pairKind: pairs.TestKind{Link: record.LinkVerbs}}}, c.change)
		expectThat(t, rule, c.want, outlineOfDiagnoses(in.diagnoseResults()))
	}
}
