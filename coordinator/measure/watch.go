package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/reports"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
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
}

// Watch tests idle nodes in pairs until o.Length has passed or ctx is canceled.
func Watch(ctx context.Context, s Setup, o WatchOptions) (log *drift.Log, err error) {
	tests := PairTests{Memory: o.Memory}
	req, err := tests.request(reports.WatchVerb)
	if err == nil {
		req, err = tests.pairLaunch(req)
	}
	if err != nil {
		return nil, err
	}
	req.SkipLimits = true
	file, kept, err := openHistory(o.History)
	if err != nil {
		return nil, err
	}
	w := &watcher{
		driftMonitor: newDriftMonitor(s.Errs), opts: o, req: pairRequest(req, pairTime), file: file, records: len(kept),
		turns: drift.NewTurns(), lastState: map[string]*launch.NodeState{}, failingHosts: map[string]bool{}, roster: roster{},
	}
	w.log = DriftLog(kept)
	w.log.Earlier, w.nextAnalysis = w.log.Rounds(), w.log.Rounds()
	err = s.withCluster(ctx, NewID(), func(l *launcher) error {
		w.launcher, l.yields = l, true
		return w.loop(ctx)
	})
	return w.log, cmp.Or(err, w.file.CloseOrRemove())
}

func (w *watcher) loop(ctx context.Context) error {
	w.roster.update(w.members)
	terminal.Notice(w.Errs, fmt.Sprintf("watching %s; history of %s in %s (Ctrl-C stops and prints the conclusion)",
		textfmt.Count(len(w.members), "node"), textfmt.Count(w.log.Rounds(), "test"), w.opts.History))
	w.reportAbsent()
	w.warnIfTooShort(w.opts.Every)
	var end <-chan time.Time
	if w.opts.Length > 0 {
		end = time.After(w.opts.Length)
	}
	for over := false; !over; {
		pause, err := w.testIdleNodes(ctx)
		if err != nil {
			return err
		}
		over = w.waitIdle(ctx, pause, end)
	}
	w.probeWorkers(context.WithoutCancel(ctx), true)
	return nil
}

// watcher is the state of a running watch.
type watcher struct {
	*launcher
	*driftMonitor
	opts           WatchOptions
	req            *bench.Request
	file           *reports.Writer
	records        int // number of records in file
	turns          *drift.Turns
	lastState      map[string]*launch.NodeState // by worker ID
	reportedTooFew bool                         // "too few idle nodes" was printed
	warnedOfMemory bool                         // a fallback to host memory was printed
	warnedOfLength bool                         // "too short for a verdict" was printed
	failingHosts   map[string]bool              // hosts whose tests fail
	roster         roster
	lastFullPing   time.Time
}

const (
	maxWatchPairs = 16 // per test, to keep the load on shared switches low
	// maxHistoryRecords is the size at which the older half of a history is dropped.
	maxHistoryRecords = 1 << 17
	pollInterval      = time.Second // between two polls of the membership or of a new node's state
)

// currentWorkers returns the workers that are in the cluster now. Local workers always count as present.
func (w *watcher) currentWorkers() []cluster.Member {
	if w.opts.Local {
		return w.members
	}
	return w.Workers()
}

