package terminal

import (
	"bytes"
	"io"
	"math"
	"os"
	"strings"
	"sync/atomic"

	"golang.org/x/term"
)

// screen is an output that may be a terminal.
type screen interface{ Fd() uintptr }

// columns returns the width that a terminal reports, or 0.
func columns(w io.Writer) int {
	if s, ok := w.(screen); ok {
		if n, _, err := term.GetSize(int(s.Fd())); err == nil {
			return n
		}
	}
	return 0
}

// Messages returns a writer for the messages to a terminal. It wraps lines that the terminal would break inside a word.
// A message takes the line of a progress bar, which returns below it.
func Messages(f *os.File) io.Writer { return &messages{file: f} }

type messages struct {
	file *os.File
	bar  atomic.Pointer[Bar] // the latest, or nil
}

func (m *messages) Fd() uintptr { return m.file.Fd() }

func (m *messages) Write(text []byte) (n int, err error) {
	m.bar.Load().whileErased(func() { _, err = m.file.WriteString(OnScreen(m).WrapLongLines(string(text))) })
	if err != nil {
		return 0, err
	}
	return len(text), nil
}

// OnScreen is For, but there is no limit on the width of a file, a pipe, or a terminal that reports none.
func OnScreen(w io.Writer) Terminal {
	l := For(w)
	if columns(w) == 0 {
		l.Width = math.MaxInt
	}
	return l
}

// WrapLongLines leaves alone the lines that fit, and an unfinished one such as a progress bar.
func (l Terminal) WrapLongLines(text string) string {
	var b bytes.Buffer
	for line := range strings.Lines(text) {
		content, finished := strings.CutSuffix(line, "\n")
		if !finished || Width(content) <= l.Width {
			b.WriteString(line)
			continue
		}
		indent := content[:len(content)-len(strings.TrimLeft(content, " "))]
		l.Wrap(&b, indent, indent+"  ", content)
	}
	return b.String()
}
