package runner

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/reports/testkit/hosttest"
)

// A pipeLaunch is a launch whose runners are connected by pipes.
type pipeLaunch struct {
	in   []*io.PipeWriter
	out  []*bufio.Scanner
	done []chan error
	seq  uint64
}

func newPipes(t *testing.T, spec launch.Spec) *pipeLaunch {
	return pipesTo(t, spec, runHere)
}

// runnerVariable makes the test binary a runner.
const runnerVariable = "BUSBW_TEST_RUNNER"

func TestMain(m *testing.M) {
	if os.Getenv(runnerVariable) == "" && os.Getenv(childVariable) == "" {
		hosttest.Isolate(m, hosttest.Machine)
		os.Exit(m.Run())
	}
	if err := Run("test", os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runInChild runs a runner in its own process, as a worker does.
func runInChild(in io.Reader, out io.Writer) error {
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), runnerVariable+"=1")
	cmd.Stdout, cmd.Stderr = out, os.Stderr
	commands, err := cmd.StdinPipe() // with cmd.Stdin, Run would wait for input even after a crash
	if err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(commands, in)
		commands.Close()
	}()
	return cmd.Run()
}

func runHere(in io.Reader, out io.Writer) error { return Run("test", in, out) }

// pipesTo starts run as the runner of each node.
func pipesTo(t *testing.T, spec launch.Spec, run func(io.Reader, io.Writer) error) *pipeLaunch {
	p := &pipeLaunch{}
	for i := range spec.Nodes {
		ir, iw := io.Pipe()
		or, ow := io.Pipe()
		lines := bufio.NewScanner(or)
		lines.Buffer(nil, 16<<20)
		done := make(chan error, 1)
		go func() {
			err := run(ir, ow)
			ow.Close()
			done <- err
		}()
		spec.Node = i
		p.in, p.out, p.done = append(p.in, iw), append(p.out, lines), append(p.done, done)
		if err := json.NewEncoder(iw).Encode(spec); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for i := range p.in {
			p.in[i].Close()
			for p.out[i].Scan() {
			}
			if err := <-p.done[i]; err != nil {
				t.Errorf("runner %d: %v", i, err)
			}
		}
	})
	return p
}

// Do sends a command to all runners, like launch.Session.Do.
func (p *pipeLaunch) Do(_ context.Context, kind string, body func(int) any, _ time.Duration) ([]json.RawMessage, error) {
	p.seq++
	for i, w := range p.in {
		b, err := json.Marshal(body(i))
		if err != nil {
			return nil, err
		}
		if err := json.NewEncoder(w).Encode(launch.Command{Seq: p.seq, Kind: kind, Body: b}); err != nil {
			return nil, err
		}
	}
	out := make([]json.RawMessage, len(p.out))
	var first error
	for i, lines := range p.out {
		for {
			if !lines.Scan() {
				return nil, errors.Join(lines.Err(), fmt.Errorf("runner %d ended", i))
			}
			var e launch.Event
			if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
				return nil, err
			}
			if e.Seq != p.seq {
				continue // heartbeat
			}
			if e.Error != nil && first == nil {
				first = fmt.Errorf("node %d: %s", i, e.Error.Text)
			}
			out[i] = e.Body
			break
		}
	}
	return out, first
}

func testSpec(settings map[string]string, ranks ...int) launch.Spec {
	spec := launch.Spec{Run: "test", Settings: settings}
	for i, r := range ranks {
		spec.Nodes = append(spec.Nodes, launch.Node{ID: fmt.Sprint(i), Host: fmt.Sprintf("n%d", i), Addr: "127.0.0.1", Ranks: r})
	}
	return spec
}

func testRequest(t *testing.T, env ...string) *bench.Request {
	t.Helper()
	settings, _, err := settings.Parse(env)
	if err != nil {
		t.Fatal(err)
	}
	return &bench.Request{Ops: schedule.Ops(), Algorithms: bench.Algorithms(), Scopes: launch.Scopes(), Sizes: []int64{4, 4096, 100_000},
		Dtype: reduce.Float, Redop: reduce.Sum, InPlace: []bool{false, true}, Iterations: 2, Time: time.Millisecond,
		Warmup: 1, Aggregate: 1,
		Checks: 2, Mode: record.Barrier, Settings: settings,
		SkipLimits: true} // measuring the limits takes seconds
}

// measureAll runs every case of the request and fails on wrong data.
func measureAll(t *testing.T, spec launch.Spec, req *bench.Request) []record.Result {
	t.Helper()
	return measureSample(t, spec, req, math.MaxInt)
}

