package diff

import (
	"regexp"
	"strings"
	"testing"

	"busbw/reports/conclusion"
	"busbw/reports/record"
)

func onSockets(nodes ...string) record.Failure {
	return record.Failure{ID: "nccl-network", Nodes: nodes, Part: "network", Got: "sockets", Cause: "no plugin", Remedy: "install it"}
}

func (s *Side) fail(failures ...record.Failure) {
	if len(failures) > 0 {
		s.Report.Verdict, s.Report.Details.Failures = record.Fail, failures
	}
}

func TestNewFailureComesFirst(t *testing.T) {
	type failures = []record.Failure
	one, shared := onSockets("gpu000"), onSockets()
	other := record.Failure{ID: "xid", Nodes: []string{"gpu000"}, Part: "GPU 3", Got: "Xid 79"}
	for name, c := range map[string]struct {
		before, after failures
		want          string // in the first line; "" if nothing is new
	}{
		"new":                  {nil, failures{one}, "b: gpu000: network: sockets (likely cause: no plugin)"},
		"known":                {failures{one}, failures{one}, ""},
		"repaired":             {failures{one}, nil, ""},
		"on one more node":     {failures{one}, failures{onSockets("gpu000", "gpu001")}, "b: gpu001: network"},
		"behind a known one":   {failures{other}, failures{other, one}, "b: gpu000: network"},
		"of a shared part":     {failures{other}, failures{shared}, "b: network: sockets"},
		"shared, and known":    {failures{shared}, failures{shared}, ""},
		"more than are stated": {nil, failures{one, other, onSockets("gpu001")}, "Xid 79; 1 more"},
	} {
		a, b := passed("a", 0, 2), passed("b", 0, 2)
		a.fail(c.before...)
		b.fail(c.after...)
		end, isNew := Compare(a, b, 0.02).Conclude(), c.want != ""
		if !strings.Contains(end.Rows()[0][1], c.want) || (end.Verdict == record.Warn) != isNew || (end.Next == one.Remedy) != isNew {
			t.Errorf("%s: %s, %q; expected %q", name, end.Verdict, end.Rows(), c.want)
		}
	}
}

func TestSetbackWithoutAListedFailure(t *testing.T) {
	a, b := passed("a", 0, 2), passed("b", 0, 2)
	b.Report.Verdict, b.Report.Conclusion = record.Unknown, conclusion.Conclusion{Nodes: "INCOMPLETE: interrupted"}
	if end := Compare(a, b, 0.02).Conclude(); !strings.Contains(end.Rows()[0][1], "interrupted") {
		t.Errorf("%q", end.Rows())
	}
}

func TestEachFormatLeadsWithTheFailure(t *testing.T) {
	a, b := passed("a", 0, 2), passed("b", 0, 2)
	b.fail(onSockets("gpu000"))
	b.Report.Details.NodeTable = nil
	for format, lead := range map[string]string{"table": `\n\nresult .*sockets`, "md": `^.*sockets`, "html": `<h1>[^<]*sockets`} {
		text := written(t, Compare(a, b, 0.02), format)
		if !regexp.MustCompile(lead).MatchString(text) || !strings.Contains(text, "pass → —") {
			t.Errorf("%s lacks %s, or a lost row passes:\n%.1500s", format, lead, text)
		}
	}
}
