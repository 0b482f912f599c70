package render

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// batchResult returns a result of --as all_gather_perf on 8 GPUs, which took 10 µs.
func batchResult(asked, bytes int64, inPlace bool) record.Result {
	r := recordtest.HGXH100(1).Result(record.GlobalScope, record.NCCLEngine, asked)
	r.Op, r.Redop, r.Bytes, r.InPlace, r.Layout = "all_gather", "", bytes, inPlace, record.Processes
	r.Mode, r.Average, r.EndsOnly, r.Batch, r.EmptyRows = record.Pipelined, record.AverageMean, true, 20, true
	r.Seconds, r.Warmup, r.Settled, r.Skew, r.Limit = []float64{10e-6}, 1, false, nil, nil
	if asked != bytes {
		r.Asked = asked
	}
	return r
}

func TestHeaderClaimsOnlyAMatch(t *testing.T) {
	const claim = "is what nccl-tests measures"
	for name, c := range map[string]struct {
		change      func(*record.Result)
		matches     bool
		names       string // in the header
		differences int
	}{
		"--as":          {func(*record.Result) {}, true, "scope global", 0},
		"-n 100":        {func(r *record.Result) { r.Batch = 100 }, true, "as many iterations", 0},
		"-G 4":          {func(r *record.Result) { r.EndsOnly, r.Batch, r.GraphLaunches = false, 0, 4 }, true, "same options", 0},
		"-t 8":          {func(r *record.Result) { r.Layout = record.Threads }, true, "-t 8", 0},
		"--as, -z 1":    {func(r *record.Result) { r.EndsOnly, r.Mode = false, record.BarrierTimed }, true, "same options", 0},
		"--as, -z 2":    {func(r *record.Result) { r.EndsOnly, r.Mode = false, record.Blocking }, true, "same options", 0},
		"-z 1":          {func(r *record.Result) { r.EndsOnly, r.Mode, r.Average = false, record.BarrierTimed, "" }, false, "--as", 1},
		"--as, -z 3":    {func(r *record.Result) { r.EndsOnly, r.Mode = false, record.Barrier }, false, "with -z 3", 1},
		"defaults":      {func(r *record.Result) { r.EndsOnly, r.Mode, r.Average = false, record.Barrier, "" }, false, "--as all_gather_perf", 1},
		"-z 0":          {func(r *record.Result) { r.EndsOnly, r.Average = false, "" }, false, "--as all_gather_perf", 1},
		"-I, or 0.12":   {func(r *record.Result) { r.EndsOnly = false }, false, "-I 1", 1},
		"native":        {func(r *record.Result) { r.Engine, r.Layout = record.NativeEngine, "" }, false, "--as all_gather_perf", 0},
		"another scope": {func(r *record.Result) { r.Scope, r.Nodes, r.Groups = record.IntraScope, 2, 2 }, false, "--scope global", 0},
	} {
		run := []record.Result{batchResult(1024, 1024, false)}
		c.change(&run[0])
		var b bytes.Buffer
		writeRunHeader(&b, run, false)
		if text := b.String(); strings.Contains(text, claim) != c.matches || !strings.Contains(text, c.names) {
			t.Errorf("%s: want a match: %t, and %q:\n%s", name, c.matches, c.names, text)
		}
		if got := NCCLTestsDifferences(run); len(got) != c.differences {
			t.Errorf("%s: %q, want %d differences", name, got, c.differences)
		}
	}
}

func TestEmptyRowsCountInTheAverage(t *testing.T) {
	var run []record.Result
	for _, size := range [][2]int64{{1, 0}, {100, 0}, {10_000, 9984}} {
		run = append(run, batchResult(size[0], size[1], false), batchResult(size[0], size[1], true))
	}
	tests := NCCLTests(run, NCCLTestsOptions{})
	if len(tests) != 1 {
		t.Fatalf("%d tests", len(tests))
	}
	var b bytes.Buffer
	tests[0].writeText(&b)
	var sizes []int
	for line := range strings.Lines(b.String()) {
		if fields := strings.Fields(line); len(fields) == 13 && fields[0] != "#" {
			size, _ := strconv.Atoi(fields[0])
			sizes = append(sizes, size)
		}
	}
	_, mean := tests[0].totals()
	if want := 9984 / 10e-6 / 1e9 * 7 / 8 / 3; !slices.Equal(sizes, []int{0, 0, 9984}) || math.Abs(*mean/want-1) > 1e-9 {
		t.Errorf("sizes %v with the average %g GB/s, want %g", sizes, *mean, want)
	}
	if want := "minBytes 1 maxBytes 10000 step: 100(factor) warmup iters: 1 iters: 20 "; !strings.Contains(b.String(), want) {
		t.Errorf("the banner lacks %q:\n%s", want, &b)
	}
	if tables := resultTables(record.Measurements(run)); len(tables) != 2 {
		t.Errorf("%d tables, want one for each placement", len(tables))
	}
}

// The mean of a batch is no iteration's time, however many launches there are.
func TestBatchHasNoStatisticsOfIterations(t *testing.T) {
	for _, launches := range []int{1, 6, 100} {
		m := record.MergeLaunches(slices.Repeat([]record.Result{batchResult(1024, 1024, false)}, launches))
		least, most := m.Extremes()
		if least != nil || most != nil || m.P99() != nil || m.Outliers() != nil || m.IsMedian() || m.Iterations() != 20 {
			t.Errorf("%d launches: min %v, max %v, p99 %v, outliers %v, %d iterations", launches, least, most, m.P99(), m.Outliers(), m.Iterations())
		}
		if m.MarkedNoisy() || len(m.ClassifiedRemarks()) > 0 || (m.Stats.Interval != nil) != (launches >= 6) {
			t.Errorf("%d launches: noisy %t, remarks %v, interval %v", launches, m.MarkedNoisy(), m.ClassifiedRemarks(), m.Stats.Interval)
		}
	}
}
