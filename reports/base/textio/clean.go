package textio

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	blockBytes = 64 << 10
	maxBlanks  = 64 << 10 // blanks kept at the end of a block
	maxEscape  = 1 << 10  // bytes of an escape sequence; hyperlinks are the longest
	maxNULs    = 1 << 30  // consecutive NUL bytes; a hole in a log can be large
)

var nulBlock [blockBytes]byte

var errOnlyNULs = errors.New("a GiB of nothing but NUL bytes: not a text")

// cleaner converts UTF-8 to clean text, block by block.
type cleaner struct {
	in      io.Reader
	raw     []byte // one block; raw[:kept] is left over from the previous one
	kept    int
	json    bool   // keep special characters, which may be inside strings
	started bool   // a byte other than NUL has been seen
	dropped int    // consecutive NUL bytes so far
	blanks  []byte // held back, because they may turn out to be trailing
	returns int    // pending carriage returns, which may precede a newline
	invalid bool   // a byte that is not UTF-8 has been seen
}

func newCleaner(in *bufio.Reader) *cleaner {
	return &cleaner{in: decode(in), raw: make([]byte, in.Size())}
}

// decode removes a byte-order mark, and converts UTF-16 that has one. PowerShell's > and Excel's "Unicode text" write that.
func decode(in io.Reader) io.Reader {
	return transform.NewReader(in, unicode.BOMOverride(transform.Nop))
}

// append appends the next block of clean text, which may be empty.
func (c *cleaner) append(out []byte) ([]byte, error) {
	n, err := c.in.Read(c.raw[c.kept:])
	in := c.raw[:c.kept+n]
	if bytes.Equal(in, nulBlock[:len(in)]) { // a hole, as in a log that was truncated while it was being written
		c.dropped += n
		if c.dropped > maxNULs {
			return out, errOnlyNULs
		}
		in = nil
	} else {
		c.dropped = 0
	}
	if !c.started {
		in = bytes.TrimLeft(in, "\x00")
		c.kept = copy(c.raw, in)
		if c.kept < 8 && err == nil {
			return out, nil
		}
		in = c.raw[:c.kept]
		c.started = true
		c.json = isJSON(in)
	}
	out, rest := c.clean(slices.Grow(out, len(in)), in, err != nil)
	c.kept = copy(c.raw, rest)
	if err != nil && c.returns > 0 {
		out = c.flushReturns(out, len(out))
	}
	return out, err
}

// Clean returns the clean text of a piece that was embedded in another text, such as a string in a JSON log.
func Clean(piece []byte) []byte {
	if isPlainASCII(piece) {
		return bytes.TrimRight(piece, " \t")
	}
	c := cleaner{}
	text, _ := c.clean(nil, piece, true)
	return bytes.TrimRight(text, "\n")
}

// isJSON reports whether a text begins with a JSON object or an array of objects.
func isJSON(t []byte) bool {
	t = bytes.TrimLeft(t, " \t\r\n")
	if len(t) > 0 && t[0] == '[' {
		rest := bytes.TrimLeft(t[1:], " \t\r\n")
		return len(rest) == 0 || rest[0] == '{'
	}
	return len(t) > 0 && t[0] == '{'
}

// clean appends the clean text of in to out. rest is an incomplete character or escape sequence at the end.
func (c *cleaner) clean(out, in []byte, last bool) (text, rest []byte) {
	for len(in) > 0 {
		if in[0] == '\n' && c.returns == 0 {
			c.blanks = c.blanks[:0]
			n := 1
			for n < len(in) && in[n] == '\n' {
				n++
			}
			out, in = append(out, in[:n]...), in[n:]
			continue
		}
		line, ends := in, false
		if i := bytes.IndexByte(in, '\n'); i >= 0 {
			line, ends = in[:i], true
		}
		in = in[len(line):]
		if ends {
			for len(line) > 0 && line[len(line)-1] == '\r' {
				line = line[:len(line)-1]
			}
			in = in[1:]
		}
		start := len(out)
		if len(line) > 0 && c.returns > 0 && line[0] != '\r' {
			out = c.flushReturns(out, start)
			start = len(out)
		}
		out = append(out, c.blanks...)
		c.blanks = c.blanks[:0]
		if isPlainASCII(line) {
			out = append(out, line...)
		} else {
			out, rest = c.cleanBytes(out, line, last || ends, &start)
		}
		end := len(out)
		for end > start && (out[end-1] == ' ' || out[end-1] == '\t') {
			end--
		}
		if ends {
			out = append(out[:end], '\n')
			c.returns = 0
			continue
		}
		if !last {
			c.blanks = append(c.blanks, out[end:min(len(out), end+maxBlanks)]...)
		}
		out = out[:end]
	}
	return out, rest
}

