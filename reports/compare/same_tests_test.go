package compare

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

// asLog makes a record what nccl-tests prints with its defaults.
func asLog(r *record.Result) {
	r.Source, r.Stated = record.ImportedSource+"nccl-tests", &record.Stated{Threads: 1, GPUsPerThread: 1}
	r.Engine, r.Algorithm, r.Link, r.Mode, r.Layout = record.NCCLEngine, "", "", record.Pipelined, record.Processes
	r.Config = stringMap{record.ImportedGPU: "H100", loggedTestsVersion: "2.19.6"}
}

// asTwin makes a record what busbw run --as measures.
func asTwin(r *record.Result) {
	r.Engine, r.Algorithm, r.Link, r.Mode, r.Layout = record.NCCLEngine, record.NCCLEngine, record.LinkNCCL, record.Pipelined, record.Processes
	r.Average, r.EndsOnly, r.Config, r.Effective = record.AverageMean, true, nil, stringMap{record.GPUModel: "H100"}
}

func grouped(scope string, nodes, groups, ranks int) recordEdit {
	return func(r *record.Result) { r.Scope, r.Nodes, r.Groups, r.Ranks = scope, nodes, groups, ranks }
}

func TestALogMatchesTheRunThatReproducesIt(t *testing.T) {
	for _, op := range schedule.Ops() {
		for scope, shape := range map[string]struct{ nodes, ranks int }{"intra": {1, 8}, "cross": {4, 4}, "global": {2, 16}} {
			log := taking(1, asLog, ofOp(op.String()), grouped(scope, shape.nodes, 1, shape.ranks), ofBytes(768))
			run := taking(2, asTwin, ofOp(op.String()), grouped(record.GlobalScope, shape.nodes, 1, shape.ranks), ofBytes(768))
			run.Asked = 1000
			if !op.Reduces() {
				run.Redop = ""
			}
			if !op.Reduces() && op != schedule.SendRecv {
				log.Redop = ""
			}
			for _, sides := range [][]Side{{{"log", records{log}}, {"run", records{run}}}, {{"run", records{run}}, {"log", records{log}}}} {
				got, err := compareSides(sides, CompareOptions{})
				if err != nil || len(got.Rows) != 1 || got.Rows[0].Cells[1].Change == nil {
					t.Fatalf("%s, %s: %v", op, scope, err)
				}
				if len(got.Differ) != 1 || got.Differ[0].What != "version" || len(got.methodTexts()) > 0 {
					t.Errorf("%s, %s: differences %v %v; want only the program", op, scope, got.Differ, got.methodTexts())
				}
			}
		}
	}
}

// Each scope of the run has its own time, so a row shows which it has, and whether it has only that one.
func TestALogMatchesOnlyTheScopeWithItsGroups(t *testing.T) {
	ofTwoNodes := records{
		taking(1, asTwin, grouped("intra", 2, 2, 2)), taking(2, asTwin, grouped("cross", 2, 2, 2)), taking(3, asTwin, grouped("global", 2, 1, 4)),
	}
	ofOneNode := records{taking(1, asTwin, grouped("intra", 1, 1, 8)), taking(3, asTwin, grouped("global", 1, 1, 8))}
	series := records{taking(1, asTwin, grouped("global", 1, 1, 8)), taking(3, asTwin, grouped("global", 2, 1, 16))}
	logs := records{taking(9, asLog, grouped("intra", 1, 1, 8)), taking(9, asLog, grouped("global", 2, 1, 16))}
	split := func(nodes int) record.Result {
		return taking(9, asLog, grouped("global", 2, 2, 2), logging(stringMap{record.GroupNodes: strconv.Itoa(nodes)}))
	}
	for name, c := range map[string]struct {
		other, run records
		want       string // the scope and the run's time in each row
	}{
		"all ranks":       {records{taking(9, asLog, grouped("global", 2, 1, 4))}, ofTwoNodes, "[global 3]"},
		"two splits":      {records{split(1), split(2)}, ofTwoNodes, "[cross 2 intra 1]"},
		"one node":        {records{taking(9, asLog, grouped("intra", 1, 1, 8))}, ofOneNode, "[intra 1]"},
		"no devices":      {records{taking(9, asLog, grouped("", 0, 1, 4))}, ofTwoNodes, "[global 3]"},
		"another run":     {records{taking(9, asTwin, grouped("global", 1, 1, 8))}, ofOneNode, "[global 3]"},
		"a series of two": {logs, series, "[global 3 intra 1]"},
	} {
		var got []any
		for _, r := range mustCompare(t, []Side{{"other", c.other}, {"run", c.run}}, CompareOptions{}).Rows {
			got = append(got, r.Scope, *r.Cells[1].Seconds)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: %v, want %s", name, got, c.want)
		}
	}
}

