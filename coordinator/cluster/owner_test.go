package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestCheckWriters(t *testing.T) {
	own := uint32(os.Geteuid())
	other := own + 1
	for _, c := range []struct {
		owner     uint32
		mode      fs.FileMode
		isRefused bool
	}{
		{own, 0o600, false}, {own, 0o664, false}, {0, 0o440, false}, {0, 0o644, false},
		{other, 0o600, true}, {other, 0o444, true}, {own, 0o602, true}, {0, 0o666, true},
		{other, fs.ModeNamedPipe | 0o600, false}, {own, fs.ModeNamedPipe | 0o666, true},
		{0, fs.ModeDevice | fs.ModeCharDevice | 0o666, false},
	} {
		info, _ := fstest.MapFS{"f": {Mode: c.mode, Sys: &syscall.Stat_t{Uid: c.owner}}}.Stat("f")
		if err := CheckWriters("f", info); (err != nil) != c.isRefused {
			t.Errorf("user %d, %v: %v", c.owner, c.mode, err)
		}
	}
}

// The kubelet mounts a Secret as links into a directory of mode 1777.
func TestWorkerReadsMountedKeysAndPipes(t *testing.T) {
	dir, key := t.TempDir(), NewKey()
	path := filepath.Join(dir, "key")
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	_, err = w.WriteString(key)
	if err := errors.Join(err, w.Close(), os.Chmod(dir, fs.ModeSticky|0o777), os.Mkdir(dir+"/..1", 0o755),
		os.WriteFile(dir+"/..1/key", []byte(key), 0o400), os.Symlink("..1", dir+"/..data"), os.Symlink("..data/key", path)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path, fmt.Sprint("/dev/fd/", r.Fd())} {
		if s, err := ReadWorkerSecret(name); err != nil || string(s.bytes) != key {
			t.Errorf("%s: %v", name, err)
		}
	}
	next := path + newKeySuffix
	if os.Geteuid() != 0 || errors.Join(os.WriteFile(next, []byte(key), 0o600), os.Chown(next, 1, 1)) != nil {
		return // only root can read another user's key
	}
	_, ofWorker := ReadWorkerSecret(path)
	if _, ofCommand := ReadSecret(path); ofWorker == nil || ofCommand != nil {
		t.Errorf("another user's key: worker: %v; command: %v", ofWorker, ofCommand)
	}
}
