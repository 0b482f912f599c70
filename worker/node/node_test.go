package node

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReadStaysInItsCopy(t *testing.T) {
	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "secret")
	for file, text := range map[string]string{outside: "no", filepath.Join(dir, "inside"): "yes"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"out": outside, "in": "inside"} {
		if err := os.Symlink(to, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Read("a", dir); err == nil || !strings.Contains(err.Error(), "neither sys nor proc") {
		t.Errorf("%v for a directory that is not a machine's root", err)
	}
	if err := os.Mkdir(filepath.Join(dir, "proc"), 0o755); err != nil {
		t.Fatal(err)
	}
	n, err := Read("a", dir)
	if err != nil {
		t.Fatal(err)
	}
	if b, err := fs.ReadFile(n.Root, "in"); string(b) != "yes" {
		t.Errorf("a link inside: %q, %v", b, err)
	}
	if b, err := fs.ReadFile(n.Root, "out"); err == nil {
		t.Errorf("a link that leads out gave %q", b)
	}
	if n.NoGPUs == "" { // it has no /sys
		t.Error("no reason is given for the unknown GPUs")
	}
	if _, err := Read("a", filepath.Join(dir, "none")); err == nil {
		t.Error("no error for a directory that does not exist")
	}
}

func TestCopyOpensAHugeFileOnlyIfItIsALog(t *testing.T) {
	dir := t.TempDir()
	files, err := OpenCopy(dir)
	if err != nil {
		t.Fatal(err)
	}
	for name, opens := range map[string]bool{"sys/module/nvidia/version": false, "var/log/kern.log": true} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, 0o644), os.Truncate(file, 1<<30)); err != nil {
			t.Fatal(err)
		}
		f, err := files.Open(name)
		if err == nil {
			f.Close()
		}
		if (err == nil) != opens {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestQueryBoundsItsOutput(t *testing.T) {
	out, err := Query(t.Context(), []string{"head", "-c", "20M"}, "/dev/zero")
	if err != nil || len(out) != 16<<20 {
		t.Errorf("Query kept %d bytes of 20 MiB (%v), want 16 MiB", len(out), err)
	}
}
