package simcluster

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// failWrites makes further writes to the files that this process has open in dir fail with ENOSPC: it replaces their
// descriptors by one of /dev/full. What the files hold stays, and other tests are not affected.
func failWrites(dir string) {
	const descriptors = "/proc/self/fd"
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	dir, err := filepath.EvalSymlinks(dir)
	must(err)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	must(err)
	defer full.Close()
	open, err := os.ReadDir(descriptors)
	must(err)
	for _, entry := range open {
		name, _ := os.Readlink(filepath.Join(descriptors, entry.Name())) // it may be closed by now
		if !strings.HasPrefix(name, dir+"/") {
			continue
		}
		fd, err := strconv.Atoi(entry.Name())
		must(err)
		if mode, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0); err == nil && mode&unix.O_ACCMODE != unix.O_RDONLY {
			must(unix.Dup3(int(full.Fd()), fd, unix.O_CLOEXEC))
		}
	}
}
