package inspector

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"busbw/reports/base/textio"
)

// IsDump reports whether a file can be opened, and begins like a dump.
func IsDump(file textio.Source) bool {
	in, err := file.Open()
	if err != nil {
		return false
	}
	defer in.Close()
	return isDump(in.Peek(4096))
}

// Dumps is an io.Reader that concatenates dumps.
type Dumps struct {
	files     []textio.Source
	in        *textio.Text
	lines     *bufio.Reader
	line      []byte
	rest      []byte // unread part of line
	Truncated int    // files that end within an event, as those of a killed job do
}

func (d *Dumps) Read(p []byte) (int, error) {
	for len(d.rest) == 0 {
		if d.in == nil {
			if len(d.files) == 0 {
				return 0, io.EOF
			}
			in, err := d.files[0].Open()
			d.files = d.files[1:]
			if err != nil {
				return 0, err
			}
			d.in = in
			d.lines.Reset(in)
		}
		line, err := d.lines.ReadSlice('\n')
		if err == nil {
			line = append(d.line[:0], line...) // Peek may overwrite the buffer
			d.line = line
			_, err = d.lines.Peek(1)
		}
		d.rest = line
		if err == nil || errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		d.Close()
		if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, err
		}
		if bytes.HasPrefix(line, []byte("{")) && !json.Valid(line) {
			d.rest = nil
			d.Truncated++
		}
		d.rest = append(d.rest, '\n')
	}
	n := copy(p, d.rest)
	d.rest = d.rest[n:]
	return n, nil
}

// Close closes the current file.
func (d *Dumps) Close() error {
	if d.in == nil {
		return nil
	}
	err := d.in.Close()
	d.in = nil
	return err
}

// NewDumps returns a reader that opens the files as it goes.
func NewDumps(files []textio.Source) *Dumps {
	return &Dumps{files: files, lines: bufio.NewReaderSize(nil, 1<<20)}
}
