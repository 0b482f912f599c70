package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
	"busbw/reports/testkit/skiptest"
)

func TestResultsFolder(t *testing.T) {
	t.Parallel()
	cmd, _, errs := clitest.Command(t, "results")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "no directory results") {
		t.Errorf("%v %s", err, errs)
	}
	dir := t.TempDir()
	text, err := os.ReadFile("../../../reports/imports/testdata/hostname-with-blank.txt")
	if err != nil {
		t.Fatal(err)
	}
	in := func(args ...string) (int, string) {
		t.Helper()
		cmd, out, errs := clitest.Command(t, args...)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(string(text))
		return clitest.ExitCode(cmd.Run()), out.String() + errs.String()
	}
	for _, name := range []string{"a.jsonl", "b.jsonl"} {
		if c, out := in("import", "-", "-o", "results/"+name); c != exitOK {
			t.Fatal(out)
		}
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"results"}, exitOK, "480.1 GB/s"},
		{[]string{"results", "show", "a.jsonl"}, exitOK, "8 GiB"},
		{[]string{"results", "show", "zz"}, exitFail, `no run or file "zz"`},
		{[]string{"results", "show"}, exitUsage, "takes one argument"},
		{[]string{"results", "prune"}, exitUsage, "--keep"},
		{[]string{"results", "prune", "--keep", "1", "--dry-run"}, exitOK, "1 of 2 files would be deleted"},
		{[]string{"results", "archive"}, exitOK, "2 files archived"},
		{[]string{"results", "prune", "--keep", "1"}, exitOK, "1 of 2 files deleted"},
		{[]string{"report", "results/nothing.jsonl"}, exitFail, "nothing.jsonl"},
		{[]string{"import", "-", "-o", "/dev/full"}, exitFail, "/dev/full is a device"},
	} {
		if got, out := in(c.args...); got != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%q: exit %d, want %d and %q in\n%s", c.args, got, c.code, c.want, out)
		}
	}
	accepted := filepath.Join(dir, "acceptance", "20261130-101500-3f2a")
	if err := os.MkdirAll(accepted, 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(accepted, "report.json"),
		[]byte(`{"verdict":"fail","nodes":[{"node":"a","verdict":"fail","findings":[{"id":"port-rate","verdict":"fail","subject":"mlx5_2","got":"200 Gb/s","remedy":"reseat the cable"}]}]}`), 0o666); err != nil {
		t.Fatal(err)
	}
	if c, out := in("import", "-", "-o", "other.jsonl"); c != exitOK { // as with run --output
		t.Fatal(out)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"results", "--dir", "acceptance"}, exitOK, "20261130-101500-3f2a: fail (1 fail)"},
		{[]string{"results", "--dir", "acceptance", "show", "2026"}, exitFound, "reseat the cable"},
		{[]string{"results"}, exitOK, "  acceptance/20261130-101500-3f2a: fail (1 fail)"},
		{[]string{"results"}, exitOK, " import "},
		{[]string{"results", "show", "2026"}, exitFound, "reseat the cable"},
		{[]string{"results", "show", "acceptance/20261130-101500-3f2a"}, exitFound, "reseat the cable"},
		{[]string{"results", "show", "acceptance/20261130-101500-3f2a/"}, exitFound, "reseat the cable"},
		{[]string{"results", "show", "results/b.jsonl.zst"}, exitOK, "8 GiB"},
		{[]string{"results", "show", filepath.Join(dir, "results/b.jsonl.zst")}, exitOK, "8 GiB"},
		{[]string{"results", "show", "other.jsonl"}, exitOK, "8 GiB"},
		{[]string{"results", "show", "results/none"}, exitFail, `no run or file "none"`},
		{[]string{"results", "show", "nowhere/none"}, exitFail, "no directory nowhere"},
		{[]string{"report", "--format", "html", "acceptance/20261130-101500-3f2a"}, exitFound, "<h1>FAIL: 1 of 1 node failed (a)</h1>"},
		{[]string{"report", "--format", "csv", "acceptance/20261130-101500-3f2a"}, exitUsage, "html, md, table, detail"},
	} {
		if got, out := in(c.args...); got != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%q: exit %d, want %d and %q in\n%s", c.args, got, c.code, c.want, out)
		}
	}
	left, err := store.History(filepath.Join(dir, "results"))
	if err != nil || len(left) != 1 || !strings.HasSuffix(left[0].File, ".zst") {
		t.Errorf("%+v, %v", left, err)
	}
}

// A closed pipe, as after head, ends a report silently.
func TestClosedPipe(t *testing.T) {
	t.Parallel()
	cmd, _, errs := clitest.Command(t, "report", "--format", "csv", filepath.Join(mustAbs(t, "../../../reports/imports/testdata"), "step-sweep-odd-sizes.txt"))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	cmd.Stdout = w
	err = cmd.Run()
	w.Close()
	if s := errs.String(); clitest.ExitCode(err) != exitOK || strings.Contains(s, "pipe") || strings.Contains(s, "goroutine") {
		t.Errorf("exit %d: %s", clitest.ExitCode(err), s)
	}
}

// A run whose output pipe is closed still stores all results and finishes its file. A truncated file is listed as
// unfinished.
func TestRunIntoClosedPipe(t *testing.T) {
	t.Parallel()
	cmd, _, errs := clitest.Command(t, "run", "--local", "1x2", "--op", "all_reduce", "--algo", "ring", "--sizes", "8,64", "--scope", "intra", "-n", "5")
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	cmd.Stdout = w
	err = cmd.Run()
	w.Close()
	if all := clitest.Results(t, cmd.Dir); clitest.ExitCode(err) != exitOK || len(all) != 2 || all[0].Planned != 2 {
		t.Fatalf("exit %d, %d results, want 2: %s", clitest.ExitCode(err), len(all), errs)
	}
	files, _ := filepath.Glob(filepath.Join(cmd.Dir, "results", "*.zst"))
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	list, out, _ := clitest.Command(t, "results")
	list.Dir = cmd.Dir
	if err := list.Run(); err != nil || strings.Contains(out.String(), "unfinished") {
		t.Errorf("%v\n%s", err, out)
	}
	if err := os.WriteFile(files[0], text[:len(text)-40], 0o600); err != nil {
		t.Fatal(err)
	}
	list, out, _ = clitest.Command(t, "results")
	list.Dir = cmd.Dir
	if err := list.Run(); err != nil || !strings.Contains(out.String(), "1 of 2, unfinished") {
		t.Errorf("%v\n%s", err, out)
	}
}

func mustAbs(t *testing.T, name string) string {
	t.Helper()
	p, err := filepath.Abs(name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// In a read-only directory, each command names its output flag before it starts a worker.
func TestReadOnlyFolder(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_RDONLY, "size=16k"); err != nil {
		skiptest.NeedRoot(t)
		skiptest.Missing(t, "cannot mount a read-only file system: %v", err)
	}
	defer syscall.Unmount(dir, 0)
	for args, flag := range map[string]string{
		"run --local 1x1": "--output", "pairs --local 2x1": "--output", "accept --local 2x1": "--output", "sweep --local 1x2 --env NCCL_ALGO=Ring,Tree": "--output",
	} {
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		cmd.Dir = dir
		if clitest.ExitCode(cmd.Run()) != exitFail || !strings.HasSuffix(errs.String(), " with "+flag+"\n") ||
			strings.Contains(errs.String(), "starting") || !strings.Contains(errs.String(), dir) {
			t.Errorf("%s: %s%s", args, out, errs)
		}
	}
}
