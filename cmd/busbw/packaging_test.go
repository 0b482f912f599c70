package main

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// make install puts every file in place, and make uninstall removes them all.
func TestInstall(t *testing.T) {
	script, err := filepath.Abs(filepath.Join(top, "cmd", "busbw", "packaging", "install.sh"))
	if err != nil {
		t.Fatal(err)
	}
	dest := t.TempDir()
	files := func() (all []string) {
		_ = filepath.WalkDir(dest, func(path string, d os.DirEntry, _ error) error {
			if !d.IsDir() {
				all = append(all, strings.TrimPrefix(path, dest))
			}
			return nil
		})
		return all
	}
	if out, err := exec.Command(script, clitest.Binary(), dest, "/opt/busbw").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	all := strings.Join(files(), "\n") + "\n"
	for _, want := range []string{"bin/busbw", "lib/busbw/libnccl-tuner-busbw.so", "share/man/man1/busbw-run.1.gz",
		"share/bash-completion/completions/busbw", "lib/systemd/system/busbw-worker.service", "share/doc/busbw/worker.yaml"} {
		if !strings.Contains(all, "/opt/busbw/"+want+"\n") {
			t.Errorf("no %s in\n%s", want, all)
		}
	}
	unit, err := os.ReadFile(filepath.Join(dest, "opt/busbw/lib/systemd/system/busbw-worker.service"))
	if err != nil || !strings.Contains(string(unit), "ExecStart=/opt/busbw/bin/busbw worker\n") ||
		!strings.Contains(string(unit), "\nEnvironment=BUSBW_TRUSTED_DIRS=/opt/busbw/lib/busbw,") {
		t.Errorf("%v: %s", err, unit)
	}
	if !strings.Contains(string(unit), "\nCacheDirectory=busbw\nEnvironment=CUDA_CACHE_PATH=/var/cache/busbw\n") {
		t.Errorf("the driver's JIT cache is not in the directory that systemd makes writable: %s", unit)
	}
	if c, err := readConfig(filepath.Join(dest, "opt/busbw/share/doc/busbw/worker.yaml"), true); err != nil || c.SecretFile == "" {
		t.Errorf("%+v, %v", c, err)
	}
	if out, err := exec.Command(script, "--remove", dest, "/opt/busbw").CombinedOutput(); err != nil || len(files()) > 0 {
		t.Errorf("%v: %s; left: %s", err, out, files())
	}
}

// A prefix such as ~/.local holds private files, whose modes must stay.
func TestInstallLeavesOtherFiles(t *testing.T) {
	if testing.Short() {
		t.Skip("TestInstall installs too")
	}
	prefix := t.TempDir()
	before := map[string]os.FileMode{}
	for _, name := range []string{"bin/mine", "share/fish/fish_history", "share/zsh/history", "share/man/man1/busbw_notes.1",
		"share/bash-completion/completions/mine", "lib/systemd/system/mine.service"} {
		path := filepath.Join(prefix, name)
		clitest.WriteFile(t, path, "private")
		before[path], before[filepath.Dir(path)] = 0o600, 0o700
	}
	for path, mode := range before {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	install := exec.Command("sh", "-c", `umask 077; exec packaging/install.sh "$0" "" "$1"`, clitest.Binary(), prefix)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	want := maps.Clone(before)
	want[filepath.Join(prefix, "share/man/man1/busbw.1.gz")] = 0o644
	want[filepath.Join(prefix, "share/zsh/site-functions")] = 0o755
	for path, mode := range want {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: %v, %v; want mode %v", path, info, err, mode)
		}
	}
}

// The unit creates the device files of every GPU, and of nvidia-uvm, before the worker loses its privileges.
func TestUnitRunsNVIDIAModprobe(t *testing.T) {
	unit, err := os.ReadFile("packaging/busbw-worker.service")
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile(`(?m)^ExecStartPre=-\+/bin/sh -c '(.*)'$`).FindSubmatch(unit)
	if m == nil {
		t.Fatalf("no privileged ExecStartPre in\n%s", unit)
	}
	dir := t.TempDir()
	clitest.WriteFile(t, dir+"/gpus/0000:18:00.0/information", "Model: \t\t NVIDIA H100 80GB HBM3\nDevice Minor: \t 0")
	clitest.WriteFile(t, dir+"/gpus/0000:2a:00.0/information", "Model: \t\t NVIDIA H100 80GB HBM3\nDevice Minor: \t 3")
	if err := os.WriteFile(dir+"/nvidia-modprobe", []byte("#!/bin/sh\necho \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	sh := exec.Command("sh", "-c", strings.NewReplacer("$$", "$", "/proc/driver/nvidia", dir).Replace(string(m[1])))
	sh.Env = []string{"PATH=" + dir + ":/usr/bin:/bin"}
	if out, err := sh.CombinedOutput(); err != nil || string(out) != "-u -c 0\n-c 255 -c 0 -c 3\n" {
		t.Errorf("%v: %s", err, out)
	}
}

func TestUnitQuotesThePrefix(t *testing.T) {
	if testing.Short() {
		t.Skip("TestInstall installs too")
	}
	dest, prefix := t.TempDir(), "/opt/R&D 100%"
	if out, err := exec.Command("packaging/install.sh", clitest.Binary(), dest, prefix).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	unit, err := os.ReadFile(filepath.Join(dest, prefix, "lib/systemd/system/busbw-worker.service"))
	for _, want := range []string{`ExecStart="/opt/R&D 100%%/bin/busbw" worker`, `Environment="BUSBW_TRUSTED_DIRS=/opt/R&D 100%%/lib/busbw,`} {
		if !strings.Contains(string(unit), want) {
			t.Errorf("%v; no %s in\n%s", err, want, unit)
		}
	}
}
