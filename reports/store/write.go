package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"busbw/reports/atomicfile"
	"busbw/reports/record"
)

// Writer appends results to a file as JSON lines, compressed with zstd if the name ends in ".zst". It flushes each
// record, so the file is readable up to the last complete record however the run ends.
type Writer struct {
	file     *os.File
	zstd     *zstd.Encoder // nil for a plain file
	out      io.Writer     // file or zstd
	name     string
	records  int // records in the file
	lastSync time.Time
}

// syncInterval bounds what a crash of the machine can lose. Syncing every record would be too slow: a sync takes
// milliseconds on some disks, and an import can have a hundred thousand records.
const syncInterval = time.Second

// Create creates a results file and its parent directories. If the file exists, it is left alone and the error
// matches fs.ErrExist.
func Create(name string) (*Writer, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, createError(name, err)
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("results file: %s is %s; give the name of a file that does not exist yet", name,
			describeMode(info.Mode()))
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("results file %s exists: choose another name, or resume it: %w", name, fs.ErrExist)
	}
	if err != nil {
		return nil, createError(name, err)
	}
	w := &Writer{file: f, name: name}
	return w, w.writeTo(f)
}

// createError gives the absolute path, so that the user sees which directory is at fault.
func createError(name string, err error) error {
	if abs, aerr := filepath.Abs(name); aerr == nil {
		name = abs
	}
	return fmt.Errorf("cannot write results to %s: %w; choose another location with --output", name, withoutPath(err))
}

// withoutPath strips the path from a file system error, for messages that already name it.
func withoutPath(err error) error {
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

// Append opens a results file to continue after its last complete record, or creates it. A truncated zstd frame
// cannot be continued, so Append copies the complete lines to a new file that replaces the old one.
func Append(name string) (*Writer, error) {
	old, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return Create(name)
	}
	if err != nil {
		return nil, fmt.Errorf("results file: %w", err)
	}
	defer old.Close()
	return rewrite(name, func(w *Writer) error { return w.copyLines(old) })
}

// Rewrite replaces the contents of a results file by results, and opens it to continue after them.
func Rewrite(name string, results []record.Result) (*Writer, error) {
	return rewrite(name, func(w *Writer) error {
		for _, r := range results {
			line, err := Encode(r)
			if err == nil {
				err = w.writeLine(line)
			}
			if err != nil {
				return err
			}
			w.records++
		}
		return nil
	})
}

// rewrite replaces a file by the lines that fill writes, and opens it for more. Those get a zstd frame of their own.
func rewrite(name string, fill func(*Writer) error) (*Writer, error) {
	records := 0
	err := atomicfile.Replace(name, func(out io.Writer) error {
		w := &Writer{name: name}
		if err := w.writeTo(out); err != nil {
			return err
		}
		err := fill(w)
		if err == nil && w.zstd != nil {
			err = w.zstd.Close()
		}
		records = w.records
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("results file: %w", err)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return nil, fmt.Errorf("results file: %w", err)
	}
	w := &Writer{file: f, name: name, records: records}
	return w, w.writeTo(f)
}

// copyLines copies the complete lines of old, valid or not.
func (w *Writer) copyLines(old io.Reader) error {
	err := eachLine(old, w.name, func(_ int, line []byte, complete bool) error {
		if !complete && !json.Valid(line) {
			return nil
		}
		w.records++
		return w.writeLine(line)
	})
	if _, torn := errors.AsType[*truncatedError](err); torn {
		return nil
	}
	return err
}

// writeTo directs the lines to out, through zstd if the name asks for it.
func (w *Writer) writeTo(out io.Writer) error {
	w.out = out
	if strings.HasSuffix(w.name, ".zst") {
		// One goroutine and a small window, so as not to disturb the benchmark.
		z, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
		if err != nil {
			return fmt.Errorf("results file %s: %w", w.name, err)
		}
		w.zstd, w.out = z, z
	}
	return nil
}

// Name returns the name of the file.
func (w *Writer) Name() string { return w.name }

// Write appends a record and flushes it. It also syncs the file, at most once per second. After an error, the
// earlier records are intact.
func (w *Writer) Write(r record.Result) error {
	line, err := Encode(r)
	if err != nil {
		return fmt.Errorf("results file %s: %w", w.name, err)
	}
	if err := w.writeLine(line); err != nil {
		return err
	}
	if err := w.flush(); err != nil {
		return err
	}
	w.records++
	return nil
}

func (w *Writer) writeLine(line []byte) error {
	if _, err := w.out.Write(append(line, '\n')); err != nil {
		return w.writeError(err)
	}
	return nil
}

func (w *Writer) flush() error {
	if w.zstd != nil {
		if err := w.zstd.Flush(); err != nil {
			return w.writeError(err)
		}
	}
	if now := time.Now(); now.Sub(w.lastSync) >= syncInterval {
		w.lastSync = now
		if err := w.sync(); err != nil {
			return w.writeError(err)
		}
	}
	return nil
}

// sync commits the file to disk. It skips pipes and terminals, which would return an error.
func (w *Writer) sync() error {
	if info, err := w.file.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	return w.file.Sync()
}

func (w *Writer) writeError(err error) error {
	if w.records == 0 {
		return fmt.Errorf("results file %s: cannot write: %w", w.name, withoutPath(err))
	}
	return fmt.Errorf("results file %s: cannot write; the earlier records are intact: %w", w.name, withoutPath(err))
}

// Close finishes the file and commits it to disk.
func (w *Writer) Close() error {
	var errs []error
	if w.zstd != nil {
		errs = append(errs, w.zstd.Close())
	}
	errs = append(errs, w.sync(), w.file.Close())
	if err := errors.Join(errs...); err != nil {
		return w.writeError(err)
	}
	return nil
}

// Encode returns r as it is stored: one line of JSON in the current format, with secrets redacted.
func Encode(r record.Result) ([]byte, error) {
	r.Format = record.Format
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
