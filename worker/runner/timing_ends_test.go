//go:build linux && cgo

package runner

import (
	"errors"
	"io"
	"math"
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
)

// modelledClock is that of the calling thread in the fake driver (costs.c).
func modelledClock() time.Duration {
	return time.Duration(gputest.Counter("libcuda.so.1", "fake_host_ns"))
}

// likeNCCLTests returns the request of --as. Its ranks are threads, which share the fakes with the test.
func likeNCCLTests(t *testing.T) *bench.Request {
	req := withScopes(ncclRequest(t, record.NCCLEngine), record.GlobalScope)
	req.Mode, req.Average, req.Iterations, req.Warmup, req.Checks = record.Pipelined, record.AverageMean, 20, 1, 1
	req.EmptyRows, req.Rotate, req.Layout = true, true, record.Threads
	return req
}

// measureOnModelledClock measures all cases of a request on one node.
func measureOnModelledClock(t *testing.T, req *bench.Request, ranks int) (all []record.Result) {
	t.Helper()
	spec := testSpec(req.Settings, ranks)
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	pipes := pipesTo(t, spec, func(in io.Reader, out io.Writer) error { return serve("test", modelledClock, in, out) })
	b := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := b.Open(t.Context(), pipes, req); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		r, err := b.Measure(t.Context(), c)
		if err != nil || r.Error != "" || r.HasWrongData() || r.Check() != nil {
			t.Fatalf("%s: %v %s, wrong %v, %v", c, err, r.Error, deref(r.Wrong), r.Check())
		}
		all = append(all, r)
	}
	return all
}

// ncclTestsRow returns the size and the seconds that nccl-tests 2.19 prints with the costs of the fake driver. It counts
// the elements of a call in each program's GetCollByteCount. BenchTime reads the host's clock after a barrier, makes the
// calls, and reads it again when the stream is idle.
func ncclTestsRow(op string, asked int64, ranks, iterations int) (bytes int64, seconds float64) {
	const launch, start, latency, seen, bytesPerSecond = 4e-6, 4e-6, 6e-6, 2e-6, 370e9
	perCall := asked / 4 * 4
	bytes = perCall
	switch op {
	case "all_gather", "reduce_scatter", "alltoall", "gather", "scatter":
		perCall = asked / int64(ranks) / 16 * 16
		bytes = perCall * int64(ranks)
	}
	if bytes == 0 && (op == "gather" || op == "scatter") { // their RunColl returns at once
		return 0, 0
	}
	n := float64(iterations)
	return bytes, (launch + start + n*(latency+float64(perCall)/bytesPerSecond) + seen) / n
}

// The goal of --as: every row of every program has the size of nccl-tests, and its time within 6 %.
// The one comparison with the real nccl-tests 2.19.6 (docs/evidence/speed.md) used the costs of ncclTestsRow, stretched 4000 times.
// nccl-tests ran with -t 8 -c 0, without MPI or its own kernels, over a replacement of the CUDA runtime. -G was not compared.
func TestTimesOfNCCLTests(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=8") {
		return
	}
	for _, ranks := range skiptest.First(1, []int{2, 3, 8}) {
		req := likeNCCLTests(t)
		req.Sizes = skiptest.First(2, []int64{8, 100, 16, 64, 128, 4096, 1 << 20})
		all := measureOnModelledClock(t, req, ranks)
		if want := 9 * len(req.Sizes) * 2; len(all) != want {
			t.Errorf("%d ranks: %d results, want %d", ranks, len(all), want)
		}
		for _, r := range all {
			bytes, seconds := ncclTestsRow(r.Op, r.RequestedBytes(), ranks, 20)
			if r.Bytes != bytes || len(r.Seconds) != 1 || r.Batch != 20 || !r.EndsOnly || math.Abs(r.Seconds[0]-seconds) > 0.06*seconds {
				t.Errorf("%s of %d B %s, %d ranks: %d B in %g s, a batch of %d; want %d B in %g s",
					r.Op, r.RequestedBytes(), r.Placement(), ranks, r.Bytes, r.Seconds, r.Batch, bytes, seconds)
			}
		}
	}
}

