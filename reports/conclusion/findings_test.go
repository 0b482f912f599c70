package conclusion

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// findingsOfNodes parses a list such as "a=pass b=fail". The id and the remedy of a finding are its node's name.
func findingsOfNodes(list string) (all []record.Finding) {
	for f := range strings.FieldsSeq(list) {
		node, verdict, _ := strings.Cut(f, "=")
		all = append(all, record.Finding{ID: node, Node: node, Verdict: record.Verdict(verdict), Remedy: node})
	}
	return all
}

// Nodes a and c share a warning. The finding between them is changed.
func TestGroupsOfFindings(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*record.Finding)
		want   string
	}{
		"only the node differs": {func(*record.Finding) {}, "[[a b c] [z]]"},
		"a node twice":          {func(f *record.Finding) { f.Node, f.Remedy = "a", "other" }, "[[a c] [z]]"},
		"no node":               {func(f *record.Finding) { f.Node = "" }, "[[a c] [z]]"},
		"a node in two groups":  {func(f *record.Finding) { f.Node = "z" }, "[[a z c] [z]]"},
		"another id":            {func(f *record.Finding) { f.ID = "other" }, "[[a c] [b] [z]]"},
		"another subject":       {func(f *record.Finding) { f.Subject = "other" }, "[[a c] [b] [z]]"},
		"another value":         {func(f *record.Finding) { f.Got = "other" }, "[[a c] [b] [z]]"},
		"another limit":         {func(f *record.Finding) { f.Want = "other" }, "[[a c] [b] [z]]"},
		"a worse verdict":       {func(f *record.Finding) { f.Verdict = record.Fail }, "[[b] [a c] [z]]"},
	} {
		all := findingsOfNodes("z=pass a=warn b=warn c=warn")
		for i := range all {
			all[i].ID = "mtu"
		}
		c.change(&all[2])
		var got [][]string
		for _, g := range GroupFindings(all) {
			got = append(got, g.Nodes)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestPortsWithOneCauseAreOneGroup(t *testing.T) {
	var ports []record.Finding
	for i := range 8 {
		ports = append(ports, record.Finding{ID: "a", Verdict: record.Fail, Subject: fmt.Sprintf("mlx5_%d port 1", i), Got: "INIT"})
	}
	if got := GroupFindings(ports); len(got) != 1 {
		t.Errorf("%d groups", len(got))
	}
}

func TestFindingsLeadWithTheWorst(t *testing.T) {
	benchmark := []record.Finding{{ID: findingid.Benchmark, Verdict: record.Unknown, Remedy: "import"}}
	for name, c := range map[string]struct {
		findings        []record.Finding
		verdict         record.Verdict
		blamed, next    string // blamed: the node, and the number of further findings
		clear, unjudged bool
	}{
		"no checks":   {verdict: record.Unknown, next: "default"},
		"a pass":      {findings: findingsOfNodes("11=pass"), verdict: record.Pass, next: "default", clear: true},
		"unknown":     {findings: findingsOfNodes("11=unknown"), verdict: record.Unknown, next: "default", clear: true},
		"a warning":   {findings: findingsOfNodes("11=pass 12=warn"), verdict: record.Warn, blamed: "12", next: "12"},
		"failures":    {findings: findingsOfNodes("11=warn 12=fail 13=fail"), verdict: record.Fail, blamed: "12 1", next: "12"},
		"no remedy":   {findings: findingsOfNodes("=fail"), verdict: record.Fail, next: "default"},
		"a benchmark": {findings: benchmark, verdict: record.Unknown, next: "import", unjudged: true},
		"a benchmark after a pass": {
			findings: append(findingsOfNodes("11=pass"), benchmark...), verdict: record.Unknown, next: "import", unjudged: true},
		"a benchmark after a failure": {
			findings: append(findingsOfNodes("11=fail"), benchmark...), verdict: record.Fail, blamed: "11", next: "11", unjudged: true},
	} {
		got := FromFindings(c.findings, "default")
		if got.Verdict != c.verdict || numbersIn(got.Behind) != c.blamed || got.Next != c.next ||
			(got.Behind == "none") != c.clear || (got.Data != "") != c.unjudged {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// What all nodes share, or what is built that way, comes after a warning about single nodes.
func TestNextStepIsForTheOddNode(t *testing.T) {
	warning := func(node, id string) record.Finding {
		return record.Finding{ID: id, Verdict: record.Warn, Node: node, Subject: id, Remedy: "fix " + id}
	}
	byDesign := warning("a", "slot")
	byDesign.State = record.ByDesign
	found := []record.Finding{byDesign, warning("a", "rate"), warning("b", "rate"), warning("b", "link")}
	for n, want := range map[int]string{1: "fix slot", 3: "fix rate", 4: "fix link"} {
		if got := FromFindings(found[:n], "").Next; got != want {
			t.Errorf("of %d findings: %q, expected %q", n, got, want)
		}
	}
}
