package runner

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/worker/topo"
)

func TestErrorsOfRanks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := unopenedNode(t, 2, 4)
		r.ranks[0].group = -1
		fail := func(k *rank) error {
			time.Sleep(time.Duration(9-k.global) * time.Second) // the last rank fails first
			return map[int]error{2: io.EOF, 4: os.ErrClosed, 5: os.ErrInvalid}[k.global]
		}
		expectKnown(t, "of the lowest rank", r.onRanks(r.ranks, fail), io.EOF)
		expectKnown(t, "of the lowest active rank", r.onActiveRanks(fail), os.ErrClosed)
		expectKnown(t, "the earliest, if ranks wait for each other", r.onWaitingRanks(fail), os.ErrInvalid)
	})
}

// Rank 3 is idle, and rank 5 is the first of the first group. An iteration has two collectives.
func TestKnownReplyToABatch(t *testing.T) {
	r := secondNode(t, 4, false)
	b := groupsBody(r, []int{5, 2}, []int{4})
	b.Smaller = []launch.GroupShape{{Ranks: 1, Count: 60}}
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	for local, hours := range map[int][]int{0: {8, 2, 20}, 2: {4, 30, 14}, 3: {6, 10, 2}} {
		r.ranks[local].parent = (&pastBarriers{hours: hours}).serveUntilCleanup(t)
	}
	batch := launch.BatchBody{Mode: record.Barrier, Iterations: 3, Aggregate: 2, Starts: true}
	for average, want := range map[string]struct {
		hours []int
		ranks int
	}{
		"":                  {[]int{4, 15, 10}, 3},
		record.AverageMin:   {[]int{2, 1, 1}, 3},
		record.AverageMean:  {[]int{3, 7, 6}, 3},
		record.AverageRank0: {[]int{3, 5, 1}, 1},
	} {
		batch.Average = average
		got := replyTo[launch.BatchReply](t, r, launch.KindBatch, batch)
		expectKnown(t, "average "+average, wholeHours(got.Seconds...), want.hours)
		expectKnown(t, "medians", wholeHours(got.RankP50...), []int{4, 0, 7, 3})
		expectKnown(t, "minima", wholeHours(got.RankMin...), []int{1, 0, 2, 1})
		expectKnown(t, "the idle rank", got.RankMin[1]+got.RankP50[1], 0)
		expectKnown(t, "the highest mean", wholeHours(got.CPUSeconds), []int{8})
		expectKnown(t, "ranks, agreed and waits", []any{got.Ranks, got.Agreed, len(got.Waits)}, []any{want.ranks, true, 0})
		var starts []any
		for _, g := range got.Starts {
			starts = append(starts, g.Group, wholeHours(g.First...), wholeHours(g.Last...))
		}
		expectKnown(t, "starts", starts, []any{0, []int{6, 2, 2}, []int{8, 10, 20}, 1, []int{4, 30, 14}, []int{4, 30, 14}})
	}
	batch.Skip = true
	expectKnown(t, "skipped", replyTo[launch.BatchReply](t, r, launch.KindBatch, batch), launch.BatchReply{})
	expectKnown(t, "no starts", addStarts(nil, 3, nil), nil)
}

func TestGarbageIsCollectedEvery16MiB(t *testing.T) {
	r := secondNode(t, 1, false)
	prepare := func() { replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{2})) }
	prepare()
	for name, command := range map[string]func(){
		"case": prepare,
		"batch": func() {
			replyTo[launch.BatchReply](t, r, launch.KindBatch, launch.BatchBody{Mode: record.Blocking, Iterations: 1, Aggregate: 1})
		},
		"stream": func() {
			replyTo[struct{}](t, r, launch.KindStreamStart, launch.StreamTest{Roles: []launch.StreamRole{launch.StreamIdle}})
		},
	} {
		for mib, want := range map[uint64]uint32{12: 0, 17: 1} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			r.allocated = before.TotalAlloc - mib<<20
			command()
			command()
			runtime.ReadMemStats(&after)
			expectKnown(t, fmt.Sprint(name, " after ", mib, " MiB"), after.NumForcedGC-before.NumForcedGC, want)
		}
	}
}

func TestTraceHasTheEventsOfActiveRanks(t *testing.T) {
	r := secondNode(t, 3, false)
	replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{4, 2}))
	reply := replyTo[launch.TraceReply](t, r, launch.KindTrace, nil)
	expectKnown(t, "ranks", len(reply.Ranks), 2)
	for i, k := range []*rank{r.ranks[0], r.ranks[2]} {
		got := reply.Ranks[i]
		if got.Rank != k.global || len(got.Moments) == 0 || len(got.Moments) != len(k.events) {
			t.Fatalf("rank %d: %+v", k.global, got)
		}
		for j, e := range k.events {
			m := got.Moments[j]
			expectKnown(t, "event", []any{m.What, m.Peer, m.Chunk, m.Step, m.Bytes, m.From, m.To},
				[]any{e.What, e.Peer, e.Chunk, e.Step, e.Bytes, e.From.Seconds(), e.To.Seconds()})
		}
		expectKnown(t, "one run for the caches, and one traced", k.exec.Progress().Runs, 2)
	}
	r.gpus.islands = [][]int{}
	if reply := replyTo[launch.TraceReply](t, r, launch.KindTrace, nil); reply.Refused == "" || reply.Ranks != nil {
		t.Errorf("on GPUs: %+v", reply)
	}
}

func TestThreadOfARank(t *testing.T) {
	cpus, last := host.AllowedCPUs(), 1023
	for !cpus.IsSet(last) {
		last--
	}
	for _, oversubscribed := range []bool{false, true} {
		k := newRank(0, topo.Place{CPUs: []int{last}}, cpus, oversubscribed)
		must(t, unopenedNode(t, 1, 0).onRanks([]*rank{k}, func(*rank) error {
			expectKnown(t, "CPU", host.PinnedCPU(), last)
			a, err := unix.SchedGetAttr(0, 0)
			if err == nil && a.Policy == unix.SCHED_NORMAL && a.Runtime != 0 { // Linux before 6.12 has no slices
				expectKnown(t, "slices of 100 µs", a.Runtime == 100_000, oversubscribed)
			}
			return err
		}))
		close(k.work)
	}
}

// The events of all ranks count against the limit of 400 000.
func TestLongTraceIsRefused(t *testing.T) {
	r := secondNode(t, 3, false)
	replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{2}, []int{3}, []int{4}))
	last := r.ranks[2]
	thread, held := last.work, make(chan func())
	last.work = held
	defer func() { last.work = thread }()
	go func() { // the last rank is held back until the events of the others are replaced
		trace := <-held
		_ = r.onRanks(r.ranks[:2], func(k *rank) error {
			k.events = make([]collectives.TraceEvent, []int{1000, 399_001}[k.group])
			return nil
		})
		thread <- trace
	}()
	out, err := r.trace()
	must(t, err)
	reply := out.(launch.TraceReply)
	expectKnown(t, "refused, and ranks", []any{reply.Refused != "", len(reply.Ranks)}, []any{true, 0})
}
