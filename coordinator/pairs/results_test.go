package pairs

import (
	"errors"
	"testing"

	"busbw/reports/record"
)

// Only the last launch counts, and a test with wrong data is left out.
func TestFromResults(t *testing.T) {
	one, wrong := 1, int64(3)
	result := func(launch int, hosts []string, bytes int64, root *int, seconds float64) record.Result {
		return record.Result{Run: "r", Launch: launch, Scope: Scope, Hosts: hosts, Bytes: bytes,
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
	return record.Result{Run: "r", Scope: Scope, Hosts: []string{"a", "b"}, Op: op, Link: record.LinkVerbs, Memory: memory,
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
