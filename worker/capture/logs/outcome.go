package logs

import (
	"slices"
	"strings"
	"sync"

	"busbw/reports/findingid"
	"busbw/reports/lazyregexp"
	"busbw/reports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

var (
	// resultRow matches a row of nccl-tests up to its first time: size, count, type, and perhaps reduction and root.
	resultRow = lazyregexp.New(`(?:^|[\s:])\d+ +\d+ +(?:float|half|double|bfloat16|u?int\d+|f8e\dm\d) +` +
		`(?:[a-z]+ +)?(?:-?\d+ +)?\d[\d.e+]* +\d+\.\d+`)
	// endOfAttempt matches a line after which results belong to another attempt: a fatal error, or a shell prompt.
	endOfAttempt = lazyregexp.New(`Test (?:NCCL |CUDA |HIP )?failure|mpirun (?:detected|noticed)|srun: error|Traceback \(|^\S*\$ \S`)
)

const (
	testHeader  = "# nThread"
	testSummary = "Avg bus bandwidth"
)

// survivedLines marks the lines that did not stop a job. These are the lines that results of the same test follow, and those
// that its processes print while they shut down.
func survivedLines(s section.Section) []bool {
	survived := make([]bool, len(s.Lines))
	if !s.Mentions(testHeader, testSummary, "busbw") {
		return survived
	}
	pending := 0     // the first line whose outcome is open
	begun := false   // a job has printed a header or a message since then
	closing := false // the summary has been printed
	processes := map[string]bool{}
	for i, l := range s.Lines {
		process := nccllog.Process(l)
		isSummary := strings.Contains(l, testSummary)
		switch {
		case strings.Contains(l, testHeader):
			if begun {
				pending = i
			}
			begun, closing = true, false
			clear(processes)
		case endOfAttempt.MatchString(l):
			pending, begun, closing = i+1, false, false
		case isSummary, process == "" && resultRow.MatchString(l):
			for ; pending <= i; pending++ {
				survived[pending] = true
			}
			begun, closing = !isSummary, isSummary
		case process == "":
		case closing && section.ContainsAny(l, []string{"Bootstrap", "NCCL version"}): // the next job; containers reuse process ids
			begun, closing = true, false
		case closing && processes[process]:
			survived[i] = true
		case closing:
			begun = true
		default:
			begun, processes[process] = true, true
		}
	}
	return survived
}

// markBootstrapped marks the bootstrap addresses of the processes that later initialized a communicator, unless a job failed.
func markBootstrapped(s section.Section, survived []bool) {
	if !s.Mentions("Init COMPLETE") || s.Mentions("NCCL WARN", " failure", "Error") {
		return
	}
	initialized := map[string]bool{}
	for i, l := range slices.Backward(s.Lines) {
		switch {
		case nccllog.IsInitComplete(l):
			initialized[nccllog.Process(l)] = true
		case nccllog.IsBootstrap(l):
			survived[i] = survived[i] || initialized[nccllog.Process(l)]
			delete(initialized, nccllog.Process(l))
		}
	}
}

// checkWithOutcome runs check separately on the lines that a job survived. Their findings become remarks if refuted says that
// results refute their id.
func checkWithOutcome(s section.Section, check func(section.Section) []record.Finding, refuted func(id string) bool) []record.Finding {
	survived := survivedLines(s)
	markBootstrapped(s, survived)
	if !slices.Contains(survived, true) {
		return check(s)
	}
	harmless := section.Section{Node: s.Node, Device: s.Device, Heading: s.Heading}
	others := harmless
	for i, l := range s.Lines {
		if survived[i] {
			harmless.Lines = append(harmless.Lines, l)
		} else {
			others.Lines = append(others.Lines, l)
		}
	}
	found := check(others)
	type key struct {
		id, subject, got string
		verdict          record.Verdict
	}
	reported := map[key]bool{}
	for _, f := range found {
		reported[key{f.ID, f.Subject, f.Got, f.Verdict}] = true
	}
	for _, f := range check(harmless) {
		if reported[key{f.ID, f.Subject, f.Got, f.Verdict}] {
			continue
		}
		if f.Verdict != record.Pass && f.Verdict != record.NA && refuted(f.ID) {
			f.Verdict, f.Want, f.Remedy = record.NA, "", ""
			f.Got += nccllog.RanAnyway
		}
		found = append(found, f)
	}
	return found
}

// CheckMessages finds the error messages in nccllog's table of causes, and reports each once per subject.
func CheckMessages(s section.Section) []record.Finding {
	check := func(s section.Section) []record.Finding { return nccllog.CauseFindings(s.Node, s.Lines) }
	allDirect := sync.OnceValue(func() bool {
		gdr := nccllog.ParseGPUDirect(s.Lines)
		return gdr.AllDirect()
	})
	return checkWithOutcome(s, check, func(id string) bool {
		return nccllog.RefutedByResults(id) || id == findingid.GPUDirect && allDirect()
	})
}

// CheckLostPeers finds the peer that other ranks lost and that logged nothing itself.
func CheckLostPeers(s section.Section) []record.Finding {
	if s.Mentions("Got completion") { // a failed work request is a fault of the fabric, even if the job recovered
		return checkLostPeers(s)
	}
	return checkWithOutcome(s, checkLostPeers, nccllog.RefutedByResults)
}

// CheckAddresses checks the addresses that a job announced to its peers, and the local interfaces to which a
// connection failed.
func CheckAddresses(s section.Section) []record.Finding {
	return checkWithOutcome(s, checkAddresses, nccllog.RefutedByResults)
}

// CheckMemlock checks the locked-memory limit, and errors that it may have caused. A job that ran over RDMA had enough.
func CheckMemlock(s section.Section) []record.Finding {
	if !s.Mentions("via NET/IB") || s.Mentions("Using network Socket") {
		return checkMemlock(s)
	}
	return checkWithOutcome(s, checkMemlock, func(id string) bool { return id == findingid.Memlock })
}
