package verbstest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"busbw/reports/skiptest"
	"busbw/worker/gpu/gputest"
)

// built holds the directory of the library, which is built at most once per process.
var built struct {
	once sync.Once
	dir  string
	err  error
}

// Library returns a new directory with the fake libibverbs, for LD_LIBRARY_PATH. Processes that use the same
// directory are on one network. rdmaDir is the path of package rdma relative to the test. Library skips the test if
// there is no C compiler.
func Library(t testing.TB, rdmaDir string) string {
	t.Helper()
	built.once.Do(func() { built.dir, built.err = build(rdmaDir, library) })
	if errors.Is(built.err, exec.ErrNotFound) {
		skiptest.Missing(t, "no C compiler to build the fake libibverbs")
	}
	if built.err != nil {
		t.Fatal(built.err)
	}
	dir := t.TempDir()
	gputest.Watch(t, dir)
	if err := os.Symlink(filepath.Join(built.dir, library), filepath.Join(dir, library)); err != nil {
		t.Fatal(err)
	}
	return dir
}

const library = "libibverbs.so.1"

// Preload returns the fake libibverbs as a file for LD_PRELOAD, for programs whose other libraries also need the
// real one.
func Preload(t testing.TB, rdmaDir string) string {
	t.Helper()
	const name = "libfakeverbs.so"
	dir, err := build(rdmaDir, name)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, name)
}

func build(rdmaDir, library string) (string, error) {
	gcc, err := exec.LookPath("gcc")
	if err != nil {
		return "", err
	}
	from := filepath.Join(rdmaDir, "testdata", "fakeverbs")
	sources, err := filepath.Glob(filepath.Join(from, "*.c"))
	if err != nil || len(sources) == 0 {
		return "", fmt.Errorf("no sources of the fake libibverbs in %s: %v", from, err)
	}
	dir, err := os.MkdirTemp("", "fakeverbs") // not removed: there is no hook after a package's last test
	if err != nil {
		return "", err
	}
	args := []string{"-O1", "-Wall", "-Wextra", "-Werror", "-fPIC", "-shared", "-Wl,-soname," + library,
		"-Wl,-z,defs", "-Wl,--version-script=" + filepath.Join(from, "versions"), "-o", filepath.Join(dir, library)}
	if out, err := exec.Command(gcc, append(append(args, sources...), "-lpthread", "-ldl")...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the fake libibverbs: %v\n%s", err, out)
	}
	return dir, nil
}
