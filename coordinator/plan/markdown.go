package plan

import (
	"bytes"
	"fmt"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/terminal/fmtutil"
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
