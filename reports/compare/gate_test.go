package compare

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// loggedTest returns ten launches of an imported test at each of some sizes in MiB.
func loggedTest(op string, stated record.Stated, mib ...int64) (all records) {
	for _, size := range mib {
		all = append(all, launchesAt(op, size<<20, steadily(10, 10)...)...)
	}
	for i := range all {
		all[i].Op, all[i].Source, all[i].Stated = op, record.ImportedSource+"nccl-tests", &stated
	}
	return all
}

// testWithoutRows returns an imported test that failed before its first row.
func testWithoutRows(op string, stated record.Stated) records {
	r := loggedTest(op, stated, 1)[0]
	r.Run, r.Bytes, r.Count, r.Seconds, r.Error = "failed", 0, 0, nil, "out of memory"
	return records{r}
}

func TestWhichMissingCasesAreRegressions(t *testing.T) {
	const first, second = "all_reduce", "broadcast"
	whole, cut, failedLog := record.Stated{}, record.Stated{Cut: true}, record.Stated{Failure: "a rank exited"}
	upTo := func(mib int64) record.Stated {
		return record.Stated{MinBytes: 1 << 20, MaxBytes: mib << 20, StepFactor: 2}
	}
	wholeFirst, wholeSecond := loggedTest(first, whole, 1, 2), loggedTest(second, whole, 1, 2)
	ownFailure := launchesAt("own", 4<<20, 10)
	ownFailure[0].Op, ownFailure[0].Seconds, ownFailure[0].Error = first, nil, "out of memory"
	for name, c := range map[string]struct {
		tests []records
		want  string // part of the first regression; "" if there is none
	}{
		"all cases":                     {[]records{wholeFirst, wholeSecond}, ""},
		"a test was not asked for":      {[]records{wholeFirst}, ""},
		"a size was not asked for":      {[]records{wholeFirst, loggedTest(second, whole, 1)}, ""},
		"a planned size is missing":     {[]records{wholeFirst, loggedTest(second, upTo(2), 1)}, "in 1 case"},
		"the plan is of another test":   {[]records{loggedTest(first, upTo(4), 1, 2)}, ""},
		"a cut within a test":           {[]records{loggedTest(first, cut, 1), wholeSecond}, "in 1 case"},
		"a cut before the next test":    {[]records{loggedTest(first, cut, 1, 2)}, "in 2 cases"},
		"a cut after all planned sizes": {[]records{wholeFirst, loggedTest(second, record.Stated{Cut: true, MaxBytes: 1 << 20}, 1)}, ""},
		"a failure that names no test":  {[]records{wholeFirst, loggedTest(second, failedLog, 1)}, "in 1 case"},
		"a test without rows":           {[]records{testWithoutRows(second, cut), wholeFirst}, "in 2 cases"},
		"it planned one size":           {[]records{testWithoutRows(second, upTo(1)), wholeFirst}, "in 1 case"},
		"its operation is unknown":      {[]records{testWithoutRows(record.UnknownOp, cut), loggedTest(first, whole, 1)}, "in 2 cases"},
		"another launch ran it":         {[]records{testWithoutRows(second, cut), wholeFirst, wholeSecond}, "crashed in 1 of 11"},
		"another launch ran all":        {[]records{testWithoutRows(record.UnknownOp, cut), wholeFirst, wholeSecond}, "crashed in 1 of 11"},
		"the baseline lacks it too":     {[]records{testWithoutRows("reduce", cut), wholeFirst, wholeSecond}, "for reduce,"},
		"a further size fails in busbw": {[]records{wholeFirst, wholeSecond, ownFailure}, "for all_reduce,"},
	} {
		sides := []Side{{"a", slices.Concat(wholeFirst, wholeSecond)}, {"b", slices.Concat(c.tests...)}}
		found := mustCompare(t, sides, CompareOptions{}).Regressions(0.05)
		if (found == nil) != (c.want == "") || found != nil && !strings.Contains(found[0], c.want) {
			t.Errorf("%s: regressions %q, expected %q", name, found, c.want)
		}
	}
}

