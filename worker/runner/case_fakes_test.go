//go:build linux && cgo

package runner

import (
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// loneNCCLBody returns a case on NCCL for the first rank of secondNode.
func loneNCCLBody(t *testing.T, r *runner) launch.CaseBody {
	b := groupsBody(r, []int{2})
	b.NCCL = replyTo[launch.NCCLReply](t, r, launch.KindNCCL, launch.NCCLBody{Groups: b.Groups}).IDs
	return b
}

func TestWhichCasesUseGraphs(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r := secondNode(t, 1, true)
	for name, c := range map[string]struct {
		floats              int64
		captured            int
		noGraph, nullStream bool
		want                int
	}{
		"up to 4 MiB":           {floats: 1 << 20, want: 16},
		"larger":                {floats: 1<<20 + 1},
		"larger with -G":        {floats: 1<<20 + 1, captured: 1, want: 16},
		"switched off":          {floats: 1, noGraph: true},
		"on the default stream": {floats: 1, nullStream: true},
	} {
		b := groupsBody(r, []int{2})
		b.Count, b.Captured, b.Graph, b.NullStream, b.InPlace = c.floats, c.captured, !c.noGraph, c.nullStream, true
		replyTo[launch.CaseReply](t, r, launch.KindCase, b)
		expectKnown(t, name, r.active.graphSets, c.want)
		expectKnown(t, name+": default stream", r.ranks[0].gpuCtx.Stream() == nil, c.nullStream)
	}
}

func TestReplyToACaseOnNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_NAME=H100", "FAKECUDA_MEM=16") {
		return
	}
	r := secondNode(t, 2, true)
	b, k := loneNCCLBody(t, r), r.ranks[0]
	for register, want := range map[string][]any{"": {fromNCCL, 0}, launch.RegisterLocal: {fromNCCLRegister, 2}} {
		b.Register = register
		expectKnown(t, "reply", replyTo[launch.CaseReply](t, r, launch.KindCase, b),
			launch.CaseReply{Digest: digest(b), Link: "nccl", Registered: register, Effective: map[string]string{record.GPUModel: "H100"}})
		expectKnown(t, "source and registered buffers", []any{k.slots.in.source, len(k.registered)}, want)
		expectKnown(t, "calls of the idle rank", r.progress().Arrived[1], -1)
	}
	b.Register, b.Count = launch.RegisterLocal, 4<<20
	expectValues(t, "true 0", replyTo[launch.CaseReply](t, r, launch.KindCase, b).Refused != "", len(k.registered))
	expectKnown(t, "native link", replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{2, 3})).Link, "cuda")
	expectKnown(t, "native source", k.slots.in.source, fromDriver)
}

func TestSocketsAreThoseOfRanksWithRemotePeers(t *testing.T) {
	req := testRequest(t, "NCCL_SOCKET_NTHREADS=2", "NCCL_NSOCKS_PERTHREAD=3", "NCCL_IB_DISABLE=1")
	req.Memory = "host"
	l := new(openLaunch).open(t, req, 2, 1)
	l.prepare(t, schedule.AllReduce, "ring", 240)
	for want, group := range map[string][]int{"tcp 6 2": {1, 2}, "memory": {0, 1}} {
		reply := command[launch.CaseReply](t, l, launch.KindCase, groupsBody(l.runners[0], group))[0]
		expectValues(t, want, reply.Link, reply.Effective["sockets"], reply.Effective["socket threads"])
	}
}

// Each of two GPUs without peer access sends its 240 bytes through host memory.
func TestStagedBytesCountFromTheMark(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r := secondNode(t, 2, true)
	b := groupsBody(r, []int{2, 3})
	b.Op, b.Algorithm, b.Islands[1] = "sendrecv", "direct", []int{0, 1}
	expectValues(t, "staged true", replyTo[launch.CaseReply](t, r, launch.KindCase, b).Link, r.ranks[0].link == nil)
	for range 2 {
		replyTo[struct{}](t, r, launch.KindMark, nil)
		replyTo[launch.CheckReply](t, r, launch.KindCheck, launch.CheckBody{Rounds: 1})
	}
	got := replyTo[launch.PortsReply](t, r, launch.KindPorts, nil)
	expectValues(t, "480 480", got.LinkBytes, got.StagedBytes)
	expectKnown(t, "paths", replyTo[launch.PathsReply](t, r, launch.KindPaths, nil), launch.PathsReply{})
}

func TestChildUsesTheDefaultStream(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	r, k := loneRank(t, &pastBarriers{}, true)
	r.isChild = true
	must(t, r.connect(t.Context(), r.active, launch.CaseBody{NullStream: true}))
	expectKnown(t, "stream", k.gpuCtx.Stream(), nil)
}

func TestChildPreparesACaseWithoutAListener(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	r := secondNode(t, 1, true)
	b := loneNCCLBody(t, r)
	r.listener.Close()
	r.listener, r.isChild, b.Graph = nil, true, true
	expectKnown(t, "link", replyTo[launch.CaseReply](t, r, launch.KindCase, b).Link, "nccl")
	expectKnown(t, "context", r.active.ctx, t.Context())
	k := r.ranks[0]
	expectKnown(t, "executor", k.exec, nil)
	k.parent = new(pastBarriers).serveUntilCleanup(t)
	replyTo[launch.BatchReply](t, r, launch.KindBatch, launch.BatchBody{Mode: record.Pipelined, Iterations: 3, Aggregate: 1})
	expectKnown(t, "calls: the join and three collectives", k.finished.Load(), 4)
}

func TestSingleSocketIsReported(t *testing.T) {
	req := testRequest(t, "NCCL_SOCKET_NTHREADS=1", "NCCL_NSOCKS_PERTHREAD=1", "NCCL_IB_DISABLE=1")
	req.Memory = "host"
	got := new(openLaunch).open(t, req, 1, 1).prepare(t, schedule.SendRecv, "direct", 240)
	expectKnown(t, "sockets", got.Effective["sockets"], "1")
}

func TestStopFreesWhatCasesHaveLeftOnGPUs(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	t.Cleanup(func() { expectKnown(t, "only the two contexts outlive the runner", liveOnGPUs(), 2) })
	r := secondNode(t, 2, true)
	b := groupsBody(r, []int{2, 3})
	b.Islands[1] = []int{0, 1}
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	b = loneNCCLBody(t, r)
	b.Captured, b.Islands[1] = 2, []int{0, 1}
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	replyTo[launch.BatchReply](t, r, launch.KindBatch, launch.BatchBody{Mode: record.Pipelined, Iterations: 1, Aggregate: 1, Replay: true})
}
