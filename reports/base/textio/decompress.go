package textio

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// A compressed file may expand to freeUnpacked bytes, and beyond that to maxRatio times its size. The log of a job repeats
// its steps, which zstd shrinks up to 3000 times. It shrinks a single letter far more.
const (
	freeUnpacked = 256 << 20
	maxRatio     = 5000
)

// ErrBomb means that a compressed file expands far more than text does.
var ErrBomb = fmt.Errorf("it expands to more than %d times its size, like a decompression bomb; if that is expected, decompress "+
	"it yourself", maxRatio)

// An OtherFormatError refuses a program, an image or a PDF. Unlike an archive, it hides no input.
type OtherFormatError struct{ error }

// binaryFormat is a kind of file that is not text, recognized by its magic bytes.
type binaryFormat struct {
	name, magic string
	at          int      // offset of the magic bytes
	has         []string // if not nil, one of these follows in the first block
	open        func(io.Reader) (io.Reader, func() error, error)
	isOther     bool   // it cannot hold a text or a table
	advice      string // advice for the user if open is nil
}

// binaryFormats lists the formats that are decompressed or refused.
func binaryFormats() []binaryFormat {
	return []binaryFormat{
		{name: "zstd", magic: "\x28\xb5\x2f\xfd", open: openZstd},
		{name: "gzip", magic: "\x1f\x8b\x08", open: openGzip},
		{name: "bzip2", magic: "BZh", open: func(r io.Reader) (io.Reader, func() error, error) { return bzip2.NewReader(r), nil, nil }},
		{name: "compressed with xz", magic: "\xfd7zXZ\x00", advice: "unpack it first: xz -d FILE"},
		{name: "compressed with lz4", magic: "\x04\x22\x4d\x18", advice: "unpack it first: lz4 -d FILE"},
		{name: "a workbook", magic: zipMagic, has: workbookMembers(), advice: "save it as CSV"},
		{name: "a zip archive", magic: zipMagic, advice: "unpack it first and give the files in it"},
		{name: "an old Excel workbook", magic: "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", advice: "save it as CSV"},
		{name: "a tar archive", magic: tarMagic, at: 257, advice: "unpack it first and give the files in it"},
		{name: "a PDF", magic: "%PDF-", advice: "copy the text out of it", isOther: true},
		{name: "an image", magic: "\x89PNG\r\n\x1a\n", advice: "copy the text itself", isOther: true},
		{name: "an image", magic: "\xff\xd8\xff", advice: "copy the text itself", isOther: true},
		{name: "a program", magic: "\x7fELF", advice: "give what it printed", isOther: true},
	}
}

const (
	zipMagic = "PK\x03\x04"
	tarMagic = "ustar"
)

// workbookMembers are names and contents by which a zip archive is a workbook of Excel, LibreOffice or Numbers.
func workbookMembers() []string {
	return []string{
		"xl/workbook.", "xl/worksheets/", "xl/_rels/", "xl/theme/", "xl/drawings/", "opendocument.spreadsheet", "Index/Document.iwa",
	}
}

const headBytes = 512 // enough for all magic bytes

// detectBinary returns the format of a stream, or nil for text. A later read returns the errors of the stream.
func detectBinary(in *bufio.Reader) *binaryFormat {
	head, _ := in.Peek(headBytes)
	for _, p := range binaryFormats() {
		if len(head) <= p.at || !bytes.HasPrefix(head[p.at:], []byte(p.magic)) {
			continue
		}
		if p.has != nil {
			head, _ = in.Peek(blockBytes)
		}
		if p.has == nil || slices.ContainsFunc(p.has, func(s string) bool { return bytes.Contains(head, []byte(s)) }) {
			return &p
		}
	}
	return nil
}

// decompress returns the contents of a stream that may be compressed. If done is not nil, the caller must call it
// at the end.
func decompress(r io.Reader) (out *bufio.Reader, done func() error, err error) {
	raw := &countingReader{in: r}
	in := bufio.NewReaderSize(raw, blockFor(r))
	p := detectBinary(in)
	if p == nil {
		return in, nil, nil
	}
	if p.open == nil {
		refused := fmt.Errorf("it is %s, not a text: %s", p.name, p.advice)
		if p.isOther {
			refused = OtherFormatError{refused}
		}
		return nil, nil, refused
	}
	text, done, err := p.open(in)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", p.name, err)
	}
	out = bufio.NewReaderSize(&bombGuard{in: text, name: p.name, packed: raw}, blockBytes)
	if q := detectBinary(out); q != nil {
		if done != nil {
			err = done()
		}
		what := q.advice
		if q.open != nil {
			what = "unpack it first"
		}
		return nil, nil, errors.Join(fmt.Errorf("%s of %s, not of a text: %s", p.name, q.name, what), err)
	}
	return out, done, nil
}

// blockFor returns the size of the blocks in which to read r. Most files are far smaller than a block, and there may be thousands.
func blockFor(r io.Reader) int {
	const minBlock = 4 * maxEscape // the cleaner may keep a sequence for the next block
	size := int64(0)               // unknown, as in /proc
	switch r := r.(type) {
	case interface{ Len() int }:
		size = int64(r.Len())
	case *os.File:
		if info, err := r.Stat(); err == nil && info.Mode().IsRegular() {
			size = info.Size()
		}
	}
	if size == 0 {
		return blockBytes
	}
	return int(min(max(size+1, minBlock), blockBytes)) // with room to find the end
}

func openZstd(r io.Reader) (io.Reader, func() error, error) {
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(64<<20), zstd.WithDecoderLowmem(true))
	if err != nil {
		return nil, nil, err
	}
	return z, func() error { z.Close(); return nil }, nil
}

func openGzip(r io.Reader) (io.Reader, func() error, error) {
	z, err := gzip.NewReader(r)
	return z, nil, err
}

// countingReader counts the bytes read.
type countingReader struct {
	in io.Reader
	n  int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.in.Read(p)
	c.n += int64(n)
	return n, err
}

// bombGuard fails when decompressed data grows out of proportion to its source.
type bombGuard struct {
	in     io.Reader
	name   string
	packed *countingReader
	n      int64
}

func (b *bombGuard) Read(p []byte) (int, error) {
	n, err := b.in.Read(p)
	b.n += int64(n)
	if b.n > freeUnpacked && b.n/maxRatio > b.packed.n {
		return 0, ErrBomb
	}
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("%s: %w", b.name, err)
	}
	return n, err
}
