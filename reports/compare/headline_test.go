package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// curveOf returns one launch on eight ranks. points has pairs of a size and its time in µs.
func curveOf(edit recordEdit, points ...float64) (all records) {
	for i := 0; i < len(points); i += 2 {
		r := recordtest.Sample(record.GlobalScope, "ring", 8, int64(points[i]), points[i+1]/1e6)
		edit(&r)
		all = append(all, r)
	}
	return all
}

// repeated returns a side of one launch with eight equal ones, which are enough for a test.
func repeated(s Side) Side {
	var all records
	for launch := range 8 {
		all = append(all, recordtest.Modify(slices.Clone(s.Results), ofLaunch(launch))...)
	}
	return Side{s.Label, all}
}

func speedLinesOf(t *testing.T, sides ...Side) []string {
	t.Helper()
	return conclusion.SpeedLines(mustCompare(t, sides, CompareOptions{Margin: 0.02}).Conclude().Speed)
}

func TestKnownHeadlines(t *testing.T) {
	const gib = 1 << 30 // in 10 ms on eight ranks, its busbw is 187.9 GB/s
	const median = "median change of speed: "
	inPlace := func(r *record.Result) { r.InPlace = true }
	intra := func(r *record.Result) { r.Scope = record.IntraScope }
	ordinary := curveOf(unedited, 8, 60, gib, 10e3)
	for name, c := range map[string]struct {
		a, b records
		want []string
	}{
		"half the bandwidth, less latency": {ordinary, curveOf(unedited, 8, 40, gib, 20e3), []string{
			"b against a: bandwidth 93.95 against 187.9 GB/s at 1 GiB (-50.0 %)", "latency 40.00 µs against 60.00 µs at 8 B (-33.3 %)",
			"measured once, largest loss: 93.95 against 187.9 GB/s at 1 GiB",
			median + "+50.0 % at 8 B, -50.0 % at 1 GiB"}},
		"a loss between the ends": {append(curveOf(unedited, 1024, 60), ordinary...), curveOf(unedited, 8, 40, 1024, 75, gib, 8e3), []string{
			"b against a: bandwidth 234.9 against 187.9 GB/s at 1 GiB (+25.0 %)", "latency 40.00 µs against 60.00 µs at 8 B (-33.3 %)",
			"measured once, largest loss: 75.00 µs against 60.00 µs at 1 KiB",
			median + "+9.5 % from 8 B to 1 KiB, +25.0 % at 1 GiB"}},
		"a gain between the ends": {append(curveOf(unedited, 1024, 60), ordinary...), curveOf(unedited, 8, 60, 1024, 40, gib, 10.5e3), []string{
			"b against a: bandwidth 179.0 against 187.9 GB/s at 1 GiB (-4.8 %)", "latency 60.00 µs against 60.00 µs at 8 B (0.0 %)",
			"measured once", "largest gain: 40.00 µs against 60.00 µs at 1 KiB",
			median + "+22.5 % from 8 B to 1 KiB, -4.8 % at 1 GiB"}},
		"size 0, and a size of one side": {append(curveOf(unedited, 0, 1, 2*gib, 20e3), ordinary...),
			append(curveOf(unedited, 0, 9), ordinary...), []string{"b against a: bandwidth 187.9 against 187.9 GB/s at 1 GiB (0.0 %)",
				"latency 60.00 µs against 60.00 µs at 8 B (0.0 %)", "measured once",
				median + "0.0 % at 8 B, 0.0 % at 1 GiB"}},
		"only size 0": {curveOf(unedited, 0, 1), curveOf(unedited, 0, 9), []string{"b has nothing to compare with a"}},
		"one large size": {ordinary, curveOf(unedited, gib, 8e3), []string{
			"b against a: bandwidth 234.9 against 187.9 GB/s at 1 GiB (+25.0 %)", "measured once",
			median + "+25.0 % at 1 GiB"}},
		"one small size": {ordinary, curveOf(unedited, 8, 63), []string{
			"b against a: latency 63.00 µs against 60.00 µs at 8 B (+5.0 %)", "measured once",
			median + "-4.8 % at 8 B"}},
		"no large and no small size": {curveOf(unedited, 64<<10, 100, 512<<10, 200), curveOf(unedited, 64<<10, 95, 512<<10, 210), []string{
			"b against a: bandwidth 4.37 against 4.59 GB/s at 512 KiB (-4.8 %)", "measured once",
			median + "+0.1 % from 64 KiB to 512 KiB"}},
		"in place changes more": {append(curveOf(inPlace, 8, 50, gib, 10e3), ordinary...),
			append(curveOf(inPlace, 8, 50, gib, 8e3), curveOf(unedited, 8, 80, gib, 10e3)...), []string{
				"b against a: bandwidth 234.9 against 187.9 GB/s at 1 GiB (+25.0 %) in all_reduce, in place",
				"latency 50.00 µs against 50.00 µs at 8 B (0.0 %)",
				"measured once, largest loss: 80.00 µs against 60.00 µs at 8 B in all_reduce, out of place",
				median + "-13.4 % at 8 B, +11.8 % at 1 GiB"}},
		"the scope whose bandwidth changes most": {append(curveOf(intra, 8, 10, gib, 5e3), ordinary...),
			append(curveOf(intra, 8, 10, gib, 4e3), curveOf(unedited, 8, 240, gib, 11e3)...), []string{
				"b against a: bandwidth 469.8 against 375.8 GB/s at 1 GiB (+25.0 %) in all_reduce, scope intra",
				"latency 10.00 µs against 10.00 µs at 8 B (0.0 %)",
				"measured once, largest loss: 240.0 µs against 60.00 µs at 8 B in all_reduce, scope global",
				median + "0.0 % at 8 B, +25.0 % at 1 GiB",
				"in all_reduce, scope global: " + median + "-75.0 % at 8 B, -9.1 % at 1 GiB"}},
		"link tests": {append(curveOf(ofOp("write_bw"), 8, 1, 1<<20, 25), curveOf(ofOp("write_lat"), 8, 2, 1<<20, 30)...),
			append(curveOf(ofOp("write_bw"), 8, 1, 1<<20, 20), curveOf(ofOp("write_lat"), 8, 2.1, 1<<20, 15)...), []string{
				"b against a: bandwidth 52.43 against 41.94 GB/s at 1 MiB (+25.0 %) in write_bw",
				"latency 2.100 µs against 2.000 µs at 8 B (+5.0 %) in write_lat", "measured once",
				"largest gain: 15.00 µs against 30.00 µs at 1 MiB in write_lat",
				median + "0.0 % at 8 B, +25.0 % at 1 MiB",
				"in write_lat: " + median + "-4.8 % at 8 B, +100 % at 1 MiB"}},
		// Its bus factor is 1.875 instead of 1.75.
		"more ranks": {ordinary, curveOf(ofRanks(16), 8, 61, gib, 10e3), []string{
			"b against a: bandwidth 201.3 against 187.9 GB/s at 1 GiB (+7.1 %)", "latency 61.00 µs against 60.00 µs at 8 B (+1.7 %)",
			"measured once",
			median + "-1.6 % at 8 B, +7.1 % at 1 GiB"}},
	} {
		expectListed(t, name, strings.Join(c.want, "\n"), strings.Join(speedLinesOf(t, Side{"a", c.a}, Side{"b", c.b}), "\n"))
	}
}

