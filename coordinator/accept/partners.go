package accept

import (
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A ReplacedPartner took part in an earlier attempt, whose results were discarded.
type ReplacedPartner struct{ Node, Why string }

func (p ReplacedPartner) String() string { return p.Node + " is unfit as a partner: " + p.Why }

// setPartnersAside moves the partners of --only out of the report's nodes. They were judged like the others, so that
// a fault is put on the right node, but no list accepts or rejects them.
func (r *Report) setPartnersAside(partners []string) {
	r.Nodes = slices.DeleteFunc(r.Nodes, func(n NodeReport) bool {
		isPartner := slices.Contains(partners, n.Node)
		if isPartner {
			r.Partners = append(r.Partners, n)
		}
		return isPartner
	})
}

func (in *Input) withoutPartners(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return slices.Contains(in.Partners, node) })
}

// Unfit returns why a node would distort the test of another as its partner, or "". A failure that most nodes share does
// not, if the nodes to accept have it too, but in a test between nodes they may have it only because of their partners.
// Nor does a part that is like its peers, unless its block fails the cluster.
func (r *Report) Unfit(n *NodeReport) string {
	for _, f := range worstFirst(n.Findings) {
		isLikePeers := r.shared.isLikePeers(&f) && !(f.IsProfileLimit() && f.Measured.Network)
		isHarmless := isLikePeers || r.shared.has(&f) && !f.Measured.Network && r.anyHas(trialOf(&f))
		if f.Verdict == record.Fail && !isHarmless || IsBusy(f) {
			return textfmt.OneLine(f.Subject + ": " + f.Got)
		}
	}
	return ""
}

// SharesACause reports whether a node has a failure with a common cause, such as a switch, that concerns a node to accept.
func (r *Report) SharesACause(node string) bool {
	isOfNode := func(f *fault) bool { return f.root.finding.Node == node && f.verdict == record.Fail }
	return slices.ContainsFunc(r.Causes, func(c Cause) bool {
		return c.group != nil && c.group.cause != "" && len(c.Nodes) > 0 && slices.ContainsFunc(c.group.members, isOfNode)
	})
}

// IsWitness reports whether the pairs of a partner are slow together with those of a node to accept, as on a whole rail, and it
// has no fault of its own.
func (r *Report) IsWitness(partner *NodeReport) bool {
	isNamed := func(node string) bool {
		return slices.ContainsFunc(r.Nodes, func(n NodeReport) bool { return n.Node == node })
	}
	isTogether := func(f record.Finding) bool {
		return f.ID == findingid.Pairs && !isPassing(f.Verdict) && !r.shared.isLikePeers(&f) && slices.ContainsFunc(f.Nodes, isNamed)
	}
	own := slices.DeleteFunc(slices.Clone(partner.Findings), func(f record.Finding) bool { return len(f.Nodes) > 1 })
	return slices.ContainsFunc(partner.Findings, isTogether) && r.Unfit(&NodeReport{Findings: own}) == ""
}

// anyHas reports whether one of the nodes to accept failed a trial.
func (r *Report) anyHas(key trialKey) bool {
	return slices.ContainsFunc(r.Nodes, func(n NodeReport) bool { return r.shared.trials[key].failed[n.Node] })
}

// AllExcluded reports whether every node to accept has a failure that most nodes do not share, or whose common cause is known.
func (r *Report) AllExcluded() bool {
	return !slices.ContainsFunc(r.Nodes, func(n NodeReport) bool {
		return !slices.ContainsFunc(n.Findings, r.shared.setsApart) && !r.SharesACause(n.Node)
	})
}

// lacksPartners reports whether a test has no verdict, and a busy or faulty partner remains because none could replace it.
func (in *Input) lacksPartners(r *Report) bool {
	isBusy := func(node string) bool { return in.Untested[node].Skipped }
	if slices.ContainsFunc(in.Partners, isBusy) && (in.Pairs == nil || in.Pairs.Doubt != "") {
		return true
	}
	return len(r.Partners) > 0 && sliceutil.All(r.Partners, func(n NodeReport) bool { return r.Unfit(&n) != "" })
}

// AloneText says what the acceptance of a single node leaves open.
const AloneText = "one node alone shows nothing about its cables, the switches or traffic between nodes"

// partnersClause returns the end of the headline: the partners of --only, or that a single node had none.
func (in *Input) partnersClause(r *Report) (clause string) {
	if len(in.Nodes) == 1 {
		if len(in.OtherWorkers) > 0 {
			clause = "; to test those, name it with --only instead of --nodelist or --exclude"
		}
		return "; " + AloneText + clause
	}
	var fit []string
	unfit := sliceutil.Map(in.ReplacedPartners, func(p ReplacedPartner) string { return p.Node })
	for i := range r.Partners {
		if n := &r.Partners[i]; r.Unfit(n) == "" {
			fit = append(fit, n.Node)
		} else {
			unfit = append(unfit, n.Node)
		}
	}
	if len(fit) > 0 {
		clause += "; partners: " + textfmt.Hostlist(fit)
	}
	if len(unfit) > 0 {
		clause += "; busy or unfit as partners: " + textfmt.Hostlist(unfit)
	}
	return textfmt.OneLine(clause)
}
