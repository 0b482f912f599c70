package gputest

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// child is the variable that holds the test's name in a subprocess of OnFake.
const child = "BUSBW_GPUTEST"

// Libraries is the prefix of an entry of OnFake's env that adds a directory to the library path.
const Libraries = "GPUTEST_LIBRARIES="

// Child reports whether OnFake started this process.
func Child() bool { return os.Getenv(child) != "" }

// OnFake runs the calling test again in a subprocess that loads the fake driver and has the variables of env
// (FAKECUDA_…). It returns true in the subprocess; in the parent it returns false, and the test should return.
// gpuDir is the path of worker/gpu. Without a C compiler the test is skipped.
func OnFake(t *testing.T, gpuDir string, env ...string) bool {
	t.Helper()
	return OnFakeBy(t, exec.Command(os.Args[0]), gpuDir, env...)
}

// OnFakeBy is like OnFake, but appends the test flags to a command that starts the test binary.
func OnFakeBy(t *testing.T, cmd *exec.Cmd, gpuDir string, env ...string) bool {
	t.Helper()
	if os.Getenv(child) == t.Name() {
		return true
	}
	lib := Install(t, gpuDir, env...)
	var run []string
	for part := range strings.SplitSeq(t.Name(), "/") {
		run = append(run, "^"+regexp.QuoteMeta(part)+"$")
	}
	short := flag.Lookup("test.short").Value.String() // with testing.Short, .ci/longtests would list every caller
	args := []string{"-test.run=" + strings.Join(run, "/"), "-test.count=1", "-test.v", "-test.short=" + short}
	cmd.Args = append(cmd.Args, args...)
	for _, kv := range env {
		if more, ok := strings.CutPrefix(kv, Libraries); ok {
			lib += ":" + more
		}
	}
	cmd.Env = append(os.Environ(), child+"="+t.Name(), "LD_LIBRARY_PATH="+lib)
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("with the fake driver: %v\n%s", err, out)
	}
	if strings.Contains(string(out), "no tests to run") {
		t.Fatalf("%s runs nothing on its own", run)
	}
	repeatSkips(t, string(out))
	return false
}

// repeatSkips skips the test, or those of its subtests, that the verbose output of a subprocess reports as skipped.
func repeatSkips(t *testing.T, out string) {
	t.Helper()
	skipped := regexp.MustCompile(`(?m)^ *--- SKIP: ` + regexp.QuoteMeta(t.Name()) + `(?:/(\S+))? \(`)
	for _, match := range skipped.FindAllStringSubmatch(out, -1) {
		if match[1] == "" {
			t.Skipf("with the fake driver:\n%s", out)
		}
		t.Run(match[1], func(t *testing.T) { t.Skip("skipped with the fake driver") })
	}
}

// Library returns the directory of the fake libcuda.so.1.
func Library(t *testing.T, gpuDir string) string {
	t.Helper()
	return BuildLibrary(t, "libcuda.so.1", filepath.Join(gpuDir, "testdata", "fakecuda"), "-O1")
}

// Install returns a new directory for LD_LIBRARY_PATH with the fake driver and its settings (FAKECUDA_…). They are
// in a file, which also reaches processes that start with a clean environment.
func Install(t *testing.T, gpuDir string, settings ...string) string {
	t.Helper()
	lib := t.TempDir()
	Watch(t, lib)
	if err := os.Symlink(filepath.Join(Library(t, gpuDir), "libcuda.so.1"), filepath.Join(lib, "libcuda.so.1")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(lib, "fakecuda.conf"), []byte(strings.Join(settings, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return lib
}

// Lenient is the environment variable with which the fakes only return an error for a broken rule.
const Lenient = "FAKE_LENIENT=1"

// BrokenRules returns the vendor's rules that any process has broken with the fakes in lib, one a line (testdata/rules.h).
func BrokenRules(lib string) string {
	text, _ := os.ReadFile(filepath.Join(lib, "broken-rules")) // usually there is no file
	return string(text)
}

// Watch fails the test at its end if there are BrokenRules. Call it before starting the processes.
func Watch(t testing.TB, lib string) {
	t.Cleanup(func() {
		if rules := BrokenRules(lib); rules != "" {
			t.Errorf("broken rules:\n%s", rules)
		}
	})
}
