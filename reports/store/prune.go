package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"busbw/reports/atomicfile"
	"busbw/reports/record"
)

// PruneOptions selects the results files that Prune deletes. A file must meet both conditions.
type PruneOptions struct {
	Keep      int           // it is not among the newest Keep files
	OlderThan time.Duration // it is at least this old; 0 accepts any age
	DryRun    bool          // select the files, but do not delete them
}

// Prune deletes old results files from dir and returns them, with the number of files that dir had. Unreadable files,
// and those that a command is writing, are kept. After an error, pruned lists the files that were deleted before it.
func Prune(dir string, o PruneOptions) (pruned []record.HistoryEntry, total int, err error) {
	all, err := History(dir)
	if err != nil {
		return nil, 0, err
	}
	for i, e := range all {
		tooNew := i < o.Keep || o.OlderThan > 0 && time.Since(e.Time) < o.OlderThan
		if tooNew || e.Problem != "" || e.Running {
			continue
		}
		if !o.DryRun {
			err := removeUnlessLocked(filepath.Join(dir, e.File))
			if errors.Is(err, ErrLocked) { // it was resumed in the meantime
				continue
			}
			if err != nil {
				return pruned, len(all), fmt.Errorf("prune: %w", err)
			}
		}
		pruned = append(pruned, e)
	}
	if !o.DryRun && len(pruned) > 0 {
		_, err = History(dir) // updates the index
	}
	return pruned, len(all), err
}

func removeUnlessLocked(name string) error {
	f, err := atomicfile.Guard(name)
	if err != nil {
		return err
	}
	defer atomicfile.Unlock(f)
	return os.Remove(name)
}

// ArchiveAll compresses the readable plain results files in dir, except those that a command is writing. It returns the
// names of the archives and the bytes saved, also after an error.
func ArchiveAll(dir string) (archives []string, saved int64, err error) {
	all, err := History(dir)
	if err != nil {
		return nil, 0, err
	}
	for _, e := range all {
		if !strings.HasSuffix(e.File, ".jsonl") || e.Problem != "" {
			continue
		}
		archive, n, err := Archive(dir, e.File)
		if errors.Is(err, ErrLocked) {
			continue
		}
		if err != nil {
			return archives, saved, err
		}
		archives = append(archives, archive)
		saved += n
	}
	_, err = History(dir) // updates the index
	return archives, saved, err
}

// Archive compresses a plain results file with zstd, and removes it once the archive is complete. It returns the
// name of the archive and the bytes saved. If a command is writing the file, the error matches ErrLocked.
func Archive(dir, file string) (archive string, saved int64, err error) {
	from := filepath.Join(dir, file)
	in, err := atomicfile.Guard(from)
	if err != nil {
		return "", 0, fmt.Errorf("archive: %w", err)
	}
	defer atomicfile.Unlock(in)
	w, err := Create(from + ".zst")
	if err != nil {
		return "", 0, err
	}
	err = eachLine(in, from, func(n int, line []byte, _ bool) error {
		if string(line) == longLine {
			return fmt.Errorf("%s:%d: the line is %s and would be lost in an archive", from, n, longLine)
		}
		if err := w.lines.write(line); err != nil {
			return err
		}
		if err := w.commit(false); err != nil {
			return w.writeError(err)
		}
		return nil
	})
	if err = errors.Join(err, w.Close()); err != nil {
		os.Remove(from + ".zst")
		return "", 0, err
	}
	before, err1 := os.Stat(from)
	after, err2 := os.Stat(from + ".zst")
	if err := errors.Join(err1, err2); err != nil {
		return "", 0, fmt.Errorf("archive: %w", err)
	}
	if err := os.Chtimes(from+".zst", before.ModTime(), before.ModTime()); err != nil {
		return "", 0, fmt.Errorf("archive: %w", err)
	}
	if err := os.Remove(from); err != nil {
		return "", 0, fmt.Errorf("archive: %w", err)
	}
	return file + ".zst", before.Size() - after.Size(), nil
}
