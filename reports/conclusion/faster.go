package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/sizerange"
)

// algorithmMargin is the smallest change of speed that counts between algorithms. It equals the default of compare's --margin.
const algorithmMargin = 0.02

// An algorithmCurve compares one algorithm with the fastest other one in each case.
type algorithmCurve struct {
	name   string
	points []sizerange.Point
	ranges []sizerange.Range
}

// A win is a range, or a part of one, in which an algorithm is the fastest.
type win struct {
	sizerange.Span
	algorithm, where string
}

// A tie is one or more adjacent ranges without a winner.
type tie struct {
	sizerange.Span
	text string
}

// fasterText names the faster algorithms of each operation that the last run measured with several. It judges the widest scope.
// With too few launches for a test, it gives their numbers instead.
func fasterText(measurements []record.Measurement) string {
	own := sliceutil.Filter(sliceutil.Pointers(measurements), func(m *record.Measurement) bool {
		return m.Run == measurements[len(measurements)-1].Run && m.HasStandardScope() && !m.IsPrediction() && m.Algorithm != ""
	})
	var lines []string
	untested := false
	for _, ofOp := range sliceutil.GroupBy(own, func(m *record.Measurement) string { return m.Op }) {
		cases := comparableCases(ofOp)
		if cases == nil {
			continue
		}
		name := textfmt.Words(cases[0][0].Op, cases[0][0].Scope) + ": "
		if tested := sliceutil.Filter(cases, hasEnoughLaunches); tested != nil {
			lines = append(lines, name+describeCurves(algorithmCurves(tested)))
		} else {
			lines, untested = append(lines, name+describeUntested(cases)), true
		}
	}
	if untested {
		lines = append(lines, fmt.Sprintf("no winner without a test, which needs --launches %d", stats.MinSamplesForInterval))
	}
	return strings.Join(lines, "; ")
}

func hasEnoughLaunches(of []*record.Measurement) bool {
	return sliceutil.All(of, func(m *record.Measurement) bool { return m.Launches >= stats.MinSamplesForInterval })
}

// describeUntested gives each algorithm's result at the smallest and the largest size.
func describeUntested(cases [][]*record.Measurement) string {
	bySize := func(a, b []*record.Measurement) int { return cmp.Compare(a[0].RequestedBytes(), b[0].RequestedBytes()) }
	ends := [][]*record.Measurement{slices.MinFunc(cases, bySize), slices.MaxFunc(cases, bySize)}
	return strings.Join(sliceutil.Distinct(sliceutil.Map(ends, describeCase)), ", ")
}

// describeCase returns a text such as "ring 22.0 µs and tree 12.0 µs at 8 B". Above the small sizes, it gives bus bandwidths.
func describeCase(of []*record.Measurement) string {
	size := of[0].RequestedBytes()
	results := sliceutil.Map(of, func(m *record.Measurement) string {
		value := textfmt.Time(m.Stats.Median)
		if gbps, ok := m.Busbw(); ok && size > sizerange.MaxSmall {
			value = textfmt.PreciseRate(gbps) + " GB/s"
		}
		return textfmt.SanitizeCell(m.RequestedAlgorithm()) + " " + value
	})
	return textfmt.And(results) + " at " + textfmt.Size(size)
}

// comparableCases returns the cases of one operation that several algorithms ran, in the widest scope that has any. There are
// none after wrong data, because a wrong algorithm must not win.
func comparableCases(all []*record.Measurement) [][]*record.Measurement {
	if slices.ContainsFunc(all, (*record.Measurement).HasWrongData) {
		return nil
	}
	all = sliceutil.Filter(all, func(m *record.Measurement) bool { return m.Stats.Median > 0 && m.Bytes > 0 && m.Ranks > 1 })
	for _, scope := range []string{record.GlobalScope, record.CrossScope, record.IntraScope} {
		inScope := sliceutil.Filter(all, func(m *record.Measurement) bool { return m.Scope == scope })
		cases := sliceutil.Filter(sliceutil.GroupBy(inScope, caseWithoutAlgorithm), hasSeveralAlgorithms)
		if cases != nil {
			return withoutRedundantAuto(cases)
		}
	}
	return nil
}

func caseWithoutAlgorithm(m *record.Measurement) string {
	r := m.Result
	r.Algorithm, r.Auto = "", false
	return r.Key()
}

func hasSeveralAlgorithms(of []*record.Measurement) bool {
	return slices.ContainsFunc(of, func(m *record.Measurement) bool { return m.RequestedAlgorithm() != of[0].RequestedAlgorithm() })
}

// withoutRedundantAuto removes auto if it only chose among the named algorithms. It would tie with each winner.
func withoutRedundantAuto(cases [][]*record.Measurement) (without [][]*record.Measurement) {
	algorithm := func(m *record.Measurement) string { return m.Algorithm }
	for _, of := range cases {
		named := sliceutil.Filter(of, func(m *record.Measurement) bool { return !m.Auto })
		if len(named) < 2 || len(sliceutil.GroupBy(of, algorithm)) > len(named) {
			return cases
		}
		without = append(without, named)
	}
	return without
}

