package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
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
		want     reason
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

// failureAt returns a failure of a node. The first of the devices is its own, and the others are related.
func failureAt(node, id string, devices ...record.Device) record.Finding {
	f := record.Finding{ID: id, Verdict: record.Fail, Node: node}
	if len(devices) > 0 {
		f.Device, f.Related, f.Subject = devices[0], devices[1:], devices[0].Name
	}
	return f
}

func judgedAs(v record.Verdict, f record.Finding) record.Finding {
	f.Verdict = v
	return f
}

// missingLimitAt returns f with a bandwidth, and a limit of 200 GB/s.
func missingLimitAt(gbps float64, f record.Finding) record.Finding {
	f.Measured = record.Measured{Value: gbps, Limit: 200, Unit: "GB/s"}
	return f
}

// jointFailure returns a failure of several nodes together.
func jointFailure(id, nodes string) record.Finding {
	return record.Finding{ID: id, Verdict: record.Fail, Subject: nodes, Nodes: strings.Fields(nodes)}
}

// gen5SlotOf returns a narrow slot of node a. With 4 lanes it carries 14 GB/s, and with 8 lanes 27.9.
func gen5SlotOf(d record.Device, lanes int) record.Finding {
	f := failureAt("a", findingid.PCIeLink, d)
	f.Slot = &record.Slot{GTs: 32, Lanes: lanes}
	return f
}

// culpritAt14 returns a culprit that reaches 14 of 45 GB/s.
func culpritAt14(kind pairs.Kind, nodes string, rails ...int) pairs.Culprit {
	return pairs.Culprit{Kind: kind, Nodes: strings.Fields(nodes), Rails: rails, Verdict: record.Fail, Confidence: high, GBps: 14, Want: 45}
}

// pairedInput returns the nodes a to e with the ports nicOf(0) to nicOf(2). The typical pair reaches 50 GB/s.
func pairedInput(culprits ...pairs.Culprit) *Input {
	nodes := strings.Fields("a b c d e")
	rails := slices.Repeat([]string{"mlx5_0:1", "mlx5_1:1", "mlx5_2:1"}, len(nodes))
	return &Input{Nodes: nodes, Table: &pairs.Table{Nodes: nodes, Rails: 3},
		Pairs:   &pairs.Report{Culprits: culprits, Levels: []pairs.Level{{Typical: 50}}},
		Results: []record.Result{{Scope: record.PairScope, Hosts: nodes, Verbs: &record.Verbs{Rails: rails}}}}
}

func locatedProblem(f record.Finding) *problem {
	p := &problem{finding: f, ofSeveral: f.Node == "" || len(f.Nodes) > 0}
	new(Input).locate(p)
	return p
}

func problemOfCulprit(c pairs.Culprit) *problem {
	in := pairedInput(c)
	return in.culpritProblem(&c, in.Pairs.Findings()[0])
}

// outlineOfFaults returns "VERDICT:NODE:ID+SYMPTOMS" for each fault.
func outlineOfFaults(faults []*fault) string {
	var words []string
	for _, f := range faults {
		words = append(words, fmt.Sprintf("%s:%s:%s+%d", f.verdict, f.root.finding.Node, f.root.finding.ID, len(f.symptoms)))
	}
	return strings.Join(words, " ")
}

