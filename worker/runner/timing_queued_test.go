//go:build linux && cgo

package runner

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
)

// gpuPaths are the ways in which GPU ranks run a collective.
var gpuPaths = []struct {
	name, engine string
	nodes        []int
	noGraph      bool
}{
	{"NCCL", record.NCCLEngine, []int{2}, false},
	{"native graphs", record.NativeEngine, []int{2}, false},
	{"native", record.NativeEngine, []int{3}, true},
	{"native between nodes", record.NativeEngine, []int{2, 1}, false},
}

// openOneCase opens a launch for a small AllReduce.
func openOneCase(t *testing.T, req *bench.Request, nodes []int) (*bench.Bench, bench.Case) {
	req.Scopes, req.Ops = []string{record.GlobalScope}, []schedule.Op{schedule.AllReduce}
	req.Algorithms, req.Sizes, req.InPlace, req.Rotate = []string{"ring"}, []int64{96}, []bool{false}, true
	spec := testSpec(req.Settings, nodes...)
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s, _, err := openBench(t, spec, req)
	if err != nil {
		t.Fatal(err)
	}
	return s, cases[0]
}

// oneCase is openOneCase, and returns a function that measures the case as req then says.
func oneCase(t *testing.T, req *bench.Request, nodes []int) func() record.Result {
	s, one := openOneCase(t, req, nodes)
	return func() record.Result {
		t.Helper()
		r, err := s.Measure(t.Context(), one)
		if err != nil || r.Error != "" || r.Check() != nil || req.Checks > 0 && *r.Wrong != 0 {
			t.Fatalf("%v %s, wrong %v, %v", err, r.Error, deref(r.Wrong), r.Check())
		}
		return r
	}
}

// More iterations add no wait for the GPU with -z 0, and otherwise one each, whatever -m is.
func TestWaitsOfEachMode(t *testing.T) {
	for _, path := range skiptest.First(2, gpuPaths) {
		t.Run(path.name, func(t *testing.T) {
			if !onFakeNCCL(t, "FAKECUDA_DEVICES=3", "FAKECUDA_LAZY=1") {
				return
			}
			req := ncclRequest(t, path.engine)
			req.NoGraph, req.Checks, req.Layout = path.noGraph, 1, record.Threads // the waits are counted in this process
			measure := oneCase(t, req, path.nodes)
			measure() // opens connections
			for _, c := range []struct {
				mode, wait       string
				aggregate, waits int // waits per rank and iteration
			}{
				{record.Pipelined, record.WaitPerBatch, 1, 0},
				{record.Pipelined, record.WaitPerBatch, 3, 0},
				{record.Blocking, record.WaitPerIteration, 1, 1},
				{record.Blocking, record.WaitPerIteration, 3, 1},
				{record.BarrierTimed, record.WaitPerIteration, 3, 1},
				{record.Barrier, record.WaitPerIteration, 3, 1},
			} {
				req.Mode, req.Aggregate = c.mode, c.aggregate
				waits := func(iterations int) int {
					req.Iterations = iterations
					before := gputest.Waits()
					if r := measure(); r.Mode != c.mode || r.GPUWait != c.wait || len(r.Seconds) != iterations {
						t.Errorf("%+v: mode %s, wait %s, %d samples", c, r.Mode, r.GPUWait, len(r.Seconds))
					}
					return gputest.Waits() - before
				}
				const few, more = 16, 4
				ranks := launch.Ranks(testSpec(nil, path.nodes...).Nodes)
				if path.name == "native graphs" && c.aggregate == 1 {
					ranks = 1 // one rank replays a single collective and waits for all
				}
				// A busy machine cuts the iterations into more batches, each with a wait, so the fewest of some tries counts.
				base, got := waits(few), waits(few+more)
				for try := 0; got-base != more*ranks*c.waits && try < 3; try++ {
					base, got = min(base, waits(few)), min(got, waits(few+more))
				}
				if got-base != more*ranks*c.waits {
					t.Errorf("%+v: %d more iterations took %d more waits, want %d", c, more, got-base, more*ranks*c.waits)
				}
			}
		})
	}
}

