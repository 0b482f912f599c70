package textio

import (
	"io"
	"os"
	"unicode/utf8"
)

// minTextRun is the number of characters that must follow each other to count as text. Nearly half of all random bytes are printable.
const minTextRun = 8

// IsBinary reports whether the first block of a file, decompressed and decoded, is mostly not text. It is false for a file that
// cannot be opened or is of a refused format, so that [Open] can name the cause.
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
	var warnings []string
	if wide, ok := newDecoder(in, name, &warnings).(*wideDecoder); ok {
		block, _ := io.ReadAll(io.LimitReader(wide, blockBytes)) // the part before an error decides
		return !isMostlyText(block)
	}
	block, _ := in.Peek(blockBytes) // not recoded, because a code page has a character for nearly every byte
	return !isMostlyText(block)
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