func TestWhichProblemExplainsWhich(t *testing.T) {
	nic, gpu, none := nicOf(0), gpuOf(0), record.Device{}
	fail := func(id string, d ...record.Device) *problem { return locatedProblem(failureAt("a", id, d...)) }
	warn := func(id string, d ...record.Device) *problem {
		return locatedProblem(judgedAs(record.Warn, failureAt("a", id, d...)))
	}
	at := func(gbps float64, p *problem) *problem {
		p.test = &judgedDevice{gbps: gbps}
		return p
	}
	slot := func(d record.Device, lanes int, related ...record.Device) *problem {
		f := gen5SlotOf(d, lanes)
		f.Related = related
		return locatedProblem(f)
	}
	port, node := problemOfCulprit(culpritAt14(pairs.Port, "a", 0)), problemOfCulprit(culpritAt14(pairs.Node, "a"))
	loopback, job := fail(findingid.NICLoopback, nic, gpu), warn(findingid.GPUProcesses, gpu)
	for rule, c := range map[string]struct {
		p, q *problem
		want bool
	}{
		"a job slows its node down":            {job, fail(findingid.NodeSpeed), true},
		"a job fails no check":                 {job, fail(findingid.GPUMemory, gpu), false},
		"bad memory computes wrongly":          {fail(findingid.GPUMemory, gpu), fail(findingid.GPUCorruption, gpu), true},
		"wrong data repeats":                   {fail(findingid.Data), fail(findingid.Data), true},
		"wrong data slows nothing down":        {fail(findingid.Data, gpu), fail(findingid.GPUCompute, gpu), false},
		"a hint explains nothing":              {warn(findingid.PCIeACS, nic), port, false},
		"a failed setting does":                {fail(findingid.PCIeACS, nic), port, true},
		"a check of all GPUs is not a symptom": {fail(findingid.GPUXid, gpu), fail(findingid.GPUFabric), false},
		"their number is one":                  {fail(findingid.GPUXid, gpu), fail(findingid.GPUCount), true},
		"an unknown slot of the port's rate":   {slot(none, 4), port, true},
		"an unknown slot of another rate":      {slot(none, 8), port, false},
		"the slot of a GPU":                    {slot(record.Device{Name: "GPU 5", Class: record.GPUs}, 4), port, false},
		"the bridge of another device":         {slot(none, 4, gpu), port, false},
		"an unknown slot of the copy's rate":   {slot(none, 4), at(14, fail(findingid.GPUCopy, gpu)), true},
		"a faster copy":                        {slot(none, 4), at(15.1, fail(findingid.GPUCopy, gpu)), false},
		"a copy that uses no slot":             {slot(none, 4), at(14, fail(findingid.GPUPeerCopy, gpu)), false},
		"no slot and no rate":                  {fail(findingid.PCIeAER), at(0, fail(findingid.GPUCopy, gpu)), false},
		"a loopback covers its slot":           {loopback, warn(findingid.PCIeLink, nic), true},
		"a loopback covers its path":           {loopback, warn(findingid.PCIeACS, nic), true},
		"a loopback uses no cable":             {loopback, warn(findingid.RDMACounters, nic), false},
		"a test covers only its first device":  {fail(findingid.GPUPeerCopy, gpuOf(1), gpu), warn(findingid.GPUNVLink, gpu), false},
		"a bridge covers the devices below":    {fail(findingid.PCIeAER, record.Device{PCI: "ff"}, gpu), fail(findingid.GPUCopy, gpu), true},
		"a slow node covers its last port":     {node, warn(findingid.RDMACounters, nicOf(2)), true},
		"a slow copy covers its chip's checks": {fail(findingid.GPUCopy, gpu), warn(findingid.GPUClocks, gpu), true},
		"an Xid slows the chip down":           {fail(findingid.GPUXid, gpu), fail(findingid.GPUCompute, gpu), true},
		"an Xid of any GPU does":               {fail(findingid.GPUXid), fail(findingid.GPUCompute, gpu), true},
		"a warning stays with its device":      {warn(findingid.GPUXid, gpu), warn(findingid.GPURecovery, gpuOf(1)), false},
		"a test's warning covers its node":     {warn(findingid.GPUCompute, gpu), warn(findingid.NodeSpeed), true},
	} {
		expectThat(t, rule, fmt.Sprint(c.want), c.p.explains(c.q, c.q.places[0]))
	}
}