// The first batch of a case, which is its warm-up, builds the graphs of all buffer sets. No later batch builds one.
func TestGraphsAreBuiltBeforeTiming(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=2") {
		return
	}
	l := new(openLaunch).open(t, gpuRequest(t), 2)
	l.req.Rotate = true
	built := func() int { return gputest.Counter("libcuda.so.1", "fake_graphs_built") }
	for _, mode := range []string{record.Barrier, record.BarrierTimed, record.Blocking, record.Pipelined} {
		before := built()
		l.req.Mode, l.req.Warmup, l.req.Iterations = mode, 1, 1
		l.prepare(t, schedule.AllReduce, "direct", 1024)
		warm := built()
		command[launch.BatchReply](t, l, launch.KindBatch, launch.BatchBody{Mode: mode, Iterations: 2 * graphSets, Aggregate: 1})
		if warm-before != graphSets || built() != warm {
			t.Errorf("%s: %d graphs at first, and %d more in timed iterations", mode, warm-before, built()-warm)
		}
	}
}

// A rank whose GPU is nearly full has only one set of buffers. It must still run as many collectives as its peers.
func TestGraphsWithUnequalMemory(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=2", "FAKECUDA_MEM=64") {
		return
	}
	l := new(openLaunch).open(t, gpuRequest(t), 2)
	l.req.Rotate, l.req.Mode, l.req.Warmup, l.req.Iterations = true, record.Barrier, 1, 1
	l.prepare(t, schedule.AllReduce, "direct", 1024)
	full := l.ranks()[1]
	must(t, l.runners[0].onActiveRanks(func(k *rank) (err error) {
		if k == full {
			_, err = k.gpuCtx.Alloc(48 << 20)
		}
		return err
	}))
	l.prepare(t, schedule.AllReduce, "direct", 1<<20)
	expectKnown(t, "sets of buffers", []int{l.ranks()[0].slots.count, full.slots.count}, []int{graphSets, 1})
}

// More iterations than may be queued at once all get a time.
func TestLongQueue(t *testing.T) {
	for _, path := range gpuPaths {
		t.Run(path.name, func(t *testing.T) {
			if testing.Short() && len(path.nodes)+path.nodes[0] > 3 {
				t.Skip("slow")
			}
			if !onFakeNCCL(t, "FAKECUDA_DEVICES=3") {
				return
			}
			req := ncclRequest(t, path.engine)
			req.NoGraph, req.Mode, req.Iterations, req.Warmup, req.CPUTime = path.noGraph, record.Pipelined, maxQueued+100, 20, true
			r := oneCase(t, req, path.nodes)()
			if len(r.Seconds) != req.Iterations || slices.Min(r.Seconds) <= 0 || r.CPUSeconds == nil || *r.CPUSeconds <= 0 {
				t.Errorf("%d samples from %g s, CPU time %v", len(r.Seconds), slices.Min(r.Seconds), r.CPUSeconds)
			}
		})
	}
}

// -G gives one sample for each launch of the graph, and its iterations add no wait.
func TestGraphLaunches(t *testing.T) {
	for _, path := range gpuPaths {
		t.Run(path.name, func(t *testing.T) {
			if !onFakeNCCL(t, "FAKECUDA_DEVICES=3") {
				return
			}
			req := ncclRequest(t, path.engine)
			req.NoGraph, req.Mode, req.Iterations, req.Aggregate, req.GraphLaunches = path.noGraph, record.Pipelined, 5, 2, 3
			if r := oneCase(t, req, path.nodes)(); len(r.Seconds) != 3 || r.GraphLaunches != 3 || r.Iterations() != 5 {
				t.Errorf("%d samples of %d launches with %d iterations", len(r.Seconds), r.GraphLaunches, r.Iterations())
			}
		})
	}
}

