//go:build linux && cgo

package runner

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/collectives"
	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/testkit/hosttest"
	"busbw/worker/gpu"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl"
	"busbw/worker/nccl/nccltest"
)

func onFakeNCCL(t *testing.T, env ...string) bool {
	return onFakeGPUs(t, append(env, gputest.Libraries+nccltest.Library(t, "../nccl"))...)
}

func ncclRequest(t *testing.T, engines ...string) *bench.Request {
	req := gpuRequest(t)
	req.Engines, req.NCCL, req.Algorithms = engines, map[string]string{}, []string{"auto"}
	return req
}

// Every operation runs on both engines in every scope with correct data.
func TestEveryCaseOnNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=4") {
		return
	}
	req := ncclRequest(t, "native", "nccl")
	req.Sizes = []int64{64, 40_000}
	if testing.Short() {
		req.Ops, req.InPlace = []schedule.Op{schedule.AllReduce, schedule.AllToAll}, []bool{false}
	}
	engines := map[string]int{}
	for _, r := range measureAll(t, testSpec(nil, 2, 2), req) {
		engines[r.Engine]++
		if r.Engine != "nccl" {
			continue
		}
		if r.Algorithm != "nccl" || r.Link != "nccl" || r.Memory != "cuda" || r.Predicted != nil {
			t.Errorf("%s %s: algorithm %s, link %s, memory %s, prediction %v", r.Scope, r.Op, r.Algorithm, r.Link, r.Memory, r.Predicted)
		}
	}
	if engines["nccl"] == 0 || engines["nccl"] != engines["native"] {
		t.Errorf("results by engine: %v", engines)
	}
}

// Results hold NCCL's effective settings. NCCL has one log per process, so this test has one runner.
func TestEffectiveSettingsOfNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=4") {
		return
	}
	req := ncclRequest(t, "nccl")
	req.Sizes, req.InPlace, req.Scopes = []int64{64, 40_000}, []bool{false}, []string{record.GlobalScope}
	req.Ops = []schedule.Op{schedule.AllReduce, schedule.AllToAll}
	results := measureAll(t, testSpec(nil, 4), req)
	if len(results) != 4 {
		t.Fatalf("%d results, want 4", len(results))
	}
	for _, r := range results {
		if r.Effective["nccl network"] != "Socket" || !strings.Contains(r.Effective["nccl channels"], "P2P/CUMEM × ") ||
			r.Effective["nccl version"] != "2.23.4" {
			t.Errorf("took effect: %v", r.Effective)
		}
		want := "Ring Simple"
		if r.Bytes < 32768 {
			want = "Tree LL"
		}
		choice := r.Effective["nccl algorithm"] + " " + r.Effective["nccl protocol"]
		if r.Op == "all_reduce" && choice != want {
			t.Errorf("all_reduce of %d B ran by %s", r.Bytes, choice)
		}
	}
}

// Wrong data from the library is detected.
func TestWrongDataOfNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKENCCL_WRONG=broadcast") {
		return
	}
	req := ncclRequest(t, "nccl")
	spec := testSpec(req.Settings, 2)
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), newPipes(t, spec), req); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases[:8] {
		r, err := s.Measure(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		if wrong := r.Wrong != nil && *r.Wrong > 0; wrong != (r.Op == "broadcast") {
			t.Errorf("%s: wrong %v", c, deref(r.Wrong))
		}
	}
}

// A node without NCCL reports that, and nothing runs.
func TestNoNCCL(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	hosttest.NeedNoLibrary(t, "nccl", "rccl")
	req := ncclRequest(t, "nccl")
	spec := testSpec(req.Settings, 2)
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), newPipes(t, spec), req); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Measure(t.Context(), cases[0]); err == nil || !strings.Contains(err.Error(), "no NCCL library") {
		t.Error(err)
	}
}