func TestSharedFailureExplainsNoSlowerPart(t *testing.T) {
	loopback := failureAt("a", findingid.NICLoopback, nicOf(0))
	slow := missingLimitAt(20, loopback)
	for rule, c := range map[string]struct {
		rootOnMost, onMost bool
		finding            record.Finding
		want               bool
	}{
		"slower than the others":  {true, false, slow, false},
		"as slow as the others":   {true, true, slow, true},
		"a setting of its own":    {false, false, slow, true},
		"a transfer that failed":  {true, false, loopback, true},
		"a warning":               {true, false, judgedAs(record.Warn, slow), true},
		"one of two is slow":      {true, false, judgedAs(record.Unknown, jointFailure(findingid.NCCL, "a b")), false},
		"one node has no verdict": {true, false, judgedAs(record.Unknown, jointFailure(findingid.NCCL, "a")), true},
	} {
		root, q := locatedProblem(failureAt("a", findingid.PCIeACS)), locatedProblem(c.finding)
		root.onMost, q.onMost = c.rootOnMost, c.onMost
		expectThat(t, rule, fmt.Sprint(c.want), (&fault{root: root}).explains(q, q.places[0]))
	}
}

// A GPU's slot slows down a port's loopback in its memory, and so that port's pairs.
func TestSymptomPassesItsCauseOn(t *testing.T) {
	for rule, c := range map[string]struct {
		change func(root, symptom, q *problem)
		want   bool
	}{
		"to a later test":               {func(_, _, _ *problem) {}, true},
		"in any area of the cause":      {func(r, _, _ *problem) { r.places = append(r.places, place{gpuOf(1), findingid.ChipArea}) }, true},
		"not in another area":           {func(r, _, _ *problem) { r.places[0].area = findingid.LinkArea }, false},
		"not to a test of equal depth":  {func(_, _, q *problem) { q.depth = findingid.AtDevice }, false},
		"not to a launch":               {func(_, _, q *problem) { q.depth = findingid.AtWorker }, false},
		"not to another port":           {func(_, _, q *problem) { q.places[0].Device = nicOf(1) }, false},
		"not from several nodes":        {func(_, s, _ *problem) { s.ofSeveral = true }, false},
		"not from a check":              {func(_, s, _ *problem) { s.depth = findingid.AtCheck }, false},
		"not from a test of every port": {func(_, s, _ *problem) { s.places[0].Device = record.Device{Class: record.NICs} }, false},
	} {
		root, symptom := locatedProblem(gen5SlotOf(gpuOf(0), 8)), locatedProblem(failureAt("a", findingid.NICLoopback, nicOf(0), gpuOf(0)))
		q := problemOfCulprit(culpritAt14(pairs.Port, "a", 0))
		c.change(root, symptom, q)
		expectThat(t, rule, fmt.Sprint(c.want), (&fault{root: root, symptoms: []*problem{symptom}}).explains(q, q.places[0]))
	}
}

