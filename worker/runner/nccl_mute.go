package runner

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"busbw/worker/nccl"
)

// muting keeps NCCL's log out of the timed iterations. Rank 0 formats and writes a line for each collective, which
// would add to the time of small sizes. Since 2.24, NCCL can be told to log only warnings. Older versions still
// format the line, and their output is redirected to /dev/null.
type muting struct {
	muted bool
	level string // NCCL_DEBUG while the log is not muted
	// redirected is true if the library cannot change its level. fd is then its descriptor of the log.
	redirected bool
	fd         int
}

// mutedLevel is the level of the log in the timed iterations.
const mutedLevel = "WARN"

// mute silences the log. It is called once NCCL has logged its choices for the size.
func (l *ncclLog) mute() error {
	if l.muted || l.file == nil {
		return nil
	}
	if !l.redirected {
		l.level = os.Getenv(debugLevelName)
		changed, err := l.setLevel(mutedLevel)
		if changed || err != nil {
			l.muted = changed
			return err
		}
		if l.fd, l.redirected = findOtherFD(l.file); !l.redirected {
			return nil // NCCL has not opened the log
		}
	}
	l.muted = true
	return redirect(l.fd, os.DevNull)
}

// unmute undoes mute.
func (l *ncclLog) unmute() error {
	if !l.muted {
		return nil
	}
	l.muted = false
	if l.redirected {
		return redirect(l.fd, l.path)
	}
	_, err := l.setLevel(l.level)
	return err
}

// setLevel changes NCCL_DEBUG in the running library, and reports whether it can. NCCL then opens its log again and
// truncates it. So it is given a scratch file, and its descriptor of that is redirected to the log.
func (l *ncclLog) setLevel(level string) (changed bool, err error) {
	if !nccl.CanReopenLog() {
		return false, nil
	}
	scratch, path, err := newLogFile()
	if err != nil {
		return false, err
	}
	defer scratch.Close()
	if err := errors.Join(os.Setenv(debugLevelName, level), os.Setenv(debugFileName, path)); err != nil {
		return false, err
	}
	nccl.ReopenLog()
	fd, ok := findOtherFD(scratch)
	if !ok { // this NCCL has kept its log; it must not find a stale name later
		return true, os.Setenv(debugFileName, l.path)
	}
	return true, errors.Join(redirect(fd, l.path), os.Setenv(debugFileName, l.path))
}

// newLogFile returns a file in memory, and the path by which NCCL can open it.
func newLogFile() (f *os.File, path string, err error) {
	if f, err = memoryFile("busbw-nccl-log"); err != nil {
		return nil, "", fmt.Errorf("NCCL's log: %w", err)
	}
	return f, pathOfFD(f), nil
}

func pathOfFD(f *os.File) string { return fmt.Sprintf("/proc/self/fd/%d", f.Fd()) }

func memoryFile(name string) (*os.File, error) {
	// Kernels may refuse an executable memfd (vm.memfd_noexec=2). Those before 6.3 do not know the flag.
	fd, err := unix.MemfdCreate(name, unix.MFD_CLOEXEC|unix.MFD_NOEXEC_SEAL)
	if errors.Is(err, unix.EINVAL) {
		fd, err = unix.MemfdCreate(name, unix.MFD_CLOEXEC)
	}
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// redirect makes a descriptor append to another file.
func redirect(fd int, path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		err = errors.Join(unix.Dup3(int(f.Fd()), fd, unix.O_CLOEXEC), f.Close())
	}
	if err != nil {
		return fmt.Errorf("NCCL's log: %w", err)
	}
	return nil
}

// findOtherFD returns the descriptor with which NCCL has opened a file too.
func findOtherFD(f *os.File) (fd int, ok bool) {
	own, err := f.Stat()
	if err != nil {
		return 0, false
	}
	all, _ := os.ReadDir("/proc/self/fd")
	for _, e := range all {
		fd, err := strconv.Atoi(e.Name())
		if err != nil || fd == int(f.Fd()) {
			continue
		}
		if to, err := os.Stat("/proc/self/fd/" + e.Name()); err == nil && os.SameFile(own, to) {
			return fd, true
		}
	}
	return 0, false
}

// runMuting runs a batch. The first batch of a case on NCCL is one untimed iteration: it logs the choices that the
// result records, which for a group of collectives may differ from those of the validation. Later ones are muted.
func (r *runner) runMuting(batch func() error) error {
	log := &r.nccl.log
	if !r.active.nccl || log.muted {
		return batch()
	}
	if err := log.markCase(); err != nil {
		return err
	}
	if err := batch(); err != nil {
		return err
	}
	return log.mute()
}
