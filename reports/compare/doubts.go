package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
	"busbw/reports/stats/sizerange"
)

// A doubt keeps a comparison without regressions from passing its gate.
type doubt struct {
	why, next string
	slow      []Row // the cases that may be slower
}

// firstDoubt returns the doubt to resolve first, or nil. by is the fraction by which a variant may take longer.
func (c *Comparison) firstDoubt(by float64) *doubt {
	for side := 1; side < len(c.Sides); side++ {
		if d := c.doubtOfTests(side); d != nil {
			return d
		}
	}
	above := "a median loss above " + textfmt.Percent(by)
	if found := c.noisyLosses(by); found != nil {
		return found.doubt("noise keeps "+above+" from being significant", "add launches: "+c.noiseAdvice())
	}
	if found := c.byHost.noisyLosses(by); found != nil {
		return found.doubt("some hosts have "+above+", but too few launches for a test", "on those hosts, "+c.repeatAdvice())
	}
	if d := cmp.Or(c.doubtOfSlowLaunches(by), c.doubtOfUnknownSizes(by)); d != nil || c.past == nil {
		return d
	}
	if found := c.past.first.noisyLosses(by); found != nil {
		return found.doubt("noise keeps "+above+" since the first launches from being significant", "add launches: "+c.noiseAdvice())
	}
	return nil
}

// doubtOfTests returns how a variant did not run the tests as the baseline did, or nil. A directory of earlier results may hold any
// tests, so the variant need not cover it.
func (c *Comparison) doubtOfTests(side int) *doubt {
	name, base := c.label(side), c.label(0)
	if crashes := c.gap(side).sharedCrashes; crashes != "" {
		return &doubt{why: name + " " + crashes, next: "find the cause of the crashes"}
	}
	if changes := c.methodsOf(side); changes != nil {
		return &doubt{why: changes[0].sides + " differ in " + changes[0].what + ", which can feign or hide a loss", next: changes[0].step}
	}
	if i := slices.IndexFunc(c.carriers, func(change carrierChange) bool { return change.lost != "" }); i >= 0 {
		return &doubt{why: c.carriers[i].text, next: "find out why it did not run " + c.carriers[i].lost + ", and measure again"}
	}
	if c.past != nil || c.hasJob {
		return nil
	}
	if skipped := c.gap(side).skipped; skipped != nil {
		return &doubt{
			why:  name + " lacks " + casesText(skipped, "of "+base),
			next: fmt.Sprintf("measure %s with the tests and sizes of %s", name, base),
		}
	}
	if rows := sliceutil.Filter(c.Rows, func(r Row) bool { return r.Cells[side].hasFewerRanks }); rows != nil {
		return &doubt{
			why:  name + " has fewer ranks in " + casesText(rows, "of "+base),
			next: fmt.Sprintf("measure %s on as many nodes and GPUs as %s", name, base),
		}
	}
	return nil
}

// hasFewerRanks reports whether a variant ran a case on fewer ranks than the baseline, in all or in each group.
func hasFewerRanks(variant, baseline []Sample) bool {
	hasRanks := func(r *Sample) bool { return isMeasured(r) && r.Ranks > 0 }
	mine, base := firstOf([][]Sample{variant}, hasRanks), firstOf([][]Sample{baseline}, hasRanks)
	return mine != nil && base != nil && (mine.Ranks < base.Ranks || mine.TotalRanks() < base.TotalRanks())
}

// A loss is some cases in which a variant takes longer.
type loss struct {
	text string
	rows []*Row
}

type losses []loss

func (all losses) texts() []string { return sliceutil.Map(all, func(l loss) string { return l.text }) }

func (all losses) rows() (rows []Row) {
	for _, l := range all {
		for _, r := range l.rows {
			rows = append(rows, *r)
		}
	}
	return rows
}

func (all losses) doubt(why, next string) *doubt {
	return &doubt{why: why + ": " + textfmt.Some(all.texts()), next: next, slow: all.rows()}
}

// noisyLosses returns the sizes whose median takes longer by more than the fraction by, in a comparison without regressions.
// c may be nil.
func (c *Comparison) noisyLosses(by float64) (found losses) {
	if c == nil {
		return nil
	}
	for side := 1; side < len(c.Sides); side++ {
		for _, v := range c.curves(side) {
			add := func(rows []*Row, change float64, where string) {
				text := fmt.Sprintf("%s takes %s longer %s (%s)", c.label(side), textfmt.Percent(extraTime(change)), where, rows[0].curveTitle())
				found = append(found, loss{text, rows})
			}
			before := len(found)
			for _, r := range v.ranges {
				isCostOfMoreRanks := v.rows[0].byBusbw && r.Class == sizerange.Small && r.Direction == sizerange.Slower
				if extraTime(r.Change) > by && !isCostOfMoreRanks {
					rows := sliceutil.Filter(v.rows, func(row *Row) bool { return sizerange.ClassOf(row.Bytes) == r.Class })
					add(rows, r.Change, fmt.Sprintf("for %s messages", r.Class))
				}
			}
			if len(found) > before {
				continue
			}
			for _, rows := range slowSizes(v.rows, side, by) {
				add(rows, medianChange(rows, side), sizerange.Span{From: rows[0].Bytes, To: rows[len(rows)-1].Bytes}.Sizes())
			}
		}
	}
	return found
}

