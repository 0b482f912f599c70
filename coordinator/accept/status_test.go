package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports"
	"busbw/reports/findingid"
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
			r.Nodes = append(r.Nodes, NodeReport{Node: name, Verdict: reports.Pass})
		}
		r.Nodes = append(r.Nodes, NodeReport{Node: c.bad, Verdict: reports.Fail})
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
	)
	for _, c := range []struct {
		name  string
		nodes []string // the ids that fail on each; "?ID" is unknown, and "?" means that nothing was measured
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
		{"on most nodes", []string{port, port, "?"}, "ffu"},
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
			in.Findings = append(in.Findings, reports.Finding{ID: findingid.Governor, Verdict: reports.Pass, Node: node})
			for _, id := range strings.Fields(ids) {
				f := reports.Finding{ID: id, Verdict: reports.Fail, Node: node}
				if rest, ok := strings.CutPrefix(id, "?"); ok {
					f.ID, f.Verdict = rest, reports.Unknown
				}
				if id == findingid.GPUProcesses {
					f.Verdict = reports.Warn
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
	in := Input{Profile: &Profile{Name: "h100", GPUs: &GPUs{Count: 1, Product: "H100"}}}
	for i, model := range []string{"H100", "H100", "H100", "A100"} {
		node := fmt.Sprint("n", i)
		in.Nodes = append(in.Nodes, node)
		in.Topologies = append(in.Topologies, reports.Topology{Node: node, GPUs: []reports.GPU{{Name: model}}})
		f := reports.Finding{ID: findingid.Limit, Verdict: reports.Pass, Node: node}
		if i >= 2 {
			f.Verdict = reports.Fail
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
		in.Topologies = append(in.Topologies, reports.Topology{Node: node, GPUs: []reports.GPU{{Vendor: reports.NVIDIA}}})
		in.Findings = append(in.Findings, reports.Finding{ID: findingid.Governor, Verdict: reports.Pass, Node: node})
	}
	in.Results = []reports.Result{{Op: reports.HostToDevice, Hosts: []string{"a"}}}
	if got := statusLetters(Judge(in)); got != "pu" {
		t.Errorf("%s, want pu", got)
	}
}

func statusLetters(r *Report) (out string) {
	for _, s := range r.Statuses() {
		out += string(s.Status[:1])
	}
	return out
}
