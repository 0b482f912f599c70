package accept

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/findingmerge"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/stats"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// worstFirst returns a copy of fs, sorted by verdict.
func worstFirst(fs []record.Finding) []record.Finding {
	order := []record.Verdict{record.Fail, record.Unknown, record.Warn, record.Pass, record.NA}
	fs = slices.Clone(fs)
	slices.SortStableFunc(fs, func(a, b record.Finding) int {
		return cmp.Compare(slices.Index(order, a.Verdict), slices.Index(order, b.Verdict))
	})
	return fs
}

// reasons returns the findings that determined a node's verdict. A pass has none.
func (n *NodeReport) reasons() (out []record.Finding) {
	only := "" // of the unknown findings, only those with this id count
	switch {
	case n.Verdict != record.Unknown:
	case pairsInconclusive(n.Findings):
		only = findingid.Pairs
	case slices.ContainsFunc(n.Findings, func(f record.Finding) bool { return f.ID == findingid.RequiredTest }):
		only = findingid.RequiredTest
	}
	for _, f := range n.Findings {
		if f.Verdict == n.Verdict && n.Verdict != record.Pass && (only == "" || f.ID == only) {
			out = append(out, f)
		}
	}
	return out
}

// passText explains the verdict of a node that has no reasons.
func (n *NodeReport) passText() string {
	k := 0
	for _, f := range n.Findings {
		k += stats.Bit(f.Verdict == record.Pass)
	}
	if k == 0 {
		return "nothing was measured"
	}
	return fmt.Sprintf("%d tests passed", k)
}

// reason returns up to three reasons for a node's verdict on one line.
func (n *NodeReport) reason() string {
	var s []string
	for _, f := range findingmerge.Findings(n.reasons()) {
		why := f.Subject + ": " + f.Got
		if f.Want != "" {
			why += ", expected " + f.Want
		}
		s = append(s, oneLine(why))
		if len(s) == 3 {
			break
		}
	}
	if len(s) == 0 {
		return n.passText()
	}
	return strings.Join(s, "; ")
}

// WriteTable writes the report as text: the nodes, the root causes, what is unknown, the stages and the conclusion. The
// evidence is in the files.
func (r *Report) WriteTable(out io.Writer) error {
	look := terminal.For(out)
	wide := 4
	for _, n := range r.Nodes {
		wide = max(wide, utf8.RuneCountInString(oneLine(n.Node)))
	}
	var b bytes.Buffer
	causes := r.causesByNode()
	fmt.Fprintf(&b, "%-*s  VERDICT  REASON\n", wide, "NODE")
	for i := range r.Nodes {
		n := &r.Nodes[i]
		name := oneLine(n.Node) + strings.Repeat(" ", wide-utf8.RuneCountInString(oneLine(n.Node)))
		reason := oneLine(strings.Join(causes[n.Node], "; "))
		if reason == "" {
			reason = n.shortReason()
		}
		if r.failsLikeMost(n) {
			reason = "like most nodes: " + reason
		}
		look.Wrap(&b, fmt.Sprintf("%s  %s  ", name, look.Verdict(n.Verdict, fmt.Sprintf("%-7s", n.Verdict))),
			strings.Repeat(" ", wide+11), reason)
	}
	b.WriteByte('\n')
	writeCauses(&b, look, r.Causes)
	r.writeUnknowns(&b, look)
	writeDiagnoses(&b, look, r.openDiagnoses())
	writeStages(&b, look, r.Stages)
	writeUnexamined(&b, look, r.NotExamined)
	if _, err := out.Write(b.Bytes()); err != nil {
		return err
	}
	return r.Conclusion.Write(out)
}

