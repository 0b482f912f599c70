package store

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
)

func TestWhatADirectoryStandsFor(t *testing.T) {
	for files, want := range map[string]string{
		"b.jsonl a.jsonl.zst job.log .a.jsonl sub/c.jsonl":             "a.jsonl.zst b.jsonl||job.log",
		"results.jsonl.zst soak.jsonl.zst report.json report.md a.txt": "results.jsonl.zst|report.json|",
		"results.jsonl.zst soak.jsonl.zst network.jsonl.zst":           "results.jsonl.zst soak.jsonl.zst||",
		"sweep.json 00.jsonl.zst report.html":                          "00.jsonl.zst||",
		"a.jsonl latest.jsonl>a.jsonl sub/b.jsonl b.jsonl>sub/b.jsonl": "a.jsonl b.jsonl||",
	} {
		parent := t.TempDir()
		dir := filepath.Join(parent, "rack[1-4]") // as a pattern, it would match the other
		for _, file := range append(strings.Fields(files), "../rack1/other.jsonl") {
			name, target, isLink := strings.Cut(file, ">")
			path := filepath.Join(dir, name)
			err := os.MkdirAll(filepath.Dir(path), 0o700)
			if err == nil && isLink {
				err = os.Symlink(target, path)
			} else if err == nil {
				err = os.WriteFile(path, nil, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		d, err := ReadDirectory(dir)
		names := func(paths ...string) string {
			return strings.Join(sliceutil.Map(paths, func(p string) string { return strings.TrimPrefix(p, dir+"/") }), " ")
		}
		if got := names(d.Results...) + "|" + names(d.Report) + "|" + names(d.Others...); err != nil || got != want {
			t.Errorf("%s: %q, expected %q; %v", files, got, want, err)
		}
	}
}
