package verbstest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"busbw/worker/gpu/gputest"
)

// Library returns a new directory with the fake libibverbs, for LD_LIBRARY_PATH. Processes that use the same
// directory are on one network. rdmaDir is the path of package rdma relative to the test. Library skips the test if
// there is no C compiler.
func Library(t testing.TB, rdmaDir string) string {
	t.Helper()
	dir := filepath.Dir(install(t, rdmaDir, "libibverbs.so.1"))
	gputest.Watch(t, dir)
	return dir
}

// Preload returns the fake libibverbs as a file for LD_PRELOAD, for programs whose other libraries also need the
// real one.
func Preload(t testing.TB, rdmaDir string) string {
	t.Helper()
	return install(t, rdmaDir, "libfakeverbs.so")
}

// install links the fake into a new directory under a name, and returns the path of the link.
func install(t testing.TB, rdmaDir, name string) string {
	t.Helper()
	from, err := filepath.Abs(filepath.Join(rdmaDir, "testdata", "fakeverbs"))
	if err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(from, "versions")
	versions, err := os.ReadFile(script)
	if err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf("-DVERSIONS=%x", sha256.Sum256(versions)) // the cache sees only flags and C sources
	built := gputest.BuildLibrary(t, name, from, "-O1", key, "-Wl,--version-script="+script)
	link := filepath.Join(t.TempDir(), name)
	if err := os.Symlink(filepath.Join(built, name), link); err != nil {
		t.Fatal(err)
	}
	return link
}
