package imports

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

// A Checker receives the text of a log, and finds in it what busbw check --from does.
type Checker interface {
	io.Writer
	// Problems gets the job of the text, or nil, so that it need not parse the log again. That job has no Comparison.
	// The error says why it could not check all of the text.
	Problems(*Job) ([]record.Finding, error)
}

// check adds the problems in the log of a file, and records if that leaves any out.
func (t *Text) check(file string, checker Checker, job *Job) {
	problems, err := checker.Problems(job)
	if more := t.addChecks(problems); more > 0 {
		t.unlisted = "for " + textfmt.Count(more, "more finding") + ", run busbw check --from " + textfmt.ShellQuote(file)
	}
	if i := slices.IndexFunc(t.Findings, nccllog.IsGPUDirectWarning); i >= 0 && !t.Bad() { // it is not why a job has failed
		nccllog.SetGPUDirectVerdict(&t.Findings[i], t.Findings[i].State)
	}
	if err != nil && t.IsLog {
		t.Damage = cmp.Or(t.Damage, fmt.Errorf("%s: %w", t.Name, err))
	}
}

// addChecks adds the problems that busbw check --from finds in the same text, unless t has them. If a benchmark or a failed job
// decides the exit status, only hardware faults still fail. It adds only a few, failures first, and returns how many it has left out.
func (t *Text) addChecks(found []record.Finding) (more int) {
	const maxAdded = 8
	t.ruleOutMemlock(found)
	if t.isWithinNodes() {
		found = sliceutil.Filter(found, func(f record.Finding) bool { return !nccllog.IsAboutMissingRDMA(f.ID) })
	}
	with := func(v record.Verdict) []record.Finding {
		return sliceutil.Filter(found, func(f record.Finding) bool { return f.Verdict == v && !t.has(f) })
	}
	type key struct{ subject, got string }
	seen := map[key]bool{}
	isDecided := t.Records > 0 || len(t.Runs) > 0 || t.Bad()
	var added []record.Finding
	for _, f := range slices.Concat(with(record.Fail), with(record.Warn)) {
		if isDecided && !isHardwareFault(f.ID) {
			f.Verdict = record.Warn
		}
		f.Subject, f.Node, f.Evidence = strings.TrimPrefix(f.Node+": "+f.Subject, ": "), "", nil
		if len(added) < maxAdded && !seen[key{f.Subject, f.Got}] {
			added = append(added, f)
		}
		seen[key{f.Subject, f.Got}] = true
	}
	more = len(seen) - len(added)
	// The state of the peer memory module explains what NCCL's log leaves open.
	module := slices.IndexFunc(added, func(f record.Finding) bool { return f.ID == findingid.GPUDirect })
	logged := slices.IndexFunc(t.Findings, func(f record.Finding) bool { return f.ID == findingid.NCCLGDR })
	if module >= 0 && logged >= 0 {
		t.Findings[logged].Remedy = ""
		t.Findings = slices.Insert(t.Findings, logged, added[module])
		added = slices.Delete(added, module, module+1)
	}
	t.Findings = append(t.Findings, added...)
	return more
}

// isHardwareFault reports whether a failure with this id is one that devices, switches or the kernel report. Results do not refute it,
// because a test need not use every port. A job may see only some of a node's GPUs, so their number does not count.
func isHardwareFault(id string) bool {
	e := findingid.Of(id)
	isOfHardware := e.Kind == findingid.Node || e.Kind == findingid.Fabric
	isReported := e.Basis == findingid.Reported || id == findingid.RDMAPortRate
	return isOfHardware && isReported && !e.Nature.Setting
}

// isWithinNodes reports whether t has only tests of NCCL that ran, each within one node, and so needed no RDMA.
func (t *Text) isWithinNodes() bool {
	// Containers on several nodes may have one name.
	usesNetwork := slices.ContainsFunc(t.Findings, func(f record.Finding) bool { return f.ID == findingid.NCCLNetwork })
	return len(t.Runs) > 0 && !usesNetwork && sliceutil.All(t.Runs, func(w parser.TestRun) bool {
		return isNCCLTests(&w) && w.Rows > 0 && len(w.Hosts) == 1 && w.RanksFrom == parser.Listed
	})
}

// ruleOutMemlock replaces the advice to raise the locked-memory limit, if the checks show that no node lacks it.
func (t *Text) ruleOutMemlock(problems []record.Finding) {
	refusal := slices.IndexFunc(problems, func(f record.Finding) bool { return f.ID == findingid.MemlockRegister })
	if refusal < 0 || slices.ContainsFunc(problems, func(f record.Finding) bool { return f.ID == findingid.Memlock }) {
		return
	}
	for i := range t.Findings {
		if f := &t.Findings[i]; f.Remedy == nccllog.MemlockRemedy {
			f.Remedy = problems[refusal].Remedy
		}
	}
	for i := range t.Runs {
		if run := &t.Runs[i]; run.Remedy == nccllog.MemlockRemedy {
			run.Fail(run.State, run.Cause, problems[refusal].Remedy)
		}
	}
}

// has reports whether one of t's findings has the same cause as a check.
func (t *Text) has(check record.Finding) bool {
	return slices.ContainsFunc(t.Findings, func(f record.Finding) bool {
		sameSetting := f.ID == findingid.NCCLEnv && f.Subject == check.Subject
		return f.ID == check.ID || sameSetting || f.Remedy != "" && f.Remedy == check.Remedy
	})
}
