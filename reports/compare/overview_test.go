package compare

import "testing"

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
		"faster":          {func(*Row, *Cell) {}, "(0 1 3 - -)(1 1 2 1..4 7)", "(1 1 1 0.5 0.4..0.6 true)"},
		"slower":          {func(_ *Row, c *Cell) { c.Verdict = Slower }, "(0 1 3 - -)(1 1 2 1..4 7)", "(1 1 1 0.5 0.4..0.6 true)"},
		"not significant": {func(_ *Row, c *Cell) { c.Verdict, c.Between = TooFew, nil }, "(0 1 3 - -)(1 1 2 1..4 7)", "(1 1 1 0.5 - false)"},
		"wrong data":      {func(_ *Row, c *Cell) { c.Verdict = Wrong }, "(0 1 3 - -)", "-"},
		"only a busbw":    {func(_ *Row, c *Cell) { c.Seconds, c.Interval, c.Change = nil, nil, nil }, "(0 1 3 - -)", "-"},
		"no size":         {func(r *Row, _ *Cell) { r.Bytes = 0 }, "-", "-"},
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
