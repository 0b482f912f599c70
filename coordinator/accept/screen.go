package accept

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal"
)

// maxListedCauses bounds the causes on the screen. The report has all.
const maxListedCauses = 20

// entryIndent is the width of the verdict before an entry.
const entryIndent = "         "

// A Screen is what an acceptance prints below its table of results, before it is fitted to a terminal. report.json keeps it.
type Screen struct {
	NotExamined []string           `json:"not_examined,omitempty"`
	Entries     []Entry            `json:"entries,omitempty"`
	Diagnoses   []record.Diagnosis `json:"diagnoses,omitempty"`
	Summary     [][2]string        `json:"summary"`        // the labels and texts of the closing lines before that of the report
	Next        [][2]string        `json:"next,omitempty"` // those after it
}

// An Entry is a cause or a gap on the screen.
type Entry struct {
	Verdict record.Verdict `json:"verdict"`
	Text    string         `json:"text"`
	Likely  string         `json:"likely,omitempty"`
	Fix     string         `json:"fix,omitempty"`
}

// screenBuilder collects the contents of a Screen.
type screenBuilder struct {
	Screen
	closing conclusion.Conclusion
	fixes   map[string]bool // those of the causes, which the next step does not repeat
	remedy  string          // of the next step
}

// isConsequence reports whether another line of the screen explains an unknown finding.
func (r *Report) isConsequence(f record.Finding) bool {
	if r.SetupFault != "" && !isHealthCheck(f.ID) {
		return true
	}
	return r.repeatsStage(f) || r.lacksNCCL && f.NeedsNCCL
}

// newScreen returns the causes, what is unknown, the verdict and the next step.
func (r *Report) newScreen() *Screen {
	s := &screenBuilder{Screen: Screen{NotExamined: r.unexamined, Diagnoses: r.openDiagnoses()}, fixes: map[string]bool{}}
	s.closing = conclusion.Conclusion{
		Verdict: r.Verdict, Nodes: r.Conclusion.Nodes, Status: r.statusText(), Data: r.Conclusion.Data, Note: r.Conclusion.Note,
		Unjudged: r.advice.unjudged,
	}
	s.remedy = r.advice.remedy
	if !r.advice.isListed {
		s.closing.Behind = r.Conclusion.Behind
	}
	if !render.HasFigures(&r.Details) {
		s.closing.Speed = r.Conclusion.Speed
	}
	if r.showsLineRate && r.Conclusion.Limit != "" {
		s.closing.Limit = r.Conclusion.Limit + " by all_reduce"
	}
	s.addCauses(r.Causes)
	unknown := slices.DeleteFunc(r.findingsWith(record.Unknown), conclusion.NeedsRoot) // the closing lines name those
	s.addUnknowns(r.withoutCauses(slices.DeleteFunc(unknown, r.isConsequence)))
	s.addDriverMessages(r.Nodes)
	for _, stage := range mergeStages(r.Stages) {
		if stage.isIncomplete() {
			s.entry(record.Unknown, s.withReason("not completed: "+stage.Name, stage.Why))
		}
	}
	s.Summary = s.closing.Rows()
	rest := r.advice
	if s.fixes[rest.remedy] {
		rest.remedy = ""
	}
	isOnlyRetest := !r.OK() && rest.remedy == "" && rest.isListed
	if next := rest.next(); next != "" && isOnlyRetest {
		s.Next = [][2]string{{conclusion.RetestLabel, next}}
	} else if next != "" {
		s.Next = [][2]string{{conclusion.NextLabel, next}}
	}
	return &s.Screen
}

// WriteTable writes the report as text: the results and their limits, and then its Screen. page is the path of the report
// with the evidence, or "".
func (r *Report) WriteTable(out io.Writer, page string) error {
	s := r.screen()
	if err := r.WriteCauses(out); err != nil {
		return err
	}
	rows := slices.Clone(s.Summary)
	if page != "" {
		rows = append(rows, [2]string{conclusion.ReportLabel, textfmt.ShellQuote(page)})
	}
	return conclusion.WriteRows(out, r.Verdict, append(rows, s.Next...))
}

func (r *Report) screen() *Screen {
	if r.Screen != nil {
		return r.Screen
	}
	return r.newScreen()
}

// WriteCauses is WriteTable without the closing lines.
func (r *Report) WriteCauses(out io.Writer) error {
	s := r.screen()
	var b bytes.Buffer
	look := terminal.For(out)
	render.WriteFigures(&b, look, &r.Details)
	if len(s.NotExamined) > 0 {
		look.Wrap(&b, "not examined: ", "  ", textfmt.OneLine(strings.Join(s.NotExamined, ", ")))
	}
	if len(s.Entries) > 0 {
		b.WriteByte('\n')
	}
	for _, e := range s.Entries {
		writeEntry(&b, look, e.Verdict, e.Text)
		if e.Likely != "" {
			look.Wrap(&b, entryIndent, entryIndent, textfmt.SanitizeText(e.Likely))
		}
		writeFix(&b, look, e.Fix)
	}
	writeDiagnoses(&b, look, s.Diagnoses)
	_, err := b.WriteTo(out)
	return err
}

