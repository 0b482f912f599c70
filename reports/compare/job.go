package compare

import (
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// This file keeps the advice of a sweep from claiming more for a job than the sweep has shown.

// A JobDifference is something that can change the speed, and in which a sweep's baseline may differ from the job of its workload.
type JobDifference struct {
	What   string `json:"what"`
	Remedy string `json:"remedy"` // how to make the sweep match
}

// SetJobDifferences must follow [Tuning.Confirm], whose outcome it may change.
func (t *Tuning) SetJobDifferences(all []JobDifference) {
	if len(all) == 0 || t.Workload == nil {
		return
	}
	t.Workload.Differences = all
	if t.Advice != nil && t.Advice.Outcome == Confirmed {
		t.Advice.Outcome = Unmatched
	}
}

// addJobDifferences names the differences beside the advice. If the sweep is otherwise done, the next step is to remove them.
func (t *Tuning) addJobDifferences(c *conclusion.Conclusion) {
	const maxNamed = 4
	all := t.Workload.Differences
	if len(all) == 0 {
		return
	}
	texts := sliceutil.Map(all[:min(len(all), maxNamed)], func(d JobDifference) string { return d.What })
	if more := len(all) - maxNamed; more > 0 {
		texts = append(texts, textfmt.Count(more, "more difference"))
	}
	c.Advice = textfmt.Clauses(c.Advice, "this may not hold for the job: "+strings.Join(texts, "; "))
	isMeasured := t.Advice != nil && (t.Advice.Outcome == Unmatched || t.Advice.Outcome == Refuted)
	if t.Cures == nil && (isMeasured || c.Verdict == record.Pass) {
		remedies := sliceutil.Distinct(sliceutil.Map(all, func(d JobDifference) string { return d.Remedy }))
		if c.Verdict == record.Pass {
			c.Verdict = record.Unknown
		}
		c.DropStep()
		c.Propose(conclusion.StepAdvice, "match the job, and sweep again: "+strings.Join(remedies, "; "))
	}
}

// preferRemoval returns the setting that only unsets variables, and the fewest of them, if the sweep cannot tell it from the best.
// NCCL then chooses by itself, also for the calls that were not measured.
func (t *Tuning) preferRemoval(best int) int {
	if t.Workload == nil || best == 0 {
		return best
	}
	total := &t.Workload.Total
	removals := sliceutil.Filter(sliceutil.Map(t.One, func(c Choice) int { return c.Setting }), func(i int) bool {
		return t.Settings[i].onlyUnsets && !t.breaksJobs(i) && !total.entry(i).trails(total.entry(best), t.Margin)
	})
	if len(removals) == 0 {
		return best
	}
	return slices.MinFunc(removals, func(a, b int) int { return len(t.Settings[a].changed) - len(t.Settings[b].changed) })
}

// onlyUnsets reports whether a setting differs from the baseline in nothing but variables that it lacks.
func onlyUnsets(baseline, setting []record.Result) bool {
	changed := changedVariables(baseline, setting)
	return len(changed) > 0 && setting[0].Variant() == baseline[0].Variant() &&
		sliceutil.All(changed, func(name string) bool { return setting[0].Config[name] == "" })
}
