package parse

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// Two-node runs form pairs, by their hosts or by their file names.
func TestFromRuns(t *testing.T) {
	var rs []record.Result
	for i := range 6 {
		for j := range i {
			bus := 370.0
			if i == 4 || j == 4 {
				bus = 200
			}
			r := record.Result{Run: fmt.Sprintf("logs/all_reduce_gpu%d_gpu%d.log#1", j, i),
				Op: "all_reduce", Scope: "global", Ranks: 16, Bytes: 1 << 30, Stated: &record.Stated{Busbw: &bus}}
			if j > 0 {
				r.Hosts = []string{fmt.Sprint("gpu", j), fmt.Sprint("gpu", i)}
			}
			rs = append(rs, r)
		}
	}
	rs = append(rs, record.Result{Run: "one", Op: "all_reduce", Hosts: []string{"gpu1"}},
		record.Result{Run: "x", Op: "all_reduce", Hosts: []string{"gpu1", "gpu9"}, Error: "no row"})
	runs := FromRuns(rs)
	if len(runs.Tables) != 1 || len(runs.Tables[0].Bandwidth) != 16 || len(runs.Failed) != 1 {
		t.Fatalf("%+v", runs)
	}
	// the only run of gpu9 failed
	if r, err := pairs.Judge(runs.Tables[0], pairs.Limits{}); err != nil ||
		strings.Join(subjects(r), "; ") != "node gpu4; undecided gpu9" {
		t.Errorf("%q, %v", subjects(r), err)
	}
}

// Failed runs count against the node that they have in common.
func TestFailedRunsCount(t *testing.T) {
	var rs []record.Result
	for i := range 6 {
		for j := range i {
			bus := 370.0
			r := record.Result{Run: fmt.Sprintf("logs/gpu%d_gpu%d.log", j, i), Op: "all_reduce",
				Ranks: 16, Bytes: 1 << 30, Stated: &record.Stated{Busbw: &bus}}
			if i == 4 || j == 4 {
				r = record.Result{Run: r.Run, Error: "no result in its log"}
			}
			rs = append(rs, r)
		}
	}
	runs := FromRuns(rs)
	if len(runs.Tables) != 1 || len(runs.Failed) != 5 {
		t.Fatalf("%+v", runs)
	}
	if r, err := pairs.Judge(runs.Tables[0], pairs.Limits{}); err != nil || strings.Join(subjects(r), "; ") != "node gpu4" {
		t.Errorf("%q, %v; expected node gpu4", subjects(r), err)
	}
}

// Good early rows do not clear a node whose runs fail later.
func TestRunsThatEndBadly(t *testing.T) {
	const failed = "fail 6 48 [node n4] []"
	for end, want := range map[string]string{"wrong": failed, "killed": failed, "": "unknown 6 48 [] [n4]",
		"shorter": "pass 6 48 [] []"} {
		var rs []record.Result
		var cuts []TruncatedRun
		for a := range 6 {
			for b := range a {
				r := record.Result{Run: fmt.Sprintf("n%d_n%d.log", b, a), Bytes: 1 << 20, Stated: &record.Stated{Busbw: new(48.0)}}
				rs = append(rs, r)
				switch r.Bytes *= 2; {
				case a != 4 && b != 4:
					rs, cuts = append(rs, r), append(cuts, TruncatedRun{Run: r.Run}) // only the summary is missing
				case end == "wrong":
					r.Wrong = new(int64(12))
					rs = append(rs, r)
				case end != "shorter":
					cuts = append(cuts, TruncatedRun{r.Run, end})
				}
			}
		}
		if got := outcome(t, FromRuns(rs, cuts...).Tables[0]); got != want {
			t.Errorf("%q: %s; expected %s", end, got, want)
		}
	}
}

func TestRunsOfSeveralRanks(t *testing.T) {
	var rs []record.Result
	for _, ranks := range []int{2, 16} {
		rs = append(rs, record.Result{Run: fmt.Sprint(ranks), Hosts: []string{"n1", "n2"}, Ranks: ranks,
			Bytes: 1 << 20, Stated: &record.Stated{Busbw: new(48.0)}})
	}
	rs = append(rs, record.Result{Run: "x", Hosts: []string{"n1", "n3"}, Ranks: 2, Error: "killed"})
	if got := FromRuns(rs).Tables; len(got) != 2 {
		t.Errorf("%d tables; expected one for each number of ranks", len(got))
	} else if got[0].FailedRuns != nil || len(got[1].FailedRuns) != 1 {
		t.Errorf("the failed run is not under %q", got[1].Title)
	}
}
