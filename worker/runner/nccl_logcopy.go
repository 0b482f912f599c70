package runner

import (
	"bytes"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// A logCopy passes on the complete lines that a log gains.
type logCopy struct {
	from io.ReaderAt
	to   func(lines string)

	mu     sync.Mutex
	copied int64 // offset in from
	buf    []byte
}

// update copies the new lines. A nil logCopy does nothing.
func (c *logCopy) update() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.buf == nil {
		c.buf = make([]byte, 64<<10)
	}
	for {
		n, _ := c.from.ReadAt(c.buf, c.copied)
		text := c.buf[:bytes.LastIndexByte(c.buf[:n], '\n')+1]
		if len(text) == 0 {
			return
		}
		c.copied += int64(len(text))
		c.to(string(text))
	}
}

// followInterval is the time whose lines of NCCL's log a crash of the runner can lose.
const followInterval = 50 * time.Millisecond

// follow copies lines as they arrive, also while NCCL hangs, until stop is called.
func (c *logCopy) follow() (stop func()) {
	done, tick := make(chan struct{}), time.NewTicker(followInterval)
	go func() {
		defer tick.Stop()
		for {
			select {
			case <-done:
				return
			case <-tick.C:
				c.update()
			}
		}
	}()
	return func() {
		close(done)
		c.update()
	}
}

// writeTo returns a destination for a logCopy. As in NCCL, a failed write does not end the run.
func writeTo(f *os.File) func(string) { return func(lines string) { _, _ = f.WriteString(lines) } }

// A usersLog is where the user gets NCCL's log. NCCL itself writes to busbw's log, at a level that shows its choices.
type usersLog struct {
	levels logLevels
	to     func(lines string)
	file   *logFile // nil if the coordinator prints the log
	env    []string // holds the secrets

	mu         sync.Mutex // held while lines are passed on
	hasVersion bool       // each process logs it, but one line is enough
}

// openUsersLog returns the log that the user has asked for, or nil. If NCCL_DEBUG_FILE cannot be created, err says why, and the
// log is as without that variable.
func openUsersLog(spec *launch.Spec, print func(lines string)) (u *usersLog, err error) {
	u = &usersLog{levels: parseLevels(spec.Log.Level, spec.Log.Levels), to: print, env: os.Environ()}
	pattern, level := os.Getenv(debugFileName), os.Getenv(debugLevelName)
	if level == "" {
		level = "INFO" // whoever names a file wants a log
	}
	levels := parseLevels(level, os.Getenv(debugLevelsName))
	isFile := !slices.Contains([]string{"", "/dev/stdout", "/dev/stderr"}, pattern) // nobody sees the output of a runner
	if isFile && !spec.Log.IgnoresFile && levels > levelVersion {
		if u.file, err = openLogFile(pattern, spec); err == nil {
			u.levels, u.to = levels, u.file.write
		}
	}
	if u.levels == 0 {
		return nil, err
	}
	return u, err
}

// wants reports whether the user gets any of some levels.
func (u *usersLog) wants(levels logLevels) bool { return u != nil && u.levels&levels != 0 }

// copyOf returns a copy of one process's log to the user.
func (u *usersLog) copyOf(log io.ReaderAt) *logCopy {
	level := levelInfo // of the latest message
	return &logCopy{from: log, to: func(lines string) {
		u.mu.Lock()
		defer u.mu.Unlock()
		var wanted strings.Builder
		for line := range strings.Lines(lines) {
			if own := levelOf(line); own != 0 {
				level = own
			}
			switch version := versionLine(line); {
			case u.wants(level):
				wanted.WriteString(line)
			case version != "" && u.wants(levelVersion) && !u.hasVersion:
				wanted.WriteString(version)
				u.hasVersion = true
			}
		}
		if wanted.Len() > 0 {
			u.to(record.RedactText(wanted.String(), u.env))
		}
	}}
}

// relayLog has the coordinator print lines of NCCL's log.
func (r *runner) relayLog(lines string) {
	r.send(launch.Event{Node: r.spec.Node, Kind: launch.EventLog, Lines: lines})
}
