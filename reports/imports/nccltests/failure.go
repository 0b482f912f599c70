package nccltests

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

// failureKind groups error messages: each kind becomes one finding.
type failureKind int

const (
	failRuntime failureKind = iota
	failGPUFault
	failNCCL
	failTimeout
	failTest
	failGPUCount
	failSegv
	failUsage
	failRegistration
	failCompletion
	failConnect
	failLauncher
	failKilled  // the shell reports SIGKILL
	failSlurm   // an error of Slurm that does not say that anything has ended, such as a missing working directory
	failSSH     // ssh did not reach a host, and a launcher may try again
	failRefused // a refused connection of any other program
	failRow
)

const noProgramRemedy = "install the test at the same path on every node"

// failureMessages lists the lines with which tests and launchers report a failure. The first match counts.
// A remedy applies only if the table of causes in package nccllog does not know the line.
var failureMessages = []struct {
	text   string
	kind   failureKind
	remedy string
}{
	{"Test CUDA failure", failRuntime, ""},
	{"Test HIP failure", failRuntime, ""},
	{"Memory access fault by GPU", failGPUFault, ""},
	{"Test NCCL failure", failNCCL, ""},
	{"'unhandled cuda error", failNCCL, ""}, // any program that quotes NCCL's result code
	{"'unhandled system error", failNCCL, ""},
	{"Test timeout", failTimeout, ""},
	{"Test failure", failTest, ""},
	{"for non-MPI multi-process launches", failUsage, "change the launch as the message says"},
	{"Invalid number of GPUs", failGPUCount, ""},
	{"Segmentation fault", failSegv, ""},
	{"_perf: error while loading shared libraries", failUsage, "add that library's directory to LD_LIBRARY_PATH on every node"},
	{"_perf: No such file or directory", failUsage, noProgramRemedy},
	{"_perf: command not found", failUsage, noProgramRemedy},
	{"CUDA DMA-BUF cannot be used without CUDA", failUsage, "wrong order of options: --use_cuda before --use_cuda_dmabuf"},
	{"Couldn't allocate MR", failRegistration, ""},
	{"Failed status", failCompletion, "a work request failed: the peer, the path or the memory is gone"},
	{"completion with error", failCompletion, "a work request failed: the peer, the path or the memory is gone"},
	{"Couldn't connect to", failConnect, "the peer is not running, or its port is blocked"},
	{"Unable to open file descriptor for socket connection", failConnect, "the peer is not running, or its port is blocked"},
	{"mpirun detected", failLauncher, ""},
	{"mpirun noticed that process", failLauncher, ""},
	{"RTE was unable to", failLauncher, ""},
	{"application as it could not access", failLauncher, noProgramRemedy},
	{"was unable to launch the specified application", failLauncher, ""},
	{"was unable to start the specified application", failLauncher, ""},
	{"was unable to find the specified executable", failLauncher, ""},
	{"There are not enough slots", failLauncher, ""},
	{"HYDU_sock_connect", failLauncher, ""},
	{"execvp error on file", failLauncher, noProgramRemedy},
	{"unable to run bstrap_proxy", failLauncher, ""},
	{"ssh-nccl-tests: [Errno 2]", failLauncher, noProgramRemedy},
	{"ssh-nccl-tests: ", failLauncher, ""},
	{"slurm-nccl-tests: ", failLauncher, ""},
	{"srun: fatal", failLauncher, ""},
	{"srun: error", failSlurm, ""},
	{"slurmstepd: error", failSlurm, ""},
	{"MPI_ABORT", failLauncher, ""},
	{"An error occurred in MPI_", failLauncher, ""},
	{"RTE has lost communication", failLauncher, ""},
	{"CANCELLED AT", failLauncher, ""},
	{"(core dumped)", failSegv, ""},
	{"Killed", failKilled, "find what killed the test; if the host ran out of memory, the kernel log says so"},
	{"ssh: connect to host", failSSH, "check that the node is up, and that its sshd is running"},
	{"ssh: Could not resolve hostname", failSSH, "check the name of the node"},
	{"Permission denied (publickey", failSSH, ""},
	{"Host key verification failed", failSSH, ""},
	{"Access denied by pam_slurm_adopt", failSSH, "start the test within a Slurm job on that node"},
	{"Connection refused", failRefused, "the peer is not running, or its address is unreachable"},
}

// mayReportFailure is a fast filter in front of failureMessages, because logs are long.
var mayReportFailure = lazyregexp.AnyWord(failureTexts()...)

