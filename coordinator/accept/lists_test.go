package accept

import "testing"

func TestListsShortenOnlyUnambiguousNames(t *testing.T) {
	for nodes, want := range map[string]string{
		"a.x::pass b.x::warn c.x::fail d::unknown":  "[a b] [c d]",
		"a.x::pass a.y::fail b.x::pass":             "[a.x b] [a.y]",
		"a.x::pass a.x::pass b.x::pass b.x::fail":   "[a] [b]",
		"10.0.0.1::pass 10.0.0.2.x::fail 7.x::pass": "[10.0.0.1 7.x] [10.0.0.2.x]",
	} {
		var r Report
		for _, f := range findingsFrom(nodes) {
			r.Nodes = append(r.Nodes, NodeReport{Node: f.Node, Verdict: f.Verdict})
		}
		expectValues(t, want, r.Passing(), r.Failing())
	}
	expectValues(t, "::ffff:10.0.0.1", withoutDomain("::ffff:10.0.0.1"))
}
