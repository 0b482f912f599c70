package accept

import (
	"fmt"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// busbw check and busbw accept give a node the same status for every failure, alone and among healthy nodes.
func TestCheckStatusIsThatOfAnAcceptance(t *testing.T) {
	for _, e := range append(findingid.All(), findingid.Entry{ID: "of-a-later-release"}) {
		for _, nodes := range []int{1, 3} {
			in := passingNodes(nodes)
			in.Findings = append(in.Findings, record.Finding{ID: e.ID, Verdict: record.Fail, Node: "n0", Subject: "part", Got: "bad"})
			checked, accepted := CheckStatuses(in.Findings, nil, nil)[0], Judge(in).Statuses()[0]
			if checked.Status != accepted.Status || checked.Status == Passed || checked.Reason != "part: bad" {
				t.Errorf("%s on one of %d nodes: check %+v, accept %+v", e.ID, nodes, checked, accepted)
			}
			if checked.Status == Failed && e.Kind != findingid.Node && e.Kind != findingid.Fabric {
				t.Errorf("%s of kind %q drains a node", e.ID, e.Kind)
			}
		}
	}
}

func TestCheckStatusOfTheLocalNode(t *testing.T) {
	busy := record.Finding{ID: findingid.GPUProcesses, Verdict: record.Warn}
	for _, c := range []struct {
		failure     record.Finding
		idle, inUse Status
	}{
		{record.Finding{ID: findingid.RDMAPortState, State: record.PortDown}, Failed, Failed},
		{record.Finding{ID: findingid.RDMAPortState, State: record.PortInit}, Unverified, Unverified},
		{record.Finding{ID: findingid.RDMAPortRate}, Failed, Failed},
		{record.Finding{ID: findingid.GPUCount}, Failed, Failed},
		{record.Finding{ID: findingid.GPUDirect}, Failed, Unverified},
		{record.Finding{ID: findingid.RDMACounters}, Failed, Unverified},
		{record.Finding{ID: findingid.GPUDriver}, Unverified, Unverified},
		{record.Finding{ID: findingid.GPUDriver, Device: record.Device{PCI: "0000:3b:00.0"}}, Failed, Failed},
		{record.Finding{ID: findingid.Memlock}, Unverified, Unverified},
	} {
		c.failure.Verdict = record.Fail
		idle, inUse := CheckStatuses([]record.Finding{c.failure}, nil, nil), CheckStatuses([]record.Finding{c.failure, busy}, nil, nil)
		if len(idle) != 1 || idle[0].Status != c.idle || inUse[0].Status != c.inUse {
			t.Errorf("%+v: idle %v, in use %v", c, idle, inUse)
		}
	}
}

// Of five nodes, n0 has the failure, and the others pass unless a row adds to them.
func TestWhichFailureIsTheNodesOwn(t *testing.T) {
	type change = func(*Input, *record.Finding)
	expect := func(rule string, want Status, id string, changes ...change) {
		t.Helper()
		in, f := passingNodes(5), missingLimitAt(100, failureAt("n0", id))
		in.Profile = &profile.Profile{Name: "any", GPUs: &profile.GPUs{Count: 1, Product: "H100"}}
		for _, change := range changes {
			change(&in, &f)
		}
		in.Findings = append(in.Findings, f)
		if got := Judge(in).Statuses()[0].Status; got != want {
			t.Errorf("%s: %s, expected %s", rule, got, want)
		}
	}
	nodes := func(n int) change {
		return func(in *Input, _ *record.Finding) { in.Nodes, in.Findings = in.Nodes[:n], in.Findings[:n] }
	}
	alsoOn := func(others string) change {
		return func(in *Input, f *record.Finding) { in.Findings = append(in.Findings, copiesOnNodes(*f, others)...) }
	}
	othersAt := func(gbps float64, others string) change {
		return func(in *Input, f *record.Finding) {
			in.Findings = append(in.Findings, copiesOnNodes(missingLimitAt(gbps, *f), others)...)
		}
	}
	beside := func(v record.Verdict, id, on string) change {
		return func(in *Input, _ *record.Finding) {
			in.Findings = append(in.Findings, copiesOnNodes(judgedAs(v, failureAt("", id)), on)...)
		}
	}
	reached := func(in *Input, f *record.Finding) { // by another node
		passed := judgedAs(record.Pass, *f)
		passed.Node, passed.Measured.Value = "n1", f.Measured.Limit
		in.Findings = append(in.Findings, passed)
	}
	otherType := func(in *Input, _ *record.Finding) {
		in.Topologies = []record.Topology{{Node: "n0", GPUs: []record.GPU{{Name: "A100"}}}}
	}
	noRate := func(_ *Input, f *record.Finding) { f.Measured = record.Measured{} }
	onNIC := func(rail int) change { return func(_ *Input, f *record.Finding) { f.Device = nicOf(rail) } }
	together := func(_ *Input, f *record.Finding) { f.Nodes = []string{"n0", "n1"} }
	noDevices, nonePasses := beside(record.Unknown, findingid.MemlockRegister, "n0"), beside(record.Fail, findingid.Launch, "n1")

	expect("hardware on all but one", Failed, findingid.GPUXid, alsoOn("n1 n2 n3"), otherType)
	expect("hardware on all", Unverified, findingid.GPUXid, nodes(2), alsoOn("n1"))
	expect("too few GPUs on half", Failed, findingid.Hardware, nodes(4), alsoOn("n1"))
	expect("too few GPUs on most", Unverified, findingid.Hardware, alsoOn("n1 n2"))
	expect("no profile can be wrong", Failed, findingid.GPUCount, alsoOn("n1 n2"), func(in *Input, _ *record.Finding) { in.Profile = nil })
	expect("another type", Unverified, findingid.Hardware, otherType)
	expect("a driver that does not work", Failed, findingid.GPUDriver, noDevices)
	expect("only it waits for a subnet manager", Failed, findingid.RDMAPortState, nodes(2),
		func(_ *Input, f *record.Finding) { f.State = record.PortInit })
	expect("half fail a test", Failed, findingid.Limit, nodes(4), noRate, alsoOn("n1"))
	expect("most fail it", Unverified, findingid.Limit, noRate, alsoOn("n1 n2"))
	expect("most fail it on one port", Unverified, findingid.NICLoopback, noRate, onNIC(0), alsoOn("n1 n2"))
	expect("most fail it on other ports", Failed, findingid.NICLoopback, noRate, onNIC(1), alsoOn("n1 n2"), onNIC(0))
	expect("most are as slow", Unverified, findingid.Limit, alsoOn("n1 n2"))
	expect("no other node ran the test", Unverified, findingid.Limit)
	expect("slow without its devices", Unverified, findingid.Limit, reached, noDevices)
	expect("slow with little locked memory", Failed, findingid.Limit, reached, beside(record.Fail, findingid.Memlock, "n0"))
	expect("a test fails with it", Unverified, findingid.Limit, noRate, beside(record.Fail, findingid.Memlock, "n0"))
	expect("also if most have so little", Unverified, findingid.Limit, noRate, beside(record.Fail, findingid.Memlock, "n0 n1 n2"))
	expect("a test fails beside another setting", Unverified, findingid.Limit, noRate, beside(record.Fail, findingid.Shm, "n0"))
	expect("beside a setting of most", Failed, findingid.Limit, noRate, beside(record.Fail, findingid.Shm, "n0 n1 n2"))
	expect("slow through its MTU", Unverified, findingid.Limit, reached, beside(record.Fail, findingid.RDMAMTU, "n0"))
	expect("slow with a warning", Failed, findingid.Limit, reached, beside(record.Warn, findingid.Governor, "n0"))
	expect("slow with idle GPUs", Failed, findingid.Limit, reached, beside(record.Pass, findingid.GPUProcesses, "n0"))
	expect("slow with its leaf", Unverified, findingid.Pairs, together)
	expect("the slowest port of four slow nodes", Failed, findingid.Pairs, nodes(4), othersAt(190, "n1 n2"))
	expect("of five", Failed, findingid.Pairs, othersAt(190, "n1 n2"))
	expect("of four, of which half pass", Failed, findingid.Pairs, nodes(4), othersAt(190, "n1"))
	expect("the slowest GPU of four slow nodes", Failed, findingid.GPUCopy, nodes(4), othersAt(190, "n1 n2"))
	expect("GPUDirect of a single node", Failed, findingid.GPUDirect, nodes(1))
	expect("GPUDirect where none passes", Unverified, findingid.GPUDirect, nodes(2), noRate, nonePasses)
	expect("a limit of a single node", Unverified, findingid.Limit, nodes(1))
}

// The findings are numbered from 11.
func TestCheckStatusesWithAProfile(t *testing.T) {
	found := []record.Finding{
		failureAt("", findingid.GPUXid), judgedAs(record.Warn, failureAt("a", findingid.GPUXid)), failureAt("b", findingid.Hardware),
		failureAt("c", findingid.Memlock), failureAt("c", findingid.Hardware), failureAt("a", findingid.Memlock), failureAt("a", findingid.Shm),
		{Node: "d", Verdict: record.Unknown}, {Node: "e", Verdict: record.NA}, {Node: "f", Verdict: record.Pass},
		{Node: "f", Verdict: record.Warn},
	}
	for i := range found {
		found[i].Got = fmt.Sprint(11 + i)
	}
	topologies := []record.Topology{{Node: "b", GPUs: []record.GPU{{Name: "A100"}}}, {Node: "c", GPUs: []record.GPU{{Name: "H100"}}}}
	var got []any
	for _, s := range CheckStatuses(found, &profile.Profile{Name: "h100", GPUs: &profile.GPUs{Count: 8, Product: "H100"}}, topologies) {
		got = append(got, s.Node, s.Status, statedNumbers(s.Reason))
	}
	expectValues(t, "a unverified [16 1] b unverified [13] c failed [15] d unverified [18] e unverified [] f passed []", got...)
}

// Three of five nodes slow down in the soak. Only those that lose clearly more than most are blamed.
func TestSlowdownsOfMostNodes(t *testing.T) {
	for want, kept := range map[string][]float64{"uffpp": {0.88, 0.7, 0.5}, "uuupp": {0.7, 0.7, 0.7}} {
		in := passingNodes(5)
		for i, share := range kept {
			f := failureAt(in.Nodes[i], findingid.Soak)
			f.Measured.Kept, f.Got = share, fmt.Sprint(share)
			in.Findings = append(in.Findings, f)
		}
		if got := statusLetters(Judge(in)); got != want {
			t.Errorf("%v: %s, expected %s", kept, got, want)
		}
	}
}

// Under the profile auto, nobody has said that such a node was ordered with more.
func TestNodeWithHalfOfTheGPUsIsOfAnotherType(t *testing.T) {
	for gpus, want := range map[int]fit{4: otherType, 5: measurable} {
		node, auto := board(h100Model, gpus, 0, 0), &profile.Profile{AsFound: true, GPUs: &profile.GPUs{Count: 8}}
		in := Input{Profile: auto, HostMemory: true, Topologies: []record.Topology{node}}
		expectThat(t, fmt.Sprint(gpus, " GPUs"), fmt.Sprint(want), in.fits()[node.Node])
	}
}
