package imports

import (
	"reflect"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/render"
)

const (
	tableBeforeMemory = `# Collective test starting: all_reduce_perf
# size count type redop root time algbw busbw #wrong time algbw busbw #wrong
1048576 262144 float sum -1 100.0 10.49 18.35 0 100.0 10.49 18.35 0
# Out of bounds values : 0 OK
# Avg bus bandwidth    : 18.35
#
# Collective test concluded: all_reduce_perf
`
	memoryLine = "# GPU memory usage     : Initialization 512 MB | User-Allocated 24.0 GB | Collective 1.50 GB | Total  26.0 GB\n"
)

// The line belongs to the test before it.
func TestMemoryOfNCCLTests(t *testing.T) {
	for line, want := range map[string]*record.MemoryUse{
		memoryLine: {NCCL: 2 << 30, Init: 512 << 20, Collective: 1536 << 20, Buffers: 24 << 30},
		strings.Replace(memoryLine, "1.50 GB", "0.00 B", 1):   {NCCL: 512 << 20, Init: 512 << 20, Buffers: 24 << 30},
		strings.Replace(memoryLine, "1.50 GB", "-1.50 GB", 1): nil,
		memoryLine[:88] + "\n":                                nil,
	} {
		_, results := importText(t, tableBeforeMemory+line+"#\n\n"+tableBeforeMemory)
		if len(results) != 4 || !reflect.DeepEqual(results[1].Cost, record.Cost{Memory: want}) || results[2].Cost.Memory != nil {
			t.Errorf("%s: %+v", line, results)
		}
	}
	_, results := importText(t, tableBeforeMemory+memoryLine)
	for _, asked := range []bool{false, true} {
		var out strings.Builder
		err := render.WriteNCCLTests(&out, results, render.NCCLTestsOptions{Memory: asked})
		if err != nil || strings.Contains(out.String(), "_perf\n"+memoryLine+"#\n") != asked {
			t.Errorf("-M %t: %v\n%s", asked, err, &out)
		}
	}
}
