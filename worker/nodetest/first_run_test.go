package nodetest

import (
	"strings"
	"testing"
)

// The command is for the GPUs that CUDA lists, which in a pod are fewer than those on the bus.
func TestAFirstRunLeadsToTheWholeNode(t *testing.T) {
	t.Parallel()
	for name, gpus := range map[string]string{"hgx-h100": "8", "pod-h100": "4"} {
		code, out, errs := run(t, New(platform(name), 1), "run", "--op", "all_reduce", "--sizes", "64K", "--time", "2ms")
		if code != 0 || strings.Contains(out, "global corresponds") {
			t.Errorf("%s: exit %d\n%s%s", name, code, out, errs)
		}
		expectAll(t, oneLine(out), "used 4 of the machine's "+gpus+" GPUs", "next busbw run -g "+gpus+" --engine nccl -e 8G")
	}
}
