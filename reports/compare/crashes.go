package compare

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/textfmt"
)

// crashes counts the launches of one operation on one side.
type crashes struct {
	launches, crashed int
	first             string // error
}

// crashOf returns the error that ended the launch of r, or "". A log that merely stops has none.
func crashOf(r *record.Result) string {
	if !r.IsImported() {
		return r.Error
	}
	if r.Stated == nil {
		return ""
	}
	return r.Stated.Crash
}

// countCrashes counts the launches of an operation. A test that crashed before it showed its operation counts for each.
func countCrashes(results []record.Result, op string) (c crashes) {
	all, crashed := map[launchID]bool{}, map[launchID]bool{}
	for i := range results {
		r := &results[i]
		if r.Op != op && (r.Op != record.UnknownOp || isMeasured(r)) {
			continue
		}
		launch := launchID{r.Run, r.Launch}
		all[launch] = true
		if crash := crashOf(r); crash != "" {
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

// newCrashesText describes the first of ops in which a variant's crashes exceed the baseline's, to follow the variant's name.
// It returns "" if there is none.
func newCrashesText(baseline, variant []record.Result, ops map[string]bool) string {
	for _, op := range slices.Sorted(maps.Keys(ops)) {
		if own, theirs := countCrashes(variant, op), countCrashes(baseline, op); own.exceeds(theirs) {
			return fmt.Sprintf("crashed in %d of %s of %s, and the baseline in %d of %d: %s", own.crashed,
				textfmt.Count(own.launches, "launch"), textfmt.SanitizeCell(op), theirs.crashed, theirs.launches,
				textfmt.Sanitize(own.first, 200))
		}
	}
	return ""
}
