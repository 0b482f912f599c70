package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// Comparing two runs of one log prints each warning once.
func TestCompareWarnsOnce(t *testing.T) {
	text, err := os.ReadFile("../../reports/imports/testdata/two-worlds-no-mpi-build.txt")
	if err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(t.TempDir(), "log.txt")
	if err := os.WriteFile(log, text, 0o644); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	f := compareFlags{margin: "2%", format: "table"}
	if err := f.run(&out, &errs, []string{log + "#1", log + "#2"}); statusOf(err) != exitFound {
		t.Fatalf("the launch failed, but the error is %v", err)
	}
	for line := range strings.Lines(errs.String()) {
		if n := strings.Count(errs.String(), line); n != 1 {
			t.Errorf("%d times: %s", n, line)
		}
	}
	if strings.Count(errs.String(), "warning") < 2 {
		t.Errorf("want the log's warnings: %q", errs.String())
	}
}

// A directory is labelled with its name however it is reached, and runs are counted from 1.
func TestSideNames(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "monday")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "a.jsonl")
	clitest.WriteLaunches(t, file, "aaaa", 6, 1e-3, nil)
	t.Chdir(dir)
	for arg, want := range map[string]string{".": "monday", dir + "/": "monday", "a.jsonl": "a", "../monday": "monday"} {
		s, err := readVariant(os.Stderr, arg)
		if err != nil || s.Label != want {
			t.Errorf("%s: %q, want %q, %v", arg, s.Label, want, err)
		}
	}
	for _, n := range []string{"#0", "#-1", "#", "#x"} {
		if _, err := readVariant(os.Stderr, file+n); !errors.As(err, new(usageError)) {
			t.Errorf("%s: %v is not wrong use", n, err)
		}
	}
	if _, err := readVariant(os.Stderr, file+"#2"); err == nil || !strings.Contains(err.Error(), "fewer than 2 runs") {
		t.Errorf("#2 of one run: %v", err)
	}
	if s, err := readVariant(os.Stderr, file+"#1"); err != nil || len(s.Samples) != 12 {
		t.Errorf("#1: %d results, %v", len(s.Samples), err)
	}
}
