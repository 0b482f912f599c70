package accept

import (
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
)

// findingsFrom parses findings such as "a:gpu-xid:fail b:launch:unknown".
func findingsFrom(text string) (found []record.Finding) {
	for word := range strings.FieldsSeq(text) {
		parts := strings.Split(word, ":")
		found = append(found, record.Finding{Node: parts[0], ID: parts[1], Verdict: record.Verdict(parts[2])})
	}
	return found
}

func TestHealthResultCountsOnlyChecks(t *testing.T) {
	// The counts are those judged, failed and unknown.
	for findings, want := range map[string]string{
		"":                                   "{{unknown []} 0 0 0 []}",
		"a:gpu-xid:unknown":                  "{{unknown []} 0 0 1 []}",
		"a:gpu-xid:unknown b:pcie-link:pass": "{{pass []} 1 0 1 [pcie-link]}",
		"a:pcie-link:pass b:gpu-xid:warn":    "{{warn [b]} 2 0 0 [gpu-xid pcie-link]}",
		"c:gpu-xid:fail a:gpu-xid:fail a:gpu-xid:fail :gpu-xid:fail b:gpu-xid:warn": "{{fail [a c]} 5 4 0 [gpu-xid]}",
		"partner:gpu-xid:fail a:pairs:fail a:gpu-xid:" + string(record.NA):          "{{unknown []} 0 0 0 []}",
		"a:soak:fail a:gpu-compute:fail a:gpu-corruption:fail":                      "{{unknown []} 0 0 0 []}",
	} {
		in := Input{Findings: findingsFrom(findings), Partners: []string{"partner"}}
		expectValues(t, want, *in.healthResult())
	}
}

func TestSoakResultCountsOnlyNewTrouble(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, before, after string
		isCut                bool
		want                 string
	}{
		"clean":               {"a b partner", "", "a:soak:pass b:gpu-xid:warn", false, "{{pass []} 2 90}"},
		"cut short":           {"a b", "", "a:soak:warn", true, "{{unknown []} 2 90}"},
		"only a partner":      {"partner", "", ":soak:pass", false, "{{unknown []} 0 90}"},
		"a partner fails":     {"a partner", "", "a:soak:pass partner:soak:fail", false, "{{pass []} 1 90}"},
		"a slow GPU":          {"a b", "", "a:soak:pass b:gpu-compute:warn", false, "{{warn [b]} 2 90}"},
		"an old failure":      {"a b", "a:pcie-link:fail", "a:soak:pass", false, "{{pass []} 2 90}"},
		"then it breaks off":  {"a b", "a:pcie-link:fail", "b:soak:pass a:launch:unknown", false, "{{unknown [a]} 2 90}"},
		"a new Xid":           {"a b", "", "b:launch:unknown b:gpu-xid:fail a:launch:unknown", true, "{{fail [b]} 2 90}"},
		"on an excluded node": {"a", "", "a:soak:pass b:gpu-xid:fail", false, "{{pass []} 1 90}"},
	} {
		t.Run(name, func(t *testing.T) {
			in := Input{Findings: findingsFrom(c.before), Partners: []string{"partner"}, Stages: []Stage{{Name: SoakStage, Ran: !c.isCut}}}
			in.Soak = 90 * time.Second
			in.BeginSoak(strings.Fields(c.nodes))
			in.Findings = append(in.Findings, findingsFrom(c.after)...)
			expectValues(t, c.want, *in.soakResult())
		})
	}
	expectValues(t, "<nil>", (&Input{Stages: []Stage{{Name: "checks", Ran: true}}}).soakResult())
}
