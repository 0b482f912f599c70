package compare

import (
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
		"another launch ran it":         {[]records{testWithoutRows(second, cut), wholeFirst, wholeSecond}, ""},
		"another launch ran all":        {[]records{testWithoutRows(record.UnknownOp, cut), wholeFirst, wholeSecond}, ""},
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