func TestEmptyRowsAreNotComparedWithData(t *testing.T) {
	empty := taking(1, asTwin, ofBytes(0))
	empty.Asked = 64
	sides := []Side{{"old", records{taking(9, asTwin, ofBytes(64)), taking(2, asTwin)}}, {"new", records{empty, taking(2, asTwin)}}}
	if rows := mustCompare(t, sides, CompareOptions{}).Rows; len(rows) != 1 || rows[0].Bytes == 64 {
		t.Errorf("%d rows, the first of %d B; want only the large one", len(rows), rows[0].Bytes)
	}
}

func TestTheConclusionNamesTheFlagsForEqualMethods(t *testing.T) {
	waiting := func(r *record.Result) { asTwin(r); r.Mode, r.Average, r.EndsOnly = record.Barrier, "", false }
	withEvents := func(r *record.Result) { asTwin(r); r.EndsOnly = false }
	inThreads := func(r *record.Result) { asTwin(r); r.Layout = record.Threads }
	inGraph := func(r *record.Result) { asLog(r); r.GraphLaunches = 4 }
	logOfThreads := func(r *record.Result) { asLog(r); r.Layout, r.Stated.Threads = record.Threads, 8 }
	oneThread := func(r *record.Result) { asLog(r); r.Layout, r.Stated.GPUsPerThread = record.SharedThreads, 8 }
	logOfEach := func(r *record.Result) { asLog(r); r.Stated.TimedEach = true }
	oldImport := func(r *record.Result) { asLog(r); r.Layout, r.Stated = "", &record.Stated{} }
	for name, c := range map[string]struct {
		a, b recordEdit
		want string // the side to measure again, and the flags
	}{
		"equal":                {waiting, waiting, ""},
		"from -z 3 to -z 0":    {waiting, asTwin, "B with -z 3, without -a"},
		"a log after a run":    {waiting, asLog, "A with -z 0 -a 1"},
		"a baseline of 0.12":   {withEvents, asTwin, "B with -I 1"},
		"events against a log": {asLog, withEvents, "B without -I and -J"},
		"-I 1 on both":         {logOfEach, withEvents, ""},
		"a log with -I 1":      {logOfEach, asTwin, "B with -I 1"},
		"a graph":              {inGraph, asTwin, "B with -G 4"},
		"threads":              {logOfThreads, asTwin, "B with -t 8 -g 1"},
		"processes":            {asLog, inThreads, "B without -g and -t"},
		"-g 8 against busbw":   {oneThread, inThreads, "A with -t 8 -g 1"},
		"-g 8 against a log":   {oneThread, logOfThreads, "A with -t 8 -g 1"},
		"an unknown layout":    {oldImport, oneThread, ""},
	} {
		var sides []Side
		for i, edit := range []recordEdit{c.a, c.b} {
			s := Side{Label: "AB"[i : i+1]}
			for launch := range 6 {
				s.Results = append(s.Results, taking(1, edit, grouped("intra", 1, 1, 8), ofRun(s.Label), ofLaunch(launch)))
			}
			sides = append(sides, s)
		}
		got := mustCompare(t, sides, CompareOptions{})
		end, step := ApplyGate(got, 0.05).Conclusion, ""
		for _, change := range slices.Concat(got.methods...) {
			step += strings.NewReplacer("measure ", "", " again", "").Replace(change.step)
			if !strings.Contains(end.Note, change.step) {
				t.Errorf("%s: the note %q lacks the step", name, end.Note)
			}
		}
		if step != c.want || end.Failed() || (end.Verdict == record.Pass) != (c.want == "") {
			t.Errorf("%s: %q and %s, want %q, and a pass only without a step", name, step, end.Verdict, c.want)
		}
	}
}

func TestABaselineDoesNotPoolTwoTimings(t *testing.T) {
	old := taking(9, asTwin, ofRun("0.12"), func(r *record.Result) { r.EndsOnly = false })
	got := mustCompare(t, []Side{{"baseline", records{old, taking(6, asTwin)}}, {"today", records{taking(6, asTwin)}}}, CompareOptions{})
	if len(got.Rows) != 1 || *got.Rows[0].Cells[1].Change != 0 {
		t.Errorf("%d rows, a change of %g; want one without a change", len(got.Rows), *got.Rows[0].Cells[1].Change)
	}
}
