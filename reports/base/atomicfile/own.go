package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"syscall"
)

// A Kind is a kind of file that busbw writes. Only a file of the same kind may give way to it. No file is of the zero
// Kind, which is for names that must be unused.
type Kind struct {
	Name    string                 // completes "it is not", as in "a trace of busbw"
	Matches func(path string) bool // reports whether a regular file that is not empty is of this kind
}

// headBytes is how much of a file the pattern of KindByHead sees.
const headBytes = 4096

// KindByHead returns the kind of the files whose beginning matches a regular expression.
func KindByHead(name, pattern string) Kind {
	return Kind{Name: name, Matches: func(path string) bool {
		f, err := os.Open(path)
		if err != nil {
			return false
		}
		defer f.Close()
		head, err := io.ReadAll(io.LimitReader(f, headBytes))
		return err == nil && regexp.MustCompile(pattern).Match(head)
	}}
}

// Check decides whether busbw may replace, continue or delete what has this name. Every such change asks it first.
//
// An unused name is always allowed, and nothing else is for the zero Kind, not even a symbolic link that leads nowhere.
// Another kind follows links. It allows its own files, and what has nothing to lose: an empty file or a stream.
// The error is a *fs.PathError, and a refusal matches fs.ErrExist.
func Check(name string, own Kind) error { return writeError(name, check(name, own)) }

func check(name string, own Kind) error {
	stat := os.Stat
	if own.Matches == nil {
		stat = os.Lstat
	}
	info, err := stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return cause(err)
	case own.Matches == nil:
		return fs.ErrExist
	case info.IsDir():
		return syscall.EISDIR
	case IsStream(name), info.Mode().IsRegular() && (info.Size() == 0 || own.Matches(name)):
		return nil
	}
	return fmt.Errorf("%w, and it is not %s", fs.ErrExist, own.Name)
}

// IsStream reports whether name is a pipe, a character device or a descriptor of this process, such as /dev/stdout.
func IsStream(name string) bool {
	target, err := resolve(name)
	if err != nil {
		return false
	}
	if _, ok := descriptor(target); ok {
		return true
	}
	info, err := os.Stat(target)
	return err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0
}

// Remove deletes a file of the given kind, unless a command is writing it. Then the error matches ErrLocked.
func Remove(name string, own Kind) error {
	f, err := Guard(name)
	if err != nil {
		return err
	}
	defer Unlock(f)
	if err := check(name, own); err != nil {
		return &fs.PathError{Op: "remove", Path: name, Err: err}
	}
	return os.Remove(name)
}
