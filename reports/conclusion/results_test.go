package conclusion

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// gibAt returns an all_reduce of 1 GiB, with changes.
func gibAt(scope string, busbw float64, changes ...func(*record.Result)) record.Result {
	r := allReduceAt(scope, 1<<30, busbw)
	for _, change := range changes {
		change(&r)
	}
	return r
}

func onNCCL(r *record.Result)       { r.Engine, r.Algorithm = record.NCCLEngine, "nccl" }
func asTree(r *record.Result)       { r.Algorithm = "tree" }
func asFailed(r *record.Result)     { r.Wrong, r.Seconds, r.Error = nil, nil, "refused" }
func asWrong(r *record.Result)      { r.Wrong = new(int64(1)) }
func asImport(r *record.Result)     { r.Source = "imported: nccl-tests" }
func asPrediction(r *record.Result) { r.Wrong, r.Seconds, r.Predicted = nil, nil, &r.Seconds[0] }

func asOp(op string) func(*record.Result) { return func(r *record.Result) { r.Op = op } }

// Each part of the line has its size, its speeds and their ratios. In the time of an all_reduce, an all_gather and a
// reduce_scatter have half its busbw.
func TestNumbersOfTheSpeedLine(t *testing.T) {
	type results = []record.Result
	const cross, intra, global = record.CrossScope, record.IntraScope, record.GlobalScope
	latency := func(bytes int64, seconds float64) record.Result {
		return gibAt(cross, 1, asOp("write_lat"), func(r *record.Result) { r.Bytes, r.Seconds = bytes, []float64{seconds} })
	}
	alone := func(r *record.Result) { r.Ranks, r.Bytes, r.Seconds = 1, 2<<30, []float64{3} }
	device, forty := gibAt(record.DeviceScope, 60, asOp("all_gather")), gibAt(cross, 40)
	for name, c := range map[string]struct {
		results results
		want    string
	}{
		"global, intra, cross": {results{gibAt(global, 300), gibAt(intra, 400), forty}, "1 300.0 400.0 40.00 10.00"},
		"all_reduce first": {results{gibAt(cross, 60, asOp("all_gather")), forty, gibAt(cross, 70, asOp("reduce_scatter"))},
			"1 40.00 1 30.00 1 35.00"},
		"the largest size":       {results{allReduceAt(cross, 2<<20, 45), forty, allReduceAt(intra, 4<<20, 90)}, "1 40.00"},
		"the smallest latency":   {results{latency(64, 3e-6), latency(8, 2e-6), latency(16, 4e-6)}, "8 2.000"},
		"a large latency":        {results{latency(1<<20, 3e-5)}, "1 30.00"},
		"the faster placement":   {results{forty, gibAt(cross, 45, func(r *record.Result) { r.InPlace = true })}, "1 45.00"},
		"not a failed operation": {results{gibAt(cross, 60, asOp("all_gather"), asFailed), forty}, "1 40.00"},
		"not wrong data":         {results{gibAt(cross, 60, asOp("all_gather"), asWrong), forty}, "1 40.00"},
		"not an earlier run":     {results{gibAt(cross, 45, func(r *record.Result) { r.Run = "earlier" }), forty}, "1 40.00"},
		"not a pair":             {results{gibAt(cross, 45, func(r *record.Result) { r.Pairs = make([]record.Pair, 1) }), forty}, "1 40.00"},
		"not a link":             {results{linkTestAt("a", "b", 48), forty}, "1 40.00"},
		"not a device":           {results{device, forty}, "1 40.00"},
		"only a device":          {results{device}, "1 30.00"},
		"not a single rank":      {results{gibAt(intra, 1, alone), forty}, "1 40.00"},
		"only a single rank":     {results{gibAt(intra, 1, alone)}, "2 3.000"},
		"a ratio for each engine": {results{forty, gibAt(intra, 200), gibAt(cross, 50, onNCCL), gibAt(intra, 400, onNCCL)},
			"1 400.0 200.0 50.00 40.00 8.00 5.00"},
		"a ratio for one engine": {results{forty, gibAt(intra, 200), gibAt(cross, 50, onNCCL)}, "1 200.0 50.00 40.00 5.00"},
		"a ratio at 32 KiB":      {results{allReduceAt(cross, 32<<10, 10), allReduceAt(intra, 32<<10, 30)}, "32 30.00 10.00 3.00"},
		"only times below": {results{allReduceAt(cross, 31<<10, 1.75), allReduceAt(intra, 31<<10, 3.5)},
			"31 15.87 31.74"}, // 31744 B at 1 and 2 GB/s
		"each algorithm":           {results{forty, gibAt(cross, 45, asTree)}, "1 40.00 1 45.00"},
		"NCCL as one more of them": {results{forty, gibAt(cross, 30, asTree), gibAt(cross, 20, onNCCL)}, "1 40.00 1 30.00 1 20.00"},
		"nothing staged":           {results{gibAt(cross, 40, func(r *record.Result) { r.Staged = new(0.0) })}, "1 40.00"},
	} {
		if got := FromResults(c.results).Speed; numbersIn(got) != c.want {
			t.Errorf("%s: %q, want the numbers %s", name, got, c.want)
		}
	}
}