// testIdleNodes runs one test on the idle nodes and returns how long to wait before the next.
func (w *watcher) testIdleNodes(ctx context.Context) (pause time.Duration, err error) {
	members := w.currentWorkers()
	nodes, err := launch.Nodes(members, w.Ranks)
	if err != nil {
		return 0, err
	}
	states := w.States(ctx, members)
	if ctx.Err() != nil {
		return 0, nil
	}
	var free []int
	var names []string
	unknown := false
	for i, s := range states {
		if s == nil {
			continue // the worker does not answer, or runs an older release
		}
		w.hasAnswered[members[i].ID] = true
		before := w.lastState[members[i].ID]
		if before == nil {
			unknown, w.lastState[members[i].ID] = true, s
			continue
		}
		if s.InUse(before) == "" {
			free, names = append(free, i), append(names, nodes[i].Host)
		} else {
			w.lastState[members[i].ID] = s // the next check counts its traffic from here
		}
	}
	if len(free) < 2 {
		if unknown {
			return pollInterval, nil
		}
		if !w.reportedTooFew {
			w.logf(fmt.Sprintf("waiting for two idle nodes: %d of %s idle", len(free), textfmt.Count(len(members), "node")))
		}
		w.reportedTooFew = true
		return w.opts.Every, nil
	}
	w.reportedTooFew = false
	began := time.Now()
	var some []cluster.Member
	var plan []launch.Node
	var before []*launch.NodeState
	var round [][2]int
	for _, p := range w.turns.Next(names, maxWatchPairs) {
		round = append(round, [2]int{len(plan), len(plan) + 1})
		for _, i := range p {
			some, plan, before = append(some, members[free[i]]), append(plan, nodes[free[i]]), append(before, states[free[i]])
		}
	}
	took := time.Duration(0)
	var got []reports.Result
	err = w.launchOnce(ctx, some, plan, w.req, func(ctx context.Context, s *bench.Bench) (err error) {
		began := time.Now()
		defer func() { took = time.Since(began) }()
		got, err = w.measureRound(ctx, s, round)
		return err
	})
	if ctx.Err() != nil {
		return 0, nil
	}
	jobStarted := false
	for i, s := range w.States(ctx, some) {
		if s == nil {
			continue
		}
		if n := len(got); n > 0 {
			got[n-1].Readings = append(got[n-1].Readings, s.Readings(plan[i].Host, before[i])...)
		}
		w.lastState[some[i].ID] = s
		jobStarted = jobStarted || s.Processes > 0
	}
	var fail *launch.Failure
	switch {
	case jobStarted && slices.ContainsFunc(got, func(r reports.Result) bool { return len(r.PortFaults) > 0 }):
		return w.opts.Every, nil // the job may have taken the GPU or its memory
	case errors.Is(err, launch.ErrBusy), errors.As(err, &fail) && fail.WasPreempted():
		return w.opts.Every, nil // another command wants the nodes and may have disturbed the results
	case err != nil:
		w.log.Begin(began)
		w.log.Fail(began, err.Error())
		w.reportFailure(err, plan)
		w.ping(ctx, w.Cluster, some)
		return w.opts.Every, nil
	}
	w.log.Begin(began)
	for _, r := range got {
		w.log.Add(caseKey(r), r)
		if err := w.file.Write(r); err != nil {
			return 0, err
		}
		w.records++
	}
	w.reportRecovery(plan, w.reportGPUFaults(got))
	w.reportChanges()
	if w.records > maxHistoryRecords {
		kept, err := halveHistory(w.file)
		if err != nil {
			return 0, err
		}
		w.records, w.log = len(kept), DriftLog(kept).InheritFrom(w.log)
	}
	interval := max(w.opts.Every, time.Duration(float64(took)*100/w.opts.Share), time.Since(began))
	if w.log.Rounds() == w.log.Earlier+1 { // only now is it known how long a test takes
		w.warnIfTooShort(interval)
	}
	return interval - time.Since(began), nil
}

// warnIfTooShort warns, once, if the watch will end before it can give a verdict.
func (w *watcher) warnIfTooShort(interval time.Duration) {
	if text := w.opts.tooShort(len(w.members), w.log.Earlier, interval); text != "" && !w.warnedOfLength {
		terminal.Notice(w.Errs, "busbw: warning: "+text)
		w.warnedOfLength = true
	}
}

