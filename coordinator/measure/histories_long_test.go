package measure

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/coordinator/drift"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
	"busbw/reports/store"
)

// The kinds of events that take a worker away, and those that make a runner fail.
var (
	losses       = []simcluster.EventKind{simcluster.Death, simcluster.Restart, simcluster.Partition}
	runnerErrors = []simcluster.EventKind{simcluster.Crash, simcluster.OwnError}
)

// intrude starts a second command on the same files while the first is running. It must be refused.
func intrude(t *testing.T, h simcluster.History, sim *simcluster.Cluster, second func(Setup) error) {
	if len(h.Of(simcluster.FullDisk)) > 0 { // the simulation closes the locked descriptors
		return
	}
	n := 0
	sim.Fail = func(simcluster.Command) error {
		if n++; n != 1+int(h.Seed%40) {
			return nil
		}
		other := &simcluster.Cluster{Nodes: h.Nodes, Ranks: h.Ranks, Fail: func(simcluster.Command) error { return errInjected }}
		if err := second(setupOn(other, io.Discard)); !errors.Is(err, atomicfile.ErrLocked) {
			t.Errorf("a second command was not refused: %v", err)
		}
		return nil
	}
}

// repaired returns the cluster of a history without its events.
func repaired(t *testing.T, h simcluster.History) *simcluster.Cluster {
	h.Events = nil
	sim, _, stop := h.Start(t.Context(), "")
	t.Cleanup(stop)
	return sim
}

func sweepResults(s *SweepResult) (all []record.Result) {
	for _, f := range s.files {
		all = append(all, f.results...)
	}
	return all
}