// Six launches are enough for one size, but not for 24.
func TestOnlyCellsWithEnoughLaunchesAreJudged(t *testing.T) {
	for sizes, want := range map[int64]int{1: 1, 24: 0} {
		sides := []Side{{Label: "a"}, {Label: "b"}}
		for i := range sides {
			for size := range sizes {
				sides[i].Results = append(sides[i].Results, launchesAt(sides[i].Label, (size+1)<<20, steadily(6, 10)...)...)
			}
		}
		if c := mustCompare(t, sides, CompareOptions{}); c.Judged() != want || (c.Untested() == "") != (want > 0) {
			t.Errorf("%d sizes: %d judged; %s", sizes, c.Judged(), c.Untested())
		}
	}
}

// One launch gives no test, and six are too few for 24 sizes.
func TestOneTestedSizeClearsNoOther(t *testing.T) {
	for launches, isTested := range map[int]bool{1: false, 6: false, 10: true} {
		side := func(name string) Side {
			results := launchesAt(name, 1<<20, steadily(10, 10)...)
			for mib := int64(2); mib <= 24; mib++ {
				results = append(results, launchesAt(name, mib<<20, steadily(launches, 10)...)...)
			}
			return Side{name, results}
		}
		why := mustCompare(t, []Side{side("a"), side("b")}, CompareOptions{}).Untested()
		if (why == "") != isTested || !isTested && !strings.HasPrefix(why, "23 cases of b") {
			t.Errorf("%d launches: %q", launches, why)
		}
	}
}

// largeMessages returns a side whose launches have these bandwidths at each of eight sizes.
func largeMessages(label string, busbw ...float64) Side {
	s := Side{Label: label}
	for i := range 8 {
		s.Results = append(s.Results, launchesAt(label, 1<<(20+i), busbw...)...)
	}
	return s
}

func TestGateUnderNoise(t *testing.T) {
	noisy := append(steadily(5, 40), 20, 20, 20)
	for name, c := range map[string]struct {
		baseline                 []float64
		longer, by               float64
		found, undecided, hidden bool
	}{
		"equal":                      {baseline: steadily(8, 40), by: 0.05},
		"a clear loss":               {baseline: steadily(8, 40), longer: 0.051, by: 0.05, found: true},
		"noise, above the threshold": {baseline: noisy, longer: 0.051, by: 0.05, undecided: true},
		"noise, below the threshold": {baseline: noisy, longer: 0.049, by: 0.05},
		"noise, within the margin":   {baseline: noisy, longer: 0.019, by: 0.01},
		"noise that may hide a loss": {baseline: append(steadily(5, 40), 44, 44, 44), by: 0.05, hidden: true},
	} {
		sides := []Side{largeMessages("a", c.baseline...), largeMessages("b", steadily(8, 40/(1+c.longer))...)}
		g := ApplyGate(mustCompare(t, sides, CompareOptions{Margin: 0.02}), c.by)
		hidden := strings.Contains(g.Conclusion.Note, "longer in 8 of 8 cases")
		if g.Conclusion.Failed() != c.found || (g.Undecided != "") != c.undecided || hidden != c.hidden {
			t.Errorf("%s: regressions %q, undecided %q, note %q", name, g.Regressions, g.Undecided, g.Conclusion.Note)
		}
		if c.undecided && (g.Conclusion.Verdict != record.Unknown || !strings.Contains(g.Conclusion.Next, "--launches 16")) {
			t.Errorf("%s: %s; next: %s", name, g.Conclusion.Verdict, g.Conclusion.Next)
		}
	}
}

// Up to three of eight launches on each side are outliers.
func TestOutliersNeitherHideNorMakeALoss(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		side := func(label string, busbw float64) Side {
			launches, outliers := steadily(8, busbw), random.IntN(4)
			for i := range launches {
				launches[i] *= 1 + 0.01*random.Float64()
				if i < outliers {
					launches[i] = 10 + 35*random.Float64()
				}
			}
			return largeMessages(label, launches...)
		}
		for _, busbw := range []float64{40, 36, 28} {
			c := mustCompare(t, []Side{side("a", 40), side("b", busbw)}, CompareOptions{Margin: 0.02})
			g, x := ApplyGate(c, 0.05), c.Rows[0].Cells[1]
			mayHideLoss := x.Inconclusive && x.Between[0] < -0.05 // what the table calls unknown does not pass
			if g.Conclusion.OK() != (busbw == 40 && !mayHideLoss) || busbw == 40 && g.Conclusion.Failed() {
				t.Errorf("seed %d, %g against 40 GB/s: regressions %q, undecided %q", seed, busbw, g.Regressions, g.Undecided)
			}
		}
	}
}

