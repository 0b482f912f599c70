package imports

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/nccltests"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// This file chooses the cause and the step of all texts. A cause is a finding whose Got has all its words. It fails if its text does.

const nextCheck = conclusion.NextCheck + "  # on the nodes of the test"

func asCause(f record.Finding, isBad bool) record.Finding {
	f.Verdict = record.Fail
	if !isBad {
		f.Verdict, f.Rank = record.Warn, record.KnownCause
	}
	return f
}

// worded returns f with its subject in Got.
func worded(f record.Finding) record.Finding {
	f.Got = summarize(&f)
	return f
}

// summarize returns "subject: value".
func summarize(f *record.Finding) string {
	return f.Subject + ": " + strings.TrimPrefix(f.Got, f.Subject+": ")
}

// firstOf returns the first of the causes, or zero. A warning that explains a failure takes its place, and follows its words.
func firstOf(causes []record.Finding) record.Finding {
	all := sliceutil.Pointers(causes)
	first := record.FirstCause(all)
	if first == nil {
		return record.Finding{}
	}
	cause := *first
	if failure := record.FirstCause(sliceutil.Filter(all, isFailure)); failure != nil && failure != first {
		cause.Verdict, cause.Got = record.Fail, failure.Got+"; "+first.Got
	}
	return cause
}

func isFailure(f *record.Finding) bool { return f.Verdict == record.Fail }

// cause returns why a text has no good result or may be slow, or zero.
func (t *Text) cause() record.Finding {
	var causes []record.Finding
	for i := range t.Runs {
		if w := &t.Runs[i]; w.Cause != "" {
			causes = append(causes, record.Finding{
				Verdict: record.Fail, Got: w.Cause, Remedy: cmp.Or(w.Remedy, nextCheck), Rank: w.Rank, Retry: w.Retry,
			})
		} else if w.Low {
			causes = append(causes, record.Finding{Verdict: record.Fail, Got: nccltests.TooLow, Remedy: nextCheck})
		}
	}
	findings := sliceutil.Map(t.Findings, worded)
	if len(findings) > 0 && findings[0].ID == findingid.SeparateWorlds && isFailure(&findings[0]) { // it explains the runs
		return findings[0]
	}
	if len(causes) > 0 || record.Worst(findings) == record.Fail {
		return firstOf(append(causes, sliceutil.Filter(findings, func(f record.Finding) bool {
			return f.Verdict == record.Fail || f.Verdict == record.Warn
		})...))
	}
	if i := slices.IndexFunc(findings, func(f record.Finding) bool { return f.Verdict == record.Warn }); i >= 0 && t.Records == 0 {
		return asCause(worded(*nccllog.CauseOf(&t.Findings[i], t.Findings)), t.Bad())
	}
	if f := nccllog.SlowCause(t.Findings); f != nil && !t.Bad() { // it does not explain a failure
		return asCause(worded(*f), false)
	}
	return asCause(record.Finding{Got: t.straggler, Remedy: stragglerRemedy}, false)
}

// addCause ignores a cause without words, and a repetition of the last, which each record of a results file has.
func (e *Ends) addCause(f record.Finding) {
	if n := len(e.causes); f.Got != "" && (n == 0 || record.CompareCauses(e.causes[n-1], f) != 0) {
		e.causes = append(e.causes, f)
	}
}

// candidates returns the differences between the hosts of a job, and the causes of the texts, whatever their order.
func (e *Ends) candidates() (differences, causes []record.Finding) {
	causes = slices.SortedFunc(slices.Values(e.causes), record.CompareCauses)
	if e.bad {
		causes = sliceutil.Filter(causes, func(f record.Finding) bool { return isFailure(&f) })
	}
	if e.bad && len(causes) == 0 { // wrong data has its own steps
		return nil, nil
	}
	return sliceutil.Map(nccllog.CompareHosts(nccllog.Jobs(e.parts)), worded), causes
}

func (e *Ends) cause() record.Finding { return firstOf(slices.Concat(e.candidates())) }

// failure returns the words of the first cause of a bad text, or "".
func (e *Ends) failure() string {
	if first := firstOf(slices.SortedFunc(slices.Values(e.causes), record.CompareCauses)); isFailure(&first) {
		return first.Got
	}
	return ""
}