func TestHistoriesOfSweep(t *testing.T) {
	const cases, launches = 2, 4
	forEachHistory(t, func(simcluster.History) time.Duration { return launches * 5 * time.Second }, func(t *testing.T, h simcluster.History) {
		o := newSweepOptions(t)
		o.Requests, o.Manifest.Variants = o.Requests[:2], o.Manifest.Variants[:2]
		o.Manifest.Launches, o.Manifest.AALaunches, o.Manifest.Seed = launches/2, 0, h.Seed
		for _, req := range o.Requests {
			req.Sizes = req.Sizes[:cases]
		}
		resume := func(s Setup) (*SweepResult, error) {
			manifest, err := ReadManifest(o.Dir)
			if err != nil {
				t.Fatal(err)
			}
			return Sweep(t.Context(), s, SweepOptions{Manifest: *manifest, Requests: o.Requests, Dir: o.Dir, Resume: true})
		}
		sim, ctx, stop := h.Start(t.Context(), filepath.Dir(o.Dir))
		intrude(t, h, sim, func(s Setup) error {
			_, err := resume(s)
			return err
		})
		live, end := Sweep(ctx, setupOn(sim, io.Discard), o)
		stop()
		if live == nil {
			if len(h.Of(simcluster.Interrupt)) == 0 {
				t.Fatalf("the sweep did not begin: %v", end)
			}
			return
		}
		stored, err := storedSweep(o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		first := sweepResults(stored)
		done, _ := stored.Launches()
		if said, _ := live.Launches(); said != done || len(first) != cases*done || end == nil && done != launches {
			t.Fatalf("%d launches are reported, and %d results of %d launches stored: %v", said, len(first), done, end)
		}
		for _, r := range first {
			if r.Error != "" && (len(h.Of(runnerErrors...)) == 0 || blamesSettingForLostWorker(r)) {
				t.Fatalf("a setting is blamed: %s", r.Error)
			}
		}
		if end == nil {
			return
		}
		if _, err := resume(setupOn(repaired(t, h), io.Discard)); err != nil {
			t.Fatalf("--resume: %v", err)
		}
		if stored, err = storedSweep(o.Dir); err != nil {
			t.Fatal(err)
		}
		all := sweepResults(stored)
		if done, _ := stored.Launches(); done != launches || len(all) != cases*launches {
			t.Errorf("after --resume: %d results of %d launches", len(all), done)
		}
		for _, r := range first {
			if !slices.ContainsFunc(all, func(other record.Result) bool { return reflect.DeepEqual(r, other) }) {
				t.Errorf("--resume lost a result of launch %d", r.Launch)
			}
		}
	})
}

// longRun is what a watch or a repeated run made of a history.
type longRun struct {
	simcluster.History
	began  time.Time
	length time.Duration // that was asked for
	took   time.Duration
	file   string
	report *drift.Report // nil if nothing was measured
	end    error
}

// Bounds on how long a command takes to react.
const (
	noticeTime = 45 * time.Second // to a silent worker: the timeouts of a start and of two pings
	resumeTime = 2 * time.Minute  // to a worker that is back: the longest pause, a failed start and a round
)

// check tests the rules that watch and run --soak share, and returns the stored records.
func (r longRun) check(t *testing.T) []record.Result {
	t.Helper()
	stored, _, err := store.ReadFile(r.file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	if r.report == nil {
		if r.end == nil || len(stored) > 0 {
			t.Errorf("no report, %d records, and the error %v", len(stored), r.end)
		}
		return nil
	}
	live, _ := json.Marshal(r.report)
	defer func() {
		if t.Failed() {
			t.Logf("after %s: %v\n%s", r.took, r.end, live)
		}
	}()
	if again, _ := json.Marshal(DriftLog(stored).Judge()); string(again) != string(live) {
		t.Errorf("the file gives another report: %s", again)
	}
	if r.end != nil && (!errors.Is(r.end, syscall.ENOSPC) || len(r.Of(simcluster.FullDisk)) == 0) {
		t.Errorf("it ended with an error")
	}
	r.checkBlame(t)
	if r.end != nil {
		return stored
	}
	if r.took < r.length && len(r.Of(simcluster.Interrupt)) == 0 {
		t.Errorf("it ended early")
	}
	for _, e := range r.Of(simcluster.FullDisk) {
		if slices.ContainsFunc(stored, func(s record.Result) bool { return s.Ended.After(r.began.Add(e.At + time.Second)) }) {
			t.Errorf("results were stored on a full disk")
		}
	}
	for _, e := range r.Of(simcluster.Death) {
		for _, node := range e.Nodes {
			gone := slices.ContainsFunc(r.report.Gone, func(a drift.Absence) bool { return a.Node == simcluster.Host(node) })
			if !gone && r.ranFor(e.At) > noticeTime {
				t.Errorf("dead node %d is not reported", node)
			}
		}
	}
	r.checkRecovery(t, stored)
	return stored
}

// ranFor returns how long the command could work after a moment.
func (r longRun) ranFor(since time.Duration) time.Duration {
	until := r.length
	for _, e := range r.Of(simcluster.Interrupt) {
		until = min(until, e.At)
	}
	for _, e := range r.Of(simcluster.Stall) {
		until -= e.For
	}
	return until - since
}

// checkBlame tests that nodes and the cluster are blamed only for what happened to them.
func (r longRun) checkBlame(t *testing.T) {
	hostsWith := func(kinds ...simcluster.EventKind) (hosts []string) {
		for _, e := range r.Of(kinds...) {
			for _, node := range e.Nodes {
				hosts = append(hosts, simcluster.Host(node))
			}
		}
		return hosts
	}
	for _, a := range r.report.Gone {
		if !slices.Contains(hostsWith(losses...), a.Node) {
			t.Errorf("healthy %s is gone", a.Node)
		}
	}
	for _, f := range r.report.Findings {
		slow := hostsWith(simcluster.SlowPort)
		if len(slow) == 0 || f.Node != "" && !slices.Contains(slow, f.Node) {
			t.Errorf("nothing of the kind happened: %s", f)
		}
	}
	for _, f := range r.report.Failed {
		if len(r.Of(losses...))+len(r.Of(runnerErrors...)) == 0 || strings.Contains(f.What, syscall.ENOSPC.Error()) {
			t.Errorf("the cluster is blamed: %s", f.What)
		}
	}
}

// checkRecovery tests that every node is measured again, and none is gone, once all trouble is over.
func (r longRun) checkRecovery(t *testing.T, stored []record.Result) {
	over := time.Duration(0)
	for _, e := range r.Of(slices.Concat(losses, runnerErrors, []simcluster.EventKind{simcluster.FullDisk})...) {
		over = max(over, e.End())
	}
	if r.ranFor(over) < resumeTime {
		return
	}
	if len(r.report.Gone) > 0 {
		t.Errorf("all workers are back, but some count as gone")
	}
	for node := range r.Nodes {
		measured := func(s record.Result) bool {
			return s.Error == "" && s.Time.After(r.began.Add(over)) && slices.Contains(s.Hosts, simcluster.Host(node))
		}
		if !slices.ContainsFunc(stored, measured) {
			t.Errorf("node %d was not measured after %s", node, over)
		}
	}
}

// eventsOfLongRuns is the time in which the events begin. The commands run long enough to recover from most.
func eventsOfLongRuns(simcluster.History) time.Duration { return 100 * time.Second }

const lengthOfLongRuns = 200 * time.Second

// hasManyRounds selects the few histories whose rounds are short enough for a slowdown to be detected.
func hasManyRounds(h simcluster.History) bool {
	return h.Nodes*h.Ranks <= 6 && slices.ContainsFunc(h.Of(simcluster.SlowPort), func(e simcluster.Event) bool { return e.At > time.Minute })
}

func TestHistoriesOfWatch(t *testing.T) {
	forEachHistory(t, eventsOfLongRuns, func(t *testing.T, h simcluster.History) {
		o := newWatchOptions(t)
		o.Every, o.Length = 35*time.Second, lengthOfLongRuns
		if hasManyRounds(h) {
			o.Every = time.Second
		}
		sim, ctx, stop := h.Start(t.Context(), filepath.Dir(o.History))
		intrude(t, h, sim, func(s Setup) error {
			_, err := Watch(t.Context(), s, o)
			return err
		})
		r := longRun{History: h, began: time.Now(), length: o.Length, file: o.History}
		log, end := Watch(ctx, setupOn(sim, io.Discard), o)
		stop()
		r.report, r.end, r.took = log.Judge(), end, time.Since(r.began)
		stored := r.check(t)
		if !r.report.Found() {
			return
		}

		o.Length = 2 * pollInterval
		log, err := Watch(t.Context(), setupOn(repaired(t, h), io.Discard), o)
		if err != nil {
			t.Fatal(err)
		}
		if next := log.Judge(); len(next.Failed) != len(r.report.Failed) || len(next.Gone) > 0 {
			t.Errorf("the next watch must remember the failures, and find all nodes: %+v", next)
		}
		if all := readResults(t, o.History); len(all) <= len(stored) || !reflect.DeepEqual(all[:len(stored)], stored) {
			t.Errorf("the next watch left %d records after %d", len(all), len(stored))
		}
	})
}

func TestHistoriesOfRepeat(t *testing.T) {
	forEachHistory(t, eventsOfLongRuns, func(t *testing.T, h simcluster.History) {
		o := newRunOptions(t, 1)
		o.Repeat, o.Request.Sizes = lengthOfLongRuns, []int64{4 << 20}
		sim, ctx, stop := h.Start(t.Context(), filepath.Dir(o.Output))
		if !hasManyRounds(h) { // a round of half a minute
			sim.Bandwidth = func(_, _, _ int) float64 { return 0.003 }
		}
		intrude(t, h, sim, func(s Setup) error {
			second := o
			second.Resume = o.Output
			_, err := Run(t.Context(), s, second)
			return err
		})
		r := longRun{History: h, began: time.Now(), length: o.Repeat, file: o.Output}
		out, end := Run(ctx, setupOn(sim, io.Discard), o)
		stop()
		if errors.Is(end, context.Canceled) {
			t.Errorf("Ctrl-C is the normal end: %v", end)
		}
		r.report, r.end, r.took = out.Drift, end, time.Since(r.began)
		if stored := r.check(t); len(stored) > 0 && len(Repetitions(stored)) == 0 && out.Drift.Found() {
			t.Errorf("the file is not recognized as that of a repeated run")
		}
	})
}
