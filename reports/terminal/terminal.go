package terminal

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"

	"busbw/reports/base/textfmt"
)

// Notice writes a notice. It wraps the text on a terminal, and keeps it on one line in a log.
func Notice(w io.Writer, text string) {
	look := For(w)
	if !IsTerminal(w) {
		fmt.Fprintln(w, look.Text(textfmt.Printable(text)))
		return
	}
	var b bytes.Buffer
	look.Wrap(&b, "", "  ", textfmt.Printable(text))
	w.Write(b.Bytes())
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(screen)
	return ok && term.IsTerminal(int(f.Fd()))
}

// HasWidth reports whether w has a limited width. Files and pipes do not, unless COLUMNS is set.
func HasWidth(w io.Writer) bool { return IsTerminal(w) || os.Getenv("COLUMNS") != "" }

// Colours reports whether w is a terminal and the user has not disabled colors (https://no-color.org).
func Colours(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && IsTerminal(w)
}
