package compare

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"busbw/reports/record"
	"busbw/reports/recordtest"
)

// simulatedSweep judges 4 settings and the baseline on NCCL at 11 sizes up to 1 GiB. The noise is 2 % for a launch and
// 1 % for each size. speed is that of the first setting, by size.
func simulatedSweep(t *testing.T, r *rand.Rand, launches int, speed map[int64]float64) *Tuning {
	measure := func(setting, launches int) Trial {
		trial := Trial{Name: strconv.Itoa(setting)}
		for l := range launches {
			common := 1 + 0.02*r.NormFloat64()
			for size := int64(1 << 20); size <= 1<<30; size *= 2 {
				seconds := float64(size) / 1e9 * common * (1 + 0.01*r.NormFloat64())
				if setting == 1 && speed[size] > 0 {
					seconds /= speed[size]
				}
				s := recordtest.Sample("global", record.NCCLEngine, 4, size, seconds)
				s.Engine, s.Launch, s.Auto, s.Wrong = record.NCCLEngine, l, true, new(int64(0))
				s.Time = s.Time.Add(time.Duration(l) * time.Minute)
				s.Effective = map[string]string{record.NCCLAlgorithm: trial.Name}
				trial.Results = append(trial.Results, s)
			}
		}
		return trial
	}
	var trials []Trial
	for setting := range 5 {
		trials = append(trials, measure(setting, launches))
	}
	got, err := Tune(trials, measure(0, 6).Results, 0)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestEachSizeIsJudgedOnNCCL(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	speed := map[int64]float64{8 << 20: 1.43, 16 << 20: 1.43, 32 << 20: 0.7, 64 << 20: 0.7, 1 << 30: 1.15}
	rounds, launches := *simulations/10, LeastLaunches(4*11)
	found, lucky := 0, 0
	for range rounds {
		bands := simulatedSweep(t, r, launches, speed).Bands
		if len(bands) == 11 && !slices.ContainsFunc(bands, func(b Band) bool { return (b.Winner == 1) != (speed[b.From] > 1) }) {
			found++
		}
		if slices.ContainsFunc(simulatedSweep(t, r, launches, nil).Bands, func(b Band) bool { return b.Winner != 0 }) {
			lucky++
		}
	}
	t.Logf("of %d sweeps with %d launches, %d found exactly the gains, and %d a winner among equals", rounds, launches, found, lucky)
	if found < rounds*9/10 || lucky > rounds/20 {
		t.Error("expected at least 90 % and at most 5 %")
	}
	if few := simulatedSweep(t, r, 6, speed); len(few.Bands) != 2 || len(few.Warnings) == 0 {
		t.Errorf("6 launches: %d bands, warnings %q; expected 2 and a warning", len(few.Bands), few.Warnings)
	}
}
