package compare

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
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
		return c.Speed + "; " + c.Next, s.Advice + "; " + s.Next,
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
		text := end.Advice + "; " + end.Next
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
	return Cell{Verdict: verdict, Change: &change, Launches: 4, Seconds: new(1 / (1 + change))}
}

func noisyCell(reach float64) Cell {
	return Cell{Verdict: Same, Change: new(0.0), Between: &[2]float64{-0.1, reach}, Inconclusive: true}
}

// comparisonOf returns a comparison with the cells of each variant at 101 B, 102 B and so on.
func comparisonOf(variants ...[]Cell) *Comparison {
	c := &Comparison{Margin: 0.02, Sides: make([]SideInfo, 1+len(variants))}
	for i := range variants[0] {
		r := Row{Bytes: int64(101 + i), Cells: []Cell{{Launches: 3, Seconds: new(1.0)}}}
		for _, cells := range variants {
			r.Cells = append(r.Cells, cells[i])
		}
		c.Rows = append(c.Rows, r)
	}
	return c
}

// A case has up to 7 launches, and the baseline has three such tests.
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
		"wrong data comes first": {[][]Cell{{{Verdict: Wrong}}, {judgedCell(TooFew, 0.1)}}, "fail 101 - -"},
		"invalid and noisy":      {[][]Cell{{{Verdict: Beyond}, noisyCell(0.3)}}, "fail 101 14 -"},
	} {
		all := comparisonOf(c.variants...)
		all.Rows[0].Cells[0].Launches, all.Sides[0].Launches = 7, 21
		got := all.Conclude()
		expectListed(t, name, c.want, got.Verdict, numbersOf(got.Data), numbersOf(got.Next), numbersOf(got.Note))
	}
}

func TestKnownRatios(t *testing.T) {
	for change, want := range map[float64]string{0.999: "99.9", 1: "-", 1.1: "2.1", 8.9: "9.9", 9.4: "10", -0.499: "49.9", -0.5: "-",
		-0.6: "2.5", 0.0006: "0.1", -0.0006: "0.1", 0.0004: "-", -0.0004: "-"} {
		expectListed(t, fmt.Sprint("a change of ", change), want, numbersOf(ratioText(change)))
	}
	expectListed(t, "a factor of two", "twice as fast takes twice as long", ratioText(1), ratioText(-0.5))
}

func TestTheAdvisedLaunchesDecide(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for rows, enough := range map[int64]int{23: 6, 24: 8, 62: 8} {
		for _, launches := range []int{3, 6, 8} {
			sides := []Side{{Label: "a"}, {Label: "b"}}
			for row := range rows {
				sides[0].Results = append(sides[0].Results, simulatedRun(r, "a", launches, 64+row, 1)...)
				sides[1].Results = append(sides[1].Results, simulatedRun(r, "b", launches, 64+row, 1.5)...)
			}
			c := mustCompare(t, sides, CompareOptions{Margin: 0.02}).Conclude()
			asks := c.Verdict == record.Unknown && strings.HasSuffix(c.Next, fmt.Sprint("--launches ", enough))
			if asks != (launches < enough) || asks == strings.Contains(c.Speed, "significant") || strings.Contains(c.Speed+c.Note, "noise") {
				t.Errorf("%d rows of %d launches: %+v", rows, launches, c)
			}
		}
	}
}
