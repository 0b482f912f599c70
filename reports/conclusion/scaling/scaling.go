// Package scaling arranges results in tables of sizes by numbers of nodes and ranks.
//
// A cell is a measurement, or the median of repeats of the same test. Tests that differ in a recorded setting, in their engine or in
// their hardware get a table each; traits.go lists what counts. Wrong data in any repeat takes the cell's bandwidth away.
// A log records only the settings that it prints, so logs that differ in another setting count as repeats.
package scaling

import (
	"cmp"
	"maps"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// A Table holds the results of one test.
type Table struct {
	Op string
	// Difference names what sets the table apart from the others of its operation, and from a test of all ranks. It may be "".
	Difference string
	Title      string // the operation, type, reduction, engine and placement, and the rest of Difference
	Whole      bool   // one group has all ranks
	Columns    []Column
	Sizes      []int64 // as requested, in ascending order
	Cells      []*Cell // by column, then by size; what was not measured has none

	traits traits
	runs   map[string]bool
}

// A Column is the extent of a test.
type Column struct {
	Nodes  int // 0 if a log does not show them
	Ranks  int // per group
	Groups int
}

func (c Column) compare(o Column) int {
	return cmp.Or(c.Nodes-o.Nodes, c.Ranks-o.Ranks, c.Groups-o.Groups)
}

// A Place identifies a cell of a table.
type Place struct {
	Column Column
	Size   int64 // bytes, as requested
}

func placeOf(r *record.Result) Place {
	return Place{Column{Nodes: r.Nodes, Ranks: r.Ranks, Groups: max(r.Groups, 1)}, r.NominalBytes()}
}

// A Cell merges all repeats of a test at one place. Each launch of each run is a repeat.
type Cell struct {
	record.Measurement
	Place
	Repeats          []*record.Result
	Fastest, Slowest float64 // seconds of the repeats; 0 if none was timed
	JobFailed        bool    // the log of a repeat reports a failure elsewhere
}

// MaxSpread is how much longer than the fastest repeat the slowest may take, as a fraction, for them to agree.
const MaxSpread = 0.10

// Valid reports whether the cell has a time that counts.
func (c *Cell) Valid() bool { return c.Timed && !c.HasWrongData() }

// Disagrees reports whether the repeats differ by more than MaxSpread.
func (c *Cell) Disagrees() bool { return c.Valid() && c.Slowest > (1+MaxSpread)*c.Fastest }

// BusbwAt returns the GB/s that the cell's collective has if it takes so many seconds, or 0 if it has no bandwidth.
func (c *Cell) BusbwAt(seconds float64) float64 {
	gbps, ok := c.Busbw()
	if !ok || seconds <= 0 {
		return 0
	}
	return gbps * c.Stats.Median / seconds
}

// SlowestRepeat returns the repeat that took the longest. c must be Valid, and not a prediction.
func (c *Cell) SlowestRepeat() *record.Result {
	return slices.MaxFunc(sliceutil.Filter(c.Repeats, isTimed), func(a, b *record.Result) int {
		return cmp.Compare(a.LaunchTime(), b.LaunchTime())
	})
}

func isOfFailedJob(r *record.Result) bool { return r.Stated != nil && r.Stated.Crash != "" }

func newCell(place Place, repeats []*record.Result) *Cell {
	c := &Cell{Measurement: record.Merge(repeats), Place: place, Repeats: repeats}
	for _, r := range repeats {
		if isTimed(r) {
			t := r.LaunchTime()
			c.Fastest, c.Slowest = min(cmp.Or(c.Fastest, t), t), max(c.Slowest, t)
			c.JobFailed = c.JobFailed || isOfFailedJob(r)
		}
	}
	return c
}

func isTimed(r *record.Result) bool { return r.Error == "" && len(r.Seconds) > 0 }

// HasFault reports whether r failed or has wrong data.
func HasFault(r *record.Result) bool { return r.Error != "" || r.HasWrongData() }

// Takes reports whether r belongs in a table: it is a known collective that moves data, and not a test of pairs, blocks or devices.
func Takes(r *record.Result) bool {
	_, err := schedule.ParseOp(r.Op)
	isOfAllNodes := (r.HasStandardScope() || r.Scope == "") && len(r.Blocks) == 0
	isCollective := err == nil && isOfAllNodes && r.Incident == nil
	hasOutcome := isTimed(r) || HasFault(r) || r.IsPrediction()
	return isCollective && hasOutcome && r.Ranks > 1 && r.Bytes > 0
}

// IsOfEachNode reports whether several nodes were measured side by side, which says nothing about their number. A report keeps the
// run's own table for that.
func IsOfEachNode(r *record.Result) bool {
	return r.Scope == record.IntraScope && r.Nodes > 1 && r.Groups > 1
}

// Tables arranges the results that it Takes. The tables of an operation are adjacent, in the order of their first results.
// A result that was stored for two scopes is one repeat.
func Tables(results []record.Result) []*Table {
	return TablesOf(slices.DeleteFunc(sliceutil.Pointers(results), record.IsCopyAmong(results)))
}

// TablesOf is like [Tables] for selected results, which the caller has passed through record.WithoutCopies.
func TablesOf(results []*record.Result) (tables []*Table) {
	for _, tests := range testsByOp(results) {
		differing := differingTraits(tests)
		for _, t := range tests {
			tables = append(tables, t.table(differing))
		}
	}
	return tables
}

func testsByOp(results []*record.Result) (all [][]*test) {
	taken := sliceutil.Filter(results, Takes)
	machines := machinesOf(results)
	for _, ofOp := range sliceutil.GroupBy(taken, func(r *record.Result) string { return r.Op }) {
		var tests []*test
		for _, same := range sliceutil.GroupBy(ofOp, func(r *record.Result) testKey { return testKeyOf(r, machines) }) {
			tests = append(tests, byPlacement(traitsOf(same[0], machines), same)...)
		}
		all = append(all, joinUnversioned(joinSingleNodes(joinFailures(tests))))
	}
	return all
}

// A test holds the results of one table.
type test struct {
	traits  traits
	results []*record.Result
}

// byPlacement separates the results out of place from those in place. Where a run measured both, the one in place adds only its faults.
func byPlacement(common traits, results []*record.Result) (tests []*test) {
	type runPlace struct {
		run   string
		place Place
	}
	var outOfPlace, inPlace []*record.Result
	hasTwin := map[runPlace]bool{}
	for _, r := range results {
		if !r.InPlace {
			outOfPlace = append(outOfPlace, r)
			hasTwin[runPlace{r.Run, placeOf(r)}] = true
		}
	}
	for _, r := range results {
		switch {
		case !r.InPlace:
		case !hasTwin[runPlace{r.Run, placeOf(r)}]:
			inPlace = append(inPlace, r)
		case HasFault(r):
			outOfPlace = append(outOfPlace, r)
		}
	}
	for _, part := range [][]*record.Result{outOfPlace, inPlace} {
		if len(part) > 0 {
			t := &test{traits: maps.Clone(common), results: part}
			t.traits[trait{kind: placement}] = part[0].Placement()
			tests = append(tests, t)
		}
	}
	return tests
}

// joinFailures moves the tests that failed before their first result into the only test that they can have been.
func joinFailures(tests []*test) []*test {
	hasRun := func(t *test) bool {
		return !sliceutil.All(t.results, func(r *record.Result) bool { return r.Error != "" })
	}
	for _, alike := range sliceutil.GroupBy(tests, func(t *test) string { return t.traits.without(trait.isKnownLate).key() }) {
		ran := sliceutil.Filter(alike, hasRun)
		for _, t := range alike {
			if len(ran) == 1 && t != ran[0] && ran[0].traits.includes(t.traits) {
				ran[0].results = append(ran[0].results, t.results...)
				t.results = nil
			}
		}
	}
	return sliceutil.Filter(tests, func(t *test) bool { return t.results != nil })
}

func onOneNode(r *record.Result) bool { return r.Nodes == 1 }

// joinSingleNodes moves each test on one node into the series that lacks it and only adds traits of the network, the fewer the better.
// One node has no network, and NCCL logs a variable only when it reads it.
func joinSingleNodes(tests []*test) []*test {
	for _, alike := range sliceutil.GroupBy(tests, func(t *test) string { return t.traits.without(trait.isOfNetwork).key() }) {
		open := sliceutil.Filter(alike, func(t *test) bool { return !slices.ContainsFunc(t.results, onOneNode) })
		slices.SortStableFunc(open, func(a, b *test) int { return len(a.traits) - len(b.traits) })
		for _, single := range sliceutil.Filter(alike, func(t *test) bool { return sliceutil.All(t.results, onOneNode) }) {
			if i := slices.IndexFunc(open, func(t *test) bool { return t.traits.includes(single.traits) }); i >= 0 {
				open[i].results = append(open[i].results, single.results...)
				single.results = nil
				open = slices.Delete(open, i, i+1)
			}
		}
	}
	return sliceutil.Filter(tests, func(t *test) bool { return t.results != nil })
}

// joinUnversioned moves the logs that do not print NCCL's version into the series that lacks their node counts, if the other logs show
// only one version. Whether a log prints it depends on NCCL_DEBUG, which people often set only between nodes.
func joinUnversioned(tests []*test) []*test {
	version := trait{setting, record.ImportedNCCLVersion}
	series := sliceutil.Filter(tests, func(t *test) bool { return t.traits[version] != "" })
	if len(sliceutil.Distinct(sliceutil.Map(series, func(t *test) string { return t.traits[version] }))) != 1 {
		return tests
	}
	slices.SortStableFunc(series, func(a, b *test) int { return len(a.traits) - len(b.traits) })
	for _, t := range sliceutil.Filter(tests, func(t *test) bool { return t.traits[version] == "" }) {
		for _, target := range series {
			target.takeCounts(t, target.traits.without(func(x trait) bool { return x == version }))
		}
	}
	return sliceutil.Filter(tests, func(t *test) bool { return len(t.results) > 0 })
}

// takeCounts moves the node counts that t lacks from another test, if that has the traits alike. One node needs none of the network.
func (t *test) takeCounts(from *test, alike traits) {
	own, offered := t.columns(), from.columns()
	overlaps := slices.ContainsFunc(offered, func(c Column) bool { return slices.Contains(own, c) })
	isLongerSeries := overlaps && len(offered) > len(own) // it must not lose its counts to a second test of one of them
	fitsOneNode := alike.includes(from.traits) && maps.Equal(alike.without(trait.isOfNetwork), from.traits.without(trait.isOfNetwork))
	if isLongerSeries || !fitsOneNode {
		return
	}
	fitsAnyCount := maps.Equal(alike, from.traits)
	moves := func(r *record.Result) bool {
		hasCount := slices.ContainsFunc(own, func(c Column) bool { return c.Nodes == r.Nodes })
		return r.Nodes > 0 && !hasCount && (fitsAnyCount || onOneNode(r))
	}
	t.results = append(t.results, sliceutil.Filter(from.results, moves)...)
	from.results = slices.DeleteFunc(from.results, moves)
}

func (t *test) columns() []Column {
	return sliceutil.Distinct(sliceutil.Map(t.results, func(r *record.Result) Column { return placeOf(r).Column }))
}

func (t *test) table(differing []trait) *Table {
	op := t.results[0].Op
	table := &Table{
		Op: op, Difference: t.traits.describe(differing), Title: t.traits.title(op, differing), Whole: t.traits[trait{kind: grouping}] == "",
		traits: t.traits, runs: map[string]bool{},
	}
	for _, r := range t.results {
		table.runs[r.Run] = true
	}
	for _, repeats := range sliceutil.GroupBy(t.results, placeOf) {
		table.Cells = append(table.Cells, newCell(placeOf(repeats[0]), repeats))
	}
	slices.SortFunc(table.Cells, func(a, b *Cell) int { return cmp.Or(a.Column.compare(b.Column), cmp.Compare(a.Size, b.Size)) })
	table.Columns = slices.Compact(sliceutil.Map(table.Cells, func(c *Cell) Column { return c.Column }))
	sizes := sliceutil.Map(table.Cells, func(c *Cell) int64 { return c.Size })
	slices.Sort(sizes)
	table.Sizes = slices.Compact(sizes)
	return table
}
