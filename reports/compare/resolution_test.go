package compare

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// simulatedSweeps is -simulations from 1000 on, which the documentation quotes, and a tenth of it below.
func simulatedSweeps() int {
	if *simulations >= 1000 {
		return *simulations
	}
	return *simulations / 10
}

const defaultSizes = 21 // on NCCL

// speeds are relative to the baseline. Size 0 stands for all others.
type speeds map[int64]float64

func crossover() speeds { return speeds{8 << 20: 1.43, 16 << 20: 1.43, 32 << 20: 0.7, 64 << 20: 0.7} }

// simulatedTrial measures a setting on NCCL at the default sizes. The noise is 2 % for a launch and 1 % for each size.
func simulatedTrial(r *rand.Rand, channels, launches int, speed speeds) Trial {
	name := strconv.Itoa(channels)
	trial := Trial{Name: name, Lines: []string{"export NCCL_MAX_CTAS=" + name}}
	effective := map[string]string{record.NCCLAlgorithm: "Ring", record.NCCLProtocol: "Simple", record.NCCLChannels: name}
	for l := range launches {
		common := 1 + 0.02*r.NormFloat64()
		for size := int64(1 << 10); size <= 1<<30; size *= 2 {
			seconds := float64(size) / 1e9 * common * (1 + 0.01*r.NormFloat64()) / cmp.Or(speed[size], speed[0], 1)
			s := recordtest.Sample("global", record.NCCLEngine, 4, size, seconds)
			s.Engine, s.Launch, s.Auto, s.Wrong, s.Effective = record.NCCLEngine, l, true, new(int64(0)), effective
			s.Time = s.Time.Add(time.Duration(l) * time.Minute)
			trial.Results = append(trial.Results, s)
		}
	}
	return trial
}

// simulatedSweep judges a baseline with 32 channels and settings with 31, 30 and so on.
func simulatedSweep(t *testing.T, r *rand.Rand, launches int, margin float64, settings ...speeds) (*Tuning, []Trial) {
	trials := []Trial{simulatedTrial(r, 32, launches, nil)}
	for i, speed := range settings {
		trials = append(trials, simulatedTrial(r, 31-i, launches, speed))
	}
	got, err := Tune(trials, simulatedTrial(r, 32, 6, nil).Results, margin)
	if err != nil {
		t.Fatal(err)
	}
	return got, trials
}

func TestEachSizeIsJudged(t *testing.T) {
	r, speed := rand.New(rand.NewPCG(7, 8)), crossover()
	speed[1<<30] = 1.15
	for _, settings := range []int{1, 4} {
		rounds, launches := simulatedSweeps(), LeastLaunches(settings*defaultSizes)
		found, lucky, equal := 0, 0, make([]speeds, settings)
		for range rounds {
			got, _ := simulatedSweep(t, r, launches, 0.02, append(equal[1:], speed)...)
			wrong := func(b Band) bool { return b.From < b.To || (b.Winner == settings) != (speed[b.From] > 1) }
			if !slices.ContainsFunc(got.Bands, wrong) {
				found++
			}
			got, _ = simulatedSweep(t, r, launches, 0, equal...)
			if slices.ContainsFunc(got.Bands, func(b Band) bool { return b.Winner != 0 }) {
				lucky++
			}
		}
		t.Logf("of %d sweeps of %d settings with %d launches, %d found exactly the gains, and %d a winner among equals",
			rounds, settings, launches, found, lucky)
		if found < rounds*9/10 || lucky > rounds/20 {
			t.Error("expected at least 90 % and at most 5 %")
		}
	}
}

func TestGainsAndLossesDoNotCancelUnnoticed(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	few, _ := simulatedSweep(t, r, 6, 0.02, crossover(), nil)
	if c := few.Conclude(); len(few.Bands) != 3 || c.Verdict == record.Pass || !strings.Contains(c.Next, "--launches 8") {
		t.Errorf("too few launches: %d bands, %+v", len(few.Bands), c)
	}
	trials := []Trial{simulatedTrial(r, 2, 6, nil), simulatedTrial(r, 1, 6, crossover())}
	for _, trial := range trials {
		for i := range trial.Results {
			trial.Results[i].Engine = record.NativeEngine
		}
	}
	if got := mustTune(t, trials, nil); len(got.Bands) != defaultSizes || got.Bands[13].Winner != 1 {
		t.Errorf("native engine: %+v", got.Conclude())
	}
}

func TestFewerChannelsWinATie(t *testing.T) {
	got, _ := simulatedSweep(t, rand.New(rand.NewPCG(11, 12)), 10, 0.02, speeds{0: 1.31}, speeds{0: 1.3}, speeds{0: 1.15})
	if slices.ContainsFunc(got.Bands, func(b Band) bool { return b.Winner != 2 }) || got.bestSetting() != 2 ||
		got.Bands[0].entry(2).Channels != 30 {
		t.Errorf("%+v; %+v", got.Bands[0], got.One)
	}
}

