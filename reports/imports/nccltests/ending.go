package nccltests

import (
	"cmp"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// This file decides how a run ended.

// TooLow is the reason why a run with TestRun.Low failed.
const TooLow = "the average busbw is less than 0.9 × NCCL_TESTS_MIN_BW"

const noRows = "no rows; first error: "

const hung = "header but no rows: the first collective never finished, or the job was killed"

// resolveState determines how the run ended, and why.
func (w *testRun) resolveState(blk *finished, run *runRows) {
	failure := blk.failure
	w.Rank = record.Guess
	w.Unfinished = blk.unfinished
	switch {
	case blk.busbwFailure() != "": // an old log of busbw has a summary all the same
		failure = "busbw reported a failure: " + blk.busbwFailure()
		w.Fail(parser.Failed, failure, "")
		w.Rank = record.KnownCause
	case w.Rows > 0 && (run.validation != nil || run.average != nil):
		w.State = parser.Complete
	case run.label != "":
		w.State = parser.Bare
	case failure == "" && blk.isFollowed && blk.busbwHeader == nil && blk.runs() == 1 && blk.stopsEarly(run):
		failure = "the test stopped after " + textfmt.Size(run.rows[w.Rows-1].size) + " without a message, and the next one began"
		w.Fail(parser.Hang, failure, "repeat that test alone, with NCCL_DEBUG=INFO")
		w.Retry, w.isSilent = record.Retry{Name: nccllog.DebugName, Value: "INFO"}, true
	case w.Rows > 0:
		w.State = parser.NoSummary
	case blk.isUnreadable(failure):
		w.State = parser.Unreadable
	case run.average != nil:
		w.State = parser.Summary
	case failure != "" && !blk.cancelled: // a cancellation before the first row only ends a hang
		w.State, w.Error = parser.Failed, noRows+failure // a finding has its cause
	case blk.truncated:
		w.State = parser.NoSummary
		w.Notes = append(w.Notes, "no complete row")
	case w.Beside > 1:
		w.State = parser.NoSummary
		w.Notes = append(w.Notes, "the text has none of its rows")
	case w.maySpanNodes():
		w.Fail(parser.Hang, hung, record.SuspectNetwork)
	default:
		w.guessHangInNode(run.devices, func(name string) string { return cmp.Or(blk.env[name], blk.cmd.env[name], blk.exports[name]) })
	}
	w.resolveCrash(blk, failure)
	if w.State == parser.Complete && w.Failed && !slices.ContainsFunc(run.rows, showsDifference) {
		w.crash, w.hasWrongSummary = "the summary reports wrong data that no row shows", true
	}
	if w.Rows > 0 && w.State == parser.NoSummary && failure != "" {
		w.EndedBy = failure
		w.Notes = append(w.Notes, "ended by: "+failure)
	}
	if blk.err != "" && w.State == parser.Complete {
		w.Notes = append(w.Notes, "the test reported: "+blk.err)
	}
}

func (w *testRun) maySpanNodes() bool {
	return len(w.Hosts) > 1 || w.RanksFrom == parser.FromEnvironment && w.launchedNodes != 1
}

// isUnreadable reports whether a block has rows, of which none could be read. A run that hangs in its first size leaves only the
// beginning of one row.
func (blk *block) isUnreadable(failure string) bool {
	return len(blk.rows) == 0 && blk.skippedRows > 0 && (blk.closed() || blk.skippedRows > blk.runs() && failure == "")
}

// guessHangInNode proposes to turn off the fastest path between the GPUs that the run may have used. setting returns "" if one is unset.
func (w *testRun) guessHangInNode(devices []device, setting func(name string) string) {
	const nvlsName = "NCCL_NVLS_ENABLE"
	const minNVLSRanks = 3 // two GPUs gain nothing from multicast
	test := ncclpath.Test{Op: w.Op, Nodes: 1, Ranks: len(devices)}
	if len(devices) > 0 {
		test.GPU = devices[0].name
	}
	gpu := hardware.GPUOf(test.GPU)
	mayHaveSwitches := gpu.IsModule() || gpu.IsListed() && gpu.Form == 0 // as H20, whose name states no form
	usesNVLS := test.Ranks >= minNVLSRanks && mayHaveSwitches && test.DependsOn(nvlsName) && setting(nvlsName) != "0"
	switch {
	case nccllog.ForbidsP2P(setting):
		w.Fail(parser.Hang, hung, "peer access is off already: run busbw selftest, which tries the driver and shared memory")
	case usesNVLS:
		w.Fail(parser.Hang, hung, "suspect multicast over the NVSwitches first: try "+nvlsName+"=0, or run busbw selftest; "+
			"the fabric manager is the usual cause")
		w.Retry = record.Retry{Name: nvlsName, Value: "0"}
	default:
		w.Fail(parser.Hang, hung, record.SuspectP2P+"; ACS and the IOMMU are the usual causes")
		w.Retry = record.Retry{Name: record.P2PDisableName, Value: "1"}
	}
}

func showsDifference(r row) bool {
	return slices.ContainsFunc(r.halves[:], func(h half) bool { return h.wrong.Value > 0 })
}

// resolveCrash records the error that cut the run, or that its launch reported beside a whole table.
func (w *testRun) resolveCrash(f *finished, failure string) {
	switch {
	case f.cancelled:
	case w.State == parser.NoSummary || w.State == parser.Failed || w.State == parser.Hang:
		w.crash, f.fatal = failure, "" // a retry in the same block is not to blame
	case w.State == parser.Complete && !w.Failed: // after wrong data, the launcher only repeats the exit status
		w.crash = f.fatal
	}
}

// resolveEarlierCrash takes the crash before a block for a launch of its own, if the block's test ran and shows how it ended. Otherwise
// the crash may be that test's, because standard error can overtake the output.
func (s *Reader) resolveEarlierCrash(blk *block) {
	f := &s.failures
	if blk.earlierCrash == "" {
		return
	}
	if len(blk.rows) == 0 || !blk.closed() && f.fatal == "" {
		f.fatal = blk.earlierCrash
		return
	}
	f.first, blk.earlierLaunch = f.fatal, blk.earlierCrash
}

func (s *Reader) emitEarlierLaunch(blk *block) {
	if blk.earlierLaunch == "" {
		return
	}
	r := parser.FailedLaunch(s.NextRunName(), noRows+blk.earlierLaunch)
	s.Emit(blk.line, &r)
	s.AddRun(parser.TestRun{Run: r.Run, Tool: NCCLTool, Line: blk.line, Groups: 1, Beside: 1, State: parser.Failed, Error: r.Error})
}