// diagnose adds the cause and its step to a conclusion, once all inputs are read. It reports whether there is a cause.
func (e *Ends) diagnose(c *conclusion.Conclusion, results []record.Result) bool {
	trials := slices.Concat(trialsOf(sliceutil.Pointers(results)), trainingTrials(nccllog.Jobs(e.parts)))
	differences, causes := e.candidates()
	hasFailed := c.Failed() || slices.ContainsFunc(results, func(r record.Result) bool { return r.Error != "" })
	like, hasLike := findContrast(trials, hasFailed)
	if hasFailed {
		return explainFailure(c, differences, causes, trials, like)
	}
	for _, name := range triedWithout(trials) {
		causes = slices.DeleteFunc(causes, func(f record.Finding) bool { return f.Retry == record.Retry{Name: name} })
	}
	cause := firstOf(slices.Concat(differences, causes))
	if isSymptom := slices.Equal(like.names, []string{ncclpath.NetworkPlugin}); isSymptom && cause.Got != "" {
		cause.Got += "; " + like.finding().Got
	} else if hasLike {
		cause = like.finding()
	}
	if cause.Got != "" {
		c.Behind = cause.Got
		c.Propose(conclusion.StepAdvice, cause.Remedy)
	}
	return cause.Got != ""
}

// withoutTried replaces the remedies that propose a setting which has been tried, and puts their causes after the others.
func withoutTried(causes []record.Finding, tried map[nccllog.Setting]bool) []record.Finding {
	var open, spent []record.Finding
	for _, f := range causes {
		if tried[nccllog.Setting{Name: f.Retry.Name, Value: f.Retry.Value}] {
			f.Remedy = f.Retry.Otherwise
			spent = append(spent, f)
		} else {
			open = append(open, f)
		}
	}
	return append(open, spent...)
}

// addPassedAlike reports whether a like job has passed. Whatever a rule blames was then probably true of that job too.
func addPassedAlike(c *conclusion.Conclusion, trials []*trial) bool {
	text := passedAlike(trials)
	if text == "" {
		return false
	}
	c.Behind = textfmt.Clauses(c.Behind, text)
	if step := c.Step(); step.Kind == conclusion.StepFailedJob || step.Kind == conclusion.StepUnknownCause {
		c.DropStep()
		c.Propose(step.Kind, "repeat both jobs, and compare what NCCL does not log, such as their scripts and images; only a guess: "+step.Text)
	}
	return true
}

// explainFailure is diagnose for a failure. like may be zero.
func explainFailure(c *conclusion.Conclusion, differences, causes []record.Finding, trials []*trial, like contrast) bool {
	const maxSuspects = 3
	tried := triedAfterFailure(trials)
	if c.Step().Kind == conclusion.StepWithoutP2P && tried[nccllog.Setting{Name: record.P2PDisableName, Value: "1"}] {
		c.DropStep()
		c.Propose(conclusion.StepSelftest, nccllog.UnknownRemedy(""))
	}
	cause := firstOf(slices.Concat(differences, withoutTried(causes, tried)))
	if cause.Got != "" {
		c.Behind = cause.Got
		if cause.Rank < record.Guess && cause.Rank != record.OwnError {
			c.Propose(conclusion.StepFailedJob, cause.Remedy)
		}
		guess := cmp.Or(cause.Remedy, nccllog.UnknownRemedy(""))
		if suspects := suspectSettings(trials); len(suspects) > 0 {
			guess += "; also try the job without " + textfmt.List(suspects, maxSuspects)
		}
		c.Propose(conclusion.StepUnknownCause, guess)
	}
	if len(differences) > 0 && cause.ID != findingid.NodesEqual {
		c.Behind += "; " + differences[0].Got
	}
	if nccllog.QuotesHardwareError(cause.Got) { // no setting causes one, and it need not recur
		return true
	}
	if like.names == nil {
		return addPassedAlike(c, trials) || cause.Got != ""
	}
	f := like.finding()
	c.Behind = textfmt.Clauses(c.Behind, f.Got)
	if isKnown := c.Step().Kind == conclusion.StepFailedJob && cause.Rank == record.KnownCause; isKnown {
		if like.avoidsFastPath() { // the remedy repairs that path
			return true
		}
		f.Remedy += "; otherwise " + c.Next
	}
	c.DropStep()
	c.Propose(conclusion.StepFailedJob, f.Remedy)
	return true
}
