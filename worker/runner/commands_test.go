//go:build linux && cgo

package runner

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/collectives/ncclenv"
	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
)

// commands is like command, with a body for each node.
func commands[Reply any](t *testing.T, l *openLaunch, kind string, bodies ...any) []Reply {
	t.Helper()
	texts, err := l.Do(t.Context(), kind, func(node int) any { return bodies[node] }, 0)
	must(t, err)
	replies := make([]Reply, len(texts))
	for i, text := range texts {
		must(t, json.Unmarshal(text, &replies[i]))
	}
	return replies
}

// expectRefused fails if a command accepts one of the bodies.
func expectRefused[Body any](t *testing.T, l *openLaunch, kind string, bodies []Body) {
	t.Helper()
	for _, body := range bodies {
		if _, err := l.Do(t.Context(), kind, func(int) any { return body }, 0); err == nil {
			t.Errorf("%s accepts %+v", kind, body)
		}
	}
}

// The kernel trial of a selftest finds each kind of broken kernel on each GPU. "rows" breaks only fused launches.
func TestBrokenKernelsAreFound(t *testing.T) {
	if !onFakeGPUs(t, "FAKECUDA_DEVICES=2") {
		return
	}
	l := new(openLaunch).open(t, gpuRequest(t), 2)
	for bad, want := range map[string]int{"": 0, "rows": 2, "max_f8e5m2": 2, "fill": 2, "check": 2, "heat": 2} {
		t.Setenv("FAKECUDA_BAD", bad)
		if reply := command[launch.KernelsReply](t, l, launch.KindKernels, nil)[0]; reply.GPUs != 2 || len(reply.Wrong) != want {
			t.Errorf("with %q broken: %+v, want %d wrong GPUs of 2", bad, reply, want)
		}
	}
	l.runners[0].root = fstest.MapFS{}
	driver := command[launch.DriverReply](t, l, launch.KindDriver, nil)[0]
	expectValues(t, "2 0", driver.GPUs, driver.Missing)
	expectRefused(t, l, launch.KindModel, []launch.ModelBody{{Bytes: 4095}, {Bytes: 1<<30 + 1}})
}

// A selftest counts the ranks whose NIC wrote to GPU memory and read from it. A setting is not a fallback.
func TestKnownUseOfGPUDirect(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	for setting, want := range map[string]string{
		"NCCL_NET_GDR_LEVEL=SYS NCCL_NET_GDR_READ=1": "1 1 false false dma-buf",
		"NCCL_NET_GDR_LEVEL=SYS NCCL_NET_GDR_READ=0": "1 0 false false dma-buf",
		"NCCL_NET_GDR_LEVEL=LOC NCCL_NET_GDR_READ=1": "0 0 false false off",
	} {
		req := gpuRequest(t, append(strings.Fields(setting), "NCCL_BUFFSIZE=131072")...)
		l := (&openLaunch{rails: []string{"mlx5_0", "mlx5_1"}}).open(t, req, 1, 1)
		r := l.prepare(t, schedule.SendRecv, "direct", 4096)
		p := command[launch.PathsReply](t, l, launch.KindPaths, nil)[1]
		expectValues(t, want, p.Writes.Ranks, p.Reads.Ranks, p.Fallback != "", p.Graph, r.Effective[record.GPURegistration])
	}
}

