package conclusion

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestWrongDataBetweenNodesLeadsToLL128(t *testing.T) {
	wrong := func(engine string, nodes int, setting, protocol string) record.Result {
		return record.Result{Op: "all_reduce", Scope: record.GlobalScope, Engine: engine, Nodes: nodes, Ranks: 8, Wrong: new(int64(1)),
			Config: map[string]string{"NCCL_PROTO": setting}, Effective: map[string]string{record.NCCLProtocol: protocol}}
	}
	const nccl, withoutLL128, selftest, scopes = record.NCCLEngine, "NCCL_PROTO=^LL128", "busbw selftest", "--scope intra"
	type results = []record.Result
	for name, c := range map[string]struct {
		results results
		want    string
	}{
		"by default":           {results{wrong(nccl, 2, "", "")}, withoutLL128},
		"it is allowed":        {results{wrong(nccl, 2, "^LL", "")}, withoutLL128},
		"it is listed":         {results{wrong(nccl, 2, "Simple,ll128", "")}, withoutLL128},
		"off for another test": {results{wrong(nccl, 2, "allgather:^LL128", "")}, withoutLL128},
		"it ran":               {results{wrong(nccl, 2, "", "LL128/Simple")}, withoutLL128},
		"after that step":      {results{wrong(nccl, 2, "^LL128", "")}, scopes},
		"others are listed":    {results{wrong(nccl, 2, "LL,Simple", "")}, scopes},
		"off for this test":    {results{wrong(nccl, 2, "LL128;allreduce:Simple", "")}, scopes},
		"another one ran":      {results{wrong(nccl, 2, "", "LL128"), wrong(nccl, 2, "", "Simple")}, scopes},
		"also without NCCL":    {results{wrong(nccl, 2, "", ""), wrong(record.NativeEngine, 2, "", "")}, scopes},
		"also within a node":   {results{wrong(nccl, 2, "", ""), wrong(nccl, 1, "", "")}, selftest},
	} {
		kind, text := StepAfterWrongData(c.results)
		if !strings.Contains(text, c.want) || (kind == StepWithoutLL128) != (c.want == withoutLL128) {
			t.Errorf("%s: step %d, %q", name, kind, text)
		}
	}
}
