package inputs

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/store"
)

// filesOf returns the paths that Read has parsed, and what it has left out.
func filesOf(args []string) (files, leftOut []string, err error) {
	set, err := Read(args, Options{})
	return sliceutil.Map(set.Files, func(f File) string { return f.Path }), set.LeftOut, err
}

func TestReadKeepsLogsAndFaults(t *testing.T) {
	example, err := os.ReadFile("../../docs/examples/series/nodes-2.log")
	if err != nil {
		t.Fatal(err)
	}
	log := string(example)
	rows := log[strings.Index(log, "#       size"):]
	corrupt := func(text string) string { return strings.Replace(text, "      0\n", "      9\n", 1) }
	dir := t.TempDir()
	for name, text := range map[string]string{
		"n2.log": log, "n2.txt": rows, "n10.log": corrupt(log), "n10.txt": corrupt(rows), "other.txt": corrupt(rows),
		"crash.err": "srun: error: gpu1: task 3: Segmentation fault (core dumped)\n",
		"job.sh":    "#!/bin/sh\nsrun all_reduce_perf\n", "plot.png": "\x89PNG\r\n\x1a\n\x00\x00", "empty.err": "",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	files, leftOut, err := filesOf([]string{dir})
	want := []string{"crash.err", "n2.log", "n10.log", "other.txt"}
	if got := sliceutil.Map(files, filepath.Base); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
	if len(leftOut) != 1 || !strings.Contains(leftOut[0], "2 files without nodes") || !strings.Contains(leftOut[0], "3 files without results") {
		t.Errorf("left out: %q", leftOut)
	}
}

func TestReadKeepsALogThatOnlyWarns(t *testing.T) {
	const log = "gpu1:7:7 [0] NCCL INFO NET/IB : No device found.\ngpu1:7:7 [0] NCCL INFO Using network Socket\n" +
		"gpu1:7:7 [0] NCCL INFO comm 0x1 rank 0 nRanks 16 nNodes 2 localRanks 8 localRank 0 MNNVL 0\n" +
		"gpu1:7:7 [0] NCCL INFO Channel 00/0 : 0[0] -> 8[0] [send] via NET/Socket/0\n"
	path := filepath.Join(t.TempDir(), "nccl.log")
	if err := os.WriteFile(path, []byte(log), 0o644); err != nil {
		t.Fatal(err)
	}
	if files, leftOut, err := filesOf([]string{filepath.Dir(path)}); err != nil || !slices.Equal(files, []string{path}) {
		t.Errorf("%q, without %q; %v", files, leftOut, err)
	}
}

func TestEditedLogBesideItsOriginal(t *testing.T) {
	const original, lastGPU = "../../docs/examples/series/nodes-2.log", "simulated GPU\n#\n"
	log, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		edits     []string
		tables    int
		jobFailed bool
	}{
		"another GPU":               {[]string{lastGPU, "NVIDIA L4\n#\n"}, 2, false},
		"a name cut short":          {[]string{lastGPU, "simul\n#\n"}, 1, false},
		"other output in a name":    {[]string{lastGPU, "simnode1: hello\n#\n"}, 1, false},
		"wrong only in the summary": {[]string{"0 OK", "1 FAILED"}, 1, true},
		"wrong at another size":     {[]string{"0 OK", "1 FAILED", "93.62      0\n", "93.62      7\n"}, 1, false},
	} {
		edited := filepath.Join(t.TempDir(), "edited.log")
		if err := os.WriteFile(edited, []byte(strings.NewReplacer(c.edits...).Replace(string(log))), 0o644); err != nil {
			t.Fatal(err)
		}
		loaded, err := Read([]string{original, edited}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		tables := scaling.Tables(loaded.Records)
		if failed := tables[0].Cells[0].JobFailed; len(tables) != c.tables || failed != c.jobFailed {
			t.Errorf("%s: %d tables, job failed: %t", name, len(tables), failed)
		}
	}
}

func TestReadTakesDocumentsOnlyIfThereIsNothingElse(t *testing.T) {
	log, err := os.ReadFile("../../docs/examples/series/nodes-2.log")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ files, want, named string }{
		{"a.log b.txt c.csv run.sh.o47 README.md run.SH x/d.log", "a.log b.txt c.csv run.sh.o47 x/d.log", "README.md"},
		{"a.log image.bin", "a.log", "image.bin"},
		{"README.md n2/a.log n10/a.log n10/deep/b.log scripts/run.py .git/c.log", "n2/a.log n10/a.log n10/deep/b.log", "scripts/run.py"},
		{"a.jsonl x/b.log", "a.jsonl x/b.log", ""},
		{"results.md image.bin", "results.md", "image.bin"},
		{"x/results.md", "x/results.md", ""},
	} {
		dir := t.TempDir()
		for _, name := range strings.Fields(c.files) {
			path, text := filepath.Join(dir, name), log
			if name == "image.bin" {
				text = append(bytes.Repeat([]byte{1, 0}, 1<<15), log...)
			}
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, text, 0o644)); err != nil {
				t.Fatal(err)
			}
			if files, _, err := filesOf([]string{path}); !slices.Equal(files, []string{path}) {
				t.Errorf("%s is not read when it is named: %v", name, err)
			}
		}
		files, leftOut, err := filesOf([]string{dir})
		got := strings.ReplaceAll(strings.Join(files, " "), dir+"/", "")
		if err != nil || got != c.want || !strings.Contains(strings.Join(leftOut, ""), c.named) {
			t.Errorf("%s: read %s, and %q, %v; want %s", c.files, got, leftOut, err, c.want)
		}
	}
}

