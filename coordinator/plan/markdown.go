package plan

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/fmtutil"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// writeMarkdown writes the default output in GitHub's Markdown.
func (r *Report) writeMarkdown(b *bytes.Buffer, metric Metric) {
	names := sliceutil.Map(r.Designs, func(d *Design) string { return d.Name })
	fmt.Fprintf(b, "# Predicted cluster: %s\n\n", markdownText(strings.Join(names, " against ")))
	r.writeGrids(&printer{Buffer: b, metric: metric, markdown: true})
}

func markdownText(text string) string { return fmtutil.EscapeMarkdown(textfmt.Printable(text)) }

func (w *printer) markdownLine(text string) { fmt.Fprintf(w, "%s\n\n", markdownText(text)) }

// markdownFact writes an item of a list. One without a label continues the previous one.
func (w *printer) markdownFact(label, text string) {
	if label == "" {
		fmt.Fprintf(w, "  - %s\n", markdownText(text))
		return
	}
	fmt.Fprintf(w, "- **%s**: %s\n", markdownText(label), markdownText(text))
}

func (w *printer) markdownGrid(g grid) {
	for i, row := range slices.Concat(g.heads, g.rows) {
		for j := range row {
			row[j] = strings.TrimSpace(row[j])
		}
		fmtutil.WriteMarkdownRow(w.Buffer, row)
		if i == 0 {
			w.WriteString(strings.Repeat("|--:", len(row)) + "|\n")
		}
	}
	w.WriteByte('\n') // text that follows would be a further row
}
