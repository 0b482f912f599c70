package runner

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"busbw/coordinator/launch"
)

// maxLogFileBytes bounds NCCL_DEBUG_FILE in a watch or soak. Eight ranks log about 512 KiB while they start.
const maxLogFileBytes = 64 << 20

// A logFile is the file that the user named in NCCL_DEBUG_FILE. It keeps all launches of a command. The runners of several
// nodes may share it, and start at different times, so its first line says which command it belongs to.
type logFile struct {
	file     *os.File
	heading  string // its first line; "" for a device or a pipe
	maxBytes int64  // 0: no limit
}

// openLogFile opens the file that NCCL would write for a value of NCCL_DEBUG_FILE. It erases the log of another command.
func openLogFile(pattern string, spec *launch.Spec) (*logFile, error) {
	l, pid := &logFile{}, os.Getpid()
	if spec.Log.IsBounded {
		l.maxBytes, pid = maxLogFileBytes, os.Getppid() // the worker's, or each launch would add a file
	}
	var err error
	if l.file, err = os.OpenFile(logFileName(pattern, pid), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o666); err != nil {
		return nil, fmt.Errorf("%s: %w", debugFileName, err)
	}
	if info, err := l.file.Stat(); err != nil || !info.Mode().IsRegular() {
		l.maxBytes = 0
		return l, nil
	}
	l.heading = fmt.Sprintf("# NCCL's log of the busbw command %q\n", spec.Coordinator)
	defer l.lock()()
	first, _ := io.ReadAll(io.NewSectionReader(l.file, 0, int64(len(l.heading))))
	if string(first) == l.heading {
		return l, nil
	}
	if err := l.replace(nil); err != nil {
		return nil, fmt.Errorf("%s: %w", debugFileName, errors.Join(err, l.file.Close()))
	}
	return l, nil
}

// logFileName expands the placeholders as NCCL does (src/debug.cc).
func logFileName(pattern string, pid int) string {
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	host = strings.NewReplacer("%", "-", "/", "-").Replace(host)
	return strings.NewReplacer("%%", "%", "%h", host, "%p", strconv.Itoa(pid)).Replace(pattern)
}

// lock keeps other runners out. A file system without locks is still written.
func (l *logFile) lock() (unlock func()) {
	_ = unix.Flock(int(l.file.Fd()), unix.LOCK_EX)
	return func() { _ = unix.Flock(int(l.file.Fd()), unix.LOCK_UN) }
}

func (l *logFile) replace(lines []byte) error {
	if err := l.file.Truncate(0); err != nil {
		return err
	}
	_, err := l.file.Write(append([]byte(l.heading), lines...))
	return err
}

// write appends whole lines. A full file first loses its older half. As in NCCL, a failure does not end the run.
func (l *logFile) write(lines string) {
	defer l.lock()()
	if info, err := l.file.Stat(); err == nil && l.maxBytes > 0 && info.Size()+int64(len(lines)) > l.maxBytes {
		half := info.Size() / 2
		newer, _ := io.ReadAll(io.NewSectionReader(l.file, info.Size()-min(half, l.maxBytes/2), l.maxBytes))
		_, newer, _ = bytes.Cut(newer, []byte("\n"))
		_ = l.replace(append([]byte("# older lines were dropped\n"), newer...))
	}
	_, _ = l.file.WriteString(lines)
}
