package rdma

import (
	"strings"
	"testing"
)

// Whatever its status, a failed transfer in GPU memory says so and names the way on. One in host memory does not.
func TestCompletionNamesGPUMemory(t *testing.T) {
	for status := 1; status < 30; status++ {
		for _, inGPU := range []bool{false, true} {
			text := (&Completion{Status: status, GPU: inGPU}).Error()
			for _, part := range []string{"in GPU memory", "busbw selftest", "busbw check", "NCCL_NET_GDR_LEVEL=LOC"} {
				if strings.Contains(text, part) != inGPU {
					t.Errorf("GPU %t, %q: %s", inGPU, part, text)
				}
			}
		}
	}
}
