package accept

import (
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestWhenLinksCanExplainALaterTest(t *testing.T) {
	culprit := func(kind pairs.Kind, nodes ...string) Input {
		return Input{Pairs: &pairs.Report{Culprits: []pairs.Culprit{{Kind: kind, Nodes: nodes, GBps: 42, Want: 45}}}}
	}
	fabric := func(v record.Verdict) Input {
		return Input{Pairs: &pairs.Report{Fabric: []record.Finding{{ID: findingid.Oversubscription, Verdict: v}}}}
	}
	onNCCL := Input{Pairs: &pairs.Report{}, Findings: []record.Finding{{ID: findingid.NCCL, Verdict: record.Fail}}}
	nodeOnNCCL := Input{Pairs: &pairs.Report{}, Findings: []record.Finding{failureAt("a", findingid.NCCL)}}
	narrowMiss := culprit(pairs.All)
	narrowMiss.Pairs.Culprits[0].GBps = 44
	const own = "its own"
	for name, c := range map[string]struct {
		in     Input
		nodes  int // of the later test
		remedy string
	}{
		"no pairs":                        {Input{}, 2, own},
		"a port elsewhere":                {culprit(pairs.Port, "b"), 2, own},
		"a node elsewhere":                {culprit(pairs.Node, "b"), 2, own},
		"a stated oversubscription":       {fabric(record.Pass), 2, own},
		"a test within the node":          {culprit(pairs.Uplink), 1, own},
		"a limit among the healthy pairs": {narrowMiss, 2, own},
		"an uplink":                       {culprit(pairs.Uplink), 2, repairLinksFirst},
		"an uplink on NCCL":               {onNCCL, 2, repairLinksFirst},
		"only this node on NCCL":          {nodeOnNCCL, 2, own},
		"a path":                          {culprit(pairs.Path, "b", "c"), 2, repairLinksFirst},
		"a shared loss":                   {culprit(pairs.Undecided, "b", "c", "d"), 2, repairLinksFirst},
		"an exceeded oversubscription":    {fabric(record.Fail), 2, repairLinksFirst},
		"a block of three":                {Input{}, 3, ruleOutUplinks},
	} {
		p := &problem{finding: record.Finding{ID: findingid.Limit, Verdict: record.Fail, Node: "a", Remedy: own}}
		p.finding.Measured.Network, p.finding.Measured.Collective.Nodes = c.nodes > 1, c.nodes
		c.in.doubtNode(p)
		if f := p.finding; f.Remedy != c.remedy || f.Measured.OfPaths != (c.remedy != own) {
			t.Errorf("%s: the paths can explain it: %t; the remedy is %q", name, f.Measured.OfPaths, f.Remedy)
		}
	}
}

func TestSlowLinksExcuseNeitherTheFabricNorAPortOfThePairs(t *testing.T) {
	in := Input{Pairs: &pairs.Report{Culprits: []pairs.Culprit{{Kind: pairs.Uplink, GBps: 42, Want: 45}}}}
	for _, f := range []record.Finding{{ID: findingid.Limit}, {ID: findingid.Pairs, Node: "a"}} {
		f.Verdict, f.Measured.Network, f.Measured.Collective.Nodes = record.Fail, true, 4
		p := &problem{finding: f}
		if in.doubtNode(p); p.finding.Measured.OfPaths {
			t.Errorf("the paths excuse %s of the node %q", f.ID, f.Node)
		}
	}
}

// withLeaves returns the pairs of three nodes with two ports each.
func withLeaves(leaves ...string) Input {
	return Input{Table: &pairs.Table{Nodes: []string{"a", "b", "c"}, Rails: 2, Leaf: leaves}, Pairs: &pairs.Report{}}
}

func TestWhenItsUplinksCanExplainTheSoakOfANode(t *testing.T) {
	slow := func(node string, device record.Device, overNetwork bool) record.Finding {
		f := failureAt(node, findingid.Soak)
		f.Device, f.Measured.Network = device, overNetwork
		return f
	}
	first, second := slow("a", nicOf(0), true), slow("a", nicOf(1), true)
	alone, beside := withLeaves("x", "y", "y"), withLeaves("x", "x", "y")
	for name, c := range map[string]struct {
		in    Input
		found []record.Finding
		want  bool
	}{
		"all its ports":              {alone, []record.Finding{first, second}, true},
		"the node as a whole":        {alone, []record.Finding{slow("a", record.Device{}, true)}, true},
		"one port":                   {alone, []record.Finding{first}, false},
		"one port and its GPUs":      {alone, []record.Finding{first, slow("a", gpuOf(0), false)}, false},
		"one port, and another node": {alone, []record.Finding{first, slow("b", nicOf(1), true)}, false},
		"beside a node of its leaf":  {beside, []record.Finding{first, second}, false},
		"the leaves are not known":   {withLeaves(), []record.Finding{first, second}, false},
	} {
		c.in.Findings = c.found
		p := &problem{finding: c.found[0]}
		if c.in.doubtNode(p); p.finding.Measured.OfPaths != c.want {
			t.Errorf("%s: its uplinks can explain it: %t", name, !c.want)
		}
	}
}

func TestWhenItsUplinksCanExplainThePairsOfANode(t *testing.T) {
	slow := func(kind pairs.Kind, isSteady bool, nodes ...string) pairs.Culprit {
		return pairs.Culprit{Kind: kind, Nodes: nodes, Rails: []int{0}, GBps: 30, Steady: isSteady}
	}
	port, varying := slow(pairs.Port, true, "a"), slow(pairs.Port, false, "a")
	whole, dead, unsteady := slow(pairs.Node, true, "a"), varying, varying
	whole.Rails, dead.GBps, unsteady.Unsteady = nil, pairs.FailedGBps, &pairs.Dips{}
	alone, replaced := withLeaves("x", "y", "y"), withLeaves()
	replaced.HasOnly = true
	for name, c := range map[string]struct {
		in       Input
		culprits []pairs.Culprit
		want     bool
	}{
		"all its ports":                {alone, []pairs.Culprit{whole}, true},
		"a port whose rate varies":     {alone, []pairs.Culprit{varying}, true},
		"the same of a replaced node":  {replaced, []pairs.Culprit{varying}, true},
		"an unsteady port beside one":  {alone, []pairs.Culprit{unsteady, varying}, true},
		"a steady port":                {alone, []pairs.Culprit{port}, false},
		"a dead port":                  {alone, []pairs.Culprit{dead}, false},
		"an unsteady port":             {alone, []pairs.Culprit{unsteady}, false},
		"another node varies":          {alone, []pairs.Culprit{port, slow(pairs.Port, false, "b")}, false},
		"a path varies":                {alone, []pairs.Culprit{port, slow(pairs.Path, false, "a", "b")}, false},
		"beside a node of its leaf":    {withLeaves("x", "x", "y"), []pairs.Culprit{whole, varying}, false},
		"a delivery of unknown leaves": {withLeaves(), []pairs.Culprit{whole, varying}, false},
	} {
		c.in.Pairs = &pairs.Report{Culprits: c.culprits}
		if c.in.mayBeBehindUplinks(&c.culprits[0]) != c.want {
			t.Errorf("%s: its uplinks can explain it: %t", name, !c.want)
		}
	}
}
