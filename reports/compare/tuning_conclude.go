package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// Conclude returns the advice of a sweep with its gain, the speed behind it, and the next step.
func (t *Tuning) Conclude() conclusion.Conclusion {
	c := conclusion.Conclusion{Verdict: record.Pass}
	var out, inert, failed, findings []string
	for i := range t.Settings {
		if t.Settings[i].Out != "" {
			out = append(out, t.label(i))
		}
		switch s := &t.Settings[i]; {
		case s.failed:
			failed = append(failed, t.label(i))
		case i > 0 && s.Inert && s.Launches > 0:
			inert = append(inert, t.label(i))
		}
	}
	if len(failed) > 0 {
		findings = append(findings, "some or all cases failed with "+textfmt.List(failed, 3))
	}
	if len(inert) > 0 {
		findings = append(findings, "no effect of "+textfmt.List(inert, 3))
	}
	bySize := t.comparison()
	t.concludeSpeed(&c, bySize)
	a := t.advice()
	advisesFile := a != nil && a.Setting == 0
	if e, b := t.largest(func(b *Band, e *Entry) bool { return e.Setting == b.Winner && t.breaksJobs(e.Setting) }); e != nil {
		text := "do not set " + t.label(e.Setting)
		if advisesFile {
			text += " in place of the tuner file"
		} else {
			text += ", though it is " + t.changeAt(e, b)
			if loss := bySize.lossText(bySize.outcome(e.Setting), ""); loss != "" && e.Setting != t.subject() {
				text += " (" + loss + ")"
			}
		}
		findings = append(findings, text+": the variable "+cmp.Or(t.Settings[e.Setting].whyUnsafe, unsafeText))
	}
	c.Behind = textfmt.Clauses(t.gpuProcesses, t.stallsText(), strings.Join(findings, "; "))
	switch {
	case t.Cures != nil:
		t.concludeCure(&c)
	case t.LacksBaseline():
		c.Speed = "no result: the baseline failed"
		c.MarkIncomplete("no setting was compared with the baseline, because it failed")
		c.Propose(conclusion.StepAdvice, t.nextWithoutBaseline())
	case t.AllFailed():
		c.Speed = nothingToCompare
		c.MarkIncomplete("no setting was compared with the baseline, because all failed")
		c.Propose(conclusion.StepAdvice, nextAfterNoResult)
	case t.Tests == 0:
		c.Verdict, c.Advice = record.Unknown, t.untestedText()
	case a != nil:
		t.concludeAdvice(&c, a)
	default:
		t.concludeWithoutAdvice(&c)
	}
	if w := t.Workload; w != nil {
		c.Advice, c.Speed = textfmt.Clauses(c.Advice, w.unmeasuredText()), cmp.Or(w.largestTimes, c.Speed)
		t.addJobDifferences(&c)
	}
	t.addErrorCause(&c)
	c.Title = conclusion.SpeedLines(c.Advice)[0]
	c.Cost = t.costText(a)
	if slices.ContainsFunc(t.baseline, func(r record.Result) bool { return r.Engine == record.NativeEngine }) {
		c.Note = textfmt.Clauses(nativeSweepNote, c.Note)
	}
	c.AddUnjudged(t.unjudged()...)
	c.AddUnjudged(conclusion.LoweredSizes(t.baseline))
	c.Note = textfmt.Clauses(c.Note, t.resumeNote)
	// A setting may be meant to change the link, so that is no gap.
	c.Note = textfmt.Clauses(c.Note, textfmt.Some(sliceutil.Map(t.carriers, func(change carrierChange) string { return change.text })))
	if first := slices.IndexFunc(t.Settings, func(s Tried) bool { return s.Out != "" }); first >= 0 {
		c.Data = disqualifiedText(textfmt.List(out, 3), t.Settings[first].Why)
		c.Fail(disqualified)
	}
	if t.baselineLosses != "" && t.Cures == nil && !t.LacksBaseline() {
		c.MarkIncomplete("the baseline " + t.baselineLosses)
	}
	if t.Incomplete != "" {
		c.MarkIncomplete(t.Incomplete)
	}
	return c
}

const disqualified = "a setting is disqualified"

// disqualifiedText says which settings are disqualified, and why the first one is.
func disqualifiedText(settings, why string) string {
	return textfmt.Clauses("FAILED with "+settings+": disqualified, regardless of speed", textfmt.SanitizeText(why))
}

