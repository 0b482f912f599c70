package main

import (
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

func TestCheckReadsABenchmarkWithoutLinesOfNCCL(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"a.log": logPassed, "up.txt": portOutput("Active", "LinkUp"), "down.txt": portOutput("Down", "Polling"),
	} {
		clitest.WriteFile(t, name, text)
	}
	for _, c := range []struct {
		files  string
		status int
		says   string
	}{
		{"a.log", exitFail, "busbw report a.log"},
		{"a.log up.txt", exitFail, "unverified: a; passed: up"},
		{"a.log down.txt", exitFound, "failed: down"},
	} {
		if out, errs, status := runHere(t, "check --from "+c.files); status != c.status || !strings.Contains(out, c.says) {
			t.Errorf("%s: status %d, expected %d and %q in\n%s%s", c.files, status, c.status, c.says, out, errs)
		}
	}
}

func TestNoCommandAdvisesWhatWasTried(t *testing.T) {
	const setting = "NCCL_NVLS_ENABLE=0"
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "first.log", logHeader+logNVLS)
	clitest.WriteFile(t, "again.log", "$ "+setting+" ./all_reduce_perf\n"+logHeader+logNVLS)
	for _, command := range []string{"report ", "check --from "} {
		for files, isAdvised := range map[string]bool{"first.log": true, "first.log again.log": false, "again.log first.log": false} {
			out, errs, status := runHere(t, command+files)
			next := rowsOf(out, "next")
			if command != "report " { // its findings have the steps
				next = strings.Join(strings.Fields(out), " ")
			}
			if status != exitFound || strings.Contains(next, setting+" runs without") != isAdvised {
				t.Errorf("%s%s: status %d; expected the advice: %t\n%s%s", command, files, status, isAdvised, out, errs)
			}
		}
	}
}
