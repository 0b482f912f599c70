package conclusion

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestMergedFindingsCountOnce(t *testing.T) {
	var ports []record.Finding
	for i := range 32 {
		ports = append(ports, record.Finding{ID: "a", Verdict: record.Fail, Subject: fmt.Sprintf("mlx5_%d port 1", i), Got: "INIT"})
	}
	if c := FromFindings(ports, ""); !strings.HasSuffix(c.Nodes, "checks: 1 fail") {
		t.Errorf("got %q", c.Nodes)
	}
}

func TestUnknownOperationIsSpelledOut(t *testing.T) {
	r := recordtest.Imported(func(r *record.Result) { r.Op, r.Bytes = record.UnknownOp, 1<<20 })
	if c := FromResults([]record.Result{r}); !strings.HasPrefix(c.Speed, "1 MiB (operation unknown): ") {
		t.Errorf("got %q", c.Speed)
	}
	r.Bytes, r.Seconds, r.Error = 0, nil, "hung"
	if c := FromResults([]record.Result{r}); !strings.Contains(c.Data, "first a test of unknown operation and size") {
		t.Errorf("got %q", c.Data)
	}
}
