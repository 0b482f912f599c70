package inputs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"busbw/reports/base/textio"
)

// maxFiles bounds the files that one directory stands for, except its results files.
const maxFiles = 20_000

func isDir(path string) bool {
	info, err := os.Stat(path)
	return path != "-" && err == nil && info.IsDir()
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil {
		return whole
	}
	return path
}

func absolutePaths(names []string) map[string]bool {
	paths := map[string]bool{}
	for _, name := range names {
		paths[absolute(name)] = true
	}
	return paths
}

// cannotOpen reports whether an error is that of the file system, and not about what a file holds.
func cannotOpen(err error) bool {
	_, is := errors.AsType[*fs.PathError](err)
	return is
}

func namedSource(path string, stdin io.Reader) textio.Source {
	if path == "-" {
		return textio.Stdin(stdin)
	}
	return textio.Source{Path: path, Named: true, Open: func() (*textio.Text, error) { return textio.Open(path) }}
}

// listedSource returns a file of a directory.
func listedSource(path string) textio.Source {
	source := textio.Source{Path: path, Open: func() (*textio.Text, error) { return textio.Open(path) }}
	if info, err := os.Stat(path); err == nil {
		source.Changed = info.ModTime()
	}
	return source
}

// isStream reports whether an input can be read only once.
func isStream(path string) bool {
	info, err := os.Stat(path)
	return path == "-" || err == nil && !info.Mode().IsRegular()
}

// maxReplayBytes bounds what is kept of a stream. A log may have gigabytes, but is read once.
const maxReplayBytes = 16 << 20

// A stream keeps what is read of a pipe, so that another parser can start again.
type stream struct {
	io.ReadCloser
	name    string
	kept    []byte
	tooLong bool
}

func openStream(path string) (*stream, error) {
	if path == "-" {
		return &stream{ReadCloser: io.NopCloser(os.Stdin), name: "standard input"}, nil
	}
	file, err := os.Open(path)
	return &stream{ReadCloser: file, name: path}, err
}

func (s *stream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if s.tooLong = s.tooLong || len(s.kept)+n > maxReplayBytes; s.tooLong {
		s.kept = nil
	} else {
		s.kept = append(s.kept, p[:n]...)
	}
	return n, err
}

func (s *stream) replay() (*textio.Text, error) {
	if s.tooLong {
		return nil, fmt.Errorf("a pipe of more than %d MiB must hold results or a log; save it as a file", maxReplayBytes>>20)
	}
	return textio.New(io.MultiReader(bytes.NewReader(s.kept), s), s.name)
}
