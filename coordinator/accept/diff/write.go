package diff

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// Formats returns the formats of a comparison. Programs get that of the measurements instead, from package compare.
func Formats() fmtutil.FormatList[*Comparison] {
	return fmtutil.FormatList[*Comparison]{
		{Name: fmtutil.TableFormat, Write: writeScreen},
		{Name: fmtutil.MarkdownFormat, Write: fmtutil.Buffered(writeMarkdown)},
		{Name: fmtutil.HTMLFormat, Write: writePage},
	}
}

const legend = "The worst result of each test. CHANGE is in speed: negative means slower."

// notJudged is the change of a row that only one side has.
const notJudged = "not judged"

// maxNodeListLen bounds a list of nodes, in characters.
const maxNodeListLen = 300

// describeSides returns a line for each acceptance.
func (c *Comparison) describeSides() (lines []string) {
	for i, s := range c.sides {
		text := fmt.Sprintf("%s: %s: %s", s.Label, s.Report.Title(), strings.ToUpper(string(s.Report.Verdict)))
		if i == 0 {
			text += " (baseline)"
		}
		lines = append(lines, text)
	}
	return lines
}

// preamble returns the lines above the tables.
func (c *Comparison) preamble() []string {
	lines := c.describeSides()
	if len(c.differ) == 0 {
		lines = append(lines, "differs: no version or setting that both record")
	}
	for _, d := range c.differ {
		lines = append(lines, "differs: "+textfmt.SanitizeCell(d.What)+": "+textfmt.SanitizeText(strings.Join(d.Values, " → ")))
	}
	for _, row := range c.nodesTable().Rows {
		lines = append(lines, row[0]+": "+row[1])
	}
	return lines
}

func (c *Comparison) differencesTable() compare.Section {
	table := compare.Section{Title: "What differs", Heads: []string{"ITEM", c.sides[0].Label, c.sides[1].Label}}
	for _, d := range c.differ {
		table.Rows = append(table.Rows, sliceutil.Map([]string{d.What, d.Values[0], d.Values[1]}, textfmt.SanitizeText))
	}
	return table
}

// nodesTable lists the nodes whose status changed, and those that only one side has.
func (c *Comparison) nodesTable() compare.Section {
	table := compare.Section{Title: "Nodes that changed", Heads: []string{"CHANGE", "NODES"}}
	add := func(change string, nodes []string) {
		if len(nodes) == 0 {
			return
		}
		text := textfmt.Sanitize(textfmt.Hostlist(nodes), maxNodeListLen)
		if len(nodes) > 1 {
			text = fmt.Sprintf("%d nodes: %s", len(nodes), text)
		}
		table.Rows = append(table.Rows, []string{change, text})
	}
	for _, m := range c.moves {
		add("status "+m.String(), m.nodes)
	}
	for side, s := range c.sides {
		add("only in "+s.Label, c.only[side])
	}
	return table
}

// resultTables returns the tables of an acceptance's screen, with a column for each side.
func (c *Comparison) resultTables() []compare.Section {
	const maxHeadLen = 12 // the default name of an acceptance's directory is twice as long
	heads := []string{"TEST", c.sides[0].Label, c.sides[1].Label, "CHANGE", "VERDICT"}
	if max(len(heads[1]), len(heads[2])) > maxHeadLen {
		heads[1], heads[2] = "BASELINE", "VARIANT"
	}
	between, inside := compare.Section{Title: render.BetweenNodes, Heads: heads}, compare.Section{Title: render.InsideNodes, Heads: heads}
	for _, r := range c.rows {
		table := &inside
		if r.network {
			table = &between
		}
		table.Rows = append(table.Rows, r.texts())
	}
	return withRows(between, inside, compare.Section{Title: render.NodeHealth, Heads: heads, Rows: c.healthRows()})
}

func withRows(tables ...compare.Section) []compare.Section {
	return slices.DeleteFunc(tables, func(s compare.Section) bool { return len(s.Rows) == 0 })
}

func (r row) texts() []string {
	change := notJudged
	if r.isJudged() {
		change = compare.ChangeText(r.change())
	}
	var verdicts [2]record.Verdict
	for side, cell := range r.cells {
		if cell.Limit > 0 || cell.Verdict != record.Pass { // a result without a limit has not passed
			verdicts[side] = cell.Verdict
		}
	}
	return []string{textfmt.SanitizeText(r.heading), r.value(0), r.value(1), change, verdictsText(verdicts, r.has(1))}
}

