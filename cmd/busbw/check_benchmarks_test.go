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
