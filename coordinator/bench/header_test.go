package bench

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/launch"
)

// Addresses differ on every node, and do not split a line. A node with other devices is named wherever it stands.
func TestNodesWithTheSameDevicesShareAHeaderLine(t *testing.T) {
	for odd := -1; odd < 20; odd++ {
		b := newTestBench(slices.Repeat([]int{2}, 20)...)
		b.req.Memory = MemoryGPU
		replies := make([]launch.OpenReply, len(b.Nodes))
		for i := range replies {
			b.Nodes[i].Host = fmt.Sprintf("gpu%02d", i)
			model, gid := "H100", "3 v2"
			if i == odd {
				model, gid = "H200", "1 v1"
			}
			replies[i].GPUs = launch.GPUs{Own: []string{fmt.Sprint("GPU 0 at ", i), "GPU 1"}, Models: []string{"H100", model},
				IDs: []string{"a", "b"}, Islands: []int{0, 0}}
			replies[i].RDMA.Rails = []launch.Rail{{Name: "mlx5_0:1", Address: fmt.Sprint(i), GID: "3 v2"}, {Name: "mlx5_1:1", GID: gid}}
		}
		lines, err := b.chooseMemory(replies)
		lines = append(lines, b.chooseTransport(replies)...)
		count, want := 2, []string{"on all nodes: 2 × H100", "RDMA on all nodes: mlx5_0:1, mlx5_1:1 (GID 3 v2)"}
		if odd >= 0 {
			where := "on " + b.Nodes[odd].Host
			count, want = 4, []string{where + ": 1 × H100, 1 × H200", where + ": mlx5_0:1 (GID 3 v2); mlx5_1:1 (GID 1 v1)"}
		}
		text := strings.Join(lines, "\n")
		if err != nil || len(lines) != count || !strings.Contains(text, want[0]) || !strings.Contains(text, want[1]) {
			t.Errorf("%v; want %d lines with %q:\n%s", err, count, want, text)
		}
	}
}
