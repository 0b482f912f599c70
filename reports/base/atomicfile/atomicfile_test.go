package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"busbw/reports/testkit/skiptest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expect checks the names and contents of all files in dir.
func expect(t *testing.T, dir, want string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	var got []string
	for _, e := range entries {
		text, _ := os.ReadFile(filepath.Join(dir, e.Name()))
		got = append(got, e.Name()+"="+string(text))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("%.200q; expected %s", got, want)
	}
}

func anything() Kind { return KindByHead("any file", "") }

func TestCheck(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"own": "busbw", "foreign": "notes on busbw", "empty": ""} {
		must(t, os.WriteFile(name, []byte(text), 0o644))
		must(t, os.Symlink(name, "to-"+name))
	}
	must(t, errors.Join(os.Symlink("absent", "to-absent"), os.Link("foreign", "twin"), syscall.Mkfifo("pipe", 0o644), os.Mkdir("dir", 0o755)))
	must(t, errors.Join(os.WriteFile("1", []byte("no descriptor"), 0o644), syscall.Mknod("socket", syscall.S_IFSOCK|0o644, 0)))
	for name, isAllowed := range map[string]bool{
		"absent": true, "own": true, "empty": true, "to-own": true, "to-empty": true, "to-absent": true, "pipe": true, os.DevNull: true,
		"foreign": false, "to-foreign": false, "twin": false, "dir": false, "1": false, "socket": false,
	} {
		if err := Check(name, KindByHead("ours", "^busbw")); (err == nil) != isAllowed {
			t.Errorf("%s: %v; expected allowed: %t", name, err, isAllowed)
		}
		if err := Check(name, Kind{}); errors.Is(err, fs.ErrExist) != (name != "absent") {
			t.Errorf("%s, as a new name: %v", name, err)
		}
	}
}

func TestKeepsAFileThatAppearsMeanwhile(t *testing.T) {
	t.Chdir(t.TempDir())
	own := KindByHead("ours", "^busbw")
	err := Replace("file", own, func(io.Writer) error { return os.WriteFile("file", []byte("theirs"), 0o644) })
	if removeErr := Remove("file", own); !errors.Is(err, fs.ErrExist) || !errors.Is(removeErr, fs.ErrExist) {
		t.Errorf("%v, %v", err, removeErr)
	}
	expect(t, ".", "file=theirs")
}

func TestKeepsModeAndLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Symlink("file", "link"))
	must(t, Replace("link", anything(), Text("old")))
	for _, mode := range []fs.FileMode{0o600, 0o666} {
		must(t, os.Chmod("file", mode))
		must(t, Replace("link", anything(), Text([]byte("new"))))
		expect(t, ".", "file=new link=new")
		if info, err := os.Lstat("file"); err != nil || info.Mode() != mode {
			t.Errorf("%v, %v; expected mode %v", info, err, mode)
		}
	}
	must(t, os.Symlink("loop", "loop"))
	for name, want := range map[string]error{"loop": syscall.ELOOP, ".": syscall.EISDIR, "no/file": fs.ErrNotExist} {
		if err := Replace(name, anything(), Text("x")); !errors.Is(err, want) || !strings.HasPrefix(err.Error(), "write "+name+": ") {
			t.Errorf("%s: %v; expected %v", name, err, want)
		}
	}
}

func TestFailureLeavesTheOldFile(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, Replace("file", anything(), Text("old")))
	for _, name := range []string{"file", "absent"} {
		err := Replace(name, anything(), func(w io.Writer) error {
			fmt.Fprint(w, strings.Repeat("x", 1<<17))
			return io.ErrUnexpectedEOF
		})
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Error(err)
		}
	}
	func() {
		defer func() { _ = recover() }()
		t.Error(Replace("file", anything(), func(io.Writer) error { panic("in a renderer") }))
	}()
	expect(t, ".", "file=old")
}

// /dev/stdout is such a descriptor: a pipe, or a file that the shell opened.
func TestWritesToDescriptors(t *testing.T) {
	dir := t.TempDir()
	file, err := os.Create(filepath.Join(dir, "out"))
	must(t, err)
	r, pipe, err := os.Pipe()
	must(t, err)
	defer r.Close()
	for _, f := range []*os.File{file, pipe} {
		fmt.Fprint(f, "a")
		must(t, Replace(fmt.Sprint("/dev/fd/", f.Fd()), anything(), Text("b")))
		fmt.Fprint(f, "c")
		must(t, f.Close())
	}
	expect(t, dir, "out=abc")
	if got, err := io.ReadAll(r); string(got) != "abc" {
		t.Errorf("the pipe has %q, %v", got, err)
	}
}

// The test runs itself in a mount namespace, on a small tmpfs.
func TestFullDisk(t *testing.T) {
	const variable = "BUSBW_TEST_SMALL_DISK"
	dir := os.Getenv(variable)
	if dir == "" {
		skiptest.NeedRoot(t)
		if err := exec.Command("unshare", "-m", "true").Run(); err != nil {
			skiptest.Missing(t, "no mount namespaces here: %v", err)
		}
		child := exec.Command("unshare", "-m", os.Args[0], "-test.run=^TestFullDisk$")
		child.Env = append(os.Environ(), variable+"="+t.TempDir())
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1")) // one page
	must(t, Replace(dir+"/file", anything(), Text("old")))
	for _, name := range []string{"/file", "/absent"} {
		err := Replace(dir+name, anything(), func(w io.Writer) error {
			fmt.Fprint(w, "new") // the error is ignored
			return nil
		})
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v; expected a full disk", name, err)
		}
	}
	expect(t, dir, "file=old")
}
