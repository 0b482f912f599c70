package store

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"

	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
)

// A Draft is a new results file that appears whole or not at all. It is for output that can be made again. Until Commit,
// its records are in a file without a name, so a process that is killed leaves nothing behind.
type Draft struct {
	name  string
	spool *os.File
	out   *bufio.Writer
	lines *lineEncoder
}

// NewDraft begins a results file, and refuses the same names as Create. The caller must call Close.
func NewDraft(name string) (*Draft, error) {
	if err := prepareNew(name); err != nil {
		return nil, err
	}
	spool, err := os.CreateTemp(filepath.Dir(name), ".busbw-*.part")
	if err != nil {
		return nil, createError(name, err)
	}
	if err := os.Remove(spool.Name()); err != nil {
		return nil, createError(name, errors.Join(err, spool.Close()))
	}
	out := bufio.NewWriterSize(spool, 64<<10)
	return &Draft{name: name, spool: spool, out: out, lines: newLineEncoder(out, name)}, nil
}

// WriteAll adds records.
func (d *Draft) WriteAll(results []record.Result) error {
	if err := d.lines.writeResults(results); err != nil {
		return createError(d.name, err)
	}
	return nil
}

// Commit creates the file with all records.
func (d *Draft) Commit() error {
	err := cmp.Or(d.lines.close(), d.out.Flush())
	if err == nil {
		_, err = d.spool.Seek(0, io.SeekStart)
	}
	if err == nil {
		err = atomicfile.Create(d.name, func(w io.Writer) error {
			_, err := io.Copy(w, d.spool)
			return err
		})
	}
	if err != nil {
		return createError(d.name, err)
	}
	return nil
}

// Close frees the draft. Without Commit, its records are discarded.
func (d *Draft) Close() { _ = d.spool.Close() }

// WriteFile creates a results file, whole or not at all.
func WriteFile(name string, results []record.Result) error {
	d, err := NewDraft(name)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.WriteAll(results); err != nil {
		return err
	}
	return d.Commit()
}
