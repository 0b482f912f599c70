package imports

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/testkit/recordtest"
)

// ownRun returns a run of --as all_reduce_perf with two sizes, after change.
func ownRun(change func(*record.Result)) (run []record.Result) {
	for i := range 4 {
		r := recordtest.Sample(record.GlobalScope, record.NCCLEngine, 4, 1<<(20+i/2), 100e-6)
		r.Engine, r.Memory, r.Layout, r.InPlace, r.Planned = record.NCCLEngine, "cuda", record.Processes, i%2 == 1, 4
		r.Mode, r.Average, r.EndsOnly, r.Batch = record.Pipelined, record.AverageMean, true, 20
		r.Nodes, r.Groups, r.Hosts = 2, 1, []string{"a", "b"}
		change(&r)
		run = append(run, r)
	}
	return run
}

// savedForms returns a run as --format nccl and as -J write it.
func savedForms(t *testing.T, run []record.Result, o render.NCCLTestsOptions) (table, report string) {
	t.Helper()
	var text, json bytes.Buffer
	if err := render.WriteNCCLTests(&text, run, o); err != nil {
		t.Fatal(err)
	}
	if err := render.NCCLTests(run, o)[0].WriteJSON(&json, []string{"busbw"}); err != nil {
		t.Fatal(err)
	}
	return text.String(), json.String()
}

func TestOwnTableKeepsItsLayout(t *testing.T) {
	for _, c := range []struct {
		layout, want            string
		nodes, perNode, threads int
	}{
		{record.Processes, record.Processes, 2, 8, 1},
		{record.Threads, record.Threads, 1, 2, 2},
		{record.Threads, record.Threads, 3, 8, 8},
	} {
		run := ownRun(func(r *record.Result) {
			r.Layout, r.Nodes, r.Ranks, r.Hosts = c.layout, c.nodes, c.nodes*c.perNode, []string{"a", "b", "c"}[:c.nodes]
		})
		table, report := savedForms(t, run, render.NCCLTestsOptions{})
		for _, text := range []string{table, report} {
			_, got := importText(t, text)
			if r := got[0]; r.Layout != c.want || r.Ranks != c.nodes*c.perNode || r.Nodes != c.nodes || r.Stated.Threads != int64(c.threads) {
				t.Errorf("%+v: %d ranks on %d nodes in %q, -t %d", c, r.Ranks, r.Nodes, r.Layout, r.Stated.Threads)
			}
			if again, _ := savedForms(t, got, render.NCCLTestsOptions{}); !strings.Contains(again, fmt.Sprintf("nThread %d nGpus 1 ", c.threads)) {
				t.Errorf("%+v: the import is written as\n%s", c, again)
			}
		}
	}
}

// Up to 0.12 the banner had one thread, although all ranks of a node were threads.
func TestOldOwnTableHasNoLayout(t *testing.T) {
	table, _ := savedForms(t, ownRun(func(*record.Result) {}), render.NCCLTestsOptions{})
	if _, got := importText(t, strings.Replace(table, "; layout: processes", "", 1)); got[0].Layout != "" {
		t.Errorf("layout %q", got[0].Layout)
	}
}

// Other parsers do not know the line that names busbw, so the lines of nccl-tests must state the timing.
func TestOwnTableStatesItsTiming(t *testing.T) {
	for _, c := range []struct {
		mode             string
		endsOnly, events bool
	}{
		{record.Pipelined, true, false},
		{record.Pipelined, false, true},
		{record.BarrierTimed, false, false},
		{record.Blocking, false, false},
		{record.Barrier, false, false},
	} {
		table, _ := savedForms(t, ownRun(func(r *record.Result) { r.Mode, r.EndsOnly = c.mode, c.endsOnly }), render.NCCLTestsOptions{})
		_, got := importText(t, strings.Replace(table, ": engine ", " ", 1))
		if got[0].Mode != c.mode || strings.Contains(table, "\n# Per-Iteration Report: ") != c.events {
			t.Errorf("%+v: mode %s from\n%s", c, got[0].Mode, table)
		}
		again, _ := savedForms(t, got, render.NCCLTestsOptions{})
		if _, got = importText(t, again); got[0].Stated.TimedEach != c.events {
			t.Errorf("%+v: the import is written as\n%s", c, again)
		}
	}
}

func TestOwnTableOfAnInterruptedRunIsCut(t *testing.T) {
	for planned, isCut := range map[int]bool{0: false, 4: false, 5: true} {
		table, report := savedForms(t, ownRun(func(r *record.Result) { r.Planned = planned }), render.NCCLTestsOptions{})
		if strings.Contains(table, "Collective test concluded") == isCut {
			t.Errorf("4 of %d results:\n%s", planned, table)
		}
		for _, text := range []string{table, report} {
			if _, got := importText(t, text); len(got) != 4 || got[0].Stated.Cut != isCut || got[0].Stated.Crash != "" {
				t.Errorf("4 of %d results: %d imported, %+v", planned, len(got), got[0].Stated)
			}
		}
	}
	wrong := ownRun(func(r *record.Result) { r.Planned, r.Wrong = 5, new(int64(2)) })
	table, report := savedForms(t, wrong, render.NCCLTestsOptions{})
	if !strings.Contains(table, "# Out of bounds values : 8 FAILED\n") || !strings.Contains(report, `{"count":8,"okay":"false"}`) {
		t.Errorf("the interrupt hides wrong data:\n%s\n%s", table, report)
	}
}
