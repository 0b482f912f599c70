package pairs

import (
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// The subject is what a finding blames; the remedy must send its reader to that part.
func TestSubjectAndRemedyOfEachPart(t *testing.T) {
	one, two := []string{"a"}, []string{"a", "b"}
	for _, c := range []struct {
		culprit         Culprit
		subject, remedy string
	}{
		{Culprit{Kind: All}, "every pair", "settings"},
		{Culprit{Kind: All, GPUs: true}, "every pair", "fabric manager"},
		{Culprit{Kind: Leaf, Rails: []int{3, 1}}, "the leaf of rail 1, 3", "firmware"},
		{Culprit{Kind: Leaf, Leaf: "L", Rails: []int{2}}, "leaf L rail 2", "firmware"},
		{Culprit{Kind: Uplink, Leaf: "L and M"}, "uplink between L and M", "switches"},
		{Culprit{Kind: Uplink, Leaf: "L and M", GPUs: true}, "link between GPUs uplink between L and M", "sockets"},
		{Culprit{Kind: Node, Nodes: one}, "node a", "drain"},
		{Culprit{Kind: Node, Nodes: one, GPUs: true}, "GPU a", "nvlink -s"},
		{Culprit{Kind: Node, Nodes: one, OneMachine: true}, "node a", "CPUs"},
		{Culprit{Kind: Port, Nodes: one, Rails: []int{0}, Side: Sending}, "NIC or cable a rail 0, sending", "PCIe speed"},
		{Culprit{Kind: Port, Nodes: one, Down: "mlx5_0:1"}, "NIC or cable a", "busbw check"},
		{Culprit{Kind: Port, Nodes: one, Down: "mlx5_0:1", Fix: "its fix"}, "NIC or cable a", "its fix"},
		{Culprit{Kind: Path, Nodes: two, GPUs: true}, "path a – b", "topo -m"},
		{Culprit{Kind: Path, Nodes: two, Side: Sending}, "path a → b", "routing"},
		{Culprit{Kind: Undecided, Nodes: two, OneMachine: true}, "undecided a or b", "partners"},
		{Culprit{Kind: Undecided, Nodes: two, GPUs: true, Try: []Probe{{Name: "a with c"}}}, "undecided a or b", "a with c"},
		{Culprit{Kind: Undecided, Nodes: two, Decide: "--rounds 7"}, "undecided groups of nodes, or slow nodes", "--rounds 7"},
	} {
		f := (&Report{Culprits: []Culprit{c.culprit}}).Findings()[0]
		if f.Subject != c.subject || !strings.Contains(f.Remedy, c.remedy) {
			t.Errorf("%q with remedy %q, want %q with %q", f.Subject, f.Remedy, c.subject, c.remedy)
		}
	}
	names := strings.Split("abcdefg", "")
	expectByRule(t, "a few nodes are listed", "g, b, c, d, e, f", listNodes(names, []int{6, 1, 2, 3, 4, 5}))
	long := sliceutil.Map(names, func(name string) string { return "compute-node-" + name })
	expectByRule(t, "a long list is cut", "compute-node-g, compute-node-b, compute-node-c, compute-node-d and 2 more",
		listNodes(long, []int{6, 1, 2, 3, 4, 5}))
}

// The values are the node, the device, the numbers reached and expected, and the evidence.
func TestFindingOfACulprit(t *testing.T) {
	one := []string{"a"}
	for rule, c := range map[string]struct {
		culprit Culprit
		want    string
	}{
		"a port":        {Culprit{Nodes: one, port: "mlx5_2:1", GBps: 24, Want: 45}, "a mlx5_2:1 [24] [45] [low]"},
		"a down port":   {Culprit{Nodes: one, port: "mlx5_2:1", Down: "mlx5_3:1", Want: 45}, "a mlx5_3:1 [] [] [low]"},
		"two nodes":     {Culprit{Nodes: []string{"a", "b"}, GBps: 0.25, Want: 0.5}, "[0.25] [0.5] [low]"},
		"wrong data":    {Culprit{Wrong: true, Want: 45}, "[] [] [low]"},
		"a failed test": {Culprit{GBps: FailedGBps}, "[0] [] [low]"},
		"close values":  {Culprit{GBps: 44.999, Want: 45.001}, "[44.999] [45.001] [low]"},
		"members":       {Culprit{GBps: 24, Members: "7"}, "[24 7] [] [low]"},
		"a cause":       {Culprit{Why: []string{"x", "y"}, Cause: "slot"}, "[0] [] [x y low slot]"},
	} {
		c.culprit.Verdict, c.culprit.Confidence = record.Warn, record.ConfidenceLow
		all := (&Report{Culprits: []Culprit{c.culprit}, Fabric: []record.Finding{{ID: "line-rate"}}}).Findings()
		f, evidence := all[0], []string{}
		for _, e := range f.Evidence {
			evidence = append(evidence, e.Value)
		}
		expectByRule(t, rule, "pairs warn line-rate "+c.want,
			f.ID, f.Verdict, all[1].ID, f.Node, f.Device, printedNumbers(f.Got), printedNumbers(f.Want), evidence)
	}
}

func TestWhatCountsAsFound(t *testing.T) {
	for v, want := range map[record.Verdict]string{record.Fail: "true true", record.Warn: "true false", record.Unknown: "false false"} {
		part, fabric := Report{Culprits: []Culprit{{Verdict: record.Unknown}, {Verdict: v}}}, Report{Fabric: []record.Finding{{Verdict: v}}}
		expectByRule(t, string(v), want, part.Found(), fabric.Found())
	}
	c := Culprit{Verdict: record.Fail, Why: []string{"slow"}}
	c.downgrade("noisy")
	expectByRule(t, "a downgraded part", "unknown low [slow noisy] false", c.Verdict, c.Confidence, c.Why, c.established())
}

func TestPartsThatKeepANodeFromPassing(t *testing.T) {
	for kind, want := range map[Kind]string{
		All: "true true", Node: "true false", Port: "true false", Undecided: "true false",
		Leaf: "false false", Uplink: "false false", Path: "false false",
	} {
		c := Culprit{Kind: kind, Nodes: []string{"a"}}
		expectByRule(t, string(kind), want, c.implicates("a"), c.implicates("b"))
	}
}
