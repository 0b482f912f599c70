package compare

import (
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// costing gives a trial its cost. Only its last size has all of the memory.
func costing(trial Trial, mib int64, startup float64) Trial {
	last := trial.Results[len(trial.Results)-1].Bytes
	recordtest.Modify(trial.Results, func(r *record.Result) {
		r.Cost = record.Cost{Memory: record.NewMemoryUse(mib<<20-(last-r.Bytes)<<20, 0, 7<<20), StartupSeconds: startup}
	})
	return trial
}

func TestWhichCostsClearlyDiffer(t *testing.T) {
	side := func(mib int64, startup float64) records {
		return costing(steadyTrial("Ring", 10, 10), mib, startup).Results
	}
	coldStart := side(500, 2)
	coldStart[0].Cost.StartupSeconds = 60
	otherOp := recordtest.Modify(side(900, 2), func(r *record.Result) { r.Op = "alltoall" })
	for name, c := range map[string]struct {
		base, variant records
		want          string // the numbers of the line
	}{
		"5 % more":            {side(500, 2), side(526, 2), "526 500"},
		"under 5 %":           {side(500, 2), side(524, 2), "-"},
		"16 MiB less":         {side(50, 2), side(34, 2), "34 50"},
		"15 MiB less":         {side(50, 2), side(35, 2), "-"},
		"GiB":                 {side(2928, 2), side(5616, 2), "5.48 2.86"},
		"20 % later":          {side(500, 2), side(500, 2.41), "2.41 2.00"},
		"under 20 %":          {side(500, 2), side(500, 2.39), "-"},
		"under 0.1 s":         {side(500, 0.02), side(500, 0.11), "-"},
		"one cold start":      {side(500, 2), coldStart, "-"},
		"one launch":          {side(500, 2)[11:], side(800, 9)[11:], "800 500"},
		"an earlier release":  {steadyTrial("Ring", 10, 10).Results, side(800, 9), "-"},
		"a further operation": {side(500, 2), append(side(500, 2), otherOp...), "-"},
		"channels":            {side(500, 2), recordtest.Modify(side(500, 2), choosing("Ring", "LL", "32")), "32 8"},
	} {
		got := mustCompare(t, []Side{{"a", c.base}, {"b", c.variant}}, CompareOptions{Margin: 0.02})
		expectListed(t, name, c.want, numbersOf(got.Conclude().Cost))
	}
}

// The baseline has 10 GB/s, 500 MiB and 2 s.
func TestCostOfASweep(t *testing.T) {
	stalling := costing(steadyTrial("Lean", 10), 300, 2)
	recordtest.Modify(stalling.Results, stallingTo(2))
	for name, c := range map[string]struct {
		variants []Trial
		want     string // the numbers of the line; 2.0 is the margin of an equally fast setting
	}{
		"a gain that costs": {[]Trial{costing(steadyTrial("New", 12), 800, 3)}, "800 500 3.00 2.00"},
		"a free gain":       {[]Trial{costing(steadyTrial("New", 12), 500, 2)}, "-"},
		"as fast as the advice": {[]Trial{costing(steadyTrial("New", 12), 800, 2), costing(steadyTrial("Lean", 11.9), 600, 2)},
			"800 500 2.0 600 800 101"},
		"only memory differs":   {[]Trial{costing(steadyTrial("Ring", 10), 400, 2), costing(steadyTrial("Ring", 10), 300, 2)}, "2.0 300 500 101"},
		"a quicker start":       {[]Trial{costing(steadyTrial("Ring", 10), 500, 1)}, "2.0 1.00 2.00 101"},
		"leaner, but slower":    {[]Trial{costing(steadyTrial("Lean", 9), 300, 2)}, "300 500"},
		"leaner, but it stalls": {[]Trial{stalling}, "300 500"},
	} {
		trials := append([]Trial{costing(steadyTrial("Ring", 10), 500, 2)}, c.variants...)
		sweep := mustTune(t, trials, nil)
		sweep.Advise(trials)
		expectListed(t, name, c.want, numbersOf(sweep.Conclude().Cost))
		rows := sweep.Overview().section("cost").Rows
		if sweep.Settings[1].Inert || len(rows) != len(trials) || strings.Join(rows[0], "|") != "Ring|500 MiB|2.00 s|8" {
			t.Errorf("%s: inert %t, rows %q", name, sweep.Settings[1].Inert, rows)
		}
	}
}
