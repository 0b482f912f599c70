package textfmt

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ShellQuote returns v as one word of a shell, quoted if that is necessary. Every value in a command that busbw prints
// goes through it. The word is printable and on one line, so v needs no Sanitize, which would change it.
func ShellQuote(v string) string {
	special := func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("_-.,:/=+@%", c)
	}
	switch {
	case v != "" && v[0] != '=' && !strings.ContainsFunc(v, special): // zsh expands =name
		return v
	case !strings.ContainsFunc(v, func(c rune) bool { return c == utf8.RuneError || !unicode.IsPrint(c) }):
		return "'" + strings.ReplaceAll(v, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(v) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'" // POSIX.1-2024, 2.2.4; bash and zsh
}

// ShellUnquote reverses ShellQuote for a word in single quotes. It returns any other word as it is.
func ShellUnquote(word string) string {
	inner, isQuoted := strings.CutPrefix(word, "'")
	if !isQuoted {
		return word
	}
	return strings.ReplaceAll(strings.TrimSuffix(inner, "'"), `'\''`, "'")
}