// A link test carries the messages that it reports, in the directions that it names.
func TestBytesOfALinkTest(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	const bytes = 16 << 10
	messages := func(direction string) int { return gputest.Counter("libibverbs.so.1", "fake_bytes_"+direction) / bytes }
	l := (&openLaunch{rails: []string{"mlx5_0", "mlx5_1"}}).open(t, testRequest(t), 1, 1)
	for back, both := range []bool{false, true} {
		end := func(peer int) launch.PairBody { return launch.PairBody{Peer: peer, QPs: 2, MaxSize: bytes} }
		ends := commands[launch.PairReply](t, l, launch.KindPair, end(1), end(0))
		joined := commands[launch.JoinReply](t, l, launch.KindPairJoin, ends[1], ends[0])
		expectValues(t, "2 4096", joined[0].QPs, joined[0].MTU)
		server := launch.PairTest{Kind: "write_bw", Both: both, Size: bytes, Count: 4}
		client, up, down := server, messages("up"), messages("down")
		client.First = true
		times := commands[launch.PairTimes](t, l, launch.KindPairTest, client, server)
		sent := times[0].Warmup + times[0].Messages
		expectValues(t, fmt.Sprint(sent, back*sent, 4*len(times[0].Seconds), 0),
			messages("up")-up, messages("down")-down, times[0].Messages, times[1].Messages)
	}
	command[launch.PairReply](t, l, launch.KindPair, launch.PairBody{Peer: -1})
	idle := command[launch.PairTimes](t, l, launch.KindPairTest, launch.PairTest{Kind: "write_bw", First: true, Seconds: 86400})
	expectValues(t, "0", idle[0].Messages)
	expectRefused(t, l, launch.KindPairTest,
		[]launch.PairTest{{Kind: "write_bw", Seconds: -1}, {Kind: "write_bw", Seconds: 86401}, {Kind: "write_bw", Count: -1}})
}

// A latency test reports the client's ping-pongs, and the counters of its own port from its start on.
func TestLatencyAndCountersOfAPair(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	req := testRequest(t).ForPairs()
	req.Memory = "host"
	l := (&openLaunch{rails: []string{"mlx5_0", "mlx5_1"}}).open(t, req, 1, 1)
	roles := func(roles ...launch.StreamRole) launch.StreamTest { return launch.StreamTest{Roles: roles} }
	expectRefused(t, l, launch.KindStreamLatency, []launch.StreamTest{roles(), roles(launch.StreamClient)})
	tester, err := bench.NewPairTester(t.Context(), l.bench, req, 16<<10)
	must(t, err)
	c, err := req.PairCase(l.bench.Nodes, []record.Pair{{A: 0, B: 1}}, bench.Forward, 16<<10)
	must(t, err)
	_, err = tester.Measure(t.Context(), c) // opens the ends
	must(t, err)
	count := &fstest.MapFile{Data: []byte("5")}
	for _, r := range l.runners {
		r.root = fstest.MapFS{"sys/class/infiniband/mlx5_1/ports/1/counters/symbol_error": count}
	}
	replies := commands[launch.StreamReply](t, l, launch.KindStreamLatency, roles(launch.StreamServer), roles(launch.StreamClient))
	server, client := replies[0].Ends[0], replies[1].Ends[0]
	expectValues(t, "0 8 true", len(server.Seconds), len(client.Seconds), client.P99 == slices.Max(client.Seconds))
	count.Data = []byte("12")
	ports := command[launch.PortsReply](t, l, launch.KindPorts, nil)
	want := []launch.CounterChange{{Device: "mlx5_1:1", Name: "symbol_error", Add: 7}}
	expectValues(t, fmt.Sprint("[] ", want), ports[0].Moved, ports[1].Moved)
}

// A data port is tested in host and in GPU memory, against its own line rate.
func TestKnownLoopbacks(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l := new(openLaunch).open(t, testRequest(t, "NCCL_IB_HCA=mlx5_1"), 1)
	body := launch.DevicesBody{Bytes: 4097, CopyBytes: 4096, Seconds: 1e-4}
	var got []any
	for _, x := range command[launch.DevicesReply](t, l, launch.KindDevices, body)[0].Tests {
		if x.Error != "" || len(x.Seconds) == 0 || x.Warmup == 0 {
			t.Fatalf("%+v", x)
		}
		if x.Test == record.NICLoopback {
			got = append(got, x.Devices[0].Name, len(x.Devices), x.Memory, *x.LineGBps)
		}
	}
	expectValues(t, "mlx5_1 1 host 25 mlx5_1 2 cuda 25", got...)
	expectRefused(t, l, launch.KindDevices, []launch.DevicesBody{
		{Bytes: 4095, CopyBytes: 4096}, {Bytes: 4096, CopyBytes: 1<<30 + 1}, {Bytes: 4096, CopyBytes: 4096, Seconds: -1},
	})
}

