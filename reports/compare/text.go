package compare

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

func compareFormats() fmtutil.FormatList[*Comparison] {
	return fmtutil.FormatList[*Comparison]{
		{fmtutil.TableFormat, fmtutil.Buffered(compareTable)},
		{fmtutil.MarkdownFormat, fmtutil.Buffered(compareMarkdown)},
		{fmtutil.JSONFormat, fmtutil.WriteJSON[*Comparison]},
		{fmtutil.CSVFormat, fmtutil.Buffered(compareCSV)},
	}
}

// CompareFormats returns the formats of Comparison.Render. The first is the default.
func CompareFormats() []string { return compareFormats().Names() }

// Render writes the comparison in one of the formats "table", "md", "json" and "csv".
func (c *Comparison) Render(w io.Writer, format string) error {
	if format == fmtutil.JSONFormat || format == fmtutil.CSVFormat {
		c = c.withCopies()
	}
	return compareFormats().Write(w, format, c)
}

// preamble returns the lines that describe the sides and their differences.
func (c *Comparison) preamble() (lines []string) {
	for i, s := range c.Sides {
		text := fmt.Sprintf("%s: %s from %s", textfmt.SanitizeText(s.Label), textfmt.Count(s.Results, "result"),
			textfmt.Count(s.Launches, "launch"))
		if s.Runs > 1 {
			text += fmt.Sprintf(" in %d runs", s.Runs)
		}
		if i == 0 {
			text += " (baseline)"
		}
		if s.Only > 0 && c.hasJob { // otherwise the conclusion names them
			text += fmt.Sprintf("; %d case%s only here", s.Only, textfmt.Plural(s.Only))
		}
		lines = append(lines, text)
	}
	if len(c.Differ) == 0 {
		lines = append(lines, "differs: nothing that the results record")
	}
	hasCause := slices.ContainsFunc(c.Differ, func(d Differ) bool { return !d.Follows })
	for _, d := range c.Differ {
		text := "differs: "
		if d.Follows && hasCause {
			text = "as a result: "
		}
		lines = append(lines, text+textfmt.SanitizeCell(d.What)+": "+textfmt.SanitizeText(strings.Join(markEmpty(d.Values), " → ")))
	}
	for _, w := range c.Warnings {
		lines = append(lines, "warning: "+textfmt.SanitizeText(w))
	}
	return lines
}

var compareHeads = []string{"SIZE", "VARIANT", "N", "TIME", "TIME ±", "BUSBW", "CHANGE", "95% CI", "P", "VERDICT"}

// size returns the row's size for display.
func (r *Row) size() string {
	if r.unsized {
		return textfmt.None
	}
	return textfmt.Size(r.Bytes)
}

// sizeBytes returns the size in bytes, or "" if it is unknown.
func (r *Row) sizeBytes() string {
	if r.unsized {
		return ""
	}
	return strconv.FormatInt(r.Bytes, 10)
}

// texts returns the table cells of one side of the row.
func (r *Row) texts(side int, label string) []string {
	c := &r.Cells[side]
	out := []string{"", textfmt.SanitizeCell(label), strconv.Itoa(c.Launches), textfmt.None, textfmt.None,
		textfmt.None, textfmt.None, textfmt.None, textfmt.None, c.Verdict}
	if side == 0 {
		out[0] = r.size()
	}
	if c.Launches == 0 && c.Verdict == "" {
		out[9] = "absent"
	}
	if c.MeanLoss.isStall() {
		out[9] = stallsVerdict
	}
	if c.Verdict == Wrong {
		return out
	}
	if c.Seconds != nil {
		out[3] = textfmt.Time(*c.Seconds)
	}
	if c.Interval != nil {
		out[4] = textfmt.Percent(math.Max(c.Interval[1]-*c.Seconds, *c.Seconds-c.Interval[0]) / (*c.Seconds))
	}
	if c.Busbw != nil {
		out[5] = textfmt.Rate(*c.Busbw)
	}
	if c.Change != nil {
		out[6] = changeText(*c.Change)
	}
	if c.Between != nil {
		out[7] = changeText(c.Between[0]) + " to " + changeText(c.Between[1])
	}
	if c.P != nil {
		out[8] = strconv.FormatFloat(*c.P, 'g', 2, 64)
	}
	return out
}

// changeText formats a relative change as a signed percentage.
func changeText(x float64) string {
	p := 100 * x
	switch {
	case math.Abs(p) >= 99.95:
		return fmt.Sprintf("%+.0f %%", p)
	case math.Abs(p) < 0.05:
		return "0.0 %"
	}
	return fmt.Sprintf("%+.1f %%", p)
}

// rowsByTable returns the runs of rows with the same title.
func (c *Comparison) rowsByTable() [][]Row {
	return sliceutil.Runs(c.Rows, func(a, b Row) bool { return a.title() == b.title() })
}

// maxScreenTables is the number of tables that a terminal gets. A thousand nodes have two thousand.
const maxScreenTables = 100

