package ssh

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/testkit/hosttest"
)

func TestMain(m *testing.M) {
	hosttest.Isolate(m, hosttest.Settings)
	m.Run()
}

// fakeWorker reports its own path as its machine.
const fakeWorker = `#!/bin/sh
echo '@busbw hello'; read -r order; echo "@busbw ready {\"machine\":\"$0\"}"; read -r stop; exit
`

// A shellHost runs the bootstrap script in a shell of this machine.
type shellHost struct {
	t         *testing.T
	home, tmp string
	shell     string // the command that ssh would run
	copies    int
}

func newShellHost(t *testing.T) *shellHost {
	h := &shellHost{t: t, home: t.TempDir(), tmp: t.TempDir(), shell: "printf 'a greeting without a newline'; exec /bin/sh"}
	h.must(os.Chmod(h.tmp, 0o777|os.ModeSticky))
	return h
}

func (h *shellHost) must(errs ...error) {
	h.t.Helper()
	if err := errors.Join(errs...); err != nil {
		h.t.Fatal(err)
	}
}

// start returns the path at which the host has run the program.
func (h *shellHost) start(program string) (string, *Failure) {
	dir := h.t.TempDir()
	h.must(os.WriteFile(dir+"/program", []byte(program), 0o600), os.WriteFile(dir+"/plugin.so", []byte("\x00plugin"), 0o600))
	b, err := openBuild(dir+"/program", dir+"/plugin.so")
	h.must(err)
	defer b.close()
	spawner := launch.NewSpawner()
	defer spawner.Close()
	cmd := exec.Command("sh", "-c", h.shell)
	cmd.Env = []string{"HOME=" + h.home, "TMPDIR=" + h.tmp, "PATH=" + h.home + ":" + os.Getenv("PATH")}
	c, err := connect(spawner, cmd, nil)
	h.must(err)
	defer c.stop()
	shake := &handshake{connection: c, build: b, order: Order{Secret: "0123456789abcdef"}, timeout: time.Minute,
		onLogin: func() {}, onCopy: func() { h.copies++ }}
	ready, failure := shake.run(h.t.Context(), b.script)
	return ready.Machine, failure
}

func (h *shellHost) mustStart(program string) string {
	h.t.Helper()
	path, failure := h.start(program)
	if failure != nil {
		h.t.Fatal(failure.Reason)
	}
	return path
}

func TestABuildIsCopiedOnce(t *testing.T) {
	h := newShellHost(t)
	program := fakeWorker + strings.Repeat("0123456\n#", chunkBytes/8)
	path := h.mustStart(program)
	copied, _ := os.ReadFile(path)
	plugin, _ := os.ReadFile(filepath.Dir(path) + "/plugin.so")
	if string(copied) != program || string(plugin) != "\x00plugin" || !strings.HasPrefix(path, h.home+"/.cache/busbw/") {
		t.Errorf("%s has %d of %d bytes, and the plugin is %q", path, len(copied), len(program), plugin)
	}
	if info, err := os.Stat(filepath.Dir(path)); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("its directory: %v, %v", info, err)
	}
	if again := h.mustStart(program); again != path || h.copies != 1 {
		t.Errorf("the second start ran %s, after %d copies", again, h.copies)
	}
	h.must(os.Truncate(path, 1000))
	if h.mustStart(program); h.copies != 2 {
		t.Error("a truncated copy was not replaced")
	}
}

func TestOnlyUnusedBuildsArePruned(t *testing.T) {
	h := newShellHost(t)
	unused, used, old := h.mustStart(fakeWorker+"#1"), h.mustStart(fakeWorker+"#2"), time.Now().AddDate(0, 0, -32)
	h.must(os.Chtimes(filepath.Dir(unused), old, old), os.Chtimes(filepath.Dir(used), old, old))
	h.mustStart(fakeWorker + "#2")
	h.mustStart(fakeWorker + "#3")
	left, _ := filepath.Glob(h.home + "/.cache/busbw/*")
	if _, err := os.Stat(used); err != nil || len(left) != 2 {
		t.Errorf("left: %q; the used build: %v", left, err)
	}
}