func TestFaultsOfFindings(t *testing.T) {
	expect := func(rule, want string, found ...record.Finding) {
		t.Helper()
		in := pairedInput()
		expectThat(t, rule, want, outlineOfFaults(in.findFaults(in.Nodes, found)))
	}
	warn := func(f record.Finding) record.Finding { return judgedAs(record.Warn, f) }
	open := func(f record.Finding) record.Finding { return judgedAs(record.Unknown, f) }
	xid := func(node string) record.Finding { return failureAt(node, findingid.GPUXid, gpuOf(0)) }
	block := func(nodes string) record.Finding { return jointFailure(findingid.NCCL, nodes) }
	expect("failures come first, by node, then those of the set", "fail:a:gpu-xid+0 fail:c:gpu-xid+0 fail::nccl+0 warn:b:gpu-xid+0",
		block("d e"), warn(xid("b")), xid("c"), xid("a"))
	expect("passes and unknown checks are not faults", "", judgedAs(record.Pass, block("a b")), open(xid("a")))
	expect("nor are they symptoms", "fail:a:gpu-xid+0", xid("a"), open(failureAt("a", findingid.GPUCopy, gpuOf(0))))
	expect("only several suspects are a fault", "unknown::nccl+0", open(block("a")), open(block("b c")))
	expect("a block of one is shared", "fail:b:gpu-xid+0 fail:a:nccl+0", copiesOnNodes(block("a"), "a")[0], xid("b"))
	expect("a single one is a symptom", "fail:a:gpu-xid+1", open(block("a")), xid("a"))
	copyOnA := warn(block("a b"))
	copyOnA.Node = "a"
	expect("copies count once, with the worst verdict", "fail:a:nccl+0", copyOnA, block("a b"), warn(block("a b")))
	expect("another value is not a copy", "fail::nccl+1", block("a b"), variantOf(block("a b"), func(f *record.Finding) { f.Measured.Value = 1 }))
	expect("a stranger's failure is one of the set", "fail:b:gpu-memory+0 fail:z:gpu-xid+0", xid("z"), failureAt("b", findingid.GPUMemory))
	expect("the first faulty node explains a block", "fail:b:gpu-xid+0 fail:d:gpu-xid+1", block("a c d b"), xid("b"), xid("d"))
	expect("so does a port", "fail:b:rdma-counters+1", block("a b"), failureAt("b", findingid.RDMACounters, nicOf(1)))
	expect("a warning does not", "fail::nccl+0 warn:a:gpu-compute+0", block("a b"), warn(failureAt("a", findingid.GPUCompute, gpuOf(0))))
	expect("a node explains a launch and a count", "fail:a:gpu-xid+2", failureAt("", findingid.Launch),
		failureAt("", findingid.GPUCount), xid("a"))
	expect("but no test of unnamed nodes", "fail:a:gpu-xid+0 fail::node-speed+0", failureAt("", findingid.NodeSpeed), xid("a"))
	loopback, bridge := failureAt("a", findingid.NICLoopback, nicOf(0), gpuOf(0)), record.Device{PCI: "0000:ff:00.0"}
	expect("a failed test comes before a warning", "fail:a:nic-loopback+1", warn(gen5SlotOf(nicOf(0), 8)), loopback)
	expect("a hint comes last", "warn:a:nic-loopback+1", warn(failureAt("a", findingid.NUMA, nicOf(0))), warn(loopback))
	expect("a bridge's hint is about each device", "fail:a:nic-loopback+1", loopback,
		warn(failureAt("a", findingid.PCIeACS, bridge, gpuOf(1), nicOf(0))))
	expect("a bridge explains itself", "fail:a:pcie-link+1", gen5SlotOf(bridge, 8),
		failureAt("a", findingid.PCIeAER, bridge, gpuOf(0), nicOf(0)))
	expect("the tested device comes before the related one", "fail:a:pcie-link+0 fail:a:pcie-aer+1", gen5SlotOf(gpuOf(0), 8),
		failureAt("a", findingid.PCIeAER, nicOf(0)), loopback)
	acs := func(node string) record.Finding { return failureAt(node, findingid.PCIeACS) }
	expect("a shared setting hides no slow port", "fail:a:pcie-acs+0 fail:a:nic-loopback+0 fail:b:pcie-acs+0",
		acs("a"), acs("b"), missingLimitAt(20, loopback))
}

