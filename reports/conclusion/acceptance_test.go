package conclusion

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// acceptanceOf returns an acceptance of nodes such as "a=pass b=fail".
func acceptanceOf(verdict record.Verdict, nodes string) Acceptance {
	a := Acceptance{Verdict: verdict, Conclusion: Conclusion{Verdict: record.Pass}}
	for _, f := range findingsOfNodes(nodes) {
		a.Nodes = append(a.Nodes, NodeVerdict{f.Node, f.Verdict})
	}
	return a
}

func TestVerdictsOfTheSetAndOfEachNode(t *testing.T) {
	a := acceptanceOf(record.Fail, "a=warn b=unknown")
	a.Conclusion = Conclusion{Verdict: record.Fail, Nodes: "summary", Next: "step"}
	got := a.Verdicts()
	for i := range got {
		got[i].Subject = ""
	}
	want := []record.Finding{
		{ID: findingid.Acceptance, Verdict: record.Fail, Got: "summary", Remedy: "step"},
		{ID: findingid.Acceptance, Verdict: record.Warn, Node: "a", Got: "warn", Want: "pass"},
		{ID: findingid.Acceptance, Verdict: record.Unknown, Node: "b", Got: "unknown", Want: "pass"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEveryStoredVerdictIsValidated(t *testing.T) {
	for name, c := range map[string]struct {
		stored Acceptance
		valid  bool
	}{
		"without a conclusion": {Acceptance{Verdict: record.Pass}, false},
		"with a conclusion":    {Acceptance{Verdict: record.Pass, Conclusion: Conclusion{Verdict: record.Warn}}, true},
		"of the set":           {acceptanceOf("good", "a=pass"), false},
		"of a node":            {acceptanceOf(record.Pass, "a=pass b=good c=pass"), false},
		"of the conclusion":    {Acceptance{Verdict: record.Pass, Conclusion: Conclusion{Verdict: "good"}}, false},
	} {
		if err := c.stored.Check(); (err == nil) != c.valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestLaterAcceptancesTakeTheNextStep(t *testing.T) {
	day := func(n int, nodes string) Acceptance {
		a := acceptanceOf(record.Fail, nodes)
		a.Conclusion = Conclusion{Nodes: fmt.Sprint(n), Speed: "speed", Limit: "limit", Next: "+"}
		if n > 0 {
			a.Time = time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC)
		}
		return a
	}
	for name, c := range map[string]struct {
		all  []Acceptance
		want string // the days; + marks those that keep their next step
	}{
		"the failed node again":     {[]Acceptance{day(2, "c=pass"), day(1, "a=pass b=warn c=fail")}, "1 2+"},
		"an unknown node is left":   {[]Acceptance{day(1, "a=unknown b=fail"), day(2, "b=pass")}, "1+ 2+"},
		"in two acceptances":        {[]Acceptance{day(1, "a=fail b=fail"), day(3, "a=fail"), day(2, "b=pass")}, "1 2+ 3+"},
		"a part of a set":           {[]Acceptance{day(1, "a=pass b=pass"), day(2, "a=pass")}, "1+ 2+"},
		"the whole set":             {[]Acceptance{day(1, "a=pass b=pass"), day(2, "b=pass a=pass")}, "1 2+"},
		"without a time, none does": {[]Acceptance{day(0, "a=fail"), day(2, "a=pass")}, "0+ 2+"},
	} {
		var got []string
		for _, each := range OfEach(c.all) {
			got = append(got, each.Nodes+each.Next+each.Speed+each.Limit)
			if strings.Contains(each.Title, "2026-01-0"+each.Nodes) != (each.Nodes != "0") {
				t.Errorf("%s: day %s has the title %q", name, each.Nodes, each.Title)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %s", name, got, c.want)
		}
	}
}
