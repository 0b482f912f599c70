package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// A gap is what keeps a side from being compared in every case. A variant can lack cases of the baseline, and the baseline
// those of any variant.
type gap struct {
	lost    []Row // cases that it planned, or lost to a crash or a cut
	skipped []Row // cases that it never asked for
	// The next two name what it planned, and neither it nor the other side measured.
	aborted []string // because of a crash or a cut
	omitted []string // although it finished, as when the largest sizes do not fit into memory

	crashes       string // those that exceed the baseline's; see judgeCrashes
	sharedCrashes string // those that do not
	stops         string // see judgeStops
	end           string // how it ended early, to follow its name
}

// coverage is what the runs of a side planned and measured.
type coverage struct {
	apart       []string
	short       []run            // the runs that did not measure all that they planned
	largest     map[string]int64 // the largest measured size, by tableKey
	ops         map[string]bool  // that it measured
	hasWholeRun bool
	endsEarly   bool // its last run did not finish, or its log failed, so that further tests may be lost
	end         string
}

func newCoverage(results []Sample, apart []string) *coverage {
	v := &coverage{apart: apart, largest: map[string]int64{}, ops: measuredOps(results)}
	failed := slices.ContainsFunc(results, func(r Sample) bool { return crashOf(&r) != "" || r.HasWrongData() })
	for _, u := range runsOf(results, apart) {
		for table, size := range u.largest {
			v.largest[table] = max(v.largest[table], size)
		}
		mayLackCases := u.isCut() || u.isIncomplete() && !u.hasAllCases()
		if mayLackCases || u.hasPlan() {
			v.short = append(v.short, u)
		} else {
			v.hasWholeRun = true
		}
		v.endsEarly, v.end = mayLackCases || u.first.LogFailure() != "", cmp.Or(v.end, u.endText(failed))
	}
	return v
}

func measuredOps(results []Sample) map[string]bool {
	ops := map[string]bool{}
	for i := range results {
		if isMeasured(&results[i]) {
			ops[results[i].Op] = true
		}
	}
	return ops
}

// lost reports whether the side planned the case of r, or may have lost it to a crash or a cut.
func (v *coverage) lost(r *Sample) bool {
	table := tableKey(r, v.apart)
	_, began := v.largest[table]
	failedSomewhere := v.endsEarly && v.short == nil // some logs, such as those of perftest, do not say where
	if v.endsEarly && !began || failedSomewhere {
		return true
	}
	return slices.ContainsFunc(v.short, func(u run) bool {
		_, began := u.largest[table]
		switch {
		case u.isIncomplete(): // it states only how many results it planned
			return !v.hasWholeRun
		case u.first.Error != "": // it has no row that would show its table
			return (u.first.Op == r.Op || u.first.Op == record.UnknownOp && !v.ops[r.Op]) && u.plansSize(r)
		}
		return began && u.plansSize(r)
	})
}

// isRecovered reports whether r stands for an imported test that failed before its first row, and another launch ran it.
// ops are the operations that its side measured.
func isRecovered(r *Sample, ops map[string]bool) bool {
	ranElsewhere := ops[r.Op] || r.Op == record.UnknownOp && len(ops) > 0
	return r.IsImported() && hasError(r) && ranElsewhere
}

// isEarlyCrash reports whether a case has only such records on every side. They count as crashes, and are no case of their own.
func isEarlyCrash(bySide [][]Sample, ops []map[string]bool) bool {
	for side, results := range bySide {
		if slices.ContainsFunc(results, func(r Sample) bool { return !isRecovered(&r, ops[side]) }) {
			return false
		}
	}
	return true
}

// addUnreached adds to g the sizes that no launch of a test got to.
func (v *coverage) addUnreached(g *gap) {
	for _, u := range v.short {
		for _, table := range slices.Sorted(maps.Keys(u.largest)) {
			what := textfmt.SanitizeCell(u.first.Op) + " above " + textfmt.Size(v.largest[table])
			switch {
			case !u.plansMoreThan(v.largest[table]):
			case u.isCut():
				g.aborted = textfmt.AppendUnique(g.aborted, what)
			default:
				g.omitted = textfmt.AppendUnique(g.omitted, what)
			}
		}
	}
}

// missingRow returns the row of a case that a side lacks. r is another side's result.
func missingRow(key string, r *Sample, apart []string) Row {
	row := emptyRow(r, apart)
	row.key = key
	return row
}

