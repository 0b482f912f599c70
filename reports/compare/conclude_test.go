package compare

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/recordtest"
)

// once returns a side of one launch at two sizes, with these speeds.
func once(label string, small, large float64) Side {
	s := Side{label, []record.Result{recordtest.Sample("cross", "ring", 2, 8, 1e-5/small),
		recordtest.Sample("cross", "ring", 2, 1<<30, 1/large)}}
	for i := range s.Results {
		s.Results[i].Run = label
	}
	return s
}

func TestConclusionLeadsWithTheMean(t *testing.T) {
	wrong := once("w", 9, 9)
	wrong.Results[0].Wrong = new(int64(1))
	for _, c := range []struct {
		variants   []Side
		lead, best string
	}{
		{[]Side{once("b", .8, .8), once("c", 1.2, 1.2), once("d", 1.4, 1.4), once("e", 7.9, 8)},
			"e against a: 7.9 times as fast on average", "e"},
		{[]Side{once("b", 1.2, 1.2), once("c", .1, .1)}, "c against a: 10 times as slow on average", "b"},
		{[]Side{once("b", .9, .9), once("c", .8, .8)}, "c against a: 20.0 % slower", "a"},
		{[]Side{once("b", 2, .1)},
			"b against a: 2.2 times as slow on average over 2 cases, measured once; largest change: 10 times as slow in all_reduce of 1 GiB", "a"},
		{[]Side{once("b", 4, .25), once("c", 1.5, 1.5)}, "c against a: 50.0 % faster", "c"},
		{[]Side{once("b", 6, 1.1), wrong}, "w against a: 9 times", "b"},
	} {
		got := mustCompare(t, append([]Side{once("a", 1, 1)}, c.variants...), CompareOptions{Margin: 0.02}).Conclude().Speed
		if !strings.HasPrefix(got, c.lead) || !strings.Contains(got, "; best over all sizes: "+c.best+" (too few launches to confirm)") {
			t.Errorf("%q: want %q first, and %s as the best", got, c.lead, c.best)
		}
		for _, v := range c.variants {
			if !strings.Contains(" "+got, " "+v.Label+" ") {
				t.Errorf("%q leaves out %s", got, v.Label)
			}
		}
	}
}

// noisy makes the launches of a trial differ by large factors.
func noisy(r *rand.Rand, t Trial) Trial {
	for i := range t.Results {
		t.Results[i].Seconds = []float64{t.Results[i].Seconds[0] * math.Exp(r.NormFloat64())}
	}
	return t
}

func TestNoiseIsInconclusive(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	base, other, again := trial(r, "base", 8, nil, "1"), trial(r, "other", 8, nil, "8"), trial(r, "base", 6, nil, "1")
	conclude := func() (compared, swept string, verdicts []record.Verdict) {
		c := mustCompare(t, []Side{{"base", base.Results}, {"other", other.Results}}, CompareOptions{Margin: 0.02}).Conclude()
		sweep := mustTune(t, []Trial{base, other}, again.Results)
		s := sweep.Conclude()
		return c.Speed + "; " + c.Next, s.Speed + "; " + s.Next,
			[]record.Verdict{c.Verdict, s.Verdict}
	}
	compared, swept, verdicts := conclude()
	if strings.Contains(compared+swept, "unknown") || !strings.Contains(swept, "keep the current") ||
		slices.Contains(verdicts, record.Unknown) {
		t.Errorf("with 1 %% noise: %q, %q, %v", compared, swept, verdicts)
	}
	base, other, again = noisy(r, base), noisy(r, other), noisy(r, again)
	compared, swept, verdicts = conclude()
	for i, text := range []string{compared, swept} {
		if !strings.Contains(text, "unknown") || !strings.Contains(text, "--launches 16") || strings.Contains(text, "keep") ||
			strings.Contains(text, "the baseline") || verdicts[i] != record.Unknown {
			t.Errorf("with much noise: %q, %v", text, verdicts[i])
		}
	}
}

