package measure

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// launcher runs launches on a cluster, one at a time.
type launcher struct {
	Setup
	Cluster
	gathered       []cluster.Member // workers that joined
	members        []cluster.Member // those that the command uses
	runID          string
	nextLaunch     int               // number of the next launch
	known          bench.Calibration // measured by the last launch
	knownFor       []cluster.Member  // the members that known applies to
	latest         launch.Running    // the last launch that started
	dropped        []cluster.Member  // left out of all later launches
	lost           []record.Finding  // about the dropped members, and about errors that did not return
	losses         []record.Result   // incidents of packet loss
	printed        *launch.Failure   // the last one that progress lines have quoted
	yields         bool              // launches yield to any other command
	isEndless      bool              // it repeats its tests for hours or days
	interfaceNotes []string          // printed so far; see bench.NCCLInterfaceNotes
	warnedOfRivals bool
	gpuProcesses   map[string][]record.Finding // by host, at its first launch
	header         []string                    // header lines of the last launch
	hostChange     *hostChange                 // nil unless Setup.NewHostName is set

	deadline time.Time // of pairs and accept: no measurement starts after it
	isStrict bool      // failed launches and confirmations do not move the deadline
}

// startBudget sets the deadline.
func (l *launcher) startBudget(t PairTests) {
	l.deadline, l.isStrict = time.Now().Add(t.Budget), t.StrictBudget
}

// reserve keeps members for this command until it ends. Commands call it as soon as they have chosen their nodes.
func (l *launcher) reserve(ctx context.Context, members []cluster.Member) error {
	err := l.Reserve(ctx, members)
	if errors.Is(err, context.Canceled) {
		return ErrInterrupted
	}
	return err
}

// resumeOrder puts the members into the order in which a run began. Those that a series has not reached come last.
func (l *launcher) resumeOrder(hosts []string) {
	places := map[string]int{} // negative, so that they sort before the others
	for i, host := range hosts {
		places[host] = i - len(hosts)
	}
	begun := sliceutil.Filter(hostNames(l.members), func(host string) bool { return places[host] < 0 })
	if !slices.Equal(slices.Sorted(slices.Values(hosts)), slices.Sorted(slices.Values(begun))) {
		return
	}
	l.members = slices.SortedStableFunc(slices.Values(l.members), func(a, b cluster.Member) int { return places[a.Host] - places[b.Host] })
	l.knownFor = l.members
}

// named returns the nodes of these hosts, with the host names that the members have.
func (l *launcher) named(hosts []string) []nodename.Node {
	return nodename.Named(hosts, nodename.HostNames(sliceutil.Map(l.members, cluster.Member.Node)))
}

// excuse keeps the time of a failure out of the default budget. The time-outs of a few nodes would cost all others their verdict.
func (l *launcher) excuse(took time.Duration) {
	if !l.isStrict {
		l.deadline = l.deadline.Add(took)
	}
}

// launchOnce starts a launch, prepares its nodes for req and runs do on it.
func (l *launcher) launchOnce(
	ctx context.Context, members []cluster.Member, nodes []launch.Node, req *bench.Request, do func(context.Context, *bench.Bench) error,
) (err error) {
	session, b, err := l.start(ctx, members, nodes, req)
	if err != nil {
		return err
	}
	defer func() {
		closeKeepingError(session, &err)
		l.noteLosses(session.Losses(), nodes, req.Verb)
	}()
	if slices.EqualFunc(members, l.knownFor, func(a, b cluster.Member) bool { return a.ID == b.ID }) {
		b.Calibration = l.known
	}
	if l.header, err = b.Open(ctx, session, req); err != nil {
		return err
	}
	if err := l.hostChange.admit(b); err != nil {
		return err
	}
	l.warnOfRivals(b)
	if req.Verb == record.RunVerb || req.Verb == record.SweepVerb { // the other commands have the checks, or wait for idle nodes
		l.noteGPUProcesses(b)
	}
	l.noteInterface(b)
	err = do(ctx, b)
	l.noteInterface(b)
	l.known, l.knownFor = b.Calibration, slices.Clone(members)
	return err
}

// warnOfRivals prints the warnings about NCCL's ports, for the first launch that has any.
func (l *launcher) warnOfRivals(b *bench.Bench) {
	if l.warnedOfRivals {
		return
	}
	for _, text := range b.RivalWarnings() {
		fmt.Fprintln(l.Errs, "busbw: warning:", text)
		l.warnedOfRivals = true
	}
}

// noteGPUProcesses has a launch store the other processes on its GPUs, and warns of new ones. Only the first launch on a node
// counts, because the driver may still list the ranks of one that was killed.
func (l *launcher) noteGPUProcesses(b *bench.Bench) {
	if l.gpuProcesses == nil {
		l.gpuProcesses = map[string][]record.Finding{}
	}
	var fresh []record.Finding
	for i, n := range b.Nodes {
		if _, isKnown := l.gpuProcesses[n.Host]; !isKnown {
			l.gpuProcesses[n.Host] = b.ProcessesOn(i)
			fresh = append(fresh, l.gpuProcesses[n.Host]...)
		}
		b.GPUProcesses = append(b.GPUProcesses, l.gpuProcesses[n.Host]...)
	}
	if len(fresh) > 0 {
		fmt.Fprintln(l.Errs, "busbw: warning:", conclusion.GPUProcesses(fresh))
	}
}

// noteInterface prints each note about NCCL's interface once.
func (l *launcher) noteInterface(b *bench.Bench) {
	fresh := slices.DeleteFunc(b.NCCLInterfaceNotes(), func(note string) bool { return slices.Contains(l.interfaceNotes, note) })
	l.printNotes(fresh)
	l.interfaceNotes = append(l.interfaceNotes, fresh...)
}

// startRetryDelay lets a short stall of a worker or its network pass.
const startRetryDelay = 2 * time.Second

// start starts a fresh runner on every node; all launches go through it. After a transient error it retries twice.
func (l *launcher) start(
	ctx context.Context, members []cluster.Member, nodes []launch.Node, req *bench.Request,
) (launch.Running, *bench.Bench, error) {
	if !l.yields { // a restarted worker is not reserved yet
		if err := l.Reserve(ctx, members); err != nil {
			return nil, nil, err
		}
	}
	spec := launch.Spec{Run: l.runID, Launch: l.nextLaunch, Nodes: nodes, Settings: req.Settings,
		Given: req.Given, NCCL: req.NCCL, Tuner: req.Tuner, Preemptible: l.yields,
		Log: launch.NCCLLog{IsBounded: l.isEndless, IgnoresFile: req.Workload != nil}}
	l.nextLaunch++
	session, err := l.Launch(ctx, members, spec)
	for try := 0; try < 2 && launch.IsTransient(err); try++ {
		if errors.Is(err, launch.ErrSilent) && req.Verb == record.RunVerb {
			break // the worker has timed out already, and busbw run reports that at once
		}
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(startRetryDelay):
		}
		session, err = l.Launch(ctx, members, spec)
	}
	if err != nil {
		return nil, nil, err
	}
	l.latest = session
	b := &bench.Bench{Run: l.runID, Launch: spec.Launch, Nodes: nodes, Source: l.Source, Token: make([]byte, 32)}
	rand.Read(b.Token)
	return session, b, nil
}
