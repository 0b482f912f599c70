//go:build linux && cgo

package runner

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"busbw/collectives/schedule"
	"busbw/collectives/transport"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/worker/nccl/tuner"
)

// knownBarriers records the first rank of each barrier, and gives fixed answers.
type knownBarriers struct {
	barriers
	firsts []int
	start  time.Duration
}

func (b *knownBarriers) BarrierFrom(first int) error {
	b.firsts = append(b.firsts, first)
	return nil
}

func (b *knownBarriers) StartTogether(first int) (start, late time.Duration, err error) {
	return b.start, 0, b.BarrierFrom(first)
}

func (*knownBarriers) ClockOffset(func() float64) (float64, bool, error) { return 2.5, true, nil }

// A child on NCCL gets the barriers, the start time and the clock of its rank in the runner.
func TestBarriersReachAChild(t *testing.T) {
	child := &sharedBarrier{barrierPage: &barrierPage{}, abort: &transport.Abort{}}
	others, served := &knownBarriers{start: machineClock() - time.Second}, make(chan error)
	go func() { served <- child.serve(others) }()
	start, late, err := child.StartTogether(3)
	must(t, errors.Join(err, child.Barrier(), child.BarrierFrom(5)))
	offset, hasOffset, err := child.ClockOffset(nil)
	must(t, errors.Join(err, child.ask(callEnd, -1)))
	must(t, <-served)
	isLate := late >= time.Second-startLead && late <= machineClock()-start
	expectValues(t, "[3 -1 5] 20µs true 2.5 true", others.firsts, start-others.start, isLate, offset, hasOffset)
}

// A fault names its ranks. A closed connection is only the consequence of another's fault.
func TestKnownFaults(t *testing.T) {
	for want, err := range map[string]error{
		"7 2 3 true":    &transport.LinkError{Rank: 2, Peer: 3, Err: transport.ErrPeerClosed},
		"7 2 3 false":   &transport.LinkError{Rank: 2, Peer: 3, Err: os.ErrInvalid},
		"7 4 -1 false":  &transport.RankError{Rank: 4, Err: os.ErrInvalid},
		"7 -1 -1 false": os.ErrInvalid,
	} {
		f := (&runner{spec: launch.Spec{Node: 7}}).fault(err)
		expectValues(t, want, f.Node, f.Rank, f.Peer, f.Consequence)
	}
	spec := testSpec(nil, 1)
	for _, spec.Node = range []int{-1, 1} {
		if (&runner{spec: spec}).start() == nil {
			t.Errorf("node %d of one has started", spec.Node)
		}
	}
}

// The line rate of a node is the sum of the interfaces that its ranks use, if all are known.
func TestLineRateOfInterfaces(t *testing.T) {
	r, addr := new(openLaunch).open(t, testRequest(t), 2, 1).runners[0], netip.MustParseAddr("127.0.0.1")
	r.root = fstest.MapFS{"sys/class/net/a/speed": {Data: []byte("400000")}, "sys/class/net/b/speed": {Data: []byte("200000")}}
	rate := func(names ...string) any {
		var rails []cluster.DataAddr
		for _, name := range names {
			rails = append(rails, cluster.DataAddr{Addr: addr, Iface: name})
		}
		var reply launch.OpenReply
		r.spec.Nodes[0].Rails = rails
		must(t, r.openInterfaces(&reply, addr))
		if reply.LineGBps == nil {
			return nil
		}
		return *reply.LineGBps
	}
	expectValues(t, "75 <nil> <nil>", rate("a", "b", "x"), rate("a", "x"), rate("x", "a"))
}

func TestTunerGetsTheRulesOfTheJob(t *testing.T) {
	program, err := os.Executable()
	must(t, err)
	if _, isInstalled := tuner.Installed(); !isInstalled {
		plugin := filepath.Join(filepath.Dir(program), tuner.Library)
		must(t, os.WriteFile(plugin, nil, 0o600))
		defer os.Remove(plugin)
	}
	t.Setenv("NCCL_TUNER_PLUGIN", "")
	t.Setenv("NCCL_TUNER_CONFIG_FILE", "")
	r := &runner{spec: launch.Spec{Tuner: "allreduce,1,2,tree,ll,0,2,16"}}
	must(t, r.useTuner())
	defer r.nccl.tuner.Close()
	rules, err := os.ReadFile(os.Getenv("NCCL_TUNER_CONFIG_FILE"))
	must(t, err)
	expectValues(t, r.spec.Tuner, string(rules))
}

func TestGraphsAreReported(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=2") {
		return
	}
	l := new(openLaunch).open(t, gpuRequest(t), 2)
	isReplayed := func(noGraph bool) bool {
		l.req.NoGraph = noGraph
		l.prepare(t, schedule.AllReduce, "direct", 1024)
		return command[launch.PathsReply](t, l, launch.KindPaths, nil)[0].Graph
	}
	expectValues(t, "false true", isReplayed(true), isReplayed(false))
}
