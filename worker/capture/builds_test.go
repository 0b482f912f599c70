package capture

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Two GPUs in lspci may be an excerpt.
func TestBuildAndLinksOfGPUsOnTheBus(t *testing.T) {
	const gpu = "%d1:00.0 3D controller: NVIDIA Corporation AD102GL [L40S]\n" +
		"\t\tLnkCap:\tPort #0, Speed 16GT/s, Width x16\n\t\tLnkSta:\tSpeed 16GT/s, Width x16\n\n"
	for gpus, isPartial := range map[int]bool{2: true, 3: false} {
		text := "==> node0 <==\n"
		for n := range gpus {
			text += fmt.Sprintf(gpu, n)
		}
		var build hardware.Build
		keepBuild := func(checks record.Checks) []record.Finding {
			build = checks.Nodes[0].Build
			return checks.Findings
		}
		found, err := CheckFiles([]File{ReadFile(textio.Stdin(strings.NewReader(text)), 0)}, CheckOptions{Judge: keepBuild})
		if err != nil {
			t.Fatal(err)
		}
		if build.GPUs.Total() != gpus || build.Partial != isPartial || len(build.NICs) != 0 {
			t.Errorf("%d GPUs: %+v", gpus, build)
		}
		passed := sliceutil.Count(found, func(f record.Finding) bool { return f.ID == findingid.PCIeLink && f.Verdict == record.Pass })
		if passed != gpus {
			t.Errorf("%d of %d links pass", passed, gpus)
		}
	}
}