// Without --rails, the fastest port carries the data. Ports can be reopened and selected.
func TestKnownPortsOfRanks(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	req := testRequest(t)
	req.Memory = "host"
	l := new(openLaunch).open(t, req, 2, 2)
	open := l.bench.Opened()[1].RDMA
	expectValues(t, "true false false [1 1] 1 true", open.Here, open.Absent, open.DataDirect, open.Available, open.QPs, open.DefaultQPs)
	expectValues(t, "mlx5_0:1 50 4096 0 1", open.Rails[1].Name, *open.Rails[1].LineGBps, open.Rails[1].MTU, len(open.Idle), len(open.Aside))
	expectValues(t, "1 subnet fe80000000000000 2", len(open.Data), open.Data[0].Subnet, len(open.Data[0].Nearness))
	expectRefused(t, l, launch.KindRails, []launch.RailsBody{{}, {MaxPorts: 1, QPs: -1}, {MaxPorts: 1, QPs: ncclenv.MaxQPs + 1}})
	open = command[launch.RDMA](t, l, launch.KindRails, launch.RailsBody{MaxPorts: 2, QPs: 3, Rails: []string{"mlx5_1+mlx5_0"}})[0]
	expectValues(t, "mlx5_1:1+mlx5_0:1 50 3 false", open.Rails[1].Name, *open.Rails[1].LineGBps, open.QPs, open.DefaultQPs)
	var selected []any
	for _, port := range []int{1, 2, 0} {
		command[struct{}](t, l, launch.KindSelectPort, launch.SelectPortBody{Port: port})
		selected = append(selected, l.runners[1].describeBundle(l.ranks()[3].queues.devices).Name)
	}
	expectValues(t, "mlx5_1:1 mlx5_0:1 mlx5_1:1+mlx5_0:1", selected...)
	expectRefused(t, l, launch.KindSelectPort, []launch.SelectPortBody{{Port: -1}, {Port: 3}})
}

// A trial of the queue pairs connects the ranks of a case, and leaves the case working.
func TestTrialOfQueuePairs(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	req := testRequest(t)
	req.Memory = "host"
	l := (&openLaunch{rails: []string{"mlx5_0", "mlx5_1"}}).open(t, req, 1, 1)
	l.prepare(t, schedule.SendRecv, "direct", 1024)
	for _, step := range []launch.TryStep{launch.TryConnect, launch.TrySend, launch.TryClose} {
		for node, reply := range command[launch.TryReply](t, l, launch.KindTry, launch.TryBody{Step: step}) {
			if isOpen := l.ranks()[node].queues.trial != nil; reply.Failure != "" || isOpen == (step == launch.TryClose) {
				t.Errorf("%s on node %d: open: %t, %s", step, node, isOpen, reply.Failure)
			}
		}
	}
	wrong, _ := l.validate(t, 1)
	expectValues(t, "0", wrong)
	expectRefused(t, l, launch.KindCheck, []launch.CheckBody{{Rounds: 0}, {Rounds: 1001}})
}

// The ranks of a single node use its ports only without shared memory.
func TestPortsOfASingleNode(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	rails := func(env ...string) int {
		req := testRequest(t, env...)
		req.Memory = "host"
		return len(new(openLaunch).open(t, req, 2).bench.Opened()[0].RDMA.Rails)
	}
	expectValues(t, "0 2", rails(), rails("NCCL_SHM_DISABLE=1"))
}

// On NCCL, a node merges the replies of its children.
func TestRepliesOfChildrenAreMerged(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=3") {
		return
	}
	const ranks = 3
	l := new(openLaunch).open(t, ncclRequest(t, "nccl"), ranks)
	l.prepare(t, schedule.AllReduce, "auto", 1024)
	body := launch.BatchBody{Mode: record.Blocking, Iterations: 1, Aggregate: 1, Starts: true}
	b := command[launch.BatchReply](t, l, launch.KindBatch, body)[0]
	expectValues(t, fmt.Sprint(ranks, ranks, ranks), len(l.runners[0].children.Load().all), b.Ranks, len(b.RankP50))
	expectValues(t, fmt.Sprint(slices.Max(b.RankP50), b.Seconds[0], b.RankP50), b.Seconds[0], b.CPUSeconds, b.RankMin)
}
