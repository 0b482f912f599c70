package measure

import (
	"context"
	"fmt"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// skipBusy leaves the members out of all later stages whose GPUs another process uses, according to the checks. A test
// would disturb that job, and the job would distort the test. It returns a setupError if no node to accept remains.
func (a *acceptRun) skipBusy(members []cluster.Member, checks []record.Finding) error {
	a.busy = map[string]accept.Untested{}
	if a.opts.IncludeBusy {
		return nil
	}
	for _, f := range checks {
		if _, seen := a.busy[f.Node]; accept.IsBusy(f) && f.State != record.OnHiddenGPU && !seen {
			a.busy[f.Node] = accept.Untested{Test: "measurements", Why: "skipped: " + f.Subject + " is " + f.Got, Skipped: true,
				Remedy: "stop these processes or wait for them; --include-busy measures the node regardless"}
		}
	}
	busy := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { _, is := a.busy[m.Host]; return !is })
	if len(busy) == 0 {
		return nil
	}
	fmt.Fprintf(a.Errs, "not measured, because other processes use their GPUs: %s\n", textfmt.Hostlist(hostNames(busy)))
	a.dropped = append(a.dropped, a.remaining(busy)...)
	if a.lineup != nil {
		members = a.lineup.named
	}
	if len(a.remaining(members)) == 0 {
		return &setupError{"other processes use the GPUs of every node to accept; wait for them, or add --include-busy"}
	}
	return nil
}

// withoutBusy returns the members that report no process on their GPUs. Unlike the checks, this query only reads counters,
// so it does not disturb a job.
func (a *acceptRun) withoutBusy(ctx context.Context, members []cluster.Member) (idle []cluster.Member) {
	for i, state := range a.States(ctx, members) {
		if state == nil || state.Processes == 0 { // without an answer, the checks will tell
			idle = append(idle, members[i])
		}
	}
	return idle
}

// reserveNodes reserves the nodes that take part. A re-test leaves all others free.
func (a *acceptRun) reserveNodes(ctx context.Context) error {
	l := a.lineup
	if l == nil {
		return a.reserve(ctx, a.members)
	}
	a.replaceTakenPartners(ctx)
	l.held = append(l.held, l.members()...)
	return a.reserve(ctx, l.members())
}

// replaceTakenPartners does without the partners that another command is using, if enough nodes remain for a verdict.
func (a *acceptRun) replaceTakenPartners(ctx context.Context) {
	l := a.lineup
	taken := a.takenOf(ctx, without(l.partners, l.held))
	if len(taken) == 0 {
		return
	}
	partners, spares := without(l.partners, taken), without(l.spares, a.takenOf(ctx, l.spares))
	if len(partners)+len(spares) >= max(1, minPairNodes-len(l.named)) {
		n := min(len(taken), len(spares))
		l.partners, l.spares = append(partners, spares[:n]...), spares[n:]
	}
}

// takenOf returns the members that are busy with a command that does not yield.
func (a *acceptRun) takenOf(ctx context.Context, members []cluster.Member) (taken []cluster.Member) {
	for i, state := range a.States(ctx, members) {
		if state != nil && state.Busy != nil && state.Busy.Command != record.WatchVerb {
			taken = append(taken, members[i])
		}
	}
	return taken
}
