package accept

import (
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestSlowGPUDirectInAGuestNamesItsHost(t *testing.T) {
	for name, c := range map[string]struct {
		iommu record.Finding
		want  string // whether ATS is named for a slow loopback in GPU memory, one in host memory, and their comparison
	}{
		"a guest":                {record.Finding{Verdict: record.NA, State: record.InGuest}, "true false true"},
		"a guest with own IOMMU": {record.Finding{Verdict: record.Warn, State: record.InGuest}, "true false true"},
		"a physical machine":     {record.Finding{Verdict: record.Pass}, "false false false"},
		"the checks do not tell": {record.Finding{Verdict: record.NA}, "false false true"},
	} {
		c.iommu.ID, c.iommu.Node = findingid.PCIeIOMMU, "a"
		in := Input{
			Findings: []record.Finding{c.iommu, {ID: findingid.PCIeACS, Node: "a", Verdict: record.Pass}},
			Results:  []record.Result{loopbackResult("a", "mlx5_0:1", "cuda", 70, 400), loopbackResult("a", "mlx5_0:1", "host", 170, 400)},
		}
		namesATS := func(device int) bool {
			_, remedy := in.diagnoseDevice(&in.index().devices[device], nil, 0).text()
			return strings.Contains(remedy, "ATS")
		}
		expectThat(t, name, c.want, namesATS(0), namesATS(1), strings.Contains(in.slowGPUDirect()[0].Do, "ATS"))
	}
}
