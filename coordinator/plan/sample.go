package plan

import (
	"cmp"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
)

// A sample is the part of the measurements that a plan extends: one table of package scaling, and those with the same setup.
type sample struct {
	tables  []*scaling.Table // the leading one first
	others  []*scaling.Table // of the same engine, with other hardware, settings or placements
	cells   []*scaling.Cell  // to fit: of tables, without faults, and one for each case
	results []record.Result  // of the runs of tables, and pair tests; they show the hardware
	all     []record.Result  // what the cells point to, in the order of the request
	skipped []string

	forRooted *sample // with the cells of rooted operations too, if both kinds are predicted and those were measured; else nil
}

// Why a result is not fitted.
const (
	variantsSkipped = "results of a split, or measured with -G, -u, -y, or an -a other than 1"
	faultsSkipped   = "results that failed, have wrong data, are of a failed job, or are predictions"
	emptySkipped    = "results of 0 B, of one rank or of unknown operations"
	rootedSkipped   = "results of broadcast, reduce, gather or scatter, except to predict these operations (--op)"
)

// newSample selects the measurements from which to predict ops on an engine. The iterations of a rooted operation overlap,
// so that a small one takes the same time on any number of nodes. It would give the other operations far too little latency.
func newSample(results []record.Result, engine string, ops []schedule.Op) *sample {
	s := &sample{all: typicalGroups(results)}
	for _, r := range sliceutil.Pointers(s.all) {
		if !scaling.Takes(r) && !isLinkOrDeviceTest(r) {
			s.skip(emptySkipped)
		}
	}
	var tables []*scaling.Table
	for _, t := range scaling.Tables(s.all) {
		switch r := &t.Cells[0].Result; {
		case r.IsPrediction():
			s.skip(faultsSkipped)
		case engine == record.NCCLEngine && !isNCCLCollective(*r):
		case !r.IsPlain():
			s.skip(variantsSkipped)
		case isRooted(t.Op) && !slices.ContainsFunc(ops, schedule.Op.Rooted):
			s.skip(rootedSkipped)
		default:
			tables = append(tables, t)
		}
	}
	sortByPreference(tables, engine, ops)
	for _, t := range tables {
		if t.HasSetupOf(tables[0]) {
			s.tables = append(s.tables, t)
		} else {
			s.others = append(s.others, t)
		}
	}
	s.selectCells()
	s.selectResults()
	if !sliceutil.All(ops, schedule.Op.Rooted) {
		s.separateRooted()
	}
	return s
}

func isRooted(name string) bool {
	op, err := schedule.ParseOp(name)
	return err == nil && op.Rooted()
}

// separateRooted leaves the cells of rooted operations only in s.forRooted.
func (s *sample) separateRooted() {
	others := sliceutil.Filter(s.cells, func(c *scaling.Cell) bool { return !isRooted(c.Op) })
	if len(others) < len(s.cells) {
		s.forRooted, s.cells = new(*s), others
		s.skip(rootedSkipped)
	}
}

// MeasuredOps returns the default of q.Ops: all_reduce, unless q.Like has only other operations.
func (q *Request) MeasuredOps() []schedule.Op {
	engine, _ := q.engine() // Run reports the error
	s := newSample(q.Like, engine, schedule.Ops())
	isIn := func(tables []*scaling.Table, op schedule.Op) bool {
		return slices.ContainsFunc(tables, func(t *scaling.Table) bool { return t.Op == op.String() })
	}
	ops := sliceutil.Filter(schedule.Ops(), func(op schedule.Op) bool { return isIn(s.tables, op) })
	if len(ops) == 0 || isIn(slices.Concat(s.tables, s.others), schedule.AllReduce) {
		return []schedule.Op{schedule.AllReduce}
	}
	return ops
}

func (s *sample) skip(why string) { s.skipped = textfmt.AppendUnique(s.skipped, why) }

func isLinkOrDeviceTest(r *record.Result) bool { return r.LinkTest() || r.IsPairOrDeviceTest() }

