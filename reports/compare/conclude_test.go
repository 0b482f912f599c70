package compare

import (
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

func TestConclusionLeadsWithTheLargestChange(t *testing.T) {
	wrong := once("w", 9, 9)
	wrong.Results[0].Wrong = new(int64(1))
	for _, c := range []struct {
		variants   []Side
		lead, best string
	}{
		{[]Side{once("b", .8, .8), once("c", 1.2, 1.2), once("d", 1.4, 1.4), once("e", 7.9, 8)},
			"e against a: 8 times as fast, measured once", "e"},
		{[]Side{once("b", 1.2, 1.2), once("c", .1, .1)}, "c against a: 10 times as slow, measured once", "b"},
		{[]Side{once("b", .9, .9), once("c", .8, .8)}, "c against a: 20.0 % slower", "a"},
		{[]Side{once("b", 2, .1)}, "b against a: 10 times as slow, measured once (all_reduce of 1 GiB", "a"},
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
		{10, all(1.2), all(0.25), []string{"NOT confirmed: the lines for a, up to 19.6", "export NCCL_X=a"}},
		{1, all(1.2), all(6), []string{"no advice yet", "measured once", "best so far: b, 6"}},
		{10, map[int64]float64{1 << 10: 1.3, 64 << 20: 0.5}, nil,
			[]string{"keep the defaults", "a is ", "faster at 1 KiB"}},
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
	if want := "best over the sizes that all have: b"; !strings.Contains(got, want) {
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
