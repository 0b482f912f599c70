package textio

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
)

// Text reads the clean text of a file or stream. It buffers only one block and the current line.
type Text struct {
	Name string // of the file, for messages

	// These describe the line that Next returned last.
	Line         int  // its number, from 1; blank lines count
	Truncated    bool // it exceeded the limit, and its rest was skipped
	Unterminated bool // the text ends within it, without a newline

	in    *cleaner
	buf   []byte // buf[at:] is unread
	at    int
	err   error     // from the source; returned once buf is empty
	tee   io.Writer // may be nil
	close []func() error
}

// ErrTooLong means that a text exceeds the caller's limit.
var ErrTooLong = errors.New("too long")

// ErrEmpty means that a text contains only blanks.
var ErrEmpty = errors.New("it is empty")

// Open opens a file, or standard input for "-". The caller must close it.
func Open(name string) (*Text, error) {
	if name == "-" {
		return New(os.Stdin, "standard input")
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && info.IsDir() {
		f.Close()
		return nil, fmt.Errorf("%s is a directory; give the files in it", name)
	}
	t, err := New(f, name)
	if err != nil {
		f.Close()
		return nil, err
	}
	t.close = append(t.close, f.Close)
	return t, nil
}

// New is [Open] for a stream. name stands for it in messages. If r is already a Text, New returns it.
func New(r io.Reader, name string) (*Text, error) {
	if t, ok := r.(*Text); ok {
		return t, nil
	}
	in, done, err := decompress(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	t := &Text{Name: name, in: newCleaner(in)}
	if done != nil {
		t.close = append(t.close, done)
	}
	return t, nil
}

// ReadFile returns the clean text of a file, or [ErrTooLong] if it has more than limit bytes.
func ReadFile(name string, limit int) ([]byte, error) {
	t, err := Open(name)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	return t.All(limit)
}

var errIsDir = errors.New("it is a directory; give a file in it")

// ReadAll is [ReadFile] for a stream.
func ReadAll(r io.Reader, limit int) ([]byte, error) {
	name := "the text"
	if f, ok := r.(*os.File); ok {
		name = f.Name()
	}
	t, err := New(r, name)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	b, err := t.All(limit)
	if errors.Is(err, syscall.EISDIR) {
		return nil, errIsDir
	}
	return b, err
}

// Tee makes t write its clean text to w too. Call it before the first read.
func (t *Text) Tee(w io.Writer) { t.tee = w }

// HasInvalidBytes reports whether bytes that are not UTF-8 have been read. If not, each U+FFFD stood in the file itself, and a name
// with one is as busbw stored it.
func (t *Text) HasInvalidBytes() bool { return t.in.invalid }

// Close releases the decompressor, and closes the file if [Open] opened it.
func (t *Text) Close() error {
	var errs []error
	for _, c := range t.close {
		errs = append(errs, c())
	}
	t.close = nil
	return errors.Join(errs...)
}

// All returns the rest of the text, or [ErrTooLong] if that has more than limit bytes.
func (t *Text) All(limit int) ([]byte, error) {
	var all bytes.Buffer
	for {
		if all.Len()+len(t.buf)-t.at > limit {
			return nil, fmt.Errorf("%s: %w: more than %s of text", t.Name, ErrTooLong, formatSize(limit))
		}
		all.Write(t.buf[t.at:])
		t.at = len(t.buf)
		if err := t.fill(); errors.Is(err, io.EOF) {
			return all.Bytes(), nil
		} else if err != nil {
			return all.Bytes(), fmt.Errorf("%s: %w", t.Name, err)
		}
	}
}

func formatSize(n int) string {
	if n >= 1<<20 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d KiB", n>>10)
}

// Read implements io.Reader.
func (t *Text) Read(p []byte) (int, error) {
	if t.at == len(t.buf) {
		if err := t.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, t.buf[t.at:])
	t.at += n
	return n, nil
}

// Peek returns the next n bytes without consuming them, or fewer at the end. They are valid until the next call.
func (t *Text) Peek(n int) []byte {
	for len(t.buf)-t.at < n && t.fill() == nil {
	}
	return t.buf[t.at:min(t.at+n, len(t.buf))]
}

// Next returns the next non-blank line without its newline, truncated to limit bytes. The line is valid until the
// next call. At the end Next returns io.EOF, or io.ErrUnexpectedEOF if a compressed file is truncated.
func (t *Text) Next(limit int) ([]byte, error) {
	t.Truncated, t.Unterminated = false, false
	for { // skip blank lines in bulk: a file can have billions
		for t.at < len(t.buf) && t.buf[t.at] == '\n' {
			t.at++
			t.Line++
		}
		if t.at < len(t.buf) {
			break
		}
		if err := t.fill(); err != nil {
			return nil, err
		}
	}
	t.Line++
	for seen := t.at; ; {
		if i := bytes.IndexByte(t.buf[seen:], '\n'); i >= 0 {
			line := t.buf[t.at : seen+i]
			t.at = seen + i + 1
			return t.truncate(line, limit), nil
		}
		n := len(t.buf) - t.at
		if n > limit {
			t.Truncated, n = true, limit // skip the rest of the line
			t.buf = t.buf[:t.at+n]
		}
		err := t.fill()
		seen = t.at + n
		if err != nil {
			line := t.buf[t.at:]
			t.at, t.Unterminated = len(t.buf), true
			return t.truncate(line, limit), nil
		}
	}
}

func (t *Text) truncate(line []byte, limit int) []byte {
	if len(line) > limit {
		t.Truncated = true
		return line[:limit]
	}
	return line
}

// fill appends to buf, or returns the source's error.
func (t *Text) fill() error {
	if t.at > 0 {
		t.buf = t.buf[:copy(t.buf, t.buf[t.at:])]
		t.at = 0
	}
	before := len(t.buf)
	for len(t.buf) == before {
		if t.err != nil {
			return t.err
		}
		t.buf, t.err = t.in.append(t.buf)
	}
	if t.tee != nil {
		_, err := t.tee.Write(t.buf[before:])
		return err
	}
	return nil
}
