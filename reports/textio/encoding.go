package textio

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// wideDecoder converts UTF-16 or UTF-32 to UTF-8. PowerShell's > and Excel's "Unicode text" write UTF-16.
type wideDecoder struct {
	in    *bufio.Reader
	unit  int // bytes per code unit
	order binary.ByteOrder
	high  rune // pending high surrogate
	out   []byte
}

// newDecoder detects the encoding of a text, with or without a byte-order mark, and returns a reader of UTF-8.
func newDecoder(in *bufio.Reader, name string, warnings *[]string) io.Reader {
	head, _ := in.Peek(64)
	switch {
	case bytes.HasPrefix(head, []byte{0xff, 0xfe, 0, 0}):
		return &wideDecoder{in: in, unit: 4, order: binary.LittleEndian}
	case bytes.HasPrefix(head, []byte{0, 0, 0xfe, 0xff}):
		return &wideDecoder{in: in, unit: 4, order: binary.BigEndian}
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}), isUnmarkedUTF16(head, 1):
		return &wideDecoder{in: in, unit: 2, order: binary.LittleEndian}
	case bytes.HasPrefix(head, []byte{0xfe, 0xff}), isUnmarkedUTF16(head, 0):
		return &wideDecoder{in: in, unit: 2, order: binary.BigEndian}
	}
	return newRecoder(in, name, warnings)
}

// isUnmarkedUTF16 reports whether most byte pairs of head have a NUL at index zero (0 or 1), and none at the other
// index.
func isUnmarkedUTF16(head []byte, zero int) bool {
	n := 0
	for i, c := range head {
		if c == 0 && i&1 != zero {
			return false
		}
		if c == 0 {
			n++
		}
	}
	return len(head) >= 4 && n*8 >= len(head)*3
}

func (w *wideDecoder) Read(p []byte) (int, error) {
	var err error
	for len(w.out) == 0 && err == nil {
		err = w.decodeMore()
	}
	n := copy(p, w.out)
	w.out = w.out[:copy(w.out, w.out[n:])]
	if n > 0 {
		err = nil // the next call returns it
	}
	return n, err
}

// decodeMore decodes up to 4 KiB of buffered input.
func (w *wideDecoder) decodeMore() error {
	if _, err := w.in.Peek(w.unit); err != nil {
		if errors.Is(err, io.EOF) && w.high != 0 {
			w.high, w.out = 0, utf8.AppendRune(w.out, utf8.RuneError)
		}
		return err // an incomplete last code unit is dropped
	}
	head, _ := w.in.Peek(min(w.in.Buffered(), 4096))
	head = head[:len(head)/w.unit*w.unit]
	for i := 0; i < len(head); i += w.unit {
		c := rune(0)
		if w.unit == 4 {
			c = rune(min(w.order.Uint32(head[i:]), utf8.MaxRune+1))
		} else {
			c = rune(w.order.Uint16(head[i:]))
		}
		if w.high != 0 {
			if r := utf16.DecodeRune(w.high, c); r != utf8.RuneError {
				w.high, w.out = 0, utf8.AppendRune(w.out, r)
				continue
			}
			w.high, w.out = 0, utf8.AppendRune(w.out, utf8.RuneError)
		}
		if w.unit == 2 && c >= 0xd800 && c < 0xdc00 {
			w.high = c
			continue
		}
		w.out = utf8.AppendRune(w.out, c)
	}
	_, err := w.in.Discard(len(head))
	return err
}

// western maps the bytes 0x80 to 0x9f of Windows-1252. Undefined bytes map to 0.
var western = [32]rune{'€', 0, '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', 0, 'Ž', 0,
	0, '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', 0, 'ž', 'Ÿ'}

// dos maps letters of code pages 437 and 850, which Excel's "CSV (MS-DOS)" and the Windows command prompt use. In
// Windows-1252 these bytes are undefined, or are punctuation that never appears between two letters.
var dos = map[byte]rune{0x81: 'ü', 0x82: 'é', 0x83: 'â', 0x84: 'ä', 0x86: 'å', 0x87: 'ç', 0x88: 'ê', 0x89: 'ë', 0x8b: 'ï', 0x8d: 'ì',
	0x8f: 'Å', 0x90: 'É', 0x94: 'ö', 0x95: 'ò', 0x98: 'ÿ', 0x9b: 'ø', 0x9d: 'Ø'}

// decodeWestern decodes a byte that is not valid UTF-8. inside means that it is between two letters.
func decodeWestern(b byte, inside bool) rune {
	if b >= 0xa0 {
		return rune(b)
	}
	if r := dos[b]; r != 0 && inside {
		return r
	}
	return western[b-0x80]
}

func isLetter(b byte) bool { return b|0x20 >= 'a' && b|0x20 <= 'z' }
