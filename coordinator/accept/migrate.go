package accept

import (
	"cmp"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// restoreScreen composes the screen of a report of release 0.7 or earlier, and of one whose own screen could not be composed.
// said is its conclusion as package store has migrated it, and results are the measurements beside it.
func (r *Report) restoreScreen(said conclusion.Conclusion, results []record.Result) {
	r.Conclusion = said
	r.Conclusion.Speed = cmp.Or(said.Speed, (&Input{Results: results}).speedText())
	for _, text := range r.NotExamined {
		part, _, _ := strings.Cut(text, ": ")
		r.unexamined = append(r.unexamined, part)
	}
	if r.Revision == 0 && r.Causes == nil { // release 0.3 and earlier
		r.Causes, r.otherDiagnoses = causesOfFindings(r.findingsWith(record.Fail, record.Warn)), r.Diagnoses
	} else {
		r.otherDiagnoses = sliceutil.Filter(r.Diagnoses, func(d record.Diagnosis) bool { return d.ID != slowPort })
	}
	r.advice = advice{command: r.Conclusion.Next, isListed: len(r.Causes) > 0 || r.OK()}
	for i := range r.Causes {
		c := &r.Causes[i]
		if !strings.Contains(c.Text, c.checkName()) {
			c.Text += c.checkName()
		}
		if c.Remedy == "" {
			continue
		}
		// The stored step begins with a fix that the screen has beside its cause.
		if rest, ok := strings.CutPrefix(r.Conclusion.Next, thenRetest(c.Remedy, "")); ok {
			r.advice.command = rest
		} else if r.Conclusion.Next == textfmt.OneLine(c.Remedy) {
			r.advice.command = ""
		}
	}
	r.Screen = r.newScreen()
}

// causesOfFindings makes a cause of each distinct finding.
func causesOfFindings(fs []record.Finding) (causes []Cause) {
	for _, g := range conclusion.GroupFindings(fs) {
		text := strings.TrimPrefix(textfmt.Hostlist(g.Nodes)+": "+g.Subject+": "+gotAndWant(*g.Finding), ": ")
		causes = append(causes, Cause{ID: g.ID, Verdict: g.Verdict, Nodes: g.Nodes, Text: text, Remedy: g.Remedy})
	}
	return causes
}
