package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Wrong data is busbw's own error if most nodes have it and NCCL has none. It fails a minority, and no node passes.
func TestWrongDataIsBlamed(t *testing.T) {
	hosts := []string{"a", "b", "c", "d"}
	result := func(engine, scope string, wrong ...int) record.Result {
		r := record.Result{Engine: engine, Scope: scope, Op: "all_reduce", Nodes: len(hosts), Hosts: hosts,
			Wrong: new(int64(len(wrong))), WrongNodes: wrong}
		if scope == record.BlockScope {
			r.Blocks = [][]int{{0, 1}, {2, 3}}
		}
		return r
	}
	const native, nccl = record.NativeEngine, record.NCCLEngine
	intra := func(engine string, wrong ...int) record.Result { return result(engine, record.IntraScope, wrong...) }
	global := result(native, record.GlobalScope, 0, 1, 2, 3)
	for name, c := range map[string]struct {
		results []record.Result
		load    string // for each GPU of a node, whether its load is right (r) or wrong (w)
		failed  string
		own     bool
	}{
		"one node":                  {results: []record.Result{intra(native, 2), global}, failed: "c"},
		"one node on NCCL":          {results: []record.Result{intra(nccl, 1)}, failed: "b"},
		"half":                      {results: []record.Result{intra(native, 0, 3)}, failed: "a d"},
		"most":                      {results: []record.Result{intra(native, 0, 1, 3), intra(nccl)}, own: true},
		"most, also on NCCL":        {results: []record.Result{intra(native, 0, 1, 3), intra(nccl, 0, 1, 3)}},
		"only over all nodes":       {results: []record.Result{intra(native), global}, own: true},
		"one block spoils the rest": {results: []record.Result{global, result(native, record.BlockScope, 0, 1)}},
		"all blocks":                {results: []record.Result{global, result(native, record.BlockScope, 0, 1, 2, 3)}, own: true},
		"the load on half":          {load: "ww ww rr rr", failed: "a b"},
		"the load on most":          {load: "ww ww wr rr", own: true},
	} {
		in := Input{Nodes: hosts, Results: c.results, Stages: []Stage{{Name: "checks", Ran: true}}}
		for _, host := range hosts {
			in.Findings = append(in.Findings, record.Finding{ID: findingid.Memlock, Node: host, Verdict: record.Pass})
		}
		var load BurnLog
		for node, gpus := range strings.Fields(c.load) {
			for gpu, state := range gpus {
				load.Add(BurnReading{Node: hosts[node], Device: fmt.Sprint("GPU ", gpu), Wrong: strings.Count(string(state), "w")})
			}
		}
		in.Findings = append(in.Findings, load.Findings()...)
		r := Judge(in)
		own := strings.Contains(r.Conclusion.Next+r.Conclusion.Note, "--engine nccl")
		if c.failed != "" && !strings.HasPrefix(r.Conclusion.Behind, c.failed[:1]) {
			t.Errorf("%s: the conclusion does not begin with the culprit: %+v", name, r.Conclusion)
		}
		passed := len(r.Passing()) > 0 && (c.load == "" || c.own)
		if failed := strings.Join(r.Quarantined(), " "); failed != c.failed || own != c.own || passed || r.Verdict != record.Fail {
			t.Errorf("%s: %s, failed %q, passed %q, %+v", name, r.Verdict, failed, r.Passing(), r.Conclusion)
		}
	}
}

func TestFindingsOfWrongData(t *testing.T) {
	of := func(scope string, nodes ...int) []string {
		r := record.Result{Scope: scope, Hosts: strings.Fields("a b c d"), Wrong: new(int64(17)), WrongNodes: nodes}
		found := wrongDataFindings(&r, "test")
		expectValues(t, "[17] data data", statedNumbers(found[0].Got), found[0].ID, found[len(found)-1].ID)
		expectThat(t, "culprits are to be excluded", fmt.Sprint(len(found) > 1), strings.Contains(found[0].Remedy, "--exclude"))
		return valuesOf(found)
	}
	expectValues(t, "[:fail b:fail d:fail] [:fail] [:fail]", of(record.IntraScope, 1, 3), of(record.IntraScope, 0, 1, 3),
		of(record.GlobalScope, 1))
}

func TestSmallestGroupsDecideOnOwnWrongData(t *testing.T) {
	wrong := func(groupNodes, nodes int) record.Result {
		return record.Result{Nodes: 6, Blocks: [][]int{make([]int, groupNodes)}, Wrong: new(int64(1)), WrongNodes: make([]int, nodes)}
	}
	of := func(results ...record.Result) []float64 {
		return statedNumbers((&Input{Nodes: make([]string, 6), Stages: []Stage{}, Results: results}).ownWrongData())
	}
	expectThat(t, "more than half", "[] [] [4 6]", of(), of(wrong(2, 3)), of(wrong(2, 4)))
	expectThat(t, "the smallest groups", "[4 6]", of(wrong(3, 6), wrong(2, 4), wrong(3, 5)))
	expectThat(t, "the most nodes among those", "[5 6]", of(wrong(2, 2), wrong(2, 5), wrong(2, 4)))
	expectThat(t, "only in an acceptance", "", (&Input{onlyPairs: true, Results: []record.Result{wrong(2, 4)}}).ownWrongData())
	expectThat(t, "nodes of a group", "2 3 6", groupNodes(&record.Result{Nodes: 6, Pairs: []record.Pair{{}}}),
		groupNodes(new(wrong(3, 1))), groupNodes(&record.Result{Nodes: 6}))
}

func TestLoadIsDoubtedIfMostGPUsAreWrong(t *testing.T) {
	for _, c := range []struct {
		wrong, right int
		want         string // the numbers of the doubt and of the findings that are left, and the last of these
	}{
		{1, 0, "[] 2 a gpu-xid"}, {2, 2, "[] 5 a gpu-xid"}, {2, 1, "[2 3] 2 data"}, {5, 4, "[5 9] 2 data"},
	} {
		f := failureAt("a", findingid.GPUCorruption)
		given := slices.Concat(slices.Repeat([]record.Finding{f}, c.wrong), slices.Repeat([]record.Finding{judgedAs(record.Pass, f)}, c.right),
			[]record.Finding{failureAt("a", findingid.GPUXid)})
		in := Input{Findings: given}
		doubt := in.doubtOwnLoad()
		last := in.Findings[len(in.Findings)-1]
		expectValues(t, c.want+" fail gpu-corruption", statedNumbers(doubt), len(in.Findings), last.Node, last.ID, last.Verdict, given[0].ID)
	}
}
