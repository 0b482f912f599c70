//go:build linux && cgo

package runner

import (
	"testing"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/rdma"
)

// NCCL's variables reach the queue pairs of collectives and link tests, and the results store what the device reports.
func TestStoredAttributesOfQueuePairs(t *testing.T) {
	if !onUnequalPorts(t) {
		return
	}
	req := testRequest(t, "NCCL_IB_SL=9", "NCCL_IB_TC=106", "NCCL_IB_TIMEOUT=18", "NCCL_IB_RETRY_CNT=6", "NCCL_IB_QPS_PER_CONNECTION=2")
	want := []string{"MTU 4096, GID row 0, SL 9, traffic class 106, P_Key row 0, timeout 18, retries 6, RNR retries 7, RNR timer 12"}
	stored := openUnequalNodes(t, req).prepare(t, schedule.AllReduce, "ring", 1024).Verbs
	expectKnown(t, "attributes of a collective", stored.Attributes, want)
	expectKnown(t, "its queue pairs", stored.QPs, 2)
	expectKnown(t, "its MTU", stored.MTU, 4096)

	l := &openLaunch{rails: []string{"mlx5_0", "mlx5_1"}}
	nodes := l.start(t, req.Settings, 1, 1)
	tester := &bench.LinkTester{Bench: bench.Bench{Run: "test", Nodes: nodes, Token: make([]byte, 32)}, QPs: 3, Depth: 5, MaxSize: 8192}
	_, err := tester.Open(t.Context(), l, req.Settings, nil)
	must(t, err)
	must(t, tester.Connect(t.Context(), [][2]int{{1, 0}}))
	hello, err := rdma.ParseHello(l.runners[1].ranks[0].queues.pair.Hello())
	must(t, err)
	expectKnown(t, "ranks of a link test", []int32{hello.From, hello.To}, []int32{1, 0})
	expectKnown(t, "its buffer", hello.Size, 3*8192)
	began := time.Now()
	results, err := tester.Measure(t.Context(), launch.PairTest{Kind: "write_bw", Both: true, Size: 8, Count: 4})
	must(t, err)
	expectTimes(t, "both ways, with a server that is slower than the client", results[0].Seconds, delayOfA, 4, began)
	expectKnown(t, "its attributes", results[0].Verbs.Attributes, want)
	expectKnown(t, "its queue pairs", results[0].Verbs.QPs, 3)
	expectKnown(t, "its ports, the client's first", results[0].Verbs.Rails, []string{stored.Rails[1], stored.Rails[0]})
}