// measureSample is measureAll, except that with -short it runs only a seeded sample of n cases.
func measureSample(t *testing.T, spec launch.Spec, req *bench.Request, n int) (all []record.Result) {
	t.Helper()
	spec.Settings = req.Settings
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	if testing.Short() && len(cases) > n {
		rand.New(rand.NewPCG(1, 0)).Shuffle(len(cases), reflect.Swapper(cases))
		cases = cases[:n]
	}
	run := runHere
	if req.OnNCCL() && len(spec.Nodes) > 1 { // NCCL has one log per process, which runners would reopen under each other
		run = runInChild
	}
	p := pipesTo(t, spec, run)
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), p, req); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		r, err := s.Measure(t.Context(), c)
		if err != nil {
			t.Fatalf("%s: %v", c, err)
		}
		defined := !r.InPlace || r.Op != "alltoall" && r.Op != "sendrecv" // in place, these are only timed
		if r.Error != "" || defined != (r.Wrong != nil) || defined && *r.Wrong != 0 {
			t.Errorf("%s in place %t: wrong %v, error %q, notes %q", c, r.InPlace, deref(r.Wrong), r.Error, r.Notes)
		}
		if err := r.Check(); err != nil {
			t.Errorf("%s: the record is not valid: %v", c, err)
		}
		if len(r.Seconds) != req.Iterations || len(r.RankP50) != r.TotalRanks() {
			t.Errorf("%s: %d samples, %d rank medians; want %d, %d", c, len(r.Seconds), len(r.RankP50), req.Iterations, r.TotalRanks())
		}
		all = append(all, r)
	}
	return all
}

func deref(p *int64) any {
	if p == nil {
		return "not checked"
	}
	return *p
}

// TestEveryCase runs every operation by every algorithm in every scope, in and
// out of place, over memory and TCP, and checks all data.
func TestEveryCase(t *testing.T) {
	req := testRequest(t)
	req.SkipLimits = testing.Short()
	req.Iterations = 6
	all := measureSample(t, testSpec(nil, 2, 2), req, 50)
	links := map[string]bool{}
	for _, r := range all {
		links[r.Scope+" "+r.Link] = true
		if r.Skew == nil || *r.Skew < 0 {
			t.Errorf("%s %s %s: skew %v, want one", r.Scope, r.Op, r.Algorithm, r.Skew)
		}
	}
	for _, want := range []string{"intra memory", "cross tcp", "global memory+tcp"} {
		if !links[want] {
			t.Errorf("no result of %q; there are %v", want, links)
		}
	}
}

func TestThreeNodes(t *testing.T) {
	req := testRequest(t)
	req.Sizes, req.Dtype, req.Redop, req.Root = []int64{3000}, reduce.BFloat16, reduce.Avg, 2
	req.Scopes = []string{"cross", "global"}
	measureSample(t, testSpec(nil, 1, 1, 1), req, 16)
}

func TestSharedMemoryDisabled(t *testing.T) {
	req := testRequest(t, "NCCL_SHM_DISABLE=1", "NCCL_SOCKET_NTHREADS=2", "NCCL_NSOCKS_PERTHREAD=2", "NCCL_MIN_CTAS=2")
	req.Ops, req.Algorithms = []schedule.Op{schedule.AllReduce, schedule.Broadcast}, []string{"ring", "tree"}
	for _, r := range measureSample(t, testSpec(nil, 2, 2), req, 8) {
		if r.Link != "tcp" {
			t.Errorf("%s over %q with NCCL_SHM_DISABLE=1", r.Scope, r.Link)
		}
	}
}

func TestModes(t *testing.T) {
	for _, mode := range []string{record.Barrier, record.BarrierTimed, record.Pipelined} {
		req := testRequest(t)
		req.Mode, req.Aggregate, req.Warmup, req.Rotate = mode, 3, -1, mode == record.Barrier || !testing.Short()
		req.Ops, req.Algorithms, req.Sizes = []schedule.Op{schedule.AllReduce}, []string{"auto"}, []int64{64}
		for _, r := range measureAll(t, testSpec(nil, 2, 1), withScopes(req, "global")) {
			if r.Mode != mode || r.Aggregate != 3 || r.Warmup < 2 {
				t.Errorf("mode %s, aggregate %d, warm-up %d", r.Mode, r.Aggregate, r.Warmup)
			}
		}
	}
}

func withScopes(r *bench.Request, s ...string) *bench.Request {
	r.Scopes = s
	return r
}

