package textio

import (
	"bufio"
	"bytes"
	"io"
	"io/fs"
	"time"
)

// A Source is an input that has been found, for a parser to read.
type Source struct {
	Path    string    // of a link, its own; "-" is standard input
	Named   bool      // by the user; otherwise it was found in a directory
	Changed time.Time // of a link, its target's; zero if it was named
	Open    func() (*Text, error)
}

// Stdin returns the source that "-" names.
func Stdin(r io.Reader) Source {
	return Source{Path: "-", Named: true, Open: func() (*Text, error) { return New(r, "standard input") }}
}

// CleanFS wraps a copy of a machine's file system so that text files read as clean text. tar pads files of /sys with
// NUL bytes, and an editor on another system may save UTF-16 or a byte-order mark. Binary files, such as PCI
// configuration space, stay unchanged.
func CleanFS(files fs.FS) fs.FS { return cleanFS{files} }

type cleanFS struct{ fs.FS }

func (p cleanFS) Open(name string) (fs.File, error) {
	f, err := p.FS.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxCleaned {
		return f, nil // directories, live kernel files (which have no size) and huge logs
	}
	text, err := io.ReadAll(io.LimitReader(f, maxCleaned))
	return &cleanedFile{File: f, Reader: bytes.NewReader(cleanFile(text)), err: err}, nil
}

func (p cleanFS) ReadLink(name string) (string, error) { return fs.ReadLink(p.FS, name) }

func (p cleanFS) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(p.FS, name) }

func (p cleanFS) ReadDir(name string) ([]fs.DirEntry, error) { return fs.ReadDir(p.FS, name) }

// maxCleaned is the size of the largest file that CleanFS cleans. Kernel logs are the largest.
const maxCleaned = 16 << 20

// cleanFile returns the clean text of a file, or its bytes if it is binary.
func cleanFile(t []byte) []byte {
	decoded, err := io.ReadAll(decode(bytes.NewReader(t)))
	if err != nil || bytes.IndexByte(bytes.TrimRight(decoded, "\x00"), 0) >= 0 {
		return t
	}
	in := bytes.NewReader(t)
	text := Text{in: newCleaner(bufio.NewReaderSize(in, blockFor(in)))}
	clean, err := text.All(2 * maxCleaned)
	if err != nil {
		return t
	}
	return clean
}

// cleanedFile is an open file whose contents are in memory.
type cleanedFile struct {
	fs.File
	*bytes.Reader
	err error
}

func (c *cleanedFile) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if n == 0 && c.err != nil {
		err = c.err
	}
	return n, err
}