// A tree has files, and links of the form NAME>TARGET.
func TestReadNamesEachUnreadDirectory(t *testing.T) {
	log, err := os.ReadFile("../../docs/examples/series/nodes-2.log")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ tree, read, named string }{
		{"a.log x/b.log z10/b.log z9/deep/b.log .git/b.log", "a.log x/b.log z10/b.log z9/deep/b.log", ""},
		{"a.md x/y/a.log", "x/y/a.log", "1 file without results (a.md)"},
		{"n1/a.log .far/a.log old>.far latest>n1 n1/more>../.far", "n1/a.log", "3 links not followed (latest, old, n1/more)"},
		{"a.log .far/b.log b.log>.far/b.log", "a.log b.log", ""},
		{"sweep.json a.jsonl confirm-01/a.jsonl", "a.jsonl", ""},
		{"a.log s/sweep.json s/a.jsonl", "a.log", "1 subdirectory of a sweep or an acceptance (s)"},
		{"x/a.log s/sweep.json s/a.jsonl", "x/a.log s/a.jsonl", ""},
		{"report.json results.jsonl.zst junit.xml report.md nccl.log", "results.jsonl.zst report.json", "1 file not read (nccl.log)"},
		{"sweep.json a.jsonl nccl_tuner.conf skipped.txt a.out x/b", "a.jsonl", "1 file not read (a.out), 1 subdirectory not read (x)"},
		{"a.log run8>gone nccl-2.18>gone", "a.log", "2 links without a target (nccl-2.18, run8)"},
		{"n1/a.log n2/a.log>../n1/a.log n1/latest>a.log", "n1/a.log", ""},
	} {
		dir := t.TempDir()
		for entry := range strings.FieldsSeq(c.tree) {
			name, target, isLink := strings.Cut(entry, ">")
			path := filepath.Join(dir, name)
			err := os.MkdirAll(filepath.Dir(path), 0o755)
			if isLink {
				err = errors.Join(err, os.Symlink(target, path))
			} else {
				err = errors.Join(err, os.WriteFile(path, log, 0o644))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		files, leftOut, err := filesOf([]string{dir})
		read := strings.ReplaceAll(strings.Join(files, " "), dir+"/", "")
		named, _, _ := strings.Cut(strings.TrimPrefix(strings.Join(leftOut, "\n"), dir+": left out "), "; ") // without the advice
		if read != c.read || named != c.named || (err != nil) != (c.read == "") {
			t.Errorf("%s: read %q, and named %q, %v; expected %q and %q", c.tree, read, named, err, c.read, c.named)
		}
	}
}

func TestALostInputIsAnError(t *testing.T) {
	for name, target := range map[string]string{
		"b.jsonl.zst": "gone", "job.o47": "gone", "last": "gone.log", "stdout": "gone", "x.log.1": "gone",
	} {
		dir := t.TempDir()
		err := errors.Join(os.WriteFile(filepath.Join(dir, "a.log"), []byte(wholeLog), 0o600), os.Symlink(target, filepath.Join(dir, name)))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Read([]string{dir}, Options{}); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyAReportBoundsItsResultsFiles(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.jsonl", "b.jsonl", "c.jsonl"} {
		const result = `{"format":1,"op":"all_reduce","ranks":2,"bytes":8,"seconds":[1]}` + "\n"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(result), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for limit, isRefused := range map[int]bool{0: false, 2: true, 3: false} {
		if _, err := Read([]string{dir}, Options{MaxResultsFiles: limit}); (err != nil) != isRefused {
			t.Errorf("at most %d files: %v", limit, err)
		}
	}
}

// Store gets every record once and in order, wherever the limits of memory are reached.
func TestRecordsBeyondMemoryAreStored(t *testing.T) {
	const records = 12
	log := textio.Source{Open: func() (*textio.Text, error) { return textio.New(strings.NewReader(strings.Repeat(wholeLog, 3)), "") }}
	for _, room := range []int{0, 5, records, records + 1, 3 * records} {
		var stored []string
		r := reader{Options: Options{Store: func(all []record.Result, _ *imports.Text) error {
			stored = append(stored, sliceutil.Map(all, func(r record.Result) string { return r.Run })...)
			return nil
		}}}
		budget := nearlyFull(room)
		for _, log.Path = range []string{"a", "b", "c"} {
			if err := r.add(r.parse(log, &budget)); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.storeFiles(); err != nil || len(stored) != 3*records || !slices.IsSorted(stored) || (r.set.TooLarge == nil) != (room == 3*records) {
			t.Errorf("room for %d: stored %q; %v, %v", room, stored, r.set.TooLarge, err)
		}
	}
}

// nearlyFull returns a budget with room for some more records.
func nearlyFull(room int) (b store.MemoryBudget) {
	var empty record.Result
	for range 1<<18 - room {
		_ = b.Add(&empty)
	}
	return b
}

func TestALinkInThePlaceOfANodeIsUnread(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(dir, "n2")
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "n1"), 0o755), os.WriteFile(filepath.Join(dir, "n1", "a.log"), []byte(wholeLog), 0o600),
		os.Symlink("n1", link)); err != nil {
		t.Fatal(err)
	}
	for want, args := range [][]string{{dir, link}, {dir}} {
		set, _ := Read(args, Options{})
		if tree, _ := Find(args, nil); len(set.Unread) != want || len(tree.Unread) != want {
			t.Errorf("%q: unread are %v and %v", args, set.Unread, tree.Unread)
		}
	}
}