// Noise hides nothing if every setting is significantly slower in spite of it.
func TestAClearLossIsConclusiveDespiteNoise(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	slow := map[int64]float64{1 << 10: 0.01, 1 << 20: 0.01, 64 << 20: 0.01}
	trials := []Trial{noisy(r, trial(r, "base", 12, nil, "1")), noisy(r, trial(r, "slow", 12, slow, "8"))}
	if c := mustTune(t, trials, noisy(r, trial(r, "base", 6, nil, "1")).Results).Conclude(); c.Next != "keep the current settings" {
		t.Errorf("%q, %q", c.Speed, c.Next)
	}
}

func TestSweepLeadsWithItsAdvice(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	all := func(speed float64) map[int64]float64 {
		return map[int64]float64{1 << 10: speed, 1 << 20: speed, 64 << 20: speed}
	}
	for _, c := range []struct {
		launches int
		a, b     map[int64]float64
		want     []string
	}{
		{10, all(1.2), all(0.25), []string{"NOT confirmed: the printed shell lines for a, up to 19.6", "export NCCL_X=a"}},
		{1, all(1.2), all(6), []string{"no advice yet", "measured once", "best so far: b, 6"}},
		{10, map[int64]float64{1 << 10: 1.3, 64 << 20: 0.5}, nil,
			[]string{"some sizes are faster", "a is ", "faster at 1 KiB"}},
	} {
		end := mustTune(t, []Trial{trial(r, "base", c.launches, nil, "1"), trial(r, "a", c.launches, c.a, "2"),
			trial(r, "b", c.launches, c.b, "3")}, nil).Conclude()
		text := end.Speed + "; " + end.Next
		if !strings.HasPrefix(text, c.want[0]) || slices.ContainsFunc(c.want, func(w string) bool { return !strings.Contains(text, w) }) {
			t.Errorf("%q: want %q", text, c.want)
		}
	}
}

// A variable of a plugin is not in NCCL's log, and can still win.
func TestPluginVariableCanWin(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 12))
	trials := []Trial{trial(r, "base", 10, nil, "1"), trial(r, "efa", 10, map[int64]float64{64 << 20: 2}, "1")}
	for _, tr := range trials {
		for i := range tr.Results {
			tr.Results[i].Engine, tr.Results[i].Config = record.NCCLEngine, map[string]string{"FI_PROVIDER": tr.Name}
		}
	}
	got := mustTune(t, trials, nil)
	if s := got.Settings[1]; s.Inert || s.Unheard != nil || got.bestSetting() != 1 {
		t.Errorf("%+v, best %d", s, got.bestSetting())
	}
}

// NCCL's log shows that it read NCCL_IB_QPS_PER_CONNECTION, but not what that changes.
func TestVariableThatNCCLReadCanWin(t *testing.T) {
	for _, c := range []struct {
		name        string
		speed       float64
		read, inert bool
	}{
		{"NCCL_IB_QPS_PER_CONNECTION", 2, true, false},
		{"NCCL_IB_QPS_PER_CONNECTION", 1, true, true},
		{"NCCL_IB_QPS_PER_CONECTION", 2, false, true},
		{"NCCL_MAX_CTAS", 2, true, true},
	} {
		r := rand.New(rand.NewPCG(11, 12))
		trials := []Trial{trial(r, "base", 10, nil, "1"), trial(r, "v", 10, map[int64]float64{64 << 20: c.speed}, "1")}
		for i := range trials[0].Results {
			base, mine := &trials[0].Results[i], &trials[1].Results[i]
			base.Engine, base.Config = record.NCCLEngine, nil
			mine.Engine, mine.Config = record.NCCLEngine, map[string]string{c.name: "4"}
			if c.read {
				mine.Effective[c.name] = "4"
			}
		}
		got := mustTune(t, trials, nil)
		if s := got.Settings[1]; s.Inert != c.inert || (got.bestSetting() == 1) == c.inert {
			t.Errorf("%+v: %+v, best %d", c, s, got.bestSetting())
		}
	}
}

