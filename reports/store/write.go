package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
)

// Writer appends results to a file as JSON lines, compressed with zstd if the name ends in ".zst". It flushes each
// record, so the file is readable up to the last complete record however the run ends. The file is locked until Close.
type Writer struct {
	Unread int // older records of a watch or a soak that the file holds, and Continue did not return

	file     *os.File
	lines    *lineEncoder  // writes to pending
	pending  *bytes.Buffer // not yet in the file
	name     string
	records  int   // lines in the file
	size     int64 // bytes in the file
	linked   bool  // the file system counts the names of the file
	lastSync time.Time
	failed   error // of a write; nothing is written after it
}

// syncInterval bounds what a crash of the machine can lose. Syncing every record would be too slow: a sync takes
// milliseconds on some disks, and an import can have a hundred thousand records.
const syncInterval = time.Second

// Create creates a results file and its parent directories. If the file exists, it is left alone and the error
// matches fs.ErrExist.
func Create(name string) (*Writer, error) {
	if err := prepareNew(name); err != nil {
		return nil, err
	}
	f, err := atomicfile.Lock(name, os.O_CREATE|os.O_EXCL)
	if err != nil {
		return nil, cmp.Or(prepareNew(name), createError(name, err)) // another command may have been faster
	}
	w := &Writer{name: name}
	if err := w.appendTo(f); err != nil {
		return nil, errors.Join(err, atomicfile.Unlock(f))
	}
	return w, nil
}

// prepareNew creates the parent directories of a new results file, and returns an error if its name is in use.
func prepareNew(name string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return createError(name, err)
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("results file: %s is %s; give the name of a file that does not exist yet", name, describeMode(info.Mode()))
	}
	switch err := atomicfile.Check(name, atomicfile.Kind{}); {
	case errors.Is(err, fs.ErrExist) && atomicfile.IsLocked(name):
		return fmt.Errorf("results file %s: %w, and %w; choose another name", name, fs.ErrExist, atomicfile.ErrLocked)
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("results file %s: %w; choose another name", name, fs.ErrExist)
	case err != nil:
		return createError(name, err)
	}
	return nil
}

// createError gives the absolute path, so that the user sees which directory is at fault.
func createError(name string, err error) error {
	if abs, aerr := filepath.Abs(name); aerr == nil {
		name = abs
	}
	return fmt.Errorf("cannot write results to %s: %w; choose another location with --output", name, WithoutPath(err))
}

// WithoutPath strips the path from a file system error, for messages that already name it.
func WithoutPath(err error) error {
	if p := (*fs.PathError)(nil); errors.As(err, &p) {
		return p.Err
	}
	return err
}

func describeMode(m os.FileMode) string {
	if m.IsDir() {
		return "a directory"
	}
	return "a device or a pipe, not a file"
}

// Append opens a results file to continue after its last complete record, or creates it. If a running command is
// writing the file, the error matches ErrLocked. If it is another program's, the error matches fs.ErrExist.
func Append(name string) (*Writer, error) {
	w, err := reopen(name, func(io.Reader) error { return nil })
	if errors.Is(err, fs.ErrNotExist) {
		return Create(name)
	}
	return w, err
}

// Continue is like Append for a file that exists, and also returns its results. It reads them under the lock, so none
// can be added unseen. If check returns an error for them, the file stays as it is.
func Continue(name string, check func([]record.Result) error) (w *Writer, stored []record.Result, err error) {
	var p parser
	w, err = reopen(name, func(old io.Reader) error {
		if err := p.parse(old, name); err != nil {
			return err
		}
		return check(p.results)
	})
	if err == nil {
		w.Unread = p.dropped
	}
	return w, p.results, err
}

// reopen locks a file and passes it to inspect. A truncated zstd frame cannot be continued, so reopen then copies the
// complete lines to a new file that replaces the old one.
func reopen(name string, inspect func(io.Reader) error) (*Writer, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("results file: %s is %s", name, describeMode(info.Mode()))
	}
	old, err := atomicfile.Lock(name, 0)
	if errors.Is(err, atomicfile.ErrLocked) {
		return nil, fmt.Errorf("results file %s: %w; stop that command, or let it finish", name, atomicfile.ErrLocked)
	}
	if err != nil {
		return nil, fmt.Errorf("results file: %w", err)
	}
	w := &Writer{name: name, file: old}
	content := func() io.Reader { return io.NewSectionReader(old, 0, math.MaxInt64) }
	err = inspect(content())
	if refused := atomicfile.Check(name, resultsKind()); err == nil && refused != nil {
		err = fmt.Errorf("%w; choose another name", refused)
	}
	if err == nil {
		err = w.replace(func(e *lineEncoder) error { return e.copyLines(content(), name) })
	}
	if err != nil {
		_ = atomicfile.Unlock(w.file) // nothing was written to it
		return nil, err
	}
	return w, nil
}

// Rewrite replaces the contents of the file by results. After an error, the file is unchanged.
func (w *Writer) Rewrite(results []record.Result) error {
	return w.replace(func(e *lineEncoder) error { return e.writeResults(results) })
}

// replace replaces the file by the lines that fill writes. Later lines get a zstd frame of their own.
func (w *Writer) replace(fill func(*lineEncoder) error) error {
	lines := 0
	next, err := atomicfile.ReplaceLocked(w.file, w.name, func(out io.Writer) error {
		e := newLineEncoder(out, w.name)
		err := cmp.Or(fill(e), e.close())
		lines = e.lines
		return err
	})
	if err != nil {
		return fmt.Errorf("results file: %w", err)
	}
	w.records = lines
	return w.appendTo(next)
}

