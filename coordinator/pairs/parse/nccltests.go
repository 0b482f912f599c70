package parse

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// Runs holds the tables built from two-node runs of a benchmark, as left in a directory by a script that tests pair
// by pair.
type Runs struct {
	Tables []*pairs.Table   // one per operation and rank count
	Failed []record.Finding // runs without a result or with wrong data
	Notes  []string

	tests []string // the test of each entry in Failed
}

// TruncatedRun is a run whose log ends before its summary.
type TruncatedRun struct {
	Run string
	Why string // the error that ended it; "" if it may still be running
}

// pairRun is one two-node run.
type pairRun struct {
	name      string
	ends      [2]string
	wrong     bool              // validation failed
	truncated bool              // its log has neither a summary nor an error
	bus       map[int64]float64 // GB/s by size; the higher of in-place and out-of-place
}

// FromRuns builds tables from the two-node runs among results. Each pair gets its bus bandwidth at the largest size
// that nearly all runs have. If a run does not name its nodes, its file name may. A run with wrong data, or one
// ended by an error, counts as failed at all sizes.
func FromRuns(results []record.Result, cuts ...TruncatedRun) Runs {
	ended := map[string]string{}
	for _, c := range cuts {
		ended[c.Run] = c.Why
	}
	invalid := map[[2]string]bool{}
	var out Runs
	runs := map[[2]string]*pairRun{} // by operation and run
	others := map[string]bool{}
	var failed []pairRun
	test := testNames(results)
	for i := range results {
		r := &results[i]
		name, ends, ok := endsOf(r)
		if !ok {
			others[r.Run] = true
			continue
		}
		what := fmt.Sprintf("%s – %s", ends[0], ends[1])
		k := [2]string{test(r), fmt.Sprint(r.Run, r.Launch)}
		why, cut := ended[r.Run]
		switch {
		case invalid[k]:
			continue
		case r.Error != "":
			out.addFailure(k[0], what, r.Error, name, "a result")
			failed = append(failed, pairRun{name: k[0], ends: ends})
			continue
		case r.HasWrongData():
			out.addFailure(k[0], what, fmt.Sprintf("%d wrong elements at %d B", *r.Wrong, r.Bytes), name, pairs.CorrectData)
			invalid[k] = true
		case why != "":
			out.addFailure(k[0], what, why, name, "a complete run")
			invalid[k] = true
		}
		if invalid[k] {
			delete(runs, k)
			failed = append(failed, pairRun{name: k[0], ends: ends, wrong: r.HasWrongData()})
			continue
		}
		v := busbw(r)
		if v <= 0 {
			continue
		}
		if runs[k] == nil {
			runs[k] = &pairRun{name: name, ends: ends, truncated: cut, bus: map[int64]float64{}}
		}
		runs[k].bus[r.Bytes] = max(runs[k].bus[r.Bytes], v)
	}
	ops := map[string][]*pairRun{}
	for _, k := range slices.SortedFunc(maps.Keys(runs), func(a, b [2]string) int {
		return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(runs[a].name, runs[b].name), cmp.Compare(a[1], b[1]))
	}) {
		ops[k[0]] = append(ops[k[0]], runs[k])
	}
	for _, op := range slices.Sorted(maps.Keys(ops)) {
		out.Tables = append(out.Tables, out.buildTable(op, ops[op], failed, len(ops) > 1))
	}
	if len(ops) == 0 && len(failed) > 0 {
		out.Tables = append(out.Tables, out.buildTable("", nil, failed, false))
	}
	out.assignFailures()
	if len(others) > 0 {
		out.Notes = append(out.Notes, fmt.Sprintf("skipped %s not between two nodes: %.200s",
			textfmt.Count(len(others), "run"), strings.Join(slices.Sorted(maps.Keys(others)), ", ")))
	}
	return out
}

func (o *Runs) addFailure(test, what, got, name, want string) {
	f := record.Finding{ID: findingid.Pairs, Verdict: record.Fail, Node: what, Subject: "run of the pair", Got: got, Want: want,
		Evidence: []record.Evidence{{From: name, Value: got}},
		Remedy:   "run this pair again; if it fails again, run each of the two with another node"}
	o.Failed, o.tests = append(o.Failed, f), append(o.tests, test)
}

// assignFailures lists each failed pair once, under the table of its test or else the first table.
func (o *Runs) assignFailures() {
	seen := map[[2]string]bool{}
	all := o.Failed
	o.Failed = nil
	for i, f := range all {
		t := o.Tables[max(0, slices.IndexFunc(o.Tables, func(t *pairs.Table) bool { return matchesTest(o.tests[i], t.Title) }))]
		if k := [2]string{t.Title, f.Node}; !seen[k] {
			seen[k], t.FailedRuns, o.Failed = true, append(t.FailedRuns, f), append(o.Failed, f)
		}
	}
}

// matchesTest reports whether a failed run may belong to test. Its log may lack the operation or the rank count.
func matchesTest(run, test string) bool {
	return run == "" || run == test || strings.HasPrefix(test, run+",")
}