// NCCL's output during timing is discarded.
func TestNCCLLogIsMuted(t *testing.T) {
	for name, value := range map[string]string{"NCCL_DEBUG": "INFO", "NCCL_DEBUG_LEVELS": "", "NCCL_DEBUG_SUBSYS": "TUNING",
		"NCCL_CONF_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
	var l ncclLog
	if err := l.open(&launch.Spec{}, nil); err != nil {
		t.Fatal(err)
	}
	defer l.close()
	if _, err := os.Stat("/proc/sys/vm/memfd_noexec"); err == nil { // since Linux 6.3, which may refuse an executable memfd
		if info, err := l.file.Stat(); err != nil || info.Mode()&0o111 != 0 {
			t.Errorf("the log is memory that could be run: %v, %v", info.Mode(), err)
		}
	}
	f, err := os.Create(os.Getenv("NCCL_DEBUG_FILE")) // as the library does
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, step := range []struct {
		say string
		do  func() error
	}{{"chosen\n", l.mute}, {"timed\n", l.markCase}, {"chosen again\n", l.mute}} {
		if _, err := f.WriteString(step.say); err != nil {
			t.Fatal(err)
		}
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(l.path); string(got) != "chosen\nchosen again\n" {
		t.Errorf("the log has %q, %v", got, err)
	}
}

func TestSlowestRankOnNCCL(t *testing.T) {
	for _, c := range []struct {
		rule              string
		arrived, finished []int64
		rank, iteration   int
	}{
		{"the first of equals", []int64{6, 5, 7}, []int64{5, 5, 5}, 2, 5},
		{"the fewest completed calls", []int64{7, 9, 6}, []int64{7, 3, 5}, 3, 3},
		{"idle ranks do not count", []int64{-1, 5, -1}, []int64{-1, 4, -1}, 3, 4},
		{"one has not arrived", []int64{2, 0, 2}, []int64{1, 0, 1}, 3, 0},
		{"all are idle", []int64{-1, -1, -1}, []int64{-1, -1, -1}, 2, 0},
	} {
		r := emptyNode(t, 1, 2, 3)
		for i, k := range r.ranks {
			k.arrived.Store(c.arrived[i])
			k.finished.Store(c.finished[i])
		}
		expectWhole(t, c.rule, r.ncclProgress(),
			&launch.Progress{Rank: c.rank, Iteration: c.iteration, Arrived: c.arrived, Finished: c.finished})
		placeInGroups(r, []int{2}, []int{4})
		r.resetNCCLCounts()
		expectWhole(t, "a new case", r.ncclProgress(), &launch.Progress{Rank: 2, Arrived: []int64{0, -1, 0}, Finished: []int64{0, -1, 0}})
	}
}

func TestErrorsOfNCCLBlameTheirRank(t *testing.T) {
	for cause, want := range map[error]string{ // aborted, peer closed
		nccl.ErrGone: "true false", &nccl.Error{Code: 6}: "false true", &nccl.Error{Code: 2}: "false false", io.EOF: "false false",
	} {
		r := emptyNode(t, 1, 3, 1)
		err := r.ranks[0].ncclError(r.abort, cause)
		expectPrinted(t, cause.Error(), "[1 3 -1] nccl true "+want, blamedByAbort(r), r.fault(err).Link, errors.Is(err, cause),
			errors.Is(err, transport.ErrAborted), errors.Is(err, transport.ErrPeerClosed))
	}
	r := emptyNode(t, 0, 1)
	k := r.ranks[0]
	_, err := r.registerNCCL(t.Context(), launch.CaseBody{})
	for _, err := range []error{err, k.awaitNCCL(r.abort, nil), k.queueNCCL(nil, r.abort, collectives.Buffers{}, 1)} {
		expectWhole(t, "without a communicator", errors.Is(err, nccl.ErrGone), true)
	}
}

func TestCasesThatNCCLRefuses(t *testing.T) {
	for _, c := range []struct {
		rule           string
		version, major int // major is that of the oldest GPU
		dtype          reduce.Dtype
		register       string
		refused        bool
	}{
		{"FP8 on Hopper", 22400, 9, reduce.F8E4M3, "", false},
		{"FP8 with one Ampere", 22400, 8, reduce.F8E4M3, "", true},
		{"FP8 before 2.24", 22399, 9, reduce.F8E4M3, "", true},
		{"not registered", 21899, 9, reduce.Float, "", false},
		{"registered before 2.19", 21899, 9, reduce.Float, launch.RegisterLocal, true},
		{"registered", 21900, 9, reduce.Float, launch.RegisterLocal, false},
		{"symmetric before 2.27", 22699, 9, reduce.Float, launch.RegisterSymmetric, true},
		{"symmetric", 22700, 9, reduce.Float, launch.RegisterSymmetric, false},
	} {
		r := emptyNode(t, 1, 2, 0) // no rank calls the library
		r.nccl.library.Version, r.gpus.own = c.version, []gpu.Info{{Major: 10}, {Major: c.major}, {Major: 10}}
		active := &activeCase{Case: collectives.Case{Op: schedule.AllReduce, Dtype: c.dtype, Redop: reduce.Sum}, groups: [][]int{{0, 1}}}
		for _, id := range []byte{1, 1, 2} {
			refused, err := r.joinNCCL(t.Context(), active, launch.CaseBody{NCCL: [][]byte{{id}}, Register: c.register})
			must(t, err)
			expectWhole(t, c.rule, refused != "", c.refused)
		}
		expectWhole(t, c.rule+": each ID is joined once", r.nccl.log.joins == 2, !c.refused)
		if c.dtype == reduce.F8E4M3 {
			expectWhole(t, c.rule+": announced", dispatchedReply(t, r, launch.KindNCCL, nil).(launch.NCCLReply).NoFP8 != "", c.refused)
		}
	}
}

func TestRequestsToLoadNCCL(t *testing.T) {
	r := emptyNode(t, 1, 2, 1)
	fails := func(groups ...[]int) bool {
		_, err := r.openNCCL(launch.NCCLBody{Groups: groups})
		return err != nil
	}
	probe := dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Probe: true}).(launch.NCCLReply)
	expectPrinted(t, "no GPUs", "true true false", fails(), probe.None != "", probe.Absent)
	r.nccl.library.Version, r.gpus.own = 22703, []gpu.Info{{Major: 9}}
	expectPrinted(t, "more groups than ranks", "true", fails(nil, nil, nil, nil))
	got := dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Groups: [][]int{{0, 2}, nil, {1}}})
	expectWhole(t, "no group begins here", got, launch.NCCLReply{Version: r.nccl.library.String(), IDs: make([][]byte, 3)})
	placeInGroups(r, []int{2})
	for rule, ids := range map[string][][]byte{"no ID": {}, "a short ID": {make([]byte, 127)}} {
		_, err := r.joinNCCL(t.Context(), r.active, launch.CaseBody{NCCL: ids})
		expectWhole(t, rule, err != nil, true)
	}
}

