package measure

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// WatchOptions configure busbw watch.
type WatchOptions struct {
	Bytes   int64         // per transfer
	Memory  string        // one of bench.Memories; "": auto
	Share   float64       // maximum percentage of the time in which a link carries tests
	Every   time.Duration // minimum interval between tests
	Length  time.Duration // 0: until the context is canceled
	History string        // path of the history file
	Local   bool          // the workers were started on this machine for this watch

	historyShare float64 // replaces the constant in tests
}

// Watch tests idle nodes in pairs until o.Length has passed or ctx is canceled. The log is nil if it could not start.
func Watch(ctx context.Context, s Setup, o WatchOptions) (log *drift.Log, err error) {
	tests := PairTests{Memory: o.Memory}
	req, err := tests.request(record.WatchVerb)
	if err == nil {
		req, err = tests.pairLaunch(req)
	}
	if err != nil {
		return nil, err
	}
	req.SkipLimits = true
	file, err := openHistory(o.History)
	if err != nil {
		return nil, err
	}
	defer closeKeepingError(file, &err)
	w := &watcher{
		recorder: recorder{driftMonitor: newDriftMonitor(s.Errs), verb: record.WatchVerb, file: file},
		opts:     o, req: pairRequest(req, pairTime),
		turns: drift.NewTurns(), lastState: map[string]*launch.NodeState{}, failingHosts: map[string]bool{}, roster: roster{},
	}
	err = s.withCluster(ctx, NewID(), func(l *launcher) error {
		w.launcher, l.yields, l.isEndless = l, true, true
		w.continueHistory()
		defer func() { log = w.log.Log }()
		return w.loop(ctx)
	})
	return log, err
}

// continueHistory adopts the file's records. It needs the members, whose names may differ from those in the file.
func (w *watcher) continueHistory() {
	w.adoptHistory(w.file.stored)
	w.warnIfUnread()
	if w.file.w.Unread > 0 {
		w.maxShare = 0 // the file is full, however little of it was kept
	} else if w.size.Used() > historyShare {
		w.maxShare = 1 // a history of an earlier release stays whole for as long as it can be read
	}
	w.log.Earlier = w.log.Rounds()
}

func (w *watcher) loop(ctx context.Context) error {
	if err := cluster.CheckBlocked(w.members...); err != nil {
		fmt.Fprintln(w.Errs, "busbw: warning:", err)
	}
	for i := range w.members {
		w.members[i].Blocked = false // the firewall may be opened while the watch runs
	}
	w.roster.update(w.members)
	terminal.Notice(w.Errs, fmt.Sprintf("watching %s; history of %s in %s (Ctrl-C stops and prints the conclusion)",
		textfmt.Count(len(w.members), "node"), textfmt.Count(w.log.Rounds(), "test"), w.opts.History))
	if err := w.recordMissing(); err != nil {
		return err
	}
	w.began = time.Now()
	var end <-chan time.Time
	if w.opts.Length > 0 {
		end = time.After(w.opts.Length)
	}
	for over := false; !over; {
		pause, err := w.testIdleNodes(ctx)
		if err == nil {
			err = w.limitHistory()
		}
		if err != nil {
			return err
		}
		if over, err = w.waitIdle(ctx, pause, end); err != nil {
			return err
		}
	}
	if err := w.probeWorkers(context.WithoutCancel(ctx), true); err != nil {
		return err
	}
	return w.recordBusy()
}

// recordBusy stores the nodes that were present and never tested, so that a reader of the history can name them too.
func (w *watcher) recordBusy() error {
	isKnown := func(host string) bool { return w.log.HasTested(host) || w.log.Gone(host) }
	busy := slices.DeleteFunc(slices.Sorted(maps.Keys(w.roster)), isKnown)
	if len(busy) == 0 || w.log.Rounds() == 0 {
		return nil
	}
	return w.recordIncident(record.NewIncident(record.NodesBusy, time.Now(), "", busy...))
}

// watcher is the state of a running watch.
type watcher struct {
	recorder
	opts           WatchOptions
	req            *bench.Request
	turns          *drift.Turns
	lastState      map[string]*launch.NodeState // by worker ID
	reportedTooFew bool                         // "too few idle nodes" was printed
	hasTested      bool
	warnedOfCPUs   bool
	warnedOfMemory bool            // a fallback to host memory was printed
	failingHosts   map[string]bool // hosts whose tests fail
	roster         roster
	began          time.Time
	lastFullPing   time.Time
	maxShare       float64 // of the budget, beyond which the history is halved
}

const (
	maxWatchPairs       = 16                    // per test, to keep the load on shared switches low
	pollInterval        = time.Second           // between two polls of the membership or of a new node's state
	pingIntervalPerNode = 50 * time.Millisecond // scales the interval between pings of all workers, to bound the load
)

// currentWorkers returns the workers that are in the cluster now. Local workers always count as present.
func (w *watcher) currentWorkers() []cluster.Member {
	if w.opts.Local {
		return w.members
	}
	return w.Workers()
}

// idleNode is a node that a test may use.
type idleNode struct {
	member cluster.Member
	node   launch.Node
	state  *launch.NodeState
}

