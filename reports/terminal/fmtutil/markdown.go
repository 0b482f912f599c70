package fmtutil

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// EscapeMarkdown escapes s so that Markdown shows it literally, on one line.
func EscapeMarkdown(s string) string {
	s = strings.NewReplacer(
		`\`, `\\`, "&", "&amp;", "\n", " ", "[", `\[`, "|", `\|`, "<", "&lt;", "`", "\\`", "~", `\~`, "*", `\*`,
	).Replace(s)
	var b strings.Builder
	for i := range len(s) {
		// Inside a word, an underscore is not emphasis (CommonMark 6.2), so mlx5_0 can still be searched for.
		inWord := i > 0 && i+1 < len(s) && isAlphanumeric(s[i-1]) && isAlphanumeric(s[i+1])
		if s[i] == '_' && !inWord {
			b.WriteByte('\\')
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

func isAlphanumeric(c byte) bool {
	return c < utf8.RuneSelf && (unicode.IsLetter(rune(c)) || unicode.IsDigit(rune(c)))
}

// WriteMarkdownRow writes a table row with escaped cells.
func WriteMarkdownRow(b *bytes.Buffer, cells []string) {
	b.WriteByte('|')
	for _, c := range cells {
		fmt.Fprintf(b, " %s |", EscapeMarkdown(c))
	}
	b.WriteByte('\n')
}