func TestNoProgramRunsFromWhereOthersCanWrite(t *testing.T) {
	for name, spoil := range map[string]func(dir string) error{
		"the group can write":  func(dir string) error { return os.Chmod(dir, 0o770) },
		"others can write":     func(dir string) error { return os.Chmod(dir, 0o702) },
		"others can rename it": func(dir string) error { return os.Chmod(filepath.Dir(dir), 0o777) },
		"it is a link":         func(dir string) error { return errors.Join(os.Rename(dir, dir+"2"), os.Symlink(dir+"2", dir)) },
	} {
		h := newShellHost(t)
		h.must(spoil(filepath.Dir(filepath.Dir(h.mustStart(fakeWorker)))))
		second := h.mustStart(fakeWorker)
		if !strings.HasPrefix(second, h.tmp) {
			t.Errorf("%s: it ran %s", name, second)
		}
		h.must(spoil(filepath.Dir(filepath.Dir(second))))
		if third, failure := h.start(fakeWorker); failure == nil || failure.Cause != NoDirectory {
			t.Errorf("%s in both places: it ran %q, with the failure %v", name, third, failure)
		}
	}
}

func TestCausesAfterTheLogin(t *testing.T) {
	for _, c := range []struct {
		name, before, program, reason string
		cause                         Cause
	}{
		{"old C library", "", "#!/bin/sh\necho \"version 'GLIBC_2.34' not found\" >&2; exit 1", "GLIBC_2.34", CannotRun},
		{"other CPU", "echo 'echo Linux s390' >~/uname; chmod +x ~/uname", fakeWorker, "Linux s390", CannotRun},
		{"full disks", "trap '' XFSZ; ulimit -f 1", fakeWorker + strings.Repeat("#", 1<<20), "full", NoDirectory},
		{"error that quotes the order", "", "#!/bin/sh\necho '@busbw hello'; head -n1 >&2", `"(secret)"`, NoWorker},
		{"request for another file", "echo '@busbw send /etc/passwd 0'", fakeWorker, "no part of this build", Stalled},
	} {
		h := newShellHost(t)
		h.shell = c.before + "\nexec /bin/sh"
		if _, failure := h.start(c.program); failure == nil || failure.Cause != c.cause || !strings.Contains(failure.Reason, c.reason) {
			t.Errorf("%s: %v; want cause %d with %q", c.name, failure, c.cause, c.reason)
		}
		if parts, _ := filepath.Glob(h.home + "/.cache/busbw/part.*"); len(parts) > 0 {
			t.Errorf("%s leaves %q", c.name, parts)
		}
	}
}

// No output of a login script hides the message that follows it.
func FuzzReadMessage(f *testing.F) {
	f.Add(bytes.Repeat([]byte("\xff\x1b[0m"), 3000))
	f.Fuzz(func(t *testing.T, noise []byte) {
		r := bufio.NewReader(strings.NewReader(string(noise) + "\n@busbw lacks Linux x86_64\n"))
		var last message
		for m, err := readMessage(r); err == nil; m, err = readMessage(r) {
			last = m
		}
		if last.kind != saysLacks || last.text != "Linux x86_64" {
			t.Errorf("last message: %q %q", last.kind, last.text)
		}
	})
}

func TestLibraryPathHasNoRelativeEntries(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("LD_LIBRARY_PATH", "/node:/both")
	err := Order{Env: map[string]string{"LD_LIBRARY_PATH": "/both:.:/command:"}}.Apply()
	if got := os.Getenv("LD_LIBRARY_PATH"); err != nil || got != "/both:/command:/node" {
		t.Errorf("%q, %v", got, err)
	}
}
