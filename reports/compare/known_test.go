package compare

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// A difference counts only if it is significant, and its whole interval lies beyond the margin.
func TestVerdictOfAnInterval(t *testing.T) {
	for _, c := range []struct {
		low, high, p float64
		want         string
	}{
		{1.251, 2, 0.049, Faster}, {1.249, 2, 0.049, Same}, {1.251, 2, 0.05, Same}, {1.251, 2, math.NaN(), Same},
		{0.5, 0.799, 0.049, Slower}, {0.5, 0.801, 0.049, Same}, {0.5, 0.799, 0.05, Same}, {0.5, 2, 0.001, Same},
	} {
		if got := verdictFor([2]float64{c.low, c.high}, c.p, 0.25); got != c.want {
			t.Errorf("%+v with a margin of 25 %%: %s", c, got)
		}
	}
}

// launchesAt returns one launch of eight ranks for each busbw.
func launchesAt(run string, bytes int64, busbw ...float64) (all []record.Result) {
	for i, gbps := range busbw {
		r := recordtest.Sample(record.CrossScope, "ring", 8, bytes, float64(bytes)*1.75/gbps/1e9)
		r.Run, r.Launch, r.Wrong = run, i, new(int64(0))
		all = append(all, r)
	}
	return all
}

func steadily(launches int, busbw float64) []float64 {
	return slices.Repeat([]float64{busbw}, launches)
}

func isAbout(got *float64, want float64) bool { return got != nil && math.Abs(*got-want) < 1e-6 }

// Against a baseline of 40 GB/s on a wire of 50 GB/s, with a margin of 2 %.
func TestThresholdsOfACell(t *testing.T) {
	for name, c := range map[string]struct {
		busbw   []float64
		change  float64
		verdict string
		overall record.Verdict
	}{
		"beyond the margin":    {steadily(6, 40.84), 0.021, Faster, record.Pass},
		"within the margin":    {steadily(6, 40.76), 0.019, Same, record.Pass},
		"below the margin":     {steadily(6, 39.2), -0.02, Slower, record.Pass},
		"not below the margin": {steadily(6, 39.24), -0.019, Same, record.Pass},
		"five launches":        {steadily(5, 48), 0.2, TooFew, record.Unknown},
		"noise of 19 % above":  {[]float64{39, 39, 39, 47.6, 47.6, 47.6}, 0.0825, Same, record.Pass},
		"noise of 21 % above":  {[]float64{39, 39, 39, 48.4, 48.4, 48.4}, 0.0925, Same, record.Unknown},
		"noise of 21 % below":  {[]float64{41, 41, 41, 31.6, 31.6, 31.6}, -0.0925, Same, record.Unknown},
		"the wire, rounded":    {steadily(6, 50.4), 0.26, Faster, record.Pass},
		"above the wire":       {steadily(6, 50.6), 0, Beyond, record.Fail},
	} {
		got := mustCompare(t, []Side{{"a", launchesAt("a", 1<<20, steadily(6, 40)...)}, {"b", launchesAt("b", 1<<20, c.busbw...)}},
			CompareOptions{Margin: 0.02, Wire: 50})
		base, cell := got.Rows[0].Cells[0], got.Rows[0].Cells[1]
		if cell.Verdict != c.verdict || got.Conclude().Verdict != c.overall || c.verdict != Beyond && !isAbout(cell.Change, c.change) {
			t.Errorf("%s: %+v, overall %s", name, cell, got.Conclude().Verdict)
		}
		if !isAbout(base.Busbw, 40) || base.Launches != 6 || base.Runs != 1 || (got.Judged() == 1) != (cell.P != nil) {
			t.Errorf("%s: the baseline is %+v, and %d cells are judged", name, base, got.Judged())
		}
	}
}

// 20 % less bandwidth take 25 % longer.
func TestThresholdOfARegression(t *testing.T) {
	got := mustCompare(t, []Side{{"a", launchesAt("a", 1<<20, steadily(6, 40)...)}, {"b", launchesAt("b", 1<<20, steadily(6, 32)...)}}, CompareOptions{})
	if below, above := got.Regressions(0.249), got.Regressions(0.251); len(below) != 1 || len(above) != 0 {
		t.Errorf("by 24.9 %%: %q; by 25.1 %%: %q", below, above)
	}
}

// Launches of one run are correlated. Few runs must not overlap, and from six on they are the samples.
func TestRunsAsSamples(t *testing.T) {
	runs := func(side string, busbw ...float64) (all []record.Result) {
		for i, gbps := range busbw {
			all = append(all, launchesAt(side+string(rune('0'+i)), 1<<20, steadily(8, gbps)...)...)
		}
		return all
	}
	for _, c := range []struct {
		base, variant []float64
		want          string
	}{
		{[]float64{40, 40, 40, 40, 43.9}, steadily(5, 44), Faster}, {[]float64{40, 40, 40, 40, 44.1}, steadily(5, 44), Same},
		{steadily(5, 44), []float64{40, 40, 40, 40, 43.9}, Slower}, {steadily(5, 44), []float64{40, 40, 40, 40, 44.1}, Same},
		{[]float64{40, 40, 40, 40, 44.1, 44.1}, steadily(6, 44), Same}, {steadily(6, 40), steadily(6, 44), Faster},
	} {
		got := mustCompare(t, []Side{{"a", runs("a", c.base...)}, {"b", runs("b", c.variant...)}}, CompareOptions{Margin: 0.02})
		if cell := got.Rows[0].Cells[1]; cell.Verdict != c.want || cell.Runs != len(c.variant) {
			t.Errorf("runs at %g against %g: %s in %d runs, want %s", c.variant, c.base, cell.Verdict, cell.Runs, c.want)
		}
	}
}