// A log of only the large sizes must not win because it lacks those at which the others gain little.
func TestBestSideIsJudgedOnCommonSizes(t *testing.T) {
	short := once("c", 1, 2)
	short.Results = short.Results[1:]
	got := mustCompare(t, []Side{once("a", 1, 1), once("b", 1, 3), short}, CompareOptions{Margin: 0.02}).Conclude().Speed
	if want := "best over the sizes common to all: b"; !strings.Contains(got, want) {
		t.Errorf("%q lacks %q", got, want)
	}
}

func TestSweepNamesFailedSettings(t *testing.T) {
	r := rand.New(rand.NewPCG(11, 12))
	base, good, bad := trial(r, "base", 10, nil, "1"), trial(r, "good", 10, nil, "2"), trial(r, "bad", 2, nil, "1")
	for i := range bad.Results {
		bad.Results[i].Error, bad.Results[i].Seconds = "no such library", nil
	}
	some, all := mustTune(t, []Trial{base, good, bad}, nil), mustTune(t, []Trial{base, bad}, nil)
	if c := some.Conclude(); some.AllFailed() || c.Behind != "some or all cases failed with bad" {
		t.Errorf("one of two failed: %+v", c)
	}
	if c := all.Conclude(); !all.AllFailed() || c.Speed != nothingToCompare || !strings.Contains(c.Next, "sweep again") {
		t.Errorf("all failed: %+v", c)
	}
}

func TestLoggedDifferences(t *testing.T) {
	crowded := map[string]string{record.NCCLAffinity: "4 GPUs share 1 CPU", record.NCCLSharedCPUs: "4 GPUs share 1 CPU"}
	for _, c := range []struct {
		a, b map[string]string
		want string
	}{
		{map[string]string{record.NCCLTuner: record.NoTuner}, map[string]string{record.NCCLTuner: "site"}, "tuner plugin: none, site"},
		{nil, map[string]string{record.NCCLTuner: "site"}, "tuner plugin: (not logged), site"},
		{nil, map[string]string{record.NCCLTuner: record.NoTuner, record.NCCLAffinity: "each GPU may use 56 CPUs"}, ""},
		{crowded, nil, "CPU affinity: 4 GPUs share 1 CPU, (not logged)"},
		{crowded, crowded, ""},
		{nil, map[string]string{record.LibfabricErrors: "Unresponsive receiver"}, "libfabric errors: (not logged), Unresponsive receiver"},
	} {
		a, b := once("a", 1, 1), once("b", 1, 1)
		a.Results[0].Effective, b.Results[0].Effective = c.a, c.b
		got := ""
		for _, d := range mustCompare(t, []Side{a, b}, CompareOptions{}).Differ {
			got += d.What + ": " + strings.Join(d.Values, ", ")
		}
		if got != c.want {
			t.Errorf("differs in %q, want %q", got, c.want)
		}
	}
}

// A case that fails with a setting has no log, which says nothing about what NCCL read or chose.
func TestFailedCaseIsOneEffect(t *testing.T) {
	r := rand.New(rand.NewPCG(13, 14))
	trials := []Trial{trial(r, "base", 1, nil, "1"), trial(r, "tree", 1, nil, "1")}
	for _, tr := range trials {
		for i := range tr.Results {
			tr.Results[i].Engine, tr.Results[i].Effective["NCCL_X"] = record.NCCLEngine, tr.Name
		}
	}
	failed := &trials[1].Results[0]
	failed.Error, failed.Seconds, failed.Effective = "no algorithm", nil, map[string]string{record.GPUModel: "H100"}
	if s := mustTune(t, trials, nil).Settings[1]; s.Unheard != nil || !slices.Equal(s.Effects, []string{"fails in 1 of 3 cases"}) {
		t.Errorf("%+v", s)
	}
}

func judgedCell(verdict string, change float64) Cell {
	return Cell{Verdict: verdict, Change: &change, Launches: 4}
}

func noisyCell(reach float64) Cell {
	return Cell{Verdict: Same, Change: new(0.0), Between: &[2]float64{-0.1, reach}, Inconclusive: true}
}