// Data is right in misaligned buffers (-u), and on the default stream (-y).
func TestUnalignedOnDefaultStream(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=3") {
		return
	}
	for _, req := range []*bench.Request{testRequest(t), ncclRequest(t, record.NativeEngine, record.NCCLEngine)} {
		req.Algorithms, req.Sizes, req.Dtype, req.Checks = []string{"auto"}, []int64{12_288}, reduce.Half, 1
		req.Unalign, req.NullStream, req.Mode = 3, true, record.Pipelined
		measureSample(t, testSpec(nil, 3), withScopes(req, record.GlobalScope), 12)
	}
}

func TestUnalignedSlots(t *testing.T) {
	c := &activeCase{groups: [][]int{{0, 1}}, unalign: 12}
	c.Op, c.Dtype, c.Count = schedule.AllGather, reduce.Float, 2048
	for _, c.InPlace = range []bool{false, true} {
		k := &rank{me: 1, program: new(collectives.Program)}
		k.slots.plan(k, c, true, 1<<20)
		if err := k.slots.allocate(false, nil); err != nil {
			t.Fatal(err)
		}
		b := k.slots.at(k.slots.count - 1)
		if at := fmt.Sprintf("%p %p", b.In, b.Out); !strings.Contains(at, "00c ") || !strings.HasSuffix(at, "00c") {
			t.Errorf("in place %t: buffers at %s, want 12 bytes into a page", c.InPlace, at)
		}
		k.slots.free()
	}
}

// -m is one group, -G calls NCCL only while it captures, and NCCL formats no line of its log for a timed iteration.
func TestCallsOfNCCL(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	req := ncclRequest(t, record.NCCLEngine)
	req.Layout = record.Threads                                                     // the counters are those of this process
	req.Mode, req.Iterations, req.Aggregate, req.Checks = record.Pipelined, 2, 4, 0 // few, so that a busy machine needs one batch too
	measure := oneCase(t, req, []int{2})
	measure() // logs the start
	for _, req.GraphLaunches = range []int{0, 2} {
		launches, lines := gputest.Counter("libnccl.so.2", "fake_launches"), gputest.Counter("libnccl.so.2", "fake_lines")
		if r := measure(); r.Effective[record.NCCLAlgorithm] == "" {
			t.Errorf("no algorithm in %v", r.Effective)
		}
		if got := gputest.Counter("libnccl.so.2", "fake_launches") - launches; got != 2*(req.Warmup+req.Iterations) {
			t.Errorf("-G %d: %d launches by 2 ranks, want one for each iteration", req.GraphLaunches, got)
		}
		if got := gputest.Counter("libnccl.so.2", "fake_lines") - lines; got != req.Aggregate {
			t.Errorf("-G %d: %d lines, want those of the first untimed iteration", req.GraphLaunches, got)
		}
	}
}

// A failure among queued iterations ends the batch on all ranks, with its cause.
func TestFailureWhileQueued(t *testing.T) {
	for _, c := range []struct {
		engine, fault string
		graph         int
	}{
		{record.NativeEngine, "FAKECUDA_FAIL=cuGraphLaunch:25:700,cuLaunchKernel:110:700", 0},
		{record.NativeEngine, "FAKECUDA_FAIL=cuEventRecord:300:700", 0},
		{record.NativeEngine, "FAKECUDA_FAIL=cuEventElapsedTime:9:700", 0},
		{record.NCCLEngine, "FAKECUDA_FAIL=cuEventRecord:30:700", 0},
		{record.NCCLEngine, "FAKECUDA_FAIL=cuGraphLaunch:3:700", 4},
		{record.NCCLEngine, "FAKECUDA_FAIL=cuGraphInstantiateWithFlags:2:700", 4},
	} {
		t.Run(c.engine+" "+c.fault, func(t *testing.T) {
			if !onFakeNCCL(t, c.fault) {
				return
			}
			req := ncclRequest(t, c.engine)
			req.Mode, req.Iterations, req.GraphLaunches, req.Checks = record.Pipelined, 100, c.graph, 0
			req.Layout = record.Threads // the fake counts the calls of one process
			s, one := openOneCase(t, req, []int{2})
			if _, err := s.Measure(t.Context(), one); err == nil || !strings.Contains(err.Error(), "ILLEGAL_ADDRESS") {
				t.Errorf("%v, want the driver's error", err)
			}
		})
	}
}

