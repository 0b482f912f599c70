package atomicfile

import (
	"errors"
	"io/fs"
	"math"
	"os"

	"golang.org/x/sys/unix"
)

// ErrLocked is the error for a file that a running command is writing.
var ErrLocked = errors.New("another command is writing it")

// Lock opens a file for reading and appending, and locks it until it is closed with Unlock or the process ends.
// flag adds flags of os.OpenFile. If another has the lock, the error matches ErrLocked.
//
// On a file system without locks, such as Lustre with noflock, the file is opened all the same. With NFS's nolock and Lustre's
// localflock, a lock keeps out only the commands of the same machine.
func Lock(name string, flag int) (*os.File, error) {
	return openLocked(name, os.O_RDWR|os.O_APPEND|flag, unix.F_WRLCK)
}

// Guard opens a file for reading, and keeps Lock from succeeding until Unlock. It is for deleting or renaming the file.
func Guard(name string) (*os.File, error) {
	return openLocked(name, os.O_RDONLY|unix.O_NONBLOCK, unix.F_RDLCK)
}

// Unlock closes a locked file. Closing alone would leave the lock to a child process that is just being started.
func Unlock(f *os.File) error {
	_ = setLock(f, unix.F_UNLCK)
	return f.Close()
}

// IsLocked reports whether a running command is writing the file. It takes no lock.
func IsLocked(name string) bool {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	lock := lockOfType(unix.F_RDLCK)
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, lock) == nil && lock.Type != unix.F_UNLCK
}

func openLocked(name string, flag int, kind int16) (*os.File, error) {
	const attempts = 10
	for range attempts {
		f, err := os.OpenFile(name, flag, 0o644)
		if err != nil {
			return nil, err
		}
		if err := setLock(f, kind); err != nil {
			f.Close()
			return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
		}
		if hasName(f, name) {
			return f, nil
		}
		_ = Unlock(f) // the previous holder has replaced or deleted it
	}
	return nil, &fs.PathError{Op: "lock", Path: name, Err: ErrLocked}
}

// hasName reports whether name still leads to f.
func hasName(f *os.File, name string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	again, err := os.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0) // NFS may answer a stat from its cache, but not an open
	if err != nil {
		return false
	}
	defer again.Close()
	named, err := again.Stat()
	return err == nil && os.SameFile(opened, named)
}

// setLock returns ErrLocked or nil. Any other failure means that the file system has no locks.
func setLock(f *os.File, kind int16) error {
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, lockOfType(kind))
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return ErrLocked
	}
	return nil
}

// lockOfType describes a lock of the open file description (fcntl(2)), which unlike flock(2) can be tested without
// taking it. It covers one byte that no file has, because SMB refuses to read locked bytes.
func lockOfType(kind int16) *unix.Flock_t {
	return &unix.Flock_t{Type: kind, Start: math.MaxInt64 - 1, Len: 1}
}