func TestOneRankAlone(t *testing.T) {
	req := testRequest(t)
	req.SkipLimits = testing.Short()
	for _, r := range measureAll(t, testSpec(nil, 1), withScopes(req, "global")) {
		if r.Link != "none" || r.Limit != nil {
			t.Errorf("link %q, limit %v", r.Link, r.Limit)
		}
	}
}

func TestTooLargeIsRefused(t *testing.T) {
	req := withScopes(testRequest(t), "intra")
	req.Ops, req.Algorithms, req.Sizes = []schedule.Op{schedule.AllReduce}, []string{"direct"}, []int64{1 << 50}
	spec := testSpec(nil, 2)
	spec.Settings = req.Settings
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), newPipes(t, spec), req); err != nil {
		t.Fatal(err)
	}
	r, err := s.Measure(t.Context(), cases[0])
	if err != nil || !strings.Contains(r.Error, "GiB") || r.Seconds != nil {
		t.Errorf("1 PiB: %v, record error %q", err, r.Error)
	}
}

func TestBadCommands(t *testing.T) {
	p := newPipes(t, testSpec(map[string]string{}, 1))
	for _, c := range []struct {
		kind string
		body any
	}{
		{"dance", launch.OpenBody{}},
		{launch.KindOpen, launch.OpenBody{Token: []byte("short")}},
		{launch.KindCase, launch.CaseBody{Op: "all_reduce"}},
		{launch.KindBatch, launch.BatchBody{Iterations: 1 << 40}},
		{launch.KindCheck, launch.CheckBody{Rounds: -1}},
		{launch.KindLimits, "no object"},
		{launch.KindLimits, launch.LimitsBody{Measure: true, GPU: true, Threads: 1, Seconds: 0.1}},
	} {
		if _, err := p.Do(t.Context(), c.kind, func(int) any { return c.body }, time.Second); err == nil {
			t.Errorf("command %s with %+v was obeyed", c.kind, c.body)
		}
	}
}

// Pairs of nodes run concurrently while other ranks are idle, and those take part again in the next case.
func TestPairsLeaveOthersOut(t *testing.T) {
	spec := testSpec(nil, 2, 2, 2)
	req := testRequest(t)
	spec.Settings = req.Settings
	p := newPipes(t, spec)
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), p, req); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		pairs []record.Pair
		d     bench.Direction
	}{
		{[]record.Pair{{A: 0, B: 1, Rail: 0}, {A: 0, B: 1, Rail: 1}}, bench.Both},
		{[]record.Pair{{A: 2, B: 0, Rail: 1}}, bench.Forward},
		{[]record.Pair{{A: 2, B: 1, Rail: 0}, {A: 1, B: 0, Rail: 1}}, bench.Reverse},
	} {
		pc, err := req.PairCase(spec.Nodes, c.pairs, c.d, 100_000)
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Measure(t.Context(), pc)
		if err != nil {
			t.Fatalf("%v %s: %v", c.pairs, c.d, err)
		}
		if r.Wrong == nil || *r.Wrong != 0 || r.Link != "tcp" || len(r.RankP50) != 2*len(c.pairs) ||
			fmt.Sprint(r.Pairs) != fmt.Sprint(c.pairs) {
			t.Errorf("%v %s: wrong %v, link %q, medians %v, pairs %v", c.pairs, c.d, deref(r.Wrong), r.Link, r.RankP50, r.Pairs)
		}
		if err := r.Check(); err != nil {
			t.Errorf("the record is not valid: %v", err)
		}
		for _, x := range r.RankP50 {
			if x <= 0 {
				t.Errorf("%v %s: a rank of a pair took %g s", c.pairs, c.d, x)
			}
		}
	}
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := s.Measure(t.Context(), cases[0]); err != nil || r.Wrong == nil || *r.Wrong != 0 {
		t.Errorf("%s after the pairs: wrong %v, %v", cases[0], deref(r.Wrong), err)
	}
}

// Blocks of nodes run concurrently. Nodes that fill no block are idle.
func TestBlocks(t *testing.T) {
	spec := testSpec(nil, 2, 2, 2, 2, 2)
	req := testRequest(t)
	spec.Settings = req.Settings
	p := newPipes(t, spec)
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), p, req); err != nil {
		t.Fatal(err)
	}
	for _, k := range []int{1, 2, 5} {
		c, err := req.BlockCase(spec.Nodes, k, schedule.AllReduce, 100_000)
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Measure(t.Context(), c)
		if err != nil || r.Wrong == nil || *r.Wrong != 0 || r.Groups != 5/k || r.Ranks != 2*k || len(r.RankP50) != r.Ranks*r.Groups {
			t.Errorf("blocks of %d: wrong %v, %d groups of %d, %v", k, deref(r.Wrong), r.Groups, r.Ranks, err)
		}
	}
	if _, err := req.BlockCase(spec.Nodes, 6, schedule.AllReduce, 100_000); err == nil {
		t.Error("blocks of 6 among 5 nodes: no error")
	}
}

