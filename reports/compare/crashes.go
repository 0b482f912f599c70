package compare

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// crashes counts the launches of one operation on one side.
type crashes struct {
	launches, crashed int
	first             string // error
}

// crashOf returns the error that ended the launch of r, or "". A log that merely stops after some rows has none.
func crashOf(r *Sample) string {
	if r.Stated == nil {
		return r.Error
	}
	return cmp.Or(r.Stated.Crash, r.Error)
}

// reportedCrashOf is like crashOf, but ignores a test that stopped without a message.
func reportedCrashOf(r *Sample) string {
	if r.Stated != nil && r.Stated.Silent {
		return ""
	}
	return crashOf(r)
}

// countCrashes counts the launches of an operation. A test that crashed before it showed its operation counts for each.
func countCrashes(results []Sample, op string, errorOf func(*Sample) string) (c crashes) {
	all, crashed := map[launchID]bool{}, map[launchID]bool{}
	for i := range results {
		r := &results[i]
		if r.Op != op && (r.Op != record.UnknownOp || isMeasured(r)) {
			continue
		}
		launch := launchID{r.Run, r.Launch}
		all[launch] = true
		if crash := errorOf(r); crash != "" {
			crashed[launch], c.first = true, cmp.Or(c.first, crash)
		}
	}
	c.launches, c.crashed = len(all), len(crashed)
	return c
}

// exceeds reports whether a variant crashed although the baseline never did, or significantly more often, by the one-sided
// form of Fisher's exact test.
func (c crashes) exceeds(baseline crashes) bool {
	if c.crashed == 0 || baseline.crashed == 0 {
		return c.crashed > 0
	}
	crashed, p := c.crashed+baseline.crashed, 0.0
	ways := stats.LnChoose(c.launches+baseline.launches, crashed)
	for k := c.crashed; k <= min(crashed, c.launches); k++ {
		p += math.Exp(stats.LnChoose(c.launches, k) + stats.LnChoose(baseline.launches, crashed-k) - ways)
	}
	return p < significanceLevel
}

// maxExtraCrashes is the share of its launches that a variant may have cut off beyond the baseline's share, and still pass a gate. It is a
// judgement. With none, a variant that is as unreliable as the baseline would miss every second pass, however many launches it has.
const maxExtraCrashes = 0.05

// mayExceed is like exceeds, but also holds if too few launches keep a clearly larger share of crashes from being significant.
// A single extra crash is chance: with 10 launches and one crash in ten, a third of all equal variants have more than the baseline.
func (c crashes) mayExceed(baseline crashes) bool {
	extra := c.crashed*baseline.launches - baseline.crashed*c.launches
	allowed := max(1, maxExtraCrashes*float64(c.launches))
	return c.exceeds(baseline) || float64(extra) > allowed*float64(baseline.launches)
}

// judgeCrashes describes a variant's crashes in the first of ops that has any of each kind. The texts follow its name.
func (g *gap) judgeCrashes(baseline, variant []Sample, ops map[string]bool) {
	for _, op := range slices.Sorted(maps.Keys(ops)) {
		// A silent stop may be a log that was cut, so the baseline's do not excuse an error.
		for _, errorOf := range []func(*Sample) string{reportedCrashOf, crashOf} {
			own, theirs := countCrashes(variant, op, errorOf), countCrashes(baseline, op, errorOf)
			counts := fmt.Sprintf("crashed in %d of %s of %s, and the baseline in %d of %d", own.crashed,
				textfmt.Count(own.launches, "launch"), textfmt.SanitizeCell(op), theirs.crashed, theirs.launches)
			cause := textfmt.Sanitize(own.first, 200)
			switch {
			case own.exceeds(theirs):
				g.crashes = cmp.Or(g.crashes, counts+": "+cause)
			case own.crashed > 0:
				g.sharedCrashes = cmp.Or(g.sharedCrashes, counts+" (no significant increase): "+cause)
			}
		}
	}
}

// countStops counts as crashed the launches of an operation whose logs stop, without an error, before the sizes that others reach.
func countStops(results []Sample, op string) (c crashes) {
	reached, isCut, largest := map[launchID]int64{}, map[launchID]bool{}, int64(0)
	for i := range results {
		if r := &results[i]; r.Op == op && r.Stated != nil && crashOf(r) == "" {
			launch := launchID{r.Run, r.Launch}
			reached[launch], largest = max(reached[launch], r.Bytes), max(largest, r.Bytes)
			isCut[launch] = r.Stated.Cut && r.LogFailure() == ""
		}
	}
	for launch, size := range reached {
		if c.launches++; isCut[launch] && size < largest {
			c.crashed++
		}
	}
	return c
}

// judgeStops describes the launches of a variant that may have hung within their tables, or returns "". A log that states a time limit is a
// gap anyway.
func judgeStops(baseline, variant []Sample, ops map[string]bool) string {
	for _, op := range slices.Sorted(maps.Keys(ops)) {
		if own, theirs := countStops(variant, op), countStops(baseline, op); own.mayExceed(theirs) {
			return fmt.Sprintf("stops within its table in %d of %d launches of %s, and the baseline in %d of %d",
				own.crashed, own.launches, textfmt.SanitizeCell(op), theirs.crashed, theirs.launches)
		}
	}
	return ""
}