func TestTheFastestOfSeveralVariants(t *testing.T) {
	wrong, short := once("w", 9, 9), once("short", 2, 1)
	wrong.Results[0].Wrong, short.Results = new(int64(1)), short.Results[:1]
	var many []Side
	for i := range 9 {
		many = append(many, once(fmt.Sprint("v", i), 1, 0.1*float64(i+1)))
	}
	for _, c := range []struct {
		variants []Side
		winner   string
		order    string // of the rows
		inRows   string
	}{
		{[]Side{once("b", 1.5, 1.2), once("c", 0.5, 1.4)}, "c is the fastest at 1 GiB, and b at 8 B", "c b a", "twice as long at 8 B"},
		{[]Side{once("b", .9, .9), once("c", 1, .8)}, "a is the fastest at 1 GiB", "a b c", "a: 1.07 GB/s"},
		{[]Side{once("b", 1, 1.01), once("c", 1, .5)}, "no winner: a and b tie", "b a c", "(-50.0 %)"},
		{[]Side{once("b", 1, 2), once("c", 1, 2.02)}, "b and c are the fastest at 1 GiB", "c b a", "(+102 %)"},
		{[]Side{once("b", 1.2, 1.2), wrong}, "b is the fastest from 8 B to 1 GiB", "b a w", "w: not ranked"},
		{[]Side{once("b", 1.1, 3), short}, "short is the fastest at 8 B", "short b a", "(-50.0 %)"},
		{append(many, once("best", 0.8, 1.13)), "best is the fastest at 1 GiB", "best a v8 v7 v6 v5 v4 v3 v2 v1 v0", "20.0 % slower at 8 B"},
	} {
		sides := append([]Side{once("a", 1, 1)}, c.variants...)
		if first := speedLinesOf(t, sides...)[0]; first != "no winner without a test" {
			t.Errorf("with one launch each: %q", first)
		}
		lines := speedLinesOf(t, sliceutil.Map(sides, repeated)...)
		var order []string
		for _, row := range lines[2:] {
			label, _, _ := strings.Cut(row, ":")
			order = append(order, label)
		}
		if lines[0] != c.winner || strings.Join(order, " ") != c.order || !strings.Contains(strings.Join(lines[2:], ";"), c.inRows) {
			t.Errorf("%q: expected %q, and the rows %s with %q", lines, c.winner, c.order, c.inRows)
		}
	}
}

