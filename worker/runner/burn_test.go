//go:build linux && cgo

package runner

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/worker/gpu"
	"busbw/worker/gpu/gputest"
)

// Collectives are correct beside the load. The GPU that miscalculates and the one that is slow show in the reply.
func TestGPUBurn(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=3", "FAKECUDA_CORRUPT=1:250:77", "FAKECUDA_THROTTLED=2") {
		return
	}
	req := withScopes(gpuRequest(t), "intra")
	req.Ops, req.Algorithms, req.Sizes, req.Checks = []schedule.Op{schedule.AllReduce}, []string{"ring"}, []int64{50_000}, 1
	s, _, err := openBench(t, testSpec(nil, 3), req)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.BurnGPUs(t.Context()); err != nil {
		t.Fatal(err)
	}
	cases, _, err := req.Cases(s.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.Measure(t.Context(), cases[0])
	if err != nil || r.Error != "" || r.Wrong == nil || *r.Wrong != 0 || r.Memory != "cuda" {
		t.Errorf("%v: %+v", err, r)
	}
	replies, err := s.BurnGPUs(t.Context())
	if err != nil || len(replies[0].Loads) != 3 {
		t.Fatalf("%+v, %v", replies, err)
	}
	l := replies[0].Loads
	if l[0].Wrong != 0 || l[1].Wrong != 1 || l[2].Wrong != 0 || !strings.HasPrefix(l[1].Device, "GPU 1 ") ||
		l[0].GFLOPS != l[1].GFLOPS || !(math.Abs(l[2].GFLOPS/l[0].GFLOPS-0.8) < 0.01) {
		t.Errorf("%+v", l)
	}
}

// A driver error under load ends the launch and names the GPU.
func TestGPUBurnFails(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=1", "FAKECUDA_FAIL=cuLaunchKernel:50:719") {
		return
	}
	s, _, err := openBench(t, testSpec(nil, 1), testRequest(t))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.BurnGPUs(t.Context()); err == nil || !strings.Contains(err.Error(), "GPU 0") {
		t.Errorf("error %v", err)
	}
}

func TestEachBurnerAnswersACheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &runner{burn: &gpuBurn{stop: make(chan struct{})}}
		ended := &burner{results: make(chan gpu.BurnResult), err: io.EOF}
		close(ended.results)
		alive := &burner{Info: gpu.Info{Ordinal: 1, Name: "H100", SMs: 132},
			checks: make(chan struct{}, 1), results: make(chan gpu.BurnResult)}
		r.burn.burners = []*burner{ended, alive}
		r.burn.running.Go(func() {
			<-alive.checks
			alive.results <- gpu.BurnResult{GFLOPS: 51_000, Threads: 2048, Wrong: 3}
			<-r.burn.stop
			time.Sleep(time.Second)
		})
		reply, err := r.startGPUBurn()
		expectKnown(t, "error of the ended thread", errors.Is(err, io.EOF), true)
		expectKnown(t, "load", reply.Loads[1],
			launch.GPULoad{Device: alive.String(), Kind: "H100, 132 multiprocessors", GFLOPS: 51_000, Threads: 2048, Wrong: 3})
		began := time.Now()
		r.stopGPUBurn()
		expectKnown(t, "wait for the thread", time.Since(began), time.Second)
	})
}

// liveOnGPUs returns the number of contexts, streams, events, modules, graphs and buffers that the fake driver holds.
func liveOnGPUs() int { return gputest.Counter("libcuda.so.1", "fake_live") }

func TestStoppedBurnerReleasesItsGPU(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	stop := make(chan struct{})
	close(stop)
	must(t, new(burner).run(stop))
	expectKnown(t, "objects of the driver", liveOnGPUs(), 0)
}

func TestFailedBurnerAbortsTheLaunch(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=1", "FAKECUDA_FAIL=cuDevicePrimaryCtxRetain:1:2") {
		return
	}
	synctest.Test(t, func(t *testing.T) {
		r := unopenedNode(t, 1, 0)
		r.out = json.NewEncoder(io.Discard)
		_, err := r.startGPUBurn()
		expectValues(t, "true true", errors.Is(err, gpu.OutOfMemory), errors.Is(r.abort.Err(), gpu.OutOfMemory))
	})
}
