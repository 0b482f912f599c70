package compare

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/testkit/recordtest"
)

// equalTrials returns settings that differ only by noise, far above the margin, in their medians and in their means.
// Each reports an effect, and has enough launches to win.
func equalTrials(rng *rand.Rand, settings, sizes int) (trials []Trial) {
	for i := range settings {
		name := fmt.Sprint("Algo", i)
		var results records
		for size := range int64(sizes) {
			busbw := make([]float64, 8)
			for launch := range busbw {
				busbw[launch] = 10 * math.Exp(0.4*rng.NormFloat64())
			}
			results = append(results, launchesAt(name, 1<<(20+size), busbw...)...)
		}
		recordtest.Modify(results, choosing(name, "LL", "8"))
		recordtest.Modify(results, func(r *record.Result) { stallingTo(math.Exp(3 * rng.Float64()))(r) })
		trials = append(trials, Trial{Name: name, Lines: []string{name}, Results: results})
	}
	return trials
}

// The level of 5 % holds for the whole sweep, so a false gain or a false loss has 2.5 %. The limit allows for the few sweeps.
func TestMoreEqualSettingsBringNoMoreFalseAlarms(t *testing.T) {
	const sizes = 4
	sweeps := 50
	if testing.Short() {
		sweeps = 10
	}
	for _, settings := range []int{2, 10} {
		alarms := map[string]int{}
		for seed := range uint64(sweeps) {
			trials := equalTrials(rand.New(rand.NewPCG(seed, 2)), settings, sizes)
			sweep := mustTune(t, trials, nil)
			sweep.Advise(trials)
			entries := slices.Concat(sliceutil.Map(sweep.Bands, func(b Band) []Entry { return b.Entries })...)
			if sweep.Tests != sizes*(settings-1) || slices.ContainsFunc(entries, func(e Entry) bool { return e.underpowered }) {
				t.Fatalf("%d settings, %d tests: not all can raise an alarm", settings, sweep.Tests)
			}
			alarms["a winner"] += stats.Bit(slices.ContainsFunc(sweep.Bands, func(b Band) bool { return b.Winner != 0 }))
			alarms["a loser"] += stats.Bit(slices.ContainsFunc(entries, func(e Entry) bool { return e.Verdict == Slower }))
			alarms["stalls"] += stats.Bit(sweep.stallsText() != "")
			alarms["advice"] += stats.Bit(sweep.Advice != nil)
		}
		for kind, count := range alarms {
			if count > 1+sweeps/20 {
				t.Errorf("%d equal settings: %d of %d sweeps have %s", settings, count, sweeps, kind)
			}
		}
	}
}
