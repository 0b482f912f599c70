//go:build linux && cgo

package runner

import (
	"fmt"
	"testing"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
)

// Each end validates exactly the messages that reach it.
func TestLinkTestsInGPUMemory(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	l, req := &openLaunch{rails: []string{"mlx5_0", "mlx5_1"}}, testRequest(t)
	nodes := l.start(t, req.Settings, 1, 1)
	tester := &bench.LinkTester{Bench: bench.Bench{Nodes: nodes, Token: make([]byte, 32)}, QPs: 3, Depth: 4, MaxSize: 5000, GPU: new(1)}
	_, err := tester.Open(t.Context(), l, req.Settings, nil)
	must(t, err)
	must(t, tester.Connect(t.Context(), [][2]int{{1, 0}}))
	must(t, tester.Connect(t.Context(), [][2]int{{0, 1}})) // replaces the buffers
	wrongBytes := func(test launch.PairTest) int {
		results, err := tester.Measure(t.Context(), test)
		must(t, err)
		return int(*results[0].Wrong)
	}
	for test, messages := range map[launch.PairTest][]int{ // that arrive last at the client and at the server
		{Kind: "write_bw", Size: 5000, Count: 4}:            {0, 3},
		{Kind: "write_bw", Size: 100, Count: 2, Both: true}: {2, 2},
		{Kind: "read_bw", Size: 5000, Count: 4}:             {3, 0},
		{Kind: "read_bw", Size: 100, Count: 4, Both: true}:  {3, 3},
		{Kind: "send_bw", Size: 32, Count: 4}:               {0, 3},
		{Kind: "send_lat", Size: 8, Count: 2}:               {1, 1},
		{Kind: "read_lat", Size: 8, Count: 2}:               {1, 0},
	} {
		expectKnown(t, fmt.Sprintf("%+v", test), wrongBytes(test), 0)
		for end, k := range l.ranks() {
			k.queues.pairGPU.peer += 2 // it expects other data, of which a byte is right only by chance
			expectKnown(t, fmt.Sprintf("%+v at end %d", test, end), (wrongBytes(test)+test.Size/2)/test.Size, messages[end])
			k.queues.pairGPU.peer -= 2
		}
	}
}