// findIdleNodes returns the idle nodes. unknown reports whether there are others whose traffic has only begun to be counted.
func (w *watcher) findIdleNodes(ctx context.Context) (idle []idleNode, unknown bool, err error) {
	listed := w.currentWorkers()
	var members []cluster.Member
	var states []*launch.NodeState
	for i, s := range w.States(ctx, listed) {
		if s != nil { // otherwise the worker does not answer
			members, states = append(members, listed[i]), append(states, s)
		}
	}
	nodes, err := launch.Nodes(members, w.Ranks)
	if err != nil {
		return nil, false, err
	}
	for i, s := range states {
		before := w.lastState[members[i].ID]
		if before != nil && s.InUse(before) == "" {
			idle = append(idle, idleNode{members[i], nodes[i], s})
			continue
		}
		unknown = unknown || before == nil
		w.lastState[members[i].ID] = s // the next check counts its traffic from here
	}
	return idle, unknown, nil
}

// testIdleNodes runs one test on the idle nodes and returns how long to wait before the next.
func (w *watcher) testIdleNodes(ctx context.Context) (pause time.Duration, err error) {
	idle, unknown, err := w.findIdleNodes(ctx)
	switch {
	case err != nil || ctx.Err() != nil:
		return 0, err
	case len(idle) < 2 && unknown:
		return pollInterval, nil
	case len(idle) < 2:
		if !w.reportedTooFew {
			w.logf(fmt.Sprintf("waiting for two idle nodes: %d of %s idle", len(idle), textfmt.Count(len(w.currentWorkers()), "node")))
		}
		w.reportedTooFew = true
		return w.opts.Every, nil
	}
	w.reportedTooFew = false
	var names []string
	for _, n := range idle {
		names = append(names, n.node.Host)
	}
	var t watchTest
	for _, p := range w.turns.Next(names, maxWatchPairs) {
		t.pairs = append(t.pairs, [2]int{len(t.nodes), len(t.nodes) + 1})
		for _, i := range p {
			t.members, t.nodes, t.before = append(t.members, idle[i].member), append(t.nodes, idle[i].node), append(t.before, idle[i].state)
		}
	}
	return w.runTest(ctx, t)
}

// watchTest is one round of a watch.
type watchTest struct {
	members []cluster.Member
	nodes   []launch.Node
	before  []*launch.NodeState
	pairs   [][2]int // of indexes into nodes
}

// runTest runs a test, stores its results or its failure, and returns how long to wait before the next.
func (w *watcher) runTest(ctx context.Context, t watchTest) (pause time.Duration, err error) {
	defer w.holdDrivers(ctx, t.members)() // not between tests, when an operator may reset a GPU
	began := time.Now()
	took := time.Duration(0)
	var got []record.Result
	err = w.launchOnce(ctx, t.members, t.nodes, w.req, func(ctx context.Context, s *bench.Bench) (err error) {
		began := time.Now()
		defer func() { took = time.Since(began) }()
		got, err = w.measureRound(ctx, s, t.pairs)
		return err
	})
	if ctx.Err() != nil {
		return 0, nil
	}
	w.moveLossesTo(got)
	jobStarted := false
	for i, s := range w.States(ctx, t.members) {
		if s == nil {
			continue
		}
		if n := len(got); n > 0 {
			got[n-1].Readings = append(got[n-1].Readings, w.log.Changed(s.Readings(t.nodes[i].Host, t.before[i]))...)
		}
		w.lastState[t.members[i].ID] = s
		jobStarted = jobStarted || s.Processes > 0
	}
	lacksGPU := func(r record.Result) bool {
		return len(r.PortFaults) > 0 || !r.InGPU() && w.opts.Memory != record.MemoryHost
	}
	var fail *launch.Failure
	switch {
	case jobStarted && slices.ContainsFunc(got, lacksGPU):
		return w.opts.Every, nil // the job may have taken the GPU or its memory
	case errors.Is(err, launch.ErrBusy), errors.As(err, &fail) && fail.WasPreempted():
		return w.opts.Every, nil // another command wants the nodes and may have disturbed the results
	case wasOrphaned(err):
		w.logf(stalledNote)
		return pollInterval, nil
	case err != nil:
		w.reportFailure(err, t.nodes)
		if err := w.recordIncident(record.NewIncident(record.RoundFailed, began, err.Error())); err != nil {
			return 0, err
		}
		return w.opts.Every, w.probeWorkers(ctx, true)
	}
	if err := w.record(got...); err != nil {
		return 0, err
	}
	if failing := w.reportGPUFaults(got); w.log.Fallback() == "" {
		w.reportRecovery(t.nodes, failing)
	}
	w.reportChanges()
	p := pace{start: began.Sub(w.began), traffic: took, test: time.Since(began)}
	if !w.hasTested { // only now is it known how long a test takes
		if text := w.opts.tooShort(len(w.members), w.log.Earlier, p); text != "" {
			terminal.Notice(w.Errs, "busbw: warning: "+text)
		}
	}
	w.hasTested = true
	return w.opts.interval(p) - p.test, nil
}

