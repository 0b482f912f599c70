package runner

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// NCCL's variables for its log.
const (
	debugLevelName  = "NCCL_DEBUG"
	debugSubsysName = "NCCL_DEBUG_SUBSYS"
	debugFileName   = "NCCL_DEBUG_FILE"
)

// neededSubsystems are the parts of NCCL's log that show the effective settings.
const neededSubsystems = "INIT,ENV,NET,TUNING"

// withNeededSubsystems extends a value of NCCL_DEBUG_SUBSYS: a list, or after "^" the subsystems to leave out.
func withNeededSubsystems(asked string) string {
	excluded, inverted := strings.CutPrefix(strings.ToUpper(asked), "^")
	needed := strings.Split(neededSubsystems, ",")
	others := slices.DeleteFunc(strings.Split(excluded, ","), func(s string) bool { return s == "" || slices.Contains(needed, s) })
	switch {
	case inverted && slices.Contains(others, "ALL"):
		return neededSubsystems
	case inverted && len(others) == 0:
		return "ALL"
	case inverted:
		return "^" + strings.Join(others, ",")
	}
	return strings.Join(append(needed, others...), ",")
}

// A logCopy writes NCCL's log to the file that the user named in NCCL_DEBUG_FILE. NCCL itself writes to busbw's log,
// at a level that shows its choices.
type logCopy struct {
	mu           sync.Mutex
	file         *os.File
	onlyWarnings bool  // the user's NCCL_DEBUG is WARN
	copied       int64 // offset in busbw's log
}

// openLogCopy creates the file that NCCL would write with this level and name. It returns nil if there is none.
func openLogCopy(level, pattern string) (*logCopy, error) {
	level = strings.ToUpper(level)
	if pattern == "" || level == "VERSION" || level == "NONE" {
		return nil, nil
	}
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	host = strings.NewReplacer("%", "-", "/", "-").Replace(host)
	f, err := os.Create(strings.NewReplacer("%%", "%", "%h", host, "%p", strconv.Itoa(os.Getpid())).Replace(pattern))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", debugFileName, err)
	}
	return &logCopy{file: f, onlyWarnings: level == "WARN"}, nil
}

// update copies the complete lines that log has gained. A failed write does not end the run, as in NCCL.
func (c *logCopy) update(log io.ReaderAt) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	buf := make([]byte, 64<<10)
	for {
		n, _ := log.ReadAt(buf, c.copied)
		text := buf[:bytes.LastIndexByte(buf[:n], '\n')+1]
		if len(text) == 0 {
			return
		}
		c.copied += int64(len(text))
		if !c.onlyWarnings {
			_, _ = c.file.Write(text)
			continue
		}
		for line := range bytes.Lines(text) {
			if bytes.Contains(line, []byte(" NCCL WARN ")) {
				_, _ = c.file.Write(line)
			}
		}
	}
}