func TestFaultsOfCulprits(t *testing.T) {
	type culprits = []pairs.Culprit
	expect := func(rule, want string, flagged culprits, found ...record.Finding) {
		t.Helper()
		in := pairedInput(flagged...)
		expectThat(t, rule, want, outlineOfFaults(in.findFaults(in.Nodes, found)))
	}
	as := func(v record.Verdict, c pairs.Culprit) pairs.Culprit {
		c.Verdict = v
		return c
	}
	cable := func(node string, rail int) record.Finding {
		return failureAt(node, findingid.RDMACounters, nicOf(rail))
	}
	port, node, leaf := culpritAt14(pairs.Port, "a", 1), culpritAt14(pairs.Node, "a"), culpritAt14(pairs.Leaf, "a b c", 1)
	suspects, down := as(record.Unknown, culpritAt14(pairs.Undecided, "a b c", 1)), as(record.Unknown, port)
	down.Down = "mlx5_1:1"
	const ofA, ofB = "fail:a:rdma-counters", " fail:b:rdma-counters+0"
	expect("an inconclusive port is not a symptom", ofA+"+0", culprits{as(record.Unknown, port)}, cable("a", 1))
	expect("a port that is down is one", ofA+"+1", culprits{down}, cable("a", 1))
	expect("suspects are a fault", "unknown::pairs+0", culprits{suspects})
	expect("one faulty suspect clears the others", ofA+"+1", culprits{suspects}, cable("a", 1))
	expect("but not on another rail", ofA+"+0 unknown::pairs+0", culprits{suspects}, cable("a", 0))
	expect("the slot with the port's rate comes first", ofA+"+0 fail:a:pcie-link+1", culprits{port}, cable("a", 1), gen5SlotOf(nicOf(1), 4))
	expect("also if it was found first", "fail:a:pcie-link+1 "+ofA+"+0", culprits{port}, gen5SlotOf(nicOf(1), 4), cable("a", 1))
	expect("another slot does not", ofA+"+1 fail:a:pcie-link+0", culprits{port}, cable("a", 1), gen5SlotOf(nicOf(1), 8))
	expect("nor that of another NIC", ofA+"+1 fail:a:pcie-link+0", culprits{port}, cable("a", 1),
		gen5SlotOf(record.Device{Name: "mlx5_2", Class: record.NICs}, 4))
	expect("one cable explains no node", ofA+"+0 fail:a:pairs+0", culprits{node}, cable("a", 0))
	expect("all its cables do", ofA+"+1 "+ofA+"+0 "+ofA+"+0", culprits{node}, cable("a", 0), cable("a", 1), cable("a", 2))
	expect("two healthy nodes show a slow leaf", ofA+"+0 fail::pairs+0", culprits{leaf}, cable("a", 1))
	expect("one does not", ofA+"+1"+ofB, culprits{leaf}, cable("a", 1), cable("b", 1))
	expect("every pair is one of the table's nodes", ofA+"+1"+ofB+" fail:c:rdma-counters+0 fail:d:rdma-counters+0",
		culprits{culpritAt14(pairs.All, "", 1)}, cable("a", 1), cable("b", 1), cable("c", 1), cable("d", 1))
	expect("a suspected port takes the verdict of its block", "fail:a:pairs+1", culprits{as(record.Warn, port)},
		jointFailure(findingid.NCCL, "a b"))
	expect("a shared setting hides no slow port", "fail:a:pcie-acs+0 fail:a:pairs+0 fail:b:pcie-acs+0", culprits{port},
		failureAt("a", findingid.PCIeACS), failureAt("b", findingid.PCIeACS))
}

func TestHiddenDeviceIsNoProblem(t *testing.T) {
	in := Input{indexed: &index{devices: []judgedDevice{
		{finding: failureAt("a", findingid.GPUPeerCopy), hidden: true}, {finding: failureAt("b", findingid.GPUPeerCopy), gbps: 7},
	}}}
	all := in.problemsOf(map[string]int{"a": 0, "b": 1}, [][]record.Finding{{failureAt("", findingid.Data)}})
	expectValues(t, "2 7 false true", len(all), all[0].test.gbps, all[0].ofSeveral, all[1].ofSeveral)
}