// appendTo makes w continue at the end of a locked file.
func (w *Writer) appendTo(f *os.File) error {
	w.file, w.pending = f, new(bytes.Buffer)
	w.lines = newLineEncoder(w.pending, w.name)
	info, err := f.Stat()
	if err != nil {
		w.failed = w.writeError(err)
		return w.failed
	}
	w.size, w.linked = info.Size(), hasLinks(info)
	return nil
}

func hasLinks(info fs.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Nlink > 0
}

// Name returns the name of the file.
func (w *Writer) Name() string { return w.name }

// Write appends a record and flushes it. It also syncs the file, at most once per second. After an error, the
// earlier records are intact.
func (w *Writer) Write(r record.Result) error { return w.WriteAll([]record.Result{r}) }

// WriteAll is like Write for several records. It stores all of them or none.
func (w *Writer) WriteAll(results []record.Result) error {
	if w.failed != nil {
		return w.failed
	}
	lines := make([][]byte, len(results))
	for i, r := range results {
		var err error
		if lines[i], err = Encode(r); err != nil {
			return fmt.Errorf("results file %s: %w", w.name, err)
		}
	}
	var err error
	for _, line := range lines {
		err = cmp.Or(err, w.lines.write(line))
	}
	if err = cmp.Or(err, w.lines.flush()); err == nil {
		err = w.commit(time.Since(w.lastSync) >= syncInterval)
	}
	if err != nil {
		w.failed = w.writeError(err)
		return w.failed
	}
	w.records += len(results)
	return nil
}

// errUnlinked can only happen to a file that was not locked, or by a program that ignores the lock.
var errUnlinked = errors.New("it was deleted or replaced while it was being written")

// commit moves the pending bytes to the file. If that fails, it takes back what was written of them.
func (w *Writer) commit(sync bool) error {
	n, err := w.pending.WriteTo(w.file)
	if err == nil && sync {
		w.lastSync, err = time.Now(), w.file.Sync()
		if errors.Is(err, syscall.EINVAL) { // the file system cannot sync
			err = nil
		}
	}
	if err != nil {
		_ = w.file.Truncate(w.size) // readers also cope with a part of a record
		return err
	}
	w.size += n
	if info, err := w.file.Stat(); err == nil && w.linked && !hasLinks(info) {
		return errUnlinked
	}
	return nil
}

// A WriteError means that a results file takes no more records, as on a full disk. It is not the fault of what is measured.
type WriteError struct{ error }

func (e *WriteError) Unwrap() error { return e.error }

func (w *Writer) writeError(err error) error {
	if w.records == 0 || errors.Is(err, errUnlinked) {
		return &WriteError{fmt.Errorf("results file %s: cannot write: %w", w.name, WithoutPath(err))}
	}
	return &WriteError{fmt.Errorf("results file %s: cannot write; the earlier records are intact: %w", w.name, WithoutPath(err))}
}

// Close finishes the file, commits it to disk and unlocks it. It does not repeat the error of a write.
func (w *Writer) Close() error {
	var err error
	if w.failed == nil {
		err = cmp.Or(w.lines.close(), w.commit(true))
	}
	if err := cmp.Or(err, atomicfile.Unlock(w.file)); err != nil {
		return w.writeError(err)
	}
	return nil
}

// CloseOrRemove is like Close, but removes a file without any line. It does so under the lock.
func (w *Writer) CloseOrRemove() error {
	if w.records > 0 || errors.Is(w.failed, errUnlinked) {
		return w.Close()
	}
	return errors.Join(os.Remove(w.name), atomicfile.Unlock(w.file))
}

// Encode returns r as it is stored: one line of JSON in the current format and revision, with secrets redacted.
func Encode(r record.Result) ([]byte, error) {
	r.Format, r.Revision = record.Format, max(r.Revision, record.Revision)
	r.Config = record.Redact(r.Config)
	line, err := []byte(nil), error(nil)
	if r.Stated != nil {
		line, err = encodeImported(&r)
	} else {
		line, err = json.Marshal(r)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s %d B: %w", r.Op, r.Algorithm, r.Bytes, err)
	}
	return line, nil
}

// importedRecord omits the fields that an imported log does not give.
type importedRecord struct {
	record.Result
	Ranks     *int   `json:"ranks,omitempty"`
	Nodes     *int   `json:"nodes,omitempty"`
	Groups    *int   `json:"groups,omitempty"`
	Bytes     *int64 `json:"bytes,omitempty"`
	Count     *int64 `json:"count,omitempty"`
	Aggregate *int   `json:"aggregate,omitempty"`
	Warmup    *int   `json:"warmup,omitempty"`
	Settled   *bool  `json:"settled,omitempty"`
}

func encodeImported(r *record.Result) ([]byte, error) {
	out := importedRecord{Result: *r, Ranks: nilIfZero(r.Ranks), Nodes: nilIfZero(r.Nodes), Groups: nilIfZero(r.Groups),
		Bytes: &r.Bytes, Count: nilIfZero(r.Count), Aggregate: nilIfZero(r.Aggregate), Warmup: nilIfZero(r.Warmup)}
	if !r.HasSize() {
		out.Bytes = nil
	}
	if r.Settled {
		out.Settled = &r.Settled
	}
	return json.Marshal(out)
}

func nilIfZero[T int | int64](v T) *T {
	if v == 0 {
		return nil
	}
	return &v
}