func TestKnownOutcomes(t *testing.T) {
	underpowered := judgedCell(Same, -0.3)
	underpowered.underpowered = true
	for name, c := range map[string]struct {
		cells []Cell
		want  string // the numbers of the evidence | the loss | the gain
	}{
		"faster":           {[]Cell{{}, judgedCell(Faster, 0.44), judgedCell(Same, 0)}, "1 2||44.0 102"},
		"both":             {[]Cell{judgedCell(Slower, -0.4), judgedCell(Faster, 7), judgedCell(Slower, -0.03)}, "1 2 3|40.0 101|8 102"},
		"a small loss":     {[]Cell{judgedCell(Slower, -0.03)}, "1 1|3.0 101|"},
		"not significant":  {[]Cell{judgedCell(Same, -0.15)}, "1||"},
		"noise":            {[]Cell{noisyCell(0.4), noisyCell(0.3), judgedCell(Same, 0.331)}, "2 3 40||"},
		"9.9 % longer":     {[]Cell{judgedCell(TooFew, 1/1.099-1), judgedCell(TooFew, 0.099)}, "3||"},
		"10.1 % longer":    {[]Cell{judgedCell(TooFew, 1/1.101-1), judgedCell(TooFew, 0.101)}, "3|1.101 1.000 101|908.3 1.000 102"},
		"too many rows":    {[]Cell{underpowered}, "3|1.429 1.000 101|"},
		"a predicted loss": {[]Cell{judgedCell(Guessed, -0.2)}, "|1.250 1.000 101|"},
	} {
		all := comparisonOf(c.cells)
		o, gain := all.outcome(1), ""
		if o.gain != nil {
			gain = all.changeIn(o.gain, 1, "")
		}
		expectListed(t, name, c.want, numbersOf(o.evidenceText())+"|"+numbersOf(all.lossText(o, ""))+"|"+numbersOf(gain))
	}
}

func TestKnownFastestSide(t *testing.T) {
	gain, loss, same := judgedCell(Faster, 0.5), judgedCell(Slower, -0.5), judgedCell(Same, 0)
	for name, c := range map[string]struct {
		baseline      string
		first, second Cell
		want          []int
	}{
		"the larger gain":            {"", gain, judgedCell(Faster, 0.7), []int{2}},
		"nearly equal gains":         {"", gain, judgedCell(Faster, 0.51), []int{1, 2}},
		"only a significant gain":    {"", judgedCell(Same, 2), gain, []int{2}},
		"an untested gain":           {"", judgedCell(TooFew, 2), loss, nil},
		"all are slower":             {"", loss, loss, []int{0}},
		"unless the baseline failed": {Failed, loss, loss, nil},
		"one may be as fast":         {"", loss, same, nil},
	} {
		got := comparisonOf([]Cell{c.first}, []Cell{c.second})
		got.Rows[0].Cells[0].Verdict = c.baseline
		for _, x := range sliceutil.Pointers(got.Rows[0].Cells[1:]) {
			x.Launches, x.Interval = 8, &[2]float64{*x.Seconds, *x.Seconds}
		}
		if sides := got.fastest(got.commonRows(1, 2), []int{1, 2}).sides; !slices.Equal(sides, c.want) {
			t.Errorf("%s: sides %v, expected %v", name, sides, c.want)
		}
	}
}

// A change that is not significant does not choose the test.
func TestASignificantChangeLeads(t *testing.T) {
	c := comparisonOf([]Cell{judgedCell(Same, 0.5), judgedCell(Slower, -0.05)})
	c.Rows[0].Op = "reduce"
	expectListed(t, "size of the headline", "102", c.outcome(1).latency.row.Bytes)
}

func TestAJobLeadsWithItsMean(t *testing.T) {
	job := once("job", 4, 0.8)
	for i := range job.Results {
		job.Results[i].Source = record.FromTraining
	}
	expectListed(t, "speed", "job against test: +78.9 % on average over 2 cases, measured once|"+
		"largest change: 2.500 µs against 10.00 µs in all_reduce of 8 B, scope cross|largest loss: 0.86 against 1.07 GB/s at 1 GiB",
		strings.Join(speedLinesOf(t, once("test", 1, 1), job), "|"))
}

// The table shows only the best other setting, so a sweep's conclusion must name the others' losses.
func TestASweepNamesEachLoss(t *testing.T) {
	unsafe := steadyTrial("New", 30, 5)
	unsafe.Unsafe = true
	ring := steadyTrial("Ring", 10, 10)
	for want, trials := range map[string][]Trial{
		"New against Ring: bandwidth 10.00 against 10.00 GB/s at 102 B": {ring, steadyTrial("Old", 10, 10), steadyTrial("New", 8, 10)},
		"slower at some sizes: New (largest loss: 20.0 % slower at 101": {ring, steadyTrial("Old", 10, 7), steadyTrial("New", 8, 10)},
		"as fast at 101 B (largest loss: takes twice as long at 102 B)": {ring, unsafe, steadyTrial("Other", 11, 11)},
	} {
		if end := mustTune(t, trials, nil).Conclude(); !strings.Contains(end.Speed+end.Behind, want) {
			t.Errorf("expected %q in %+v", want, end)
		}
	}
}
