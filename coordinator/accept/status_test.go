package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestListsKeepNamesApart(t *testing.T) {
	for _, c := range []struct{ good, bad, passing, failing string }{
		{"gpu1.example.com", "gpu10.example.com", "gpu1", "gpu10"},
		{"10.0.127.206 fd00::1", "10.0.127.32", "10.0.127.206 fd00::1", "10.0.127.32"},
		{"a", "10.0.127.32", "a", "10.0.127.32"},
		{"a", "10.0.0.1.example.com", "a", "10.0.0.1.example.com"},
		{"gpu01.rack1 gpu02.rack1", "gpu01.rack2", "gpu01.rack1 gpu02", "gpu01.rack2"},
		{"gpu01", "gpu01.rack2", "gpu01", "gpu01.rack2"},
		{"twin a", "twin", "a", "twin"},
	} {
		var r Report
		for _, name := range strings.Fields(c.good) {
			r.Nodes = append(r.Nodes, NodeReport{Node: name, Verdict: record.Pass})
		}
		r.Nodes = append(r.Nodes, NodeReport{Node: c.bad, Verdict: record.Fail})
		passing, failing := strings.Join(r.Passing(), " "), strings.Join(r.Failing(), " ")
		if passing != c.passing || failing != c.failing {
			t.Errorf("%+v: passing %q, failing %q", c, passing, failing)
		}
	}
}