// With -G, no rank launches the graph of the validation until all have theirs. Here one never has.
func TestValidatedGraphsLaunchTogether(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=4", "FAKECUDA_FAIL=cuGraphInstantiateWithFlags:4:700") {
		return
	}
	req := ncclRequest(t, record.NCCLEngine)
	req.Mode, req.GraphLaunches, req.Checks = record.Pipelined, 1, 1
	req.Layout = record.Threads // the fake counts the calls of one process
	s, one := openOneCase(t, req, []int{4})
	if _, err := s.Measure(t.Context(), one); err == nil || !strings.Contains(err.Error(), "ILLEGAL_ADDRESS") {
		t.Errorf("%v, want the driver's error", err)
	}
	if n := gputest.Counter("libcuda.so.1", "fake_graph_launches"); n != 0 {
		t.Errorf("%d ranks have launched", n)
	}
}

// Groups of different sizes get the right data in GPU memory, inside and between nodes, down to a single rank.
func TestUnequalGroupsOnGPUs(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=5") {
		return
	}
	for _, rule := range skiptest.First(1, []string{"DIV 3", "MOD 2", "DIV 4"}) {
		req := withScopes(ncclRequest(t, record.NativeEngine, record.NCCLEngine), record.GlobalScope)
		req.Sizes, req.Mode, req.Aggregate, req.Checks = []int64{1200}, record.Pipelined, 2, 1
		var err error
		if req.Split, err = record.ParseSplit(rule); err != nil {
			t.Fatal(err)
		}
		measureSample(t, testSpec(nil, 2, 3), req, 4)
	}
}

func launchedGraphs() int { return gputest.Counter("libcuda.so.1", "fake_graph_launches") }

// By the fake's clock, 4000 bytes at 4 GB/s take 1 µs.
func TestSamplesOfOneQueuedBatch(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_GBPS=4", "FAKECUDA_MEMORY_GBPS=8") {
		return
	}
	r := secondNode(t, 1, true)
	b := groupsBody(r, []int{2})
	b.Op, b.Count, b.Captured = "all_gather", 1000, 5
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	for batch, count := range map[launch.BatchBody]uint64{
		{Iterations: 4, Aggregate: 3}:               12,
		{Iterations: 2, Aggregate: 3, Replay: true}: 30,
		{Iterations: 1026, Aggregate: 1}:            1026, // two more than are queued at once
	} {
		batch.Mode = record.Pipelined
		runs, began := r.ranks[0].exec.Progress().Runs, time.Now()
		got := replyTo[launch.BatchReply](t, r, launch.KindBatch, batch)
		took := time.Since(began)
		expectKnown(t, "collectives", r.ranks[0].exec.Progress().Runs-runs, count)
		if !near(slices.Min(got.Seconds), 1e-6) || !near(slices.Max(got.Seconds), 1e-6) {
			t.Errorf("%+v: samples from %g to %g s", batch, slices.Min(got.Seconds), slices.Max(got.Seconds))
		}
		queuing, metered := toDuration(got.CPUSeconds*float64(count)), got.Waits[0].Driver+got.Waits[0].Stream
		if queuing <= 0 || queuing > metered || metered > took {
			t.Errorf("%+v: %s of queuing, %s with the waits, in %s", batch, queuing, metered, took)
		}
	}
	got := replyTo[launch.BatchReply](t, r, launch.KindBatch, launch.BatchBody{Mode: record.Blocking, Iterations: 1, Aggregate: 1})
	if w := got.Waits[0]; w.Driver <= 0 || (w.Driver+w.Stream).Seconds() > got.Seconds[0] || got.CPUSeconds != got.Seconds[0] {
		t.Errorf("blocking: %+v", got)
	}
}

