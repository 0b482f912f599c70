package accept

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// maxListedCauses bounds the causes on the screen. The report has all.
const maxListedCauses = 20

// entryIndent is the width of the verdict before an entry.
const entryIndent = "         "

// A screen is the text of a report for a terminal.
type screen struct {
	bytes.Buffer
	look    terminal.Terminal
	closing conclusion.Conclusion
	fixes   map[string]bool // those of the causes, which the next step does not repeat

	hasEntries bool
}

// WriteTable writes the report as text: the results and their limits, the causes, what is unknown, the verdict and the next
// step. page is the path of the report with the evidence, or "".
func (r *Report) WriteTable(out io.Writer, page string) error {
	s := &screen{look: terminal.For(out), fixes: map[string]bool{}}
	s.closing = conclusion.Conclusion{
		Verdict: r.Verdict, Nodes: r.Conclusion.Nodes, Status: r.statusText(), Data: r.Conclusion.Data, Note: r.Conclusion.Note,
	}
	if !r.advice.isListed {
		s.closing.Behind = r.Conclusion.Behind
	}
	render.WriteFigures(&s.Buffer, s.look, &r.Details)
	if len(r.unexamined) > 0 {
		s.look.Wrap(&s.Buffer, "not examined: ", "  ", textfmt.OneLine(strings.Join(r.unexamined, ", ")))
	}
	s.writeCauses(r.Causes)
	isConsequence := func(f record.Finding) bool { return r.repeatsStage(f) || r.SetupFault != "" && !isHealthCheck(f.ID) }
	s.writeUnknowns(r.withoutCauses(slices.DeleteFunc(r.findingsWith(record.Unknown), isConsequence)))
	for _, stage := range mergeStages(r.Stages) {
		if stage.isIncomplete() {
			s.entry(record.Unknown, s.withReason("not completed: "+stage.Name, stage.Why))
		}
	}
	writeDiagnoses(&s.Buffer, s.look, r.openDiagnoses())
	if _, err := s.WriteTo(out); err != nil {
		return err
	}
	rest := r.advice
	if s.fixes[rest.remedy] {
		rest.remedy = ""
	}
	rows := s.closing.Rows()
	if page != "" {
		rows = append(rows, [2]string{conclusion.ReportLabel, textfmt.ShellQuote(page)})
	}
	isOnlyRetest := !r.OK() && rest.remedy == "" && rest.isListed
	if next := rest.next(); next != "" && isOnlyRetest {
		rows = append(rows, [2]string{conclusion.RetestLabel, next})
	} else if next != "" {
		rows = append(rows, [2]string{conclusion.NextLabel, next})
	}
	return conclusion.WriteRows(out, r.Verdict, rows)
}

// entry writes a gap, or the first line of a cause.
func (s *screen) entry(v record.Verdict, text string) {
	if !s.hasEntries {
		s.WriteByte('\n')
	}
	s.hasEntries = true
	writeEntry(&s.Buffer, s.look, v, text)
}

func writeEntry(b *bytes.Buffer, look terminal.Terminal, v record.Verdict, text string) {
	look.Wrap(b, look.Verdict(v, fmt.Sprintf("%-8s", v))+" ", entryIndent, textfmt.SanitizeText(text))
}

func writeFix(b *bytes.Buffer, look terminal.Terminal, fix string) {
	if fix != "" {
		look.Wrap(b, entryIndent, entryIndent, "fix: "+textfmt.Printable(fix))
	}
}

// withReason adds why to text, unless the closing lines state it.
func (s *screen) withReason(text, why string) string {
	if c := &s.closing; strings.Contains(c.Nodes+c.Behind+c.Note, textfmt.OneLine(why)) {
		return text
	}
	return text + ": " + why
}

// writeCauses gives each cause an entry. Several warnings of checks share one, because healthy nodes have them too.
func (s *screen) writeCauses(causes []Cause) {
	var major, minor []Cause
	for _, c := range causes {
		if c.isMinor() {
			minor = append(minor, c)
		} else {
			major = append(major, c)
		}
	}
	if len(causes) == 1 {
		major, minor = causes, nil
	}
	listed := major[:min(len(major), maxListedCauses)]
	byFix := func(c *Cause) (string, bool) { return string(c.Verdict) + c.Remedy, c.Remedy != "" }
	for _, c := range groupCauses(listed, byFix, withOneFix) {
		s.entry(c.Verdict, s.causeText(&c))
		if likely := c.likelyLine(); likely != "" {
			s.look.Wrap(&s.Buffer, entryIndent, entryIndent, textfmt.SanitizeText(likely))
		}
		writeFix(&s.Buffer, s.look, c.Remedy)
	}
	if more := major[len(listed):]; len(more) > 0 {
		s.entry(more[0].Verdict, fmt.Sprintf("and %d more in the report", len(more)))
	}
	nodes := map[string][]string{}
	for _, c := range minor {
		nodes[c.ID] = append(nodes[c.ID], c.Nodes...)
	}
	s.writeChecks(record.Warn, nodes)
	for _, c := range causes {
		s.fixes[c.Remedy] = true
	}
}