func failureTexts() (texts []string) {
	for _, message := range failureMessages {
		texts = append(texts, message.text)
	}
	return texts
}

// failures collects the failures of a job.
type failures struct {
	kinds        []failure
	first        string    // the first message since the last test ended
	fromLauncher bool      // first is the launcher's, so a message of the test replaces it
	cancelled    bool      // Slurm stopped the current test before that had reported an error
	fatal        string    // like first, but no launch survives it, and it belongs to one test even if lines have labels
	crashedIn    string    // the library or program in which the first backtrace ends
	messages     []failure // those of the test itself, in order

	exit        nccllog.Exit
	expectsExit bool // see skipExpectedExit
}

// failure is all messages of one kind and cause.
type failure struct {
	kind   failureKind
	text   string // of the first message
	line   int
	last   int // the line of the last message
	remedy string
	cause  string // if the messages have a known one; for failSSH, the host
	host   string // that the first message names, or ""
	count  int
	who    []string // ranks or hosts, in order
}

var (
	failingHost = lazyregexp.New(`^\s*([\w.-]+): Test `)
	// "srun: error: n1: task 3: Killed", "… rank 3 with PID 9 on node n1 exited", "Node failure on n1", Hydra's "[proxy:0:1@n1]"
	// "[n1:9] Signal: …" and "ssh-nccl-tests: n1 process rank 3 …"
	launchersHost = lazyregexp.New(`srun: error: ([\w.-]+): tasks? | on node ([\w.-]+) exited|Node failure on ([\w.-]+)` +
		`|^\[proxy[\d:]*@([\w.-]+)\]|^\[([\w.-]+):\d+[\]:]` +
		`|ssh-nccl-tests: (?:\S+@)?([\w.-]+) (?:process rank|exited with)|timed out sending configuration to (?:\S+@)?([\w.-]+)`)
	// The launchers in the scripts of nccl-tests print these with -v. All their other lines are errors.
	verboseLauncher = lazyregexp.New(`(?:ssh|slurm)-nccl-tests: (?:\S+ ranks \d+-\d+ NCCL_COMM_ID=|NCCL_COMM_ID=|nodelist=)`)
	// A frame of glibc's backtraces, as Open MPI and UCX print them. The innermost ones are the signal handler's and the C library's.
	stackFrame   = lazyregexp.New(`\d\]? +\S*/([\w.+-]{1,80})(?:\(\S*\))? ?\[0x`)
	handlerFrame = lazyregexp.New(`^lib(?:c|pthread|ucs)[.-]`)
)

// namesFailedProgram reports whether a line is a message of the shell or the loader, which looks like the test's command.
func namesFailedProgram(t []byte) bool {
	return contains(t, "_perf") &&
		contains(t, "Segmentation fault", "[Errno ", "(core dumped)", " Killed ", "error while loading", "No such file", "not found")
}

// isHarmless reports whether a line has the words of a failure, but is none of the test. A script may kill its own helpers.
func isHarmless(kind failureKind, t []byte) bool {
	if kind == failKilled {
		return strings.TrimSpace(string(t)) != "Killed" && !namesFailedProgram(t)
	}
	return kind == failRefused && nccllog.IsFailedAttempt(string(t))
}

// parseFailure handles a line that reports a failure, and reports whether t was one.
func (s *Reader) parseFailure(t []byte) bool {
	if s.LineIsForeign {
		return false
	}
	t = t[:min(len(t), 2000)]
	f := &s.failures
	if f.skipExpectedExit(t) || contains(t, "-nccl-tests: ") && verboseLauncher.Match(t) {
		return true
	}
	s.NCCL.Observe(t, s.LineNo)
	if f.exit.Parse(t) {
		return true
	}
	if f.crashedIn == "" && f.fatal != "" {
		if m := stackFrame.FindSubmatch(t); m != nil && !handlerFrame.Match(m[1]) {
			f.crashedIn = string(m[1])
		}
	}
	if !mayReportFailure(string(t)) {
		return false
	}
	for _, message := range failureMessages {
		if !contains(t, message.text) || isHarmless(message.kind, t) {
			continue
		}
		who, host := "", ""
		if s.Label != "" {
			who = "rank " + s.Label[strings.LastIndexByte(s.Label, ',')+1:]
		}
		if m := failingHost.FindSubmatch(t); m != nil {
			host = string(m[1])
			who = strings.TrimPrefix(who+" on "+host, " on ")
		} else if m := launchersHost.FindSubmatch(t); m != nil {
			host = string(slices.Concat(m[1:]...))
		}
		f.add(f.refine(failure{kind: message.kind, remedy: message.remedy, line: s.LineNo, host: host}, t), t, who)
		return true
	}
	return false
}