// Half of the sizes lose a little, significantly. The others lose much, under noise.
func TestSmallClearLossHidesNoLargeOne(t *testing.T) {
	a, b := Side{Label: "a"}, Side{Label: "b"}
	for i := range 8 {
		before, after := steadily(8, 40), steadily(8, 36)
		if i >= 4 {
			before, after = append(steadily(5, 40), 10, 10, 10), steadily(8, 24)
		}
		a.Results = append(a.Results, launchesAt("a", 1<<(20+i), before...)...)
		b.Results = append(b.Results, launchesAt("b", 1<<(20+i), after...)...)
	}
	if g := ApplyGate(mustCompare(t, []Side{a, b}, CompareOptions{Margin: 0.02}), 0.2); g.Regressions != nil || g.Undecided == "" {
		t.Errorf("regressions %q, undecided %q", g.Regressions, g.Undecided)
	}
}

// A time limit is how a hang usually ends.
func TestStoppedLaunchesAreNoPass(t *testing.T) {
	const timeLimit = "CANCELLED DUE TO TIME LIMIT"
	for _, c := range []struct {
		stopped   int
		message   string
		undecided bool
	}{{0, "", false}, {1, "", true}, {2, "", true}, {1, timeLimit, true}, {2, timeLimit, true}} {
		stopped, undecided := c.stopped, c.undecided
		variant := slices.DeleteFunc(loggedTest("all_reduce", record.Stated{}, 1, 2), func(r record.Result) bool {
			return r.Launch < stopped && r.Bytes > 1<<20
		})
		for i := range variant {
			variant[i].Stated = &record.Stated{Cut: variant[i].Launch < stopped, Failure: c.message}
		}
		sides := []Side{{Label: "a", Results: loggedTest("all_reduce", record.Stated{}, 1, 2)}, {Label: "b", Results: variant}}
		g := ApplyGate(mustCompare(t, sides, CompareOptions{Margin: 0.02, Gated: true}), 0.05)
		if g.Conclusion.Failed() || (g.Undecided != "") != undecided {
			t.Errorf("%d launches stop with %q: regressions %q, undecided %q", stopped, c.message, g.Regressions, g.Undecided)
		}
	}
}

// Small messages take longer on more ranks. At the same bus bandwidth, that is neither a regression nor noise.
func TestMoreRanksMayTakeLonger(t *testing.T) {
	few, many := launchesAt("a", 1<<10, steadily(8, 1)...), launchesAt("b", 1<<10, steadily(8, 1/1.07)...)
	for i := range many {
		many[i].Ranks, many[i].Nodes = 2*few[i].Ranks, 2*few[i].Nodes // the bus factor grows by 7 %
	}
	g := ApplyGate(mustCompare(t, []Side{{Label: "a", Results: few}, {Label: "b", Results: many}}, CompareOptions{Margin: 0.02}), 0.05)
	if g.Conclusion.Failed() || g.Undecided != "" {
		t.Errorf("regressions %q, undecided %q", g.Regressions, g.Undecided)
	}
}

func TestWrongDataFailsInACaseThatOnlyOneSideHas(t *testing.T) {
	side := func(name string, hasWrongCase bool) Side {
		results := launchesAt(name, 8, steadily(10, 10)...)
		if hasWrongCase {
			results = append(results, launchesAt(name, 1<<30, steadily(10, 10)...)...)
			results[12].Wrong = new(int64(7))
		}
		return Side{name, results}
	}
	directory := History{"a": "a.jsonl"}
	for _, c := range []struct {
		inBaseline bool
		history    History
		fails      bool
	}{{false, nil, true}, {false, directory, true}, {true, nil, true}, {true, directory, false}} {
		sides := []Side{side("a", c.inBaseline), side("b", !c.inBaseline)}
		compared := mustCompare(t, sides, CompareOptions{Gated: true, History: c.history})
		gate, plain := ApplyGate(compared, 0.05).Conclusion, compared.Conclude()
		if gate.Failed() != c.fails || plain.Failed() != c.fails || strings.Contains(gate.Data, "1 GiB") != c.fails {
			t.Errorf("%+v: %+v", c, gate)
		}
	}
}