// mostNotable returns at most n of the tables, in their order: those with a fault, and then those with the largest change.
func mostNotable(tables [][]Row, n int) [][]Row {
	weights, order := make([]float64, len(tables)), make([]int, len(tables))
	for i, rows := range tables {
		order[i] = i
		for _, r := range sliceutil.Pointers(rows) {
			for _, cell := range sliceutil.Pointers(r.Cells) {
				if verdictColor(cell.Verdict) == record.Fail {
					weights[i] = math.Inf(1)
				} else if cell.Change != nil {
					weights[i] = max(weights[i], math.Abs(math.Log1p(*cell.Change)))
				}
			}
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(weights[b], weights[a]) })
	order = order[:min(n, len(order))]
	slices.Sort(order)
	return sliceutil.Map(order, func(i int) []Row { return tables[i] })
}

func (c *Comparison) tables(rowsByTable [][]Row) (all []Section) {
	for _, rows := range rowsByTable {
		table := Section{Title: rows[0].title(), Heads: compareHeads, Foot: c.totals(rows)}
		for _, r := range rows {
			for i, s := range c.Sides {
				table.Rows = append(table.Rows, r.texts(i, s.Label))
			}
		}
		all = append(all, table)
	}
	return all
}

// totals returns the footer of a table: a summary of all sizes for each variant, and the reasons for verdicts.
func (c *Comparison) totals(rows []Row) (lines []string) {
	for side := 1; side < len(c.Sides); side++ {
		var sum float64
		n := 0
		counts := map[string]int{}
		var why []string
		for i := range rows {
			b := &rows[i].Cells[side]
			if b.Verdict != "" {
				counts[b.Verdict]++
			}
			if b.Change != nil {
				sum += math.Log1p(*b.Change)
				n++
			}
			if b.Why != "" {
				why = append(why, fmt.Sprintf("%s: %s: %s", textfmt.SanitizeCell(c.Sides[side].Label),
					rows[i].size(), textfmt.SanitizeText(b.Why)))
			}
		}
		text := textfmt.SanitizeCell(c.Sides[side].Label) + ":"
		for _, v := range []string{Faster, Slower, Same, TooFew, Guessed, Wrong, Beyond, Failed} {
			switch {
			case counts[v] == 0:
			case v == TooFew:
				text += fmt.Sprintf(" %d with too few launches,", counts[v])
			case v == Same:
				text += fmt.Sprintf(" %d not significant,", counts[v])
			default:
				text += fmt.Sprintf(" %d %s,", counts[v], v)
			}
		}
		if n > 0 {
			text += fmt.Sprintf(" mean change %s (geometric)", changeText(math.Expm1(sum/float64(n))))
		}
		lines = append(append(lines, strings.TrimSuffix(text, ",")), why...)
	}
	for i := range rows {
		if a := &rows[i].Cells[0]; a.Why != "" {
			lines = append(lines, fmt.Sprintf("%s: %s: %s", textfmt.SanitizeCell(c.Sides[0].Label),
				rows[i].size(), textfmt.SanitizeText(a.Why)))
		}
	}
	return lines
}

func (c *Comparison) legend() []string {
	times := "median of the launches' medians"
	if c.averaged {
		times += " (with -a, of their means)"
	}
	if len(c.importTimings) > 0 {
		times += "; for imports: " + strings.Join(c.importTimings, "; or ")
	}
	lines := []string{
		fmt.Sprintf("CHANGE: in speed, against the baseline (%s). %s", textfmt.SanitizeCell(c.Sides[0].Label),
			significanceLegend(textfmt.Percent(c.Margin))),
		fmt.Sprintf("%s: no significant difference. %s: too few launches for a confidence interval. N: launches. "+
			"TIME: %s. TIME ±: its 95%% CI. BUSBW: %s.", Same, TooFew, times, busbwUnit(c.Rows)),
	}
	if len(c.Nodes) > 0 {
		lines = append(lines, nodeLegend)
	}
	return lines
}

// busbwUnit returns the unit of the rows' bus bandwidths, and what they are per.
func busbwUnit(rows []Row) string {
	if slices.ContainsFunc(rows, func(r Row) bool { return r.Scope == record.CrossScope }) {
		return "GB/s, per rank in scope cross"
	}
	return "GB/s"
}

// significanceLegend explains when a difference counts. docs/reference/compare.md describes the tests.
func significanceLegend(beyond string) string {
	return fmt.Sprintf("95%% CI: confidence interval of the change. P: p-value, adjusted for the number of rows. "+
		"A variant is faster or slower only if the whole interval is beyond %s and P is below %g.", beyond, significanceLevel)
}

func compareTable(b *bytes.Buffer, c *Comparison, term terminal.Terminal) error {
	for _, l := range c.preamble() {
		term.Wrap(b, "", "  ", l)
	}
	spare := map[string]int{"P": 5, "TIME ±": 4, "N": 3, "95% CI": 2, "TIME": 1}
	all := c.rowsByTable()
	shown := c.tables(mostNotable(all, maxScreenTables))
	err := cmp.Or(drawTables(b, term, shown, "llrrrrrrrl", spare), drawTables(b, term, c.nodeTables(), "llrrrl", nil))
	b.WriteByte('\n')
	if len(shown) < len(all) {
		term.Wrap(b, "", "", fmt.Sprintf("These are the %d of %d tables with faults or the largest changes. --format md or csv shows all.",
			len(shown), len(all)))
	}
	for _, l := range c.legend() {
		term.Wrap(b, "", "", l)
	}
	return err
}