// comparisonOf returns a comparison with the cells of each variant at 101 B, 102 B and so on.
func comparisonOf(variants ...[]Cell) *Comparison {
	c := &Comparison{Margin: 0.02, Sides: make([]SideInfo, 1+len(variants))}
	for i := range variants[0] {
		r := Row{Bytes: int64(101 + i), Cells: []Cell{{Launches: 3}}}
		for _, cells := range variants {
			r.Cells = append(r.Cells, cells[i])
		}
		c.Rows = append(c.Rows, r)
	}
	return c
}

func TestKnownOutcomes(t *testing.T) {
	for name, c := range map[string]struct {
		cells   []Cell
		want    string // the factor of the mean change, or 0 for noise; faster, mixed, too few launches
		numbers string // of the sentence, and of the hidden differences
	}{
		"nothing": {[]Cell{{}}, "0 false false false", "-"},
		"faster":  {[]Cell{{}, judgedCell(Faster, 0.44), judgedCell(Same, 0)}, "1.2 true false false", "20.0 2 1 0 2 44.0 102"},
		"slower":  {[]Cell{judgedCell(Slower, -0.36), judgedCell(Same, 0)}, "1.25 false false false", "20.0 2 0 1 2 36.0 101"},
		"both": {[]Cell{judgedCell(Faster, 1), judgedCell(Faster, 7), judgedCell(Slower, -0.5)}, "2 true true false",
			"2 3 2 1 3 8 102"},
		"the last of equals": {[]Cell{judgedCell(Faster, 0.5), judgedCell(Faster, 0.5)}, "1.5 true false false", "50.0 2 2 0 2 50.0 102"},
		"not significant":    {[]Cell{judgedCell(Same, 0.1)}, "0 false false false", "10.0 1"},
		"nor is this loss":   {[]Cell{judgedCell(Same, -0.1), judgedCell(Faster, 0.6)}, "1.2 true false false", "20.0 2 1 0 2 60.0 102"},
		"noise":              {[]Cell{noisyCell(0.4), noisyCell(0.3), judgedCell(Same, 0.331)}, "0 false false false", "2 3 40 2 3 40"},
		"untested, 2 %":      {[]Cell{judgedCell(TooFew, 0.02)}, "1.02 false false true", "2.0 3 101"},
		"untested, 2.1 %":    {[]Cell{judgedCell(TooFew, 0.021)}, "1.021 true false true", "2.1 3 101"},
		"predicted, −2 %":    {[]Cell{judgedCell(Guessed, 1), judgedCell(Guessed, -0.02)}, "1.4 true false false", "40.0 2 2 101"},
		"predicted, −2.1 %":  {[]Cell{judgedCell(Guessed, 1), judgedCell(Guessed, -0.021)}, "1.3993 true true false", "39.9 2 2 101"}, // √1.958
		"a gain, with noise": {[]Cell{noisyCell(0.4), judgedCell(Faster, 0.44)}, "1.2 true false false", "20.0 2 1 0 2 44.0 102 1 2 40"},
	} {
		o := comparisonOf(c.cells).outcome(1)
		expectListed(t, name, c.want, o.size, o.faster, o.mixed, o.few)
		expectListed(t, name, c.numbers, numbersOf(o.sentence, o.hidden))
	}
}

