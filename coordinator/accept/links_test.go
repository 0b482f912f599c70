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