// unopenedNode returns the runner of node 1. Its ranks are plain goroutines, so it also works under synctest.
func unopenedNode(t *testing.T, nodes ...int) *runner {
	r := &runner{spec: testSpec(nil, nodes...), first: nodes[0], abort: &transport.Abort{}, root: fstest.MapFS{}}
	r.spec.Node = 1
	for i := range nodes[1] {
		k := &rank{global: r.first + i, work: make(chan func()), program: new(collectives.Program)}
		r.ranks = append(r.ranks, k)
		go func() {
			for f := range k.work {
				f()
			}
		}()
		t.Cleanup(func() { close(k.work) })
	}
	return r
}

// secondNode opens node 1 of two, on a machine without files. Node 0 never starts: it only makes the first rank 2.
func secondNode(t *testing.T, ranks int, withGPUs bool) *runner {
	t.Helper()
	r := &runner{spec: testSpec(testRequest(t).Settings, 2, ranks), abort: &transport.Abort{}, root: fstest.MapFS{},
		out: json.NewEncoder(io.Discard), addrs: make([]string, 2), machines: []string{"a", "b"}}
	r.spec.Node, r.spec.Nodes[0].Addr = 1, ""
	must(t, r.start())
	t.Cleanup(r.stop)
	replyTo[launch.OpenReply](t, r, launch.KindOpen, launch.OpenBody{Token: make([]byte, 32), GPUs: withGPUs})
	return r
}

// replyTo makes one runner execute a command.
func replyTo[Reply any](t *testing.T, r *runner, kind string, body any) (reply Reply) {
	t.Helper()
	text, err := json.Marshal(body)
	must(t, err)
	out, err := r.handle(t.Context(), launch.Command{Kind: kind, Body: text})
	must(t, err)
	text, err = json.Marshal(out)
	must(t, errors.Join(err, json.Unmarshal(text, &reply)))
	return reply
}

func TestStartCreatesTheRanksOfItsNode(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	r := &runner{spec: testSpec(map[string]string{"NCCL_SHM_DISABLE": "1"}, 2, 5, 3, 1), abort: &transport.Abort{}, root: fstest.MapFS{}}
	r.spec.Node = 2
	must(t, r.start())
	var ranks []int
	for _, k := range r.ranks {
		ranks = append(ranks, k.global)
	}
	expectKnown(t, "ranks", ranks, []int{7, 8, 9})
	expectKnown(t, "all ranks", r.totalRanks(), 11)
	expectKnown(t, "setting", r.env.SHMDisable, true)
	expectKnown(t, "two Ps besides those of the ranks", runtime.GOMAXPROCS(0), 5)
	expectKnown(t, "no automatic collection", debug.SetGCPercent(100), -1)
	var allowed unix.CPUSet
	must(t, unix.SchedGetaffinity(0, &allowed))
	expectKnown(t, "CPUs", r.cpus, allowed)
	must(t, r.ranks[1].slots.in.grow(4096, false, fromDriver, nil))
	r.stop()
	expectKnown(t, "abort after stop", r.abort.Err(), errLaunchEnded)
	expectKnown(t, "memory after stop", r.ranks[1].slots.heldBytes(), 0)
	for _, n := range []int{0, 1025} {
		if (&runner{spec: testSpec(nil, n)}).start() == nil {
			t.Errorf("%d ranks have started", n)
		}
	}
}

func TestStartCountsRanksThatCompeteForCPUs(t *testing.T) {
	cpus := runtime.NumCPU()
	for name, c := range map[string]struct {
		nodes []launch.Node
		want  bool
	}{
		"a CPU for each":      {[]launch.Node{{Ranks: 1}, {Ranks: cpus - 1}}, false},
		"one rank more":       {[]launch.Node{{Ranks: 1}, {Ranks: cpus}}, true},
		"on another machine":  {[]launch.Node{{Ranks: 1}, {Ranks: cpus, Addr: "other"}}, false},
		"all in this process": {[]launch.Node{{Ranks: cpus + 1}}, false},
	} {
		r := &runner{spec: launch.Spec{Nodes: c.nodes}, abort: &transport.Abort{}, root: fstest.MapFS{}, machines: []string{"a", "b"}}
		must(t, r.start())
		expectKnown(t, name, r.hub.Beside, c.want)
		expectKnown(t, name+": enough CPUs", r.hasEnoughCPUs(2*cpus), !c.want)
		r.stop()
	}
}

