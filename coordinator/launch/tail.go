package launch

import (
	"bytes"
	"cmp"
	"regexp"
	"strings"
	"sync"
)

// A Tail keeps the last bytes that a process has written, for error messages. Of a Go crash it also keeps the
// beginning: the faulting stack comes first, and those of idle goroutines follow.
type Tail struct {
	Size int // bytes kept of the end; 0: tailSize

	mu        sync.Mutex
	head      []byte // what preceded the crash, and up to crashSize bytes from its first line on
	crashAt   int    // offset of that line in head
	end       []byte // the last bytes after head
	truncated bool   // bytes before end were dropped

	line  []byte // start of the current line
	crash string
}

const (
	tailSize     = 8 << 10
	crashSize    = 24 << 10 // Go prints at most 100 frames of a goroutine, each of about 200 bytes
	maxLineBytes = 300
)

// crashLine matches the first line of a panic, a fatal error or a fatal signal.
var crashLine = regexp.MustCompile(`^(?:panic|fatal error|SIG[A-Z]+): `)

func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	rest := p
	for t.crash == "" && len(rest) > 0 {
		rest = t.scanLine(rest)
	}
	n := min(len(rest), max(0, t.crashAt+crashSize-len(t.head)))
	t.head = append(t.head, rest[:n]...)
	t.keepEnd(rest[n:])
	return len(p), nil
}

// scanLine takes p up to the end of its first line, and returns the rest. If that line begins a crash, what was kept
// so far becomes the head.
func (t *Tail) scanLine(p []byte) []byte {
	text, rest, complete := bytes.Cut(p, []byte("\n"))
	t.line = append(t.line, text[:min(len(text), maxLineBytes-len(t.line))]...)
	t.keepEnd(p[:len(p)-len(rest)])
	if !complete {
		return nil
	}
	if crashLine.Match(t.line) {
		t.crash, t.head, t.end, t.truncated = string(t.line), []byte(t.endText()), nil, false
		t.crashAt = bytes.LastIndexByte(t.head[:len(t.head)-1], '\n') + 1
	}
	t.line = t.line[:0]
	return rest
}

func (t *Tail) keepEnd(p []byte) {
	t.end = append(t.end, p...)
	if over := len(t.end) - cmp.Or(t.Size, tailSize); over > 0 {
		t.end, t.truncated = t.end[over:], true
	}
}

func (t *Tail) endText() string {
	if t.truncated {
		return "… " + string(t.end)
	}
	return string(t.end)
}

// Crash returns the first line of the program's crash message, or "".
func (t *Tail) Crash() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.crash
}

// Stack returns the crash message and the stack of the goroutine that caused it, or "".
func (t *Tail) Stack() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	stack := ""
	for paragraph := range strings.SplitAfterSeq(string(t.head[t.crashAt:]), "\n\n") {
		stack += paragraph
		// A signal in C code first shows the thread's goroutine 0, which has no frames of the program.
		if strings.HasPrefix(paragraph, "goroutine ") && !strings.HasPrefix(paragraph, "goroutine 0 ") {
			break
		}
	}
	return strings.TrimSpace(stack)
}

// String returns the retained output.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.head) + t.endText()
}
