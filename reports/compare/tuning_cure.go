package compare

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// minCureLaunches is how often the baseline must fail, and a setting work. Once may be chance.
const minCureLaunches = 2

// findCures finds the settings that never failed, if the baseline failed in each of its launches.
func (t *Tuning) findCures(baseline []record.Result) {
	launches := sliceutil.GroupBy(baseline, func(r record.Result) int { return r.Launch })
	worked := func(launch []record.Result) bool { return firstError(launch) == "" }
	if len(launches) < minCureLaunches || slices.ContainsFunc(launches, worked) {
		return
	}
	for i := range t.Settings {
		if s := &t.Settings[i]; !s.failed && s.Out == "" && s.Launches >= minCureLaunches {
			t.Cures = append(t.Cures, i)
		}
	}
	risks := func(i int) int {
		if t.breaksJobs(i) || t.Settings[i].caution != "" {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(t.Cures, func(a, b int) int {
		return cmp.Or(risks(a)-risks(b), len(t.Settings[a].Lines)-len(t.Settings[b].Lines))
	})
}

// concludeCure fills in the conclusion of a sweep that has Cures.
func (t *Tuning) concludeCure(c *conclusion.Conclusion) {
	cure, name := &t.Settings[t.Cures[0]], t.label(t.Cures[0])
	fails := "fails"
	if slices.ContainsFunc(t.baseline, func(r record.Result) bool { return r.ErrorKind == record.ErrorHang }) {
		fails = "hangs"
	}
	c.Fail("the baseline " + fails + " in every launch, and " + name + " cures that")
	c.Advice = "use " + name + ": all of its " + textfmt.Count(cure.Launches, "launch") + " completed"
	if others := t.Cures[1:]; len(others) > 0 {
		c.Advice += "; so did those of " + textfmt.Some(sliceutil.Map(others, t.label))
	}
	c.Note = textfmt.Clauses(cure.caution, t.unmeasuredRisk())
	if t.breaksJobs(t.Cures[0]) {
		c.Note = textfmt.Clauses(c.Note, "NCCL_ALGO "+unsafeText)
	}
	if slices.Contains(cure.Lines, "export "+conclusion.WithoutP2P) && !t.Settings[0].cause.IsKnown() {
		c.Note = textfmt.Clauses(c.Note, conclusion.PeerSettings{}.Repair())
	}
	c.Propose(conclusion.StepAdvice, "add to your job, and to further sweeps: "+cmp.Or(strings.Join(cure.Lines, "; "), name))
}

// nextWithoutBaseline returns the next step of a sweep in which the baseline has no result, and no setting cures that.
func (t *Tuning) nextWithoutBaseline() string {
	tried := slices.ContainsFunc(t.Settings, func(s Tried) bool { return slices.Contains(s.Lines, "export "+conclusion.WithoutP2P) })
	if kind, _ := conclusion.StepAfterErrors(t.baseline); !tried && kind == conclusion.StepWithoutP2P {
		return "sweep again with --env " + conclusion.WithoutP2P
	}
	return nextAfterNoResult
}
