package accept

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// namesOnScreen returns the verdicts, numbers and names that a screen shows. The names of these tests end in a digit.
func namesOnScreen(t *testing.T, add func(*screenBuilder)) []string {
	s := &screenBuilder{fixes: map[string]bool{}}
	add(s)
	var text strings.Builder
	if err := (&Report{Screen: &s.Screen}).WriteTable(&text, ""); err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(?m)^[a-z]+|\w*\d+`).FindAllString(text.String(), -1)
}

func TestScreenLosesNoCause(t *testing.T) {
	of := func(v record.Verdict, n int, fix string) Cause {
		text := fmt.Sprint("text", n)
		return Cause{ID: fmt.Sprint("id", n), Verdict: v, Nodes: []string{"n1"}, Text: text, what: text, Remedy: fix, root: &problem{}, shown: &problem{}}
	}
	shown := func(causes ...Cause) []string {
		return namesOnScreen(t, func(s *screenBuilder) { s.addCauses(causes) })
	}
	const fail, warn = record.Fail, record.Warn
	expectValues(t, "[warn text1 fix1]", shown(of(warn, 1, "fix1")))
	expectValues(t, "[fail text1 fix1 warn id2 id3 n1]", shown(of(fail, 1, "fix1"), of(warn, 2, "fix2"), of(warn, 3, "")))
	expectValues(t, "[fail text1 fail text2 2 fix1]", shown(of(fail, 1, "fix1"), of(fail, 2, "fix1")))
	var many []Cause
	for n := range 21 {
		many = append(many, of(fail, n+1, ""))
	}
	expectValues(t, "[fail text20] [fail text20 fail 1]", shown(many[:20]...)[38:], shown(many...)[38:])
}

func TestScreenLosesNothingUnknown(t *testing.T) {
	unknown := findingsFrom("n1:id1:unknown n2:id2:unknown n3:pairs:unknown n4:pairs:unknown n5:" + findingid.Hardware + ":unknown")
	unknown[3].Subject = "another"
	expectValues(t, "[unknown id1 id2 2 unknown n3 1 unknown n5]", namesOnScreen(t, func(s *screenBuilder) { s.addUnknowns(unknown) }))
}

func TestScreenRepeatsNoCause(t *testing.T) {
	r, found := reportFrom("a::fail b::warn"), findingsFrom("a:id1:unknown b:id2:unknown c:id3:unknown")
	r.Causes = []Cause{{root: &problem{finding: found[0]}, symptoms: []*problem{{finding: found[2]}}}}
	r.otherDiagnoses = []record.Diagnosis{{Node: "a"}, {Node: "b"}, {Node: "b", ID: slowDevice}, {ID: slowOnNCCL}}
	open := r.openDiagnoses()
	expectValues(t, "[b:unknown] 1 b", valuesOf(r.withoutCauses(found)), len(open), open[0].Node)
}
