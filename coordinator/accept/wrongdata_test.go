package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/findingid"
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