func algorithmCurves(cases [][]*record.Measurement) (curves []*algorithmCurve) {
	timeOf := func(m *record.Measurement) sizerange.Time {
		return sizerange.Time{Median: m.Stats.Median, Interval: m.Stats.Interval, Launches: m.Launches}
	}
	byName := map[string]*algorithmCurve{}
	for _, of := range cases {
		byTime := slices.SortedFunc(slices.Values(of), func(a, b *record.Measurement) int { return cmp.Compare(a.Stats.Median, b.Stats.Median) })
		for _, m := range of {
			name, rival := m.RequestedAlgorithm(), byTime[0]
			if rival == m {
				rival = byTime[1]
			}
			if byName[name] == nil {
				byName[name] = &algorithmCurve{name: textfmt.SanitizeCell(name)}
				curves = append(curves, byName[name])
			}
			point := sizerange.PointOf(m.RequestedBytes(), timeOf(m), timeOf(rival), algorithmMargin)
			if m.Algorithm == rival.Algorithm { // auto against its own choice
				point.Evidence = sizerange.Noise
			}
			byName[name].points = append(byName[name].points, point)
		}
	}
	for _, c := range curves {
		c.ranges = sizerange.Judge(c.points)
	}
	return curves
}

// describeCurves returns the winners by size, their crossovers, and the ranges without a winner.
func describeCurves(curves []*algorithmCurve) string {
	var wins []win
	var ties []tie
	followsTie := false
	for _, class := range sizerange.Classes() {
		sizes, measured := sizesIn(curves, class)
		if !measured {
			continue
		}
		own, text := winsIn(curves, class), tieText(curves, class)
		switch {
		case own != nil:
			wins = append(wins, own...)
		case followsTie && ties[len(ties)-1].text == text:
			ties[len(ties)-1].To = sizes.To
		default:
			ties = append(ties, tie{sizes, text})
		}
		followsTie = own == nil
	}
	var phrases []string
	for i, w := range wins {
		subject := w.algorithm
		if i == 0 {
			subject += " is faster"
		}
		phrases = append(phrases, fmt.Sprintf("%s %s (+%s)", subject, w.where, textfmt.Percent(w.Change)))
	}
	if between := crossovers(curves, wins); between != nil {
		phrases = append(phrases, "crossover "+textfmt.And(between))
	}
	for _, same := range sliceutil.GroupBy(ties, func(t tie) string { return t.text }) {
		phrases = append(phrases, same[0].text+" "+textfmt.And(sliceutil.Map(same, tie.Sizes)))
	}
	return strings.Join(phrases, ", ")
}

// sizesIn returns the sizes of a class that any algorithm ran.
func sizesIn(curves []*algorithmCurve, class sizerange.Class) (sizes sizerange.Span, measured bool) {
	for _, c := range curves {
		if r, ok := sizerange.Find(c.ranges, class); ok {
			sizes.From, sizes.To = min(cmp.Or(sizes.From, r.From), r.From), max(sizes.To, r.To)
		}
	}
	return sizes, sizes.To > 0
}

// winsIn returns the winner of a class, if it has one, and then those of its parts.
func winsIn(curves []*algorithmCurve, class sizerange.Class) (wins []win) {
	var parts []win
	for _, c := range curves {
		r, _ := sizerange.Find(c.ranges, class)
		if r.Direction == sizerange.Faster {
			wins = append(wins, win{r.Span, c.name, r.Sizes()})
		}
		for _, part := range r.Parts {
			if part.Direction == sizerange.Faster {
				parts = append(parts, win{part, c.name, part.Sizes()})
			}
		}
	}
	if wins != nil && parts != nil {
		wins[0].where = "at most sizes " + wins[0].Sizes()
	}
	slices.SortStableFunc(parts, func(a, b win) int { return cmp.Compare(a.From, b.From) })
	return append(wins, parts...)
}

// tieText names the algorithms that are not slower in a class that has no winner.
func tieText(curves []*algorithmCurve, class sizerange.Class) string {
	var names []string
	for _, c := range curves {
		if r, ok := sizerange.Find(c.ranges, class); ok && r.Direction == sizerange.Tie {
			names = append(names, c.name)
		}
	}
	if len(names) < 2 { // they take turns
		return "no clear winner"
	}
	return textfmt.And(names) + " are within the noise"
}

// crossovers returns the last size of each winner and the first of the next. Odd sizes that belong to no win do not count.
func crossovers(curves []*algorithmCurve, wins []win) (between []string) {
	type lead struct {
		algorithm string
		bytes     int64
	}
	var leads, kept []lead
	for _, c := range curves {
		for _, bytes := range sizerange.SizesWith(sizerange.Faster, c.points) {
			leads = append(leads, lead{c.name, bytes})
		}
	}
	slices.SortStableFunc(leads, func(a, b lead) int { return cmp.Compare(a.bytes, b.bytes) })
	for _, run := range sliceutil.Runs(leads, func(a, b lead) bool { return a.algorithm == b.algorithm }) {
		first, last := run[0], run[len(run)-1]
		overlaps := func(w win) bool { return w.algorithm == first.algorithm && w.From <= last.bytes && first.bytes <= w.To }
		if slices.ContainsFunc(wins, overlaps) {
			kept = append(kept, run...)
		}
	}
	for i := 1; i < len(kept); i++ {
		if a, b := kept[i-1], kept[i]; a.algorithm != b.algorithm {
			between = append(between, fmt.Sprintf("between %s and %s", textfmt.Size(a.bytes), textfmt.Size(b.bytes)))
		}
	}
	return between
}
