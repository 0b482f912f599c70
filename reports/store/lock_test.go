package store

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"busbw/reports/base/atomicfile"
	"busbw/reports/record"
)

func numbered(n int) record.Result {
	return record.Result{Op: "all_reduce", Ranks: 2, Run: "r", Launch: n}
}

// Whatever a second command does, the first loses nothing.
func TestRunningFileIsLeftAlone(t *testing.T) {
	for _, file := range []string{"r.jsonl", "r.jsonl.zst"} {
		dir := t.TempDir()
		name := filepath.Join(dir, file)
		w, err := Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.Write(numbered(0)), w.Rewrite([]record.Result{numbered(0), numbered(1)})); err != nil {
			t.Fatal(err)
		}
		_, createErr := Create(name)
		_, appendErr := Append(name)
		_, _, continueErr := Continue(name, func([]record.Result) error { return nil })
		_, _, archiveErr := Archive(dir, file)
		replaceErr := atomicfile.Replace(name, resultsKind(), atomicfile.Text("x"))
		for i, err := range []error{createErr, appendErr, continueErr, archiveErr, replaceErr} {
			if !errors.Is(err, atomicfile.ErrLocked) {
				t.Errorf("%s: call %d: %v", file, i, err)
			}
		}
		pruned, _, pruneErr := Prune(dir, PruneOptions{})
		archives, _, archiveErr := ArchiveAll(dir)
		listed, listErr := History(dir)
		if err := errors.Join(pruneErr, archiveErr, listErr); err != nil || len(pruned)+len(archives) > 0 || !listed[0].Running {
			t.Errorf("%s: pruned %v, archived %v, listed %+v: %v", file, pruned, archives, listed, err)
		}
		if err := errors.Join(w.Write(numbered(2)), w.Close()); err != nil {
			t.Fatal(err)
		}
		if listed, err := History(dir); err != nil || listed[0].Records != 3 || listed[0].Running || listed[0].Cut {
			t.Errorf("%s: %+v, %v", file, listed, err)
		}
	}
}

// A file that appears while Replace writes, as with run --trace X --output X, is not replaced.
func TestReplaceRefusesAFileThatWasLockedMeanwhile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "r.jsonl")
	var w *Writer
	err := atomicfile.Replace(name, resultsKind(), func(io.Writer) (err error) {
		w, err = Create(name)
		return err
	})
	if !errors.Is(err, atomicfile.ErrLocked) {
		t.Fatal(err)
	}
	if err := errors.Join(w.Write(numbered(0)), w.Close()); err != nil {
		t.Error(err)
	}
}

// Commands that race to continue a file never hold it at once, not even while it is renamed.
func TestRacingWritersLoseNothing(t *testing.T) {
	name := filepath.Join(t.TempDir(), "r.jsonl")
	if err := os.WriteFile(name, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	const total = 40
	var written atomic.Int64
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			for written.Load() < total && !t.Failed() {
				w, stored, err := Continue(name, func([]record.Result) error { return nil })
				if errors.Is(err, atomicfile.ErrLocked) {
					continue
				}
				if err == nil {
					err = errors.Join(w.Rewrite(stored), w.Write(numbered(len(stored))), w.Close())
				}
				if err != nil {
					t.Error(err)
				}
				written.Add(1)
			}
		})
	}
	wg.Wait()
	all, _, err := ReadFile(name)
	if err != nil || len(all) != int(written.Load()) {
		t.Fatalf("%d of %d records, %v", len(all), written.Load(), err)
	}
	for i, r := range all {
		if r.Launch != i {
			t.Fatalf("record %d was written after %d were read", i, r.Launch)
		}
	}
}

// Without locks, a writer whose file is replaced fails, and leaves the new file alone. A renamed file goes on.
func TestWriterNoticesThatItsFileIsGone(t *testing.T) {
	dir := t.TempDir()
	name, other := filepath.Join(dir, "r.jsonl"), filepath.Join(dir, "other")
	w, err := Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.Rename(name, other), w.Write(numbered(0)), os.WriteFile(name, nil, 0o644),
		os.Rename(name, other)); err != nil {
		t.Fatal(err)
	}
	if err := w.Write(numbered(1)); !errors.Is(err, errUnlinked) {
		t.Errorf("expected an error, got %v", err)
	}
	if err := w.CloseOrRemove(); err != nil {
		t.Error(err)
	}
}