// entry adds a line without a fix.
func (s *screenBuilder) entry(v record.Verdict, text string) {
	s.Entries = append(s.Entries, Entry{Verdict: v, Text: text})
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
func (s *screenBuilder) withReason(text, why string) string {
	if c := &s.closing; strings.Contains(c.Nodes+c.Behind+c.Note, textfmt.OneLine(why)) {
		return text
	}
	return text + ": " + why
}

// addCauses gives each cause an entry. Several warnings of checks share one, because healthy nodes have them too.
func (s *screenBuilder) addCauses(causes []Cause) {
	var major, minor []Cause
	for _, c := range causes {
		if c.isMinor() && !needsOwnEntry(&c, causes) {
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
		e := Entry{Verdict: c.Verdict, Text: c.Text, Fix: c.Remedy}
		if !c.isStored() {
			e.Text, e.Likely = s.causeText(&c), c.likelyLine()
		}
		s.Entries = append(s.Entries, e)
	}
	if more := major[len(listed):]; len(more) > 0 {
		s.entry(more[0].Verdict, fmt.Sprintf("and %d more in the report", len(more)))
	}
	nodes := map[string][]string{}
	for _, c := range minor {
		nodes[c.ID] = append(nodes[c.ID], c.Nodes...)
	}
	s.addChecks(record.Warn, nodes)
	for _, c := range causes {
		s.fixes[c.Remedy] = true
	}
}

// needsOwnEntry reports whether a minor cause may have slowed a test, and no other cause has its fix.
func needsOwnEntry(warning *Cause, causes []Cause) bool {
	if slices.ContainsFunc(causes, func(c Cause) bool { return !c.isMinor() && c.Remedy == warning.Remedy }) {
		return false
	}
	return warning.ID == findingid.NCCLGDR || slices.ContainsFunc(causes, func(c Cause) bool { return c.suspects(warning) })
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

func (s *screenBuilder) causeText(c *Cause) string {
	switch f := &c.root.finding; {
	case c.root.ofSeveral && c.ID == findingid.Hardware && f.Want == "":
		return s.withReason("the profile does not match these nodes", f.Got)
	case c.root.ofSeveral && c.ID == findingid.Hardware: // the headline may say that the profile does not fit
		return s.withReason(f.Subject, f.Got) + ": expected " + f.Want
	case len(c.Cables) > 0 && c.group == nil:
		return c.line() + "; cable: " + render.CablesText(c.Cables)
	}
	return c.line()
}

// addChecks names the checks that have a verdict, in one entry. nodes are by id.
func (s *screenBuilder) addChecks(v record.Verdict, nodes map[string][]string) {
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

// addDriverMessages points to the unrecognized driver messages of the nodes that did not pass, which may name the cause.
func (s *screenBuilder) addDriverMessages(nodes []NodeReport) {
	found := map[string][]string{}
	for _, n := range nodes {
		if n.Status != Passed && slices.ContainsFunc(n.Findings, conclusion.IsDriverMessage) {
			found[findingid.KernelLog] = append(found[findingid.KernelLog], n.Node)
		}
	}
	s.addChecks(record.NA, found)
}

// addUnknowns adds what could not be checked or measured: for tests, the first finding of each id. What keeps the
// tests on NCCL from running gets its fix, unless another line gives that.
func (s *screenBuilder) addUnknowns(unknown []record.Finding) {
	var ids []string
	tests, checks := map[string][]conclusion.FindingGroup{}, map[string][]string{}
	for _, g := range conclusion.GroupFindings(unknown) {
		if isHealthCheck(g.ID) && g.ID != findingid.Hardware { // that one says how the nodes differ from the profile
			checks[g.ID] = append(checks[g.ID], g.Nodes...)
		} else {
			ids, tests[g.ID] = textfmt.AppendUnique(ids, g.ID), append(tests[g.ID], g)
		}
	}
	s.addChecks(record.Unknown, checks)
	for _, id := range ids {
		g := tests[id][0]
		text := s.withReason(strings.TrimPrefix(textfmt.Hostlist(g.Nodes)+": "+g.Subject, ": "), g.Got)
		if g.BareWant != "" || hasValue(g.Measured) {
			text += "; expected " + g.ShortWant()
		}
		if more := len(tests[id]) - 1; more > 0 {
			text += fmt.Sprintf("; and %d more in the report", more)
		}
		e := Entry{Verdict: record.Unknown, Text: text}
		if isStated := g.Remedy == s.remedy || s.fixes[g.Remedy] || strings.Contains(text, g.Remedy); id == findingid.NCCL && !isStated {
			e.Fix = g.Remedy
		}
		s.Entries = append(s.Entries, e)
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
		if c.isStored() {
			continue
		}
		for _, p := range append(slices.Clip(c.symptoms), c.root) {
			shown[identityOf(&p.finding)] = true
		}
	}
	return slices.DeleteFunc(fs, func(f record.Finding) bool { return shown[identityOf(&f)] })
}

// openDiagnoses returns the diagnoses that add to the causes. Those of a node with a failure are about its symptoms, and
// those of single devices and of collectives are part of their cause.
func (r *Report) openDiagnoses() []record.Diagnosis {
	failed := map[string]bool{}
	for _, n := range r.Nodes {
		failed[n.Node] = n.Verdict == record.Fail
	}
	return slices.DeleteFunc(slices.Clone(r.otherDiagnoses), func(d record.Diagnosis) bool {
		return failed[d.Node] || d.ID == slowDevice || d.ID == slowOnNCCL
	})
}