// add counts a message that who printed.
func (f *failures) add(message failure, t []byte, who string) {
	const maxWho, maxText = 16, 300
	message.text, _ = record.QuoteLine(string(t), maxText)
	if message.kind != failSlurm && message.kind != failSSH {
		f.endTest(message)
	}
	if e, ok := hardware.CUDAErrorIn(message.text); ok {
		message.cause = e.What
	}
	i := slices.IndexFunc(f.kinds, func(k failure) bool { return k.kind == message.kind && k.cause == message.cause })
	if i < 0 {
		i = len(f.kinds)
		f.kinds = append(f.kinds, message)
	}
	k := &f.kinds[i]
	k.count, k.last = k.count+1, message.line
	if who != "" && len(k.who) < maxWho && !slices.Contains(k.who, who) {
		k.who = append(k.who, who)
	}
}

// endTest notes a message that can explain how the current test ends.
func (f *failures) endTest(message failure) {
	f.expectsExit = false
	if (f.first == "" || f.fromLauncher) && nccllog.IsCancellation(message.text) {
		f.cancelled = true
	}
	if message.kind != failRegistration && (f.first == "" || f.fromLauncher && message.kind != failLauncher) {
		f.first, f.fromLauncher = message.text, message.kind == failLauncher
	}
	if message.kind != failRegistration && message.kind != failConnect && message.kind != failRefused {
		f.fatal = cmp.Or(f.fatal, message.text)
	}
	if message.kind != failLauncher && message.kind != failRegistration && len(f.messages) < parser.MaxHosts {
		f.messages = append(f.messages, message)
	}
}

// exitMeanings explains the exit codes of nccl-tests.
var exitMeanings = map[string]string{
	"1": "internal error", "2": "CUDA error", "3": "NCCL error", "4": "timeout",
	"5": "not implemented", "6": "invalid usage", "7": "wrong values or too little bandwidth",
}

// Report adds the job's failures and what NCCL's log shows to the findings of s. Call it after all runs have finished.
func (j *Job) Report(s *parser.Sink) {
	j.NCCL.End()
	hasRows := slices.ContainsFunc(s.Runs, func(w parser.TestRun) bool { return w.Rows > 0 || w.State == parser.Summary })
	if hasRows {
		j.NCCL.SetHasRows()
	}
	doubts := j.dropSurvived(s.Runs, hasRows)
	incomplete := slices.ContainsFunc(s.Runs,
		func(w parser.TestRun) bool {
			return w.State == parser.NoSummary || w.State == parser.Failed || w.State == parser.Hang
		})
	if len(s.Runs) > 0 && !incomplete && len(j.failures.kinds) == 0 && !j.hasLaterJob() {
		j.NCCL.SetFinished()
	}
	if f, ok := j.NCCL.FaultFinding(s.Name); ok {
		s.Findings = append(s.Findings, f)
	}
	reports := j.failures.findings(s.Name, j.NCCL, s.Runs)
	if f, ok := j.NCCL.FailureFinding(s.Name); ok && addsCause(f, slices.Concat(s.Findings, reports), s.Runs) {
		s.Findings = append(s.Findings, f)
	}
	s.Findings = append(s.Findings, reports...)
	if len(doubts) > 0 {
		s.Findings = append(s.Findings, doubts[0].unlistedHostFinding(s.Name))
	}
	hasFailed := record.Worst(s.Findings) == record.Fail || slices.ContainsFunc(sliceutil.Pointers(s.Runs), (*parser.TestRun).Bad)
	j.Parts = j.NCCL.Parts(s.Name, hasFailed, singleNode(s.Runs))
	s.Findings = append(s.Findings, j.NCCL.Findings(s.Name, singleNode(s.Runs), s.Findings...)...)
}

// hasLaterJob reports whether another job follows the last test, which then says nothing about how that ended.
func (j *Job) hasLaterJob() bool {
	isRank := map[string]bool{}
	for _, d := range j.lastRanks {
		isRank[fmt.Sprintf("%s:%d", d.host, d.pid)] = true
	}
	return j.NCCL.HasLaterJob(func(process string) bool { return isRank[process] })
}

// Errors returns the errors that the job did not survive, the cause first. Call it after Report.
func (j *Job) Errors() []nccllog.Error {
	all := j.NCCL.Errors()
	for _, m := range j.failures.messages {
		all = append(all, nccllog.Error{Line: m.line, Message: m.text})
	}
	return all
}