func TestKnownBestSide(t *testing.T) {
	gain, loss, same := judgedCell(Faster, 0.5), judgedCell(Slower, -0.5), judgedCell(Same, 0)
	for name, c := range map[string]struct {
		baseline      string
		first, second []Cell
		want          string
	}{
		"the higher geometric mean":  {"", []Cell{judgedCell(Faster, 1.2), same}, []Cell{gain, gain}, "2 true"},
		"the first of equals":        {"", []Cell{gain}, []Cell{gain}, "1 true"},
		"only a significant gain":    {"", []Cell{judgedCell(Same, 2)}, []Cell{gain}, "2 true"},
		"losses outweigh gains":      {"", []Cell{gain, loss}, []Cell{same, same}, "0 true"},
		"unless the baseline failed": {Failed, []Cell{gain, loss}, []Cell{same, same}, "1 true"},
		"a wrong baseline is not":    {Wrong, []Cell{loss}, []Cell{same}, "0 false"},
		"nor a wrong variant":        {"", []Cell{gain, {Verdict: Wrong}}, []Cell{gain, same}, "2 true"},
		"nor an impossible one":      {"", []Cell{gain, {Verdict: Beyond}}, []Cell{gain, same}, "2 true"},
		"no difference":              {"", []Cell{same}, []Cell{same}, "0 false"},
		"noise may hide a better":    {"", []Cell{loss}, []Cell{noisyCell(0.3)}, "0 false"},
		"no size in common":          {"", []Cell{gain, {}}, []Cell{{}, gain}, "0 false"},
	} {
		got := comparisonOf(c.first, c.second)
		got.Rows[0].Cells[0].Verdict = c.baseline
		all := []outcome{got.outcome(1), got.outcome(2)}
		rows, _ := got.commonRows(all)
		side, ok := got.best(all, rows)
		expectListed(t, name, c.want, side, ok)
	}
}

// The sides have up to 7 launches.
func TestKnownConclusionsOfComparisons(t *testing.T) {
	gain, same := judgedCell(Faster, 0.5), judgedCell(Same, 0)
	for name, c := range map[string]struct {
		variants [][]Cell
		want     string // the verdict, the invalid size, the launches to measure, and the numbers of the note
	}{
		"a gain":                 {[][]Cell{{gain}}, "pass - - -"},
		"too few launches":       {[][]Cell{{gain}, {judgedCell(TooFew, 0.1)}}, "unknown - 6 -"},
		"one variant is noisy":   {[][]Cell{{noisyCell(0.3)}, {same}}, "unknown - 14 -"},
		"noise beside a gain":    {[][]Cell{{gain, noisyCell(0.3)}}, "pass - 14 1 2 30"},
		"the first invalid size": {[][]Cell{{same, {Verdict: Wrong}, {Verdict: Beyond}}}, "fail 102 - -"},
		"invalid and noisy":      {[][]Cell{{{Verdict: Beyond}, noisyCell(0.3)}}, "fail 101 14 -"},
	} {
		all := comparisonOf(c.variants...)
		all.Sides[0].Launches, all.Sides[1].Launches = 7, 6
		got := all.Conclude()
		expectListed(t, name, c.want, got.Verdict, numbersOf(got.Data), numbersOf(got.Next), numbersOf(got.Note))
	}
}

func TestKnownRatios(t *testing.T) {
	for change, want := range map[float64]string{0.999: "99.9", 1: "2", 8.9: "9.9", 9.4: "10", -0.499: "49.9", -0.5: "2", -0.6: "2.5",
		0.0006: "0.1", -0.0006: "0.1", 0.0004: "-", -0.0004: "-"} {
		expectListed(t, fmt.Sprint("a change of ", change), want, numbersOf(ratioText(change)))
	}
}

func TestTheAdvisedLaunchesDecide(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for rows, enough := range map[int64]int{23: 6, 24: 8, 62: 8} {
		for _, launches := range []int{3, 6, 8} {
			sides := []Side{{Label: "a"}, {Label: "b"}}
			for row := range rows {
				sides[0].Results = append(sides[0].Results, simulatedRun(r, "a", launches, 64+row, 1)...)
				sides[1].Results = append(sides[1].Results, simulatedRun(r, "b", launches, 64+row, 2)...)
			}
			c := mustCompare(t, sides, CompareOptions{Margin: 0.02}).Conclude()
			asks := c.Verdict == record.Unknown && strings.HasSuffix(c.Next, fmt.Sprint("--launches ", enough))
			if asks != (launches < enough) || asks == strings.Contains(c.Speed, "significant") || strings.Contains(c.Speed+c.Note, "noise") {
				t.Errorf("%d rows of %d launches: %+v", rows, launches, c)
			}
		}
	}
}
