package render

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// writeMarkdown writes the report in GitHub's Markdown.
func writeMarkdown(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	writeMarkdownWith(b, results, &conclusion.Attachments{})
	return nil
}

// writeMarkdownWith writes the conclusion and the attachments as the HTML page does, then all measurements by run
// and operation.
func writeMarkdownWith(b *bytes.Buffer, results []record.Result, a *conclusion.Attachments) {
	c := a.Conclude(results)
	rows := acceptanceRows(c.Rows(), a)
	first, _ := headline(rows)
	fmt.Fprintf(b, "# %s\n", fmtutil.EscapeMarkdown(first))
	if about := describeRun(results, a); len(about) > 0 {
		fmt.Fprintf(b, "\n%s\n", fmtutil.EscapeMarkdown(strings.Join(about, " · ")))
	}
	for i, r := range rows {
		if i == 1 {
			b.WriteByte('\n')
		}
		if i > 0 {
			fmt.Fprintf(b, "- **%s**: %s\n", r[0], fmtutil.EscapeMarkdown(textfmt.Printable(r[1])))
		}
	}
	detailsOf(results, a).writeMarkdown(b)
	for _, accepted := range pageAcceptances(a.Accepted, nil) {
		accepted.writeMarkdown(b)
	}
	if causes := pageCauses(a); len(causes) > 0 {
		b.WriteString("\n## Diagnosis\n\n| part | cause | fix | confidence |\n|---|---|---|---|\n")
		for _, c := range causes {
			fmtutil.WriteMarkdownRow(b, []string{c.Who, c.What, c.Do, c.Confidence})
		}
	}
	for _, m := range pageMatrices(results, a) {
		fmt.Fprintf(b, "\n## %s\n\n%s\n", fmtutil.EscapeMarkdown(m.Title), fmtutil.EscapeMarkdown(m.What))
		if m.Worst != nil {
			b.WriteByte('\n')
			fmtutil.WriteMarkdownRow(b, m.Worst.Heads)
			b.WriteString("|---|---|---|---:|\n")
			for _, r := range m.Worst.Rows {
				fmtutil.WriteMarkdownRow(b, r)
			}
		}
	}
	bad := slices.DeleteFunc(otherFindings(a), func(f record.Finding) bool { return f.Verdict != record.Fail && f.Verdict != record.Warn })
	if len(bad) > 0 {
		b.WriteString("\n## Checks\n\n| verdict | node | subject | found | expected | fix |\n|---|---|---|---|---|---|\n")
		for _, f := range conclusion.GroupFindings(bad) {
			nodes := textfmt.Hostlist(f.Nodes)
			fmtutil.WriteMarkdownRow(b, textfmt.PrintableAll([]string{string(f.Verdict), nodes, f.Subject, f.Got, f.Want, f.Remedy}))
		}
	}
	if calls := pageCalls(a.Calls); calls != nil {
		writeCallsMarkdown(b, calls)
	}
	grids, runs := splitGrids(results)
	if grids != nil {
		grids.writeMarkdown(b)
	}
	ports, runs := splitPortGrids(runs)
	if ports != nil {
		ports.writeMarkdown(b)
	}
	for _, run := range runs {
		writeMarkdownRun(b, run)
	}
}

func (p *pageAccept) writeMarkdown(b *bytes.Buffer) {
	var kinds []string
	for _, k := range p.Kinds {
		kinds = append(kinds, strings.TrimSpace(k.Word+", "+k.Nodes+". "+k.Why))
	}
	writeMarkdownList(b, p.Title, kinds)
	writeMarkdownList(b, "Not verified", p.Gaps)
	writeMarkdownList(b, "Not examined", p.NotExamined)
}

// writeMarkdownList writes a section, unless it has no items.
func writeMarkdownList(b *bytes.Buffer, title string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(b, "\n## %s\n\n", fmtutil.EscapeMarkdown(title))
	}
	for _, item := range items {
		fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(item))
	}
}

func writeMarkdownRun(b *bytes.Buffer, run []record.Result) {
	fmt.Fprintf(b, "\n## Run %s\n\n```\n", fmtutil.EscapeMarkdown(textfmt.Sanitize(run[0].Run, 80)))
	writeRunHeader(b, run, true)
	b.WriteString("```\n")
	notes := commonNotes(run)
	run = onlyCollectives(run)
	measurements := withoutNotes(run, notes)
	varying := varyingSettings(run)
	for _, s := range resultTables(measurements) {
		var head bytes.Buffer
		s.writeDetailHeading(&head, varying)
		title, scopes, _ := strings.Cut(head.String(), "\n")
		fmt.Fprintf(b, "\n### %s\n\n", fmtutil.EscapeMarkdown(title))
		for scope := range strings.Lines(scopes) {
			fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(strings.Join(strings.Fields(scope), " ")))
		}
		for _, line := range s.slowestGroupLines() {
			fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(line))
		}
		b.WriteByte('\n')
		s.writeMarkdown(b)
	}
}

func (s *resultTable) writeMarkdown(b *bytes.Buffer) {
	intra := s.intraCounterparts()
	heads := "| size | scope | algorithm | time | " + s.intervalHeading() + " | algbw, GB/s | busbw, GB/s | limit, GB/s | " +
		"share | intra/cross | wrong | remarks |"
	align := "|---:|---|---|---:|---:|---:|---:|---:|---:|---:|---:|---|"
	// An import of this table needs the bound to tell an impossible result.
	hasBound := slices.ContainsFunc(s.measurements, func(m *record.Measurement) bool { return boundCell(m) != formatCells(m, false).limit })
	if hasBound {
		heads, align = heads+" ideal bound, GB/s |", align+"---:|"
	}
	b.WriteString(heads + "\n" + align + "\n")
	for _, m := range s.measurements {
		c := formatCells(m, false)
		row := []string{m.SizeText(), c.scope, s.algorithm(m), c.time, c.interval, c.algbw, c.busbw,
			c.limit, c.share, intraCrossCell(m, intra), c.wrong, strings.Join(remarkTexts(m), "; ")}
		if hasBound {
			row = append(row, boundCell(m))
		}
		fmtutil.WriteMarkdownRow(b, row)
	}
}

func boundCell(m *record.Measurement) string {
	if m.Limit == nil {
		return textfmt.None
	}
	return textfmt.Rate(m.Limit.GBps)
}
