//go:build linux && cgo

package runner

import (
	"fmt"
	"testing"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/worker/gpu"
)

// twoPortNodes opens two nodes on the machine of onTwoPorts. Each rank has both ports.
func twoPortNodes(t *testing.T, memory string, ranks int, env ...string) *openLaunch {
	req := testRequest(t, env...)
	req.Memory = memory
	return (&openLaunch{rails: []string{"mlx5_0+mlx5_1", "mlx5_0+mlx5_1"}}).open(t, req, ranks, ranks)
}

// openSecondEnds opens ends for ranks 1 and 3 on their second port. Ranks 0 and 2 are idle.
func openSecondEnds(t *testing.T, l *openLaunch, inGPU bool) []launch.StreamHellos {
	to := func(peer int) launch.StreamOpenBody {
		return launch.StreamOpenBody{Peers: []int{-1, peer}, Port: 1, Bytes: 5000, GPU: inGPU}
	}
	return commands[launch.StreamHellos](t, l, launch.KindStreamOpen, to(3), to(1))
}

func secondRole(role launch.StreamRole) launch.StreamTest {
	return launch.StreamTest{Roles: []launch.StreamRole{launch.StreamIdle, role}}
}

func TestBoundsOfStreamEnds(t *testing.T) {
	r, idle := unopenedNode(t, 2, 1), []int{-1}
	l := &openLaunch{runners: []*runner{r}}
	valid := []launch.StreamOpenBody{{Peers: idle, Bytes: 1}, {Peers: idle, Bytes: 1 << 30, Port: 1}}
	r.gpus.own = []gpu.Info{{}} // but no port
	expectRefused(t, l, launch.KindStreamOpen, valid)
	expectRefused(t, l, launch.KindStreamProbe, []any{nil})
	r.gpus.own = nil
	r.opened.set([][]*rdma.Device{{nil, nil}})
	expectRefused(t, l, launch.KindStreamProbe, []any{nil})
	for _, b := range valid {
		expectKnown(t, "ends", replyTo[launch.StreamHellos](t, r, launch.KindStreamOpen, b).Ends, []launch.StreamHello{{}})
	}
	expectRefused(t, l, launch.KindStreamOpen, []launch.StreamOpenBody{
		{Peers: idle}, {Peers: idle, Bytes: 1<<30 + 1}, {Peers: []int{-1, -1}, Bytes: 1},
		{Peers: idle, Bytes: 1, Port: -1}, {Peers: idle, Bytes: 1, Port: 2}, {Peers: idle, Bytes: 1, GPU: true},
	})
	expectRefused(t, l, launch.KindStreamJoin, []launch.StreamHellos{{}})
}

func TestQueuePairsOfAStreamEnd(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	r := twoPortNodes(t, "host", 1).runners[1]
	for setting, want := range map[int]int{0: 1, 3: 3, 17: 16} {
		r.env.IB.QPs = setting
		b := launch.StreamOpenBody{Peers: []int{0}, Port: 1, Bytes: 100}
		hello, err := rdma.ParseHello(replyTo[launch.StreamHellos](t, r, launch.KindStreamOpen, b).Ends[0].Stream)
		must(t, err)
		expectValues(t, fmt.Sprint("1 0 6 ", want), hello.From, hello.To, hello.LID, len(hello.QPs)-1) // one more carries commands
	}
}