func TestGraphsAreRecordedOncePerCase(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r := secondNode(t, 2, true)
	for name, c := range map[string]struct {
		ranks []int
		batch launch.BatchBody
		want  uint64
	}{ // 16 runs record the graphs
		"pipelined":              {[]int{2, 3}, launch.BatchBody{Mode: record.Pipelined, Aggregate: 1}, 16 + 2},
		"aggregated":             {[]int{2, 3}, launch.BatchBody{Mode: record.Blocking, Aggregate: 2}, 16 + 4},
		"single":                 {[]int{2, 3}, launch.BatchBody{Mode: record.Blocking, Aggregate: 1}, 16 + 2},
		"one rank has no graphs": {[]int{2}, launch.BatchBody{Mode: record.Pipelined, Aggregate: 1}, 2},
	} {
		b := groupsBody(r, c.ranks)
		b.Graph, b.Algorithm, c.batch.Iterations = true, "direct", 1
		replyTo[launch.CaseReply](t, r, launch.KindCase, b)
		for range 2 {
			replyTo[launch.BatchReply](t, r, launch.KindBatch, c.batch)
		}
		expectKnown(t, name, r.ranks[0].exec.Progress().Runs, c.want)
	}
}

func TestLaunchesOfABatchOnNCCL(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	r := secondNode(t, 1, true)
	b := loneNCCLBody(t, r)
	b.Captured = 5
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	for batch, want := range map[launch.BatchBody][]int{ // finished calls, and launches of the graph
		{Mode: record.Blocking, Aggregate: 1}:                {3, 0},
		{Mode: record.Blocking, Aggregate: 2}:                {3, 0},
		{Mode: record.Pipelined, Aggregate: 2}:               {3, 0},
		{Mode: record.Pipelined, Aggregate: 2, Replay: true}: {5 + 3, 3},
	} {
		batch.Iterations = 3
		calls, graphs := r.progress().Iteration, launchedGraphs()
		expectKnown(t, "waits", replyTo[launch.BatchReply](t, r, launch.KindBatch, batch).Waits, nil)
		expectKnown(t, fmt.Sprintf("%+v", batch), []int{r.progress().Iteration - calls, launchedGraphs() - graphs}, want)
	}
	effective := replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Effective
	if len(effective) == 0 || r.gpuLaunchMode() != nil {
		t.Errorf("NCCL's settings are %v, the native engine's %v", effective, r.gpuLaunchMode())
	}
}

func TestErrorOfAGPUNamesItsRank(t *testing.T) {
	abort := &transport.Abort{}
	err := (&rank{global: 9, me: 1}).gpuError(abort, io.EOF)
	expectValues(t, "9 true", new(runner).fault(err).Rank, errors.Is(abort.Err(), io.EOF))
}

func TestBatchOnAGPUHasOneBarrierAndStopsItsMeter(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	others := &pastBarriers{}
	r, k := loneRank(t, others, true)
	for _, mode := range []string{record.Pipelined, record.Blocking} {
		others.calls = nil
		got := replyTo[launch.BatchReply](t, r, launch.KindBatch, launch.BatchBody{Mode: mode, Iterations: 2, Aggregate: 1})
		expectKnown(t, mode, others.calls, []string{"barrier -1"})
		k.waits.Stop(machineClock() + time.Hour)
		expectKnown(t, mode+": later time does not count", k.waits.Times(), got.Waits[0])
	}
}

func TestFirstFailureEndsABatch(t *testing.T) {
	for name, batch := range map[string]launch.BatchBody{
		"aggregated": {Mode: record.Blocking, Iterations: 1, Aggregate: 3},
		"replayed":   {Mode: record.Pipelined, Iterations: 1, Aggregate: 1, Replay: true},
	} {
		t.Run(name, func(t *testing.T) {
			if !onFakeGPUs(t) {
				return
			}
			r, k := loneRank(t, &pastBarriers{}, true)
			r.active.captured, k.slots.count = 3, 4
			must(t, k.slots.allocate(false, k.gpuCtx))
			k.slots.needOut = 4 // too short for the program
			_, err := r.runBatch(batch)
			expectKnown(t, "failed, and slots used", []any{err != nil, k.next}, []any{true, 1})
		})
	}
}
