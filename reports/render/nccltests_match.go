package render

import (
	"fmt"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// NCCLTestsDifferences says how busbw's results on NCCL were measured differently from nccl-tests. It is for the formats
// that have no header.
func NCCLTestsDifferences(results []record.Result) []string {
	if text := timingDifference(ownCollectives(results)); text != "" {
		return []string{text}
	}
	return nil
}

// ncclTestsText says whether the results are what nccl-tests measures when it is started on the same nodes, or what they lack.
func ncclTestsText(results []*record.Result) string {
	timing := timingDifference(results)
	if slices.ContainsFunc(results, func(r *record.Result) bool { return r.OneMachine && r.InGPU() }) {
		const apart = "these nodes are parts of one machine, so no scope corresponds to nccl-tests on it"
		if timing != "" {
			return apart + "; " + timing
		}
		return apart
	}
	spanning := sliceutil.Filter(results, spansRun)
	switch {
	case timing != "":
		return timing
	case len(spanning) == 0:
		return "add --scope global to compare this run with nccl-tests"
	case slices.ContainsFunc(spanning, (*record.Result).OnNCCL):
		return matchText(sliceutil.Filter(spanning, (*record.Result).OnNCCL))
	case slices.ContainsFunc(spanning, (*record.Result).InGPU):
		return "nccl-tests measures scope " + widest(spanning).Scope + ", but on NCCL; to match it, use " + asFlag(spanning[0])
	}
	return "nccl-tests uses GPU memory, so its results differ from these"
}

// NCCLTestsIterations is the default of nccl-tests' -n. It matters, because the start and the end of a batch take time.
const NCCLTestsIterations = 20

// matchText names the scope of results that have all ranks, and are timed as nccl-tests times them.
func matchText(results []*record.Result) string {
	text := "scope " + widest(results).Scope + " on NCCL is what nccl-tests measures"
	if r := widest(results); !r.IsPlain() || r.Mode != record.Pipelined {
		return text + " with the same options"
	}
	if slices.ContainsFunc(results, func(r *record.Result) bool { return r.Batch > 0 && r.Batch != NCCLTestsIterations }) {
		return text + " with as many iterations"
	}
	return text
}

// widest returns a result of the widest scope.
func widest(results []*record.Result) *record.Result {
	return slices.MaxFunc(results, func(a, b *record.Result) int { return record.ScopeOrder(a.Scope) - record.ScopeOrder(b.Scope) })
}

// timingDifference says how the timing of the results on NCCL differs from that of nccl-tests with the same flags, or
// returns "". -z 3 is a difference, because it is also busbw's default.
func timingDifference(results []*record.Result) string {
	for _, r := range sliceutil.Filter(results, (*record.Result).OnNCCL) {
		switch {
		case r.Mode == record.Barrier && r.Average != "":
			return "the run waits after each collective, as nccl-tests does with -z 3; to match its default, use -z 0"
		case r.Mode != record.Pipelined && r.Average == "":
			return "the run waits after each collective; to match nccl-tests, use " + asFlag(r)
		case r.Average == "":
			return "the run shows medians of the slowest rank; to match nccl-tests, use " + asFlag(r)
		case hasTimedEvents(r):
			return "the run has a timed event after each collective, which nccl-tests has only with -I 1"
		}
	}
	return ""
}

// hasTimedEvents reports whether each of r's collectives on NCCL was followed by a timed event.
func hasTimedEvents(r *record.Result) bool {
	if r.IsImported() {
		return r.Stated != nil && r.Stated.TimedEach
	}
	return r.OnNCCL() && !r.IsPrediction() && r.Mode == record.Pipelined && !r.EndsOnly && r.GraphLaunches == 0
}

// asFlag returns the flag that measures the operation of r as nccl-tests does.
func asFlag(r *record.Result) string {
	flag := "--as " + textfmt.ShellQuote(record.NCCLTestsProgram(r.Op))
	if r.Verb == record.AcceptVerb || r.Verb == record.WatchVerb {
		return "busbw run " + flag
	}
	return flag
}

// threadsText names the flag of nccl-tests for ranks that are threads, or returns "" if no ranks on NCCL were.
func threadsText(results []*record.Result) string {
	for _, r := range results {
		if gpus := ranksOnEachNode(r); r.Layout == record.Threads && gpus > 1 {
			return fmt.Sprintf("each GPU has a thread, as with nccl-tests' -t %d", gpus)
		}
	}
	return ""
}

// spansRun reports whether r's only group has all ranks of the run.
func spansRun(r *record.Result) bool {
	switch r.Scope {
	case record.IntraScope:
		return r.Nodes == 1
	case record.CrossScope:
		return r.Groups == 1
	}
	return r.Scope == record.GlobalScope
}
