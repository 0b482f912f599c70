package accept

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/guard"
	"busbw/reports/record"
	"busbw/reports/record/cmdline"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// WithScreen returns the report as it is stored: with its screen, which depends on more than the other keys hold.
func (r *Report) WithScreen() *Report {
	stored := *r
	_ = guard.Run("composing the screen", func() error { // the report is worth keeping without it
		stored.Screen = r.newScreen()
		return nil
	})
	return &stored
}

// ParseReport parses the report.json of any release, for WriteTable. accepted is the same report as package store has read it,
// and results are the measurements beside it.
func ParseReport(text []byte, accepted *conclusion.Acceptance, results []record.Result) (*Report, error) {
	r := &Report{}
	if err := json.Unmarshal(cmdline.RedactStored(text), r); err != nil {
		return nil, fmt.Errorf("expected the report of an acceptance: %w", err)
	}
	if r.Screen == nil {
		r.Conclusion = accepted.Conclusion()
		r.Conclusion.Speed = cmp.Or(r.Conclusion.Speed, (&Input{Results: results}).speedText())
		r.restore()
		r.Screen = r.newScreen()
	}
	r.Screen.sanitizeLabels()
	return r, nil
}

// sanitizeLabels cleans what WriteTable prints as it is.
func (s *Screen) sanitizeLabels() {
	for i := range s.Entries {
		s.Entries[i].Verdict = record.Verdict(textfmt.SanitizeCell(string(s.Entries[i].Verdict)))
	}
	for _, rows := range [][][2]string{s.Summary, s.Next} {
		for i := range rows {
			rows[i][0] = textfmt.SanitizeCell(rows[i][0])
		}
	}
}

// isStored reports whether a cause was read from a file, and so has only its exported fields.
func (c *Cause) isStored() bool { return c.root == nil }

// restore derives what a screen needs from a report of release 0.7 or earlier.
func (r *Report) restore() {
	for _, text := range r.NotExamined {
		part, _, _ := strings.Cut(text, ": ")
		r.unexamined = append(r.unexamined, part)
	}
	if r.Causes == nil { // release 0.3 and earlier
		r.Causes, r.otherDiagnoses = causesOfFindings(r.findingsWith(record.Fail, record.Warn)), r.Diagnoses
	} else {
		r.otherDiagnoses = sliceutil.Filter(r.Diagnoses, func(d Diagnosis) bool { return d.ID != slowPort })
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
}

// causesOfFindings makes a cause of each distinct finding.
func causesOfFindings(fs []record.Finding) (causes []Cause) {
	for _, g := range conclusion.GroupFindings(fs) {
		text := strings.TrimPrefix(textfmt.Hostlist(g.Nodes)+": "+g.Subject+": "+gotAndWant(*g.Finding), ": ")
		causes = append(causes, Cause{ID: g.ID, Verdict: g.Verdict, Nodes: g.Nodes, Text: text, Remedy: g.Remedy})
	}
	return causes
}