// sortByPreference puts the table first that says most about ops on more nodes. Equal ones keep their order.
func sortByPreference(tables []*scaling.Table, engine string, ops []schedule.Op) {
	merits := map[*scaling.Table][]int{}
	for _, t := range tables {
		sound := sliceutil.Filter(t.Cells, func(c *scaling.Cell) bool { return c.Sound() != nil && c.Column.Nodes > 0 })
		counts := sliceutil.Distinct(sliceutil.Map(sound, func(c *scaling.Cell) int { return c.Column.Nodes }))
		first, opIndex := t.Cells[0], indexOfOp(ops, t)
		servesAll := !isRooted(t.Op) || sliceutil.All(ops, schedule.Op.Rooted)
		for _, has := range []bool{len(sound) > 0, servesAll, first.Engine == engine, opIndex >= 0, t.CrossesNodes(), t.Whole} {
			merits[t] = append(merits[t], oneIf(has))
		}
		merits[t] = append(merits[t], len(counts), -opIndex, oneIf(!first.InPlace), slices.Max(append(counts, 0)), len(t.Sizes))
	}
	slices.SortStableFunc(tables, func(a, b *scaling.Table) int { return slices.Compare(merits[b], merits[a]) })
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// indexOfOp returns the index of a table's operation, or -1.
func indexOfOp(ops []schedule.Op, t *scaling.Table) int {
	return slices.IndexFunc(ops, func(op schedule.Op) bool { return op.String() == t.Op })
}

// selectCells takes each case from the first table that has it. Those of all ranks come first, as a plan shows their numbers.
func (s *sample) selectCells() {
	type measuredCase struct {
		op, algorithm string
		scope         string // "" for one group of all ranks, whose scope depends on the count
		scaling.Place
	}
	isTaken := map[measuredCase]bool{}
	for _, t := range s.wholeFirst() {
		for _, c := range t.Cells {
			sound := c.Sound()
			if sound != c {
				s.skip(faultsSkipped)
			}
			k := measuredCase{op: t.Op, algorithm: c.Algorithm, Place: c.Place}
			if !t.Whole {
				k.scope = c.Scope
			}
			if sound != nil && !isTaken[k] {
				isTaken[k] = true
				s.cells = append(s.cells, sound)
			}
		}
	}
}

func (s *sample) wholeFirst() []*scaling.Table {
	return slices.SortedStableFunc(slices.Values(s.tables), func(a, b *scaling.Table) int { return oneIf(b.Whole) - oneIf(a.Whole) })
}

// selectResults takes the pair tests of other runs too, unless those of the tables have their own.
func (s *sample) selectResults() {
	isOwn := map[string]bool{}
	for _, r := range repeatsOf(s.tables) {
		isOwn[r.Run] = true
	}
	s.results = sliceutil.Filter(s.all, func(r record.Result) bool { return isOwn[r.Run] || len(s.tables) == 0 })
	if !pairTestsOf(s.results).gbps.isSet() {
		isForeignPair := func(r record.Result) bool { return len(s.tables) > 0 && !isOwn[r.Run] && r.Scope == record.PairScope }
		s.results = append(s.results, sliceutil.Filter(s.all, isForeignPair)...)
	}
}

func repeatsOf(tables []*scaling.Table) (all []*record.Result) {
	for _, t := range tables {
		for _, c := range t.Cells {
			all = append(all, c.Repeats...)
		}
	}
	return all
}

// cellsOf returns the cells of a series' cases in tables, by the place of a prediction. A test of each node alone stands for one node
// where no run on one node does. For the algorithm "best", a place has a cell for each algorithm.
func cellsOf(tables []*scaling.Table, s *Series) map[scaling.Place][]tableCell {
	whole, alone := map[scaling.Place][]tableCell{}, map[scaling.Place][]tableCell{}
	for _, t := range tables {
		for _, c := range t.Cells {
			oneNode := scaling.Place{Column: scaling.Column{Nodes: 1, Ranks: c.Column.Ranks, Groups: 1}, Size: c.Size}
			switch {
			case t.Op != s.Op.String() || s.Algorithm != record.BestAlgorithm && s.Algorithm != c.Algorithm:
			case t.Whole:
				whole[c.Place] = append(whole[c.Place], tableCell{t, c})
			case c.Scope == record.IntraScope && !slices.ContainsFunc(alone[oneNode], func(o tableCell) bool { return o.table == t }):
				alone[oneNode] = append(alone[oneNode], tableCell{t, c})
			}
		}
	}
	for place, cells := range alone {
		if whole[place] == nil {
			whole[place] = cells
		}
	}
	return whole
}

type tableCell struct {
	table *scaling.Table
	*scaling.Cell
}

// sizesOf returns the measured sizes of op, or else those of the leading table. It returns nil if there is none.
func (s *sample) sizesOf(op schedule.Op) (sizes []int64) {
	for _, t := range s.wholeFirst() {
		if t.Op == op.String() && (t.Whole || sizes == nil) {
			sizes = append(sizes, t.Sizes...)
		}
	}
	if sizes == nil && len(s.tables) > 0 {
		return s.tables[0].Sizes
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

// setMeasured gives each prediction of a measured case its cell, and the cell's time if that is valid. The range stays the model's.
func (s *sample) setMeasured(series *Series, engine string) {
	measured := cellsOf(ofEngine(s.tables, engine), series)
	for i := range series.Predictions {
		p := &series.Predictions[i]
		cells := measured[p.place()]
		if cells == nil || p.Split != nil {
			continue
		}
		c := cells[0]
		if engine == record.NativeEngine { // the best of its algorithms
			c = slices.MinFunc(cells, func(a, b tableCell) int {
				return cmp.Or(oneIf(b.Valid())-oneIf(a.Valid()), cmp.Compare(a.Stats.Median, b.Stats.Median))
			})
		}
		if p.table, p.cell, p.modelled = c.table, c.Cell, p.Seconds; !c.Valid() {
			continue
		}
		p.Seconds, p.Bytes, p.Extrapolated = c.Stats.Median, c.Bytes, nil
		p.Low, p.High = min(p.Low, p.Seconds), max(p.High, p.Seconds)
		if engine == record.NativeEngine {
			p.Algorithm = c.Algorithm
		}
	}
}

// ofEngine returns the tables that ran on an engine. The native model can be fitted to others, but does not show their numbers.
func ofEngine(tables []*scaling.Table, engine string) []*scaling.Table {
	return sliceutil.Filter(tables, func(t *scaling.Table) bool { return engine == record.NCCLEngine || t.Cells[0].Engine == engine })
}
