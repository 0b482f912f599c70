//go:build linux && cgo

package runner

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/rdma/verbstest"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

var sequences = flag.Int("sequences", 0, "run the random sequences with the seeds below this, instead of one for each kind of cluster")

// A fakeCluster is a kind of fake machine that holds all nodes. Its GPUs and NICs do their work as late as they may.
type fakeCluster struct {
	name   string
	memory string
	cuda   []string // settings of the fake driver
	env    []string
	direct string // how its NICs register GPU memory
	nccl   bool
}

// clusterOf returns the cluster of a seed.
func clusterOf(seed int) fakeCluster {
	const dmabuf = "FAKECUDA_DMABUF=1"
	all := []fakeCluster{
		{name: "dma-buf", memory: "gpu", cuda: []string{dmabuf}, direct: "dma-buf"},
		{name: "peermem", memory: "gpu", cuda: []string{"FAKECUDA_PEERMEM=1", "FAKECUDA_CC=80"}, direct: "peer memory"},
		{name: "staged", memory: "gpu", cuda: []string{"FAKECUDA_P2P=none"}, direct: "off"},
		{name: "staged sends", memory: "gpu", cuda: []string{dmabuf}, env: []string{"NCCL_NET_GDR_READ=0"}, direct: "dma-buf"},
		{name: "host", memory: "host"},
		{name: "both engines", memory: "gpu", cuda: []string{dmabuf, "FAKENCCL_VERSION=22703"}, direct: "dma-buf", nccl: true},
	}
	return all[seed%len(all)]
}

const kindsOfCluster = 6

// enter runs the calling test again on the cluster's machine. It is true there.
func (c fakeCluster) enter(t *testing.T) bool {
	t.Helper()
	if gputest.Child() {
		return true
	}
	verbstest.Need(t)
	var ports []verbstest.Port
	for n := range 2 {
		ports = append(ports, verbstest.Port{Device: fmt.Sprintf("mlx5_%d", n), PCI: fmt.Sprintf("pci0000:15/0000:1%d:00.0", n),
			Rate: "400 Gb/sec (4X NDR)", LID: 5 + n, GIDs: []string{fmt.Sprintf("fe80::%d", n+1)}, More: map[string]string{"late": "1"}})
	}
	root := t.TempDir()
	verbstest.Write(t, root, ports)
	env := append([]string{"FAKECUDA_DEVICES=6", "FAKECUDA_LAZY=1", gputest.Libraries + verbstest.Library(t, "../../rdma")}, c.cuda...)
	if c.nccl {
		env = append(env, gputest.Libraries+nccltest.Library(t, "../nccl"))
	}
	return gputest.OnFakeBy(t, verbstest.Command(root, os.Args[0], fmt.Sprint("-sequences=", *sequences)), "../gpu", env...)
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// A sequence is one launch that measures random cases.
type sequence struct {
	fakeCluster
	random *rand.Rand
	req    *bench.Request
	pipes  *pipeLaunch
	bench  *bench.Bench
}

func startSequence(t *testing.T, seed int) *sequence {
	s := &sequence{fakeCluster: clusterOf(seed), random: rand.New(rand.NewPCG(uint64(seed), 0))}
	// The slots are small, so that a case of some hundred KiB uses each several times.
	s.req = testRequest(t, append(s.env, "NCCL_NET_GDR_LEVEL=SYS", "NCCL_BUFFSIZE=131072",
		fmt.Sprint("NCCL_IB_QPS_PER_CONNECTION=", pick(s.random, 1, 2)))...)
	s.req.Memory, s.req.Warmup, s.req.Checks = s.memory, 0, 1
	if s.nccl {
		s.req.Engines = settings.Engines()
	}
	spec := testSpec(s.req.Settings, pick(s.random, []int{2, 2}, []int{2, 2}, []int{3, 3}, []int{2, 2, 2}, []int{3, 2})...)
	s.pipes = pipesTo(t, spec, runInChild)
	s.bench = &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.bench.Open(t.Context(), s.pipes, s.req); err != nil {
		t.Fatal(err)
	}
	return s
}

// next changes the request at random, and returns one of its cases.
func (s *sequence) next() bench.Case {
	r, random := s.req, s.random
	for {
		op := pick(random, schedule.Ops()...)
		r.Ops, r.Algorithms = []schedule.Op{op}, []string{pick(random, append(schedule.Algorithms(op), record.AutoAlgorithm)...)}
		r.Scopes, r.InPlace = []string{pick(random, launch.Scopes()...)}, []bool{pick(random, false, true)}
		r.Sizes = []int64{64 + random.Int64N(1<<pick(random, 4, 12, 16, 19))}
		r.Dtype, r.Root, r.Unalign = pick(random, reduce.Float, reduce.Half, reduce.Int64), random.IntN(2), pick(random, 0, 0, 1)
		r.Mode, r.Aggregate, r.NoGraph = pick(random, record.Barrier, record.Pipelined), pick(random, 1, 1, 2), random.IntN(3) == 0
		if s.nccl {
			r.Register = []string{pick(random, launch.RegisterModes()...)}
		}
		if cases, _, err := r.Cases(s.bench.Nodes); err == nil && len(cases) > 0 && s.fits(op, r.Algorithms[0]) {
			return pick(random, cases...)
		}
	}
}

// fits reports whether an algorithm runs on all ranks. Some need equal nodes.
func (s *sequence) fits(op schedule.Op, algorithm string) bool {
	p := schedule.Params{Pieces: 1, Channels: 1}
	for i, n := range s.bench.Nodes {
		p.Ranks, p.Nodes = p.Ranks+n.Ranks, append(p.Nodes, slices.Repeat([]int{i}, n.Ranks)...)
	}
	_, err := schedule.New(op, algorithm, p)
	return err == nil || algorithm == record.AutoAlgorithm
}

// forEachSeed runs f in a subtest for each seed, on its cluster.
func forEachSeed(t *testing.T, f func(*testing.T, *sequence)) {
	seeds := max(*sequences, kindsOfCluster)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprintf("seed %d on %s", seed, clusterOf(seed).name), func(t *testing.T) {
			if clusterOf(seed).enter(t) {
				f(t, startSequence(t, seed))
			}
		})
	}
}

