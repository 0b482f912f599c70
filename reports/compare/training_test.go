package compare

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"busbw/reports/fmtutil"
	"busbw/reports/record"
)

// Of 300 nodes, n7 was as slow in its test as in the job, n200 is slow in the job only, and n299 was not tested.
func TestJobByNode(t *testing.T) {
	test := record.Result{Op: "all_reduce", Scope: record.IntraScope, Ranks: 2, Groups: 299, Bytes: 1e9, Seconds: []float64{0.04}}
	job := Side{Label: "job"}
	for n := range 300 {
		host, tested, got := fmt.Sprint("n", n), 0.01, 0.0125
		switch n {
		case 7:
			tested, got = 0.04, 0.04
		case 200:
			got = 0.025
		case 299:
			got = 0.02
		}
		if n < 299 {
			test.Hosts, test.RankP50 = append(test.Hosts, host), append(test.RankP50, tested, tested)
		}
		job.Results = append(job.Results, record.Result{Op: test.Op, Scope: record.IntraScope, Ranks: 2, Bytes: 1e9, Launch: n,
			Seconds: []float64{got}, Hosts: []string{host}, Source: FromTraining})
	}
	sides := []Side{{Label: "test", Results: []record.Result{test}}, job}
	c, err := Compare(sides, CompareOptions{})
	if err != nil || len(c.Nodes) != 300 {
		t.Fatalf("%+v, %v", c, err)
	}
	for i, want := range map[int]NodeRow{0: {Node: "n200", Share: 0.4, Own: true}, 1: {Node: "n299", Share: 0.5},
		299: {Node: "n7", Share: 1, Own: true}} {
		if got := c.Nodes[i]; got.Node != want.Node || got.Own != want.Own || math.Abs(got.Share-want.Share) > 1e-9 {
			t.Errorf("row %d: %+v, expected %+v", i, got, want)
		}
	}
	for _, format := range []string{fmtutil.TableFormat, fmtutil.MarkdownFormat} {
		var b strings.Builder
		err := c.Render(&b, format)
		if s := b.String(); err != nil || !strings.Contains(s, "n200") || !strings.Contains(s, "295 more rows") ||
			strings.Count(s, "\n") > 50 {
			t.Errorf("%v\n%s", err, s)
		}
	}
	sides[0].Results[0].Wrong = new(int64(1))
	if rows := nodeRows(sides); len(rows) > 0 {
		t.Errorf("%d rows beside a test with wrong data", len(rows))
	}
}

// The ranks of a node need not be consecutive.
func TestLateNodes(t *testing.T) {
	r := record.Result{Op: "all_reduce", Seconds: make([]float64, minCalls), RankP50: []float64{4, 1, 4, 1},
		RankNodes: []int{0, 1, 0, 1}}
	if got := lateNodes(&r); len(got) != 1 || got[1] != 0.75 {
		t.Error(got)
	}
	r.Op = "broadcast"
	if lateNodes(&r) != nil {
		t.Error("a broadcast tells who is late")
	}
}

func TestAlgorithmIsOneDifference(t *testing.T) {
	side := func(algo, proto string) Side {
		return Side{Label: algo,
			Results: []record.Result{{Run: algo, Op: "all_reduce", Algorithm: algo, Ranks: 2, Bytes: 8, Seconds: []float64{1},
				Config: map[string]string{"NCCL_ALGO": algo, "NCCL_PROTO": proto}}}}
	}
	for proto, want := range map[string]string{"LL": "", "Simple": "2 respects (algorithm, NCCL_PROTO)"} {
		c, err := Compare([]Side{side("ring", "LL"), side("tree", proto)}, CompareOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(c.Warnings, "\n"); !strings.Contains(got, want) || want == "" && strings.Contains(got, "respects") {
			t.Errorf("%s: %q, expected %q", proto, got, want)
		}
	}
}