// withOneFix leaves the fix that several causes have in common only to the last.
func withOneFix(alike []Cause) []Cause {
	last := len(alike) - 1
	for i := range last {
		alike[i].Remedy = ""
	}
	alike[last].Remedy = fmt.Sprintf("for each of these %d, %s", len(alike), alike[last].Remedy)
	return alike
}

func (s *screen) causeText(c *Cause) string {
	switch f := &c.root.finding; {
	case c.root.ofSeveral && c.ID == findingid.Hardware: // the headline may say that the profile does not fit
		return s.withReason(f.Subject, f.Got) + ": expected " + f.Want
	case len(c.Cables) > 0 && c.group == nil:
		return c.line() + "; cable: " + render.CablesText(c.Cables)
	}
	return c.line()
}

// writeChecks names the checks that have a verdict, in one entry. nodes are by id.
func (s *screen) writeChecks(v record.Verdict, nodes map[string][]string) {
	if len(nodes) == 0 {
		return
	}
	text := strings.Join(slices.Sorted(maps.Keys(nodes)), ", ")
	if all := union(slices.Concat(slices.Collect(maps.Values(nodes))...), nil); len(all) == 1 {
		text += " on " + all[0]
	} else if len(all) > 1 {
		text += ", on " + textfmt.Count(len(all), "node") + " in all"
	}
	s.entry(v, "checks: "+text+"; see the report")
}

// writeUnknowns writes what could not be checked or measured: for tests, the first finding of each id.
func (s *screen) writeUnknowns(unknown []record.Finding) {
	var ids []string
	tests, checks := map[string][]conclusion.FindingGroup{}, map[string][]string{}
	for _, g := range conclusion.GroupFindings(unknown) {
		if isHealthCheck(g.ID) && g.ID != findingid.Hardware { // that one says how the nodes differ from the profile
			checks[g.ID] = append(checks[g.ID], g.Nodes...)
		} else {
			ids, tests[g.ID] = textfmt.AppendUnique(ids, g.ID), append(tests[g.ID], g)
		}
	}
	s.writeChecks(record.Unknown, checks)
	for _, id := range ids {
		g := tests[id][0]
		text := s.withReason(strings.TrimPrefix(textfmt.Hostlist(g.Nodes)+": "+g.Subject, ": "), g.Got)
		if g.BareWant != "" || hasValue(g.Measured) {
			text += "; expected " + g.ShortWant()
		}
		if more := len(tests[id]) - 1; more > 0 {
			text += fmt.Sprintf("; and %d more in the report", more)
		}
		s.entry(record.Unknown, text)
	}
}

// statusText lists the nodes that did not pass, if one of those that failed is not at fault itself.
func (r *Report) statusText() string {
	if !slices.ContainsFunc(r.Nodes, func(n NodeReport) bool { return n.Verdict == record.Fail && n.Status == Unverified }) {
		return ""
	}
	nodes := map[Status][]string{}
	for _, s := range r.Statuses() {
		nodes[s.Status] = append(nodes[s.Status], s.Node)
	}
	text := "unverified, and may be healthy: " + textfmt.Hostlist(nodes[Unverified])
	if len(nodes[Failed]) > 0 {
		text = "failed: " + textfmt.Hostlist(nodes[Failed]) + "; " + text
	}
	return text
}

// withoutCauses removes the findings that are among the report's causes and symptoms.
func (r *Report) withoutCauses(fs []record.Finding) []record.Finding {
	shown := map[identity]bool{}
	for _, c := range r.Causes {
		for _, p := range append(slices.Clip(c.symptoms), c.root) {
			shown[identityOf(&p.finding)] = true
		}
	}
	return slices.DeleteFunc(fs, func(f record.Finding) bool { return shown[identityOf(&f)] })
}

// openDiagnoses returns the diagnoses that add to the causes. Those of a node with a failure are about its symptoms, and
// those of single devices and of collectives are part of their cause.
func (r *Report) openDiagnoses() []Diagnosis {
	failed := map[string]bool{}
	for _, n := range r.Nodes {
		failed[n.Node] = n.Verdict == record.Fail
	}
	return slices.DeleteFunc(slices.Clone(r.otherDiagnoses), func(d Diagnosis) bool {
		return failed[d.Node] || d.ID == slowDevice || d.ID == slowOnNCCL
	})
}
