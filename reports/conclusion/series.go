package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/record"
	"busbw/reports/scaling"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// IsSeries reports whether the results are runs or logs that have measured an operation on several node counts.
func IsSeries(results []record.Result) bool {
	nodesOfOp, differ := map[string]int{}, false
	for i := range results {
		r := &results[i]
		if r.IsIncident() {
			continue
		}
		if !mayBeInSeries(r) {
			return false
		}
		nodesOfOp[r.Op] = cmp.Or(nodesOfOp[r.Op], r.Nodes)
		differ = differ || nodesOfOp[r.Op] != r.Nodes
	}
	return differ
}

func mayBeInSeries(r *record.Result) bool {
	return r.IsOfRunOrImport() && !r.LinkTest() && r.Nodes > 0
}

// withoutSmallerCounts leaves only the largest node count of the last run. Stragglers and algorithms compare only within a count.
func withoutSmallerCounts(results []record.Result, measurements []record.Measurement) ([]record.Result, []record.Measurement) {
	run, largest := results[len(results)-1].Run, 0
	for i := range results {
		if results[i].Run == run {
			largest = max(largest, results[i].Nodes)
		}
	}
	stays := func(r record.Result) bool { return r.Run != run || r.Nodes == largest }
	return sliceutil.View(results, stays), sliceutil.View(measurements, func(m record.Measurement) bool { return stays(m.Result) })
}

func onNodes(nodes int) string { return "on " + textfmt.Count(nodes, "node") }

// nameAmong is nameOf with the node count, or else the run or log, if others have another.
func nameAmong(m *record.Measurement, all []*record.Measurement) string {
	if mayBeInSeries(&m.Result) && slices.ContainsFunc(all, func(other *record.Measurement) bool { return other.Nodes != m.Nodes }) {
		return nameOf(m) + " " + onNodes(m.Nodes)
	}
	if slices.ContainsFunc(all, func(other *record.Measurement) bool { return other.Run != m.Run }) {
		return nameOf(m) + runSuffix(m, commonPrefix(sliceutil.Map(all, func(m *record.Measurement) string { return m.Run })))
	}
	return nameOf(m)
}

// setSeriesSpeed replaces the speed line, and says which count the other lines are about: that of last.
func (c *Conclusion) setSeriesSpeed(measurements []record.Measurement, last *record.Result) {
	c.Speed = describeSeries(measurements)
	if !last.IsImported() { // the limit line names its log
		c.Limit, c.Faster = withCount(last.Nodes, c.Limit), withCount(last.Nodes, c.Faster)
	}
}

// withCount begins a line, unless it is empty, with the node count that it is about.
func withCount(nodes int, line string) string {
	if line == "" {
		return ""
	}
	return onNodes(nodes) + ", " + line
}

// A seriesTest is what the speed line follows over the node counts.
type seriesTest struct {
	op, engine, memory string
	algorithm          string // if its run compared several
	groups             string // "" for one group of all ranks, whose scope depends on the count
	setup              string // the hardware and settings, if they differ
}

// A seriesPoint is the headline of a test in one run, on one node count.
type seriesPoint struct {
	*record.Measurement
	test seriesTest
}

// seriesPoints returns the headlines of each run and count. Like the grid, they are out of place if that was measured.
func seriesPoints(measurements []record.Measurement) (points []seriesPoint) {
	type part struct {
		run   string
		nodes int
	}
	all := sliceutil.Pointers(measurements)
	setups := scaling.Setups(sliceutil.Map(all, func(m *record.Measurement) *record.Result { return &m.Result }))
	var shown []*record.Measurement
	partOf := func(m *record.Measurement) part { return part{m.Run, m.Nodes} }
	for _, own := range sliceutil.GroupBy(all, partOf) {
		if outOfPlace := sliceutil.Filter(own, func(m *record.Measurement) bool { return !m.InPlace }); len(outOfPlace) > 0 {
			own = outOfPlace
		}
		shown = append(shown, own...)
	}
	for _, chosen := range sliceutil.GroupBy(atCommonSizes(shown, setups), partOf) {
		own, setupOf := sliceutil.Values(chosen), map[*record.Measurement]string{}
		for i := range own {
			setupOf[&own[i]] = setups[&chosen[i].Result]
		}
		for _, h := range headlines(own) {
			if h.compared == nil {
				h.compared = []algorithmResults{{results: h.fastest}}
			}
			for _, a := range h.compared {
				for _, m := range a.results.widestFirst() {
					points = append(points, seriesPoint{m, seriesTestOf(m, a.name, setupOf[m])})
				}
			}
		}
	}
	return sliceutil.Filter(points, func(p seriesPoint) bool { return p.Ranks != 1 })
}

// atCommonSizes leaves each count only the size at which the counts of its test are compared, if it has that size.
func atCommonSizes(measurements []*record.Measurement, setups map[*record.Result]string) []*record.Measurement {
	type series struct{ op, engine, setup string }
	seriesOf := func(m *record.Measurement) series { return series{m.Op, m.Engine, setups[&m.Result]} }
	placeOf := func(m *record.Measurement) scaling.Place {
		return scaling.Place{Column: scaling.Column{Nodes: m.Nodes, Ranks: m.TotalRanks()}, Size: m.NominalBytes()}
	}
	valid := sliceutil.Filter(measurements, func(m *record.Measurement) bool { return m.Timed && !m.HasWrongData() })
	isReplaced := map[*record.Measurement]bool{}
	for _, own := range sliceutil.GroupBy(valid, seriesOf) {
		size := scaling.CommonSize(sliceutil.Map(own, placeOf))
		for _, count := range sliceutil.GroupBy(own, func(m *record.Measurement) scaling.Column { return placeOf(m).Column }) {
			hasSize := slices.ContainsFunc(count, func(m *record.Measurement) bool { return m.NominalBytes() == size })
			for _, m := range count {
				isReplaced[m] = hasSize && m.NominalBytes() != size
			}
		}
	}
	return sliceutil.Filter(valid, func(m *record.Measurement) bool { return !isReplaced[m] })
}

