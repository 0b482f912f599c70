package accept

import (
	"fmt"
	"testing"

	"busbw/reports/findingid"
	"busbw/reports/record"
)

// A node without GPUDirect has one fault, although each of its ports then fails in GPU memory.
func TestGPUDirectOfAllPortsIsOneCause(t *testing.T) {
	in := passingNodes(2)
	all := record.Finding{ID: findingid.GPUDirect, Verdict: record.Fail, Node: "n1", Subject: "GPUDirect RDMA of all ports"}
	in.Findings = append(in.Findings, all)
	for i := range 3 {
		port := all
		port.Subject = fmt.Sprintf("mlx5_%d:1", i)
		port.Device = record.PortDevice(port.Subject)
		in.Findings = append(in.Findings, port)
	}
	if causes := Judge(in).Causes; len(causes) != 1 || causes[0].Part != "" || len(causes[0].Symptoms) != 1 {
		t.Errorf("%+v", causes)
	}
}
