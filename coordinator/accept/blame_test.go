package accept

import (
	"fmt"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/findingid"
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

// Unless a row changes that, node a is the only one of five with the failure, and the others passed.
func TestWhichFailureIsTheNodesOwn(t *testing.T) {
	type scene struct {
		census
		finding, other record.Finding
	}
	type change = func(*scene)
	expect := func(rule string, want bool, id string, changes ...change) {
		t.Helper()
		s := scene{finding: missingLimitAt(100, failureAt("a", id))}
		few := group{5, map[string]int{id: 1}}
		s.census = census{tested: few, ofType: few, measured: few, anyPassed: true, hasProfile: true,
			shared: new(Input).newSharing(passingNodes(5).Findings, copiesOnNodes(failureAt("", findingid.Shm), "n0 n1 n2"))}
		for _, change := range changes {
			change(&s)
		}
		expectThat(t, rule, fmt.Sprint(want), s.isOwnFault(&NodeReport{Node: "a", Findings: []record.Finding{s.other, s.finding}}, &s.finding))
	}
	tested := func(n, of int) change {
		return func(s *scene) { s.tested = group{of, map[string]int{s.finding.ID: n}} }
	}
	ofType := func(n, of int) change {
		return func(s *scene) { s.ofType = group{of, map[string]int{s.finding.ID: n}} }
	}
	measured := func(n, of int) change {
		return func(s *scene) { s.measured = group{of, map[string]int{s.finding.ID: n}} }
	}
	with := func(f fit) change { return func(s *scene) { s.fit = map[string]fit{"a": f} } }
	beside := func(v record.Verdict, id string) change {
		return func(s *scene) { s.other = judgedAs(v, failureAt("a", id)) }
	}
	othersAt := func(gbps float64, nodes string, paired int) change {
		return func(s *scene) {
			in := Input{Table: &pairs.Table{Nodes: make([]string, paired)}}
			s.shared = in.newSharing(append(copiesOnNodes(missingLimitAt(gbps, s.finding), nodes), s.finding))
		}
	}
	nonePassed := func(s *scene) { s.anyPassed = false }
	together := func(s *scene) { s.finding.Nodes = []string{"a"} }

	expect("hardware on all but one", true, findingid.GPUXid, tested(4, 5), ofType(4, 5), with(otherType))
	expect("hardware on all", false, findingid.GPUXid, tested(2, 2))
	expect("too few GPUs on half", true, findingid.Hardware, ofType(2, 4))
	expect("too few GPUs on most", false, findingid.Hardware, ofType(3, 5))
	expect("no profile can be wrong", true, findingid.GPUCount, ofType(3, 5), func(s *scene) { s.hasProfile = false })
	expect("another type", false, findingid.Hardware, with(otherType))
	expect("a driver that does not work", true, findingid.GPUDriver, with(unusableDevices))
	expect("only it waits for a subnet manager", true, findingid.RDMAPortState, tested(1, 2),
		func(s *scene) { s.finding.State = record.PortInit })
	expect("half are slow", true, findingid.Limit, measured(2, 4))
	expect("most are slow", false, findingid.Limit, measured(3, 5))
	expect("most are as slow", false, findingid.Limit, othersAt(100, "b c", 5))
	expect("slow without its devices", false, findingid.Limit, with(unusableDevices))
	expect("slow with a setting of its own", false, findingid.Limit, beside(record.Fail, findingid.Memlock))
	expect("slow with a setting of most", true, findingid.Limit, beside(record.Fail, findingid.Shm))
	expect("slow with a warning", true, findingid.Limit, beside(record.Warn, findingid.Governor))
	expect("slow with idle GPUs", true, findingid.Limit, beside(record.Pass, findingid.GPUProcesses))
	expect("slow with its leaf", false, findingid.Pairs, together)
	expect("slow in a block", true, findingid.Limit, together)
	expect("the slowest port of four slow nodes", false, findingid.Pairs, othersAt(190, "b c", 4))
	expect("of five", true, findingid.Pairs, othersAt(190, "b c", 5))
	expect("of four, of which half pass", true, findingid.Pairs, othersAt(190, "b", 4))
	expect("the slowest GPU of four slow nodes", true, findingid.GPUCopy, othersAt(190, "b c", 4))
	expect("GPUDirect of a single node", true, findingid.GPUDirect, tested(1, 1), nonePassed)
	expect("GPUDirect where none passes", false, findingid.GPUDirect, tested(1, 2), nonePassed)
	expect("a limit of a single node", false, findingid.Limit, tested(1, 1), nonePassed)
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
