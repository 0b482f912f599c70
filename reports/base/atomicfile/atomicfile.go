// Package atomicfile replaces files so that a reader finds the old content or the new one, whatever fails in between.
// It decides which files busbw may replace or delete, and has the lock that keeps one command from replacing the file that
// another is writing.
package atomicfile

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// maxLinks is the length of the longest chain of symbolic links, as in Linux (MAXSYMLINKS).
const maxLinks = 40

// Replace creates or replaces a file with what write writes. It writes a new file beside the old one, syncs it and
// renames it. After an error, the old file is unchanged, or still absent, and no other file is left.
//
// The file keeps its mode, and its owner if the process may set that. A symbolic link is followed, and stays. Devices,
// pipes and open descriptors such as /dev/stdout cannot be replaced, and are written to. A locked file is refused,
// and so is one that Check refuses, before write is called and again after it.
//
// The writer is buffered, and Replace reports its errors even if write ignores them. Errors are of type *fs.PathError.
func Replace(name string, own Kind, write func(io.Writer) error) error {
	return writeError(name, replace(name, own, write))
}

// Create is Replace for a name that must be unused.
func Create(name string, write func(io.Writer) error) error { return Replace(name, Kind{}, write) }

func writeError(name string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: "write", Path: name, Err: err}
}

// CreateLike is Create for a file that takes the place of another, whose mode and owner it gets.
func CreateLike(name string, other fs.FileInfo, write func(io.Writer) error) error {
	if err := Check(name, Kind{}); err != nil {
		return err
	}
	return writeError(name, writeAndRename(name, other, write, func(complete string) error { return renameIfAllowed(complete, name, Kind{}) }))
}

// ReplaceLocked is Replace for a file that the caller has locked and checked. It returns the new file as Lock does, and unlocks
// the old one. At no moment does the name lead to a file that is not locked. After an error, the caller still has the old file.
func ReplaceLocked(old *os.File, name string, write func(io.Writer) error) (*os.File, error) {
	target, err := resolve(name)
	info, statErr := old.Stat()
	if err := cmp.Or(err, statErr); err != nil {
		return nil, &fs.PathError{Op: "write", Path: name, Err: cause(err)}
	}
	var next *os.File
	err = writeAndRename(target, info, write, func(complete string) (err error) {
		if next, err = Lock(complete, 0); err != nil {
			return err
		}
		if err = os.Rename(complete, target); err != nil {
			_ = Unlock(next)
		}
		return err
	})
	if err != nil {
		return nil, &fs.PathError{Op: "write", Path: name, Err: err}
	}
	_ = Unlock(old) // it has no name any more
	return next, nil
}

// Text returns a function for Replace that writes text.
func Text[T string | []byte](text T) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write([]byte(text))
		return err
	}
}

func replace(name string, own Kind, write func(io.Writer) error) error {
	if !IsStream(name) && IsLocked(name) { // write may take hours
		return ErrLocked
	}
	if err := check(name, own); err != nil {
		return err
	}
	target, err := resolve(name)
	if err != nil {
		return cause(err)
	}
	rename := func(complete string) error { return renameIfAllowed(complete, target, own) }
	old, err := open(target) // also proves that the user may change the file
	if errors.Is(err, fs.ErrNotExist) {
		return writeAndRename(target, nil, write, rename)
	}
	if err != nil {
		return cause(err)
	}
	defer old.Close()
	info, err := old.Stat()
	if err != nil {
		return cause(err)
	}
	if !info.Mode().IsRegular() || inProc(target) {
		return fill(old, write)
	}
	return writeAndRename(target, info, write, rename)
}

func renameIfAllowed(from, to string, own Kind) error {
	old, err := Guard(to)
	if errors.Is(err, ErrLocked) {
		return ErrLocked
	}
	if err == nil {
		defer Unlock(old)
	}
	if err := check(to, own); err != nil {
		return err
	}
	return os.Rename(from, to)
}

// resolve follows symbolic links, even to a file that does not exist yet. It stops in /proc, where a link is not a path.
func resolve(name string) (string, error) {
	for range maxLinks {
		dir, base := filepath.Split(name)
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", err
		}
		name = filepath.Join(dir, base)
		link, err := os.Readlink(name)
		if err != nil || inProc(name) {
			return name, nil
		}
		if !filepath.IsAbs(link) {
			link = dir + "/" + link // Join would remove ".." before the links in front of it are followed
		}
		name = link
	}
	return "", syscall.ELOOP
}

func inProc(name string) bool { return strings.HasPrefix(name, "/proc/") }

// descriptor returns the descriptor of this process that a resolved name stands for.
func descriptor(name string) (fd int, ok bool) {
	fd, err := strconv.Atoi(strings.TrimPrefix(name, "/proc/"+strconv.Itoa(os.Getpid())+"/fd/"))
	return fd, err == nil && inProc(name)
}

// open opens a file for writing, without changing it. A descriptor of this process is duplicated: opened anew, it would
// have an offset of its own, and the process would overwrite its output.
func open(name string) (*os.File, error) {
	fd, ok := descriptor(name)
	if !ok {
		return os.OpenFile(name, os.O_WRONLY, 0)
	}
	dup, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(fd), syscall.F_DUPFD_CLOEXEC, 0)
	if errno != 0 {
		return nil, errno
	}
	return os.NewFile(dup, name), nil
}

// writeAndRename replaces a regular file. old describes it, or is nil if there is none. rename gives the complete file its name.
func writeAndRename(name string, old fs.FileInfo, write func(io.Writer) error, rename func(complete string) error) error {
	dir, mode := filepath.Dir(name), fs.FileMode(0o666)
	if old != nil {
		mode = old.Mode().Perm()
	}
	f, err := os.OpenFile(filepath.Join(dir, ".busbw-"+rand.Text()+".part"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return cause(err)
	}
	defer os.Remove(f.Name()) // deferred, since write may panic
	defer f.Close()
	if old != nil {
		inherit(f, old)
	}
	if err := fill(f, write); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return cause(err)
	}
	if err := f.Close(); err != nil {
		return cause(err)
	}
	if err := rename(f.Name()); err != nil {
		return cause(err)
	}
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync() // some file systems cannot, and the file is complete under either name
		d.Close()
	}
	return nil
}

// inherit gives f the owner and the mode of old, as far as the process may and the file system can.
func inherit(f *os.File, old fs.FileInfo) {
	if s, ok := old.Sys().(*syscall.Stat_t); ok && f.Chown(int(s.Uid), int(s.Gid)) != nil {
		_ = f.Chown(-1, int(s.Gid))
	}
	_ = f.Chmod(old.Mode().Perm()) // the umask may have removed bits
}

func fill(f *os.File, write func(io.Writer) error) error {
	w := bufio.NewWriterSize(f, 64<<10)
	err := write(w)
	if failed := w.Flush(); failed != nil {
		return cause(failed)
	}
	return err
}

// cause strips the call and the path from an error of package os. The user never sees the temporary file.
func cause(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return err
}