// findGaps returns the gap of each side. Size 0 measures nothing, so it is never missed.
func findGaps(sides []Input, cases map[string][][]Sample, order, apart []string) []gap {
	gaps := make([]gap, len(sides))
	for side := range sides {
		v, g := newCoverage(sides[side].Samples, apart), &gaps[side]
		for _, k := range order {
			own, others := cases[k][side:side+1], cases[k][:1]
			if side == 0 {
				others = cases[k][1:]
			}
			theirs, failure := firstOf(others, isMeasured), firstOf(own, hasError)
			switch {
			case firstOf(own, isMeasured) != nil:
			case failure != nil: // if the other side has measured the case, its row says FAILED
				if theirs == nil && !isRecovered(failure, v.ops) {
					g.aborted = textfmt.AppendUnique(g.aborted, textfmt.SanitizeCell(failure.Op))
				}
			case theirs == nil || theirs.Bytes == 0:
			case v.lost(theirs):
				g.lost = append(g.lost, missingRow(k, theirs, apart))
			default:
				g.skipped = append(g.skipped, missingRow(k, theirs, apart))
			}
		}
		if g.lost == nil {
			v.addUnreached(g)
		} else {
			g.aborted = nil // the lost cases name the same tests
		}
		if side > 0 {
			g.judgeCrashes(sides[0].Samples, sides[side].Samples, v.ops)
			g.stops = judgeStops(sides[0].Samples, sides[side].Samples, v.ops)
		}
		if side > 0 || g.lost != nil { // a directory of earlier results may hold a run that was interrupted long ago
			g.end = cmp.Or(g.crashes, g.sharedCrashes, v.end)
		}
	}
	return gaps
}

func anyRecord(*Sample) bool  { return true }
func hasError(r *Sample) bool { return r.Error != "" }

// firstOf returns the first record of any side that matches, or nil.
func firstOf(sides [][]Sample, match func(*Sample) bool) *Sample {
	for _, results := range sides {
		for i := range results {
			if match(&results[i]) {
				return &results[i]
			}
		}
	}
	return nil
}

// gap returns the gap of a side. A comparison with a job, or one that was decoded from JSON, has none.
func (c *Comparison) gap(side int) gap {
	if c.gaps == nil {
		return gap{}
	}
	return c.gaps[side]
}

// untested returns the rows in which both a variant and the baseline have launches, but too few for a test, and the number
// of rows in which both have any.
func (c *Comparison) untested(side int) (rows []Row, common int) {
	for _, r := range c.Rows {
		if x := &r.Cells[side]; x.Change != nil {
			common++
			if x.lacksLaunches() {
				rows = append(rows, r)
			}
		}
	}
	return rows, common
}

// addUnjudged names what the comparison could not compare.
func (c *Comparison) addUnjudged(out *conclusion.Conclusion) {
	for side := range c.gaps {
		g, name := &c.gaps[side], c.label(side)
		out.AddUnjudged(casesText(g.lost, "that "+name+" lost"))
		out.AddUnjudged(casesText(g.skipped, "that "+name+" did not run"))
		if planned := slices.Concat(g.aborted, g.omitted); len(planned) > 0 {
			out.AddUnjudged(textfmt.Some(planned) + ", which " + name + " planned but did not measure")
		}
		if few, common := c.untested(side); len(few) < common { // otherwise the speed says how often it was measured
			out.AddUnjudged(casesText(few, "with too few launches to test "+name))
		}
	}
}

// maxNamedTables is the most tables whose sizes a list of cases names.
const maxNamedTables = 3

// casesText returns a text such as "30 cases that new lost: all_reduce float sum, 512 KiB to 8 GiB", or "" without rows.
func casesText(rows []Row, which string) string {
	if len(rows) == 0 {
		return ""
	}
	tables := sliceutil.GroupBy(rows, func(r Row) string { return r.titleWith("") })
	var names []string
	for _, table := range tables[:min(len(tables), maxNamedTables)] {
		name := table[0].titleWith("")
		if sliceutil.All(table, func(r Row) bool { return r.InPlace }) {
			name = table[0].title()
		}
		sizes := sliceutil.Map(table, func(r Row) int64 { return r.Bytes })
		names = append(names, name+", "+sizeRange(slices.Min(sizes), slices.Max(sizes)))
	}
	if more := len(tables) - len(names); more > 0 {
		names = append(names, textfmt.Count(more, "more test"))
	}
	return fmt.Sprintf("%s %s: %s", textfmt.Count(len(rows), "case"), which, strings.Join(names, ", and "))
}

func sizeRange(from, to int64) string {
	if from == to {
		return textfmt.Size(from)
	}
	return textfmt.Size(from) + " to " + textfmt.Size(to)
}