func seriesTestOf(m *record.Measurement, algorithm, setup string) seriesTest {
	test := seriesTest{op: m.Op, engine: m.Engine, setup: setup}
	if !m.OnNCCL() {
		test.algorithm, test.memory = algorithm, m.Memory
	}
	if m.Split != nil {
		test.groups = "split " + m.SplitRule().String()
	} else if m.Groups > 1 {
		test.groups = m.Scope
	}
	return test
}

// describeSeries returns the speed line of a series: "all_reduce 4 GiB: 339.0 GB/s on 1 node, 92.13 GB/s on 16 nodes".
func describeSeries(measurements []record.Measurement) string {
	points := seriesPoints(measurements)
	tests := sliceutil.GroupBy(points, func(p seriesPoint) seriesTest { return p.test })
	var parts []string
	for _, own := range tests[:min(len(tests), maxTests)] {
		test := own[0].test
		if sliceutil.All(points, func(p seriesPoint) bool { return p.test.engine == test.engine && p.test.memory == test.memory }) {
			test.engine, test.memory = "", ""
		}
		counts := notableCounts(own)
		name := joinWords(testName(counts[0][0].Measurement), textfmt.Words(test.groups, test.engine, test.memory, test.algorithm))
		if test.setup != "" {
			name += " (" + test.setup + ")"
		}
		parts = append(parts, name+": "+countSpeeds(counts, hasFixedRanksPerNode(own)))
	}
	if len(tests) > maxTests {
		parts = append(parts, fmt.Sprintf("and %d more", len(tests)-maxTests))
	}
	return strings.Join(parts, "; ")
}

func hasFixedRanksPerNode(points []seriesPoint) bool {
	first := points[0]
	return sliceutil.All(points, func(p seriesPoint) bool { return p.TotalRanks()*first.Nodes == first.TotalRanks()*p.Nodes })
}

// countRuns holds a point for each run that has the largest size of one count of nodes and ranks, the slowest first.
type countRuns []seriesPoint

func (c countRuns) lowestBusbw() float64 {
	gbps, _ := c[0].Busbw()
	return gbps
}

// dipShare is the share of the slower end of a series below which a count between the ends is named too. The rest may be noise.
const dipShare = 0.9

// notableCounts returns the smallest and the largest count of a test, and the slowest one if those two would hide it.
func notableCounts(points []seriesPoint) []countRuns {
	byCount := func(a, b seriesPoint) int { return cmp.Or(a.Nodes-b.Nodes, a.TotalRanks()-b.TotalRanks()) }
	points = slices.SortedStableFunc(slices.Values(points), func(a, b seriesPoint) int {
		return cmp.Or(byCount(a, b), cmp.Compare(b.NominalBytes(), a.NominalBytes()), cmp.Compare(b.Stats.Median, a.Stats.Median))
	})
	var counts []countRuns
	for _, all := range sliceutil.Runs(points, func(a, b seriesPoint) bool { return byCount(a, b) == 0 }) {
		largest := sliceutil.Filter(all, func(p seriesPoint) bool { return p.NominalBytes() == all[0].NominalBytes() })
		runs := sliceutil.GroupBy(largest, func(p seriesPoint) string { return p.Run }) // on one node, intra and global are the same
		counts = append(counts, sliceutil.Map(runs, func(run []seriesPoint) seriesPoint { return run[0] }))
	}
	if len(counts) < 3 {
		return counts
	}
	first, last := counts[0], counts[len(counts)-1]
	slowest := slices.MinFunc(counts, func(a, b countRuns) int { return cmp.Compare(a.lowestBusbw(), b.lowestBusbw()) })
	if slowest.lowestBusbw() < dipShare*min(first.lowestBusbw(), last.lowestBusbw()) {
		return []countRuns{first, slowest, last}
	}
	return []countRuns{first, last}
}

// countSpeeds lists the speed of each count, with its size if that is not the first one's.
func countSpeeds(counts []countRuns, omitRanks bool) string {
	var parts []string
	for _, runs := range counts {
		m := runs[0].Measurement
		words := []string{speedText(m)}
		if len(runs) > 1 {
			prefix := commonPrefix(sliceutil.Map(runs, func(p seriesPoint) string { return p.Run }))
			words = []string{runRange(m, runs[len(runs)-1].Measurement, len(runs), prefix)}
		}
		if m.NominalBytes() != counts[0][0].NominalBytes() {
			words = append(words, "at", m.SizeText())
		}
		words = append(words, onNodes(m.Nodes))
		if !omitRanks {
			words = append(words, "with", textfmt.Count(m.TotalRanks(), "rank"))
		}
		parts = append(parts, joinWords(append(words, pathText(m), stagingText(m))...))
	}
	return strings.Join(parts, ", ")
}