// value returns one side's result with its unit.
func (r row) value(side int) string {
	if !r.has(side) {
		return textfmt.None
	}
	return textfmt.PreciseRate(r.cells[side].Value) + " " + textfmt.SanitizeCell(r.unit)
}

// verdictsText returns the verdicts that the acceptances gave a row: one word, unless they disagree, or the variant has no result.
func verdictsText(verdicts [2]record.Verdict, variantHasResult bool) string {
	a, b := textfmt.SanitizeCell(string(verdicts[0])), textfmt.SanitizeCell(string(verdicts[1]))
	if !variantHasResult {
		b = cmp.Or(b, textfmt.None)
	}
	if a == b || a == "" || b == "" {
		return cmp.Or(a, b, textfmt.None)
	}
	return a + " → " + b
}

// healthRows returns the outcomes of the health checks and of the soak, if either side has them.
func (c *Comparison) healthRows() (rows [][]string) {
	add := func(name string, outcome func(*record.Details) (string, record.Verdict)) {
		a, before := outcome(&c.sides[0].Report.Details)
		b, after := outcome(&c.sides[1].Report.Details)
		change := ""
		if a == "" || b == "" {
			change = notJudged
		}
		if a+b != "" {
			verdicts := verdictsText([2]record.Verdict{before, after}, b != "")
			rows = append(rows, []string{name, cmp.Or(a, textfmt.None), cmp.Or(b, textfmt.None), change, verdicts})
		}
	}
	add("health checks", func(d *record.Details) (string, record.Verdict) {
		if d.Health == nil || d.Health.Judged == 0 {
			return "", ""
		}
		return fmt.Sprintf("%d failed", d.Health.Failed), d.Health.Verdict
	})
	add("soak", func(d *record.Details) (string, record.Verdict) {
		if d.Soak == nil {
			return "", ""
		}
		return (time.Duration(d.SoakSeconds) * time.Second).String(), d.Soak.Verdict
	})
	return rows
}

func writeScreen(w io.Writer, c *Comparison) error {
	var b bytes.Buffer
	look := terminal.For(w)
	for _, line := range c.preamble() {
		look.Wrap(&b, "", "  ", line)
	}
	if tables := c.resultTables(); len(tables) > 0 {
		b.WriteString("\n" + columns(tables, look))
		look.Wrap(&b, "", "", legend)
	}
	if _, err := b.WriteTo(w); err != nil {
		return err
	}
	end := c.Conclude()
	return end.Write(w)
}

// columns aligns all tables as one, like the screen of an acceptance. A narrow terminal does without the verdicts.
func columns(tables []compare.Section, look terminal.Terminal) string {
	var rows [][]string
	for _, table := range tables {
		heads := slices.Concat([]string{strings.ToUpper(table.Title)}, table.Heads[1:])
		for _, cells := range slices.Concat([][]string{heads}, table.Rows) {
			rows = append(rows, sliceutil.Map(cells, look.Text))
		}
	}
	text := look.Columns(rows, 1)
	if strings.Count(text, "\n") == len(rows) {
		return text
	}
	return look.Columns(sliceutil.Map(rows, func(cells []string) []string { return cells[:len(cells)-1] }), 1)
}

func writeMarkdown(b *bytes.Buffer, c *Comparison, _ terminal.Terminal) error {
	end := c.Conclude()
	for _, row := range end.Rows() {
		fmt.Fprintf(b, "- **%s**: %s\n", row[0], fmtutil.EscapeMarkdown(row[1]))
	}
	b.WriteString("\n### The acceptances\n\n")
	for _, line := range c.preamble() {
		fmt.Fprintf(b, "- %s\n", fmtutil.EscapeMarkdown(line))
	}
	for _, table := range c.resultTables() {
		fmt.Fprintf(b, "\n### %s\n\n", table.Title)
		fmtutil.WriteMarkdownRow(b, table.Heads)
		b.WriteString("|---|--:|--:|--:|---|\n")
		for _, row := range table.Rows {
			fmtutil.WriteMarkdownRow(b, row)
		}
	}
	fmt.Fprintf(b, "\n%s\n", legend)
	return nil
}

func writePage(w io.Writer, c *Comparison) error {
	return render.WriteComparison(w, &compare.Overview{
		Conclusion: c.Conclude(),
		Sides:      []string{c.sides[0].Label, c.sides[1].Label},
		Sections:   slices.Concat(withRows(c.differencesTable(), c.nodesTable()), c.resultTables()),
		Notes:      append(c.describeSides(), legend),
	})
}
