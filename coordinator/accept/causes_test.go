package accept

import (
	"fmt"
	"slices"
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

// slowRails returns six nodes of four ports. Some of n2 reach 300 of 384 Gb/s with partners, and inLoopback Gb/s alone.
func slowRails(inLoopback float64, rails ...int) Input {
	slow := map[port]float64{}
	for _, rail := range rails {
		slow[port{2, rail}] = 300.0 / 8
	}
	in := cluster(6, 4, slow, nil)
	paired := record.Result{Scope: "pairs", Link: "verbs", Memory: "host", Hosts: in.Nodes, Verbs: &record.Verbs{}}
	for n, node := range in.Nodes {
		for rail := range 4 {
			gbps := 392.0
			if slow[port{n, rail}] > 0 {
				gbps = inLoopback
			}
			name := nicOf(rail).String()
			inHost, inGPU := loopbackResult(node, name, "host", gbps, 400), loopbackResult(node, name, "cuda", gbps, 400)
			inHost.Devices, inGPU.Devices = []record.Device{nicOf(rail)}, []record.Device{nicOf(rail), gpuOf(rail)}
			in.Results, paired.Verbs.Rails = append(in.Results, inHost, inGPU), append(paired.Verbs.Rails, name)
		}
	}
	in.Results = append(in.Results, paired)
	return in
}

func nicOf(rail int) record.Device {
	return record.Device{Name: fmt.Sprint("mlx5_", rail), Port: 1, PCI: fmt.Sprintf("0000:%d1:00.0", rail)}
}

func gpuOf(rail int) record.Device { return record.GPUDevice(rail, fmt.Sprintf("0000:%d2:00.0", rail)) }

// A warning is the cause of a slow port only if it is about that port, and healthy ports do not have it too.
func TestWhichWarningsAreEvidence(t *testing.T) {
	warn := func(node, id string, d record.Device) record.Finding {
		return record.Finding{ID: id, Verdict: record.Warn, Node: node, Device: d, Subject: d.Name}
	}
	type findings = []record.Finding
	own, far := warn("n2", findingid.PCIeTransfers, nicOf(1)), warn("n2", findingid.GPUNICDistance, gpuOf(1))
	errors := warn("n2", findingid.RDMACounters, nicOf(1))
	var onAllPorts findings
	for rail := range 4 {
		onAllPorts = append(onAllPorts, warn("n2", findingid.RDMACounters, nicOf(rail)))
	}
	for name, c := range map[string]struct {
		in       Input
		warnings findings
		want     cause
	}{
		"nothing":                     {slowRails(300, 1), nil, insideNode},
		"its own setting":             {slowRails(300, 1), findings{own}, tuning},
		"that of another NIC":         {slowRails(300, 1), findings{warn("n2", own.ID, nicOf(0))}, insideNode},
		"that of a healthy node, too": {slowRails(300, 1), findings{own, warn("n3", own.ID, nicOf(1))}, insideNode},
		"that of the whole node":      {slowRails(300, 1), findings{warn("n2", findingid.PCIeIOMMU, record.Device{})}, insideNode},
		"its GPU is far":              {slowRails(300, 1), findings{far}, tuning},
		"another GPU is far":          {slowRails(300, 1), findings{warn("n2", far.ID, gpuOf(0))}, insideNode},
		"a cable beside its setting":  {slowRails(392, 1), findings{own}, cableByLoopback},
		"a cable with errors":         {slowRails(392, 1), findings{errors}, cableWithErrors},
		"errors of another port":      {slowRails(392, 1), findings{warn("n2", errors.ID, nicOf(0))}, cableByLoopback},
		"errors of one of four ports": {slowRails(392, 0, 1, 2, 3), findings{errors}, unknownCause},
		"errors of all four":          {slowRails(392, 0, 1, 2, 3), onAllPorts, cableWithErrors},
	} {
		c.in.Findings = c.warnings
		faults := c.in.explainPairs()
		if root := faults[0].root; root.culprit == nil || root.diagnosis.cause != c.want {
			t.Errorf("%s: the root is %s with %+v, expected cause %d", name, root.finding.ID, root.diagnosis, c.want)
		}
	}
}

// A job on a GPU is the cause of that GPU's slow tests, but not of its wrong results, nor of another GPU's tests.
func TestJobExplainsOnlyTheSpeedOfItsGPU(t *testing.T) {
	in := passingNodes(2)
	on := func(gpu int, id string, v record.Verdict) record.Finding {
		return record.Finding{ID: id, Verdict: v, Node: "n1", Device: gpuOf(gpu), Subject: id}
	}
	in.Findings = append(in.Findings, on(0, findingid.GPUCompute, record.Fail), on(0, findingid.GPUProcesses, record.Warn),
		on(1, findingid.GPUCompute, record.Fail), on(2, findingid.GPUProcesses, record.Warn), on(2, findingid.GPUCorruption, record.Fail))
	var got []string
	for _, f := range in.findFaults(in.Nodes, in.Findings) {
		got = append(got, fmt.Sprint(f.verdict, " ", f.root.finding.ID, " ", f.root.part(), " ", len(f.symptoms)))
	}
	want := []string{"fail gpu-processes GPU 0 1", "fail gpu-compute GPU 1 0", "fail gpu-corruption GPU 2 0", "warn gpu-processes GPU 2 0"}
	if !slices.Equal(got, want) {
		t.Errorf("faults %q, expected %q", got, want)
	}
}

// The job must end before the re-test, whatever else is wrong with its GPU and whichever was found first.
func TestJobIsNoSymptom(t *testing.T) {
	for _, id := range []string{findingid.PCIeLink, findingid.GPUXid, findingid.GPURecovery} {
		for at := range 3 {
			in := passingNodes(2)
			findings := slices.Insert([]record.Finding{
				{ID: id, Verdict: record.Fail, Node: "n1", Device: gpuOf(0)},
				{ID: findingid.GPUCopy, Verdict: record.Fail, Node: "n1", Device: gpuOf(0)},
			}, at, record.Finding{ID: findingid.GPUProcesses, Verdict: record.Warn, Node: "n1", Device: gpuOf(0)})
			var got []string
			for _, f := range in.findFaults(in.Nodes, findings) {
				got = append(got, fmt.Sprint(f.verdict, " ", f.root.finding.ID, " ", len(f.symptoms)))
			}
			if want := []string{"fail " + id + " 1", "warn gpu-processes 0"}; !slices.Equal(got, want) {
				t.Errorf("the job is finding %d: faults %q, expected %q", at, got, want)
			}
		}
	}
}