// addErrorCause names the first known cause of a failure. Its remedy is the next step, unless the sweep could compare settings.
func (t *Tuning) addErrorCause(c *conclusion.Conclusion) {
	i := slices.IndexFunc(t.Settings, func(s Tried) bool { return s.cause.IsKnown() })
	if i < 0 {
		return
	}
	switch cause := t.Settings[i].cause; {
	case i == 0 && t.Cures != nil:
		cause.Remedy += "; until then, " + c.Next
		c.AddErrorCause(cause)
	case i == 0 && t.LacksBaseline(), !t.Settings[0].failed && t.AllFailed():
		c.AddErrorCause(cause)
	default:
		c.Behind = textfmt.Clauses(c.Behind, "with "+t.label(i)+", "+conclusion.DescribeErrorCause(cause), textfmt.OneLine(cause.Remedy))
	}
}

// nativeSweepNote says what a sweep of the native engine is not good for.
const nativeSweepNote = "this sweep measures busbw's own schedules (the native engine), so it says nothing about NCCL; " +
	"to sweep NCCL, add --engine nccl, or engine: nccl in a matrix"

const (
	nothingToCompare  = "no result: all variants failed"
	nextAfterNoResult = "correct what the report lists after \"no result\", and sweep again"
	keepSettings      = "keep the current settings"
)

// LacksBaseline reports whether the baseline has only errors.
func (t *Tuning) LacksBaseline() bool {
	base := &t.Settings[0]
	return base.failed && base.Launches == 0 && base.Out == ""
}

// AllFailed reports whether each setting but the baseline has only errors.
func (t *Tuning) AllFailed() bool {
	ran := func(s Tried) bool { return !s.failed || s.Launches > 0 || s.Out != "" }
	return len(t.Settings) > 1 && !slices.ContainsFunc(t.Settings[1:], ran)
}

// largest returns the entry with the largest change among those that match, and its band, or nil. Settings without
// an effect are left out, because their changes are noise.
func (t *Tuning) largest(match func(*Band, *Entry) bool) (most *Entry, in *Band) {
	for i := range t.Bands {
		for j := range t.Bands[i].Entries {
			e := &t.Bands[i].Entries[j]
			if e.Setting == 0 || e.Change == nil || t.Settings[e.Setting].Inert || !match(&t.Bands[i], e) {
				continue
			}
			if most == nil || magnitude(*e.Change) > magnitude(*most.Change) {
				most, in = e, &t.Bands[i]
			}
		}
	}
	return most, in
}

// largestText describes the result of largest, or returns "".
func (t *Tuning) largestText(match func(*Band, *Entry) bool) string {
	if e, b := t.largest(match); e != nil {
		return t.changeAt(e, b)
	}
	return ""
}

// changeAt returns a text such as "18.2 % faster at 256 MiB".
func (t *Tuning) changeAt(e *Entry, b *Band) string {
	return ratioText(*e.Change) + " at " + t.bandName(b)
}

// bandName names a band in a sentence. It includes the table's title only if there are several.
func (t *Tuning) bandName(b *Band) string {
	if t.Bands[0].Head != t.Bands[len(t.Bands)-1].Head {
		return b.sizes() + " (" + b.Head + ")"
	}
	return b.sizes()
}

// untestedText describes a sweep that has too few launches for any test.
func (t *Tuning) untestedText() string {
	text, best := fmt.Sprintf("no advice yet: each setting needs %d launches", stats.MinSamplesForInterval), t.fastestOnAverage()
	if e, b := t.largest(func(_ *Band, e *Entry) bool { return e.Setting == best && *e.Change > 0 }); e != nil {
		text += fmt.Sprintf("; best so far: %s, %s, %s", t.label(best), t.changeAt(e, b), measuredText(min(e.Launches, b.Entries[0].Launches)))
	}
	return text
}

// fastestOnAverage returns the setting with the highest geometric mean over all bands, whatever its significance.
func (t *Tuning) fastestOnAverage() (best int) {
	sums, counts := make([]float64, len(t.Settings)), make([]int, len(t.Settings))
	bands := t.rankedBands()
	for i := range bands {
		for _, e := range bands[i].Entries {
			if e.Change != nil {
				sums[e.Setting] += math.Log1p(*e.Change)
				counts[e.Setting]++
			}
		}
	}
	for i, s := range t.Settings {
		if counts[i] == len(bands) && !s.Inert && sums[i] > sums[best] {
			best = i
		}
	}
	return best
}