// verdictColor maps a verdict of a comparison to the verdict whose color it gets.
func verdictColor(word string) record.Verdict {
	switch word {
	case Faster:
		return record.Pass
	case Slower, stallsVerdict:
		return record.Warn
	case Wrong, Beyond, Failed:
		return record.Fail
	}
	return record.NA
}

func compareMarkdown(b *bytes.Buffer, c *Comparison, _ terminal.Terminal) error {
	if !c.hasJob {
		writeMarkdownConclusion(b, c.Conclude())
		b.WriteByte('\n')
	}
	for _, l := range c.preamble() {
		fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(l))
	}
	writeMarkdownTables(b, c.tables(c.rowsByTable()), "|---|---|--:|--:|--:|--:|--:|--:|--:|---|")
	writeMarkdownTables(b, costTables(c.Sides), costRule)
	writeMarkdownTables(b, c.nodeTables(), "|---|---|--:|--:|--:|---|")
	fmt.Fprintf(b, "\n%s\n", fmtutil.EscapeMarkdown(strings.Join(c.legend(), " ")))
	return nil
}

func writeMarkdownConclusion(b *bytes.Buffer, c conclusion.Conclusion) {
	for _, row := range c.Rows() {
		fmt.Fprintf(b, "- **%s**: %s\n", row[0], fmtutil.EscapeMarkdown(textfmt.Printable(row[1])))
	}
}

// writeMarkdownTables writes tables with rule below their headings.
func writeMarkdownTables(b *bytes.Buffer, tables []Section, rule string) {
	for _, t := range tables {
		fmt.Fprintf(b, "\n### %s\n\n", fmtutil.EscapeMarkdown(t.Title))
		fmtutil.WriteMarkdownRow(b, t.Heads)
		b.WriteString(rule + "\n")
		for _, r := range t.Rows {
			fmtutil.WriteMarkdownRow(b, r)
		}
		b.WriteByte('\n')
		for _, f := range t.Foot {
			fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(f))
		}
	}
}

// compareCSV writes one row per side and case.
func compareCSV(b *bytes.Buffer, c *Comparison, _ terminal.Terminal) error {
	w := csv.NewWriter(b)
	w.Write([]string{"op", "scope", "dtype", "redop", "root", "in_place", "with", "bytes", "side", "launches",
		"runs", "median_s", "median_low_s", "median_high_s",
		"busbw_gb_per_s", "change", "change_low", "change_high", "p", "verdict", "why"})
	for i := range c.Rows {
		r := &c.Rows[i]
		var with []string
		for _, k := range slices.Sorted(maps.Keys(r.With)) {
			with = append(with, textfmt.Setting(k, r.With[k]))
		}
		for j := range r.Cells {
			x := &r.Cells[j]
			row := []string{textfmt.SanitizeText(r.Op), textfmt.SanitizeText(r.Scope), textfmt.SanitizeText(r.Dtype),
				textfmt.SanitizeText(r.Redop), fmtutil.CSVInt(r.Root), strconv.FormatBool(r.InPlace), strings.Join(with, " "),
				r.sizeBytes(), textfmt.SanitizeText(c.Sides[j].Label), strconv.Itoa(x.Launches),
				strconv.Itoa(x.Runs), fmtutil.CSVFloat(x.Seconds), fmtutil.CSVBound(x.Interval, 0), fmtutil.CSVBound(x.Interval, 1),
				fmtutil.CSVFloat(x.Busbw), fmtutil.CSVFloat(x.Change), fmtutil.CSVBound(x.Between, 0),
				fmtutil.CSVBound(x.Between, 1), fmtutil.CSVFloat(x.P), x.Verdict, textfmt.SanitizeText(x.Why)}
			w.Write(sliceutil.Map(row, fmtutil.EscapeCSV))
		}
	}
	w.Flush()
	return w.Error()
}

// markEmpty replaces empty values by a dash.
func markEmpty(values []string) []string {
	return sliceutil.Map(values, func(v string) string { return cmp.Or(v, textfmt.None) })
}

// drawTables writes text tables whose last column is a verdict, each with its title and
// footer. spare has the columns that a narrow terminal may drop.
func drawTables(b *bytes.Buffer, term terminal.Terminal, tables []Section, align string, spare map[string]int) error {
	for _, t := range tables {
		b.WriteByte('\n')
		term.Wrap(b, "", "  ", t.Title)
		for _, row := range t.Rows {
			last := len(row) - 1
			row[last] = term.Verdict(verdictColor(row[last]), row[last])
		}
		g := terminal.NewTable(t.Heads, align, t.Rows, nil)
		g.KeepAll = false
		for i := range g.Columns {
			g.Columns[i].DropOrder = spare[g.Columns[i].Heading]
		}
		if err := g.Draw(b, term); err != nil {
			return err
		}
		for _, l := range t.Foot {
			term.Wrap(b, "  ", "    ", l)
		}
	}
	return nil
}
