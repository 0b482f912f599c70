package accept

import (
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Nodes n0 and n1 are to be accepted, and n2 to n4 are their partners.
func TestWhichPartnersAreUnfit(t *testing.T) {
	acs, xid, slow := failureAt("", findingid.PCIeACS), failureAt("", findingid.GPUXid), missingLimitAt(100, failureAt("", findingid.Limit))
	between := variantOf(slow, func(f *record.Finding) { f.Measured.Network = true })
	for rule, c := range map[string]struct {
		finding     record.Finding
		nodes, want string // want: the unfit partners, and whether all nodes to accept are excluded
	}{
		"a failure":                 {xid, "n0 n3", "[n3] false"},
		"of all nodes to accept":    {xid, "n0 n1", "[] true"},
		"a warning":                 {judgedAs(record.Warn, xid), "n0 n1 n3", "[] false"},
		"a job":                     {judgedAs(record.Warn, failureAt("", findingid.GPUProcesses)), "n4", "[n4] false"},
		"a setting of most":         {acs, "n0 n1 n2", "[] false"},
		"a setting of few":          {acs, "n0 n2", "[n2] false"},
		"a setting of the partners": {acs, "n2 n3 n4", "[n2 n3 n4] false"},
		"a limit within most nodes": {slow, "n1 n2 n3", "[] false"},
		"a limit between them":      {between, "n1 n2 n3", "[n2 n3] false"},
	} {
		in := passingNodes(5)
		in.Partners, in.Findings = in.Nodes[2:], append(in.Findings, copiesOnNodes(c.finding, c.nodes)...)
		r := Judge(in)
		var unfit []string
		for _, n := range r.Partners {
			if r.Unfit(&n) != "" {
				unfit = append(unfit, n.Node)
			}
		}
		expectThat(t, rule, c.want+" 2 3", unfit, r.AllExcluded(), len(r.Nodes), len(r.Partners))
	}
}

func TestHeadlineListsFitPartnersFirst(t *testing.T) {
	lists := func(replaced []ReplacedPartner, partners ...NodeReport) (got []string) {
		in := Input{Nodes: []string{"a", "b"}, ReplacedPartners: replaced}
		for _, clause := range strings.Split(in.partnersClause(&Report{Partners: partners}), ";")[1:] {
			_, nodes, _ := strings.Cut(clause, ": ")
			got = append(got, "("+nodes+")")
		}
		return got
	}
	bad := NodeReport{Node: "bad", Findings: []record.Finding{failureAt("bad", findingid.GPUXid)}}
	expectValues(t, "[] [(good) (bad)] [(old)]", lists(nil), lists(nil, bad, NodeReport{Node: "good"}),
		lists([]ReplacedPartner{{Node: "old"}}))
	expectValues(t, "; "+AloneText, (&Input{Nodes: []string{"a"}}).partnersClause(new(Report)))
}