func TestStatusBlamesNoNodeForTheSetup(t *testing.T) {
	const (
		limit = findingid.Limit
		port  = findingid.RDMAPortState
		waits = port + "@1=INIT"
	)
	for _, c := range []struct {
		name  string
		nodes []string // the ids that fail on each; "ID@SUBJECT=GOT" has details, "?ID" is unknown, and "?" means that nothing was measured
		want  string   // the first letter of each status
	}{
		{"one slow node", []string{"", limit, ""}, "pfp"},
		{"one of two", []string{"", limit}, "pf"},
		{"limits of another profile", []string{limit, limit, limit}, "uuu"},
		{"a limit that few reach", []string{limit, limit, ""}, "uup"},
		{"no node shows that the limit can be reached", []string{limit, "?"}, "uu"},
		{"a wrong profile and a real fault", []string{limit, limit + " " + findingid.GPUXid}, "uf"},
		{"too few nodes to compare", []string{"?", "?"}, "uu"},
		{"a port is down", []string{"?", port}, "uf"},
		{"on the only node", []string{port}, "f"},
		{"other ports on most nodes", []string{port + "@1", port + "@2", "?"}, "ffu"},
		{"one port on most nodes, as behind a dead switch", []string{port + "@1", port + "@1", "?"}, "uuu"},
		{"no subnet manager, and a node without RDMA", []string{waits, waits, port + "@2=INIT", waits, ""}, "uuuup"},
		{"no subnet manager, and a bad cable", []string{waits, waits, port + "@1=DOWN"}, "uuf"},
		{"Xid errors on most nodes", []string{findingid.GPUXid, findingid.GPUXid, ""}, "ffp"},
		{"a GPU is missing where all have ACS", []string{findingid.PCIeACS, findingid.PCIeACS + " " + findingid.Hardware}, "uf"},
		{"a GPU is missing on a busy node", []string{"", findingid.GPUProcesses + " " + findingid.Hardware}, "pf"},
		{"an extra NIC", []string{"", "", findingid.NodesEqual}, "ppu"},
		{"a cable was replaced", []string{"", "", findingid.KernelModule}, "ppu"},
		{"a container had other libraries", []string{"", "", findingid.GPUDriver}, "ppu"},
		{"the peer of a running job died", []string{"", "", findingid.GPUProcesses + " " + findingid.RDMACounters}, "ppu"},
		{"errors on an idle port", []string{"", "", findingid.RDMACounters}, "ppf"},
		{"a limit that all tested nodes miss", []string{limit, "?" + findingid.MemlockRegister, "?" + findingid.MemlockRegister}, "uuu"},
		{"no subnet manager", []string{port, port, findingid.Member}, "uuu"},
		{"a worker is missing", []string{"", "", findingid.Member, findingid.NodeAnswer}, "ppuu"},
		{"a worker is killed", []string{"", "", findingid.Launch}, "ppu"},
		{"no provider library", []string{"", "", findingid.MemlockRegister + " " + findingid.NICLoopback}, "ppu"},
		{"no libibverbs", []string{"", "", "?" + findingid.MemlockRegister + " " + findingid.NICLoopback}, "ppu"},
		{"no libibverbs anywhere", []string{"?" + findingid.MemlockRegister}, "u"},
		{"little locked memory", []string{"", "", findingid.Memlock + " " + findingid.Pairs}, "ppu"},
		{"another job has the GPUs", []string{"", "", findingid.GPUProcesses + " " + limit}, "ppu"},
	} {
		var in Input
		for i, ids := range c.nodes {
			node := fmt.Sprint("n", i)
			in.Nodes = append(in.Nodes, node)
			if ids == "?" {
				continue
			}
			in.Findings = append(in.Findings, record.Finding{ID: findingid.Governor, Verdict: record.Pass, Node: node})
			for _, id := range strings.Fields(ids) {
				id, got, _ := strings.Cut(id, "=")
				id, subject, _ := strings.Cut(id, "@")
				f := record.Finding{ID: id, Verdict: record.Fail, Node: node, Subject: subject, Got: got}
				if rest, ok := strings.CutPrefix(id, "?"); ok {
					f.ID, f.Verdict = rest, record.Unknown
				}
				if id == findingid.GPUProcesses {
					f.Verdict = record.Warn
				}
				in.Findings = append(in.Findings, f)
			}
		}
		if got := statusLetters(Judge(in)); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

// In a cluster of two types of node, the profile of one says nothing about the other.
func TestStatusOfAnotherTypeOfNode(t *testing.T) {
	in := Input{Profile: &profile.Profile{Name: "h100", GPUs: &profile.GPUs{Count: 1, Product: "H100"}}}
	for i, model := range []string{"H100", "H100", "H100", "A100"} {
		node := fmt.Sprint("n", i)
		in.Nodes = append(in.Nodes, node)
		in.Topologies = append(in.Topologies, record.Topology{Node: node, GPUs: []record.GPU{{Name: model}}})
		f := record.Finding{ID: findingid.Limit, Verdict: record.Pass, Node: node}
		if i >= 2 {
			f.Verdict = record.Fail
		}
		in.Findings = append(in.Findings, f)
	}
	if got := statusLetters(Judge(in)); got != "ppfu" {
		t.Errorf("%s, want ppfu", got)
	}
}

// Without libcuda a node passes its other tests. That must not lift a taint that it got for a GPU.
func TestStatusOfUntestedGPUs(t *testing.T) {
	in := Input{Nodes: []string{"a", "b"}}
	for _, node := range in.Nodes {
		in.Topologies = append(in.Topologies, record.Topology{Node: node, GPUs: []record.GPU{{Vendor: record.NVIDIA}}})
		in.Findings = append(in.Findings, record.Finding{ID: findingid.Governor, Verdict: record.Pass, Node: node})
	}
	in.Results = []record.Result{{Op: record.HostToDevice, Hosts: []string{"a"}}}
	if got := statusLetters(Judge(in)); got != "pu" {
		t.Errorf("%s, want pu", got)
	}
}

// passingNodes returns an input in which each of n nodes has passed a check.
func passingNodes(n int) (in Input) {
	for i := range n {
		in.Nodes = append(in.Nodes, fmt.Sprint("n", i))
		in.Findings = append(in.Findings, record.Finding{ID: findingid.Governor, Verdict: record.Pass, Node: in.Nodes[i]})
	}
	return in
}

func TestStatusBehindASlowLeaf(t *testing.T) {
	in := passingNodes(6)
	in.Findings = append(in.Findings, PairFindings(in.Nodes, &pairs.Report{Culprits: []pairs.Culprit{
		{Kind: pairs.Leaf, Leaf: "a", Verdict: record.Fail, Nodes: in.Nodes[:2]},
		{Kind: pairs.Node, Verdict: record.Fail, Nodes: in.Nodes[2:3]},
	}})...)
	if got := statusLetters(Judge(in)); got != "uufppp" {
		t.Errorf("%s, want uufppp", got)
	}
}

// Nodes with the same GPUs on another fabric are of another type. One slow port among the right ones is a fault.
func TestStatusOfOtherNICs(t *testing.T) {
	in := passingNodes(4)
	in.Profile = &profile.Profile{Name: "ndr", NICs: &profile.NICs{Count: 2, Gbps: 400}}
	for i, rates := range [][]float64{{400, 400}, {400, 400}, {400, 200}, {200, 200}} {
		node, up := record.Topology{Node: in.Nodes[i]}, true
		for _, gbps := range rates {
			node.NICs = append(node.NICs, record.NIC{RDMA: true, Up: &up, Gbps: &gbps})
		}
		found, _ := in.Profile.Hardware(node)
		in.Topologies, in.Findings = append(in.Topologies, node), append(in.Findings, found...)
	}
	if got := statusLetters(Judge(in)); got != "ppfu" {
		t.Errorf("%s, want ppfu", got)
	}
}

// A node must not lose its taint while the test that it failed is outstanding.
func TestStatusOfAnIncompleteAcceptance(t *testing.T) {
	unfinished, corrupt := passingNodes(2), passingNodes(2)
	unfinished.Stages = []Stage{{Name: "soak", Why: "the time budget was used up"}}
	corrupt.Findings = append(corrupt.Findings, record.Finding{ID: findingid.Data, Verdict: record.Fail})
	for _, in := range []Input{unfinished, corrupt} {
		if got := statusLetters(Judge(in)); got != "uu" {
			t.Errorf("%s, want uu: %+v", got, in)
		}
	}
}

func TestInterruptedPairsNeedNoLongerTests(t *testing.T) {
	in := passingNodes(2)
	in.Stages, in.Table, in.Pairs = []Stage{{Name: pairsStage, Why: "interrupted"}}, &pairs.Table{Nodes: in.Nodes}, &pairs.Report{}
	in.Pairs.Unfinished(in.Table)
	c := Judge(in).Conclusion
	if !strings.Contains(c.Behind, "interrupted") || !strings.HasPrefix(c.Next, "busbw accept") || strings.Contains(c.Next, "--time") {
		t.Errorf("findings %q, next %q; want the interrupt, and the same command", c.Behind, c.Next)
	}
}

func statusLetters(r *Report) (out string) {
	for _, s := range r.Statuses() {
		out += string(s.Status[:1])
	}
	return out
}

func TestWorstStatusOfANameCounts(t *testing.T) {
	r := Report{Nodes: []NodeReport{
		{Node: "a", Status: Passed}, {Node: "b", Status: Passed}, {Node: "c", Status: Unverified}, {Node: "b", Status: Unverified},
		{Node: "c", Status: Failed}, {Node: "b", Status: Passed}, {Node: "c", Status: Unverified},
	}}
	expectValues(t, "[{a passed } {b unverified } {c failed }]", r.Statuses())
}

func TestCensusCountsEachGroup(t *testing.T) {
	node := func(name string, ids ...string) NodeReport {
		n := NodeReport{Node: name, Verdict: record.Fail}
		for _, id := range ids {
			n.Findings = append(n.Findings, failureAt(name, id))
		}
		return n
	}
	const xid, shm = findingid.GPUXid, findingid.Shm
	r := &Report{Profile: "p", fit: map[string]fit{"b": otherType, "c": unusableDevices},
		Nodes:    []NodeReport{node("a", findingid.Member, xid), node("b", xid, shm), node("c", xid, xid), node("d", shm)},
		Partners: []NodeReport{node("e", findingid.NodeAnswer), node("f", xid, shm)}}
	c := new(Input).takeCensus(r)
	expectValues(t, "{4 map[gpu-xid:3 shm:3]} {3 map[gpu-xid:2 shm:2]} 2", c.tested, c.ofType, c.measured)
	expectThat(t, "a node with only a shared failure shows that the set-up works", "true true", c.anyPassed, c.hasProfile)
	r.Nodes[3].Findings, r.Nodes[2].Findings, r.Profile = nil, []record.Finding{{Verdict: record.Pass}}, ""
	c = new(Input).takeCensus(r)
	expectThat(t, "one without a verdict or without devices does not", "false false", c.anyPassed, c.hasProfile)
}

func TestStatusOfFailuresOfTheFabric(t *testing.T) {
	expect := func(rule, want string, found ...record.Finding) {
		t.Helper()
		in := passingNodes(3)
		in.Findings = append(in.Findings, found...)
		expectThat(t, rule, want, statusLetters(Judge(in)))
	}
	on := func(id, node string, rail int, state string) record.Finding { // its texts differ between the nodes
		return record.Finding{ID: id, Verdict: record.Fail, Node: node, Device: nicOf(rail), State: state, Subject: node, Got: node}
	}
	const errors, port, down = findingid.RDMACounters, findingid.RDMAPortState, record.PortDown
	expect("errors on any port of most nodes", "uup", on(errors, "n0", 0, ""), on(errors, "n1", 1, ""))
	expect("errors on two ports of one node", "fpp", on(errors, "n0", 0, ""), on(errors, "n0", 1, ""))
	expect("one port in different states", "ffp", on(port, "n0", 0, down), on(port, "n1", 0, record.PortInit))
	found := []record.Finding{on(port, "n0", 0, down), on(port, "n1", 0, down)}
	expect("one port down on most nodes", "uup", found...)
	expect("and another port on one of them", "fup", append(found, on(port, "n0", 1, down))...)
}

func TestHowFarTheTestsFitANode(t *testing.T) {
	h100, nvidia := &profile.Profile{GPUs: &profile.GPUs{Count: 1, Product: "H100"}}, []record.GPU{{Name: "H100", Vendor: record.NVIDIA}}
	ran := func(op string, hosts ...string) []record.Result { return []record.Result{{Op: op, Hosts: hosts}} }
	check := func(v record.Verdict, id string) Input {
		return Input{Findings: []record.Finding{judgedAs(v, failureAt("a", id))}}
	}
	for rule, c := range map[string]struct {
		in   Input
		gpus []record.GPU
		want fit
	}{
		"its GPU copied":         {Input{Profile: h100, Results: ran(record.HostToDevice, "a")}, nvidia, measurable},
		"only its port ran":      {Input{Results: ran(record.NICLoopback, "a")}, nvidia, unusableDevices},
		"a copy of no one node":  {Input{Results: ran(record.HostToDevice, "a", "b")}, nvidia, unusableDevices},
		"GPU memory was waived":  {Input{HostMemory: true}, nvidia, measurable},
		"another vendor":         {Input{}, []record.GPU{{Vendor: record.AMD}}, measurable},
		"another model":          {Input{Profile: h100, HostMemory: true}, []record.GPU{{Name: "A100"}}, otherType},
		"expected GPUs unread":   {Input{Profile: h100}, nil, unusableDevices},
		"no GPUs expected":       {Input{Profile: new(profile.Profile)}, nil, measurable},
		"no libibverbs":          {check(record.Unknown, findingid.MemlockRegister), nil, unusableDevices},
		"memory was registered":  {check(record.Pass, findingid.MemlockRegister), nil, measurable},
		"another check not made": {check(record.Unknown, findingid.Governor), nil, measurable},
	} {
		c.in.Topologies = []record.Topology{{Node: "a", GPUs: c.gpus, NoGPUs: "no NVML"}}
		expectThat(t, rule, fmt.Sprint(c.want), c.in.fits()["a"])
	}
}
