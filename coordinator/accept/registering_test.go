package accept

import (
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Of five nodes, n0 has a GPU that is still registering. It is failed only for what that cannot explain.
func TestARegisteringGPULeavesItsNodeUnverified(t *testing.T) {
	gpu := record.GPUDevice(3, "0019:01:00.0")
	const remedy = "repeat the check"
	registering := func(id string) record.Finding {
		return record.Finding{ID: id, Node: "n0", Subject: gpu.Name, Device: gpu, Verdict: record.Fail, State: record.Registering, Remedy: remedy}
	}
	other := func(id string, d record.Device) record.Finding {
		return record.Finding{ID: id, Node: "n0", Subject: d.Name, Device: d, Verdict: record.Fail, Remedy: "repair it"}
	}
	for name, c := range map[string]struct {
		beside record.Finding
		want   Status
	}{
		"its links train":            {registering(findingid.GPUNVLink), Unverified},
		"the profile misses them":    {registering(findingid.Hardware), Unverified},
		"a test does not run":        {other(findingid.GPUDirect, record.Device{}), Unverified},
		"its memory is faulty":       {other(findingid.GPUMemory, gpu), Failed},
		"another GPU has lost links": {other(findingid.GPUNVLink, record.GPUDevice(0, "0008:01:00.0")), Failed},
	} {
		in := passingNodes(5)
		in.Findings = append(in.Findings, c.beside, registering(findingid.GPUFabric))
		r := Judge(in)
		checked := CheckStatuses(in.Findings, nil, nil)
		if r.Nodes[0].Status != c.want || checked[0].Status != c.want || r.Verdict != record.Fail {
			t.Errorf("%s: %s in an acceptance that ends with %s; check: %+v", name, r.Nodes[0].Status, r.Verdict, checked[0])
		}
		if isRegistering(c.beside) && !strings.Contains(r.Conclusion.Next, remedy) {
			t.Errorf("%s: the next step is %q", name, r.Conclusion.Next)
		}
	}
}