func TestAllBuffersAreUnregisteredOnce(t *testing.T) {
	calls := 0
	k := &rank{registered: []func() error{func() error { return io.EOF }, func() error { calls++; return nil }}}
	once, again := k.unregister(), k.unregister()
	expectPrinted(t, "also after a failure", "EOF <nil> 1", once, again, calls)
}

func TestLifeOfACommunicator(t *testing.T) {
	if !onFakeNCCL(t, "FAKENCCL_VERSION=22703") {
		return
	}
	aborted := filepath.Join(t.TempDir(), "aborted")
	t.Setenv("FAKENCCL_ABORTED", aborted)
	r := nodeOnFakeGPUs(t, ncclenv.Config{}, 0, []int{0})
	k, log := r.ranks[0], &r.nccl.log
	placeInGroups(r, []int{0})
	c := r.active
	c.ctx, c.Case = t.Context(), collectives.Case{Op: schedule.AllReduce, Dtype: reduce.Float, Redop: reduce.Sum, Count: 4}
	b := launch.CaseBody{NCCL: dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Groups: c.groups}).(launch.NCCLReply).IDs}
	_, err := r.joinNCCL(t.Context(), c, b)
	must(t, err)
	expectPrinted(t, "joining is a call; the log is not printed", "1 1 true", k.arrived.Load(), k.finished.Load(), log.stopCopies == nil)
	onRank := func(f func() error) error { return r.onRanks(r.ranks, func(*rank) error { return f() }) }
	must(t, onRank(func() error {
		memory, err := allocNCCL(k.gpuCtx, 16)
		k.slots = slots{out: region{dev: memory, size: 16}, needIn: 16, needOut: 16, count: 1, inPlace: true}
		return err
	}))

	counter := func(name string) int { return gputest.Counter("libnccl.so.2", name) }
	queue := func(n int) []int { // launches, and lines of the log
		launches, lines := counter("fake_launches"), counter("fake_lines")
		must(t, onRank(func() error { return errors.Join(k.queueNCCL(c, r.abort, k.nextBuffers(), n), k.gpuCtx.Drain()) }))
		return []int{counter("fake_launches") - launches, counter("fake_lines") - lines}
	}
	expectPrinted(t, "an iteration is one launch and one call", "[1 1] [1 2] [1 3] 4", queue(1), queue(2), queue(3), k.arrived.Load())
	size := log.size()
	must(t, errors.Join(log.mute(), log.mute()))
	expectPrinted(t, "muting keeps the log", "[1 0] 0", queue(1), log.size()-size)
	must(t, log.markCase())
	expectPrinted(t, "the next case is logged", "[1 1] Tree", queue(1), log.effectiveSettings()[record.NCCLAlgorithm])

	register := func() string {
		refused, err := r.registerNCCL(t.Context(), launch.CaseBody{Register: launch.RegisterLocal})
		return fmt.Sprint(len(k.registered), refused != "", err)
	}
	expectPrinted(t, "unlike a window, a buffer can be registered twice", "1 false <nil> 2 false <nil>", register(), register())
	t.Setenv("FAKENCCL_UNREGISTERED", "1")
	expectPrinted(t, "a refusal releases all", "0 true <nil>", register())

	ended, polls := &transport.Abort{}, 0
	ended.Set(io.EOF)
	poll := func(until int, err error) error {
		polls = 0
		return k.awaitNCCL(ended, func() (bool, error) { polls++; return polls == until, err })
	}
	expectPrinted(t, "the run's end is seen after 4096 polls", "<nil> EOF", poll(4096, nil), poll(4097, nil))
	expectWhole(t, "an error of the stream", errors.Is(poll(2, io.ErrNoProgress), io.ErrNoProgress) && polls == 1, true)
	must(t, onRank(func() error {
		_, err := k.captureNCCL(r.abort, func() error { return errors.Join(k.queueNCCL(c, r.abort, k.nextBuffers(), 1), io.EOF) })
		expectWhole(t, "a failure while capturing", errors.Is(err, io.EOF), true)
		graph, err := k.captureNCCL(r.abort, func() error { return k.queueNCCL(c, r.abort, k.nextBuffers(), 1) })
		return errors.Join(err, graph.Close())
	}))

	must(t, os.Unsetenv("FAKENCCL_UNREGISTERED"))
	expectPrinted(t, "a child leaves with a registered buffer", "1 false <nil>", register())
	_, err = r.handleAsChild(t.Context(), launch.Command{Kind: kindLeave})
	must(t, err)
	expectPrinted(t, "left", "true true", k.comm.Load() == nil, r.nccl.hasLeft)
	b.NCCL = dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Groups: c.groups}).(launch.NCCLReply).IDs
	_, err = r.joinNCCL(t.Context(), c, b)
	must(t, err)
	r.endNCCL()
	ranks, _ := os.ReadFile(aborted)
	expectPrinted(t, "the last one is aborted", "[0] 0", strings.Fields(string(ranks)), log.size())
}