// Whatever cases came before it in a launch, a case has the right data. Then the launch ends in the middle of another.
// The fakes notice if either breaks a rule of CUDA, libibverbs or NCCL.
func TestRandomSequences(t *testing.T) {
	cases := 60
	if testing.Short() {
		cases = 15
	}
	forEachSeed(t, func(t *testing.T, s *sequence) {
		var methods []string
		for i := range cases {
			c := s.next()
			r, err := s.bench.Measure(t.Context(), c)
			defined := !r.InPlace || r.Op != "alltoall" && r.Op != "sendrecv" // in place, these are only timed
			if err != nil || r.Error != "" || defined && deref(r.Wrong) != int64(0) {
				t.Fatalf("case %d, %s in place %t: %v, wrong %v, error %q, notes %q", i, c, r.InPlace, err, deref(r.Wrong), r.Error,
					r.Notes)
			}
			if r.Verbs != nil && !r.OnNCCL() {
				methods = append(methods, r.Effective[record.GPURegistration])
			}
		}
		if !slices.Contains(methods, s.direct) {
			t.Errorf("no case went over queue pairs with GPUDirect %q: %q", s.direct, methods)
		}
		s.interrupt(t)
	})
}

// interrupt ends the runners' input during a long case.
func (s *sequence) interrupt(t *testing.T) {
	c := s.next()
	s.req.Iterations, s.req.Mode = maxIterations, record.Pipelined // so that work is queued
	after := time.Duration(100+s.random.IntN(100)) * time.Millisecond
	time.AfterFunc(after, func() {
		for _, w := range s.pipes.in {
			w.Close()
		}
	})
	if _, err := s.bench.Measure(t.Context(), c); err == nil {
		t.Errorf("%s was not interrupted", c)
	}
}

// After a driver error in the middle of a collective, the runner reports it and ends without breaking a rule.
func TestEndAfterDriverError(t *testing.T) {
	for _, call := range []string{"cuEventRecord:7", "cuStreamWaitEvent:9", "cuLaunchKernel:8", "cuLaunchKernel:14"} {
		t.Run(call, func(t *testing.T) {
			if !onFakeGPUs(t, "FAKECUDA_DEVICES=3", "FAKECUDA_LAZY=1", "FAKECUDA_FAIL="+call+":999") {
				return
			}
			req, spec := withScopes(gpuRequest(t), "intra"), testSpec(nil, 3)
			req.Ops, req.Algorithms, req.Sizes = []schedule.Op{schedule.AllReduce}, []string{"ring"}, []int64{60_000}
			req.NoGraph = true
			cases, _, err := req.Cases(spec.Nodes)
			s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
			if _, open := s.Open(t.Context(), newPipes(t, spec), req); open != nil || err != nil {
				t.Fatal(open, err)
			}
			if _, err := s.Measure(t.Context(), cases[0]); err == nil {
				t.Error("no error")
			}
		})
	}
}
