package textfmt

import (
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"busbw/reports/base/sliceutil"
)

// Sanitize makes untrusted text safe to print. It returns one line of at most limit runes, plus an ellipsis if s is
// longer. Control characters, which a terminal would obey, become "?".
func Sanitize(s string, limit int) string {
	var b strings.Builder
	n := 0
	for _, c := range s {
		n++
		if n > limit {
			b.WriteRune('…')
			break
		}
		switch {
		case unicode.IsSpace(c):
			c = ' '
		case c == utf8.RuneError || !unicode.IsPrint(c):
			c = '?'
		}
		b.WriteRune(c)
	}
	return b.String()
}

// SanitizeCell is Sanitize for a name or a table cell.
func SanitizeCell(s string) string { return Sanitize(s, 40) }

// SanitizeNode is Sanitize for the name of a node. Generated names are long, and may differ only near their end.
func SanitizeNode(s string) string { return Sanitize(s, MaxHostName) }

// SanitizeText is Sanitize for a sentence.
func SanitizeText(s string) string { return Sanitize(s, 1000) }

// Printable is Sanitize without a length limit.
func Printable(s string) string { return Sanitize(s, math.MaxInt) }

// PrintableAll applies Printable to each string.
func PrintableAll(all []string) []string {
	return sliceutil.Map(all, Printable)
}

// Setting returns the sanitized text key=value.
func Setting(key, value string) string {
	if value == "" {
		return SanitizeCell(key) + `=""`
	}
	return SanitizeCell(key) + "=" + SanitizeCell(value)
}

// Words applies SanitizeCell to each word and joins those that are not empty with single spaces.
func Words(words ...string) string {
	var fields []string
	for _, w := range words {
		fields = append(fields, strings.Fields(SanitizeCell(w))...)
	}
	return strings.Join(fields, " ")
}

// OneLine replaces control characters, which text from other machines may contain, with spaces.
func OneLine(s string) string {
	return strings.Map(func(c rune) rune {
		if c < ' ' || c >= 0x7f && c < 0xa0 {
			return ' '
		}
		return c
	}, s)
}