func TestRankThatCannotJoinEndsTheWait(t *testing.T) {
	if !onFakeNCCL(t, "FAKENCCL_REFUSE=1") {
		return
	}
	r := nodeOnFakeGPUs(t, ncclenv.Config{}, 0, []int{0, 0})
	placeInGroups(r, []int{1, 0})
	r.spec.Diagnose = true
	ids := dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Groups: r.active.groups}).(launch.NCCLReply).IDs
	_, err := r.joinNCCL(t.Context(), r.active, launch.CaseBody{NCCL: ids})
	p := r.ncclProgress()
	expectPrinted(t, "rank 0 is the second of its group", "true [0 0 -1] [1 1] [0 0]", err != nil, blamedByAbort(r), p.Arrived, p.Finished)
	expectWhole(t, "a diagnosis gets the log", r.nccl.log.stopCopies != nil, true)
}

func TestCommunicatorIsConfiguredForItsCase(t *testing.T) {
	if !onFakeNCCL(t, "FAKENCCL_VERSION=23000") {
		return
	}
	const undefined = math.MinInt32 // NCCL_CONFIG_UNDEF_INT
	r := nodeOnFakeGPUs(t, ncclenv.Config{}, 0, []int{0})
	placeInGroups(r, []int{0})
	for _, c := range []struct {
		rule     string
		op       schedule.Op
		captured int
		want     []int // graphUsageMode, maxP2pPeers
	}{
		{"plain", schedule.AllToAll, 0, []int{0, undefined}},
		{"in a graph", schedule.AllReduce, 1, []int{1, undefined}},
		{"only to neighbors", schedule.SendRecv, 0, []int{0, 2}},
	} {
		r.active.Case, r.active.captured = collectives.Case{Op: c.op, Dtype: reduce.Float, Redop: reduce.Sum}, c.captured
		ids := dispatchedReply(t, r, launch.KindNCCL, launch.NCCLBody{Groups: r.active.groups}).(launch.NCCLReply).IDs
		_, err := r.joinNCCL(t.Context(), r.active, launch.CaseBody{NCCL: ids})
		must(t, err)
		got := []int{gputest.Counter("libnccl.so.2", "fake_graph_usage"), gputest.Counter("libnccl.so.2", "fake_max_peers")}
		expectWhole(t, c.rule, got, c.want)
	}
}

func TestFailedCallSpoilsItsGroupAndGraph(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	r := secondNode(t, 1, true)
	dispatchedReply(t, r, launch.KindCase, loneNCCLBody(t, r))
	must(t, r.onRanks(r.ranks, func(k *rank) error {
		b := k.nextBuffers()
		k.slots.count, k.next = 4, 0
		t.Setenv("FAKENCCL_FAIL", "AllReduce:3")
		err := k.queueNCCL(r.active, &transport.Abort{}, b, 2)
		expectPrinted(t, "no further buffers are taken, and only joining counts", "true 0 1", err != nil, k.next, k.arrived.Load())
		t.Setenv("FAKECUDA_FAIL", "cuGraphInstantiateWithFlags:1:2,cuGraphInstantiateWithFlags:2:2")
		_, err = k.captureNCCL(&transport.Abort{}, func() error { return io.EOF })
		expectWhole(t, "the call's error goes before the graph's", err, io.EOF)
		_, err = k.captureNCCL(&transport.Abort{}, func() error { return nil })
		expectWhole(t, "only the graph fails", errors.Is(err, gpu.OutOfMemory), true)
		return nil
	}))
}