// flushReturns turns carriage returns without a following newline into newlines. Classic Mac OS and progress bars
// write these. The current line begins at start.
func (c *cleaner) flushReturns(out []byte, start int) []byte {
	for len(out) > start && (out[len(out)-1] == ' ' || out[len(out)-1] == '\t') {
		out = out[:len(out)-1]
	}
	c.blanks = c.blanks[:0]
	for ; c.returns > 0; c.returns-- {
		out = append(out, '\n')
	}
	return out
}

// isPlainASCII reports whether t has only printable ASCII characters and tabs. It tests eight bytes at a time.
func isPlainASCII(t []byte) bool {
	const ones, tops = 0x0101010101010101, 0x8080808080808080
	for ; len(t) >= 8; t = t[8:] {
		x := binary.LittleEndian.Uint64(t)
		if (x|(x+ones)|(x-ones*0x20))&tops == 0 {
			continue
		}
		for _, b := range t[:8] {
			if b >= 0x7f || b < 0x20 && b != '\t' {
				return false
			}
		}
	}
	for _, b := range t {
		if b >= 0x7f || b < 0x20 && b != '\t' {
			return false
		}
	}
	return true
}

// cleanBytes appends a line, or part of one, byte by byte. If it ends a line itself, it moves start to the new
// line.
func (c *cleaner) cleanBytes(out, line []byte, last bool, start *int) (text, rest []byte) {
	for i := 0; i < len(line); {
		b := line[i]
		if b == '\r' {
			c.returns++
			i++
			continue
		}
		if c.returns > 0 {
			if b == 0 {
				i++
				continue
			}
			out = c.flushReturns(out, *start)
			*start = len(out)
		}
		switch {
		case b == 0x1b:
			n := escapeLen(line[i:])
			if n == 0 { // incomplete
				if !last {
					return out, line[i:]
				}
				n = 1
			}
			i += n
		case b >= 0x20 && b < 0x7f, b == '\t':
			out = append(out, b)
			i++
		case b < 0x80:
			i++
		default:
			r, n := utf8.DecodeRune(line[i:])
			if r == utf8.RuneError && n == 1 {
				if !last && !utf8.FullRune(line[i:]) {
					return out, line[i:]
				}
				c.invalid = true
			}
			i += n
			r = c.normalize(r)
			if r == '\n' {
				c.returns = 1
			} else if r != 0 {
				out = utf8.AppendRune(out, r)
			}
		}
	}
	return out, nil
}

// normalize returns the replacement of a non-ASCII character, or 0 to drop it.
func (c *cleaner) normalize(r rune) rune {
	switch {
	case r == 0xfeff, r < 0xa0 && r != 0x85: // byte-order marks of concatenated files, and control characters
		return 0
	case c.json:
		return r
	case r == 0xa0, r >= 0x2000 && r <= 0x200a, r == 0x202f, r == 0x205f, r == 0x3000:
		return ' '
	case r >= 0x200b && r <= 0x200f, r >= 0x202a && r <= 0x202e, r >= 0x2060 && r <= 0x2069, r == 0xad:
		return 0 // zero-width and directional characters
	case r == 0x85, r == 0x2028, r == 0x2029:
		return '\n'
	case r == 'μ': // Greek mu becomes the micro sign
		return 'µ'
	case r == '−': // the minus sign
		return '-'
	case r >= 0xff01 && r <= 0xff5e: // fullwidth forms of ASCII
		return r - 0xff01 + '!'
	}
	return r
}

// escapeLen returns the length of the ECMA-48 escape sequence at the start of t, or 0 if it is incomplete.
func escapeLen(t []byte) int {
	if len(t) < 2 {
		return 0
	}
	switch t[1] {
	case '[': // parameters and a final letter
		for i := 2; i < len(t); i++ {
			if t[i] < 0x20 || t[i] > 0x7e {
				return i
			}
			if t[i] >= 0x40 {
				return i + 1
			}
			if i == maxEscape {
				return 2
			}
		}
		return 0
	case ']', 'P', '^', '_': // a string, up to BEL or ESC \
		for i := 2; i < len(t); i++ {
			if t[i] == 7 {
				return i + 1
			}
			if t[i] == 0x1b {
				if i+1 == len(t) {
					return 0
				}
				if t[i+1] == '\\' {
					return i + 2
				}
				return i
			}
			if i == maxEscape {
				return 2
			}
		}
		return 0
	}
	i := 1
	for i < len(t) && t[i] >= 0x20 && t[i] < 0x30 {
		i++
	}
	if i == len(t) && i < 8 {
		return 0
	}
	return min(i+1, len(t))
}
