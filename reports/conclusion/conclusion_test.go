package conclusion

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// Empty fields have no line, and untrusted text cannot add one.
func TestConclusionWrite(t *testing.T) {
	c := Conclusion{Data: "4 passed, 0 failed", Behind: "node\n\x1b[31mn1", Next: "busbw pairs"}
	var b bytes.Buffer
	if err := c.Write(&b); err != nil {
		t.Fatal(err)
	}
	if want := "\nvalidation  4 passed, 0 failed\nfindings    node ?[31mn1\nnext        busbw pairs\n"; b.String() != want {
		t.Errorf("got %q, want %q", b.String(), want)
	}
}

func TestFromResults(t *testing.T) {
	const selftest = "busbw selftest --ssh HOSTS  # " + SelftestTell
	wrong := recordtest.Sample("cross", "tree", 2, 4<<20, recordtest.Times(20, 2e6)...)
	wrong.Wrong = new(int64(7))
	others := wrong
	others.Source = "imported: nccl-tests"
	right := func(r record.Result) record.Result { r.Wrong = new(int64(0)); return r }
	intra, cross := right(recordtest.Sample("intra", "ring", 2, 4<<20, recordtest.Times(20, 1e6)...)), right(recordtest.Sample("cross", "ring", 2, 4<<20, recordtest.Times(20, 2e6)...))
	cross.Limit = &record.Limit{Name: "loopback stream", GBps: 2.5, How: "measured"}
	small := right(recordtest.Sample("cross", "ring", 2, 8, recordtest.Times(20, 1e4)...))
	alone := right(recordtest.Sample("intra", "ring", 1, 16<<20, recordtest.Times(20, 1e4)...)) // a single rank has no bandwidth
	for _, c := range []struct {
		name    string
		results []record.Result
		verdict record.Verdict
		rows    []string
	}{
		{"nothing", nil, record.Unknown, []string{"nothing was measured"}},
		{"right", []record.Result{small, intra, cross}, record.Pass, []string{"3 passed, 0 failed",
			"all_reduce 4 MiB: intra 4.00 GB/s, cross 2.00/rank, intra/cross 2.00",
			"loopback stream, 2.50 GB/s: cross reaches 80 %"}},
		{"small only", []record.Result{small}, record.Pass, []string{"1 passed, 0 failed", "all_reduce 8 B: cross 10.48 µs"}},
		{"interrupted before the last scope", []record.Result{small, right(recordtest.Sample("global", "ring", 4, 8, recordtest.Times(20, 1e4)...)), alone, intra, cross},
			record.Pass, []string{"5 passed, 0 failed",
				"all_reduce 4 MiB: intra 4.00 GB/s, cross 2.00/rank, intra/cross 2.00",
				"loopback stream, 2.50 GB/s: cross reaches 80 %"}},
		{"wrong", []record.Result{intra, wrong}, record.Fail, []string{"FAIL: wrong data",
			"FAILED: wrong data in 1 of 2 results, first in all_reduce 4 MiB cross tree",
			"all_reduce 4 MiB: intra 4.00 GB/s", selftest}},
		{"wrong in another tool's log", []record.Result{others}, record.Fail, []string{"FAIL: wrong data",
			"FAILED: wrong data in 1 of 1 result, first in all_reduce 4 MiB cross tree",
			selftest}},
	} {
		got := FromResults(c.results)
		var rows []string
		for _, r := range got.Rows() {
			rows = append(rows, r[1])
		}
		if got.Verdict != c.verdict || !slices.Equal(rows, c.rows) {
			t.Errorf("%s: %s %q, want %s %q", c.name, got.Verdict, rows, c.verdict, c.rows)
		}
	}
}

// The conclusion names the threshold, its source and the shortfall.
func TestCheckMinimum(t *testing.T) {
	all := recordtest.IntraRun(-1, 1)
	for least, want := range map[float64]string{
		90:  "; meets --min 90.00 GB/s",
		125: "MISSED --min 125.0 GB/s: all_reduce intra reaches 100.0 GB/s, 20 % less",
	} {
		c := FromResults(all)
		if missed := c.CheckMinimum(all, least, "--min"); missed != (least > 100) || !strings.Contains(c.Speed, want) {
			t.Errorf("--min %g: %v, %q", least, missed, c.Speed)
		}
	}
}

// The sentence agrees with its verdict, and a node with only unknown findings is not called ready.
func TestFromFindings(t *testing.T) {
	for findings, want := range map[string]string{
		"":                                  "UNKNOWN: nothing could be checked",
		"=pass":                             "PASS: ready for tests; checks: 1 pass",
		"=fail":                             "FAIL: not ready for service; checks: 1 fail",
		"=pass =unknown":                    "UNKNOWN: nothing failed, but some checks could not be made;",
		"a=pass b=pass":                     "PASS: 2 of 2 nodes are ready for tests;",
		"=warn":                             "WARN: there are warnings, and no check passed;",
		"a=warn b=unknown":                  "WARN: there are warnings, and no check passed;",
		"a=pass b=warn":                     "WARN: 1 of 2 nodes are ready for tests, with warnings,",
		"a=pass b=pass b=warn":              "WARN: 2 of 2 nodes are ready for tests, with warnings;",
		"a=pass b=pass =fail":               "FAIL: a check across the 2 nodes failed;",
		"a=pass a=warn b=unknown":           "WARN: 1 of 2 nodes are ready for tests, with warnings, 1 node could not be checked;",
		"a=pass a=unknown b=unknown c=fail": "FAIL: 1 of 3 nodes failed a check (c), 1 node could not be checked;",
	} {
		var fs []record.Finding
		for _, f := range strings.Fields(findings) {
			node, verdict, _ := strings.Cut(f, "=")
			fs = append(fs, record.Finding{Node: node, Verdict: record.Verdict(verdict)})
		}
		if got := FromFindings(fs, "").Nodes; !strings.HasPrefix(got, want) {
			t.Errorf("%q: got %q, want %q", findings, got, want)
		}
	}
}