// Lines that win where the sweep said may lose at some sizes, but not over all of them.
func TestAdviceMustNotLoseOverall(t *testing.T) {
	gain := speeds{8 << 20: 1.43, 16 << 20: 1.43}
	for _, c := range []struct {
		fresh speeds
		want  Outcome
	}{{speeds{8 << 20: 1.43, 16 << 20: 1.43, 0: 0.8}, Refuted}, {speeds{8 << 20: 1.43, 16 << 20: 1.43, 1 << 30: 0.8}, Confirmed}} {
		r := rand.New(rand.NewPCG(13, 14))
		got, trials := simulatedSweep(t, r, 6, 0.02, gain)
		got.Advice = &Advice{Setting: 1, won: []*Band{&got.Bands[13], &got.Bands[14]}}
		if err := got.Confirm(trials[0].Results, simulatedTrial(r, 31, 6, c.fresh).Results); err != nil {
			t.Fatal(err)
		}
		if a := got.Advice; a.Outcome != c.want || a.Gain.Verdict != Faster || math.Abs(*a.Gain.Change-0.43) > 0.05 {
			t.Errorf("fresh speeds %v: %s with a gain of %g, want %s", c.fresh, a.Outcome, *a.Gain.Change, c.want)
		}
	}
}

// Each of two settings wins one size: by 60 % at the cost of 20 % at the other, and by 25 %.
func TestCostOfOneSettingForAllSizes(t *testing.T) {
	trial := func(name string, small, large float64) Trial {
		results := slices.Concat(launchesAt(name, 1<<10, steadily(8, small)...), launchesAt(name, 1<<30, steadily(8, large)...))
		return Trial{Name: name, Results: recordtest.Modify(results, func(r *record.Result) { r.Effective = map[string]string{"pieces": name} })}
	}
	got := mustTune(t, []Trial{trial("0", 10, 40), trial("1", 16, 32), trial("2", 10, 50)}, nil)
	want := []Choice{{Setting: 1, Mean: 0.2, Worst: 0.36}, {Setting: 2, Mean: 1 - math.Sqrt(0.625), Worst: 0.375}, {Mean: 1 - math.Sqrt(0.5), Worst: 0.375}}
	equal := func(a, b Choice) bool {
		return a.Setting == b.Setting && isAbout(&a.Mean, b.Mean) && isAbout(&a.Worst, b.Worst)
	}
	if !slices.EqualFunc(got.One, want, equal) || got.Tests != 4 || got.Bands[0].Winner != 1 || got.Bands[1].Winner != 2 {
		t.Errorf("%+v after %d tests, want %+v", got.One, got.Tests, want)
	}
	if e := got.Bands[1].entry(1); !isAbout(e.Change, -0.2) || !isAbout(&e.Between[0], -0.2) || !isAbout(&e.Between[1], -0.2) || e.Verdict != Slower {
		t.Errorf("the loss: %+v", e)
	}
}

func TestEndsOfBands(t *testing.T) {
	for size, want := range map[int64]int{32 << 10: 0, 32<<10 + 1: 1, 4 << 20: 1, 4<<20 + 1: 2} {
		if got := bandOf(size); got != want {
			t.Errorf("%d B are in band %d, want %d", size, got, want)
		}
	}
}

func TestJobIsComparedWithinAFactorOfFour(t *testing.T) {
	tests := launchesAt("test", 4<<20, 40)
	for bytes, want := range map[int64]bool{1<<20 - 8: false, 1 << 20: true, 16 << 20: true, 16<<20 + 8: false} {
		job := launchesAt("job", bytes, 30)[0]
		job.Ranks = 2 // so that its busbw is its algbw
		if nearest := nearestTest(sampleOf(&job), samplesOf(tests)); (nearest != nil) != want {
			t.Errorf("%d B: has a test: %t", bytes, !want)
		}
		scaled := rescaledTo(sampleOf(&job), sampleOf(&tests[0]))
		if busbw, _ := busbwAt(&scaled, scaled.Seconds[0]); !isAbout(&busbw, 30/1.75) {
			t.Errorf("%d B: rescaled to a busbw of %g", bytes, busbw)
		}
	}
}

func TestThresholdsOfALateNode(t *testing.T) {
	for _, c := range []struct {
		op         string
		calls      int
		time, late float64
	}{{"all_reduce", 5, 0.69, 0.31}, {"all_reduce", 5, 0.71, 0}, {"all_reduce", 4, 0.5, 0}, {"broadcast", 5, 0.5, 0}, {"reduce", 5, 0.5, 0}} {
		r := record.Result{Op: c.op, Seconds: make([]float64, c.calls), RankP50: []float64{2, 2 * c.time}, RankNodes: []int{0, 1}}
		if late := lateNodes(sampleOf(&r)); !isAbout(new(late[1]), c.late) || late[0] != 0 {
			t.Errorf("%+v: %v", c, late)
		}
	}
}
