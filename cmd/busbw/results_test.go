package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/profile"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

// A directory that holds only sweeps is not empty.
func TestResultsOfSweeps(t *testing.T) {
	dir := t.TempDir()
	sweep := filepath.Join(dir, "20261130-101500-3f2a-sweep")
	if err := os.Mkdir(sweep, 0o755); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := listResults(&out, fmtutil.TableFormat, dir); err == nil {
		t.Errorf("a directory without a manifest was listed: %s", out.String())
	}
	if err := os.WriteFile(filepath.Join(sweep, store.SweepManifest), []byte("{}"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := listResults(&out, fmtutil.TableFormat, dir); err != nil || !strings.Contains(out.String(), "3f2a-sweep") {
		t.Errorf("%v %s", err, out.String())
	}
}

func TestResultsAsJSON(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/releases/4f6211a")); err != nil {
		t.Fatal(err)
	}
	out, errs, status := clitest.Run(t, "results", "--dir", dir, "--format", "json")
	var got []resultsListing
	if err := json.Unmarshal([]byte(out), &got); err != nil || status != exitOK || len(got) != 1 {
		t.Fatalf("exit %d, %v: %s%s", status, err, out, errs)
	}
	l := got[0]
	if l.Dir != dir || len(l.Files) != 3 || l.Files[0].Records == 0 || !slices.Equal(l.Sweeps, []string{"sweep"}) ||
		len(l.Acceptances) != 1 || l.Acceptances[0].Verdict == "" {
		t.Errorf("want three files, a sweep and an acceptance: %s", out)
	}
}

func TestWatchAsJSON(t *testing.T) {
	history, err := filepath.Abs("testdata/releases/4f6211a/watch.jsonl.zst")
	if err != nil {
		t.Fatal(err)
	}
	_, _, want := clitest.Run(t, "watch", "--from", history)
	out, errs, status := clitest.Run(t, "watch", "--from", history, "--format", "json")
	var got watchReport
	if err := json.Unmarshal([]byte(out), &got); err != nil || status != want || got.Rounds == 0 || got.Conclusion.Change == "" {
		t.Errorf("exit %d, want %d; %v: %s%s", status, want, err, out, errs)
	}
}

// A profile in JSON is a profile.
func TestProfileAsJSON(t *testing.T) {
	t.Parallel()
	out, errs, _ := clitest.Run(t, "profile", "list", "--format", "json")
	var listed []listedProfile
	if err := json.Unmarshal([]byte(out), &listed); err != nil || len(listed) != len(profile.Names()) {
		t.Fatalf("%v: %s%s", err, out, errs)
	}
	for _, l := range listed {
		want, err := profile.Builtin(l.Name)
		if err != nil {
			t.Fatal(err)
		}
		out, errs, _ := clitest.Run(t, "profile", "show", l.Name, "--format", "json")
		got, err := profile.Parse(strings.NewReader(out), l.Name)
		want.Selector = "" // no file states it
		if err != nil || !json.Valid([]byte(out)) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v: %s%s", l.Name, err, out, errs)
		}
	}
}