func TestValidationCountsUncheckedResults(t *testing.T) {
	results := recordtest.IntraRun(-1, 1)
	results[0].Wrong = nil
	if got, want := FromResults(results).Data, "2 passed, 0 failed, 1 not checked"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSpeedHasEveryOperationAndStaging(t *testing.T) {
	allReduce := recordtest.HGXH100(2).Result(record.CrossScope, record.NativeEngine, 1<<30)
	broadcast := allReduce
	broadcast.Op, broadcast.Staged = "broadcast", new(0.37)
	c := FromResults([]record.Result{broadcast, allReduce})
	want := "all_reduce 1 GiB: cross 48.00 GB/s per GPU; broadcast 1 GiB: cross 48.00 GB/s per GPU (37 % staged through host memory)"
	if c.Speed != want || !strings.HasSuffix(c.Limit, ": all_reduce cross reaches 97 %") {
		t.Errorf("got %+v, want the speed %q", c, want)
	}
}

func TestEachOperationHasOneSpeedLine(t *testing.T) {
	t.Setenv("COLUMNS", "100")
	ops := []string{"all_reduce", "broadcast", "reduce", "all_gather", "reduce_scatter", "alltoall", "gather", "scatter", "sendrecv"}
	var results []record.Result
	for _, op := range ops {
		results = append(results, recordtest.Modify(recordtest.HGXH100(2).Run(record.NativeEngine), func(r *record.Result) { r.Op = op })...)
	}
	var out strings.Builder
	c := FromResults(results)
	err := c.Write(&out)
	_, speed, _ := strings.Cut(out.String(), "\n"+SpeedLabel)
	for i, line := range strings.Split(speed, "\n")[:len(ops)] {
		if err != nil || strings.Fields(line)[0] != ops[i] || !strings.Contains(line, "intra/cross") {
			t.Fatalf("%v; line %d is not all of %s:\n%s", err, i, ops[i], &out)
		}
	}
}

// Each GPU has its own PCIe link, also if there is only one group.
func TestPCIeLimitIsPerRank(t *testing.T) {
	r := recordtest.HGXH100(1).Result(record.IntraScope, record.NativeEngine, 1<<30)
	r.Limit.Name = "PCIe"
	if got, want := FromResults([]record.Result{r}).Limit, "PCIe, 450.0 GB/s per rank: intra reaches 80 %"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMissedMinimumNeverPrintsEqualNumbers(t *testing.T) {
	results := recordtest.IntraRun(-1, 1)
	c := FromResults(results)
	if !c.CheckMinimum(results, 100.01, "--min") || !strings.Contains(c.Speed, "100.01 GB/s: all_reduce intra reaches 100.00 GB/s") {
		t.Errorf("got %q", c.Speed)
	}
}

// The first step ends at a semicolon outside parentheses.
func TestFirstStep(t *testing.T) {
	for remedy, want := range map[string]string{
		"reset the GPU; then the node":                       "reset the GPU",
		"see its links (nvlink -s; -q, Fabric), reset; stop": "see its links (nvlink -s; -q, Fabric), reset",
		"wait": "wait",
	} {
		if got := firstStep(remedy); got != want {
			t.Errorf("%q: %q, want %q", remedy, got, want)
		}
	}
}

func TestEachFieldHasItsRow(t *testing.T) {
	c := Conclusion{Nodes: "1", Status: "2", Data: "3", Speed: "4", Limit: "5", Behind: "6", Change: "7", Note: "8", Next: "9", Title: "10"}
	want := [][2]string{{ResultLabel, "1"}, {StatusLabel, "2"}, {ValidationLabel, "3"}, {SpeedLabel, "4"}, {CeilingLabel, "5"},
		{FindingsLabel, "6"}, {ChangeLabel, "7"}, {NoteLabel, "8"}, {NextLabel, "9"}}
	if got := c.Rows(); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestAFailureGetsItsReason(t *testing.T) {
	for _, c := range []Conclusion{{Verdict: record.Fail}, {Verdict: record.Pass, Nodes: "2"}} {
		c.Fail("1")
		if c.Verdict != record.Fail || numbersIn(c.Nodes) != "1" {
			t.Errorf("%+v", c)
		}
	}
}

func TestTheLimitOfSeveralLogsIsThatOfTheSlowestAllReduce(t *testing.T) {
	logged := func(run, op string, seconds float64) record.Result {
		r := recordtest.Sample(record.GlobalScope, "", 16, 1e9, seconds)
		r.Source, r.Run, r.Op, r.Nodes, r.Groups, r.Seconds = "imported: nccl-tests", run, op, 2, 1, []float64{seconds}
		r.Limit = &record.Limit{Name: record.LineRateLimit, GBps: 750, Rate: 400}
		return r
	}
	sendrecv := logged("c", "sendrecv", 0.05)
	runs := []record.Result{logged("a", "all_reduce", 0.005), logged("b", "all_reduce", 0.00625), sendrecv}
	for first := range runs {
		if got := FromResults(slices.Concat(runs[first:], runs[:first])).Limit; !strings.Contains(got, "all_reduce global (b) reaches 75 %") {
			t.Errorf("from run %d: %q", first, got)
		}
	}
	if got := FromResults([]record.Result{sendrecv}).Limit; !strings.Contains(got, "only one rank per node") {
		t.Errorf("sendrecv alone: %q", got)
	}
}