// The results are of 11, 12, 13 MiB and so on.
func TestCountsOfTheValidationLine(t *testing.T) {
	type kinds = []func(*record.Result)
	right := func(*record.Result) {}
	for name, c := range map[string]struct {
		kinds   kinds
		verdict record.Verdict
		numbers string
	}{
		"only predictions":   {kinds{asPrediction, asPrediction}, record.NA, "2"},
		"some predictions":   {kinds{asPrediction, right, asPrediction}, record.Pass, "1 0 2"},
		"the first is named": {kinds{right, asWrong, asWrong}, record.Fail, "2 3 12"},
		"wrong and failed":   {kinds{right, asFailed, asWrong, asFailed}, record.Fail, "1 4 13 2 4 12"},
	} {
		var results []record.Result
		for i, kind := range c.kinds {
			results = append(results, allReduceAt(record.IntraScope, int64(11+i)<<20, 100))
			kind(&results[i])
		}
		if got := FromResults(results); got.Verdict != c.verdict || numbersIn(got.Data) != c.numbers {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAnImportCannotBeResumed(t *testing.T) {
	got := FromResults([]record.Result{gibAt(record.IntraScope, 400), gibAt(record.CrossScope, 40, asImport, asFailed)})
	if got.Verdict != record.Fail || !strings.Contains(got.Next, "busbw report on the log") {
		t.Errorf("%+v", got)
	}
}

func TestTitleAndLimitAreOfTheFirstOperation(t *testing.T) {
	limited := func(r *record.Result) { r.Limit = &record.Limit{Name: "NVLink", GBps: 500} }
	got := FromResults([]record.Result{
		gibAt(record.IntraScope, 200, asOp("all_gather"), limited), gibAt(record.IntraScope, 350, limited), gibAt(record.CrossScope, 40),
	})
	if numbersIn(got.Title) != "1 350.0 40.00" || numbersIn(got.Limit) != "500.0 70" {
		t.Errorf("%+v", got)
	}
}

// After the size come the median, the nodes, the ranks and the runs; then the slowest with the number of its run, and the fastest.
func TestSpeedOfEveryImportedRun(t *testing.T) {
	for name, c := range map[string]struct {
		busbw []float64
		want  string
	}{
		"one run":              {[]float64{40}, "1 40.00"},
		"two runs":             {[]float64{20, 40}, "1 26.67 2 8 2 20.00 1 40.00"},
		"four runs":            {[]float64{30, 20, 45, 40}, "1 34.29 2 8 4 20.00 2 45.00"},
		"the extremes of five": {[]float64{30, 20, 45, 40, 35}, "1 35.00 2 8 5 20.00 2 45.00"},
	} {
		var results []record.Result
		for i, busbw := range c.busbw {
			results = append(results, gibAt(record.CrossScope, busbw, asImport, func(r *record.Result) { r.Run = fmt.Sprint("99.log#", i+1) }))
		}
		if got := FromResults(results).Speed; numbersIn(got) != c.want {
			t.Errorf("%s: %q, want the numbers %s", name, got, c.want)
		}
	}
}

func TestTroubleOfAResult(t *testing.T) {
	for want, r := range map[string]record.Result{
		"": gibAt(record.CrossScope, 40), "WRONG": gibAt(record.CrossScope, 40, asFailed, asWrong),
		"FAILED:": gibAt(record.CrossScope, 40, asFailed),
	} {
		if got, _, _ := strings.Cut(Trouble(&r), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
