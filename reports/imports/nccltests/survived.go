package nccltests

import (
	"net/netip"
	"slices"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/parser"
	"busbw/reports/record/nodename"
)

// This file decides which errors a job has survived.

var (
	// slurmEnd matches the errors with which Slurm says that a task, step or job has ended, or did not start. They are those
	// of src/srun, src/api/step_launch.c and slurmstepd. If a task ends after any other error of slurmstepd, srun says so.
	slurmEnd = lazyregexp.New(`: tasks? \d|\*\*\* |Node failure|oom.kill|execve\(\)|[Aa]borting|Timed out waiting for job step` +
		`|(?:[Tt]ask|Application) launch|Could not open (?:std|multi_prog)|Invalid (?:MPI type|node list|hostlist)` +
		`|Plug-in initialization failed|Failure in local plugin stack|Unable to (?:create (?:job )?step|allocate resources|confirm allocation)` +
		`|Job not submitted|Job creation failure|Allocation failure|Only allocated|You asked for|Hostlist is empty|No nodes in allocation` +
		`|has expired|has been revoked|are still not ready|boot of the nodes`)
	sshRefusal = lazyregexp.New(`ssh: connect to host (\S+) port `)
)

// refine gives a message the kind that the rest of its line t shows.
func (f *failures) refine(message failure, t []byte) failure {
	const maxKinds = 32 // beyond that, the hosts are not told apart
	if message.kind == failSlurm && slurmEnd.Match(t) {
		message.kind = failLauncher
	}
	if m := sshRefusal.FindSubmatch(t); m != nil && message.kind == failRefused {
		message.kind = failSSH
		if host := string(m[1]); isHostName(host) && len(f.kinds) < maxKinds {
			message.cause = host
		}
	}
	return message
}

// isHostName reports whether nccl-tests may list a host by this name.
func isHostName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != "localhost"
}

// dropSurvived drops the errors that the job's tests or its communicators refute. Jobs also talk to other services.
func (j *Job) dropSurvived(runs []parser.TestRun, hasRows bool) {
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
		case failSSH: // in a loop over nodes, it is all that a dead one leaves
			return isConnected && len(runs) == 0 || slices.ContainsFunc(runs, m.isRefutedBy)
		}
		return false
	}
	j.failures.kinds = slices.DeleteFunc(j.failures.kinds, isSurvived)
	j.failures.messages = slices.DeleteFunc(j.failures.messages, isSurvived)
}

// isRefutedBy reports whether a test of NCCL began after ssh was refused, and ran on that host if its name is known.
func (m *failure) isRefutedBy(run parser.TestRun) bool {
	isRefusing := func(host string) bool { return m.cause == "" || nodename.Same(host, m.cause) }
	return run.Tool == NCCLTool && run.Line > m.last && slices.ContainsFunc(run.Hosts, isRefusing)
}
