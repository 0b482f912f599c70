package compare

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/record"
)

// counting returns a side with a result for each count of iterations, at sizes that double from bytes.
func counting(label string, as recordEdit, seconds float64, bytes int64, counts ...int) Side {
	s := Side{Label: label}
	for i, n := range counts {
		r := taking(seconds, as, grouped("intra", 1, 1, 8), ofRun(label), ofBytes(bytes<<i))
		if r.Stated != nil {
			r.Stated.Iterations = int64(n)
		} else {
			r.Batch = n
		}
		s.Results = append(s.Results, r)
	}
	return s
}

func TestIterationsAreNamedWhereTheyMatter(t *testing.T) {
	for name, c := range map[string]struct {
		as    recordEdit // of A
		bytes int64
		a, b  []int
		want  string // the next step, if it is about iterations
	}{
		"fewer than a log":    {asLog, 8, []int{20, 20}, []int{5, 5}, "measure B again with -n 20"},
		"fewer than a run":    {asTwin, 8, []int{20, 20}, []int{1, 1}, "measure B again with -n 20"},
		"--time after a log":  {asLog, 8, []int{20, 20}, []int{9000, 8000}, "measure B again with -n 20"},
		"-n after --time":     {asTwin, 8, []int{9000, 8000}, []int{20, 20}, "measure A again with -n 20"},
		"--time, a slow node": {asTwin, 8, []int{9000, 8000}, []int{12, 11}, ""},
		"nearly equal":        {asLog, 8, []int{20, 20}, []int{24, 24}, ""},
		"just too unequal":    {asLog, 8, []int{20, 20}, []int{26, 26}, "measure B again with -n 20"},
		"both many":           {asLog, 8, []int{200, 200}, []int{5000, 5000}, ""},
		"the largest size":    {asLog, 16 << 20, []int{20, 20}, []int{1, 1}, "measure B again with -n 20"},
		"only large sizes":    {asLog, 32 << 20, []int{20, 20}, []int{1, 1}, ""},
		"an unknown count":    {asLog, 8, []int{0, 0}, []int{5, 5}, ""},
	} {
		got := mustCompare(t, []Side{counting("A", c.as, 1, c.bytes, c.a...), counting("B", asTwin, 3, c.bytes, c.b...)}, CompareOptions{})
		next := got.Conclude().Next
		if c.want != "" && next != c.want || c.want == "" && !strings.Contains(next, "busbw check") {
			t.Errorf("%s: the next step is %q, want %q or else the cause of the loss", name, next, c.want)
		}
		if got.differsIn("iterations") != (c.want != "") || len(got.Rows) != 2 {
			t.Errorf("%s: %d rows and the differences %v", name, len(got.Rows), got.Differ)
		}
	}
}

func TestTheNextStepMakesAllMethodsEqual(t *testing.T) {
	waitingThreads := func(r *record.Result) {
		asTwin(r)
		r.Mode, r.EndsOnly, r.Layout = record.Barrier, false, record.Threads
	}
	log, other := counting("A", asLog, 1, 8, 20, 20), counting("B", waitingThreads, 1, 8, 0, 0) // one iteration
	next := mustCompare(t, []Side{log, other}, CompareOptions{}).Conclude().Next
	if !strings.Contains(next, "with -z 0 -n 20") || !strings.Contains(next, "without -g and -t") {
		t.Errorf("the next step is %q, want the timing, the iterations and the layout", next)
	}
	next = mustCompare(t, []Side{log, other, counting("C", asTwin, 3, 8, 20, 20)}, CompareOptions{}).Conclude().Next
	if !strings.Contains(next, "find why C") {
		t.Errorf("the next step is %q, want the cause of the loss that no method explains", next)
	}
}

func TestALogDoesNotShowItsAverage(t *testing.T) {
	for _, average := range record.Averages() {
		run := counting("B", func(r *record.Result) { asTwin(r); r.Average = average }, 1, 8, 20)
		if got := mustCompare(t, []Side{counting("A", asLog, 1, 8, 20), run}, CompareOptions{}); got.differsIn("options") {
			t.Errorf("%s against a log: %v", average, got.Differ)
		}
		got := mustCompare(t, []Side{counting("A", asTwin, 1, 8, 20), run}, CompareOptions{})
		if got.differsIn("options") != (average != record.AverageMean) {
			t.Errorf("%s against a run: %v", average, got.Differ)
		}
	}
}

func TestSplitsDifferInTheNodesOfTheirGroups(t *testing.T) {
	log := func(nodes int) record.Result {
		return taking(1, asLog, grouped("global", 4, 4, 8), logging(stringMap{record.GroupNodes: strconv.Itoa(nodes)}))
	}
	run := func(nodes int) record.Result {
		return taking(3, asTwin, grouped("global", 4, 4, 8), func(r *record.Result) { r.Split = &record.Split{Rule: "MOD 4", Nodes: nodes} })
	}
	for name, c := range map[string]struct {
		a, b record.Result
		want []string
	}{
		"equal":        {log(4), run(4), []string{"version"}},
		"a run":        {log(1), run(4), []string{"nodes per group", "version"}},
		"another log":  {log(1), log(4), []string{"nodes per group"}},
		"unknown span": {taking(1, asLog, grouped("global", 4, 4, 8)), run(4), []string{"options", "version"}},
	} {
		got := mustCompare(t, []Side{{"A", records{c.a}}, {"B", records{c.b}}}, CompareOptions{})
		var names []string
		for _, d := range got.Differ {
			names = append(names, d.What)
		}
		end, differs := got.Conclude(), slices.Contains(c.want, "nodes per group")
		if !slices.Equal(names, c.want) || strings.Contains(end.Note, "groups") != differs || differs && strings.Contains(end.Next, "check") {
			t.Errorf("%s: %v, note %q, next %q; want %v", name, names, end.Note, end.Next, c.want)
		}
	}
}

func TestNothingInCommonNamesTheRanks(t *testing.T) {
	for want, c := range map[string][2]recordEdit{
		"the test has 4 ranks on 1 node in A and 2 ranks on 1 node in B":   {grouped("intra", 1, 1, 4), grouped("global", 1, 1, 2)},
		"the test has 4 ranks on 4 nodes in A and 4 ranks on 2 nodes in B": {grouped("cross", 4, 1, 4), grouped("global", 2, 1, 4)},
		"scope is global in A and intra in B":                              {grouped("global", 2, 1, 4), grouped("intra", 2, 2, 2)},
		"the test has 8 ranks on 4 nodes in A and 4 ranks on 2 nodes in B; scope is global in A and intra in B": {
			grouped("global", 4, 1, 8), grouped("intra", 2, 2, 2)},
	} {
		_, err := compareSides([]Side{{"A", records{taking(1, asLog, c[0])}}, {"B", records{taking(1, asTwin, c[1])}}}, CompareOptions{})
		if !errors.Is(err, ErrNothingInCommon) || err.Error() != "nothing in common: "+want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