// concludeWithoutAdvice fills in the advice, the note and the next step of a sweep whose tests found nothing to set.
func (t *Tuning) concludeWithoutAdvice(c *conclusion.Conclusion) {
	noise := t.Margin
	for _, b := range t.rankedBands() {
		if b.Noise != nil {
			noise = max(noise, *b.Noise)
		}
	}
	c.Note = fmt.Sprintf("differences below %s are within the noise or the margin", textfmt.Percent(noise))
	gain, gainAt := t.largest(isWinner)
	next := keepSettings
	switch hidden := t.inconclusiveText(); {
	case t.Workload != nil && t.Workload.Total.Winner != 0:
		c.Verdict = record.Unknown
		c.Advice, next = t.unusedTotalTexts()
	case t.Workload != nil && hidden == "" && t.unjudged() == nil:
		c.Advice = t.keepText() + ": no setting significantly reduces the time of the logged collectives"
	case t.Workload == nil && gain != nil:
		why := "is not faster over all sizes"
		if t.breaksJobs(gain.Setting) {
			why = "is unsafe"
		} else if t.stalls(gain.Setting) {
			why = "stalls at other sizes"
		}
		c.Advice = fmt.Sprintf("some sizes are faster, but there is no safe advice yet; %s is %s, but %s, and no tuner file can express it",
			t.label(gain.Setting), t.changeAt(gain, gainAt), why)
		c.Verdict, c.Note = record.Unknown, cmp.Or(hidden, c.Note)
		next = cmp.Or(t.FollowUp, "sweep its variables one at a time, at the sizes of your job")
	case hidden != "":
		c.Verdict, c.Advice, c.Note = record.Unknown, hidden, ""
		next = fmt.Sprintf("sweep again on idle nodes, with --launches %d and a longer --time", 2*t.Settings[0].Launches)
	case t.wanted > 0:
		c.Advice = "no setting is significantly faster over a whole size range, but gains and losses within a range can cancel out"
		c.Verdict, next = record.Unknown, fmt.Sprintf("sweep again with --launches %d, to judge each size", t.wanted)
	case t.unjudged() != nil:
		c.Verdict = record.Unknown
		c.Advice = t.keepText() + ": no setting is significantly faster where it could be tested"
	case t.stallsText() != "":
		c.Advice = t.keepText() + ": no setting is significantly faster without stalls"
	default:
		c.Advice = t.keepText() + ": no setting is significantly faster"
	}
	c.Propose(conclusion.StepAdvice, next)
}

func isWinner(b *Band, e *Entry) bool { return e.Setting == b.Winner }

// UnusedGain returns the settings that win somewhere in a sweep without advice. rows are the cases of one table in which
// the setting with the largest gain is faster.
func (t *Tuning) UnusedGain() (winners []int, rows []Row) {
	gain, at := t.largest(isWinner)
	if gain == nil || t.advice() != nil || t.Workload != nil { // a job does not choose its cases
		return nil, nil
	}
	for _, b := range t.Bands {
		if b.Winner != 0 {
			winners = append(winners, b.Winner)
		}
		if b.Head == at.Head && b.beatsBaseline(gain.Setting) {
			rows = append(rows, b.rows...)
		}
	}
	return winners, rows
}

// keepText returns the advice to change nothing.
func (t *Tuning) keepText() string {
	if len(t.Settings[0].Lines) > 0 {
		return "keep the defaults and your own variables"
	}
	return "keep the defaults"
}

// inconclusiveText says in how many bands noise hides large differences, or returns "" if it does in none.
func (t *Tuning) inconclusiveText() string {
	if w := t.Workload; w != nil {
		if !w.Total.Inconclusive {
			return ""
		}
		return "unknown: " + hiddenText(w.Total.hidden())
	}
	bands, hidden := 0, 0.0
	for i := range t.Bands {
		if b := &t.Bands[i]; b.Inconclusive {
			bands++
			hidden = max(hidden, b.hidden())
		}
	}
	if bands == 0 {
		return ""
	}
	return fmt.Sprintf("unknown in %d of %d size ranges: %s", bands, len(t.Bands), hiddenText(hidden))
}