func TestStreamBesideIdleRanks(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l := twoPortNodes(t, "gpu", 2, "NCCL_IB_QPS_PER_CONNECTION=2")
	for registration, inGPU := range map[string]bool{"": false, "dma-buf": true} {
		ends := openSecondEnds(t, l, inGPU)
		expectKnown(t, "registration", ends[1].Ends[1].Registration, registration)
		expectKnown(t, "queue pairs", commands[launch.JoinReply](t, l, launch.KindStreamJoin, ends[1], ends[0])[1].QPs, 2)
		wrong, err := l.ranks()[3].countWrong()
		if err != nil || wrong < 4900 || wrong > 5000 { // one byte in 256 is right by chance
			t.Fatalf("%d wrong bytes before the first message: %v", wrong, err)
		}
		client, server := secondRole(launch.StreamClient), secondRole(launch.StreamServer)
		commands[struct{}](t, l, launch.KindStreamStart, client, server)
		command[struct{}](t, l, launch.KindStreamTime, nil)
		times := command[launch.StreamReply](t, l, launch.KindStreamStop, nil)
		expectValues(t, "3 0", len(times[0].Ends[1].Seconds), len(times[1].Ends[1].Seconds))
		checks := command[launch.StreamReply](t, l, launch.KindStreamCheck, launch.StreamCheckBody{Validate: true})
		expectKnown(t, "validation", checks[1].Ends, []launch.StreamOutcome{{}, {}})
		times = commands[launch.StreamReply](t, l, launch.KindStreamLatency, server, client)
		expectValues(t, "0 8", len(times[0].Ends[1].Seconds), len(times[1].Ends[1].Seconds))
	}
}

// A stream that fails in GPU memory is closed, and the launch goes on in host memory.
func TestFailedStreamInGPUMemory(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l := twoPortNodes(t, "gpu", 2)
	r, k := l.runners[1], l.ranks()[3]
	ends := openSecondEnds(t, l, true)
	commands[launch.JoinReply](t, l, launch.KindStreamJoin, ends[1], ends[0])
	before, err := k.gpuCtx.Device.FreeMemory()
	must(t, err)
	replyTo[struct{}](t, r, launch.KindStreamStart, secondRole(launch.StreamServer))
	replyTo[launch.StreamReply](t, r, launch.KindStreamCheck, launch.StreamCheckBody{Failed: []int{1}})
	after, err := k.gpuCtx.Device.FreeMemory()
	expectValues(t, "true true <nil>", k.end.stream == nil, after > before, err)

	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:2") // of one of the ends
	ends = openSecondEnds(t, l, true)
	if (ends[0].Ends[1].Error == "") == (ends[1].Ends[1].Error == "") {
		t.Fatalf("%+v, want one error", ends)
	}
	expectKnown(t, "joined", commands[launch.JoinReply](t, l, launch.KindStreamJoin, ends[1], ends[0]), []launch.JoinReply{{}, {}})
}

func TestProbeNamesRankAndPort(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	r := twoPortNodes(t, "gpu", 1).runners[1]
	probe := func() (found []any) {
		for _, f := range replyTo[launch.StreamProbeReply](t, r, launch.KindStreamProbe, nil).Faults {
			found = append(found, f.Rank, f.Port, f.TooFar)
		}
		return found
	}
	expectKnown(t, "healthy", probe(), nil)
	r.env.GDRLevel = "LOC"
	t.Setenv("FAKECUDA_FAIL", "cuMemAlloc_v2:1:2")
	expectValues(t, "0 0 false 0 1 true", probe()...)
}

// Host memory is the last resort, so a stream that fails there ends the launch.
func TestFailedStreamInHostMemory(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l := twoPortNodes(t, "host", 2)
	ends := openSecondEnds(t, l, false)
	commands[launch.JoinReply](t, l, launch.KindStreamJoin, ends[1], ends[0])
	r := l.runners[1]
	r.ranks[1].end.bytes = 1 << 20 // more than its buffer holds
	if _, err := r.startStreams(t.Context(), secondRole(launch.StreamClient)); err == nil || r.abort.Err() == nil {
		t.Errorf("error %v, abort %v", err, r.abort.Err())
	}
}

func TestLinkTestUsesTheFirstRankAndPort(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	r := twoPortNodes(t, "host", 2).runners[1]
	hello, err := rdma.ParseHello(replyTo[launch.PairReply](t, r, launch.KindPair, launch.PairBody{QPs: 3, MaxSize: 100}).Hello)
	must(t, err)
	expectValues(t, "2 0 5 3 true", hello.From, hello.To, hello.LID, len(hello.QPs)-1, r.ranks[1].queues.pair == nil)
}