// singleNode reports whether every run is known to have used one host.
func singleNode(runs []parser.TestRun) bool {
	return len(runs) > 0 && !slices.ContainsFunc(runs,
		func(w parser.TestRun) bool { return len(w.Hosts) != 1 || w.RanksFrom != parser.Listed })
}

// firstHost returns the first host that a failure names, or "".
func (f *failures) firstHost() string {
	return cmp.Or(sliceutil.Map(f.kinds, func(k failure) string { return k.host })...)
}

// addsCause reports whether f explains a failure better than the others, or with another line if all are guesses.
func addsCause(f record.Finding, others []record.Finding, runs []parser.TestRun) bool {
	if f.Rank == record.Guess && hasWrongData(runs) && len(others) > 0 { // the launcher only repeats the exit status
		return false
	}
	return !slices.ContainsFunc(others, func(o record.Finding) bool {
		isAsGood := o.Rank <= f.Rank && o.Rank < record.Guess || len(o.Evidence) > 0 && o.Evidence[0].From == f.Evidence[0].From
		return o.Verdict == record.Fail && isAsGood
	})
}

func hasWrongData(runs []parser.TestRun) bool {
	return slices.ContainsFunc(runs, func(w parser.TestRun) bool { return w.Failed })
}

// findings returns one finding per kind of failure.
func (f *failures) findings(file string, log *nccllog.Log, runs []parser.TestRun) (findings []record.Finding) {
	wasRunning := len(runs) > 0 && runs[len(runs)-1].Rows > 0
	for _, k := range f.kinds {
		if k.kind == failRegistration {
			continue // package perftest reports it
		}
		found := record.Finding{
			ID: findingid.TestFailure, Verdict: record.Fail, Subject: cmp.Or(strings.Join(k.who, ", "), "the test"), Got: k.text,
			Evidence: []record.Evidence{nccllog.Quote{Text: k.text, Line: k.line}.Evidence(file)}, Remedy: k.remedy, Rank: record.Guess,
		}
		if k.count > 1 {
			found.Got += fmt.Sprintf(" (%d such lines)", k.count)
		}
		if k.kind == failSegv {
			found.Got += "; this crash may follow from an earlier error"
		}
		own, known := nccllog.Diagnose(k.text)
		switch {
		case known && own.Fatal():
			found.Got = own.What + ": " + found.Got
			own.Advise(&found)
		case k.remedy != "":
			found.Rank = record.KnownCause
		case k.kind == failLauncher && nccllog.IsCancellation(k.text):
			found.Remedy = "Slurm stopped the job: run it again with enough time, or fewer sizes"
			if wasRunning { // otherwise it says only how a hang ended
				found.Rank = record.KnownCause
			}
		case hasWrongData(runs) && (k.kind == failTest || k.kind == failLauncher): // it only repeats the exit status
		case k.kind == failSegv && f.crashedIn != "":
			found.Rank = record.Clue
			found.Remedy = "the crash is in " + f.crashedIn + ": check with ldd that the job loads the libraries that it was built for, " +
				"and try a recent release; then " + nccllog.UnknownRemedy(k.host)
		case k.kind == failLauncher && k.line == f.kinds[0].line && k.host != "" && log.FollowsExit(k.host, k.line):
			found.Subject, found.Got, found.Rank = k.host, "it failed first, without an error of NCCL: "+found.Got, record.OwnError
			found.Remedy = "read the output and the kernel log (out of memory, Xid) of " + textfmt.SanitizeNode(k.host) + "; then " +
				nccllog.UnknownRemedy(k.host)
		case k.kind == failNCCL:
			log.Guess(f.firstHost(), k.text).Advise(&found)
		case k.kind == f.kinds[0].kind: // later failures follow from the first
			found.Remedy = nccllog.UnknownRemedy(f.firstHost())
		}
		findings = append(findings, found)
	}
	if f.exit.Rank != "" {
		got := "the first process to fail was rank " + f.exit.Rank
		if f.exit.Code != "" {
			got += " with exit code " + f.exit.Code
		}
		if meaning := exitMeanings[f.exit.Code]; meaning != "" {
			got += " (nccl-tests: " + meaning + ")"
		}
		findings = append(findings, record.Finding{
			ID: findingid.TestFailure, Verdict: record.Fail, Subject: "launcher", Got: got, Rank: record.Guess,
		})
	}
	return findings
}
