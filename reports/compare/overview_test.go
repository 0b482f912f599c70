package compare

import (
	"slices"
	"testing"

	"busbw/reports/testkit/recordtest"
)

// chartsOf lists the speeds and the changes of a section.
func chartsOf(s Section) (speeds, changes string) {
	for _, v := range s.Speeds {
		speeds += "(" + listed(v.Side, v.Bytes, v.Seconds, v.Interval, v.Busbw) + ")"
	}
	for _, v := range s.Changes {
		changes += "(" + listed(v.Side, v.From, v.To, v.Change, v.Interval, v.Significant) + ")"
	}
	return speeds, changes
}

func chartedCell(seconds float64, verdict string) Cell {
	return Cell{speeds: []float64{1}, Seconds: &seconds, Verdict: verdict}
}

func TestChartsOfAComparison(t *testing.T) {
	for name, c := range map[string]struct {
		edit            func(*Row, *Cell)
		speeds, changes string
	}{
		"faster":       {func(*Row, *Cell) {}, "(0 1 3 - -)(1 1 2 1..4 7)", "(1 1 1 0.5 0.4..0.6 true)"},
		"slower":       {func(_ *Row, c *Cell) { c.Verdict = Slower }, "(0 1 3 - -)(1 1 2 1..4 7)", "(1 1 1 0.5 0.4..0.6 true)"},
		"untested":     {func(_ *Row, c *Cell) { c.Verdict, c.Between = TooFew, nil }, "(0 1 3 - -)(1 1 2 1..4 7)", "(1 1 1 0.5 - false)"},
		"wrong data":   {func(_ *Row, c *Cell) { c.Verdict = Wrong }, "(0 1 3 - -)", "-"},
		"only a busbw": {func(_ *Row, c *Cell) { c.Seconds, c.Interval, c.Change = nil, nil, nil }, "(0 1 3 - -)", "-"},
		"no size":      {func(r *Row, _ *Cell) { r.Bytes = 0 }, "-", "-"},
	} {
		cell := chartedCell(2, Faster)
		cell.Interval, cell.Busbw, cell.Change, cell.Between = &[2]float64{1, 4}, new(7.0), new(0.5), &[2]float64{0.4, 0.6}
		r := Row{Bytes: 1, Cells: []Cell{chartedCell(3, ""), cell}}
		c.edit(&r, &r.Cells[1])
		o := (&Comparison{Sides: []SideInfo{{Label: "a"}, {Label: "b"}}, Rows: []Row{{Op: "other", Cells: make([]Cell, 2)}, r}}).Overview()
		speeds, changes := chartsOf(o.Sections[1])
		expectListed(t, name, "[a b] "+c.speeds+" "+c.changes, o.Sides, speeds, changes)
	}
}

// The first variant is disqualified, and the third has no result.
func TestChartsOfASweep(t *testing.T) {
	band := bandWith(Entry{}, judgedEntry(Faster, 0.5), Entry{})
	sweep := sweepOfBands(band, bandWith(Entry{}, judgedEntry(Faster, 0.7), Entry{}), bandWith(judgedEntry(Same, 0), Entry{}, Entry{}))
	sweep.Settings[1].Out, sweep.Advice = Wrong, &Advice{Setting: 2, Lines: []string{"line"}, Outcome: Confirmed}
	sweep.Bands[0].From, sweep.Bands[1].From, sweep.Bands[2].Head = 1, 0, "other"
	sweep.Bands[0].rows = []Row{{Bytes: 8, Cells: []Cell{chartedCell(3, ""), chartedCell(1, ""), chartedCell(2, ""), {}}}}
	o := sweep.Overview()
	speeds, changes := chartsOf(o.Sections[0])
	expectListed(t, "page", "[10 11 12 13] [line] fail 2", o.Sides, o.Lines, o.Conclusion.Verdict, len(o.Sections))
	expectListed(t, "charts", "(0 8 3 - -)(2 8 2 - -) (2 1 101 0.5 0.5..0.5 true)", speeds, changes)
	sweep.Settings[1].Out = ""
	_, changes = chartsOf(sweep.Overview().Sections[1])
	expectListed(t, "the second table", "(1 103 103 0 0..0 false)", changes)
}

// The fresh baseline has 8 GB/s, and that of the sweep 10.
func TestChartsShowTheMeasuredTunerFile(t *testing.T) {
	fresh := func(busbw ...float64) records { return steadyTrial("Tree", busbw...).Results }
	for name, c := range map[string]struct {
		algorithm      string
		advised        records
		busbw, changes []float64
	}{
		"confirmed":    {"Tree", fresh(14, 8), []float64{14, 8}, []float64{0.75, 0}},
		"refuted":      {"Tree", fresh(8, 4), []float64{8, 4}, []float64{0, -0.5}},
		"not measured": {algorithm: "Tree"},
		"wrong data":   {algorithm: "Tree", advised: recordtest.Modify(fresh(14, 8), wrongIn(1))},
		"lines":        {algorithm: "New", advised: fresh(14, 8)},
	} {
		trials := []Trial{steadyTrial("Ring", 10, 10), steadyTrial(c.algorithm, 15, 9)}
		sweep := mustTune(t, trials, nil)
		sweep.Advise(trials)
		if c.advised != nil {
			if err := sweep.Confirm(fresh(8, 8), c.advised); err != nil {
				t.Fatal(err)
			}
		}
		o := sweep.Overview()
		s := o.section(sweep.Bands[0].Head)
		speeds := slices.DeleteFunc(s.Speeds, func(v Speed) bool { return v.Side < len(trials) })
		changes := slices.DeleteFunc(s.Changes, func(v Change) bool { return v.Side < len(trials) })
		if (o.TunerSide == len(trials)) != (c.busbw != nil) || len(speeds) != len(c.busbw) || len(changes) != len(c.changes) {
			t.Fatalf("%s: side %d has %d speeds and %d changes", name, o.TunerSide, len(speeds), len(changes))
		}
		for i := range speeds {
			expectListed(t, name, listed(c.busbw[i], c.changes[i]), speeds[i].Busbw, changes[i].Change)
		}
	}
}

func TestUnderpoweredChangesAreUntested(t *testing.T) {
	for _, underpowered := range []bool{false, true} {
		e := judgedEntry(Same, 0.5)
		e.underpowered = underpowered
		sweep := sweepOfBands(bandWith(e))
		if got := sweep.Overview().section(sweep.Bands[0].Head).Changes[0]; got.Untested != underpowered {
			t.Errorf("underpowered %t: untested %t", underpowered, got.Untested)
		}
	}
}
