package conclusion

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/migrate"
)

// WithoutP2P is the setting that keeps GPUs from accessing each other's memory.
const WithoutP2P = record.P2PDisableName + "=1"

// Next steps after errors that a second try would repeat. busbw run adds its own flags to the first two.
const (
	NextWithoutP2P = "run again with " + WithoutP2P
	NextSelftest   = "busbw selftest"
	NextCorrect    = "correct what the error names, and run again"
	NextRepeat     = "start a new run: this one cannot be continued, because its release measured differently"
)

// StepAfterErrors returns the next step of a run that lacks results. That is StepResume only if a second try can help.
func StepAfterErrors(results []record.Result) (kind StepKind, text string) {
	return stepAfterErrors(results, false)
}

// StepAfterEarlyEnd is StepAfterErrors for a run that has not tried all of its cases.
func StepAfterEarlyEnd(results []record.Result) (kind StepKind, text string) {
	return stepAfterErrors(results, true)
}

func stepAfterErrors(results []record.Result, hasUntriedCases bool) (kind StepKind, text string) {
	all := sliceutil.Pointers(results)
	failed := sliceutil.Filter(all, func(r *record.Result) bool { return r.Error != "" })
	hung := sliceutil.Filter(failed, func(r *record.Result) bool { return r.ErrorKind == record.ErrorHang })
	refused := sliceutil.Count(failed, func(r *record.Result) bool { return r.ErrorKind == record.ErrorRefused })
	spansNodes := func(r *record.Result) bool { return r.NodesPerGroup() > 1 }
	networkHasWorked := sliceutil.Count(all, spansNodes) > sliceutil.Count(failed, spansNodes)
	switch {
	case slices.ContainsFunc(hung, (*record.Result).MayHaveHungInP2P):
		return StepWithoutP2P, NextWithoutP2P
	case sliceutil.Count(hung, spansNodes) < len(hung):
		return StepSelftest, NextSelftest
	case len(hung) > 0 && !networkHasWorked:
		return StepCorrect, record.SuspectNetwork
	case refused > 0 && refused == len(failed) && !hasUntriedCases:
		return StepCorrect, NextCorrect
	case slices.ContainsFunc(sliceutil.GroupBy(all, func(r *record.Result) string { return r.Run }), mustBeRepeated):
		return StepCorrect, NextRepeat
	}
	return StepResume, NextResume
}

// mustBeRepeated reports whether a run lacks results that --resume would refuse to add.
func mustBeRepeated(run []*record.Result) bool {
	lacksResults := len(run) < run[0].Planned || slices.ContainsFunc(run, func(r *record.Result) bool { return r.Error != "" })
	return lacksResults && migrate.CheckMethodOf(run[0]) != nil
}

// AddErrorCause puts the known cause of an error of NCCL first among the findings, and proposes its remedy. It ignores the zero value.
func (c *Conclusion) AddErrorCause(cause record.ErrorCause) {
	if !cause.IsKnown() || c.Step().Kind == StepFailedJob { // only the first cause is named
		return
	}
	c.Behind = textfmt.Clauses(DescribeErrorCause(cause), c.Behind)
	c.Propose(StepFailedJob, textfmt.OneLine(cause.Remedy))
}

// DescribeErrorCause words a known cause as a finding.
func DescribeErrorCause(cause record.ErrorCause) string {
	return "NCCL failed: " + textfmt.OneLine(cause.What)
}
