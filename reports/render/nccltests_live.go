package render

import (
	"bytes"
	"cmp"
	"io"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// An NCCLTable writes the format "nccl" while a run is measured. Each row of the first test is written as soon as it and those
// above it are complete. Further tests follow at the end, because a footer depends on the whole run.
type NCCLTable struct {
	w       io.Writer
	options NCCLTestsOptions
	err     error // of the first write that failed

	test      testID
	sizes     []int64
	rows      map[rowID]*liveRow
	waiting   []*liveRow // those not yet written, in order
	isEndless bool
	hasHeader bool
}

// A testID tells the tests of one run apart, even before they are measured.
type testID struct {
	op, scope, engine, algorithm string
	nodes                        int
}

func testOf(r *record.Result) testID {
	return testID{r.Op, r.Scope, r.Engine, r.RequestedAlgorithm(), r.Nodes}
}

// A rowID tells the rows of a test apart.
type rowID struct {
	dtype, redop string
	root, cycle  int
	bytes        int64
}

func (t *NCCLTable) rowOf(r *record.Result) rowID {
	id := rowID{dtype: r.Dtype, redop: r.Redop, bytes: r.RowBytes()}
	if r.Root != nil {
		id.root = *r.Root
	}
	if t.options.EachCycle {
		id.cycle = r.Launch
	}
	return id
}

type liveRow struct {
	expected  int // results: one for each placement and launch
	results   []record.Result
	isWritten bool
}

// NewNCCLTable returns a table that has written nothing. Without Plan, Finish writes all of it.
func NewNCCLTable(w io.Writer, o NCCLTestsOptions) *NCCLTable {
	return &NCCLTable{w: w, options: o, rows: map[rowID]*liveRow{}}
}

// Plan announces the results of one launch, which are not measured yet. If launches is 0, they repeat without end.
func (t *NCCLTable) Plan(planned []record.Result, launches int) {
	tests := NCCLTests(planned, NCCLTestsOptions{})
	if len(tests) == 0 {
		return
	}
	t.test, t.sizes, t.isEndless = testOf(&tests[0].measurements[0].Result), tests[0].sizes(), launches == 0
	for _, series := range sliceutil.GroupBy(tests[0].measurements, seriesOf) {
		for launch := range max(launches, 1) {
			for _, m := range series {
				m.Launch = launch
				t.expect(t.rowOf(&m.Result))
			}
		}
	}
}

func (t *NCCLTable) expect(id rowID) {
	if t.rows[id] == nil {
		t.rows[id] = &liveRow{}
		t.waiting = append(t.waiting, t.rows[id])
	}
	t.rows[id].expected++
}

// Add takes a result, which may have failed, and writes the rows that it completes.
func (t *NCCLTable) Add(r record.Result) {
	row := t.rows[t.rowOf(&r)]
	if row == nil || testOf(&r) != t.test {
		return
	}
	if t.isEndless { // a round that failed may have left half a row
		row.results = slices.DeleteFunc(row.results, func(old record.Result) bool { return old.InPlace == r.InPlace })
	}
	row.results = append(row.results, r)
	if t.isEndless {
		t.waiting = []*liveRow{row}
	}
	for len(t.waiting) > 0 && len(t.waiting[0].results) >= t.waiting[0].expected {
		t.writeRow(t.waiting[0])
		t.waiting = t.waiting[1:]
	}
}

func (t *NCCLTable) writeRow(row *liveRow) {
	var b bytes.Buffer
	for _, test := range NCCLTests(row.results, t.options) {
		timed := test.timedRows()
		if len(timed) > 0 && !t.hasHeader {
			test.writeHeader(&b, t.sizes)
			t.hasHeader = true
		}
		test.writeRows(&b, timed)
	}
	row.results, row.isWritten = nil, true
	t.write(&b)
}

func (t *NCCLTable) write(b *bytes.Buffer) {
	_, err := t.w.Write(b.Bytes())
	t.err = cmp.Or(t.err, err)
}

// Finish writes what is still missing of all results of the run. It returns the first error of any write.
func (t *NCCLTable) Finish(results []record.Result) error {
	var b bytes.Buffer
	tests := NCCLTests(results, t.options)
	begun := slices.IndexFunc(tests, func(test NCCLTest) bool { return testOf(&test.measurements[0].Result) == t.test })
	if t.hasHeader && begun >= 0 {
		isWritten := func(h placementPair) bool {
			row := t.rows[t.rowOf(&h.either().Result)]
			return row != nil && row.isWritten
		}
		tests[begun].writeRows(&b, slices.DeleteFunc(tests[begun].timedRows(), isWritten))
		tests[begun].writeFooter(&b)
		tests = slices.Delete(tests, begun, begun+1)
	}
	for _, test := range tests {
		test.writeText(&b)
	}
	t.write(&b)
	return t.err
}