// Any number of iterations is one sample, and the stamps that bound the queue cost next to nothing.
func TestOneSampleOfAnyBatch(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	for _, c := range []struct{ iterations, aggregate, batch int }{
		{1, 1, 1}, {5, 4, 5}, {maxQueued + stampInterval + 1, 1, maxQueued + stampInterval + 1},
		{0, 1, 62}, // a collective alone takes 16 µs
	} {
		req := likeNCCLTests(t)
		req.Ops, req.Sizes, req.InPlace = []schedule.Op{schedule.AllReduce}, []int64{8}, []bool{false}
		req.Iterations, req.Aggregate, req.Time, req.CPUTime = c.iterations, c.aggregate, time.Millisecond, true
		r := measureOnModelledClock(t, req, 1)[0]
		_, want := ncclTestsRow(r.Op, 8, 1, c.batch*c.aggregate)
		if len(r.Seconds) != 1 || r.Batch != c.batch || math.Abs(r.Seconds[0]/want-1) > 0.001 || !near(r.RankP50[0], r.Seconds[0]) {
			t.Errorf("%+v: %g s of a batch of %d, ranks %g s; want %g s", c, r.Seconds, r.Batch, r.RankP50, want)
		}
		if math.Abs(*r.CPUSeconds/4e-6-1) > 0.001 {
			t.Errorf("%+v: %g s to queue a collective, want 4 µs", c, *r.CPUSeconds)
		}
	}
}

// -I, -J, -G, -z 3 and a median need the time of each sample.
func TestWhenEachIterationIsTimed(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	for name, change := range map[string]func(*bench.Request){
		"-I":     func(r *bench.Request) { r.TimesEach = true },
		"-G":     func(r *bench.Request) { r.GraphLaunches = 20 },
		"-z 3":   func(r *bench.Request) { r.Mode = record.Barrier },
		"median": func(r *bench.Request) { r.Average = "" },
		"native": func(r *bench.Request) { r.Engines = []string{record.NativeEngine} },
	} {
		req := likeNCCLTests(t)
		change(req)
		if r := oneCase(t, req, []int{1})(); r.EndsOnly || (r.Batch != 0) != (name == "-G") || len(r.Seconds) != 20 {
			t.Errorf("%s: ends only %t, %d samples, a batch of %d", name, r.EndsOnly, len(r.Seconds), r.Batch)
		}
	}
}

// A rank whose GPU hangs stops at the bound of its queue, where it notices the end of the run.
func TestQueueIsBoundedWhenOnlyEndsAreTimed(t *testing.T) {
	if !onFakeNCCL(t, "FAKENCCL_STALL=0") {
		return
	}
	r := secondNode(t, 1, true)
	replyTo[launch.CaseReply](t, r, launch.KindCase, loneNCCLBody(t, r))
	k, ended := r.ranks[0], make(chan error)
	k.hostClock = machineClock
	must(t, r.onActiveRanks(func(k *rank) error { return k.gpuCtx.ReserveStamps(maxQueued + 1) })) // as the warm-up does
	before := k.arrived.Load()
	go func() {
		_, err := r.runBatch(launch.BatchBody{Mode: record.Pipelined, Iterations: 10 * maxQueued, Aggregate: 1, EndsOnly: true})
		ended <- err
	}()
	for k.arrived.Load() < before+maxQueued {
		time.Sleep(time.Millisecond)
	}
	r.abort.Set(errLaunchEnded)
	err := <-ended
	r.abortNCCL()
	if queued := k.arrived.Load() - before; !errors.Is(err, errLaunchEnded) || queued != maxQueued {
		t.Errorf("%v after %d collectives, want the end of the launch after %d", err, queued, maxQueued)
	}
}
