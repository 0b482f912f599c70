package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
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
			Seconds: []float64{got}, Hosts: []string{host}, Source: record.FromTraining})
	}
	sides := []Side{{Label: "test", Results: []record.Result{test}}, job}
	c, err := compareSides(sides, CompareOptions{})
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
	if rows := nodeRows(inputsOf(sides)); len(rows) > 0 {
		t.Errorf("%d rows beside a test with wrong data", len(rows))
	}
}

// The ranks of a node need not be consecutive.
func TestLateNodes(t *testing.T) {
	r := record.Result{Op: "all_reduce", Seconds: make([]float64, minCalls), RankP50: []float64{4, 1, 4, 1},
		RankNodes: []int{0, 1, 0, 1}}
	if got := lateNodes(sampleOf(&r)); len(got) != 1 || got[1] != 0.75 {
		t.Error(got)
	}
	r.Op = "broadcast"
	if lateNodes(sampleOf(&r)) != nil {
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
		c, err := compareSides([]Side{side("ring", "LL"), side("tree", proto)}, CompareOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(c.Warnings, "\n"); !strings.Contains(got, want) || want == "" && strings.Contains(got, "respects") {
			t.Errorf("%s: %q, expected %q", proto, got, want)
		}
	}
}

func asJob(r *record.Result) { r.Source = record.FromTraining }

// The job has 100 B. A test is identified by its time.
func TestKnownNearestTests(t *testing.T) {
	test := func(id float64, bytes int64, edits ...recordEdit) record.Result {
		return taking(id, append(edits, ofBytes(bytes))...)
	}
	for name, c := range map[string]struct {
		tests records
		want  string
	}{
		"by ratio, not by distance": {records{test(1, 60), test(2, 165), test(3, 168)}, "2"},
		"the same operation":        {records{test(1, 100, ofOp("reduce")), test(2, 200)}, "2"},
		"the same scope":            {records{test(1, 100, ofScope("intra")), test(2, 200)}, "2"},
		"a measured test": {records{test(1, 100, asJob), test(1, 100, asUntimed),
			test(1, 100, func(r *record.Result) { r.Error = "x" }), test(2, 200)}, "2"},
		"equal ranks break a tie": {records{test(1, 100, ofRanks(4)), test(2, 100), test(3, 100)}, "2"},
		"but only a tie":          {records{test(1, 101), test(2, 100, ofRanks(4))}, "2"},
		"out of place":            {records{test(1, 200), test(2, 100, asInPlace)}, "1"},
		"or else in place":        {records{test(1, 200, asInPlace), test(2, 100, asInPlace)}, "2"},
	} {
		expectListed(t, name, c.want, nearestTest(sampleOf(new(test(0, 100))), testsOf(inputsOf([]Side{{"a", c.tests}}))).Seconds[0])
	}
}

func TestAJobTakesTheShapeOfItsTests(t *testing.T) {
	lost := taking(9, asJob, ofBytes(8))
	for name, c := range map[string]struct {
		job        records
		want, lost string // run, launch, ranks, bytes and time of each record; the count of cases without a test, and the factor
	}{
		// 1.5 × 20 GB in 3 s are 10 GB/s, as are 1.75 × 40 GB in 7 s.
		"the same busbw":      {records{lost, taking(3, asJob, ofRanks(4), ofBytes(20e9), ofLaunch(5)), lost}, "job 5 8 40000000000 7", "2 4"},
		"one rank: the algbw": {records{taking(3, asJob, ofRanks(1), ofBytes(20e9))}, "job 0 8 40000000000 6", "-"},
		"its own tests stay":  {records{lost, taking(3, ofBytes(64))}, "job 0 8 64 3", "1 4"},
		"nothing in common":   {records{lost}, "job 0 8 8 9", "1 4"},
	} {
		sides, notes := alignJobs(inputsOf([]Side{{"a", records{taking(1, wrongIn(1))}}, {"b", recordtest.Modify(c.job, ofRun("job"))}}))
		var got []any
		for _, r := range sides[1].Samples {
			got = append(got, r.Run, r.Launch, r.Ranks, r.Bytes, r.Seconds[0])
		}
		expectListed(t, name, c.want, got...)
		expectListed(t, name, c.lost+" false", numbersOf(notes...), record.HasWrongData(sliceutil.Map(sides[1].Samples, Sample.record)))
	}
	test := taking(1, ofRanks(1))
	expectListed(t, "a test of one rank, which keeps its own times", "[3] [1]", rescaledTo(sampleOf(new(taking(3))), sampleOf(&test)).Seconds, test.Seconds)
}

// Node b spends 10 s at 35 GB/s and 14 s at 5 GB/s: 420 GB in 24 s.
func TestKnownRowsOfNodes(t *testing.T) {
	late := func(r *record.Result) {
		r.Seconds, r.RankP50, r.RankNodes = steadily(5, 2), []float64{2, 2, 1, 1.2}, []int{0, 0, 1, 1}
	}
	tests := Side{"test", records{taking(1, ofHosts("a")), taking(1.4, ofHosts("b"))}}
	job := Side{"job", records{
		taking(1, asJob, ofHosts("x"), ofBytes(8)), taking(1, asJob, ofHosts("x"), asUntimed), taking(1, asJob, ofHosts("x"), ofRanks(1)),
		taking(1, ofHosts("x"), asTree),
		taking(2, asJob, ofHosts("a", "b"), late), taking(14, asJob, ofHosts("d", "b", "c")),
	}}
	want := []string{"b 17.5 50 true 0.35 0.5", "c 5 60 false 0.0833 0", "d 5 60 false 0.0833 0", "a 35 70 true 0.5 0"}
	rows := nodeRows(inputsOf([]Side{tests, job}))
	if len(rows) != len(want) {
		t.Fatalf("got %+v", rows)
	}
	for i, r := range rows {
		expectListed(t, "late, then slow nodes first", want[i], r.Node, r.Job, r.Tested, r.Own, r.Share, r.Late)
		expectListed(t, "case", "job all_reduce cross 40000000000", r.Side, r.Op, r.Scope, r.Bytes)
	}
	expectListed(t, "cells", "17.50 50.00 35 50", numbersOf(rows[0].texts()[1:]...))
}

// Both nodes together reach 10 GB/s. Their slowest ranks reach 20 and 16 GB/s.
func TestWhichTestsRateANode(t *testing.T) {
	two := func(edits ...recordEdit) record.Result {
		return taking(4, append([]recordEdit{ofScope("intra"), ofRanks(2), ofHosts("a", "b"),
			func(r *record.Result) { r.Groups, r.RankP50 = 2, []float64{1, 2, 2.5, 1} }}, edits...)...)
	}
	for name, c := range map[string]struct {
		tests records
		want  string // a, b, all
	}{
		"side by side":    {records{two()}, "20 16 18"},
		"between nodes":   {records{two(ofScope("cross"))}, "10 10 10"},
		"other groups":    {records{two(ofHosts("a"))}, "10 0 10"},
		"no ranks' times": {records{two(func(r *record.Result) { r.RankP50 = nil })}, "10 10 10"},
		"no names":        {records{two(ofHosts())}, "0 0 10"},
		"unlike tests": {records{
			two(ofHosts("a"), asTree), two(ofHosts("a"), asNCCL), two(ofHosts("a"), ofRanks(4)), two(ofHosts("a"), wrongIn(1)),
			two(ofHosts("a"), ofConfig(stringMap{"X": "1"})), two(func(r *record.Result) { r.Bytes, r.Asked = 30e9, 40e9 }),
			two(ofHosts(), func(r *record.Result) { r.Seconds[0] = 0 }), two(),
		}, "20 16 18"},
	} {
		got := testedByNode(sampleOf(&c.tests[len(c.tests)-1]), samplesOf(c.tests))
		expectListed(t, name, c.want, got["a"], got["b"], got[""])
	}
}

func TestLatenessNeedsTheTimesOfAllRanks(t *testing.T) {
	for _, r := range (records{{}, {RankP50: []float64{1, 4, 4}, RankNodes: []int{0, 1}}}) {
		r.Op, r.Seconds = "all_reduce", steadily(5, 4)
		expectListed(t, "late nodes", "map[]", lateNodes(sampleOf(&r)))
	}
}

func TestTablesHaveFiveNodesOfEachSize(t *testing.T) {
	nodes := func(n int, op string, bytes int64) []NodeRow {
		return slices.Repeat([]NodeRow{{Op: op, Bytes: bytes}}, n)
	}
	c := comparisonOf([]Cell{{}})
	c.Nodes = slices.Concat(nodes(5, "a", 8), nodes(6, "b", 8), nodes(2, "b", 16))
	var got []any
	for _, s := range c.Overview().Sections[1:] {
		got = append(got, len(s.Rows), numbersOf(s.Foot...))
	}
	expectListed(t, "shown and further rows", "5 - 7 1", got...)
}
