package logs

import (
	"slices"
	"strings"
	"sync"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/worker/capture/section"
)

// An outcome is what became of a job after one of its lines.
type outcome int

const (
	undecided     outcome = iota // the line's finding stands
	ranAfterOther                // results followed a line of another program than NCCL
	ranAfterNCCL                 // results, or the end of the initialization, followed a line of NCCL
	notFatal                     // NCCL's line did not end the job, but may explain a later failure or a hang
	outcomes
)

// outcomeOf returns the outcome of s.Lines[i], as busbw import sees it.
func (j *Job) outcomeOf(s section.Section, i int) outcome {
	line, number := s.Lines[i], s.Number(i)
	ran := j.NCCL.RanAfter(number)
	switch isNCCL := nccllog.IsMessage(line); {
	case !isNCCL && ran:
		return ranAfterOther
	case !isNCCL:
		return undecided
	case ran, j.NCCL.Finished() && !j.Failed:
		return ranAfterNCCL
	case j.NCCL.InitializedAfter(nccllog.Process(line), number):
		// NCCL may connect the sockets for data only after the initialization.
		listsSockets := !nccllog.IsBootstrap(line) && nccllog.ParseAddresses(line) != nil
		if j.Failed || listsSockets {
			return notFatal
		}
		return ranAfterNCCL
	case !j.HasEnded:
		return notFatal
	}
	return undecided
}

// checkWithOutcome runs check separately on the lines of each outcome. A message of NCCL that did not end the job only
// warns. It becomes a remark if the job ran, and refuted says that this refutes its id.
func (j *Job) checkWithOutcome(s section.Section, check func(section.Section) []record.Finding, refuted func(id string) bool) (
	found []record.Finding,
) {
	first := 0 // the first line with an outcome
	for first < len(s.Lines) && j.outcomeOf(s, first) == undecided {
		first++
	}
	if first == len(s.Lines) {
		return check(s)
	}
	var lines [outcomes][]string
	for i, l := range s.Lines {
		o := j.outcomeOf(s, i)
		lines[o] = append(lines[o], l)
	}
	type key struct {
		id, subject, got string
		verdict          record.Verdict
	}
	reported := map[key]bool{}
	for _, o := range []outcome{undecided, notFatal, ranAfterNCCL, ranAfterOther} {
		more := check(section.Section{Node: s.Node, Device: s.Device, Heading: s.Heading, Lines: lines[o]})
		more = slices.DeleteFunc(more, func(f record.Finding) bool { return reported[key{f.ID, f.Subject, f.Got, f.Verdict}] })
		for _, f := range more {
			reported[key{f.ID, f.Subject, f.Got, f.Verdict}] = true
			hasRun := o == ranAfterNCCL || o == ranAfterOther
			switch {
			case f.Verdict == record.Pass, f.Verdict == record.NA:
			case hasRun && refuted(f.ID):
				f.Verdict, f.Want, f.Remedy = record.NA, "", ""
				f.Got += nccllog.RanAnyway
			case f.Verdict == record.Fail && (o == notFatal || o == ranAfterNCCL):
				f.Verdict = record.Warn
			}
			found = append(found, f)
		}
	}
	return found
}

// CheckMessages finds the error messages in nccllog's table of causes, and reports each once per subject.
func (j *Job) CheckMessages(s section.Section) []record.Finding {
	own := withoutOtherPrograms(s)
	check := func(s section.Section) []record.Finding { return nccllog.CauseFindings(s.Node, own(s.Lines)) }
	allDirect := sync.OnceValue(func() bool {
		gdr := nccllog.ParseGPUDirect(s.Lines)
		return gdr.AllDirect()
	})
	return j.checkWithOutcome(s, check, func(id string) bool {
		return nccllog.RefutedByResults(id) || id == findingid.GPUDirect && allDirect()
	})
}

// withoutOtherPrograms returns a function that filters lines of s, if that is a whole system log.
func withoutOtherPrograms(s section.Section) func(lines []string) []string {
	if !s.Mentions(" kernel: ") {
		return func(lines []string) []string { return lines }
	}
	var journal imports.Journal
	for _, line := range s.Lines {
		journal.Learn([]byte(line))
	}
	return func(lines []string) []string {
		return sliceutil.Filter(lines, func(line string) bool { return !journal.IsForeign([]byte(line)) })
	}
}

// CheckLostPeers finds the peers that other ranks lost.
func (j *Job) CheckLostPeers(s section.Section) []record.Finding {
	if s.Mentions("Got completion") { // a failed work request is a fault of the fabric, even if the job recovered
		return j.checkLostPeers(s)
	}
	return j.checkWithOutcome(s, j.checkLostPeers, nccllog.RefutedByResults)
}

// CheckAddresses checks the addresses that a job announced to its peers, and the local interfaces to which a
// connection failed.
func (j *Job) CheckAddresses(s section.Section) []record.Finding {
	return j.checkWithOutcome(s, checkAddresses, nccllog.RefutedByResults)
}

// CheckMemlock checks the locked-memory limit, and errors that it may have caused. A job that ran over RDMA had enough.
func (j *Job) CheckMemlock(s section.Section) []record.Finding {
	usedRDMA := slices.ContainsFunc(s.Lines, isVerbsChannel) && !s.Mentions("Using network Socket")
	limit := parseMemlock(s)
	check := func(part section.Section) []record.Finding { return checkMemlock(part, limit) }
	return j.checkWithOutcome(s, check, func(string) bool { return usedRDMA })
}

func isVerbsChannel(line string) bool {
	_, channel, ok := strings.Cut(line, " via ")
	return ok && ncclpath.ParseChannel(channel).Network.IsVerbs()
}
