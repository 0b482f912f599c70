package nccltests

import (
	"slices"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// This file decides which errors a job has survived.

var (
	// slurmEnd matches the errors with which Slurm says that a task, step or job has ended, or did not start. They are those
	// of src/srun, src/api/step_launch.c and slurmstepd. If a task ends after any other error of slurmstepd, srun says so.
	slurmEnd = lazyregexp.New(`: tasks? \d|\*\*\* |Node failure|oom.kill|execve\(\)|[Aa]borting|Timed out waiting for job step` +
		`|(?:[Tt]ask|Application) launch|Could not open (?:std|multi_prog)|[Ii]nvalid (?:MPI type|node list|hostlist)` +
		`|Plug-in initialization failed|Failure in local plugin stack|Unable to (?:create (?:job )?step|allocate resources|confirm allocation)` +
		`|Job not submitted|Job creation failure|Allocation failure|Only allocated|You asked for|Hostlist is empty|No nodes in allocation` +
		`|has expired|has been revoked|are still not ready|boot of the nodes`)
	sshHost = lazyregexp.New(`ssh: connect to host (\S+) port |ssh: Could not resolve hostname (\S+): |@(\S+): Permission denied`)
)

// refine adds to a message what the rest of its line t shows.
func (f *failures) refine(message failure, t []byte) failure {
	const maxKinds = 32 // beyond that, the hosts are not told apart
	if message.kind == failSlurm && slurmEnd.Match(t) {
		message.kind = failLauncher
	}
	if message.kind == failSSH && len(f.kinds) < maxKinds {
		if m := sshHost.FindSubmatch(t); m != nil {
			message.cause = string(slices.Concat(m[1:]...))
		}
	}
	return message
}

// dropSurvived drops the errors that the job's tests or its communicators refute. Jobs also talk to other services.
//
// In a loop over nodes, an error of ssh is all that a dead node leaves. It is refuted by a later test on that host. A later test on
// several hosts may list the host under another name, and its launcher would have reported a failure. Those errors are the doubts.
func (j *Job) dropSurvived(runs []parser.TestRun, hasRows bool) (doubts []failure) {
	isConnected := j.NCCL.Initialized()
	ranOnNCCL := slices.ContainsFunc(runs, func(w parser.TestRun) bool { return w.Tool == NCCLTool && w.Rows > 0 })
	isSurvived := func(m failure) bool {
		switch m.kind {
		case failSlurm:
			return isConnected || hasRows
		case failConnect:
			return isConnected
		case failRefused:
			return isConnected || ranOnNCCL
		case failSSH:
			if isConnected && len(runs) == 0 || m.isFollowedBy(runs, m.isAboutOneOf) {
				return true
			}
			if m.isFollowedBy(runs, func(hosts []string) bool { return len(hosts) > 1 }) {
				doubts = append(doubts, m)
				return true
			}
		}
		return false
	}
	j.failures.kinds = slices.DeleteFunc(j.failures.kinds, isSurvived)
	j.failures.messages = slices.DeleteFunc(j.failures.messages, isSurvived)
	return doubts
}

// isFollowedBy reports whether a test of NCCL began after the last message, on hosts that fit.
func (m *failure) isFollowedBy(runs []parser.TestRun, fit func(hosts []string) bool) bool {
	return slices.ContainsFunc(runs, func(w parser.TestRun) bool { return w.Tool == NCCLTool && w.Line > m.last && fit(w.Hosts) })
}

func (m *failure) isAboutOneOf(hosts []string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool { return nodename.Same(host, m.cause) })
}

// unlistedHostFinding returns the warning for one of the doubts of dropSurvived.
func (m *failure) unlistedHostFinding(file string) record.Finding {
	return record.Finding{
		ID: findingid.LaunchSSH, Verdict: record.Warn, Subject: "launcher", Got: "no later test lists this host: " + m.text,
		Evidence: []record.Evidence{nccllog.Quote{Text: m.text, Line: m.line}.Evidence(file)}, Rank: record.Guess,
		Remedy: "if it is not another name of a tested node, test it too",
	}
}
