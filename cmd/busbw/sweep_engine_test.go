package main

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/measure/sweeptest"
)

func TestNodesDecideTheEngineOfASweep(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "native.yaml", "engine: native\n")
	type change = func(*simcluster.Cluster)
	healthy := func(*simcluster.Cluster) {}
	noGPUs := func(c *simcluster.Cluster) { c.GPUs = nil }
	noNCCL := func(nodes ...int) change { return func(c *simcluster.Cluster) { c.GPUs.NoNCCL = nodes } }
	open := func(edit func(*launch.OpenReply)) change {
		return func(c *simcluster.Cluster) {
			c.EditReply = func(_ simcluster.Command, _ int, reply any) any {
				if r, ok := reply.(launch.OpenReply); ok {
					edit(&r)
					return r
				}
				return reply
			}
		}
	}
	oneGPU := open(func(r *launch.OpenReply) { r.GPUs.Own = []string{"GPU 0", "GPU 0"} })
	oneMachine := open(func(r *launch.OpenReply) { r.Kernel, r.GPUs.IDs = "same", []string{"a", "b"} })
	const algo, proto = "--env NCCL_ALGO=Tree", "--env NCCL_PROTO=LL"
	for _, c := range []struct {
		flags        string
		nodes        change
		status       int
		engine, says string
	}{
		{algo, healthy, exitOK, "nccl", "engine: NCCL"},
		{proto, healthy, exitOK, "nccl", "engine: NCCL"},
		{"--register local", healthy, exitOK, "nccl", "engine: NCCL"},
		{algo, noGPUs, exitOK, "native", "libcuda.so.1"},
		{algo, noNCCL(0, 1, 2), exitOK, "native", "libnccl.so.2"},
		{algo, oneGPU, exitOK, "native", "share a GPU"},
		{algo, oneMachine, exitOK, "native", "share a GPU"},
		{algo + " --memory host", healthy, exitOK, "native", "--memory host"},
		{"--env NCCL_IB_SL=1 --algo ring", healthy, exitOK, "native", "--algo"},
		{algo + " --matrix native.yaml", healthy, exitOK, "native", ""},
		{algo + " --engine native", noNCCL(1), exitOK, "native", ""},
		{algo, noNCCL(1, 2), exitFail, "", "2 of 3 nodes cannot run NCCL: gpu001, gpu002"},
		{proto, noGPUs, exitUsage, "", "needs NCCL"},
	} {
		nodes := &simcluster.Cluster{Nodes: 3, Ranks: 2, GPUs: &simcluster.GPUs{}}
		c.nodes(nodes)
		f, dir := &sweepFlags{caseFlags: newCaseFlags()}, t.TempDir()
		fl := f.newCommand().Flags()
		if err := cmp.Or(fl.Parse(strings.Fields(c.flags+" -b 64M -n 2 -w 1 --aa 0 --launches 2 --output "+dir)), f.plan(fl)); err != nil {
			t.Fatal(c.flags, err)
		}
		said, end := onClock(t, func(ctx context.Context, out io.Writer) error {
			setup := simulatedSetup(nodes)
			setup.Errs = out
			_, end := measure.Sweep(ctx, setup, f.SweepOptions)
			return end
		})
		if end != nil {
			said += end.Error()
		}
		if status := exitCode(end); status != c.status || !strings.Contains(said, c.says) {
			t.Errorf("%s: exit status %d, expected %d and %q in\n%s", c.flags, status, c.status, c.says, said)
		}
		if end == nil {
			checkStoredEngine(t, c.flags, dir, c.engine)
		}
	}
}

// checkStoredEngine checks that a sweep from 64 MiB on has measured the default sizes of an engine, and would resume with both.
func checkStoredEngine(t *testing.T, name, dir, engine string) {
	t.Helper()
	f := &sweepFlags{caseFlags: newCaseFlags()}
	fl := f.newCommand().Flags()
	s, err := sweeptest.Read(dir)
	if err := cmp.Or(err, fl.Set("resume", dir), f.loadResumed(fl), f.plan(fl)); err != nil {
		t.Fatal(name, err)
	}
	sizes := []int64{64 << 20}
	if engine == "nccl" {
		sizes = append(sizes, 128<<20, 256<<20, 512<<20, 1<<30)
	}
	req, results := f.Requests[0], s.Trials()[0].Results
	if results[0].Engine != engine || len(results) != 2*len(sizes) || req.Engines[0] != engine || !slices.Equal(req.Sizes, sizes) {
		t.Errorf("%s: %d results on %s, resumed as %v on %v; expected %s", name, len(results), results[0].Engine, req.Sizes, req.Engines, engine)
	}
}