func TestWhichSharedFaultExplainsWhich(t *testing.T) {
	leaf := func(change func(*pairs.Culprit)) *problem {
		return problemOfCulprit(variantOf(culpritAt14(pairs.Leaf, "a b", 1), change))
	}
	joint := func(id, nodes string) *problem { return locatedProblem(jointFailure(id, nodes)) }
	onNCCL := func(c reason, nodes string) *problem {
		p := joint(findingid.Limit, nodes)
		p.collective = &slowCollective{cause: c}
		return p
	}
	block, data := joint(findingid.Limit, "a b"), joint(findingid.Data, "")
	for rule, c := range map[string]struct {
		root, p *problem
		want    bool
	}{
		"the other direction":         {leaf(nil), leaf(func(c *pairs.Culprit) { c.Direction = pairs.Both }), true},
		"another kind":                {leaf(nil), leaf(func(c *pairs.Culprit) { c.Kind = pairs.Path }), false},
		"another leaf":                {leaf(nil), leaf(func(c *pairs.Culprit) { c.Leaf = "x" }), false},
		"other nodes":                 {leaf(nil), leaf(func(c *pairs.Culprit) { c.Nodes[1] = "c" }), false},
		"another rail":                {leaf(nil), leaf(func(c *pairs.Culprit) { c.Rails[0] = 2 }), false},
		"a block explains no leaf":    {block, leaf(nil), false},
		"a leaf explains a block":     {leaf(nil), block, true},
		"the same cause in NCCL":      {onNCCL(missingNVLS, "c d"), onNCCL(missingNVLS, "a b"), true},
		"another cause in NCCL":       {onNCCL(missingNVLS, "a b"), onNCCL(ncclOrFabric, "a b"), false},
		"a cause of its own":          {block, onNCCL(missingNVLS, "a b"), false},
		"wrong data again":            {data, data, true},
		"wrong data of a node":        {data, locatedProblem(failureAt("z", findingid.Data)), false},
		"speed explains no data":      {block, data, false},
		"data explains no speed":      {data, block, false},
		"speed explains no launch":    {block, joint(findingid.Launch, "a b"), false},
		"the fabric explains a block": {joint(findingid.LineRate, ""), block, true},
		"a block explains the set":    {block, joint(findingid.Soak, ""), true},
	} {
		expectThat(t, rule, fmt.Sprint(c.want), sharedFaultBehind(c.p, []*fault{{root: c.root}}) != nil)
	}
	byNode := map[string][]*fault{"a": {{root: locatedProblem(failureAt("a", findingid.GPUXid)), verdict: record.Fail}}}
	isOfNode := func(c reason) bool { return new(Input).nodeFaultBehind(onNCCL(c, "a b"), byNode, nil) != nil }
	expectThat(t, "a node explains missing NVLS, but not the fabric", "true false", isOfNode(missingNVLS), isOfNode(ncclOrFabric))
}

func TestCulpritSpeaksForItsLoopback(t *testing.T) {
	const kept = "nic-loopback pairs"
	for rule, c := range map[string]struct {
		change func(root, symptom *problem)
		want   string
	}{
		"a port with a cause": {func(_, _ *problem) {}, "pairs nic-loopback"},
		"a check stays":       {func(r, _ *problem) { r.finding.ID = findingid.PCIeLink }, "pcie-link pairs"},
		"no culprit":          {func(_, s *problem) { s.culprit = nil }, kept},
		"several nodes":       {func(_, s *problem) { s.ofSeveral = true }, kept},
		"no cause":            {func(_, s *problem) { s.diagnosis.cause = unknownCause }, kept},
		"several ports":       {func(_, s *problem) { s.places = append(s.places, place{}) }, kept},
	} {
		root, symptom := locatedProblem(failureAt("a", findingid.NICLoopback, nicOf(0))), problemOfCulprit(culpritAt14(pairs.Port, "a", 0))
		symptom.diagnosis = &diagnosis{cause: insideNode}
		c.change(root, symptom)
		f := fault{root: root, symptoms: []*problem{symptom}}
		f.preferCulprit()
		expectThat(t, rule, c.want, f.root.finding.ID, f.symptoms[0].finding.ID)
	}
}

func TestFailedDevicesOfMostNodesAreShared(t *testing.T) {
	in := pairedInput(culpritAt14(pairs.All, ""))
	in.Table, in.Profile = nil, &profile.Profile{Limits: []profile.Limit{{Test: profile.LoopbackTest, AtLeast: 45, Unit: "GB/s"}}}
	for i, gbps := range []float64{300, 100, 300} {
		in.Results = append(in.Results, loopbackResult(in.Nodes[i], "mlx5_0:1", "host", gbps, 400))
	}
	var got []any
	for _, f := range in.explain(in.Nodes) {
		got = append(got, f.root.finding.Node, f.root.onMost, f.root.diagnosis.slowAlike)
	}
	expectThat(t, "b is slower still, and all three are slow", "a true 3 b false 3 c true 3", got[:9]...)
}