// measureRound measures disjoint pairs on a launch.
func (w *watcher) measureRound(ctx context.Context, b *bench.Bench, round [][2]int) (results []record.Result, err error) {
	tester, err := bench.NewPairTester(ctx, b, w.req, w.opts.Bytes)
	if err != nil {
		return nil, err
	}
	if !w.warnedOfMemory && len(tester.Warnings) > 0 {
		w.logf("warning: " + strings.Join(tester.Warnings, "; "))
		w.warnedOfMemory = true
	}
	meter := pairMeter{cases: tester.RoundCases, measure: func(c bench.Case) ([]record.Result, error) { return tester.Measure(ctx, c) }}
	err = w.measurePairs(round, meter, func(r record.Result) error {
		if r.WasCPUBusy() && !w.warnedOfCPUs {
			w.logf("warning: " + r.Error + "; such tests are left out")
			w.warnedOfCPUs = true
		}
		results = append(results, r)
		return nil
	})
	return results, err
}

// reportGPUFaults returns the nodes with a port that could not use GPU memory, and prints those for which that is new.
func (w *watcher) reportGPUFaults(results []record.Result) (hosts []string) {
	for _, r := range results {
		for _, f := range r.PortFaults {
			host := r.Hosts[f.Node]
			hosts = append(hosts, host)
			if !w.failingHosts[host] {
				w.logf(fmt.Sprintf("FAILED: %s cannot use GPU memory on rail %d: %s", host, f.Rail, f.Error))
				w.failingHosts[host] = true
			}
		}
	}
	return hosts
}

// reportFailure prints a failed test, once per node until tests with that node pass again.
func (w *watcher) reportFailure(err error, plan []launch.Node) {
	host := "" // failures without a known node share one key
	if i, ok := launch.FailedNode(err); ok && i < len(plan) {
		host = plan[i].Host
	}
	if !w.failingHosts[host] {
		w.logf("FAILED: " + err.Error())
		w.failingHosts[host] = true
	}
}

// reportRecovery prints the nodes of a passed test whose earlier tests failed.
func (w *watcher) reportRecovery(plan []launch.Node, stillFailing []string) {
	for _, n := range plan {
		if w.failingHosts[n.Host] && !slices.Contains(stillFailing, n.Host) {
			w.logf("tests with " + n.Host + " succeed again")
			delete(w.failingHosts, n.Host)
		}
	}
}

// recordMissing stores and prints the nodes that appear in the history but not in the cluster.
func (w *watcher) recordMissing() error {
	if w.opts.Local { // local workers are started anew for every watch
		return nil
	}
	var here, names []string
	for _, m := range w.members {
		here = append(here, m.Host)
	}
	for _, a := range w.log.Missing(here) {
		if err := w.recordIncident(absenceRecord(a)); err != nil {
			return err
		}
	}
	for _, a := range w.log.Absences() {
		if !slices.Contains(here, a.Node) {
			names = append(names, a.Node)
		}
	}
	if len(names) > 0 {
		w.logf("GONE since an earlier watch: " + strings.Join(names, ", "))
	}
	return nil
}

// roster holds the latest worker of each node that took part in a watch, by host.
type roster map[string]cluster.Member

// update adds the current workers to the roster, and returns the last workers of the nodes that now have none.
func (r roster) update(now []cluster.Member) (out []cluster.Member) {
	here := map[string]bool{}
	for _, m := range now {
		here[m.Host], r[m.Host] = true, m
	}
	for host, m := range r {
		if !here[host] {
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b cluster.Member) int { return strings.Compare(a.Host, b.Host) })
	return out
}

// waitIdle waits between two tests and meanwhile detects workers that leave or return. It reports whether the watch
// is over.
func (w *watcher) waitIdle(ctx context.Context, pause time.Duration, end <-chan time.Time) (over bool, err error) {
	next, look := time.After(pause), time.NewTicker(pollInterval)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return true, nil
		case <-end:
			return true, nil
		case <-next: // the pause may be shorter than the ticker's
			return false, w.probeWorkersIfDue(ctx)
		case <-look.C:
			if err := w.probeWorkersIfDue(ctx); err != nil {
				return true, err
			}
		}
	}
}

// probeWorkersIfDue is probeWorkers, of all workers if their last ping is long enough ago.
func (w *watcher) probeWorkersIfDue(ctx context.Context) error {
	all := time.Since(w.lastFullPing) > max(5*pollInterval, time.Duration(len(w.roster))*pingIntervalPerNode)
	if all {
		w.lastFullPing = time.Now()
	}
	return w.probeWorkers(ctx, all)
}

// probeWorkers pings the workers whose gossip state has just changed, or all workers if all is set.
func (w *watcher) probeWorkers(ctx context.Context, all bool) error {
	var ask []cluster.Member
	now := w.currentWorkers()
	for _, m := range w.roster.update(now) {
		if !w.log.Gone(m.Host) {
			ask = append(ask, m)
		}
	}
	for _, m := range now {
		if all || w.log.Gone(m.Host) {
			ask = append(ask, m)
		}
	}
	return w.checkPresence(ctx, ask)
}