func TestOnlyConfirmedAdviceIsRecommended(t *testing.T) {
	gain, tuned := speeds{0: 1.2}, speeds{8 << 20: 1.43, 16 << 20: 1.43}
	for name, c := range map[string]struct {
		swept, fresh speeds
		spoil        func(*record.Result)
		setting      int
		want         Outcome
	}{
		"lines":                   {swept: gain, fresh: gain, setting: 1, want: Confirmed},
		"luck":                    {swept: gain, setting: 1, want: Refuted},
		"one failure":             {gain, gain, func(r *record.Result) { r.Error, r.Seconds = "invalid usage", nil }, 1, Refuted},
		"wrong data":              {gain, gain, func(r *record.Result) { r.Wrong = new(int64(1)) }, 1, Refuted},
		"tuner":                   {swept: crossover(), fresh: tuned, want: Confirmed},
		"tuner without effect":    {swept: crossover(), want: Refuted},
		"the vendor's was better": {swept: crossover(), fresh: speeds{8 << 20: 1.43, 16 << 20: 1.43, 1 << 30: 0.8}, want: Refuted},
	} {
		r := rand.New(rand.NewPCG(13, 14))
		got, trials := simulatedSweep(t, r, 6, 0.02, c.swept)
		trials[0].Results[0].Effective[record.NCCLTuner] = "vendor"
		got.Advise(trials)
		got.Advice.Lines = []string{"export A=1"}
		if next := got.Conclude().Next; got.Advice.Setting != c.setting || strings.Contains(next, "export") {
			t.Errorf("%s, before its launches: %+v, next %q", name, got.Advice, next)
		}
		if lines := got.Overview().Lines; len(lines) != 2 || !strings.HasPrefix(lines[0], "# NOT confirmed") {
			t.Errorf("%s, before its launches: the lines are %q", name, lines)
		}
		fresh := simulatedTrial(r, 31, 6, c.fresh).Results
		if c.spoil != nil {
			c.spoil(&fresh[30])
		}
		if err := got.Confirm(simulatedTrial(r, 32, 6, nil).Results, fresh); err != nil {
			t.Fatal(err)
		}
		end := got.Conclude()
		var screen strings.Builder
		if err := got.Render(&screen, "table"); err != nil {
			t.Fatal(err)
		}
		pastes := strings.Contains(end.Next+screen.String(), "export")
		if got.Advice.Outcome != c.want || pastes != (c.want == Confirmed) || pastes == strings.Contains(end.Advice, "NOT confirmed") {
			t.Errorf("%s: %+v", name, end)
		}
		if page := got.Overview().Lines; (page != nil) != (c.want == Confirmed) {
			t.Errorf("%s: the page has the lines %q", name, page)
		}
		if end.Failed() != (name == "wrong data") || strings.Contains(end.Note, "(vendor)") != (c.setting == 0) {
			t.Errorf("%s: %+v", name, end)
		}
	}
}

// Setting 1 is the fastest at every size, and unsafe.
func TestUnsafeLinesAreNotAdvised(t *testing.T) {
	const none, file = -1, 0
	for name, c := range map[string]struct {
		variable       string
		second         float64
		unsafeBaseline bool
		want           int
	}{
		"the file expresses it":       {variable: "NCCL_ALGO", second: 1.2, want: file},
		"the next best is safe":       {variable: "NCCL_BUFFSIZE", second: 1.2, want: 2},
		"nothing else gains":          {variable: "NCCL_BUFFSIZE", second: 1, want: none},
		"the baseline forces it, too": {variable: "NCCL_BUFFSIZE", second: 1, unsafeBaseline: true, want: 1},
	} {
		_, trials := simulatedSweep(t, rand.New(rand.NewPCG(15, 16)), 8, 0.02, speeds{0: 1.5}, speeds{0: c.second})
		trials[0].Unsafe, trials[1].Unsafe = c.unsafeBaseline, true
		for i := range trials[1].Results {
			trials[1].Results[i].Config = map[string]string{c.variable: "1"}
		}
		got, advised := mustTune(t, trials, nil), none
		if got.Advise(trials); got.Advice != nil {
			advised = got.Advice.Setting
		}
		o := got.Overview()
		warns := strings.Contains(o.Conclusion.Behind+o.Conclusion.Note, unsafeText)
		if advised != c.want || slices.Contains(o.Lines, trials[1].Lines[0]) != c.unsafeBaseline || !warns {
			t.Errorf("%s: advised %d with %q, %+v", name, advised, o.Lines, o.Conclusion)
		}
	}
}
