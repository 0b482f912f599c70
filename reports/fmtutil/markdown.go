package fmtutil

import (
	"bytes"
	"fmt"
	"strings"
)

// EscapeMarkdown escapes s so that Markdown shows it literally, on one line.
func EscapeMarkdown(s string) string {
	return strings.NewReplacer(`\`, `\\`, "&", "&amp;", "\n", " ", "[", `\[`, "|", `\|`, "<", "&lt;", "`", "'", "~", `\~`,
		"*", `\*`, "_", `\_`).Replace(s)
}

// WriteMarkdownRow writes a table row with escaped cells.
func WriteMarkdownRow(b *bytes.Buffer, cells []string) {
	b.WriteByte('|')
	for _, c := range cells {
		fmt.Fprintf(b, " %s |", EscapeMarkdown(c))
	}
	b.WriteByte('\n')
}
