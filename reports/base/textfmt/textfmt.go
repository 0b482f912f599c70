package textfmt

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Clean makes untrusted text safe to store: one line of at most n bytes of valid UTF-8. Unlike Sanitize, it drops
// control and direction-changing characters and truncates without a mark.
func Clean(s string, n int) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == '\n' || r == '\t' || r == '\r':
			r = ' '
		case r == utf8.RuneError || !unicode.IsPrint(r):
			continue
		}
		if b.Len()+utf8.RuneLen(r) > n {
			break
		}
		b.WriteRune(r)
	}
	return strings.TrimSpace(b.String())
}

// Count returns a number and its noun: "1 rank", "2 launches".
func Count(n int, noun string) string {
	if n != 1 && strings.HasSuffix(noun, "ch") {
		noun += "e"
	}
	if stem, ok := strings.CutSuffix(noun, "ory"); ok && n != 1 {
		noun = stem + "orie"
	}
	return fmt.Sprintf("%d %s%s", n, noun, Plural(n))
}

// Plural returns the plural suffix for a count of n.
func Plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}
