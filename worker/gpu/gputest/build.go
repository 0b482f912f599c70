package gputest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"busbw/reports/testkit/skiptest"
)

// builds holds a func() (string, error) for each library that this process has asked for.
var builds sync.Map

// BuildLibrary compiles the C files in sourceDir to a shared library, and returns its directory,
// which the caller must not change. Without a C compiler the test is skipped.
//
// Compiling the fake driver takes seconds and many packages need it, so libraries are kept in the user's cache.
func BuildLibrary(t testing.TB, name, sourceDir string, flags ...string) string {
	t.Helper()
	if _, err := exec.LookPath("gcc"); err != nil {
		skiptest.Missing(t, "no C compiler to build the fake %s with", name)
	}
	once := sync.OnceValues(func() (string, error) { return buildCached(name, sourceDir, flags) })
	build, _ := builds.LoadOrStore(fmt.Sprint(name, sourceDir, flags), once)
	dir, err := build.(func() (string, error))()
	if err != nil {
		t.Fatalf("build the fake %s: %v", name, err)
	}
	return dir
}

func buildCached(name, sourceDir string, flags []string) (string, error) {
	files, err := filepath.Glob(filepath.Join(sourceDir, "*.c"))
	if err != nil || len(files) == 0 {
		return "", fmt.Errorf("no C files in %s", sourceDir)
	}
	args := slices.Concat(flags, []string{"-Wall", "-Wextra", "-Werror", "-fPIC"})
	// The key is the preprocessed text, so it covers every header.
	text, err := exec.Command("gcc", slices.Concat(args, []string{"-E", "-P"}, files)...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w\n%.2000s", err, text[max(0, len(text)-2000):])
	}
	key := sha256.Sum256(fmt.Append(text, name, args))
	dir, err := cacheDir(fmt.Sprintf("%x", key[:12]))
	if err != nil {
		return "", err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil { // other packages' tests run at the same time
		return "", err
	}
	library := filepath.Join(dir, name)
	if _, err := os.Stat(library); err == nil {
		return dir, nil
	}
	link := []string{"-shared", "-Wl,-soname," + name, "-Wl,-z,defs", "-o", library + ".tmp", "-lpthread", "-ldl"}
	if out, err := exec.Command("gcc", slices.Concat(args, files, link)...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return dir, os.Rename(library+".tmp", library)
}

// cacheDir returns the directory for a key, or a temporary one if the user has no writable cache.
func cacheDir(key string) (string, error) {
	if cache, err := os.UserCacheDir(); err == nil {
		dir := filepath.Join(cache, "busbw-test", key)
		if os.MkdirAll(dir, 0o755) == nil {
			return dir, nil
		}
	}
	return os.MkdirTemp("", "busbw-test-")
}
