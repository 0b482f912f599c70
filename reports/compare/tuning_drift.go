package compare

import (
	"fmt"
	"math"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
)

// findDrift tests whether the machine's speed changed during the sweep.
func (t *Tuning) findDrift(rows []Row, sides []Input) {
	type launched struct {
		at    time.Time
		score float64
	}
	var all []launched
	for side := range t.Settings {
		began := map[launchID]time.Time{}
		for _, r := range sides[side].Samples {
			l := launchID{r.Run, r.Launch}
			if old, ok := began[l]; !ok || r.Time.Before(old) {
				began[l] = r.Time
			}
		}
		sums, counts := map[launchID]float64{}, map[launchID]int{}
		for i := range rows {
			c := &rows[i].Cells[side]
			if c.invalid() {
				continue
			}
			m := stats.Median(c.speeds)
			for j, l := range c.launches {
				sums[l] += math.Log(c.speeds[j] / m)
				counts[l]++
			}
		}
		for l, n := range counts {
			all = append(all, launched{began[l], math.Exp(sums[l] / float64(n))})
		}
	}
	slices.SortFunc(all, func(a, b launched) int { return a.at.Compare(b.at) })
	half := len(all) / 2
	if half < stats.MinSamplesForInterval {
		return
	}
	inOrder := sliceutil.Map(all, func(l launched) float64 { return l.score })
	first, second := inOrder[:half], inOrder[half:]
	_, p := stats.MannWhitney(second, first)
	t.Drift = &Drift{Change: stats.Median(second)/stats.Median(first) - 1, P: p}
	if p < significanceLevel && math.Abs(t.Drift.Change) > t.Margin {
		t.Warnings = append(t.Warnings,
			fmt.Sprintf("the machine changed during the sweep: speed in the second half of the launches is %s (p = %.2g); "+
				"this favors no setting, but increases the noise", changeText(t.Drift.Change), p))
	}
}