// tooShort explains why rounds at the given interval, with the earlier ones of the history, are too few. It returns ""
// if they are enough.
func (o WatchOptions) tooShort(nodes, earlier int, interval time.Duration) string {
	missing := drift.RoundsNeeded(nodes, maxWatchPairs) - earlier
	if o.Length == 0 || interval <= 0 {
		return ""
	}
	rounds := int((o.Length-1)/interval) + 1
	if rounds >= missing {
		return ""
	}
	flag := "lower --every"
	if interval > o.Every {
		flag = "raise --share"
	}
	return fmt.Sprintf("--for %s is too short for a verdict: it allows %s, and %d are needed to detect a slowdown of any of %s; "+
		"use --for %s or more, or %s", o.Length, textfmt.Count(rounds, "round"), missing, textfmt.Count(nodes, "node"),
		(time.Duration(missing)*interval + time.Second - 1).Truncate(time.Second), flag)
}

// measureRound measures disjoint pairs on every rail at once, in one direction and then in the other.
func (w *watcher) measureRound(ctx context.Context, b *bench.Bench, round [][2]int) (results []reports.Result, err error) {
	tester, err := bench.NewPairTester(ctx, b, w.req, w.opts.Bytes)
	if err != nil {
		return nil, err
	}
	if !w.warnedOfMemory && len(tester.Warnings) > 0 {
		w.logf("warning: " + strings.Join(tester.Warnings, "; "))
		w.warnedOfMemory = true
	}
	cases, err := tester.RoundCases(round, bench.Forward, bench.Reverse)
	if err != nil {
		return nil, err
	}
	for _, c := range cases {
		more, err := tester.Measure(ctx, c)
		if err != nil {
			return results, caseError(c, err)
		}
		for _, r := range more {
			r.Thin(storedSamples)
			results = append(results, r)
		}
	}
	return results, nil
}

// reportGPUFaults returns the nodes with a port that could not use GPU memory, and prints those for which that is new.
func (w *watcher) reportGPUFaults(results []reports.Result) (hosts []string) {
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

// reportAbsent prints the nodes that appear in the history but not in the cluster.
func (w *watcher) reportAbsent() {
	if w.opts.Local { // local workers are started anew for every watch
		return
	}
	var here []string
	for _, m := range w.members {
		here = append(here, m.Host)
	}
	if names := w.log.Absent(here); len(names) > 0 {
		w.logf("GONE since an earlier watch: " + strings.Join(names, ", "))
	}
}

// roster holds the workers that took part in a watch, by ID. A restarted worker replaces its predecessor.
type roster map[string]cluster.Member

// update adds the current workers to the roster and returns those that are missing.
func (r roster) update(now []cluster.Member) (out []cluster.Member) {
	here := map[string]bool{}
	fresh := map[string]int{} // number of new workers, by host
	for _, m := range now {
		here[m.ID] = true
		if _, known := r[m.ID]; !known {
			fresh[m.Host]++
		}
		r[m.ID] = m
	}
	for id, m := range r {
		switch {
		case here[id]:
		case fresh[m.Host] > 0:
			fresh[m.Host]--
			delete(r, id)
		default:
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b cluster.Member) int { return strings.Compare(a.Host+a.ID, b.Host+b.ID) })
	return out
}

// waitIdle waits between two tests and meanwhile detects workers that leave or return. It reports whether the watch
// is over.
func (w *watcher) waitIdle(ctx context.Context, pause time.Duration, end <-chan time.Time) (over bool) {
	next, look := time.After(pause), time.NewTicker(pollInterval)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return true
		case <-end:
			return true
		case <-next:
			return false
		case <-look.C:
			all := time.Since(w.lastFullPing) > max(5*pollInterval, time.Duration(len(w.roster))*pingIntervalPerNode)
			if all {
				w.lastFullPing = time.Now()
			}
			w.probeWorkers(ctx, all)
		}
	}
}

// probeWorkers pings the workers whose gossip state has just changed, or all workers if all is set.
func (w *watcher) probeWorkers(ctx context.Context, all bool) {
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
	if len(ask) > 0 {
		w.ping(ctx, w.Cluster, ask)
	}
}
