package store

import (
	"bytes"
	"errors"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
	"busbw/reports/testkit/skiptest"
)

func write(t *testing.T, w *Writer, err error, results ...record.Result) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range results {
		if err := w.Write(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, name string) ([]record.Result, []string) {
	t.Helper()
	got, warnings, err := ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return got, warnings
}

// A round trip keeps absent values absent and zero values zero.
func TestRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	var want []record.Result
	for range 300 {
		want = append(want, recordtest.Random(r))
	}
	for _, name := range []string{"new/folder/a.jsonl.zst", "a.jsonl"} {
		name = filepath.Join(t.TempDir(), name)
		w, err := Create(name)
		write(t, w, err, want[:200]...)
		w, err = Append(name)
		write(t, w, err, want[200:]...)
		got, warnings := read(t, name)
		if len(warnings) > 0 || len(got) != len(want) {
			t.Fatalf("%s: %d of %d records, warnings %q", name, len(got), len(want), warnings)
		}
		for i := range want {
			if !reflect.DeepEqual(got[i], want[i]) {
				t.Fatalf("record %d\n got %+v\nwant %+v", i, got[i], want[i])
			}
		}
	}
}

// A file that is cut anywhere yields its complete records, and can be resumed.
func TestCutAnywhere(t *testing.T) {
	stride := 5
	if testing.Short() {
		stride = 41
	}
	r := rand.New(rand.NewPCG(7, 8))
	results := []record.Result{recordtest.Random(r), recordtest.Random(r), recordtest.Random(r), recordtest.Random(r)}
	for _, suffix := range []string{".jsonl", ".jsonl.zst"} {
		name := filepath.Join(t.TempDir(), "a"+suffix)
		w, err := Create(name)
		if err != nil {
			t.Fatal(err)
		}
		var ends []int // file size after each record
		for _, res := range results {
			if err := w.Write(res); err != nil {
				t.Fatal(err)
			}
			info, _ := os.Stat(name)
			ends = append(ends, int(info.Size()))
		}
		write(t, w, nil)
		whole, _ := os.ReadFile(name)
		part := filepath.Join(t.TempDir(), "b"+suffix)
		for cut := range whole {
			near := slices.ContainsFunc(ends, func(e int) bool { return cut-e < 8 && e-cut < 8 })
			if cut%stride > 0 && !near {
				continue
			}
			want := 0
			for _, e := range ends {
				if cut >= e || suffix == ".jsonl" && cut == e-1 { // only the newline is missing
					want++
				}
			}
			if err := os.WriteFile(part, whole[:cut], 0o600); err != nil {
				t.Fatal(err)
			}
			got, warnings := read(t, part)
			if len(got) != want || want > 0 && !reflect.DeepEqual(got, results[:want]) {
				t.Fatalf("%s cut at %d of %d: %d records, want %d", suffix, cut, len(whole), len(got), want)
			}
			if suffix == ".jsonl.zst" && cut > 0 && len(warnings) == 0 {
				t.Fatalf("cut at %d of %d: no warning", cut, len(whole))
			}
			if cut%(5*stride) > 0 && len(whole)-cut > 3 { // resuming is slow, because it syncs
				continue
			}
			w, err := Append(part)
			write(t, w, err, results[3])
			got, warnings = read(t, part)
			if len(got) != want+1 || len(warnings) > 0 || !reflect.DeepEqual(got[want], results[3]) {
				t.Fatalf("%s cut at %d, resumed: %d records, want %d; warnings %q", suffix, cut, len(got), want+1, warnings)
			}
		}
	}
}

// Absent values are not written, not even as null or 0.
func TestAbsentIsAbsent(t *testing.T) {
	line, err := Encode(record.Result{Op: "all_reduce", Ranks: 2})
	if err != nil || bytes.Contains(line, []byte("null")) {
		t.Errorf("%s, %v", line, err)
	}
	for _, field := range []string{"seconds", "skew", "wrong", "root", "predicted", "limit", "asked", "error", "config"} {
		if bytes.Contains(line, []byte(`"`+field+`"`)) {
			t.Errorf("%s is in %s", field, line)
		}
	}
}

// The error for a file that cannot be created has its absolute path.
func TestCreateNames(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("results", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	here, err := filepath.Abs("results/x.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Create("results/x.jsonl"); err == nil || !strings.Contains(err.Error(), "cannot write results to "+here+": not a directory") {
		t.Errorf("%v", err)
	}
}

func TestCreateKeepsWhatIsThere(t *testing.T) {
	name := filepath.Join(t.TempDir(), "a.jsonl")
	w, err := Create(name)
	write(t, w, err, recordtest.Sample("intra", "ring", 2, 8, 1e-6))
	if _, err := Create(name); !errors.Is(err, fs.ErrExist) || !strings.Contains(err.Error(), name) {
		t.Errorf("a second Create: %v", err)
	}
	if got, _ := read(t, name); len(got) != 1 {
		t.Error("the file was touched")
	}
	if files, _ := filepath.Glob(filepath.Join(filepath.Dir(name), "*")); len(files) != 1 {
		t.Errorf("files left: %q", files)
	}
}

func TestDiskFull(t *testing.T) {
	f, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		skiptest.Missing(t, "%v", err)
	}
	for _, name := range []string{"a.jsonl", "a.jsonl.zst"} {
		w := &Writer{file: f, name: name}
		if err := w.appendTo(f); err != nil {
			t.Fatal(err)
		}
		err = w.Write(recordtest.Sample("intra", "ring", 2, 8, 1e-6))
		if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestNotANumber(t *testing.T) {
	name := filepath.Join(t.TempDir(), "a.jsonl")
	w, err := Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Write(recordtest.Sample("intra", "ring", 2, 8, math.NaN())); err == nil || !strings.Contains(err.Error(), "all_reduce ring 8 B") {
		t.Errorf("NaN was written or the error does not name the record: %v", err)
	}
	write(t, w, nil, recordtest.Sample("intra", "ring", 2, 16, 1e-6))
	if got, _ := read(t, name); len(got) != 1 || got[0].Bytes != 16 {
		t.Errorf("want the good record alone: %+v", got)
	}
}
