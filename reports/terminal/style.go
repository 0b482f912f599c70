package terminal

import (
	"bytes"
	"cmp"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode/utf8"

	"busbw/reports/record"
)

// Terminal describes what an output can display.
type Terminal struct {
	Width  int  // in columns
	Colour bool // bold and colors (ECMA-48 SGR)
	Plain  bool // ASCII only, because the locale is not UTF-8
}

// defaultWidth applies if the output is not a terminal and COLUMNS is unset. Tables are never fitted to less than
// minWidth.
const (
	defaultWidth = 100
	minWidth     = 40
)

// For returns the capabilities of w. The width is that of the terminal, or else COLUMNS.
func For(w io.Writer) Terminal {
	l := Terminal{Width: defaultWidth, Colour: Colours(w), Plain: !utf8Locale()}
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n > 0 {
		l.Width = n
	}
	l.Width = max(cmp.Or(columns(w), l.Width), minWidth)
	return l
}

// utf8Locale reports whether the locale is UTF-8. As in POSIX, the first variable that is set decides.
func utf8Locale() bool {
	for _, v := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if s := strings.ToLower(os.Getenv(v)); s != "" {
			return strings.Contains(s, "utf-8") || strings.Contains(s, "utf8")
		}
	}
	return false
}

// asciiReplacer transliterates the non-ASCII characters that busbw prints.
var asciiReplacer = strings.NewReplacer(
	"µ", "u", "±", "+/-", "×", "x", "—", "-", "–", "-", "…", "..", "≥", ">=",
	"≤", "<=", "→", "->", "·", "*", "─", "-", "α", "alpha", "†", "+", "°", "",
)

// Text converts s to ASCII if the terminal needs that.
func (l Terminal) Text(s string) string {
	if !l.Plain {
		return s
	}
	return strings.Map(func(c rune) rune {
		if c >= utf8.RuneSelf {
			return '?'
		}
		return c
	}, asciiReplacer.Replace(s))
}

// Verdict colors text by a verdict: red, yellow or green.
func (l Terminal) Verdict(v record.Verdict, text string) string {
	color := map[record.Verdict]string{record.Fail: "1;31", record.Warn: "33", record.Pass: "32"}[v]
	if !l.Colour || color == "" {
		return text
	}
	return "\x1b[" + color + "m" + text + "\x1b[0m"
}

// Wrap writes text in lines that fit the width. The first line begins with first, and the others with indent. A
// word or a command that is too long gets a line of its own.
func (l Terminal) Wrap(b *bytes.Buffer, first, indent, text string) {
	line := first
	bare := true // the line has no word yet
	for _, word := range l.unbreakable(text) {
		if !bare && Width(line)+1+Width(word) > l.Width {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line, bare = indent, true
		}
		if !bare {
			line += " "
		}
		line, bare = line+word, false
	}
	b.WriteString(strings.TrimRight(line, " ") + "\n")
}

// Alarm returns word in bold red (ECMA-48 SGR) if color is enabled.
func Alarm(word string, color bool) string {
	if !color {
		return word
	}
	return "\x1b[1;31m" + word + "\x1b[0m"
}
