package compare

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// stallingTo gives a record ten iterations with its median, and a mean that is longer by a factor.
func stallingTo(factor float64) recordEdit {
	return func(r *record.Result) {
		r.Seconds = steadily(10, r.LaunchTime())
		r.Seconds[9] *= 10*factor - 9
	}
}

// Times are relative to the baseline's. The margin is 2 %, and the gate's threshold 5 %.
func TestTheGateJudgesMeans(t *testing.T) {
	for name, c := range map[string]struct {
		median, mean  float64
		stalls, fails bool
	}{
		"a faster median":       {0.8, 2.3, true, true},
		"a small median loss":   {1.03, 2.3, true, true},
		"above the threshold":   {1, 1.051, true, true},
		"below the threshold":   {1, 1.049, true, false},
		"above the margin":      {1, 1.021, true, false},
		"within the margin":     {1, 1.019, false, false},
		"still a gain":          {0.8, 0.9, false, false},
		"the median shows it":   {1.3, 1.59, false, true},
		"it shows under half":   {1.3, 1.61, true, true},
		"only the mean exceeds": {1.04, 1.055, false, true},
	} {
		variant := recordtest.Modify(launchesAt("b", 8, steadily(6, 10/c.median)...), stallingTo(c.mean/c.median))
		got := mustCompare(t, []Side{{"a", launchesAt("a", 8, steadily(6, 10)...)}, {"b", variant}}, CompareOptions{Margin: 0.02})
		cell, gate := got.Rows[0].Cells[1], ApplyGate(got, 0.05)
		if !isAbout(cell.Change, 1/c.median-1) || cell.MeanLoss.isStall() != c.stalls ||
			c.stalls && !isAbout(&cell.MeanLoss.Change, 1/c.mean-1) {
			t.Errorf("%s: change %g, mean loss %+v", name, *cell.Change, cell.MeanLoss)
		}
		if gate.Conclusion.Failed() != c.fails || strings.Contains(gate.Conclusion.Behind, "stalls") != c.stalls {
			t.Errorf("%s: %+v", name, gate)
		}
	}
}

func TestWhatIsNoStall(t *testing.T) {
	for name, plant := range map[string]func(base, variant records){
		"one outlier": func(_, variant records) { stallingTo(1000)(&variant[3]) },
		"both stall alike": func(base, variant records) {
			recordtest.Modify(base, stallingTo(3))
			recordtest.Modify(variant, stallingTo(3))
		},
		"quantiles": func(_, variant records) {
			for i := range variant {
				stallingTo(1.1)(&variant[i])
				variant[i].Thin(3)
			}
		},
	} {
		for seed := range uint64(20) {
			r := rand.New(rand.NewPCG(seed, 1))
			base, variant := simulatedRun(r, "a", 8, 8, 1e-3), simulatedRun(r, "b", 8, 8, 0.9e-3)
			plant(base, variant)
			recordtest.Modify(variant, choosing("New", "LL", "8"))
			trials := []Trial{{Results: base}, {Results: variant}}
			sweep, got := mustTune(t, trials, nil), mustCompare(t, []Side{{"a", base}, {"b", variant}}, CompareOptions{Margin: 0.02})
			if sweep.Advise(trials); sweep.Advice == nil || got.Regressions(0) != nil {
				t.Errorf("%s, seed %d: advice %v, regressions %q", name, seed, sweep.Advice, got.Regressions(0))
			}
		}
	}
}

// Each variant stalls at the sizes from the given index on.
func TestStallsBlockTheAdvice(t *testing.T) {
	stalling := func(trial Trial, from int) Trial {
		recordtest.Modify(trial.Results[6*from:], stallingTo(3))
		return trial
	}
	for name, c := range map[string]struct {
		variants []Trial
		want     string // the advised setting, and the count of rules
	}{
		"everywhere":         {[]Trial{stalling(steadyTrial("Tree", 15, 15), 0)}, ""},
		"at another size":    {[]Trial{stalling(steadyTrial("New", 15, 10), 1)}, ""},
		"a file avoids them": {[]Trial{stalling(steadyTrial("Tree", 15, 15), 1)}, "0 1"},
		"the runner-up":      {[]Trial{stalling(steadyTrial("Tree", 15, 15), 0), steadyTrial("PAT", 12, 12)}, "2 0"},
	} {
		trials := slices.Insert(c.variants, 0, steadyTrial("Ring", 10, 10))
		sweep := mustTune(t, trials, nil)
		var got []any
		if sweep.Advise(trials); sweep.Advice != nil {
			got = []any{sweep.Advice.Setting, strings.Count(sweep.Advice.Rules, "\n")}
		}
		expectListed(t, name, c.want, got...)
		if findings := sweep.Conclude().Behind; !strings.Contains(findings, "stalls") {
			t.Errorf("%s: findings %q", name, findings)
		}
	}

	trials := []Trial{steadyTrial("Ring", 10, 10), steadyTrial("New", 50, 10)}
	sweep := mustTune(t, trials, nil)
	sweep.Advise(trials)
	if err := sweep.Confirm(trials[0].Results, stalling(trials[1], 1).Results); err != nil || sweep.Advice.Outcome != Refuted {
		t.Errorf("stalls in the fresh launches only: %s, %v", sweep.Advice.Outcome, err)
	}
}

// The advice is 25 % faster by medians. Its mean time is relative to the baseline's.
func TestAdviceSaysIfStallsTakeItsGain(t *testing.T) {
	for mean, want := range map[float64]bool{0.8: false, 0.88: false, 0.9: true, 1.01: true} {
		trials := []Trial{steadyTrial("Ring", 10, 10), steadyTrial("New", 12.5, 12.5)}
		recordtest.Modify(trials[1].Results, stallingTo(mean/0.8))
		stallingTo(1000)(&trials[1].Results[2]) // one outlier changes nothing
		sweep := mustTune(t, trials, nil)
		sweep.Advise(trials)
		if err := sweep.Confirm(trials[0].Results, trials[1].Results); err != nil || sweep.Advice.Outcome != Confirmed {
			t.Fatalf("a mean of %g: %s, %v", mean, sweep.Advice.Outcome, err)
		}
		if advice := sweep.Conclude().Advice; strings.Contains(advice, "stalls") != want {
			t.Errorf("a mean of %g: %s", mean, advice)
		}
	}
}