// slowSizes returns the runs of adjacent sizes of a curve that take longer by more than the fraction by. Among many sizes, noise
// alone makes a single one that slow, so that counts only if its verdict is unknown.
func slowSizes(curve []*Row, side int, by float64) (runs [][]*Row) {
	sizes := groupBySize(curve)
	isSlow := func(size []*Row) bool { return extraTime(medianChange(size, side)) > by }
	for _, run := range sliceutil.Runs(sizes, func(a, b []*Row) bool { return isSlow(a) == isSlow(b) }) {
		isUnknown := slices.ContainsFunc(run[0], func(r *Row) bool { return r.Cells[side].Inconclusive })
		if isSlow(run[0]) && (len(run) > 1 || isUnknown) {
			runs = append(runs, slices.Concat(run...))
		}
	}
	return runs
}

// groupBySize returns the rows of each size, the smallest first.
func groupBySize(curve []*Row) [][]*Row {
	curve = slices.SortedStableFunc(slices.Values(curve), func(a, b *Row) int { return cmp.Compare(a.Bytes, b.Bytes) })
	return sliceutil.GroupBy(curve, func(r *Row) int64 { return r.Bytes })
}

// doubtOfSlowLaunches returns the first sizes at which a variant has slow launches, or nil. A median hides up to half of them.
// Among many sizes, a single one has them by chance.
func (c *Comparison) doubtOfSlowLaunches(by float64) *doubt {
	for side := 1; side < len(c.Sides); side++ {
		isSlow := func(size []*Row) bool {
			return sliceutil.All(size, func(r *Row) bool { return r.hasSlowLaunches(side, by) })
		}
		for _, v := range c.curves(side) {
			sizes := groupBySize(v.rows)
			for _, run := range sliceutil.Runs(sizes, func(a, b []*Row) bool { return isSlow(a) == isSlow(b) }) {
				if isSlow(run[0]) && len(run) >= min(2, len(sizes)) {
					span := sizerange.Span{From: run[0][0].Bytes, To: run[len(run)-1][0].Bytes}
					return &doubt{
						why: fmt.Sprintf("several launches of %s take over %s longer than all of %s %s (%s)",
							c.label(side), textfmt.Percent(by), c.label(0), span.Sizes(), v.rows[0].curveTitle()),
						next: "find out how those launches differ, for example in their hosts",
					}
				}
			}
		}
	}
	return nil
}

// hasSlowLaunches reports whether a variant's median does not take longer by more than the fraction by, but several of its launches
// do, even against the baseline's slowest. They must be too many to be the slowest of both sides by chance.
func (r *Row) hasSlowLaunches(side int, by float64) bool {
	base, mine := independentSamples(&r.Cells[0], &r.Cells[side])
	slowest := slices.Min(base)
	slow := sliceutil.Count(mine, func(speed float64) bool { return extraTime(speed/slowest-1) > by })
	chance := math.Exp(stats.LnChoose(len(mine), slow) - stats.LnChoose(len(base)+len(mine), slow))
	return slow > 1 && chance < significanceLevel && extraTime(*r.Cells[side].Change) <= by
}

func medianChange(rows []*Row, side int) float64 {
	return math.Expm1(stats.Median(sliceutil.Map(rows, func(r *Row) float64 { return math.Log1p(*r.Cells[side].Change) })))
}

// doubtOfUnknownSizes returns the sizes of a variant at which noise hides large differences, and may hide a loss of the fraction by.
func (c *Comparison) doubtOfUnknownSizes(by float64) *doubt {
	for side := 1; side < len(c.Sides); side++ {
		unknown := sliceutil.Filter(c.Rows, func(r Row) bool {
			x := &r.Cells[side]
			return x.Inconclusive && extraTime(x.Between[0]) > by
		})
		if len(unknown) > 0 {
			return &doubt{why: "noise may hide a loss in " + casesText(unknown, "of "+c.label(side)), next: "add launches: " + c.noiseAdvice()}
		}
	}
	return nil
}
