package textio

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"slices"
	"unicode/utf8"
)

// minTextRun is the number of characters that must follow each other to count as text. Nearly half of all random bytes are printable.
const minTextRun = 8

// maxSampledBytes bounds the search for what follows a hole, so that a huge file of zeros costs little.
const maxSampledBytes = 8 << 20

// IsBinary reports whether the first block of a file, decompressed, decoded and without its holes, is mostly not text. It is
// false for a file that cannot be opened or is of a refused format, so that [Open] can name the cause.
func IsBinary(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	in, done, err := decompress(f)
	if err != nil {
		return false
	}
	if done != nil {
		defer done() //nolint:errcheck // it only releases the decompressor
	}
	contents := decode(in)
	if isCompressed := detectBinary(bufio.NewReader(io.NewSectionReader(f, 0, headBytes))) != nil; isCompressed {
		return !isMostlyText(appendSample(nil, contents)) // bombGuard bounds its holes
	}
	head := &io.LimitedReader{R: contents, N: maxSampledBytes}
	block := appendSample(nil, head)
	if isInHole := head.N == 0; isInHole { // a log goes on after it, so the end of the file decides
		if _, err := f.Seek(-blockBytes, io.SeekEnd); err == nil {
			block = appendSample(block, f)
		}
	}
	return !isMostlyText(block)
}

// appendSample fills block to blockBytes, or until an error. Each run of NULs becomes one: a log gets such holes if
// several processes write it, or if it is truncated meanwhile. Arrays of small numbers have many runs, and remain binary.
func appendSample(block []byte, in io.Reader) []byte {
	buf := make([]byte, 4<<10)
	for len(block) < blockBytes {
		n, err := in.Read(buf)
		if bytes.Equal(buf[:n], nulBlock[:n]) {
			n = min(n, 1)
		}
		block = slices.Grow(block, n)
		for _, c := range buf[:n] {
			if continuesHole := c == 0 && bytes.HasSuffix(block, nulBlock[:1]); !continuesHole {
				block = append(block, c)
			}
		}
		if err != nil {
			break
		}
	}
	return block[:min(len(block), blockBytes)]
}

func isMostlyText(block []byte) bool {
	text, other, run := 0, 0, 0
	for _, c := range string(block) {
		if isTextChar(c) {
			run++
			continue
		}
		if run >= minTextRun {
			text += run
		} else {
			other += run
		}
		other, run = other+1, 0
	}
	return text+run >= other
}

// isTextChar reports whether c is printable, white space, or the start of a terminal's escape sequence.
func isTextChar(c rune) bool {
	isPrintable, isSpace := c >= ' ' && c != utf8.RuneError, c >= '\b' && c <= '\r'
	return isPrintable || isSpace || c == '\x1b'
}
