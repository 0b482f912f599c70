package reports_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"busbw/reports"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestProgramsMayChangeTheResultsThatTheyRead(t *testing.T) {
	r := recordtest.TwoNodeRun()[0]
	r.Format, r.Verb, r.Config = record.Format, record.WatchVerb, map[string]string{"NCCL_ALGO": "Ring"}
	r.Verbs = &record.Verbs{Rails: []string{"mlx5_0:1"}}
	line, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	got, warnings, err := reports.Read(bytes.NewReader(bytes.Repeat(append(line, '\n'), 2)), "watch.jsonl")
	if err != nil || len(got) != 2 {
		t.Fatalf("%d results, warnings %q, error %v", len(got), warnings, err)
	}
	got[0].Hosts[0], got[0].Config["NCCL_ALGO"], got[0].Verbs.Rails[0] = "other", "Tree", "mlx5_1:1"
	if other := got[1]; other.Hosts[0] != r.Hosts[0] || other.Config["NCCL_ALGO"] != "Ring" || other.Verbs.Rails[0] != "mlx5_0:1" {
		t.Errorf("the second result changed too: hosts %q, settings %q, rails %q", other.Hosts, other.Config, other.Verbs.Rails)
	}
}

func TestReadFileOpensAStoredRun(t *testing.T) {
	results, warnings, err := reports.ReadFile("../cmd/busbw/testdata/releases/bede2c93/run.jsonl.zst")
	if err != nil || len(warnings) > 0 || len(results) != 6 || reports.Conclude(results).Verdict != record.Pass {
		t.Errorf("%d results, warnings %q, error %v", len(results), warnings, err)
	}
}
