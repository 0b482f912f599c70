package compare

import (
	"cmp"
	"fmt"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// unsafeText says what is wrong with the lines of an unsafe setting.
const unsafeText = "forces the algorithm even for groups, data types or reductions that cannot use it"

// hasOnlyComments reports whether no variable selects the advised setting, as with CUDA graphs.
func (a *Advice) hasOnlyComments() bool {
	return len(a.Lines) > 0 && sliceutil.All(a.Lines, func(line string) bool { return strings.HasPrefix(line, "#") })
}

// concludeAdvice states the advice and its gain. Its outcome decides the next step.
func (t *Tuning) concludeAdvice(c *conclusion.Conclusion, a *Advice) {
	name := "the tuner file"
	gain, fresh := t.gainTexts(a)
	apply := "copy both files to every node, and add the shell lines to your job"
	switch {
	case a.Setting == 0:
	case a.hasOnlyComments():
		name, apply = t.label(a.Setting), "change your job as the printed comment says"
	default:
		name, apply = "the printed shell lines for "+t.label(a.Setting), "add the printed shell lines to your job"
	}
	switch {
	case a.loss != "" && t.Workload != nil:
		gain += "; that includes a loss: " + a.loss
	case a.loss != "":
		gain += ", but " + a.loss
	}
	why := textfmt.SanitizeText(cmp.Or(a.Why, "its fresh launches are missing"))
	c.Verdict, c.Advice = record.Unknown, textfmt.Clauses("NOT confirmed: "+name+", "+gain, why)
	c.Note = textfmt.Clauses(a.Caution, t.inconclusiveText())
	if a.Setting != 0 && t.Settings[a.Setting].Unsafe {
		c.Note = textfmt.Clauses("as in the baseline, NCCL_ALGO "+unsafeText, c.Note)
	}
	const sweepAgain = "sweep again to confirm the advice"
	var next string
	switch a.Outcome {
	case Confirmed:
		c.Verdict, c.Advice, next = record.Pass, "use "+name+": "+gain+"; confirmed "+fresh, apply
		if a.MeanGain != nil {
			c.Advice += "; stalls take most of that gain: over all iterations, the speed changes by " + changeText(*a.MeanGain.Change)
		}
	case Unmatched:
		c.Advice = "NOT confirmed for the job: with " + name + ", " + gain + " " + fresh
	case Refuted:
		c.Advice = textfmt.Clauses(t.keepText(), "NOT confirmed: "+name+", because "+why, fresh, a.loss)
		next = keepSettings
	case Skipped:
		next = "install busbw with its tuner plugin on every node, then: " + cmp.Or(a.Resume, sweepAgain)
	case Pending:
		next = cmp.Or(a.Resume, sweepAgain)
	case Unplanned:
		next = sweepAgain
		if a.Setting == 0 && a.Resume != "" { // the stored file may be missing, or have other rules
			next += ", or just write its file: " + a.Resume
		}
	}
	if a.Outcome != Refuted {
		c.Advice = textfmt.Clauses(c.Advice, a.Risk)
	}
	if t.Advice == nil { // the caller of Tune asked for no confirmation
		c.Verdict, next = record.Pass, textfmt.Printable(strings.Join(a.Lines, "; "))
	}
	c.Propose(conclusion.StepAdvice, next)
	if a.disqualified {
		c.Data = disqualifiedText(name, a.Why)
		c.Fail(disqualified)
	}
}

// gainTexts returns the gain of the advice, and what the fresh launches add to that, or "".
func (t *Tuning) gainTexts(a *Advice) (gain, fresh string) {
	g := a.Gain
	switch {
	case t.Workload != nil && g == nil:
		return a.peak, ""
	case t.Workload != nil && (a.Outcome == Confirmed || a.Outcome == Unmatched):
		return g.timeText(), fmt.Sprintf("in %d fresh launches", g.Launches)
	case t.Workload != nil:
		return a.peak, fmt.Sprintf("in %d fresh launches, %s", g.Launches, g.timeText())
	case g == nil:
		return "up to " + a.peak, ""
	}
	return "up to " + a.peak, fmt.Sprintf(
		"in %d fresh launches: mean change %s at the improved sizes (95%% CI %s to %s), and %s over all sizes", g.Launches,
		changeText(*g.Change), changeText(g.Between[0]), changeText(g.Between[1]), changeText(*a.Overall.Change))
}

// instructions returns the shell lines of the advice, and what they affect: a sentence, and for the tuner file a row for
// each rule. There are no lines if nothing is to be set.
func (t *Tuning) instructions() (lines []string, affects Section) {
	a := t.advice()
	switch {
	case a == nil || a.Outcome == Refuted:
		return nil, affects
	case a.Setting == 0:
		affects.Title = "The tuner file applies only to the exact node and rank counts listed here:"
		affects.Heads = []string{"OPERATION", "SIZES", "GROUP", "CHOICE", "GAIN"}
		for _, r := range a.rules {
			affects.Rows = append(affects.Rows, r.cells())
		}
	case len(t.baseline) > 0 && !t.baseline[0].OnNCCL():
		affects.Title = "These lines are for busbw's native engine, not for NCCL. They also change groups and sizes that were not measured."
	default:
		affects.Title = "These lines change every group of a job, including groups and sizes that were not measured."
	}
	if a.Outcome == Unmatched {
		lines = []string{"# NOT confirmed for the job, from which the sweep may differ."}
	} else if a.Outcome != Confirmed {
		lines = []string{"# NOT confirmed: the gain may be luck."}
	}
	return append(lines, textfmt.PrintableAll(a.Lines)...), affects
}

func (r tunedRange) cells() []string {
	sizes, choice := "exactly "+textfmt.Size(int64(r.from)), r.name
	if r.from < r.to {
		sizes = textfmt.Size(int64(r.from)) + " to " + textfmt.Size(int64(r.to))
	}
	if r.channels > 0 {
		choice += ", " + textfmt.Count(r.channels, "CTA")
	}
	return []string{r.op, sizes, groupText(r.nodes, r.ranks), choice, changeText(geometricMean(r.speeds) - 1)}
}

func groupText(nodes, ranks int) string {
	if nodes == anyCount {
		return "any nodes, " + textfmt.Count(ranks, "rank")
	}
	return textfmt.Count(nodes, "node") + ", " + textfmt.Count(ranks, "rank")
}
