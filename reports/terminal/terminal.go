package terminal

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"busbw/reports/textfmt"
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

// Bar shows progress in one line of a terminal. A nil Bar shows nothing.
type Bar struct{ line *progressbar.ProgressBar }

// NewBar returns a progress bar, or nil if w is not a terminal.
func NewBar(w io.Writer, steps int, what string) *Bar {
	if !IsTerminal(w) {
		return nil
	}
	if m, ok := w.(messages); ok {
		w = m.file // the library fits its line only to an *os.File
	}
	return &Bar{progressbar.NewOptions(steps, progressbar.OptionSetWriter(w), progressbar.OptionClearOnFinish(),
		progressbar.OptionSetWidth(20),
		progressbar.OptionSetDescription(what), progressbar.OptionShowCount(), progressbar.OptionSetPredictTime(true))}
}

// Step advances the bar by one step.
func (b *Bar) Step() {
	if b != nil {
		_ = b.line.Add(1)
	}
}

// Set moves the bar to a step, and draws it.
func (b *Bar) Set(step int) {
	if b != nil {
		_ = b.line.Set(step)
	}
}

// Expect changes the number of steps.
func (b *Bar) Expect(steps int) {
	if b != nil {
		b.line.ChangeMax(steps)
	}
}

// Describe sets the description of the current activity.
func (b *Bar) Describe(what string) {
	if b != nil {
		b.line.Describe(what)
	}
}

// Clear erases the bar, to make room for other text.
func (b *Bar) Clear() {
	if b != nil {
		_ = b.line.Clear()
	}
}
