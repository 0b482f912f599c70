package store

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"busbw/reports/base/textio"
	"busbw/reports/record"
)

const good = `{"format":1,"op":"all_reduce","ranks":2,"bytes":8,"seconds":[1e-6]}` + "\n"

func TestBadLines(t *testing.T) {
	for name, c := range map[string]struct {
		text     string
		records  int
		warnings []string // a substring of each warning
		err      string
	}{
		"empty":         {"", 0, nil, ""},
		"blank lines":   {"\n  \n" + good + "\n", 1, nil, ""},
		"garbage":       {good + "hello\n" + good, 2, []string{"F:2: skipped"}, ""},
		"no newline":    {good + strings.TrimSpace(good), 2, nil, ""},
		"cut":           {good + good[:20], 1, []string{"F:2: the last record is cut off"}, ""},
		"unknown field": {`{"format":1,"op":"x","ranks":1,"new":{"a":[1]}}` + "\n", 1, nil, ""},
		"other json":    {"{}\n[1]\n3\nnull\n", 0, []string{"F:1: skipped: not a busbw result", "F:2: skipped", "F:3: ", "F:4: "}, ""},
		"no op":         {`{"format":1,"ranks":2}` + "\n", 0, []string{"has no op"}, ""},
		"no ranks":      {`{"format":1,"op":"x"}` + "\n", 0, []string{"0 ranks"}, ""},
		"negative":      {`{"format":1,"op":"x","ranks":1,"bytes":-1}` + "\n", 0, []string{"-1 bytes"}, ""},
		"negative time": {`{"format":1,"op":"x","ranks":1,"seconds":[1,-1]}` + "\n", 0, []string{"seconds[1] is -1"}, ""},
		"huge number":   {`{"format":1,"op":"x","ranks":1,"seconds":[1e999]}` + "\n", 0, []string{"F:1: "}, ""},
		"bad limit":     {`{"format":1,"op":"x","ranks":1,"limit":{"name":"a"}}` + "\n", 0, []string{"limit of 0 GB/s"}, ""},
		"newer":         {good + `{"format":2}` + "\n" + good, 1, nil, "F:2: newer record format: 2"},
		"newer type":    {`{"format":7,"seconds":{"median":1}}` + "\n", 0, nil, "F:1: newer record format: 7"},
		"long line":     {strings.Replace(good, "all_reduce", strings.Repeat("x", maxLine), 1) + good, 1, []string{"F:1: skipped: longer than 32 MiB"}, ""},
		"no zstd":       {"(\xb5/", 0, []string{"F:1: "}, ""},
		"bad zstd":      {"(\xb5/\xfdgarbage that is not a frame", 0, nil, "F: damaged"},
		"deep":          {strings.Repeat("[", 1<<20) + "\n" + good, 1, []string{"F:1: "}, ""},
	} {
		got, warnings, err := Read(strings.NewReader(c.text), "F")
		if len(got) != c.records || len(warnings) != len(c.warnings) {
			t.Errorf("%s: %d records, want %d; warnings %q", name, len(got), c.records, warnings)
			continue
		}
		for i, w := range c.warnings {
			if !strings.Contains(warnings[i], w) {
				t.Errorf("%s: warning %q; want %q in it", name, warnings[i], w)
			}
		}
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: error %v; want %q", name, err, c.err)
		}
	}
	if _, _, err := Read(strings.NewReader(`{"format":9}`), "F"); !errors.Is(err, record.ErrNewer) {
		t.Errorf("not ErrNewer: %v", err)
	}
}

func TestWarningsAreBounded(t *testing.T) {
	got, warnings, err := Read(strings.NewReader(strings.Repeat("?\n", 5000)+good), "F")
	if err != nil || len(got) != 1 || len(warnings) != maxWarnings+1 || !strings.Contains(warnings[maxWarnings], "4980 more") {
		t.Errorf("%d records, %d warnings, last %q, %v", len(got), len(warnings), warnings[len(warnings)-1], err)
	}
}

// A decompression bomb is rejected.
func TestBomb(t *testing.T) {
	var file bytes.Buffer
	z, err := zstd.NewWriter(&file, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	same := bytes.Repeat([]byte{'x'}, 1<<20)
	for range 300 {
		if _, err := z.Write(same); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Read(&file, "F"); !errors.Is(err, textio.ErrBomb) {
		t.Errorf("%d bytes: %v", file.Len(), err)
	}
}

// A read error is returned with the records before it.
func TestBrokenStream(t *testing.T) {
	broken := errors.New("cable pulled")
	got, _, err := Read(io.MultiReader(strings.NewReader(good), failing{broken}), "F")
	if !errors.Is(err, broken) || len(got) != 1 {
		t.Errorf("%d records, %v", len(got), err)
	}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }

// endless is like /dev/zero.
type endless struct{}

func (endless) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestZerosAreNoResults(t *testing.T) {
	if _, _, err := Read(endless{}, "zero"); err == nil || !strings.Contains(err.Error(), "not a text") {
		t.Errorf("%v", err)
	}
}
