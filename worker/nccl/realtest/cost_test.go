package realtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// The recorded memory is what NCCL requested with cuMemCreate on the worst GPU, without busbw's two buffers.
func TestMemoryIsThatOfNCCLsAllocations(t *testing.T) {
	const buffers = 2 * 2 << 20
	skipShort(t) // measuring the bandwidth of such large fake GPUs is slow
	m := newMachine(t, newest, "REALNCCL_MEMORY=1", "FAKECUDA_MEM=1536")
	for _, line := range []string{"run --local 1x2 --op all_gather", "NCCL_BUFFSIZE=16777216 run -g 2 --op all_gather"} {
		o := m.busbw(line + " --scope global --sizes 1M -M 1")
		if o.status != 0 {
			t.Fatalf("%s: exit %d\n%s", line, o.status, o.all)
		}
		taken := make([]int64, gpusPerHost)
		for event, count := range m.traced() {
			var gpu, bytes int64
			if _, err := fmt.Sscanf(event, "create:%d:%d", &gpu, &bytes); err == nil {
				taken[gpu] += bytes * int64(count)
			}
		}
		cost, want := clitest.Results(t, o.dir)[0].Cost, slices.Max(taken)-buffers
		t.Logf("%s: %d MiB", line, want>>20)
		if cost.Memory == nil || cost.Memory.NCCL != want || cost.StartupSeconds <= 0 || !strings.Contains(o.stdout, "NCCL took") {
			t.Errorf("%s: %+v in %g s, expected %d bytes\n%s", line, cost.Memory, cost.StartupSeconds, want, o.stdout)
		}
	}
}
