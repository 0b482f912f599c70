package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
)

// copyOutput copies a stored directory of the repository, without some of its files.
func copyOutput(t *testing.T, from, to string, without ...string) {
	t.Helper()
	must(t, os.CopyFS(to, os.DirFS(filepath.Join(top, from))))
	for _, name := range without {
		must(t, os.Remove(filepath.Join(to, name)))
	}
}

// expand returns what a shell makes of a pattern.
func expand(t *testing.T, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	must(t, err)
	return strings.Join(paths, " ")
}

const (
	failedAcceptance = "docs/examples/acceptance"
	passedAcceptance = "cmd/busbw/testdata/releases/133c6168/acceptance"
	passedListsFiles = "failing_nodes.txt passing_nodes.txt node_status.txt"
)

func TestAllFilesOfADirectoryAreThatDirectory(t *testing.T) {
	all := t.TempDir()
	copyOutput(t, failedAcceptance, all+"/failed")
	copyOutput(t, passedAcceptance, all+"/passed")
	copyOutput(t, failedAcceptance, all+"/killed", store.AcceptanceReport)
	copyOutput(t, "docs/examples/sweep", all+"/sweep")
	copyOutput(t, "docs/examples/sweep", all+"/unfinished", "aa.jsonl.zst")
	for name, want := range map[string]int{
		"failed": exitFound, "passed": exitOK, "killed": exitFound, "sweep": exitOK, "unfinished": exitFail,
	} {
		dir := filepath.Join(all, name)
		ofDir, _, _ := runHere(t, "report "+dir)
		out, errs, status := runHere(t, "report "+expand(t, dir+"/*"))
		if status != want || out != ofDir || strings.Count(out, "\n") > 100 || strings.Contains(errs, "warning") {
			t.Errorf("%s/*: status %d, expected %d and the output of the directory:\n%.3000s%s", name, status, want, out, errs)
		}
	}
	clitest.WriteFile(t, all+"/passed/hung.log", logHeader)
	if out, errs, status := runHere(t, "report "+expand(t, all+"/passed/*")); status != exitFound {
		t.Errorf("a log among the files is not judged: status %d\n%s%s", status, out, errs)
	}
}

func TestAKilledAcceptanceIsShownShortAndNeverPasses(t *testing.T) {
	all := t.TempDir()
	copyOutput(t, passedAcceptance, all+"/passed")
	copyOutput(t, passedAcceptance, all+"/healthy", append(strings.Fields(passedListsFiles), store.AcceptanceReport)...)
	copyOutput(t, failedAcceptance, all+"/faulty", store.AcceptanceReport)
	t.Chdir(all)
	for _, c := range []struct {
		args   string
		status int
		says   string
	}{
		{"healthy", exitFail, "INCOMPLETE"},
		{expand(t, "healthy/*"), exitFail, "INCOMPLETE"},
		{"faulty", exitFound, "port, one way 20.3"},
		{"passed faulty", exitFound, "gpu005 mlx5_2"},
	} {
		out, errs, status := runHere(t, "report "+c.args)
		if status != c.status || strings.Count(out, "\n") > 100 || !strings.Contains(strings.Join(strings.Fields(out), " "), c.says) {
			t.Errorf("%s: status %d, expected %d and %q in\n%.5000s%s", c.args, status, c.status, c.says, out, errs)
		}
	}
}

func TestIncompleteIsSaidOnceOnStandardError(t *testing.T) {
	dir := t.TempDir() + "/sweep"
	copyOutput(t, "docs/examples/sweep", dir, "aa.jsonl.zst")
	for _, format := range []string{"table", "csv", "json", "junit"} {
		if _, errs, status := runHere(t, "report --format "+format+" "+dir); status != exitFail || strings.Count(errs, "INCOMPLETE") != 1 {
			t.Errorf("%s: status %d\n%s", format, status, errs)
		}
	}
}

func TestALogWithoutATestIsStillNCCLs(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "logs/good.log", jobLines("1I NCCL version 2.21.5+cuda12.4", "1"+initComplete))
	clitest.WriteFile(t, "logs/bad.log", jobLines("2I NCCL version 2.23.4+cuda12.4", "2W Cuda failure 1 'invalid argument'",
		"torch.distributed.DistBackendError: NCCL error in: a.cpp:1, unhandled cuda error"))
	if _, errs, status := runHere(t, "report logs/good.log"); status != exitFail || strings.Contains(errs, "unrecognized") ||
		!strings.Contains(errs, "busbw check --from") {
		t.Errorf("alone: status %d\n%s", status, errs)
	}
	for _, args := range []string{"logs/good.log logs/bad.log", "logs"} {
		if out, errs, status := runHere(t, "report "+args); status != exitFound || !strings.Contains(rowsOf(out, "findings"), "2.21.5") {
			t.Errorf("%s: status %d, or the other node's version is not named\n%s%s", args, status, out, errs)
		}
	}
}

func TestTheLogOfAFailedJobPassesInNoOtherForm(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "a.log", logPassed+"srun: error: b: task 1: Segmentation fault (core dumped)\n")
	for _, command := range []string{"report", "import"} {
		records, _, _ := runHere(t, command+" --format json a.log")
		clitest.WriteFile(t, command+".jsonl", records)
		if out, errs, status := runHere(t, "report "+command+".jsonl"); status != exitFound {
			t.Errorf("the JSON of %s has status %d\n%s%s", command, status, out, errs)
		}
	}
	if out, errs, status := runHere(t, "watch --from a.log"); status != exitFail {
		t.Errorf("as a history, it has status %d\n%s%s", status, out, errs)
	}
}
