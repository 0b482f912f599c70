package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// expect checks fs against want. Each element of want is a verdict, optionally followed by text that the finding or
// its remedy must contain.
func expect(t *testing.T, name string, fs []record.Finding, want ...string) {
	t.Helper()
	if len(fs) != len(want) {
		t.Fatalf("%s: %d findings, want %d: %+v", name, len(fs), len(want), fs)
	}
	for i, w := range want {
		v, word, _ := strings.Cut(w, " ")
		if fs[i].Verdict != record.Verdict(v) || !strings.Contains(fs[i].Got+" "+fs[i].Remedy, word) {
			t.Errorf("%s: %+v, want %s with %q", name, fs[i], v, word)
		}
	}
}

// A ruleCase holds what a rule found, and what it should have: "pass | fail gpu-count: GPU 3, 17, !slow". Each finding has its
// verdict, its id if that is not the table's, and facts: numbers, parts and the keyword of a cause. Its subject, value,
// expectation and remedy must name them in this order, and none that has a "!".
type ruleCase struct {
	name  string
	found []record.Finding
	want  string
}

func checkRules(t *testing.T, id string, cases []ruleCase) {
	t.Helper()
	for _, c := range cases {
		wants := strings.FieldsFunc(c.want, func(r rune) bool { return r == '|' })
		if !slices.EqualFunc(c.found, wants, func(f record.Finding, want string) bool { return matchesFinding(f, id, want) }) {
			t.Errorf("%s: want %q, got%s", c.name, c.want, listFindings(c.found))
		}
		for _, f := range c.found {
			isProblem := f.Verdict == record.Warn || f.Verdict == record.Fail
			if f.Got == "" || f.Verdict != record.Unknown && isProblem != (f.Remedy != "") {
				t.Errorf("%s: every finding has a value, and only a problem has a remedy: %+v", c.name, f)
			}
		}
	}
}

func findingText(f record.Finding) string {
	return strings.Join([]string{f.Subject, f.Got, f.Want, f.Remedy}, "; ")
}

func listFindings(found []record.Finding) (list string) {
	for _, f := range found {
		list += fmt.Sprintf("\n%s %s: %s", f.Verdict, f.ID, findingText(f))
	}
	return list
}

func matchesFinding(f record.Finding, id, want string) bool {
	head, facts, _ := strings.Cut(strings.TrimSpace(want), ": ")
	verdict, ownID, _ := strings.Cut(head, " ")
	rest := findingText(f)
	for fact := range strings.SplitSeq(facts, ", ") {
		if absent, ok := strings.CutPrefix(fact, "!"); ok {
			if _, named := cutFact(findingText(f), absent); named {
				return false
			}
		} else if rest, ok = cutFact(rest, fact); !ok {
			return false
		}
	}
	return string(f.Verdict) == verdict && f.ID == cmp.Or(ownID, id)
}

// cutFact returns the text after a fact. A part of a number does not count: 40 is in neither 400, -40 nor 40.5.
func cutFact(text, fact string) (rest string, found bool) {
	const digits = "0123456789"
	isOneOf := func(i int, set string) bool { return i >= 0 && i < len(text) && strings.IndexByte(set, text[i]) >= 0 }
	for i := range len(text) {
		if rest, found = strings.CutPrefix(text[i:], fact); found {
			end := i + len(fact)
			startsInNumber := isOneOf(i, digits) && isOneOf(i-1, digits+".-")
			endsInNumber := isOneOf(end-1, digits) && isOneOf(end, digits+".")
			if !startsInNumber && !endsInNumber {
				return rest, true
			}
		}
	}
	return "", false
}

// expectPart checks that there are findings, and that all are about one part.
func expectPart(t *testing.T, found []record.Finding, node, subject string, device record.Device) {
	t.Helper()
	isOther := func(f record.Finding) bool { return f.Node != node || f.Subject != subject || f.Device != device }
	if len(found) == 0 || slices.ContainsFunc(found, isOther) {
		t.Errorf("want findings about %q of node %q (%+v), got %+v", subject, node, device, found)
	}
}

// expectEvidence checks that the findings have one piece of evidence for each fact. A piece reads "source=value".
func expectEvidence(t *testing.T, found []record.Finding, facts ...string) {
	t.Helper()
	var all []record.Evidence
	for _, f := range found {
		all = append(all, f.Evidence...)
	}
	shows := func(e record.Evidence, fact string) bool {
		_, ok := cutFact(e.From+"="+e.Value, fact)
		return ok
	}
	if !slices.EqualFunc(all, facts, shows) {
		t.Errorf("evidence %q, want %q", all, facts)
	}
}

// changed returns a copy of a fixture with a change.
func changed[T any](fixture T, change func(*T)) T {
	change(&fixture)
	return fixture
}

func TestValuesInFindings(t *testing.T) {
	names := strings.Fields("a b c d e f g h i")
	for _, c := range []struct{ got, want string }{
		{Origin("").evidence("rate", 1).From, "rate"},
		{Origin("/sys").evidence("rate", 1).From, "/sys/rate"},
		{Origin("/sys").evidence("", 1).From, "/sys"},
		{Origin("ibstat").evidence("rate", 1).From, "ibstat rate"},
		{joinNames(names[:8]), "a, b, c, d, e, f, g, h"},
		{joinNames(names), "a, b, c, d, e, f, g, h and 1 more"},
		{joinNames(nonEmpty("a", "", "b")), "a, b"},
		{formatNumber(400), "400"},
		{formatNumber(25.78125), "25.781"},
		{formatBER(3.2e-12, 1e-12), "3e-12"},
		{formatBER(1.23e-12, 1e-12), "1.2e-12"},
		{formatBER(1.04e-12, 1e-12), "1.04e-12"},
		{formatBER(1e-12, 1e-12), "1e-12"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}

func TestWorstProblemDecides(t *testing.T) {
	order := []record.Verdict{record.NA, record.Pass, record.Unknown, record.Warn, record.Fail}
	for i, a := range order {
		for j, b := range order {
			if got := worstVerdict([]record.Finding{{Verdict: a}, {Verdict: b}}); got != order[max(i, j)] {
				t.Errorf("the worse of %s and %s is %s", a, b, got)
			}
		}
	}
	after := func(first, second record.Verdict) []record.Finding {
		f := record.Finding{Verdict: record.Pass}
		addProblem(&f, first, "hot", "cool")
		addProblem(&f, second, "dark", "clean")
		return []record.Finding{f}
	}
	checkRules(t, "", []ruleCase{
		{"the first of two warnings", after(record.Warn, record.Warn), "warn: hot, dark, cool"},
		{"a later failure", after(record.Warn, record.Fail), "fail: hot, dark, clean"},
		{"an earlier failure", after(record.Fail, record.Warn), "fail: hot, dark, cool"},
		{"the first of two failures", after(record.Fail, record.Fail), "fail: hot, dark, cool"},
	})
}

// worstVerdict returns the worst verdict in fs, or NA if fs is empty.
func worstVerdict(fs []record.Finding) record.Verdict {
	return record.Worst(append(slices.Clone(fs), record.Finding{Verdict: record.NA}))
}