// buildTable builds the table of one operation. A pair whose only run failed counts against its nodes. In failed,
// name is the operation.
func (o *Runs) buildTable(op string, runs []*pairRun, failed []pairRun, several bool) *pairs.Table {
	d := &draft{Table: &pairs.Table{Rails: 1, Undirected: true, Saved: true}, index: map[string]int{}}
	runs = o.dropIncomplete(d, runs)
	count := map[int64]int{}
	for _, r := range runs {
		for b := range r.bus {
			count[b]++
		}
	}
	size := int64(0) // the largest size that 90 % of the runs have
	for b, n := range count {
		if 10*n >= 9*len(runs) {
			size = max(size, b)
		}
	}
	if several {
		d.Title = op
	}
	own := 0
	met := map[[2]string]bool{}
	for _, r := range runs {
		met[r.ends], met[[2]string{r.ends[1], r.ends[0]}] = true, true
		v, ok := r.bus[size]
		if !ok {
			own++
			v = r.bus[r.largest()]
		}
		if err := d.add(entry{from: r.ends[0], to: r.ends[1], gbps: v}); err != nil {
			o.Notes = append(o.Notes, fmt.Sprintf("%s: %v", r.name, err))
		}
	}
	for _, r := range failed {
		if met[r.ends] || several && !matchesTest(r.name, op) {
			continue
		}
		met[r.ends], met[[2]string{r.ends[1], r.ends[0]}] = true, true
		if r.wrong {
			d.WrongData = append(d.WrongData, r.ends)
		}
		if err := d.add(entry{from: r.ends[0], to: r.ends[1], gbps: pairs.FailedGBps}); err != nil {
			o.Notes = append(o.Notes, fmt.Sprintf("%s – %s: %v", r.ends[0], r.ends[1], err))
		}
	}
	d.findUnmeasured()
	o.Notes = append(o.Notes, d.hiddenValues()...)
	if len(runs) == 0 {
		return d.Table
	}
	o.Notes = append(o.Notes, fmt.Sprintf("%s: busbw of %s, at %s", op, textfmt.Count(len(runs), "two-node run"), textfmt.Size(size)))
	if own > 0 {
		o.Notes = append(o.Notes, fmt.Sprintf("%s: %d runs lack that size, so their largest is used", op, own))
	}
	return d.Table
}

// busbw returns the bus bandwidth of a result in GB/s, or 0 if it is unknown.
func busbw(r *record.Result) float64 {
	if r.Stated != nil && r.Stated.Busbw != nil {
		return *r.Stated.Busbw
	}
	op, err := schedule.ParseOp(r.Op)
	if err != nil || len(r.Seconds) == 0 || r.Ranks < 2 {
		return 0
	}
	gbps, _ := op.Busbw(r.Ranks, r.Bytes, stats.Median(r.Seconds))
	return gbps
}

// largest returns the largest size that the run reached.
func (r *pairRun) largest() int64 { return slices.Max(slices.Collect(maps.Keys(r.bus))) }

// dropIncomplete removes the truncated runs that did not reach the largest size. They hung or are still running.
func (o *Runs) dropIncomplete(d *draft, runs []*pairRun) (kept []*pairRun) {
	var size int64
	for _, r := range runs {
		size = max(size, r.largest())
	}
	var names []string
	for _, r := range runs {
		if r.truncated && r.largest() < size {
			d.drop(r.ends[0], r.ends[1])
			names = append(names, r.name)
			continue
		}
		kept = append(kept, r)
	}
	if len(names) > 0 {
		o.Notes = append(o.Notes, fmt.Sprintf("skipped, hung or still running before reaching %d B: %s", size, textfmt.Some(names)))
	}
	return kept
}

var runNumber = lazyregexp.New(`#\d+$`)

// endsOf returns the file name and the two nodes of a run.
func endsOf(r *record.Result) (name string, ends [2]string, ok bool) {
	name = runNumber.ReplaceAllString(r.Run, "")
	switch {
	case r.Scope == record.PairScope || r.Groups > 1:
		return name, ends, false
	case len(r.Hosts) == 2:
		ends = [2]string{r.Hosts[0], r.Hosts[1]}
		return name, ends, ends[0] != ends[1]
	case len(r.Hosts) > 0:
		return name, ends, false
	}
	ends, ok = pairInFileName(path.Base(strings.ReplaceAll(name, `\`, "/")))
	return name, ends, ok
}

// testNames returns a function that names the test of a result: its operation, plus its rank count if some pair ran
// with several. So a node that always has fewer ranks, having lost a GPU, is still compared with the others.
func testNames(results []record.Result) func(*record.Result) string {
	ranks, several := map[[3]string]int{}, map[string]bool{}
	for i := range results {
		r := &results[i]
		if _, ends, ok := endsOf(r); ok && r.Ranks > 0 {
			k := [3]string{r.Op, min(ends[0], ends[1]), max(ends[0], ends[1])}
			several[r.Op] = several[r.Op] || ranks[k] > 0 && ranks[k] != r.Ranks
			ranks[k] = r.Ranks
		}
	}
	return func(r *record.Result) string {
		if several[r.Op] && r.Ranks > 0 {
			return fmt.Sprintf("%s, %d ranks", r.Op, r.Ranks)
		}
		return r.Op
	}
}
