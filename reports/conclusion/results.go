package conclusion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Next steps to which a command adds its own flags.
const (
	NextPairs   = "busbw pairs"
	nextRun     = "busbw run"
	NextCheck   = "busbw check"
	NextAccept  = "busbw accept"
	NextResume  = "run again with --resume FILE to measure what is missing"
	NextNetwork = WithoutMNNVL + " busbw run --join NODE --engine nccl -e 8G"
)

// NextWholeLog is the next step after a log that lacks rows.
const NextWholeLog = "let the test run to its end, and import its whole output"

// FromResults summarizes results, and judges each run by its stored --min.
func FromResults(results []record.Result) Conclusion {
	c := Summarize(results)
	CheckStoredMinimum(&c, results)
	return c
}

// Summarize is FromResults without the minimum. The speed line of one run has each operation at its largest size, all_reduce first,
// with each algorithm if the run compared several. That of several runs, logs or node counts has cells of their grids.
func Summarize(results []record.Result) Conclusion { return SummarizeLogs(results, "") }

// SummarizeLogs is Summarize for results whose logs may have failed. failure says why, and is "" if they have not.
func SummarizeLogs(results []record.Result, failure string) Conclusion {
	c, own := summarize(record.WithoutCopies(results))
	if failure != "" {
		c.Fail(failure)
	}
	switch {
	case own == NoResult && canRepeat(results): // the set-up can cause an error too, so busbw could only not measure
		c.MarkIncomplete(own)
	case own != "" && failure == "":
		c.Fail(own)
	}
	return c
}

// canRepeat reports whether a measurement of busbw itself has ended with an error.
func canRepeat(results []record.Result) bool {
	return slices.ContainsFunc(results, func(r record.Result) bool { return r.Error != "" && !r.IsImported() })
}

// summarize returns all lines but the first, and why the results fail, or "".
func summarize(results []record.Result) (c Conclusion, failure string) {
	measured := record.WithoutIncidents(results)
	if len(measured) > 0 && sliceutil.All(sliceutil.Pointers(measured), (*record.Result).LinkTest) {
		return fromLinkTests(record.Measurements(measured))
	}
	c.Verdict = record.Pass
	isSeries, comparedResults, isCompared := IsSeries(results), results, func(*record.Result) bool { return true }
	if isSeries {
		isCompared = isNoSmallerCount(results)
		comparedResults = sliceutil.View(results, func(r record.Result) bool { return isCompared(&r) })
	}
	all := digestOf(measured, isCompared)
	compared := all.lastCompared
	wrong := record.HasWrongData(results)
	if !wrong { // tuning can wait
		c.setInversion(all.worst.inversion)
	}
	failure = c.setValidation(&all.validation)
	c.AddUnjudged(GPUGap(results))
	paths := PathGapsOf(results)
	for _, gap := range paths.List() {
		c.AddUnjudged(gap)
	}
	for i := range results {
		if rest, ok := results[i].Gaps.Lookup(record.GapScopes); ok {
			c.AddUnjudged("scope " + rest)
		}
	}
	c.AddUnjudged(LoweredSizes(results))
	first := c.setSpeed(compared)
	if last := len(comparedResults) - 1; isSeries && !comparedResults[last].IsImported() {
		c.Limit, c.Faster = withCount(comparedResults[last].Nodes, c.Limit), withCount(comparedResults[last].Nodes, c.Faster)
	}
	c.setSpeedOfRuns(results, &all.speeds)
	if all.only != nil {
		c.setWorkload(all.only)
	}
	var slow bool
	c.Behind, slow = findStraggler(comparedResults, compared)
	slowNetwork := first.belowLineRate()
	switch {
	case slow:
	case slowNetwork != nil:
		c.Behind = strings.Trim(networkCaveat(comparedResults, slowNetwork)+"; "+c.Behind, "; ")
	case c.Behind != "":
		c.Behind = strings.Trim(c.Behind+"; "+networkCaveat(comparedResults, nil), "; ")
	}
	c.AddErrorCause(record.FirstErrorCause(results))

	switch {
	case wrong:
		c.Propose(StepAfterWrongData(results))
	case failure != "" && !canRepeat(results): // the flags of busbw are of no use for another tool's results
		c.Propose(StepCorrect, "busbw report on the log shows how each test ended; fix the cause and measure again")
	case failure != "":
		c.Propose(StepAfterErrors(results))
	case slow || slowNetwork != nil:
		c.Slow = true
		c.Propose(StepStraggler, NextPairs)
	case paths.OnlyNVLink():
		c.Propose(StepNetwork, NextNetwork)
	}
	return c, failure
}

// setSpeed sets the title and the lines about speed from the last run, and returns its first headline, which may be empty.
func (c *Conclusion) setSpeed(measurements []record.Measurement) headline {
	c.Faster = fasterText(measurements)
	all := headlines(measurements)
	if len(all) == 0 {
		return headline{}
	}
	c.Speed, c.Title = speedOf(all), all[0].fastest.title()
	c.Limit = cmp.Or(all[0].limitText(len(all) > 1), portShareText(all[0].fastest, ""))
	return all[0]
}

// LoweredSizes names the sizes that a run has left out because they exceed the memory of its GPUs, or returns "".
func LoweredSizes(results []record.Result) string {
	for i := range results {
		if from := results[i].LoweredFrom; from > 0 {
			return "larger sizes up to " + textfmt.Size(from) + ", whose buffers do not fit in GPU memory"
		}
	}
	return ""
}

// Reasons for which results fail.
const (
	WrongData = "wrong data"
	NoResult  = "a test has no result"
)

// setValidation sets the validation line, which also counts the measurements that did not complete, and lowers the verdict if none was
// checked. It returns why they fail, or "".
func (c *Conclusion) setValidation(v *validation) (failure string) {
	n, predicted, checked := v.all, v.predicted, v.checked
	switch {
	case n == 0:
		c.Verdict, c.Data = record.Unknown, "nothing was measured"
	case v.wrong.count > 0:
		failure = WrongData
		c.Data = fmt.Sprintf("FAILED: wrong data in %d of %s, first in %s", v.wrong.count, textfmt.Count(n, "result"),
			nameAmong(v.wrong.first, v.places))
	case predicted == n && v.measuredInPlan > 0:
		c.Verdict = record.NA
		c.Data = fmt.Sprintf("a plan validates nothing: %d predicted, %d measured earlier", n-v.measuredInPlan, v.measuredInPlan)
	case predicted == n:
		c.Verdict, c.Data = record.NA, textfmt.Count(n, "result")+" predicted, not measured"
	case checked == 0:
		c.Verdict, c.Data = record.Unknown, "not checked"
	case checked < n:
		c.Data = fmt.Sprintf("%d passed, 0 failed, %d not checked", checked, n-checked)
	default:
		c.Data = fmt.Sprintf("%d passed, 0 failed", checked)
	}
	if v.incomplete.count > 0 {
		failure = cmp.Or(failure, NoResult)
		c.Data += fmt.Sprintf("; FAILED to complete %d of %s, first %s", v.incomplete.count, textfmt.Count(n, "measurement"),
			nameAmong(v.incomplete.first, v.places))
	}
	return failure
}

// Trouble returns the message to print as soon as r has wrong data or has failed. It returns "" for a good result.
func Trouble(r *record.Result) string {
	m := record.MergeLaunches([]record.Result{*r})
	switch {
	case m.HasWrongData():
		return "WRONG data: " + m.Name() + ": " + m.Problems()[0]
	case r.Error != "":
		return "FAILED: " + m.Name() + ": " + textfmt.SanitizeText(r.Error)
	}
	return ""
}
