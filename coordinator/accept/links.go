package accept

import (
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// What to rule out before a node is blamed for a slow test with other nodes.
const (
	repairLinksFirst = "first rule out what slows the pairs, which can explain this too; then test again"
	ruleOutUplinks   = "the links to its partners' switches can explain this too: test it again with nodes of its own leaf switch, " +
		"and compare its NCCL settings with theirs"
)

// doubtNode keeps a problem from failing its node if links between switches can explain it. The pair stage tells the two apart
// itself. Later tests cannot, because they give a node few partners.
func (in *Input) doubtNode(p *problem) {
	f := &p.finding
	if isOfLaterTest := f.Measured.Network && f.Node != "" && f.ID != findingid.Pairs; !isOfLaterTest {
		return
	}
	switch {
	case in.hasSlowLinks():
		f.Measured.OfPaths, f.Remedy = true, repairLinksFirst
	case f.Measured.Collective.Nodes > 2: // with new partners, a block can cross more uplinks, and its own flows collide
		f.Measured.OfPaths, f.Remedy = true, ruleOutUplinks
	}
}

// hasSlowLinks reports whether the pair stage or the pairs on NCCL found anything slow outside one node.
func (in *Input) hasSlowLinks() bool {
	failsOnNCCL := func(f record.Finding) bool { return f.ID == findingid.NCCL && failsFabric(f) }
	return in.Pairs != nil && in.Pairs.HasSlowLinks() || slices.ContainsFunc(in.Findings, failsOnNCCL)
}

func failsFabric(f record.Finding) bool { return f.Verdict == record.Fail && f.Node == "" }