func decodeRunnerEvents(t *testing.T, from io.Reader) (events []launch.Event) {
	for d := json.NewDecoder(from); d.More(); {
		var e launch.Event
		must(t, d.Decode(&e))
		events = append(events, e)
	}
	return events
}

func TestRunAnswersEachCommandUntilExit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var in, out bytes.Buffer
		spec := testSpec(nil, 2, 1)
		spec.Node, spec.Tuner = 1, strings.Repeat("x", 70_000) // longer than a Scanner's default limit
		must(t, json.NewEncoder(&in).Encode(spec))
		for i, kind := range []string{launch.KindMark, "unknown", launch.KindExit, launch.KindMark} {
			must(t, json.NewEncoder(&in).Encode(launch.Command{Seq: uint64(5 + i), Kind: kind}))
		}
		must(t, Run("test", &in, &out))
		events := decodeRunnerEvents(t, &out)
		expectKnown(t, "events", events, []launch.Event{
			{Node: 1, Seq: 5, Kind: launch.EventOK, Body: []byte("{}")},
			{Node: 1, Seq: 6, Kind: launch.EventFailed, Error: events[1].Error},
			{Node: 1, Seq: 7, Kind: launch.EventOK},
		})
		expectKnown(t, "node of the fault", events[1].Error.Node, 1)
	})
}

func TestRunSendsHeartbeatsBetweenCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, commands := io.Pipe()
		var out bytes.Buffer
		go func() {
			err := json.NewEncoder(commands).Encode(testSpec(nil, 1))
			time.Sleep(1700 * time.Millisecond)
			commands.CloseWithError(err)
		}()
		must(t, Run("test", in, &out))
		expectKnown(t, "two per second", decodeRunnerEvents(t, &out), slices.Repeat([]launch.Event{{Kind: launch.EventHeartbeat}}, 3))
	})
}

func TestFailedCommandHasNoBody(t *testing.T) {
	var out bytes.Buffer
	(&runner{out: json.NewEncoder(&out)}).answer(3, launch.CheckReply{}, io.EOF)
	if e := decodeRunnerEvents(t, &out)[0]; e.Kind != launch.EventFailed || e.Body != nil {
		t.Errorf("%+v", e)
	}
}

func TestEndOfInputAbortsTheRanks(t *testing.T) {
	r := unopenedNode(t, 1, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.readCommands(ctx, cancel, bufio.NewScanner(strings.NewReader("")), make(chan []byte))
	expectKnown(t, "abort and context", []error{r.abort.Err(), ctx.Err()}, []error{errLaunchEnded, context.Canceled})
}

// A heartbeat has the stored retransmits once. After 5 s of one command, a fresh sample replaces them every 2.5 s.
func TestRetransmitsInHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		r := unopenedNode(t, 1, 1)
		r.out = json.NewEncoder(&out)
		r.commandStart.Store(new(time.Now()))
		go r.sendHeartbeats(t.Context())
		stored := []launch.Retransmits{{Segments: 90, Retransmitted: 7}}
		for beat := 1; beat <= 18; beat++ {
			if beat != 3 {
				r.retransmits.Store(&stored)
			}
			time.Sleep(500 * time.Millisecond)
			synctest.Wait()
		}
		var without []int
		for i, e := range decodeRunnerEvents(t, &out) {
			expectKnown(t, "node", e.Node, 1)
			if !slices.Equal(e.Retransmits, stored) {
				without = append(without, i+1)
			}
		}
		expectKnown(t, "heartbeats without the stored retransmits", without, []int{3, 11, 17})
	})
}

func TestStopEndsWhatCommandsHaveStarted(t *testing.T) {
	k := &rank{work: make(chan func()), end: &streamEnd{}, recorded: true, queues: rdmaState{peers: []int{1}}}
	go func() {
		for f := range k.work {
			f()
		}
	}()
	r := &runner{abort: &transport.Abort{}, ranks: []*rank{k}, burn: &gpuBurn{stop: make(chan struct{})}}
	r.stop()
	expectKnown(t, "stream, load, graphs and queues have ended",
		[]bool{k.end == nil, isClosed(r.burn.stop), !k.recorded, k.queues.peers == nil}, []bool{true, true, true, true})
}
