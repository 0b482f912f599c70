package compare

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"busbw/reports/base/sliceutil"
)

// Each night adds its launches to a directory of earlier results, so a loss that lasts or creeps would become the baseline.
// A gate therefore also tests against the first launches. Those alone would miss the loss of a later gain.

// firstLaunches is the number of launches that set the level of a case. Against six, they can test 200 rows.
const firstLaunches = 10

// History names the file of each run of a baseline that is a directory of earlier results. Its results are in the order of their age.
type History map[string]string

// A past holds what a gate needs to know of a History.
type past struct {
	files History
	first *Comparison           // of the variants with each case's first launches
	cases map[string][][]Sample // of the rows of first, with all earlier launches
}

// newPast compares the variants with the first launches of the baseline, on the same hosts if possible. It shares the records
// of grouped, and does not change them.
func newPast(sides []Input, grouped map[string][][]Sample, order, apart []string, hostsVary bool, o CompareOptions) *past {
	cases := make(map[string][][]Sample, len(grouped))
	for k, bySide := range grouped {
		cases[k] = slices.Clone(bySide)
	}
	addFormerSettings(cases, order, apart, runAges(sides[0].Samples))
	hosts := matchHosts(cases, order, hostsVary, o.Gated)
	p := &past{files: o.History, first: &Comparison{Margin: o.Margin}, cases: maps.Clone(hosts.cases)}
	for _, k := range hosts.order {
		all := hosts.cases[k]
		variant := firstOf(all[1:], isMeasured)
		if variant == nil {
			continue
		}
		hosts.cases[k] = slices.Concat([][]Sample{earliest(all[0])}, all[1:])
		if row := hosts.newRow(k, apart, o); row.comparable() {
			maps.Copy(row.With, emptyRow(variant, apart).With)
			p.first.Rows = append(p.first.Rows, row)
		}
	}
	p.first.judgeRows(sides, hosts.cases)
	return p
}

// runAges numbers the runs of results in their order.
func runAges(results []Sample) map[string]int {
	ages := map[string]int{}
	for i := range slices.Backward(results) {
		ages[results[i].Run] = i
	}
	return ages
}

// addFormerSettings adds to each case of the variants the launches of the settings that it replaced, such as an older version
// of NCCL. Otherwise an upgrade would begin a new history.
func addFormerSettings(cases map[string][][]Sample, order, apart []string, ages map[string]int) {
	chosen := sliceutil.Filter(apart, func(d string) bool { return slices.Contains(chosenDimensions, d) })
	for _, keys := range sliceutil.GroupBy(order, func(k string) string { return rowKey(firstOf(cases[k], anyRecord), chosen) }) {
		ends := newSettingEnds(cases, keys, apart, ages)
		keys = sliceutil.Filter(keys, func(k string) bool { return len(cases[k][0]) > 0 })
		for _, k := range sliceutil.Filter(keys, func(k string) bool { return firstOf(cases[k][1:], anyRecord) != nil }) {
			all, first := slices.Clip(cases[k][0]), cases[k][0][0]
			for _, other := range keys {
				if other != k && ends.isReplaced(&cases[other][0][0], &first, apart, ages[first.Run]) {
					all = append(all, cases[other][0]...)
				}
			}
			if byAge := func(a, b Sample) int { return cmp.Compare(ages[a.Run], ages[b.Run]) }; !slices.IsSortedFunc(all, byAge) {
				all = slices.SortedStableFunc(slices.Values(all), byAge)
			}
			cases[k][0] = all
		}
	}
}

// A settingValue is one value of a dimension.
type settingValue struct{ name, value string }

// settingEnds holds the age of the last run that had each value. The variants come after all runs of the baseline.
type settingEnds map[settingValue]int

func newSettingEnds(cases map[string][][]Sample, keys, apart []string, ages map[string]int) settingEnds {
	ends := settingEnds{}
	for _, k := range keys {
		for side, results := range cases[k] {
			if len(results) == 0 {
				continue
			}
			last, age := &results[len(results)-1], math.MaxInt
			if side == 0 {
				age = ages[last.Run]
			}
			for _, d := range apart {
				v := settingValue{d, dimension(last, d)}
				ends[v] = max(ends[v], age)
			}
		}
	}
	return ends
}

// isReplaced reports whether all values in which old differs from current had ended when that began. One that is still
// measured belongs to another test.
func (ends settingEnds) isReplaced(old, current *Sample, apart []string, began int) bool {
	return sliceutil.All(apart, func(d string) bool {
		value := dimension(old, d)
		return value == dimension(current, d) || ends[settingValue{d, value}] < began
	})
}

// earliest returns the first launches of one case that have a speed.
func earliest(results []Sample) []Sample {
	launches := map[launchID]bool{}
	return sliceutil.Filter(results, func(r Sample) bool {
		id := launchID{r.Run, r.Launch}
		if len(launches) < firstLaunches && isMeasured(&r) && !r.IsPrediction() {
			launches[id] = true
		}
		return launches[id]
	})
}

// fasterFiles returns the files against which a variant takes longer by the fraction by, in the cases of some rows. Without
// them, the variant has the level of the directory.
func (p *past) fasterFiles(slow []Row, by float64) []string {
	isSlow, isFaster := map[string]bool{}, map[string]bool{}
	for i := range slow {
		isSlow[slow[i].caseName()] = true
	}
	for _, row := range sliceutil.Filter(p.first.Rows, func(r Row) bool { return isSlow[r.caseName()] }) {
		for _, file := range sliceutil.GroupBy(p.cases[row.key][0], func(r Sample) string { return p.files[r.Run] }) {
			medians, means := newCell(file, row.byBusbw, CompareOptions{}), newMeansCell(file, row.byBusbw)
			takesLonger := func(x Cell) bool {
				return x.takesLongerThan(&medians, by) || x.means != nil && x.means.takesLongerThan(means, by)
			}
			if slices.ContainsFunc(row.Cells[1:], takesLonger) {
				isFaster[p.files[file[0].Run]] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(isFaster))
}
