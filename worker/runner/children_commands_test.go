package runner

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"busbw/collectives/host"
	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/worker/gpu"
)

// A childScript is the input of a fake child, which gives the same reply to each command.
type childScript struct {
	replies chan json.RawMessage
	reply   any
	kinds   []string
	body    json.RawMessage // of the last command
	closed  bool
}

func (s *childScript) Write(line []byte) (int, error) {
	var c launch.Command
	var reply json.RawMessage
	err := json.Unmarshal(line, &c)
	if s.reply != nil && err == nil {
		reply, err = json.Marshal(s.reply)
	}
	s.kinds, s.body = append(s.kinds, c.Kind), c.Body
	s.replies <- reply
	return len(line), err
}

func (s *childScript) Close() error {
	s.closed = true
	return nil
}

// scriptedChildren returns node 1 in a case on NCCL, with a child and a GPU for each reply. It needs a synctest bubble.
func scriptedChildren(t *testing.T, replies ...any) (r *runner, scripts []*childScript) {
	r = emptyNode(t, 1, 2, len(replies))
	cs := &children{onlyNCCL: true}
	for i, k := range r.ranks {
		s := &childScript{replies: make(chan json.RawMessage, 1), reply: replies[i]}
		barrier := &sharedBarrier{barrierPage: &barrierPage{call: callEnd}, abort: r.abort}
		barrier.asked.Store(100) // every command ends at once
		cs.all = append(cs.all, &child{rank: k, stdin: s, replies: s.replies, barrier: barrier})
		scripts, r.gpus.own = append(scripts, s), append(r.gpus.own, gpu.Info{Ordinal: i})
	}
	r.children.Store(cs)
	r.onNCCL.Store(true)
	r.active, r.burn = &activeCase{nccl: true}, &gpuBurn{}
	hang := time.AfterFunc(time.Minute, func() { r.abort.Set(os.ErrDeadlineExceeded) })
	t.Cleanup(func() { hang.Stop() })
	return r, scripts
}

func gpusByOrdinal(ordinals ...int) (all []gpu.Info) {
	for _, i := range ordinals {
		all = append(all, gpu.Info{Ordinal: i, PCI: fmt.Sprintf("0000:%d8:00.0", i+1)}) // as the fake driver's
	}
	return all
}

func dispatchedReply(t *testing.T, r *runner, kind string, body any) any {
	t.Helper()
	text, err := json.Marshal(body)
	must(t, err)
	reply, err := r.dispatch(t.Context(), launch.Command{Kind: kind, Body: text})
	must(t, err)
	return reply
}

func TestCommandsThatGoToChildren(t *testing.T) {
	const load, limits, burn = launch.KindNCCL, launch.KindLimits, launch.KindGPUBurn
	const check, batch, ports = launch.KindCheck, launch.KindBatch, launch.KindPorts
	for _, c := range []struct {
		rule             string
		onlyNCCL, onNCCL bool
		want             []string
	}{
		{"a native case", false, false, []string{load}},
		{"a case on NCCL", false, true, []string{load, check, batch, ports}},
		{"the runner has no contexts", true, false, []string{load, limits, burn}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, scripts := scriptedChildren(t, launch.PortsReply{Effective: map[string]string{"a": "b"}})
			r.children.Load().onlyNCCL = c.onlyNCCL
			r.onNCCL.Store(c.onNCCL)
			body, _ := json.Marshal(launch.LimitsBody{Measure: true, GPU: true})
			for _, kind := range []string{load, limits, burn, launch.KindMark, check, batch, ports} {
				_, _ = r.dispatch(t.Context(), launch.Command{Kind: kind, Body: body}) // the runner itself refuses some
			}
			expectWhole(t, c.rule, scripts[0].kinds, c.want)
		})
	}
}

func TestChildrenLoadNCCLAsOneNode(t *testing.T) {
	type reply = launch.NCCLReply
	for _, c := range []struct {
		rule    string
		replies []any
		want    reply
	}{
		{"each group has the ID of its first rank", []any{
			reply{Version: "2.27.3", IDs: [][]byte{{1}, nil, nil}}, reply{NoFP8: "old", IDs: [][]byte{nil, nil, {2}}},
			reply{IDs: make([][]byte, 3)},
		}, reply{Version: "2.27.3", NoFP8: "old", IDs: [][]byte{{1}, nil, {2}}}},
		{"the first lacks it", []any{reply{None: "a", Absent: true}, reply{IDs: [][]byte{{1}}}}, reply{None: "a", Absent: true}},
		{"it is installed if only a later one fails", []any{reply{Version: "2.27.3"}, reply{None: "b", Absent: true}}, reply{None: "b"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, _ := scriptedChildren(t, c.replies...)
			expectWhole(t, c.rule, dispatchedReply(t, r, launch.KindNCCL, nil), c.want)
		})
	}
}

func TestSlowestChildSetsTheMemoryLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rate := func(gbps float64) launch.LimitsReply {
			return launch.LimitsReply{MemoryGBps: &gbps, MemoryHow: fmt.Sprint(gbps)}
		}
		r, scripts := scriptedChildren(t, rate(3000), rate(1), rate(2500), rate(2800))
		r.gpus.own, r.peer = gpusByOrdinal(0, 0, 1, 2), &launch.PeerLink{GBps: 450}
		body, want, unknown := launch.LimitsBody{Measure: true, GPU: true}, rate(2500), launch.LimitsReply{Peer: r.peer}
		want.Peer = r.peer
		expectWhole(t, "one child per GPU measures", dispatchedReply(t, r, launch.KindLimits, body), want)
		expectWhole(t, "not asked to measure", dispatchedReply(t, r, launch.KindLimits, launch.LimitsBody{GPU: true}), unknown)
		_, err := r.measureLimitsInChildren(launch.LimitsBody{Measure: true})
		expectWhole(t, "host memory is left to the runner, which refuses 0 threads", err != nil, true)
		scripts[3].reply = launch.LimitsReply{}
		expectWhole(t, "one GPU was not measured", dispatchedReply(t, r, launch.KindLimits, body), unknown)
	})
}

func TestLoadsOfChildrenAreJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type reply = launch.GPUBurnReply
		a, b := launch.GPULoad{Device: "a", GFLOPS: 50}, launch.GPULoad{Device: "b", Wrong: 3}
		r, _ := scriptedChildren(t, reply{Loads: []launch.GPULoad{a}}, reply{None: "twin"}, reply{None: "lost"},
			reply{Loads: []launch.GPULoad{b}})
		r.gpus.own = gpusByOrdinal(0, 0, 1, 2)
		expectWhole(t, "one child per GPU", dispatchedReply(t, r, launch.KindGPUBurn, nil),
			reply{Loads: []launch.GPULoad{a, b}, None: "lost"})
	})
}

func TestOneProcessLoadsEachGPU(t *testing.T) {
	for _, c := range []struct {
		rule     string
		isChild  bool
		children *children
		want     string // for a rank's GPU, and a spare one
	}{
		{"threads", false, nil, "false false"},
		{"both engines", false, &children{}, "false false"},
		{"only NCCL", false, &children{onlyNCCL: true}, "true false"},
		{"a child", true, nil, "false true"},
	} {
		r := &runner{isChild: c.isChild, gpus: gpuState{own: gpusByOrdinal(2)}}
		r.children.Store(c.children)
		expectPrinted(t, c.rule, c.want, r.othersBurn(gpu.Info{Ordinal: 2}), r.othersBurn(gpu.Info{Ordinal: 3}))
	}
}

func TestOtherEngineFreesItsBuffers(t *testing.T) {
	for _, c := range []struct {
		rule              string
		from, to, threads bool
		want              string // buffers that the runner releases, and the child's commands
	}{
		{"to NCCL", false, true, false, "1 []"}, {"from NCCL", true, false, false, "0 [free]"},
		{"still NCCL", true, true, false, "0 []"}, {"still native", false, false, false, "0 []"},
		{"threads share their buffers", false, true, true, "0 []"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, scripts := scriptedChildren(t, nil)
			if c.threads {
				r.children.Store(nil)
			}
			released := 0
			r.ranks[0].registered = []func() error{func() error { released++; return nil }}
			r.onNCCL.Store(c.from)
			must(t, r.switchEngine(c.to))
			expectPrinted(t, c.rule, c.want, released, scripts[0].kinds)
			expectWhole(t, c.rule, r.onNCCL.Load(), c.to)
		})
	}
}

func TestCasesArePreparedInChildren(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, scripts := scriptedChildren(t, launch.CaseReply{Link: "nccl"}, launch.CaseReply{Refused: "full"}, launch.CaseReply{})
		r.addrs, r.machines = []string{"a", "b"}, []string{"m", "n"}
		cs := r.children.Load()
		for _, c := range []struct {
			rule string
			id   byte
			mesh *mesh
			join bool
			want string // addresses and machines that a child gets, and the communicators so far
		}{
			{"the first case has the addresses", 1, nil, false, "[a b] [m n] 1"},
			{"the same communicator", 1, &mesh{}, false, "[] [] 1"},
			{"another one, with new queue pairs", 2, &mesh{needsJoin: true}, true, "[] [] 2"},
		} {
			r.mesh, cs.hasTimed = c.mesh, true
			b := launch.CaseBody{NCCL: [][]byte{{c.id}}}
			got, err := r.prepareInChildren(cs, b)
			var sent launch.CaseBody
			must(t, errors.Join(err, json.Unmarshal(scripts[2].body, &sent)))
			expectWhole(t, c.rule, got, launch.CaseReply{Digest: digest(b), Link: "nccl", Refused: "full", Join: c.join})
			expectPrinted(t, c.rule, c.want+" false", sent.Addrs, sent.Machines, r.nccl.log.joins, cs.hasTimed)
		}
		for _, s := range scripts {
			expectWhole(t, "all leave before the next join", s.kinds, []string{launch.KindCase, launch.KindCase, kindLeave, launch.KindCase})
		}
	})
}

func TestWrongElementsOfChildrenAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type reply = launch.CheckReply
		r, _ := scriptedChildren(t, reply{}, reply{Wrong: 3, First: "rank 3"}, reply{Wrong: 40, First: "rank 4"}, reply{})
		expectWhole(t, "the sum and the first", dispatchedReply(t, r, launch.KindCheck, nil), reply{Wrong: 43, First: "rank 3"})
		for _, c := range r.children.Load().all {
			expectPrinted(t, "each child's barriers are served", "1", c.barrier.answered.Load())
		}
		r.active = nil
		_, err := r.validateInChildren(launch.CheckBody{})
		expectWhole(t, "refused without a case", err != nil, true)
	})
}

func TestTimesOfChildrenAreCombined(t *testing.T) {
	type times = []float64
	one := func(seconds times, cpu, p50, least float64, group int, start float64) launch.BatchReply {
		return launch.BatchReply{Seconds: seconds, Ranks: 1, CPUSeconds: cpu, RankP50: times{p50}, RankMin: times{least},
			Starts: []launch.GroupStarts{{Group: group, First: times{start}, Last: times{start}}}}
	}
	idle := launch.BatchReply{Seconds: times{0, 0}, RankP50: times{0}, RankMin: times{0}}
	for average, seconds := range map[string]times{"": {9, 8}, record.AverageMin: {2, 1}, record.AverageMean: {5, 5}} {
		synctest.Test(t, func(t *testing.T) {
			r, _ := scriptedChildren(t, idle,
				one(times{2, 8}, 1, 5, 2, 0, 30), one(times{9, 6}, 3, 7.5, 6, 1, 20), one(times{4, 1}, 2, 2.5, 1, 0, 10))
			want := launch.BatchReply{Seconds: seconds, Ranks: 3, CPUSeconds: 3, RankP50: times{0, 5, 7.5, 2.5}, RankMin: times{0, 2, 6, 1},
				Starts: []launch.GroupStarts{{First: times{10}, Last: times{30}}, {Group: 1, First: times{20}, Last: times{20}}}}
			write := memoryNCCLLog(t, &r.nccl.log)
			for range 2 {
				write("line\n")
				expectWhole(t, "average "+average, dispatchedReply(t, r, launch.KindBatch, launch.BatchBody{Average: average}), want)
				expectPrinted(t, "the case's log begins at its first batch", "5", r.nccl.log.began)
			}
		})
	}
}

func TestRetransmitsOfChildrenAddUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type reply = launch.PortsReply
		tcp := func(n uint64) []launch.CounterChange {
			return []launch.CounterChange{{Device: "TCP", Name: record.CounterTCPRetransmits, Add: n}}
		}
		r, _ := scriptedChildren(t, reply{Effective: map[string]string{"nccl version": "2.27.3"}},
			reply{Moved: tcp(3)}, reply{Moved: tcp(40)})
		memoryNCCLLog(t, &r.nccl.log)(ncclInfoPrefix + "Using network IB\n")
		want := reply{Moved: tcp(43), Effective: map[string]string{"nccl version": "2.27.3", "nccl network": "IB"}}
		expectWhole(t, "only the children's", dispatchedReply(t, r, launch.KindPorts, nil), want)
		r.net = netCounters{names: []string{"eth0"}, before: map[string]rdma.Counters{"eth0": {"rx_errors": 1}},
			read:        func(string) (rdma.Counters, error) { return rdma.Counters{"rx_errors": 8}, nil },
			retransmits: func() uint64 { return 500 }}
		want.Moved = append([]launch.CounterChange{{Device: "eth0", Name: "rx_errors", Add: 7}}, tcp(543)...)
		expectWhole(t, "with the runner's counters", dispatchedReply(t, r, launch.KindPorts, nil), want)
	})
}

// lostPeerBarrier returns a barrier that fails with io.EOF.
func lostPeerBarrier() *sharedBarrier {
	b := &sharedBarrier{barrierPage: &barrierPage{}, abort: &transport.Abort{}}
	b.abort.Set(io.EOF)
	return b
}

func TestFailedBarrierOfAChildEndsTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := scriptedChildren(t, nil, nil)
		r.children.Load().all[1].barrier.call, r.ranks[1].parent = callBarrier, lostPeerBarrier()
		_, err := r.runBatchInChildren(launch.BatchBody{})
		expectPrinted(t, "the batch and the run", "EOF EOF", err, r.abort.Err())
	})
}

func TestRunnerMakesWayForItsChildren(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := scriptedChildren(t, nil)
		r.machines[0], r.spec.Nodes[1].Ranks = "another", 0 // so any machine has enough CPUs
		must(t, r.onRanks(r.ranks, func(*rank) error { host.Pin(r.cpus, 0); return nil }))
		dispatchedReply(t, r, launch.KindCheck, nil)
		expectPrinted(t, "it polls only briefly", "10ms", r.children.Load().all[0].barrier.spin)
		must(t, r.onRanks(r.ranks, func(*rank) error {
			expectWhole(t, "its thread is no longer pinned", host.PinnedCPU() < 0, r.cpus.Count() > 1)
			return nil
		}))
	})
}