// writeUnknowns writes what could not be checked or measured: the first finding of each id, and how many more there are.
func (r *Report) writeUnknowns(b *bytes.Buffer, look terminal.Terminal) {
	unknown := slices.DeleteFunc(r.findingsWith(record.Unknown), r.repeatsStage)
	var ids []string
	groups := map[string][]conclusion.FindingGroup{}
	for _, g := range conclusion.GroupFindings(r.withoutCauses(unknown)) {
		ids, groups[g.ID] = textfmt.AppendUnique(ids, g.ID), append(groups[g.ID], g)
	}
	for _, id := range ids {
		g := groups[id][0]
		text := strings.TrimPrefix(textfmt.Hostlist(g.Nodes)+": "+g.Subject+": "+g.Got, ": ")
		if more := len(groups[id]) - 1; more > 0 {
			text += fmt.Sprintf("; and %d more in report.md", more)
		} else if g.BareWant != "" {
			text += "; expected " + g.BareWant
		}
		look.Wrap(b, look.Verdict(record.Unknown, "unknown ")+" ", "         ", oneLine(text))
	}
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

// writeStages writes the stages that are done side by side, and a line for each of the others.
func writeStages(b *bytes.Buffer, look terminal.Terminal, stages []Stage) {
	if !bytes.HasSuffix(b.Bytes(), []byte("\n\n")) {
		b.WriteByte('\n')
	}
	line := ""
	for _, s := range stages {
		if !s.Ran {
			continue
		}
		item := s.Name + ": " + s.state()
		if line != "" && len(line)+len("; ")+len(item) > look.Width {
			b.WriteString(line + "\n")
			line = ""
		}
		line = strings.TrimPrefix(line+"; "+item, "; ")
	}
	if line != "" {
		b.WriteString(line + "\n")
	}
	for _, s := range mergeStages(stages) {
		text := s.state()
		if s.Why != "" {
			text += " (" + oneLine(s.Why) + ")"
		}
		if !s.Ran {
			look.Wrap(b, s.Name+": ", "  ", text)
		}
	}
}

// causesByNode names the causes of each node that has a verdict of their kind.
func (r *Report) causesByNode() map[string][]string {
	verdicts, names := map[string]record.Verdict{}, map[string][]string{}
	for _, n := range r.Nodes {
		verdicts[n.Node] = n.Verdict
	}
	for _, c := range r.Causes {
		for _, node := range c.Nodes {
			if c.Verdict == verdicts[node] && !c.root.shared {
				names[node] = append(names[node], c.headline())
			}
		}
	}
	return names
}

// shortReason returns the first reason for a node's verdict and counts the others, which Table lists below.
func (n *NodeReport) shortReason() string {
	all := findingmerge.Findings(n.reasons())
	if len(all) == 0 {
		return n.passText()
	}
	why := all[0].Got
	if !all[0].WholeNode {
		why = all[0].Subject + ": " + why
	}
	if more := len(all) - 1; more > 0 {
		why += fmt.Sprintf("; and %d more", more)
	}
	return oneLine(why)
}

// summary states the verdict, and claims no more than was tested.
func (r *Report) summary() string {
	byVerdict := map[record.Verdict][]string{}
	var busy []string
	for _, n := range r.Nodes {
		switch {
		case r.failsLikeMost(&n):
		case r.failsBesideAJob(&n):
			busy = append(busy, n.Node)
		default:
			byVerdict[n.Verdict] = append(byVerdict[n.Verdict], n.Node)
		}
	}
	failed, unknown, total := byVerdict[record.Fail], byVerdict[record.Unknown], len(r.Nodes)
	var clauses []string
	if r.SetupFault != "" {
		clauses = append(clauses, oneLine(r.SetupFault))
	} else if r.hasSkippedStage() {
		clauses = append(clauses, "the acceptance is incomplete")
	}
	if len(failed) > 0 {
		clauses = append(clauses, formatShare(failed, total, "node", "failed"))
	}
	if len(busy) > 0 {
		clauses = append(clauses, formatUnverified(busy, total, "node")+": other processes used the GPUs")
	}
	noneIsBlamed := !slices.ContainsFunc(r.Nodes, func(n NodeReport) bool { return n.Verdict == record.Fail && n.Status != Unverified })
	if isMost(len(failed), total) && noneIsBlamed {
		clauses = append(clauses, "suspect what they have in common")
	}
	if shared := r.sharedClauses(); shared != nil {
		clauses = append(clauses, shared...)
	} else if set := worstFirst(r.Set); len(failed)+len(busy) == 0 && r.SetupFault == "" && len(set) > 0 && set[0].Verdict == record.Fail {
		clause := fmt.Sprintf("the cluster failed, but no single node did: %s: %s", set[0].Subject, set[0].Got)
		if set[0].Want != "" {
			clause += ", expected " + set[0].Want
		}
		clauses = append(clauses, oneLine(clause))
	}
	if len(unknown) > 0 {
		clauses = append(clauses, formatUnverified(unknown, total, "node"))
	}
	switch {
	case len(clauses) > 0:
	case total == 0:
		clauses = []string{"no node was tested"}
	case r.Verdict == record.Warn && r.Coverage == nil:
		clauses = []string{formatAll(total, "node") + " passed, with warnings"}
	default:
		clauses = []string{formatAll(total, "node") + " passed"}
	}
	if r.Coverage != nil && !r.hasSkippedStage() {
		clauses = append(clauses, r.Coverage.String())
	}
	if len(r.Gaps) > 0 && len(r.Passing()) > 0 {
		clauses = append(clauses, "report.md lists what was not verified")
	}
	return strings.Join(clauses, "; ")
}

// notVerified is the outcome of nodes that neither passed nor failed.
const notVerified = "could not be verified"

// WriteDiagnoses writes each diagnosis with its evidence and remedy.
func WriteDiagnoses(out io.Writer, ds []Diagnosis) error {
	var b bytes.Buffer
	writeDiagnoses(&b, terminal.For(out), ds)
	_, err := out.Write(b.Bytes())
	return err
}

func writeDiagnoses(b *bytes.Buffer, look terminal.Terminal, ds []Diagnosis) {
	for _, d := range findingmerge.Diagnoses(ds) {
		b.WriteByte('\n')
		look.Wrap(b, "", "  ", oneLine(fmt.Sprintf("diagnosis, %s: %s (confidence: %s)", diagnosedPart(d), d.Cause, d.Sure)))
		for _, x := range slices.Concat(d.Because, d.Not) {
			look.Wrap(b, "  evidence: ", "    ", oneLine(x))
		}
		look.Wrap(b, "  fix: ", "    ", oneLine(d.Do))
	}
}

// diagnosedPart returns the node and the subject of a diagnosis.
func diagnosedPart(d Diagnosis) string {
	if d.ID == slowPort { // the subject of a culprit names its node
		return d.Subject
	}
	return strings.TrimSpace(d.Node + " " + d.Subject)
}

// WriteMarkdown writes the report as Markdown.
func (r *Report) WriteMarkdown(out io.Writer) error {
	var b bytes.Buffer
	cell := func(s string) string { return fmtutil.EscapeMarkdown(oneLine(s)) }
	fmt.Fprintf(&b, "# Acceptance: %s\n\n", r.Verdict)
	for _, row := range r.Conclusion.Rows() {
		fmt.Fprintf(&b, "- **%s**: %s\n", row[0], cell(row[1]))
	}
	if !r.Time.IsZero() {
		fmt.Fprintf(&b, "\nMeasured on %s, run %s.\n", r.Time.UTC().Format("2006-01-02 15:04 MST"), cell(r.Run))
	}
	if r.Profile != "" {
		fmt.Fprintf(&b, "\nProfile: %s.\n", cell(r.Profile))
	}
	render.WriteDetailsMarkdown(&b, &r.Details)
	b.WriteString("\n## Verdicts\n\n| node | verdict | status | reason |\n|---|---|---|---|\n")
	for i := range r.Nodes {
		n := &r.Nodes[i]
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", cell(n.Node), n.Verdict, n.Status, cell(n.reason()))
	}
	explained := r.ExplainedNodes()
	if open := slices.DeleteFunc(slices.Clone(r.Diagnoses), func(d Diagnosis) bool { return explained[d.Node] }); len(open) > 0 {
		b.WriteString("\n## Diagnosis\n\n| part | cause | confidence | evidence | fix |\n|---|---|---|---|---|\n")
		for _, d := range findingmerge.Diagnoses(open) {
			fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", cell(diagnosedPart(d)),
				cell(d.Cause), d.Sure, cell(strings.Join(slices.Concat(d.Because, d.Not), "; ")), cell(d.Do))
		}
	}
	gaps := slices.Concat(r.Gaps, r.NotExamined)
	if len(gaps) > 0 {
		b.WriteString("\n## Not verified\n\n")
	}
	for _, g := range gaps {
		fmt.Fprintf(&b, "- %s\n", cell(g))
	}
	b.WriteString("\n## Findings\n\n| verdict | node | check | subject | found | expected | fix |\n|---|---|---|---|---|---|---|\n")
	inNodeTable := func(f record.Finding) bool { return f.Verdict == record.Pass && f.Node != "" && f.Measured.Value > 0 }
	for _, f := range conclusion.GroupFindings(slices.DeleteFunc(r.Findings(), inNodeTable)) {
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s | %s |\n", f.Verdict, cell(textfmt.Hostlist(f.Nodes)), cell(f.ID),
			cell(f.Subject), cell(f.Got), cell(f.Want), cell(f.Remedy))
	}
	b.WriteString("\n## Stages\n\n")
	for _, s := range mergeStages(r.Stages) {
		fmt.Fprintf(&b, "- %s: %s", s.Name, s.state())
		if s.Why != "" {
			fmt.Fprintf(&b, " (%s)", cell(s.Why))
		}
		b.WriteByte('\n')
	}
	_, err := out.Write(b.Bytes())
	return err
}
