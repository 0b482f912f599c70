package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
)

func expectLocked(t *testing.T, name string) {
	t.Helper()
	_, second := Lock(name, 0)
	_, guard := Guard(name)
	for i, err := range []error{second, guard, Replace(name, anything(), Text("theirs")), Remove(name, anything())} {
		if !errors.Is(err, ErrLocked) || !IsLocked(name) {
			t.Errorf("call %d: %v; expected %v", i, err, ErrLocked)
		}
	}
}

func TestLockLastsThroughAReplacement(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, Create("file", Text("a")))
	old, err := Lock("file", 0)
	must(t, err)
	fmt.Fprint(old, "b")
	expectLocked(t, "file")
	expect(t, ".", "file=ab")

	next, err := ReplaceLocked(old, "file", Text("c"))
	must(t, err)
	fmt.Fprint(next, "d")
	expectLocked(t, "file")
	if _, err := old.WriteString("lost"); !errors.Is(err, os.ErrClosed) {
		t.Errorf("a write to the old file: %v", err)
	}
	must(t, Unlock(next))
	expect(t, ".", "file=cd")
	must(t, Remove("file", anything()))
	expect(t, ".", "")
}

// A command that got the lock of a replaced file would write to a file without a name.
func TestReplacedFileHasNoName(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, Create("file", Text("old")))
	f, err := os.Open("file")
	must(t, err)
	defer f.Close()
	before := hasName(f, "file")
	must(t, Replace("file", anything(), Text("new")))
	if after := hasName(f, "file"); !before || after {
		t.Errorf("before: %t, after: %t", before, after)
	}
}

func TestKeepsAFileThatIsLockedMeanwhile(t *testing.T) {
	t.Chdir(t.TempDir())
	var locked *os.File
	err := Replace("file", anything(), func(w io.Writer) (err error) {
		fmt.Fprint(w, "ours")
		locked, err = Lock("file", os.O_CREATE)
		return err
	})
	if !errors.Is(err, ErrLocked) {
		t.Errorf("%v; expected %v", err, ErrLocked)
	}
	must(t, Unlock(locked))
	expect(t, ".", "file=")
}
