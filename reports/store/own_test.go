package store

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Only results are continued, archived and pruned, and only they count towards the files that Prune keeps.
func TestOnlyResultsAreChanged(t *testing.T) {
	line, err := Encode(numbered(0))
	if err != nil {
		t.Fatal(err)
	}
	own := string(line) + "\n"
	for _, c := range []struct {
		text                  string
		isContinued, isPruned bool
	}{
		{own, true, true},
		{own + own[:40], true, true},
		{own[:40] + "\n" + own, true, true},
		{own[:40], true, false},
		{own[:5], true, false},
		{own[:40] + "\n", false, false},
		{"", true, false},
		{"\x28\xb5\x2f\xfd\x04\x50\x01\x00\x00\x99\xe9\xd8\x51", true, false}, // an empty frame of zstd, as old sweeps left it
		{`{"step":1,"loss":2.5}` + "\n", false, false},
		{`{"step":1,"lo`, false, false},
		{`{"format":1,"op":"resize"}`, false, false},
		{`{"step":1}` + "\n" + own, false, false},
		{own + `{"step":1}` + "\n", false, false},
		{"notes\n", false, false},
	} {
		dir := t.TempDir()
		keep(t, dir, "oldest.jsonl.zst", numbered(0))
		name := filepath.Join(dir, "a.jsonl")
		reset := func() {
			t.Helper()
			future := time.Now().Add(time.Hour)
			if err := errors.Join(os.WriteFile(name, []byte(c.text), 0o600), os.Chtimes(name, future, future)); err != nil {
				t.Fatal(err)
			}
		}
		reset()
		w, err := Append(name)
		if err == nil {
			err = w.Close()
		}
		if (err == nil) != c.isContinued || err != nil && !errors.Is(err, fs.ErrExist) {
			t.Errorf("%.50q: Append: %v", c.text, err)
		}
		reset()
		if pruned, _, err := Prune(dir, PruneOptions{Keep: 1, DryRun: true}); err != nil || (len(pruned) == 1) != c.isPruned {
			t.Errorf("%.50q: pruned %+v, %v", c.text, pruned, err)
		}
		if archives, _, err := ArchiveAll(dir); err != nil || (len(archives) == 1) != c.isPruned {
			t.Errorf("%.50q: archived %q, %v", c.text, archives, err)
		}
		if info, err := os.Stat(name + ".zst"); err == nil && info.Mode() != 0o600 {
			t.Errorf("%.50q: the archive has mode %v", c.text, info.Mode())
		}
	}
}
